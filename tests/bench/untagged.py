#!/usr/bin/env python3
"""untagged.py -- what scripts without a hash tag cost on three shards, beside one shard and the targets.

    tests/bench/untagged.py BUILD [--only workers,worker,poll,scan,pushes] [--old BUILD] [--rounds N] [--scale FACTOR]

Every shard has one node, so that the nodes hardly compete for this machine's cores. Clients use the plain
port of the last shard. The part 'worker' compares with an optimized build of version 0.4.0, which it makes
once unless --old names one. Data is kept in the current directory while it runs.
"""
import argparse
import functools
import hashlib
import pathlib
import statistics
import tempfile
from typing import Callable, ContextManager, Iterator, NamedTuple, Sequence

import loads
from servers import NodeProcess, ServerError, Shard, running  # It also puts lib on the path.
from lib.cluster import Cluster, Node, released_build
from report import layout, number, verdict
from rounds import median_ratio, shuffled

RELEASE = "b946359b"
SHARDS = 3
WORKERS = 32
WAITING_JOBS = 5000
QUEUE_SECONDS = 2
POLLS = 200
SCANNED_KEYS = 1_000_000
PUSHES = 800
PUSH_BYTES = 100_000
SCRIPT_SECONDS_MAX = 900

# It adds one job and completes the oldest one. The keys of the jobs are not declared.
QUEUE_SCRIPT = """
local ids, waiting, marker = unpack(KEYS)
local added = redis.call('INCR', ids)
redis.call('HSET', ARGV[1] .. added, 'name', 'mail')
redis.call('LPUSH', waiting, added)
local taken = redis.call('RPOP', waiting)
redis.call('DEL', ARGV[1] .. taken)
redis.call('ZADD', marker, 0, 0)
return taken
"""
# It moves the delayed jobs that are due to the queue, and wakes a worker for each.
POLL_SCRIPT = """
local due = redis.call('ZRANGE', KEYS[1], 0, ARGV[1], 'BYSCORE')
for i = 1, #due do
  redis.call('LPUSH', KEYS[2], due[i])
  redis.call('LPUSH', KEYS[3], 'wake')
  redis.call('ZREM', KEYS[1], due[i])
end
return #due
"""
SCAN_SCRIPT = """
local cursor, keys, count = 0, nil, 0
repeat
  cursor, keys = unpack(redis.call('SCAN', cursor, 'MATCH', ARGV[1]))
  for i = 1, #keys do count = count + redis.call('DEL', keys[i]) end
until cursor == '0'
return count
"""
PUSH_SCRIPT = """
for inbox = 1, tonumber(ARGV[2]) do redis.call('RPUSH', ARGV[1] .. inbox, ARGV[3]) end
return redis.call('INCRBY', KEYS[1], ARGV[2])
"""


class Comparison(NamedTuple):
    """One row. The lists have a value for each round."""
    name: str
    unit: str
    baseline: list[float]
    measured: list[float]
    target: float
    aim: float
    is_cost: bool = False
    is_absolute: bool = False  # the target and the aim are values, and not ratios

    def cells(self) -> tuple[str, ...]:
        value, ratio = statistics.median(self.measured), median_ratio(self.measured, self.baseline)
        suffix = "" if self.is_absolute else " x"
        return (self.name, self.unit, number(statistics.median(self.baseline), self.unit), number(value, self.unit),
                f"{ratio:.2f} x", f"{self.target:g}{suffix}", f"{self.aim:g}{suffix}",
                verdict(value if self.is_absolute else ratio, self.target, self.aim, self.is_cost))


class Costs:
    """Each part is a method that returns its row."""

    def __init__(self, options: argparse.Namespace, directory: str) -> None:
        self.options, self.directory = options, directory

    def cluster(self, shards: int, build: str | None = None) -> ContextManager[Cluster]:
        return running(build or self.options.build, self.directory, shards, nodes=1)

    def scaled(self, count: int) -> int:
        return max(1, round(count * self.options.scale))

    def rounds(self, baseline: Callable[[], float], measured: Callable[[], float]) -> list[list[float]]:
        return list(shuffled(self.options.rounds, {"baseline": baseline, "measured": measured}).values())

    def on_new_clusters(self, measure: Callable[[Cluster], float]) -> list[list[float]]:
        """Measures one shard and several, so that no run inherits the memory or the log of another."""
        def once(shards: int) -> float:
            with self.cluster(shards) as cluster:
                return measure(cluster)
        return self.rounds(functools.partial(once, 1), functools.partial(once, SHARDS))

    def queue(self, cluster: Cluster, connections: int) -> Callable[[], float]:
        """Fills a queue, and returns a function that measures its calls a second."""
        node, keys = entry_of(cluster), keys_across(cluster, "ids", "waiting", "marker")
        node.ask("SCRIPT", "LOAD", QUEUE_SCRIPT)
        node.ask("LPUSH", keys[1], *range(-WAITING_JOBS, 0))
        words = ("EVALSHA", hashlib.sha1(QUEUE_SCRIPT.encode()).hexdigest(), str(len(keys)), *keys, "job:")
        seconds = QUEUE_SECONDS * self.options.scale

        def rate(requests: int) -> float:
            output = loads.run(["redis-benchmark", "-p", str(node.plain), "--csv", "-c", str(connections),
                                "-n", str(requests), *words], seconds)
            return float(output.splitlines()[-1].split('","')[1])

        rates = [rate(max(self.scaled(200), 4 * connections))]

        def measure() -> float:
            rates.append(rate(max(round(rates[-1] * seconds), 4 * connections)))
            return rates[-1]
        return measure

    def workers(self) -> Comparison:
        with self.cluster(1) as one, self.cluster(SHARDS) as several:
            rates = self.rounds(self.queue(one, WORKERS), self.queue(several, WORKERS))
        return Comparison(f"Queue script, {WORKERS} connections, against one shard", "/s", *rates, 0.1, 0.3)

    def worker(self) -> Comparison | None:
        old = self.options.old or released_build(RELEASE, is_optimized=True)
        if old is None:
            print("untagged.py: the part 'worker' is left out, because this clone has no history of 0.4.0")
            return None
        with self.cluster(SHARDS, str(old)) as before, self.cluster(SHARDS) as now:
            rates = self.rounds(self.queue(before, 1), self.queue(now, 1))
        return Comparison("Queue script, one connection, against three shards of 0.4.0", "/s", *rates, 1, 1.5)

    def poll(self) -> Comparison:
        def entries(cluster: Cluster) -> float:
            keys, polls = keys_across(cluster, "delayed", "waiting", "marker"), self.scaled(POLLS)

            def logged() -> int:
                at_rest(cluster)  # Locks are released after the reply.
                return sum(int(node.info("raft")["raft_commit_index"]) for node in cluster.nodes)

            with entry_of(cluster).client() as client:
                digest = client.ask("SCRIPT", "LOAD", POLL_SCRIPT)
                before = logged()
                for now in range(polls):
                    expect("a poll", client("EVALSHA", digest, len(keys), *keys, now), 0)
                return (logged() - before) / polls
        return Comparison("Log entries for a poll that changes nothing, against one shard", "entries",
                          *self.on_new_clusters(entries), 2, 0, is_cost=True, is_absolute=True)

    def scan(self) -> Comparison:
        count = self.scaled(SCANNED_KEYS)

        def seconds(cluster: Cluster) -> float:
            with entry_of(cluster).client() as client:
                for first in range(0, count, 1000):
                    client.ask("MSET", *(word for i in range(first, min(count, first + 1000))
                                         for word in (f"cache:{i}", "x")))
                client.socket.settimeout(SCRIPT_SECONDS_MAX)
                before = at_rest(cluster)
                expect("the script that scans", client("EVAL", SCAN_SCRIPT, 0, "cache:*"), count)
                return at_rest(cluster) - before
        return Comparison(f"CPU time to delete {count:,} keys by SCAN, against one shard", "s",
                          *self.on_new_clusters(seconds), 4, 2, is_cost=True)

    def pushes(self) -> Comparison:
        count = self.scaled(PUSHES)

        def megabytes(cluster: Cluster) -> float:
            words = (cluster.key_in(0, "sent"), f"{{{cluster.key_in(1)}}}:inbox:", count, "x" * PUSH_BYTES)
            expect("the script that pushes", entry_of(cluster).text("EVAL", PUSH_SCRIPT, 1, *words), str(count))
            at_rest(cluster)
            return max(map(peak_bytes, cluster.nodes)) / 1e6
        return Comparison(f"Peak memory for {count * PUSH_BYTES / 1e6:g} MB of pushes, against one shard", "MB",
                          *self.on_new_clusters(megabytes), 3, 2, is_cost=True)


PARTS = {part.__name__: part for part in (Costs.workers, Costs.worker, Costs.poll, Costs.scan, Costs.pushes)}


def entry_of(cluster: Cluster) -> Node:
    """The node that the clients use."""
    return cluster.nodes[-1]


def keys_across(cluster: Cluster, *names: str) -> list[str]:
    return [cluster.key_in(shard, name) for shard, name in enumerate(names)]


def at_rest(cluster: Cluster) -> float:
    """Waits until the nodes are idle, and returns the seconds of CPU time that all of them have used."""
    for nodes in cluster.shards:
        Shard(nodes).usage_at_rest()
    return sum(NodeProcess(node).usage().processor_s for node in cluster.nodes)


def peak_bytes(node: Node) -> int:
    """The kernel's record of the most resident memory, which misses no short peak."""
    return 1024 * int(pathlib.Path(f"/proc/{node.pid}/status").read_text().split("VmHWM:")[1].split()[0])


def expect(what: str, reply: object, wanted: object) -> None:
    if reply != wanted:
        raise ServerError(f"{what} has replied {reply!r} instead of {wanted!r}")


def parse(arguments: Sequence[str] | None) -> argparse.Namespace:
    parser = argparse.ArgumentParser(description="what scripts without a hash tag cost on three shards")
    parser.add_argument("build")
    parser.add_argument("--only", default=",".join(PARTS), help="parts, with commas between")
    parser.add_argument("--old", help="the directory with the quorum to compare with")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--scale", type=float, default=1, help="multiplies the seconds, polls, keys and pushes")
    return parser.parse_args(arguments)


def tables(options: argparse.Namespace, directory: str) -> Iterator[str]:
    """Yields the table. If a part has failed, it then raises that error, so the other rows are not lost."""
    costs, failures = Costs(options, directory), []
    cells = [("Scripts on three shards", "Unit", "Baseline", "Measured", "Ratio", "Target", "Aim", "Met")]
    for name in options.only.split(","):
        try:
            if row := PARTS[name](costs):
                cells.append(row.cells())
        except (ServerError, loads.LoadError, OSError) as error:
            failures.append(f"part {name} failed: {error}")
    yield "\n".join(layout(cells))
    if failures:
        raise ServerError("\n".join(failures))


def run(build: str, directory: str) -> Iterator[str]:
    """The phase of 'make bench'."""
    return tables(parse([build]), directory)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="quorum-bench-", dir=".") as scratch:
        for table in tables(parse(None), scratch):
            print(table, flush=True)
