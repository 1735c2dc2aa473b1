"""writes.py -- phase `writes`: each node's CPU time for a SET, and the p99 latency of large SETs.

With one node on each machine, the busiest node's CPU time limits the throughput. A node's time is
that of all its threads until the cluster is at rest again. The time of redis-server includes the
child processes that rewrite its log.
"""
import random
import statistics
import time
from typing import Callable, NamedTuple

import loads
import servers
from report import Results, Row, layout

ROUNDS = 3
CONNECTIONS = 50
MICROSECONDS = 1000000


class Work(NamedTuple):
    name: str
    requests: int  # enough for several snapshots if the values are large
    value_bytes: int = loads.VALUE_BYTES
    pipeline: int = 1
    keys: int = 100  # as in phase `values`
    cpu_bars: tuple[float, ...] = ()
    p99_bars: tuple[float, ...] = ()


WORKS = (
    Work("SET c=50 P=32", 1_500_000, pipeline=32, keys=loads.KEYS),
    Work("SET c=50", 80_000, keys=loads.KEYS),
    Work("SET c=50, 1000 bytes", 80_000, 1000),
    Work("SET c=50, 16000 bytes", 20_000, 16000, cpu_bars=(1.1, 1.1)),
    Work("SET c=50, 64000 bytes", 6_000, 64000, cpu_bars=(1.1, 1.1), p99_bars=(1.5, 1.5)),
)


class Run(NamedTuple):
    p99_ms: float
    cpu_us: list[float]  # for one request, of each process


def measure(work: Work, port: int, used_s: Callable[[], list[float]]) -> Run:
    before = used_s()
    load = ("set", CONNECTIONS, work.pipeline, work.value_bytes, work.keys)
    p99_ms = loads.RedisBenchmark(0).run_with_latency(port, load, work.requests)[1]
    return Run(p99_ms, [(b - a) * MICROSECONDS / work.requests for a, b in zip(before, used_s())])


def on_redis(work: Work, redis: servers.Redis) -> Run:
    def used_s() -> list[float]:
        while (info := servers.redis_info(redis.port))["aof_rewrite_in_progress"] != "0":
            time.sleep(servers.QUIET_S)
        return [sum(float(info[f"used_cpu_{kind}"])
                    for kind in ("sys", "user", "sys_children", "user_children"))]
    return measure(work, redis.port, used_s)


def on_quorum(work: Work, quorum: servers.Quorum) -> Run:
    """The leader comes first in the result."""
    leader = quorum.leader()

    def used_s() -> list[float]:
        quorum.usage_at_rest()
        return [process.usage().processor_s
                for process in quorum.processes[leader:] + quorum.processes[:leader]]
    return measure(work, quorum.redis[leader], used_s)


def run(redis: servers.Redis, quorum: servers.Quorum) -> Results:
    rows = []
    cells = [["CPU time for a request, microseconds", "redis (b)", "leader", "busier follower",
              "other follower"]]
    for work in WORKS:
        cpu = Row(f"{work.name}: leader's CPU time", "us", "redis b", *work.cpu_bars, is_cost=True)
        p99 = Row(f"{work.name}: p99", "ms", "redis b", *work.p99_bars, is_cost=True)
        times_us = []
        for _ in range(ROUNDS):
            runs = {column: on_quorum(work, quorum) if column == "quorum" else on_redis(work, redis)
                    for column in random.sample(("redis b", "quorum"), 2)}
            for column, result in runs.items():
                cpu.add(column, result.cpu_us[0])
                p99.add(column, result.p99_ms)
            leader_us, *followers_us = runs["quorum"].cpu_us
            times_us.append([*runs["redis b"].cpu_us, leader_us, *sorted(followers_us)[::-1]])
        rows += [cpu, p99] if work.p99_bars else [cpu]
        cells.append([work.name, *(f"{statistics.median(each):.2f}" for each in zip(*times_us))])
    return Results(rows, "\n".join(layout(cells)))
