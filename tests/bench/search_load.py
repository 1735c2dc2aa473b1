"""search_load.py -- the parts of search.py that measure many indexes, and queries beside a slow one."""
import argparse
import contextlib
import random
import statistics
import tempfile
import time
from pathlib import Path
from typing import Iterator

import servers
from lib.cluster import Cluster, Node, eventually
from lib.resp import Client
from shards import Line

DOCUMENTS = 100_000
LOOKUPS = 2000
SLOW_QUERIES = 100


@contextlib.contextmanager
def new_node(options: argparse.Namespace, directory: str) -> Iterator[Node]:
    with (tempfile.TemporaryDirectory(dir=directory) as place,
          Cluster(options.build, options=servers.CALM, directory=place) as cluster):
        yield cluster.leader()


def restart_seconds(node: Node, indexes: int) -> float:
    """Returns the CPU time from the start of a node until it is ready."""
    with node.client() as client:
        client.pipeline(("FT.CREATE", f"i{i}", "PREFIX", 1, f"t{i}:", "SCHEMA", "g", "TAG") for i in range(indexes))
        client.pipeline(("HSET", f"t{n % indexes}:{n}", "g", "x") for n in range(DOCUMENTS))
    node.restart()
    eventually("the indexes are built", lambda: node.open("/readyz").status == 200)
    nanoseconds = sum(int(path.read_text().split()[0]) for path in Path(f"/proc/{node.pid}/task").glob("*/schedstat"))
    assert node.ask("FT.SEARCH", f"i{indexes - 1}", "*", "LIMIT", 0, 0) == [DOCUMENTS // indexes]
    return nanoseconds / 1e9


def restarts(options: argparse.Namespace, directory: str) -> Iterator[Line]:
    seconds = []
    for indexes in (10, 1000):
        with new_node(options, directory) as node:
            seconds.append(restart_seconds(node, indexes))
    few, many = seconds
    yield ("CPU time of a restart with 100,000 documents in 1,000 indexes, against 10",
           f"{many / few:.2f} ({many:.2f} s against {few:.2f} s)", "at most 2")


def lookup_p99(reader: Client, writer: Client | None) -> float:
    """Returns milliseconds. With a writer, each look-up follows a change of another document."""
    seconds = []
    for n in range(LOOKUPS):
        if writer is not None:
            writer.ask("HSET", f"d:{n * 37 % DOCUMENTS}", "version", n)
        began = time.monotonic()
        reply = reader.ask("FT.SEARCH", "i", f"@id:{{{n}}}", "NOCONTENT")
        seconds.append(time.monotonic() - began)
        assert reply == [1, b"d:%d" % n]
    return statistics.quantiles(seconds, n=100)[-1] * 1000


def neighbours(options: argparse.Namespace, directory: str) -> Iterator[Line]:
    """The slow query allows three typing errors in each of many words."""
    draw = random.Random(1)
    words = ["".join(draw.choices("abcdefghiklmnoprstuvw", k=draw.randint(4, 9))) for _ in range(50_000)]
    with (new_node(options, directory) as node, node.client() as reader, node.client() as writer,
          node.client() as slow):
        writer.ask("FT.CREATE", "i", "SCHEMA", "text", "TEXT", "id", "TAG", "version", "NUMERIC")
        writer.pipeline(("HSET", f"d:{n}", "text", " ".join(draw.choices(words, k=10)), "id", n)
                        for n in range(DOCUMENTS))
        writer.ask("SAVE")
        idle = lookup_p99(reader, None)
        for _ in range(SLOW_QUERIES):
            slow.send("FT.SEARCH", "i", " | ".join(f"%%%{word}%%%" for word in words[:100]), "NOCONTENT")
        loaded = lookup_p99(reader, writer)
        done = node.info("commandstats")["cmdstat_ft.search"].split(",")[0].removeprefix("calls=")
        assert int(done) < 2 * LOOKUPS + SLOW_QUERIES, "the slow queries have ended too early"
        yield ("p99 of a tag query during a slow query and writes, against idle",
               f"{loaded / idle:.2f} ({loaded:.2f} ms against {idle:.2f} ms)", "at most 5")
