#!/usr/bin/env python3
"""release.py -- whether the memory of removed data returns to the system, and what that costs.

    tests/bench/release.py QUORUM [--quick] [--only REGEX]

Each case starts a node, fills it, removes most of the data, and waits up to a minute for resident
memory to fall to 1.3 x used_memory + 40 MB and for used_memory to fall with the data. The latency
cases compare p99 with and without compaction on the same data. The exit status is 1 if a target is
missed. Ports come from BENCH_PORTS=FIRST-LAST, and data is kept in the current directory.
"""
import argparse
import contextlib
import random
import re
import statistics
import sys
import tempfile
import time
from typing import Callable, Iterator, NamedTuple

import loads
import servers
from memory import encoded, send
from memory_shapes import Command
from report import layout

MB = 1_000_000
RESIDENT_FACTOR = 1.3
RESIDENT_ALLOWANCE = 40 * MB
USED_ALLOWANCE = 8 * MB
P99_RATIO_MAX = 1.2
PATIENCE_S = 60
POLL_S = 0.25
STEADY_POLLS = 4
KEPT_SHARE = 0.1
QUICK_DIVISOR = 4
LATENCY_CLIENTS = 10
LATENCY_REQUESTS = {"get": 10_000, "set": 3000}
LATENCY_RUNS = 9


def key(n: int) -> str:
    """As redis-benchmark names its keys."""
    return f"key:{n:012}"


def container(n: int) -> Command:
    words = [f"element-{n + i}" for i in range(2 + n % 5 * 8)]
    scored = [word for i, member in enumerate(words) for word in (str(i), member)]
    return [["HSET", key(n), *words], ["SADD", key(n), *words], ["RPUSH", key(n), *words],
            ["ZADD", key(n), *scored], ["XADD", key(n), "*", *words]][n // 5 % 5]


def sized(low: int, high: int) -> Callable[[int], Command]:
    return lambda n: ["SETRANGE", key(n), str(random.randrange(low, high)), "x"]


class Data(NamedTuple):
    count: int
    add: Callable[[int], Command]
    remove: Callable[[int], Command] = lambda n: ["DEL", key(n)]


DATA = {
    "strings": Data(2_000_000, lambda n: ["SET", key(n), "v" * 100]),
    "containers": Data(400_000, container),
    "strings to 32 KB": Data(20_000, sized(200, 32_000)),
    "strings to 200 KB": Data(4000, sized(33_000, 200_000)),
    "fields of 4 hashes": Data(2_000_000, lambda n: ["HSET", key(n % 4), key(n), "v" * 100],
                               lambda n: ["HDEL", key(n % 4), key(n)]),
}
CASES = [*((data, "delete") for data in DATA),
         *((data, way) for data in ("strings", "containers")
           for way in ("expire", "evict", "flush")), ("strings", "purge")]


class Memory(NamedTuple):
    used: int
    resident: int


class Node:
    def __init__(self, quorum: servers.Quorum) -> None:
        self.process, self.port = quorum.processes[0], quorum.redis[0]

    def call(self, *words: str) -> None:
        send(self.port, encoded([list(words)]))

    def for_each(self, make: Callable[[int], Command], numbers: range | list[int]) -> None:
        send(self.port, encoded(map(make, numbers)))

    def figure(self, name: str) -> int:
        return int(servers.redis_info(self.port)[name])

    def memory(self) -> Memory:
        return Memory(self.figure("used_memory"), self.process.resident_bytes())


@contextlib.contextmanager
def filled(binary: str, data: Data) -> Iterator[Node]:
    """The node has saved, so it must also remember which keys are removed."""
    with tempfile.TemporaryDirectory(dir=".") as place:
        quorum = servers.Quorum(place, binary, 1)
        try:
            node = Node(quorum)
            node.for_each(data.add, range(data.count))
            node.call("SAVE")
            yield node
        finally:
            quorum.kill()


def victims(data: Data, kept_share: float) -> list[int]:
    return random.sample(range(data.count), int(data.count * (1 - kept_share)))


def remove(node: Node, data: Data, way: str, used: int) -> None:
    if way == "flush":
        node.call("FLUSHALL")
    elif way == "evict":
        node.call("CONFIG", "SET", "maxmemory-policy", "allkeys-random",
                  "maxmemory", str(int(used * KEPT_SHARE)))
    elif way == "expire":
        node.for_each(lambda n: ["PEXPIRE", key(n), "1000"], victims(data, KEPT_SHARE))
    elif way == "purge":
        node.call("CONFIG", "SET", "memory-compaction", "no")
        node.for_each(data.remove, victims(data, KEPT_SHARE))
        node.call("MEMORY", "PURGE")
    else:
        node.for_each(data.remove, victims(data, KEPT_SHARE))


def resident_max(memory: Memory) -> float:
    return RESIDENT_FACTOR * memory.used + RESIDENT_ALLOWANCE


def measure_release(binary: str, data: Data, way: str) -> tuple[list[str], bool]:
    """MEMORY PURGE must meet the targets as soon as it has replied."""
    with filled(binary, data) as node:
        before = node.memory()
        remove(node, data, way, before.used)
        used_max = USED_ALLOWANCE + (0 if way == "flush" else 1.5 * KEPT_SHARE * before.used)
        begun, met_polls, took_s = time.monotonic(), 0, 0.0
        while True:
            after = node.memory()
            is_met = after.used <= used_max and after.resident <= resident_max(after)
            met_polls = met_polls + 1 if is_met else 0
            took_s = took_s if met_polls > 1 else time.monotonic() - begun
            if way == "purge" or met_polls == STEADY_POLLS or took_s > PATIENCE_S:
                break
            time.sleep(POLL_S)
    sizes = (*before, *after, resident_max(after))
    return [*(f"{size / MB:.0f}" for size in sizes), f"{took_s:.1f}"], is_met


def measure_latency(binary: str, data: Data, test: str) -> tuple[list[str], bool]:
    """Runs without compaction come before and after those with it. A run counts only if compaction
    was under way at its start and at its end. The load uses few keys, so it fills no holes."""
    benchmark = loads.RedisBenchmark(PATIENCE_S)
    without: list[float] = []
    during: list[float] = []
    with filled(binary, data) as node:
        def run_ms() -> float:
            work = (test, LATENCY_CLIENTS, 1, 100, 1000)
            return benchmark.run_with_latency(node.port, work, LATENCY_REQUESTS[test])[1]

        node.call("CONFIG", "SET", "memory-compaction", "no")
        node.for_each(data.remove, victims(data, 0.5))
        node.call("SAVE")
        time.sleep(2)
        without.extend(run_ms() for _ in range(LATENCY_RUNS))
        node.call("CONFIG", "SET", "memory-compaction", "yes")
        for _ in range(LATENCY_RUNS * 3):
            was_running = node.figure("active_defrag_running")
            p99_ms = run_ms()
            if was_running and node.figure("active_defrag_running"):
                during.append(p99_ms)
            elif during:
                break
        node.call("CONFIG", "SET", "memory-compaction", "no")
        time.sleep(1)
        without.extend(run_ms() for _ in range(LATENCY_RUNS))
    if not during:
        return [f"{statistics.median(without):.3f}", "-", "0", "-"], False
    ratio = statistics.median(during) / statistics.median(without)
    return [f"{statistics.median(without):.3f}", f"{statistics.median(during):.3f}",
            str(len(during)), f"{ratio:.2f}"], ratio <= P99_RATIO_MAX


def main() -> None:
    parser = argparse.ArgumentParser(description="Memory that returns after data is removed")
    parser.add_argument("quorum", help="the program")
    parser.add_argument("--quick", action="store_true", help="a quarter of the data, no latency")
    parser.add_argument("--only", default="", help="a regular expression for the names of cases")
    options = parser.parse_args()
    random.seed(1)
    memory_rows = [["MB", "used before", "resident before", "used", "resident", "target",
                    "seconds", ""]]
    latency_rows = [["p99, ms", "without compaction", "during it", "runs", "ratio", ""]]
    cases = [(f"{name}, {way}", measure_release, DATA[name], way, memory_rows)
             for name, way in CASES]
    if not options.quick:
        cases += [(f"latency of {test}", measure_latency, DATA["strings"], test, latency_rows)
                  for test in LATENCY_REQUESTS]
    cases = [case for case in cases if re.search(options.only, case[0])]
    if not cases:
        parser.error("--only selects no case")
    for name, measure, data, variant, rows in cases:
        count = data.count // (QUICK_DIVISOR if options.quick else 1)
        cells, is_met = measure(options.quorum, data._replace(count=count), variant)
        rows.append([name, *cells, "ok" if is_met else "MISSED"])
        print(" ".join(rows[-1]), file=sys.stderr, flush=True)
    for rows in (memory_rows, latency_rows):
        if len(rows) > 1:
            print("", *layout(rows), sep="\n")
    sys.exit(any(row[-1] == "MISSED" for row in memory_rows + latency_rows))


if __name__ == "__main__":
    main()
