#!/usr/bin/env python3
"""steady.py -- latency and rate over a run that is long enough for snapshots and merges.

    tests/bench/steady.py BUILD [--rounds N] [--seconds S] [--chart FILE]

A paced client sends a batch of SETs every millisecond on one connection, and counts latency from
the intended time. Some virtual machines pause in proportion to the memory that is in use. So the
baseline is also measured calm: with the same data, but without rewrites of its log.
"""
import argparse
import os
import random
import select
import socket
import statistics
import tempfile
import time
from typing import Callable, Sequence

import loads
import rounds
import servers
from report import Results, Row, layout, write_bars

KEYS, FEW_KEYS, VALUE_BYTES = 1000000, 10000, 200
BATCH, PERIOD_S = 20, 0.001
OK_BYTES = len(b"+OK\r\n")
NO_SNAPSHOTS = ("--snapshot-log-bytes=1024gb", "--snapshot-entries=4294967295")
PERCENTILES = {"p50": 0.5, "p90": 0.9, "p99": 0.99, "p99.9": 0.999}
QUORUM, UNSAVED, SMALL = "Three nodes", "Three nodes without snapshots", "Three nodes with 10,000 keys"
REDIS, CALM = "Redis with two replicas", "Calm Redis with two replicas"
NO_REWRITES = ("--auto-aof-rewrite-percentage", "0")

Figures = dict[str, float]


def percentiles(seconds: Sequence[float]) -> Figures:
    ordered = sorted(seconds)
    return {name: ordered[int((len(ordered) - 1) * part)] * 1000 for name, part in PERCENTILES.items()}


def send_paced(port: int, keys: int, count: int) -> list[float]:
    def batch() -> bytes:
        return "".join(loads.encode(("SET", f"key:{random.randrange(keys):012d}", "v" * VALUE_BYTES))
                       for _ in range(BATCH)).encode()
    batches = [batch() for _ in range(count)]
    took: list[float] = []
    sent = received = 0
    with socket.create_connection(("127.0.0.1", port), servers.PATIENCE_S) as link:
        link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        began = time.monotonic()
        while len(took) < count:
            wait_s = began + sent * PERIOD_S - time.monotonic() if sent < count else servers.PATIENCE_S
            if wait_s <= 0:
                link.sendall(batches[sent])
                sent += 1
            if select.select([link], [], [], max(wait_s, 0))[0]:
                replies = link.recv(1 << 16)
                if not replies or b"-" in replies:
                    raise loads.LoadError(f"a SET was answered with {replies[:200]!r}")
                received += len(replies)
                now_s = time.monotonic() - began
                took += [now_s - i * PERIOD_S for i in range(len(took), received // (BATCH * OK_BYTES))]
    return took


def on_server(port: int, keys: int, count: int) -> Figures:
    loads.sets(port, 2 * keys, VALUE_BYTES, keys)
    time.sleep(5)
    figures = percentiles(send_paced(port, keys, count))
    if keys == KEYS:
        began = time.monotonic()
        loads.sets(port, 4 * keys, VALUE_BYTES, keys)
        figures["rate"] = 4 * keys / (time.monotonic() - began)
    return figures


def measures(build: str, directory: str, count: int) -> dict[str, Callable[[], Figures]]:
    def on_quorum(keys: int, options: Sequence[str] = ()) -> Figures:
        with tempfile.TemporaryDirectory(dir=directory) as place:
            quorum = servers.Quorum(place, f"{build}/quorum", options=[options] * 3)
            try:
                return on_server(quorum.redis[quorum.leader()], keys, count)
            finally:
                quorum.kill()

    def on_redis(options: Sequence[str] = ()) -> Figures:
        with tempfile.TemporaryDirectory(dir=directory, ignore_cleanup_errors=True) as place:
            redis = servers.ReplicatedRedis(place, options)
            try:
                return on_server(redis.port, KEYS, count)
            finally:
                redis.kill()

    return {QUORUM: lambda: on_quorum(KEYS), UNSAVED: lambda: on_quorum(KEYS, NO_SNAPSHOTS),
            SMALL: lambda: on_quorum(FEW_KEYS), REDIS: on_redis, CALM: lambda: on_redis(NO_REWRITES)}


def run(build: str, directory: str, chart: str, round_count: int = 3, seconds: int = 30) -> Results:
    runs = rounds.shuffled(round_count, measures(build, directory, int(seconds / PERIOD_S)))
    rows = []
    for name, figure, baseline, bars in (("p99 at 20,000 SETs/s, to the calm baseline", "p99", CALM, (1, 0.8)),
                                         ("sustained SETs, to the calm baseline", "rate", CALM, (1, 1.45)),
                                         ("p99 at 20,000 SETs/s, to no snapshots", "p99", UNSAVED, (1.4, 1.1)),
                                         ("sustained SETs, to no snapshots", "rate", UNSAVED, (0.85, 0.95))):
        rows.append(Row(name, "ms" if figure == "p99" else "/s", "other", *bars, is_cost=figure == "p99"))
        for column, server in (("quorum", QUORUM), ("other", baseline)):
            rows[-1].values[column] = [result[figure] for result in runs[server]]
    medians = {servers.name_baseline(server):
               {name: statistics.median(result[name] for result in results) for name in results[0]}
               for server, results in runs.items()}
    write_bars(chart, "Latency at 20,000 SETs a second, in milliseconds (logarithmic scale)",
               {server: {name: found[name] for name in ("p50", "p99")} for server, found in medians.items()}, 0.1)
    cells = [[server, *(f"{found[name]:.1f}" for name in PERCENTILES),
              f"{found['rate']:,.0f}" if "rate" in found else ""] for server, found in medians.items()]
    return Results(rows, "\n".join(layout([["Steady load, ms", *PERCENTILES, "Most SETs a second"], *cells])))


def main() -> None:
    parser = argparse.ArgumentParser(description="Latency and rate under a steady load")
    parser.add_argument("build")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=30)
    parser.add_argument("--chart", default=os.devnull)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(dir=".") as directory:
        print(run(os.path.abspath(options.build), os.path.abspath(directory), options.chart, options.rounds,
                  options.seconds))


if __name__ == "__main__":
    main()
