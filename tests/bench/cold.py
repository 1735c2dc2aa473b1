#!/usr/bin/env python3
"""cold.py -- three nodes with ten times as much data as memory (maxdata).

    tests/bench/cold.py BUILD [--keys N] [--rounds N]

The nodes have a maxmemory of 200 MB, and a million values of 2 KB. During the reads, a thread removes
their state files from the page cache twenty times a second, with posix_fadvise. The baselines are a
cluster that has the same data in memory, and RocksDB's db_bench with direct reads and as many threads.
"""
import argparse
import contextlib
import os
import pathlib
import re
import subprocess
import tempfile
import threading
import time
from typing import Callable, Iterator

import loads
import rounds
import servers
from report import Results, Row, layout

KEYS, HOT_KEYS, VALUE_BYTES, CLIENTS = 1000000, 20000, 2048, 50
TIERED = ("--maxmemory=200mb", "--maxdata=4gb")
READ_THREADS = 8
SECONDS = 3
DELAY_MS = 10
EVICTION_PERIOD_S = 0.05
MB = 1 << 20


@contextlib.contextmanager
def uncached(directories: list[str]) -> Iterator[None]:
    def evict() -> None:
        while not is_over.wait(EVICTION_PERIOD_S):
            for path in (path for place in directories for path in pathlib.Path(place).glob("state.db*")):
                with contextlib.suppress(FileNotFoundError), path.open("rb") as file:
                    os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
    is_over = threading.Event()
    thread = threading.Thread(target=evict)
    thread.start()
    try:
        yield
    finally:
        is_over.set()
        thread.join()


def peak_bytes(process: servers.NodeProcess) -> int:
    status = pathlib.Path(f"/proc/{process.node.pid}/status").read_text(encoding="utf-8")
    return int(status.partition("VmHWM:")[2].split()[0]) * 1024


class Site:
    """One cluster."""

    def __init__(self, build: str, cluster: servers.Cluster) -> None:
        self.own = loads.OwnBench(f"{build}/bench", str(cluster.directory))
        self.faults = f"{cluster.directory}/faults-"
        self.preload = f"{build}/disk_faults_preload.so"
        self.nodes = servers.Shard(cluster.start(cluster.nodes))
        self.benchmark = loads.RedisBenchmark(SECONDS)
        self.peak_bytes = 0

    def port(self) -> int:
        return self.nodes.redis[self.nodes.leader()]

    def figure(self, name: str) -> int:
        return int(servers.redis_info(self.port())[name])

    def note_peak(self) -> None:
        self.peak_bytes = max(self.peak_bytes, *map(peak_bytes, self.nodes.processes))

    def fill(self, keys: int) -> None:
        self.own.load(self.port(), keys, 1200, VALUE_BYTES)
        servers.redis_call(self.port(), "SAVE")
        self.nodes.usage_at_rest()

    def restart_s(self) -> float:
        self.note_peak()
        node = self.nodes.follower()
        self.nodes.processes[node].kill()
        with uncached([self.nodes.data[node]]):
            time.sleep(4 * EVICTION_PERIOD_S)
        began = time.monotonic()
        self.nodes.processes[node].start()
        self.nodes.wait_served(node)
        return time.monotonic() - began

    def allow_faults(self, is_allowed: bool) -> None:
        """Restarts the nodes. The library that delays reads adds three system calls to each."""
        self.note_peak()
        for number, process in enumerate(self.nodes.processes):
            process.kill()
            process.node.environment = {"LD_PRELOAD": self.preload, "DISK_FAULTS": self.faults} if is_allowed else {}
            process.start()
            self.nodes.wait_served(number)

    def warm(self, keys: int) -> None:
        self.benchmark.run_once(self.port(), ("get", CLIENTS, 16, VALUE_BYTES, keys), 8 * keys)

    def rate(self, test: str, keys: int) -> float:
        self.nodes.usage_at_rest()
        return self.benchmark.measure("", self.port(), (test, CLIENTS, 1, VALUE_BYTES, keys))

    def hot_rate(self, test: str) -> float:
        self.warm(HOT_KEYS)
        return self.rate(test, HOT_KEYS)

    def mixed_rate(self, keys: int) -> tuple[float, float]:
        """GETs a second, and the part of them that was cold."""
        before = self.figure("cold_reads"), self.figure("key_lookups")
        rate = self.rate("get", keys)
        return rate, (self.figure("cold_reads") - before[0]) / (self.figure("key_lookups") - before[1])

    def hot_p99_ms(self, keys: int, delay_ms: int) -> float:
        """One more client reads cold values meanwhile."""
        self.warm(HOT_KEYS)
        fault = pathlib.Path(f"{self.faults}{self.nodes.processes[self.nodes.leader()].node.pid}")
        fault.write_text(f"READS {delay_ms}", encoding="utf-8")
        with subprocess.Popen([*servers.DIES_WITH_PARENT, "redis-benchmark", "-p", str(self.port()), "-c", "1",
                               "-t", "get", "-r", str(keys), "-l", "-q"], stdout=subprocess.DEVNULL) as cold:
            try:
                return self.benchmark.run_with_latency(self.port(), ("get", CLIENTS, 1, VALUE_BYTES, HOT_KEYS),
                                                       200000)[1]
            finally:
                cold.kill()
                fault.unlink()


def rocksdb(directory: str, keys: int) -> Callable[[], float]:
    """Fills a database, and returns the measurement of its reads a second."""
    def db_bench(*words: str) -> str:
        return loads.run(["db_bench", f"--db={directory}/rocksdb", f"--num={keys}", f"--value_size={VALUE_BYTES}",
                          "--compression_type=none", "--bloom_bits=10", f"--cache_size={8 * MB}", *words], 600)

    def measure() -> float:
        output = db_bench("--benchmarks=readrandom", "--use_existing_db", "--use_direct_reads",
                          f"--threads={READ_THREADS}", f"--duration={SECONDS}")
        return float(re.findall(r"(\d+) ops/sec", output)[-1])
    db_bench("--benchmarks=fillseq", "--disable_wal")
    return measure


def compare(name: str, unit: str, bars: tuple[float, float | None], count: int, ours: Callable[[], float],
            other: Callable[[], float]) -> Row:
    row = Row(name, unit, "other", *bars, is_cost=unit != "/s")
    row.values.update(rounds.shuffled(count, {"quorum": ours, "other": other}))
    return row


def compare_reads(tiered: Site, directory: str, keys: int, count: int) -> tuple[list[Row], float]:
    """Also returns the part of the mixed GETs that was cold."""
    parts = []

    def mixed() -> float:
        """With uniform reads, the hit rate is the part of the keys that fits into memory."""
        wider = int((keys - tiered.figure("cold_keys")) / 0.9)
        tiered.warm(wider)
        rate, part = tiered.mixed_rate(wider)
        parts.append(part)
        return rate

    def cold() -> float:
        rate, part = tiered.mixed_rate(keys)
        return rate * part

    other = rocksdb(directory, keys)
    with uncached(tiered.nodes.data):
        cold()
        rows = [compare("GET, 10 % cold, to all hot", "/s", (0.5, 0.8), count, mixed, lambda: tiered.hot_rate("get")),
                compare("cold GET, to db_bench readrandom", "/s", (0.5, 1.0), count, cold, other)]
        tiered.allow_faults(True)
        rows.append(compare(f"p99 of hot GETs, cold reads {DELAY_MS} ms late", "ms", (1.2, None), count,
                            lambda: tiered.hot_p99_ms(keys, DELAY_MS), lambda: tiered.hot_p99_ms(keys, 0)))
    tiered.allow_faults(False)
    return rows, sum(parts) / len(parts)


def run(build: str, directory: str, keys: int = KEYS, count: int = 5) -> Results:
    with contextlib.ExitStack() as stack:
        def start(*options: str) -> Site:
            place = stack.enter_context(tempfile.TemporaryDirectory(dir=directory))
            cluster = servers.Cluster(build, 1, 3, (*servers.CALM, *options), directory=place)
            stack.callback(cluster.__exit__)
            return Site(build, cluster)

        tiered = start(*TIERED)
        restart = Row("restart, to a tenth of the data", "s", "other", 11, is_cost=True)
        for column, size in (("other", keys // 10), ("quorum", keys)):
            tiered.fill(size)
            restart.values[column] = [tiered.restart_s() for _ in range(3)]
        rows, cold_part = compare_reads(tiered, directory, keys, count)
        plain = start()
        plain.fill(keys)

        def compare_hot(test: str) -> Row:
            return compare(f"{test.upper()} of hot keys, to no maxdata", "/s", (0.97, 1.0), count,
                           lambda: tiered.hot_rate(test), lambda: plain.hot_rate(test))
        rows += [compare_hot("get"), compare_hot("set"), restart]
        tiered.note_peak()
        peak = Row("peak memory of a node with maxdata", "MB", None, 400, 300, is_cost=True)
        peak.add("quorum", tiered.peak_bytes / MB)
        facts = [["Cold values", ""], ["Data, MB", f"{tiered.figure('data_bytes') / MB:,.0f}"],
                 ["Cold part of the mixed GETs", f"{cold_part:.0%}"]]
        return Results([*rows, peak], "\n".join(layout(facts)))


def main() -> None:
    parser = argparse.ArgumentParser(description="More data than memory")
    parser.add_argument("build")
    parser.add_argument("--keys", type=int, default=KEYS)
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(dir=".") as directory:
        print(run(os.path.abspath(options.build), os.path.abspath(directory), options.keys, options.rounds))


if __name__ == "__main__":
    main()
