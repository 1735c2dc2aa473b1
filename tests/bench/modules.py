#!/usr/bin/env python3
"""modules.py -- what JSON documents and Bloom filters cost, each beside its baseline.

    tests/bench/modules.py BUILD [--only library,field,documents,filter,errors]

The part 'library' runs bench-json in one process. The others use the leader of three nodes.
"""
import argparse
import json
import os
import statistics
import tempfile
import time
from typing import Callable, Iterator, Sequence

import loads
import servers
from lib.cluster import Cluster, Node
from report import layout
from rounds import median_ratio, shuffled
from shards import Line

MB = 1_000_000
KEYS = 10_000
PIPELINES = (1, 16)
FILTER_CAPACITY = 72_500_000  # 100 MB at the default error rate


def compact(value: object) -> str:
    return json.dumps(value, separators=(",", ":"))


def users(size: int) -> dict[str, object]:
    """An object of about this many bytes, whose names redis-benchmark can produce."""
    user = {"name": "Ada Example", "active": True, "visits": 17, "score": 4.25, "tags": ["a", "bc"]}
    return {f"user:{i:012}": user for i in range(size // len(compact({f"user:{0:012}": user})))}


def drive(node: Node, words: Sequence[str], pipeline: int, requests: int, numbers: int) -> float:
    """Returns the requests a second of 50 clients."""
    began = time.monotonic()
    loads.run(["redis-benchmark", "-p", str(node.port), "-q", "-c", "50", "-P", str(pipeline),
               "-r", str(numbers), "-n", str(requests), *words], 300)
    return requests / (time.monotonic() - began)


def compare(options: argparse.Namespace, node: Node, commands: Sequence[Sequence[str]], numbers: int,
            target: str) -> Iterator[Line]:
    """The rate of the first command against that of the second."""
    for pipeline in PIPELINES:
        requests = options.requests * (1 if pipeline == 1 else 4)
        ours, baseline = shuffled(options.rounds, {
            words[0]: lambda words=words: drive(node, words, pipeline, requests, numbers)
            for words in commands}).values()
        yield (f"{commands[0][0]} against {commands[1][0]}, pipelines of {pipeline}",
               f"{median_ratio(ours, baseline):.2f} ({statistics.median(ours):,.0f}/s)", target)


def library(options: argparse.Namespace, _: Cluster) -> Iterator[Line]:
    rows = [json.loads(line) for line in loads.run([f"{options.build}/bench-json"], 300).splitlines()]
    for shape in dict.fromkeys(row["shape"] for row in rows):
        own = [row for row in rows if row["shape"] == shape]
        for name, values, target in (
                ("parsing against RapidJSON", [row["parse_speed"] for row in own], "at least 1.0"),
                ("parsing and storing against RapidJSON", [row["rapidjson"] / row["store"] for row in own], ""),
                ("memory against the text", [row["memory"] / row["text"] for row in own], "at most 1.3")):
            yield f"{name}, {shape} of 100 B to 10 MB", f"{min(values):.2f} to {max(values):.2f}", target


def state_files(node: Node) -> dict[tuple[str, int], int]:
    return {(path.name, path.stat().st_mtime_ns): path.stat().st_size for path in node.data.glob("state*")}


def field(options: argparse.Namespace, cluster: Cluster) -> Iterator[Line]:
    node = cluster.leader()
    documents = {"large": users(10 * MB), "small": users(1000)}

    def cpu_seconds() -> float:
        info = node.info("cpu")
        return float(info["used_cpu_sys"]) + float(info["used_cpu_user"])

    def change(key: str) -> float:
        before, requests = cpu_seconds(), options.requests * 4
        drive(node, ["JSON.NUMINCRBY", key, '$["user:__rand_int__"].visits', "1"], 16, requests, len(documents[key]))
        return (cpu_seconds() - before) / requests * 1e6

    for key, document in documents.items():
        node.ask("JSON.SET", key, "$", compact(document))
    node.ask("SAVE")
    before = state_files(node)
    node.ask("JSON.SET", "large", f'$["user:{7:012}"].name', '"Somebody Else"')
    node.ask("SAVE")
    written = sum(size for file, size in state_files(node).items() if file not in before)
    large, small = shuffled(options.rounds, {key: lambda key=key: change(key) for key in documents}).values()
    yield ("leader CPU to change a random field, 10 MB against 1 KB",
           f"{median_ratio(large, small):.2f} ({statistics.median(large):.1f} us)", "at most 3")
    yield "snapshot after one such change", f"{written / 1000:.0f} KB", "not the document"


def documents(options: argparse.Namespace, cluster: Cluster) -> Iterator[Line]:
    node, text = cluster.leader(), compact(users(1100))
    document, string = "document:__rand_int__", "string:__rand_int__"
    for commands in ((["JSON.SET", document, "$", text], ["SET", string, text]),
                     (["JSON.GET", document], ["GET", string])):
        yield from compare(options, node, commands, KEYS, "at least 0.7")


def large_filter(options: argparse.Namespace, cluster: Cluster) -> Iterator[Line]:
    node = cluster.leader()
    node.ask("BF.RESERVE", "filter", 0.01, FILTER_CAPACITY)
    yield from compare(options, node, (["BF.ADD", "filter", "__rand_int__"], ["SADD", "set", "__rand_int__"]),
                       2_000_000_000, "at least 0.9")


def errors(_: argparse.Namespace, cluster: Cluster) -> Iterator[Line]:
    capacity, batch = 100_000, 10_000
    with cluster.leader().client() as client:
        def ask(command: str, key: str, prefix: str, count: int) -> int:
            return sum(client.ask(command, key, *(f"{prefix}{i}" for i in range(first, first + batch))).count(1)
                       for first in range(0, count, batch))

        for rate in (0.01, 0.001):
            for name, words in (("one layer", [capacity]), ("four layers", [-(-capacity // 15)]),
                                ("NONSCALING", [capacity, "NONSCALING"])):
                key, probes = f"{name} {rate}", round(2000 / rate)
                client.ask("BF.RESERVE", key, rate, *words)
                ask("BF.MADD", key, "present", capacity)
                yield (f"false positives of a full filter against its rate of {rate}, {name}",
                       f"{ask('BF.MEXISTS', key, 'absent', probes) / probes / rate:.2f}", "at most 1")


PARTS: dict[str, Callable[[argparse.Namespace, Cluster], Iterator[Line]]] = {
    "library": library, "field": field, "documents": documents, "filter": large_filter, "errors": errors}


def parse(arguments: Sequence[str] | None) -> argparse.Namespace:
    parser = argparse.ArgumentParser(description="what JSON documents and Bloom filters cost")
    parser.add_argument("build")
    parser.add_argument("--only", default=",".join(PARTS), help="parts, with commas between")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--requests", type=int, default=50_000, help="of a run; four times as many in pipelines")
    return parser.parse_args(arguments)


def measure_all(options: argparse.Namespace, directory: str) -> str:
    lines: list[Line] = [("JSON and Bloom filters", "measured", "target")]
    for name in options.only.split(","):
        with servers.running(options.build, directory, shards=1) as cluster:
            lines += PARTS[name](options, cluster)
    return "\n".join(layout(lines))


def run(build: str, directory: str) -> str:
    """The phase of 'make bench'."""
    return measure_all(parse([build]), directory)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="quorum-bench-", dir=".") as scratch:
        print(measure_all(parse(None), os.path.abspath(scratch)))
