#!/usr/bin/env python3
"""saturation.py -- overload, queues with many workers, and waiting clients, each beside its baseline.

    tests/bench/saturation.py BUILD OUT [--scale FACTOR]    measures, into OUT/saturation.md and saturation.svg
    tests/bench/saturation.py BUILD OUT --publish           copies those results into the manual

Each rate of bulk writes gets new servers, whose disks store 20 MB a second. The capacity is the rate of a few
clients that wait for their replies. A bulk client with ten unanswered writes omits those that fall due meanwhile.
The shards of the queues have one node each. Except for the pops, their flushes take 3 ms longer.
--scale shortens the runs, which only shows that they work.
"""
import argparse
import asyncio
import contextlib
import math
import os
import pathlib
import random
import re
import resource
import shutil
import statistics
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any, ContextManager, Iterator
from unittest import mock

import loads
import servers  # It also puts lib on the path.
from lib.cluster import Cluster, Node
from lib.resp import encode
from report import Results, Row, factor, layout, number, write_lines
from untagged import QUEUE_SCRIPT

DISK_MB, BULK_CLIENTS, BULK_BYTES = 20, 250, 100_000
OFFERED = (0.5, 1, 2, 4, 10)  # times the capacity
QUEUES = ("queue:critical", "queue:default", "queue:low")
ROUNDS = 3
HEADING = "## Overload and queues\n"
INTRODUCTION = f"""
`make bench PHASE=saturation` offers SETs of {BULK_BYTES // 1000} KB from {BULK_CLIENTS} clients to three nodes, and to Redis with
`appendfsync always`. Each disk stores {DISK_MB} MB a second. The queues have no hash tag, and each of their shards has one node.
The first two queues of the pops fall into one shard, so those pops need no locks.

![Acknowledged against offered writes of Quorum and of Redis](saturation.svg)

"""


def compared(row: Row, baseline: float, value: float) -> Row:
    row.add("other", baseline)
    row.add("quorum", value)
    return row


async def work(port: int, request: bytes, rest_s: float, successes: list[float]) -> None:
    """One worker, which rests for a random time after each request. A reply must fit into one packet."""
    reader, writer = await asyncio.open_connection("127.0.0.1", port)
    with contextlib.closing(writer):
        await asyncio.sleep(random.uniform(0, 2))
        while True:
            writer.write(request)
            if not (reply := await reader.read(4096)):
                raise servers.ServerError("the node has closed a worker's connection")
            if not reply.startswith(b"-"):
                successes.append(time.monotonic())
            await asyncio.sleep(random.uniform(0, 2 * rest_s))


@contextlib.contextmanager
def workers(node: Node, count: int, rest_s: float, *words: Any) -> Iterator[list[float]]:
    """Runs workers in another thread, and yields the growing list of the times of their successes."""
    async def run_all() -> None:
        tasks = [asyncio.create_task(work(node.port, encode(*words), rest_s, successes)) for _ in range(count)]
        await asyncio.to_thread(is_over.wait)
        for task in filter(asyncio.Task.done, tasks):
            task.result()
    successes: list[float] = []
    is_over = threading.Event()
    with ThreadPoolExecutor(1) as pool:
        running = pool.submit(asyncio.run, run_all())
        try:
            time.sleep(3)
            yield successes
        finally:
            is_over.set()
        running.result()


class Phase:
    def __init__(self, build: str, directory: str, scale: float) -> None:
        self.build, self.directory, self.scale = os.path.abspath(build), directory, scale
        self.own = loads.OwnBench(f"{build}/bench", directory)

    def seconds(self, full: int) -> int:
        return math.ceil(full * self.scale)

    def preloaded(self, library: str, **variables: str) -> ContextManager[Any]:
        return mock.patch.dict(os.environ, LD_PRELOAD=f"{self.build}/{library}_preload.so", **variables)

    # ---- Bulk writes ----

    @contextlib.contextmanager
    def limited_port(self, name: str) -> Iterator[int]:
        with tempfile.TemporaryDirectory(dir=self.directory) as place:
            with self.preloaded("disk_rate", DISK_RATE=str(DISK_MB)):
                server = (servers.Redis(place, True, ("--auto-aof-rewrite-percentage", "0")) if name == "Redis"
                          else servers.Quorum(place, f"{self.build}/quorum"))
            try:
                yield server.port if isinstance(server, servers.Redis) else server.redis[server.leader()]
            finally:
                server.kill()

    def offer(self, name: str, rate: int, is_overload: bool) -> tuple[float, float]:
        """Returns the acknowledged bulk writes a second, and the p99 of small writes, which is infinite if one fails."""
        warm_s, seconds = map(self.seconds, (7, 9) if is_overload else (1, 5))
        with self.limited_port(name) as port, ThreadPoolExecutor(1) as pool:
            bulk = pool.submit(self.own.figures, "latency", 60, PORT=port, RATE=rate, BYTES=BULK_BYTES, KEYS=10, PENDING=10,
                               CONNECTIONS=BULK_CLIENTS if rate else 4, WARM=warm_s, SECONDS=warm_s + seconds)
            p99_ms = math.inf
            if rate and name == "Quorum":
                time.sleep(warm_s)
                with contextlib.suppress(loads.LoadError):
                    small = self.own.figures("latency", 60, PORT=port, RATE=50, CONNECTIONS=1, SECONDS=seconds)
                    p99_ms = math.inf if small["errors"][0] else small["p99"][0]
            return bulk.result()["answered"][0], p99_ms

    def overload(self, chart: str) -> list[Row]:
        capacity, _ = self.offer("Quorum", 0, False)
        if capacity == 0:
            raise servers.ServerError("the cluster has acknowledged no write")
        runs = {name: {times: self.offer(name, math.ceil(times * capacity), times > 1) for times in OFFERED}
                for name in ("Quorum", "Redis")}
        write_lines(chart, f"Acknowledged writes a second, on disks of {DISK_MB} MB/s", "Offered writes a second",
                    {name: [(times * capacity, rate) for times, (rate, _) in points.items()] for name, points in runs.items()})
        own = runs["Quorum"]
        peak = max(capacity, *(rate for rate, _ in own.values()))
        rows = [compared(Row(f"Acknowledged writes at {times} times the capacity, against the peak", "/s", "other", 0.9, 1),
                         peak, own[times][0]) for times in (2, 10)]
        return [*rows, compared(Row("p99 of another client's small write meanwhile, beside half the capacity", "ms", None,
                                    500, 50, is_cost=True), own[0.5][1], max(own[2][1], own[10][1]))]

    # ---- Queues ----

    @contextlib.contextmanager
    def slow_shards(self) -> Iterator[Cluster]:
        with self.preloaded("disk_faults", DISK_FAULTS=f"{self.directory}/faults-"), \
                servers.running(self.build, self.directory, nodes=1) as cluster:
            for node in cluster.nodes:
                pathlib.Path(f"{self.directory}/faults-{node.pid}").write_text("3", encoding="utf-8")
            yield cluster

    def stall(self) -> Row:
        def rate() -> float:
            before = len(successes)
            time.sleep(self.seconds(5))
            return (len(successes) - before) / self.seconds(5)
        with self.slow_shards() as cluster:
            node = cluster.running(2)
            keys = [cluster.key_in(shard, "queue") for shard in range(3)]
            with workers(node, 600, 1, "EVALSHA", node.ask("SCRIPT", "LOAD", QUEUE_SCRIPT), 3, *keys, "job:") as successes:
                usual = rate()
                cluster.nodes[0].pause()
                time.sleep(3)
                cluster.nodes[0].resume()
                time.sleep(self.seconds(10))
                return compared(Row("Rate of 600 queue workers 10 s after a stall of 3 s, against before", "/s", "other",
                                    0.9, 1), usual, rate())

    def idle_workers(self) -> Row:
        def push_ms() -> float:
            times_ms, end = [], time.monotonic() + self.seconds(4)
            while time.monotonic() < end:
                time.sleep(0.1)
                began = time.monotonic()
                client.ask("LPUSH", QUEUES[1], "job")
                times_ms.append((time.monotonic() - began) * 1000)
            return statistics.median(times_ms)
        with self.slow_shards() as cluster, cluster.client() as client:
            alone = push_ms()
            client.ask("DEL", QUEUES[1])
            with workers(cluster.running(), 300, 0, "BRPOP", *QUEUES, 2):
                return compared(Row("Time of a push beside 300 idle workers on three shards, against none", "ms", "other",
                                    3, 1.2, is_cost=True), alone, push_ms())

    def pops(self) -> Row:
        def rate(node: Node) -> float:
            node.ask("DEL", QUEUES[1])
            node.ask("RPUSH", QUEUES[1], *range(400_000))
            load = servers.Process(self.directory, ["redis-benchmark", "-h", "127.0.0.1", "-p", str(node.port), "-c", "50",
                                                    "-n", "400000", "-q", "BRPOP", *QUEUES, "2"])
            try:
                time.sleep(0.3)
                length, began = node.ask("LLEN", QUEUES[1]), time.monotonic()
                time.sleep(self.seconds(2))
                load.check()
                return (length - node.ask("LLEN", QUEUES[1])) / (time.monotonic() - began)
            finally:
                load.kill()
        row = Row("Pops from the second of three queues, three shards against one", "/s", "other", 0.2, 0.5)
        with servers.running(self.build, self.directory, 1, nodes=1) as one, \
                servers.running(self.build, self.directory, 3, nodes=1) as three:
            for _ in range(math.ceil(ROUNDS * self.scale)):
                compared(row, rate(one.running()), rate(three.running()))
        return row

    # ---- A waiting client ----

    def waiting(self) -> Row:
        def get_us(count: int = 2000) -> float:
            before = process.threads()["loop"].processor_s
            for _ in range(count):
                client.ask("GET", "key")
            return (process.threads()["loop"].processor_s - before) * 1e6 / count
        row = Row("CPU time of a GET beside a WAIT and 5,000 connections, against no WAIT", "µs", "other", 1.1, 1, is_cost=True)
        resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
        with servers.running(self.build, self.directory, 1) as cluster, contextlib.ExitStack() as stack:
            leader = cluster.leader()
            process = servers.NodeProcess(leader)
            cluster.nodes[cluster.nodes.index(leader) - 1].kill()
            for _ in range(5000):
                client = stack.enter_context(leader.client())
                client.ask("PING")
            for _ in range(math.ceil(2 * ROUNDS * self.scale)):
                with leader.client() as waiter:
                    waiter_id = waiter.ask("CLIENT", "ID")
                    waiter.ask("INCR", "key")
                    alone = get_us()
                    waiter.send("WAIT", 2, 0)
                    compared(row, alone, get_us())
                    client.ask("CLIENT", "KILL", "ID", waiter_id)
        return row


def run(build: str, directory: str, out: str, scale: float = 1) -> Results:
    phase = Phase(build, directory, scale)
    rows = [*phase.overload(f"{out}/saturation.svg"), phase.stall(), phase.idle_workers(), phase.pops(), phase.waiting()]
    text = "\n".join(layout([("", "Unit", "Baseline", "Result", "Ratio"), *(
        (row.name, row.unit, *(number(row.median(column), row.unit) for column in ("other", "quorum")),
         factor(row.ratio(), row) if row.against else "") for row in rows)]))
    pathlib.Path(out, "saturation.md").write_text(text + "\n", encoding="utf-8")
    return Results(rows, text)


def publish(out: str) -> None:
    page = pathlib.Path(__file__).resolve().parents[2] / "docs/benchmarks.md"
    section = HEADING + INTRODUCTION + pathlib.Path(out, "saturation.md").read_text(encoding="utf-8") + "\n"
    text, count = re.subn(f"(?s)({HEADING}.*?)?(?=## Failover)", section, page.read_text(encoding="utf-8"), count=1)
    assert count == 1, "the page lacks the section that follows this one"
    page.write_text(text, encoding="utf-8")
    shutil.copy(f"{out}/saturation.svg", page.parent)


def main() -> None:
    parser = argparse.ArgumentParser(description="Overload, queues and waiting clients")
    parser.add_argument("build")
    parser.add_argument("out")
    parser.add_argument("--scale", type=float, default=1)
    parser.add_argument("--publish", action="store_true")
    options = parser.parse_args()
    if options.publish:
        publish(options.out)
        return
    os.makedirs(options.out, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=os.path.abspath(options.out)) as directory:
        print(run(options.build, directory, options.out, options.scale))


if __name__ == "__main__":
    main()
