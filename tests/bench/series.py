#!/usr/bin/env python3
"""series.py -- what time series cost, each measurement beside its baseline.

    tests/bench/series.py BUILD [--only add,size,aggregate,range] [--rdb FILE]

Part 'add' counts the CPU time of all nodes, with three in each shard. The others use one node.
Part 'size' also measures the series of an RDB file. Part 'aggregate' needs BUILD/bench-chunkenc.
"""
import argparse
import functools
import math
import os
import random
import statistics
import subprocess
import tempfile
import time
from typing import Any, Callable, Iterator, Sequence

import loads
import servers
from lib.cluster import Cluster
from lib.resp import Client, Error
from report import layout
from rounds import median_ratio, shuffled
from shards import Line

KEYS = 1000
START_MS = 1_700_000_000_000
STEP_MS = 10_000
BATCH = 1000


def counter(count: int) -> list[float]:
    return [float(i) for i in range(count)]


def gauge(count: int) -> list[float]:
    """Temperatures with three decimals."""
    chance = random.Random(1)
    return [round(15 + 10 * math.sin(i / 1000) + chance.random(), 3) for i in range(count)]


def fill(client: Client, key: str, values: Sequence[float]) -> None:
    client.ask("TS.CREATE", key)
    for first in range(0, len(values), BATCH):
        client.ask("TS.MADD", *(word for i, value in enumerate(values[first:first + BATCH], first)
                                for word in (key, START_MS + i * STEP_MS, value)))


def info_of(client: Client, key: str | bytes) -> dict[bytes, Any]:
    reply = client.ask("TS.INFO", key)
    return dict(zip(reply[::2], reply[1::2]))


def cpu_us(cluster: Cluster, commands: Sequence[Sequence[object]]) -> float:
    """Returns the CPU time of all nodes for each command, in pipelines."""
    def seconds() -> float:
        infos = [node.info("cpu") for node in cluster.nodes]
        return sum(float(info["used_cpu_sys"]) + float(info["used_cpu_user"]) for info in infos)

    with cluster.leader().client() as client:
        before = seconds()
        for first in range(0, len(commands), BATCH):
            for reply in client.pipeline(commands[first:first + BATCH]):
                if isinstance(reply, Error):
                    raise loads.LoadError(str(reply))
        return (seconds() - before) / len(commands) * 1e6


def add(options: argparse.Namespace, directory: str) -> Iterator[Line]:
    """Every command appends, with an explicit time: '*' would give a pipeline's samples one timestamp."""
    values = gauge(options.requests)
    for shards, where, target in ((1, "one shard", "at most 1.0"), (3, "three shards", "at most 1.3")):
        with servers.running(options.build, directory, shards) as cluster:
            written = {"TS.ADD": 0, "XADD": 0}

            def append(name: str) -> float:
                first, written[name] = written[name], written[name] + len(values)
                field = ("v",) if name == "XADD" else ()
                return cpu_us(cluster, [(name, f"{name}:{i % KEYS}", START_MS + i // KEYS * STEP_MS, *field, value)
                                        for i, value in enumerate(values, first)])

            ours, baseline = shuffled(options.rounds, {name: functools.partial(append, name) for name in written}).values()
        yield (f"CPU time of TS.ADD against XADD, on {where}",
               f"{median_ratio(ours, baseline):.2f} ({statistics.median(ours):.1f} us)", target)


def size(options: argparse.Namespace, directory: str) -> Iterator[Line]:
    def line(name: str, keys: Sequence[str | bytes], target: str) -> Line:
        samples = sum(info_of(client, key)[b"totalSamples"] for key in keys)
        if samples == 0:
            raise loads.LoadError(f"{name} has no samples: pass a file with time series")
        memory = sum(client.ask("MEMORY", "USAGE", key) for key in keys)
        return f"bytes for a sample of {name}", f"{memory / samples:.2f} ({samples:,} samples)", target

    with servers.running(options.build, directory, 1, nodes=1) as cluster, cluster.client() as client:
        if options.rdb:
            done = cluster.control("import", os.path.abspath(options.rdb))
            if done.returncode != 0:
                raise loads.LoadError(f"cannot import {options.rdb}: {done.stdout}{done.stderr}")
            keys = [key for key in client.ask("KEYS", "*") if client.text("TYPE", key) == "TSDB-TYPE"]
            yield line(os.path.basename(options.rdb), keys, "at most 12.5")
        for name, shape, target in (("a regular counter", counter, "at most 2"), ("generated temperatures", gauge, "")):
            fill(client, name, shape(options.samples // 10))
            yield line(name, [name], target)


def aggregate(options: argparse.Namespace, directory: str) -> Iterator[Line]:
    """Both sides sum all samples. Quorum's time includes the request."""
    for shape in (counter, gauge):
        values = shape(options.samples)
        with (servers.running(options.build, directory, 1, nodes=1) as cluster, cluster.client() as client,
              subprocess.Popen([f"{options.build}/bench-chunkenc"], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                               text=True) as decoder):
            assert decoder.stdin is not None and decoder.stdout is not None
            requests, results = decoder.stdin, decoder.stdout
            print("".join(f"{START_MS + i * STEP_MS} {value}\n" for i, value in enumerate(values)), file=requests)
            fill(client, "series", values)
            total = sum(values)

            def query() -> float:
                began = time.perf_counter()
                rows = client.ask("TS.RANGE", "series", "-", "+", "AGGREGATION", "sum", len(values) // 100 * STEP_MS)
                seconds = time.perf_counter() - began
                assert math.isclose(sum(float(value) for _, value in rows), total)
                return seconds

            def decode() -> float:
                print(file=requests, flush=True)
                nanoseconds, found = results.readline().split()
                assert math.isclose(float(found), total)
                return int(nanoseconds) / 1e9

            ours, baseline = shuffled(options.rounds * 5, {"query": query, "decode": decode}).values()
        yield (f"aggregating {len(values):,} samples of a {shape.__name__} against Prometheus's decoder",
               f"{median_ratio(ours, baseline):.2f} ({statistics.median(ours) * 1000:.1f} ms)", "at most 1.0")


def short_range(options: argparse.Namespace, directory: str) -> Iterator[Line]:
    lengths = {"long": options.samples, "short": options.samples // 10}
    with servers.running(options.build, directory, 1, nodes=1) as cluster, cluster.client() as client:
        def read(key: str) -> float:
            starts = (START_MS + random.randrange(lengths[key] - 10) * STEP_MS for _ in range(options.requests // 10))
            return cpu_us(cluster, [("TS.RANGE", key, start, start + 9 * STEP_MS) for start in starts])

        for key, length in lengths.items():
            fill(client, key, gauge(length))
        long, short = shuffled(options.rounds, {key: functools.partial(read, key) for key in lengths}).values()
    yield (f"CPU time of a range of 10 samples, among {lengths['long']:,} against {lengths['short']:,}",
           f"{median_ratio(long, short):.2f} ({statistics.median(long):.1f} us)", "at most 1.2")


PARTS: dict[str, Callable[[argparse.Namespace, str], Iterator[Line]]] = {
    "add": add, "size": size, "aggregate": aggregate, "range": short_range}


def parse(arguments: Sequence[str] | None) -> argparse.Namespace:
    parser = argparse.ArgumentParser(description="what time series cost")
    parser.add_argument("build", type=os.path.abspath)
    parser.add_argument("--only", default=",".join(PARTS), help="parts, with commas between")
    parser.add_argument("--rdb", help="a file of Redis with time series")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--requests", type=int, default=50_000, help="writes in a round; a tenth as many reads")
    parser.add_argument("--samples", type=int, default=1_000_000, help="of the long series")
    return parser.parse_args(arguments)


def measure_all(options: argparse.Namespace, directory: str) -> str:
    lines: list[Line] = [("Time series", "measured", "target")]
    for name in options.only.split(","):
        lines += PARTS[name](options, directory)
    return "\n".join(layout(lines))


def run(build: str, directory: str) -> str:
    """The phase of 'make bench'."""
    return measure_all(parse([build]), directory)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="quorum-bench-", dir=".") as scratch:
        print(measure_all(parse(None), os.path.abspath(scratch)))
