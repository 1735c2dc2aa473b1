#!/usr/bin/env python3
"""search.py -- what text and vector indexes cost, each beside its baseline.

    tests/bench/search.py BUILD [--only text,vectors,build,queries,paging,restart,neighbours]

The parts 'text' and 'vectors' run bench-text and bench-vectors in one process. The others use a node.
"""
import argparse
import contextlib
import gzip
import os
import statistics
import struct
import tempfile
import threading
import time
from pathlib import Path
from typing import Any, Callable, Iterator, Sequence

import loads
import search_load
import servers
from lib.cluster import Cluster, Node, wait_until
from lib.resp import fields
from report import layout
from shards import Line

PIXELS = 784
PIPELINE = 200
BUILD_SECONDS_MAX = 300
TEXT = "text PREFIX 1 word: SCHEMA words TEXT gloss TEXT kind TAG offset NUMERIC"
VECTORS = f"images PREFIX 1 image: SCHEMA pixels VECTOR HNSW 6 TYPE FLOAT32 DIM {PIXELS} DISTANCE_METRIC L2"


def synsets() -> Iterator[Sequence[Any]]:
    for path in sorted(Path("/usr/share/wordnet").glob("data.*")):
        for line in path.read_text().splitlines():
            if not line.startswith(" "):
                head, gloss = line.split(" | ", 1)
                offset, _, kind, count, *rest = head.split()
                yield ("HSET", f"word:{kind}{offset}", "words", " ".join(rest[:2 * int(count, 16):2]).replace("_", " "),
                       "gloss", gloss, "kind", kind, "offset", int(offset))


def images() -> Iterator[Sequence[Any]]:
    pixels = gzip.decompress(Path("/usr/share/datasets/fashion-mnist/train-images-idx3-ubyte.gz").read_bytes())
    for at in range(16, len(pixels), PIXELS):
        yield "HSET", f"image:{at}", "pixels", struct.pack(f"<{PIXELS}f", *pixels[at:at + PIXELS])


@contextlib.contextmanager
def filled_node(options: argparse.Namespace, directory: str, commands: Iterator[Sequence[Any]]) -> Iterator[Node]:
    """Runs one node with the data. It saves a snapshot first, so that none runs during the measurement."""
    listed = list(commands)
    with (tempfile.TemporaryDirectory(dir=directory) as place,
          Cluster(options.build, options=servers.CALM, directory=place) as cluster):
        node = cluster.leader()
        with node.client() as client:
            for first in range(0, len(listed), PIPELINE):
                client.pipeline(listed[first:first + PIPELINE])
            client.ask("SAVE")
        yield node


def build(node: Node, definition: str) -> float:
    """Returns the seconds until the index is complete, and all its vectors are linked."""
    def is_built() -> bool:
        info = fields(node.ask("FT.INFO", definition.split()[0]))
        return bool(info["indexing"] == 0 and info["unlinked_vectors"] == 0)

    began = time.monotonic()
    node.ask("FT.CREATE", *definition.split())
    wait_until("the index is built", is_built, seconds=BUILD_SECONDS_MAX)
    return time.monotonic() - began


def iterations(node: Node) -> str:
    info = node.info("stats")
    return (f"{int(info['loop_work_longest_us']) / 1000:.1f} ms "
            f"({info['loop_turns_over_5ms']} of {int(info['loop_turns']):,} over 5 ms)")


def library(options: argparse.Namespace, program: str) -> Iterator[Line]:
    for line in loads.run([f"{options.build}/{program}"], 1800).splitlines():
        name, ours, reference, ratio = line.rsplit(None, 3)
        yield name, f"{ratio} ({ours} against {reference})", ""


def builds(options: argparse.Namespace, directory: str) -> Iterator[Line]:
    for name, commands, definition in (("WordNet", synsets, TEXT), ("Fashion-MNIST", images, VECTORS)):
        with filled_node(options, directory, commands()) as node:
            node.ask("CONFIG", "RESETSTAT")
            yield f"build of {name} in a node", f"{build(node, definition):.1f} s", ""
            yield "longest event-loop iteration meanwhile", iterations(node), "at most 5 ms"


def queries(options: argparse.Namespace, directory: str) -> Iterator[Line]:
    """One client repeats a long aggregation, while another reads a key."""
    with filled_node(options, directory, synsets()) as node:
        build(node, TEXT)
        node.ask("CONFIG", "RESETSTAT")
        aggregations: list[float] = []
        reads: list[float] = []

        def aggregate() -> None:
            for _ in range(20):
                began = time.monotonic()
                node.ask(*"FT.AGGREGATE text * GROUPBY 1 @words REDUCE COUNT 0 AS n SORTBY 2 @n DESC".split())
                aggregations.append(time.monotonic() - began)

        thread = threading.Thread(target=aggregate)
        thread.start()
        with node.client() as client:
            while thread.is_alive():
                began = time.monotonic()
                client.ask("GET", "key")
                reads.append(time.monotonic() - began)
        yield "an aggregation that groups all of WordNet", f"{statistics.median(aggregations) * 1000:.0f} ms", ""
        yield "p99 of another client's GET meanwhile", f"{statistics.quantiles(reads, n=100)[-1] * 1000:.1f} ms", ""
        yield "longest event-loop iteration meanwhile", iterations(node), "at most 5 ms"


def paging(options: argparse.Namespace, directory: str) -> Iterator[Line]:
    """The last page of large documents, against the same page without their contents."""
    count = 10_000
    documents = (("HSET", f"page:{n}", "n", n, "embedding", "x" * 6144) for n in range(count))
    with filled_node(options, directory, documents) as node, node.client() as client:
        build(node, "pages SCHEMA n NUMERIC SORTABLE")

        def median_seconds(*more: str) -> float:
            def measure() -> float:
                began = time.monotonic()
                client.ask("FT.SEARCH", "pages", "*", "SORTBY", "n", "LIMIT", count - 10, 10, *more)
                return time.monotonic() - began
            return statistics.median(measure() for _ in range(101))

        contents, keys = median_seconds(), median_seconds("NOCONTENT")
        yield ("last page of 10,000 documents of 6 KB, against NOCONTENT",
               f"{contents / keys:.2f} ({contents * 1000:.1f} ms against {keys * 1000:.1f} ms)", "at most 2")


PARTS: dict[str, Callable[[argparse.Namespace, str], Iterator[Line]]] = {
    "text": lambda options, _: library(options, "bench-text"),
    "vectors": lambda options, _: library(options, "bench-vectors"),
    "build": builds, "queries": queries, "paging": paging,
    "restart": search_load.restarts, "neighbours": search_load.neighbours}


def parse(arguments: Sequence[str] | None) -> argparse.Namespace:
    parser = argparse.ArgumentParser(description="what text and vector indexes cost")
    parser.add_argument("build")
    parser.add_argument("--only", default=",".join(PARTS), help="parts, with commas between")
    return parser.parse_args(arguments)


def measure_all(options: argparse.Namespace, directory: str) -> str:
    lines: list[Line] = [("Search", "measured", "target")]
    for name in options.only.split(","):
        lines += PARTS[name](options, directory)
    return "\n".join(layout(lines))


def run(build_directory: str, directory: str) -> str:
    """The phase of 'make bench'."""
    return measure_all(parse([build_directory]), directory)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="quorum-bench-", dir=".") as scratch:
        print(measure_all(parse(None), os.path.abspath(scratch)))
