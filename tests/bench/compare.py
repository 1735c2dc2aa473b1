#!/usr/bin/env python3
"""compare.py -- the speed of one build of Quorum as a ratio to another.

    tests/bench/compare.py OLD_QUORUM NEW_QUORUM [ROUNDS] [--only REGEX]

Each round starts a new cluster of each build. It then gives each row's requests to both, one
directly after the other and in random order. The table shows the medians over the rounds of the new
build's rate and CPU time, each divided by the old build's in the same round. A row is marked if its
median rate is more than 5 % lower. Data is kept in the current directory while it runs.
"""
import argparse
import contextlib
import random
import re
import statistics
import tempfile
from typing import NamedTuple

import loads
import servers
from report import layout

RATIO_MIN = 0.95


class Work(NamedTuple):
    test: str
    requests: int
    connections: int = 50
    pipeline: int = 1
    value_bytes: int = loads.VALUE_BYTES
    is_on_follower: bool = False

    def name(self) -> str:
        return (f"{self.test.upper()} c={self.connections}" +
                (f" P={self.pipeline}" if self.pipeline > 1 else "") +
                (f", {self.value_bytes // 1000} KB" if self.is_large() else "") +
                (" through a follower" if self.is_on_follower else ""))

    def is_large(self) -> bool:
        return self.value_bytes != loads.VALUE_BYTES

    def keys(self) -> int:
        return 100 if self.is_large() else loads.KEYS


WORKS = (
    Work("set", 3_000, 1), Work("get", 10_000, 1),
    Work("set", 40_000), Work("get", 50_000),
    Work("set", 400_000, pipeline=32), Work("get", 1_000_000, pipeline=32),
    Work("set", 40_000, is_on_follower=True), Work("get", 50_000, is_on_follower=True),
    Work("evalsha incr", 40_000), Work("evalsha limiter", 40_000),
    Work("evalsha incr", 150_000, pipeline=32), Work("evalsha limiter", 150_000, pipeline=32),
    Work("set", 30_000, value_bytes=1000), Work("get", 40_000, value_bytes=1000),
    Work("set", 12_000, value_bytes=16000), Work("get", 30_000, value_bytes=16000),
    Work("set", 4_000, value_bytes=64000), Work("get", 15_000, value_bytes=64000),
)


class Run(NamedTuple):
    rate: float
    cpu_s: float  # of all nodes


def measure(cluster: servers.Quorum, work: Work) -> Run:
    leader_port = cluster.redis[cluster.leader()]
    if work.test == "get":  # Most keys then exist, whichever rows were selected.
        loads.sets(leader_port, (10 if work.is_large() else 2) * work.keys(), work.value_bytes,
                   work.keys())
    port = cluster.redis[cluster.follower()] if work.is_on_follower else leader_port
    load = (work.test, work.connections, work.pipeline, work.value_bytes, work.keys())
    before = cluster.usage_at_rest().processor_s
    rate = loads.RedisBenchmark(0).run_once(port, load, work.requests)
    return Run(rate, cluster.usage_at_rest().processor_s - before)


def run_round(binaries: list[str], works: list[Work]) -> list[tuple[Run, Run]]:
    """The runs of the old and the new build for each work."""
    with contextlib.ExitStack() as running:
        clusters = []
        for binary in binaries:
            directory = running.enter_context(tempfile.TemporaryDirectory(dir="."))
            cluster = servers.Quorum(directory, binary)
            running.callback(cluster.kill)
            clusters.append(cluster)
            for text, *_ in loads.SCRIPTS.values():
                servers.load_script(cluster.redis[cluster.leader()], text, cluster.processes)
        runs = [{i: measure(clusters[i], work) for i in random.sample((0, 1), 2)} for work in works]
        return [(pair[0], pair[1]) for pair in runs]


def cells_of(name: str, pairs: tuple[tuple[Run, Run], ...]) -> list[str]:
    rates = [new.rate / old.rate for old, new in pairs]
    quartiles = statistics.quantiles(rates, method="inclusive") if len(rates) > 1 else rates * 3
    low, median, high = quartiles
    cpu = statistics.median(new.cpu_s / old.cpu_s for old, new in pairs)
    return [name, f"{statistics.median(old.rate for old, _ in pairs):,.0f}",
            *(f"{ratio:.3f}" for ratio in (median, low, high, cpu)),
            "slower" if median < RATIO_MIN else ""]


def table(names: list[str], rounds: list[list[tuple[Run, Run]]]) -> str:
    return "\n".join(layout([["work", "old, /s", "rate", "quartile 1", "quartile 3", "CPU", ""],
                             *map(cells_of, names, zip(*rounds))]))


def main() -> None:
    parser = argparse.ArgumentParser(description="The speed of two builds of Quorum")
    parser.add_argument("old")
    parser.add_argument("new")
    parser.add_argument("rounds", nargs="?", type=int, default=9)
    parser.add_argument("--only", default="", help="a regular expression for the names of rows")
    options = parser.parse_args()
    works = [work for work in WORKS if re.search(options.only, work.name())]
    if not works:
        parser.error("--only matches none of these rows:\n" + "\n".join(w.name() for w in WORKS))
    rounds = [run_round([options.old, options.new], works) for _ in range(options.rounds)]
    print(table([work.name() for work in works], rounds))


if __name__ == "__main__":
    main()
