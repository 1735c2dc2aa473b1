#!/usr/bin/env python3
"""spanning.py -- what scripts and large values cost when their keys are in several shards.

    tests/bench/spanning.py BUILD [--only evalsha,backlog,rename,trips,queue] [--old BUILD]

Every shard has three nodes, and clients use the plain port of the first shard's leader. The part
'evalsha' compares with an optimized build of version 0.3.0, which it makes once unless --old names
one. Data is kept in the current directory while it runs.
"""
import argparse
import hashlib
import random
import statistics
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Callable, Iterator, Sequence

import loads
import servers
from lib.cluster import Client, Cluster, Error, released_build
from report import layout
from rounds import median_ratio, shuffled
from servers import ROUND_TRIP_MS, ServerError, running
from shards import Line, probing, run_program

RELEASE = "01113e35"
BACKLOGS = (100, 1_000_000)
FIELD_BYTES = 1000
QUEUED_JOBS = 20_000
QUEUE_SECONDS = 1.5
COUNTERS = ("script_rounds", "script_restarts", "whole_shard_locks")

MOVE_JOB = "return redis.call('RPOPLPUSH', KEYS[1], KEYS[2])"
INCREMENT = "for _, key in ipairs(KEYS) do redis.call('INCR', key) end"
# It adds one job, takes the oldest one and completes it, in 30 calls. As in BullMQ, the keys of the
# queue are declared, and those of the jobs are built from a prefix.
QUEUE_SCRIPT = """
local wait, active, done, events, meta, ids, marker = unpack(KEYS)
local call, prefix, now = redis.call, ARGV[1], ARGV[2]
local most = call('HGET', meta, 'events')
local function emit(event, id) call('XADD', events, 'MAXLEN', '~', most, '*', 'event', event, 'job', id) end
local id = call('INCR', ids)
if call('EXISTS', prefix .. id) == 1 then return redis.error_reply('the job exists') end
call('HSET', prefix .. id, 'name', 'mail', 'data', ARGV[3], 'added', now)
emit('added', id)
if call('HEXISTS', meta, 'paused') == 0 then call('LPUSH', wait, id) end
call('ZADD', marker, 0, 0)
emit('waiting', id)
call('HMGET', meta, 'paused', 'concurrency')
call('LLEN', active)
local taken = call('RPOPLPUSH', wait, active)
local job = prefix .. taken
call('SET', job .. ':lock', id, 'PX', 30000)
emit('active', taken)
call('HSET', job, 'started', now)
call('HINCRBY', job, 'attempts', 1)
call('HGETALL', job)
if call('GET', job .. ':lock') ~= tostring(id) then return redis.error_reply('the lock is lost') end
call('DEL', job .. ':lock')
call('SCARD', job .. ':dependencies')
call('LREM', active, -1, taken)
call('ZADD', done, now, taken)
call('HSET', job, 'result', 'ok', 'finished', now)
call('ZCARD', done)
emit('completed', taken)
call('HINCRBY', meta, 'completed', 1)
call('LLEN', wait)
call('ZPOPMIN', marker)
return taken
"""


def seconds_of(client: Client, *words: Any) -> float:
    began = time.perf_counter()
    client.ask(*words)
    return time.perf_counter() - began


def load(client: Client, commands: Iterator[Sequence[Any]]) -> None:
    for words in commands:
        client.ask(*words)


class Queue:
    """A queue with many waiting jobs, many completed ones, and a full stream of events."""

    def __init__(self, cluster: Cluster, is_tagged: bool) -> None:
        self.prefix = f"{{{cluster.key_in(0)}}}:" if is_tagged else "queue:"
        names = ("wait", "active", "done", "events", "meta", "ids", "marker")
        self.keys = [self.prefix + name if is_tagged else cluster.key_in(i, self.prefix + name)
                     for i, name in enumerate(names)]
        wait, _, done, events, meta, ids, _ = self.keys
        with cluster.leader().client() as client:
            self.digest = client.ask("SCRIPT", "LOAD", QUEUE_SCRIPT)
            client.ask("LPUSH", wait, *range(QUEUED_JOBS))
            client.ask("ZADD", done, *(word for job in range(QUEUED_JOBS) for word in (job, f"old-{job}")))
            client.ask("EVAL", "for i = 1, 1000 do redis.call('XADD', KEYS[1], '*', 'event', i) end", 1, events)
            client.ask("HSET", meta, "events", 1000)
            client.ask("SET", ids, QUEUED_JOBS)

    def words(self) -> tuple[Any, ...]:
        return ("EVALSHA", self.digest, len(self.keys), *self.keys, self.prefix, int(time.time() * 1000), "x" * 100)


# ---- The parts ----


def evalsha(options: argparse.Namespace, directory: str) -> list[Line]:
    """The keys of a script are on the node that gets it."""
    old = options.old or released_build(RELEASE, is_optimized=True)
    if old is None:
        return [("EVALSHA against 0.3.0", "this clone has no history", "0.95 x")]
    lines = []
    for shards in (1, 3):
        with running(str(old), directory, shards) as before, running(options.build, directory, shards) as now:
            def rate(cluster: Cluster) -> float:
                key, leader = f"{{{cluster.key_in(0)}}}:__rand_int__", cluster.leader()
                leader.ask("SCRIPT", "LOAD", loads.LIMITER)
                output = run_program("redis-benchmark", "-p", str(leader.port), "--csv", "-c", "50", "-P", "32",
                                     "-r", "1000", "-n", str(options.requests), "EVALSHA",
                                     hashlib.sha1(loads.LIMITER.encode()).hexdigest(), "1", key, "100")
                return float(output.splitlines()[-1].split('","')[1])

            rates = shuffled(3 * options.rounds, {"old": lambda: rate(before), "new": lambda: rate(now)})
        lines.append((f"EVALSHA c=50 P=32, {'one shard' if shards == 1 else 'tagged keys on three'}, against 0.3.0",
                      f"{median_ratio(rates['new'], rates['old']):.2f} x ({statistics.median(rates['new']):,.0f} /s)",
                      "0.95 x"))
    return lines


def backlog(options: argparse.Namespace, directory: str) -> list[Line]:
    with running(options.build, directory) as cluster, cluster.leader().client() as client:
        keys = {size: (cluster.key_in(0, f"jobs{size}"), cluster.key_in(1, f"taken{size}")) for size in BACKLOGS}
        for size, (jobs, _) in keys.items():
            load(client, (("LPUSH", jobs, *(f"{job:060}" for job in range(first, min(size, first + 10_000))))
                          for first in range(0, size, 10_000)))

        def move(size: int) -> float:
            seconds = seconds_of(client, "EVAL", MOVE_JOB, 2, *keys[size])
            client.ask("LPUSH", keys[size][0], client.ask("RPOP", keys[size][1]))
            return seconds

        short, long = shuffled(100 * options.rounds, {size: lambda size=size: move(size) for size in BACKLOGS}).values()
    return [(f"moving a job to another shard, backlog {BACKLOGS[1]:,} against {BACKLOGS[0]}",
             f"{median_ratio(long, short):.2f} x ({statistics.median(long) * 1000:.2f} ms)", "1.2 x")]


def rename(options: argparse.Namespace, directory: str) -> list[Line]:
    """Meanwhile, a client of each shard's leader writes another key of that shard."""
    whole, part = options.megabytes * 1_000_000, 1_000_000
    fills = {"string": lambda key, at: ("SETRANGE", key, at, random.randbytes(part)),
             "hash": lambda key, at: ("HSET", key, *(word for field in range(at, at + part, FIELD_BYTES)
                                                     for word in (field, random.randbytes(FIELD_BYTES))))}
    lines = []
    for kind, fill in random.sample(list(fills.items()), len(fills)):
        with running(options.build, directory, 2) as cluster, cluster.leader().client() as client:
            source, target = cluster.key_in(0), cluster.key_in(1)
            load(client, (fill(source, at) for at in range(0, whole, part)))
            times, waits = [], []
            for _ in range(3):
                for nodes in cluster.shards:
                    servers.Shard(nodes).usage_at_rest()
                with probing(cluster.leader(0).port, [cluster.key_in(0, "other")]) as first, \
                        probing(cluster.leader(1).port, [cluster.key_in(1, "other")]) as second:
                    times.append(seconds_of(client, "RENAME", source, target))
                waits.append(max(write.took_ms for write in first + second))
                source, target = target, source
            size = client.ask("STRLEN", source) if kind == "string" else client.ask("HLEN", source) * FIELD_BYTES
            if size != whole or client.ask("EXISTS", target):
                raise ServerError(f"the {kind} has not arrived whole")
        lines.append((f"longest wait of other keys, RENAME of a {kind} of {options.megabytes} MB",
                      f"{statistics.median(waits):.0f} ms (worst {max(waits):.0f}, of {statistics.median(times):.1f} s)",
                      "50 ms"))
    return lines


def trips(options: argparse.Namespace, directory: str) -> list[Line]:
    """The time in round trips of the links between nodes. It includes CPU time and flushes."""
    with running(options.build, directory, is_delayed=True) as cluster, cluster.leader().client() as client:
        keys = [cluster.key_in(shard) for shard in range(3)]
        untagged, tagged = Queue(cluster, False), Queue(cluster, True)
        works = {("a script with small declared keys in three shards", "7"): lambda: ("EVAL", INCREMENT, 3, *keys),
                 ("a queue script of 30 calls, untagged", "18, aim 10"): untagged.words,
                 ("a queue script of 30 calls, tagged", ""): tagged.words}

        def count(words: Callable[[], Sequence[Any]]) -> float:
            time.sleep(5 * ROUND_TRIP_MS / 1000)  # The locks of the last script outlive its reply.
            return seconds_of(client, *words()) * 1000 / ROUND_TRIP_MS

        counts = shuffled(3 * options.rounds, {work: lambda words=words: count(words) for work, words in works.items()})
    return [(f"round trips of {name}", f"{statistics.median(values):.1f}", target)
            for (name, target), values in counts.items()]


def queue(options: argparse.Namespace, directory: str) -> list[Line]:
    """The clients are spread over the leaders of all shards."""
    with running(options.build, directory) as cluster:
        queues = {"untagged": Queue(cluster, False), "tagged": Queue(cluster, True)}
        leaders = [cluster.leader(shard) for shard in range(3)]
        loads_of = [(form, clients) for clients in (1, 12) for form in queues]
        times: dict[tuple[str, int], list[float]] = {each: [] for each in loads_of}
        errors: dict[tuple[str, int], list[Error]] = {each: [] for each in loads_of}
        counts = {each: [0] * len(COUNTERS) for each in loads_of}

        def counters() -> list[int]:
            infos = [leader.info() for leader in leaders]
            return [sum(int(info[f"shard_{name}"]) for info in infos) for name in COUNTERS]

        def work(each: tuple[str, int], number: int, end: float) -> None:
            with leaders[number % 3].client() as client:
                while (began := time.perf_counter()) < end:
                    if isinstance(reply := client(*queues[each[0]].words()), Error):
                        errors[each].append(reply)
                    else:
                        times[each].append(time.perf_counter() - began)

        def rate(each: tuple[str, int]) -> float:
            before, done, began = counters(), len(times[each]), time.perf_counter()
            with ThreadPoolExecutor(each[1]) as pool:
                list(pool.map(lambda number: work(each, number, began + QUEUE_SECONDS), range(each[1])))
            seconds = time.perf_counter() - began
            counts[each] = [total + b - a for total, a, b in zip(counts[each], before, counters())]
            return (len(times[each]) - done) / seconds

        rates = shuffled(options.rounds, {each: lambda each=each: rate(each) for each in loads_of})
    lines = []
    for each in loads_of:
        lines.append((f"queue scripts a second, {each[0]}, c={each[1]}",
                      f"{statistics.median(rates[each]):,.0f} (longest {max(times[each]) * 1000:.0f} ms, "
                      f"{len(errors[each])} errors)", ""))
        if any(counts[each]):
            lines.append(("  rounds, restarts and whole-shard locks for each script",
                          ", ".join(f"{count / len(times[each]):.2f}" for count in counts[each]), ""))
    return lines


PARTS = {part.__name__: part for part in (evalsha, backlog, rename, trips, queue)}


def parse(arguments: Sequence[str] | None) -> argparse.Namespace:
    parser = argparse.ArgumentParser(description="what scripts and large values cost across shards")
    parser.add_argument("build")
    parser.add_argument("--only", default=",".join(PARTS), help="parts, with commas between")
    parser.add_argument("--old", help="the directory with the quorum to compare with")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--megabytes", type=int, default=100, help="of the part 'rename'")
    parser.add_argument("--requests", type=int, default=150_000, help="of each run of the part 'evalsha'")
    return parser.parse_args(arguments)


def measure_all(options: argparse.Namespace, directory: str) -> str:
    lines = [line for name in options.only.split(",") for line in PARTS[name](options, directory)]
    return "\n".join(layout([("across shards", "measured", "target"), *lines]))


def run(build: str, directory: str) -> str:
    """The phase of 'make bench'."""
    return measure_all(parse([build]), directory)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="quorum-bench-", dir=".") as scratch:
        print(measure_all(parse(None), scratch))
