#!/usr/bin/env python3
"""shards.py -- what sharding costs, and how fast slots move.

    tests/bench/shards.py BUILD [--only cpu,share,pause,large,growth,idle] [--keys N] [--rounds N]

Every shard has three nodes. All of them share this machine's cores with the load, so the figures
cannot show throughput growing with the number of shards. They show CPU time per request instead.
"""
import argparse
import contextlib
import itertools
import math
import multiprocessing
import random
import shutil
import socket
import statistics
import subprocess
import tempfile
import time
from multiprocessing.connection import Connection
from typing import BinaryIO, Callable, Iterator, NamedTuple, Sequence

import servers
from lib.cluster import SLOTS, Cluster, slot_of
from loads import encode
from report import layout
from servers import CALM, ServerError, redis_call

VALUE = "v" * 32
SHARE_KEYS = 1000000
PAUSE_MOVES = 100
IDLE_SHARDS = 16
LARGE_ELEMENTS = 10000000
PROBE_GAP_S = 0.001

Line = tuple[str, str, str]  # what was measured, the figure, and the target


class Write(NamedTuple):
    began: float
    took_ms: float
    was_redirected: bool


def key_in(first: int, last: int) -> str:
    return next(key for key in map(str, itertools.count()) if first <= slot_of(key) <= last)


def percentile(values: Sequence[float], part: float) -> float:
    return sorted(values)[math.ceil(len(values) * part) - 1]


def run_program(*arguments: str, given: bytes | None = None) -> str:
    done = subprocess.run(arguments, input=given, capture_output=True, check=False)
    if done.returncode != 0:
        raise ServerError(f"{arguments[0]} failed: {(done.stdout + done.stderr).decode()[-500:]}")
    return done.stdout.decode()


def even_ranges(count: int) -> list[tuple[int, int]]:
    return [(i * SLOTS // count, (i + 1) * SLOTS // count - 1) for i in range(count)]


def fill(ports: Sequence[int], keys: int) -> None:
    """Writes keys to servers that own even_ranges."""
    owners = [port for port, (first, last) in zip(ports, even_ranges(len(ports)))
              for _ in range(first, last + 1)]
    for begin in range(0, keys, SHARE_KEYS):
        commands: dict[int, list[str]] = {port: [] for port in ports}
        for number in range(begin, min(keys, begin + SHARE_KEYS)):
            key = f"key:{number:012d}"
            commands[owners[slot_of(key)]].append(f"*3\r\n$3\r\nSET\r\n$16\r\n{key}\r\n$32\r\n{VALUE}\r\n")
        for port, texts in commands.items():
            run_program("redis-cli", "-p", str(port), "--pipe", given="".join(texts).encode())


# ---- The servers ----


class Sharded:
    """Quorum, with the slots in even_ranges."""

    def __init__(self, build: str, directory: str, count: int, nodes_count: int = 3,
                 cluster_enabled: bool = True) -> None:
        self.cluster = Cluster(build, count, nodes_count, CALM, cluster_enabled=cluster_enabled,
                               directory=tempfile.mkdtemp(dir=directory)).__enter__()
        self.shards = [servers.Shard(nodes) for nodes in self.cluster.shards]
        self.move = self.cluster.move

    def close(self) -> None:
        self.cluster.__exit__()
        shutil.rmtree(self.cluster.directory)

    def processes(self) -> list[servers.Process]:
        return [process for shard in self.shards for process in shard.processes]

    def leaders(self) -> list[int]:
        return [shard.redis[shard.leader()] for shard in self.shards]

    def add(self) -> None:
        self.shards.append(servers.Shard(self.cluster.add_shard(len(self.cluster.shards[0]))))


class RedisCluster:
    """Redis without persistence: masters with two replicas each."""

    def __init__(self, directory: str, count: int) -> None:
        self.directory = tempfile.mkdtemp(dir=directory)
        self.nodes: list[servers.Redis] = []
        self.bus_ports: dict[int, int] = {}
        self.masters: list[int] = []
        for first, last in even_ranges(count):
            self.add((str(first), str(last)))

    def close(self) -> None:
        for node in self.nodes:
            node.kill()
        shutil.rmtree(self.directory)

    def _wait(self, what: str, is_so: Callable[[], bool]) -> None:
        servers.wait_until(is_so, what, [node.process for node in self.nodes])

    def _start(self) -> int:
        bus = servers.free_port()
        node = servers.Redis(f"{self.directory}/{len(self.nodes)}", False, (
            "--cluster-enabled", "yes", "--cluster-port", str(bus), "--repl-diskless-sync-delay", "0"))
        for other in self.nodes:
            redis_call(other.port, "CLUSTER", "MEET", "127.0.0.1", str(node.port), str(bus))
        self.nodes.append(node)
        return node.port

    def add(self, slots: Sequence[str] = ()) -> None:
        master = self._start()
        self.masters.append(master)
        if slots:
            redis_call(master, "CLUSTER", "ADDSLOTSRANGE", *slots)
        name = redis_call(master, "CLUSTER", "MYID")
        for replica in (self._start(), self._start()):
            self._wait("a replica follows",
                       lambda: redis_call(replica, "CLUSTER", "REPLICATE", name) == "+OK")

    def settle(self) -> None:
        def is_settled(port: int) -> bool:
            return ("cluster_state:ok" in redis_call(port, "CLUSTER", "INFO") and
                    redis_call(port, "CLUSTER", "NODES").count("slave") == 2 * len(self.masters) and
                    servers.redis_info(port).get("master_link_status", "up") == "up")
        self._wait("Redis Cluster agrees", lambda: all(is_settled(node.port) for node in self.nodes))


# ---- Clients that measure ----


def probe(port: int, keys: Sequence[str], pipe: Connection) -> None:
    """Sets the keys in turn and follows redirects, until the pipe has something. Then sends back its
    writes and errors."""
    links: dict[int, tuple[socket.socket, BinaryIO]] = {}
    owners = dict.fromkeys(keys, port)
    samples: list[Write] = []
    errors = []

    def ask(where: int, *words: str) -> str:
        if where not in links:
            link = socket.create_connection(("127.0.0.1", where))
            links[where] = (link, link.makefile("rb"))
        links[where][0].sendall(encode(words).encode())
        return links[where][1].readline().decode()

    for key in itertools.cycle(keys):
        if pipe.poll(PROBE_GAP_S):
            break
        began = time.monotonic()
        reply = ask(owners[key], "SET", key, VALUE)
        was_redirected = reply.startswith("-MOVED")
        while reply.startswith(("-MOVED", "-ASK")):
            where = int(reply.rsplit(":", 1)[1])
            if reply.startswith("-ASK"):
                ask(where, "ASKING")
            else:
                owners[key] = where
            reply = ask(where, "SET", key, VALUE)
        samples.append(Write(began, (time.monotonic() - began) * 1000, was_redirected))
        if reply != "+OK\r\n":
            errors.append(reply)
    pipe.send((samples, errors))


@contextlib.contextmanager
def probing(port: int, keys: Sequence[str]) -> Iterator[list[Write]]:
    """The list has the samples after the block."""
    ours, theirs = multiprocessing.Pipe()
    process = multiprocessing.Process(target=probe, args=(port, keys, theirs), daemon=True)
    process.start()
    samples: list[Write] = []
    yield samples
    ours.send(None)
    measured, errors = ours.recv()
    process.join()
    samples += measured
    if errors:
        raise ServerError(f"a client got {len(errors)} errors, such as {errors[0]}")


# ---- The parts ----


def cpu(build: str, directory: str, options: argparse.Namespace) -> list[Line]:
    """The same load on one leader, which owns all slots or a third of them."""
    lines = []
    with contextlib.closing(Sharded(build, directory, 1)) as one, \
            contextlib.closing(Sharded(build, directory, 3)) as three:
        key = "{" + key_in(*even_ranges(3)[0]) + "}:__rand_int__"

        def spend(cluster: Sharded, pipeline: int, words: Sequence[str]) -> float:
            shard = cluster.shards[0]
            leader = shard.leader()
            requests = 30000 if pipeline == 1 else 300000
            before = shard.processes[leader].usage().processor_s
            run_program("redis-benchmark", "-p", str(shard.redis[leader]), "-q", "-c", "50", "-r",
                        "100000", "-P", str(pipeline), "-n", str(requests), *words)
            return (shard.processes[leader].usage().processor_s - before) / requests * 1e6

        for words, pipeline in itertools.product((("SET", key, VALUE), ("GET", key)), (1, 32)):
            costs: dict[Sharded, list[float]] = {one: [], three: []}
            for _ in range(options.rounds):
                for cluster in random.sample([one, three], 2):
                    costs[cluster].append(spend(cluster, pipeline, words))
            ratio = statistics.median(a / b for a, b in zip(costs[three], costs[one]))
            lines.append((f"leader CPU a request, {words[0]} P={pipeline}, 3 shards against 1",
                          f"{ratio:.2f} x ({statistics.median(costs[three]):.2f} us)", "1.1 x"))
    return lines


def share(build: str, directory: str, _: argparse.Namespace) -> list[Line]:
    """What the average node uses for the same keys, beyond what it used when it was empty."""
    used = {}
    for count in (1, 3):
        with contextlib.closing(Sharded(build, directory, count)) as cluster:
            empty = [shard.usage_at_rest() for shard in cluster.shards]
            fill(cluster.leaders(), 3 * SHARE_KEYS)
            for port in (port for shard in cluster.shards for port in shard.redis):
                redis_call(port, "SAVE")
                redis_call(port, "MEMORY", "PURGE")
            full = [shard.usage_at_rest() for shard in cluster.shards]
            used[count] = [sum(getattr(b, name) - getattr(a, name) for a, b in zip(empty, full))
                           for name in ("resident", "written")]
    return [(f"{name} a node, 3 shards against a third of 1", f"{three / one:.2f} x", "1.15 x")
            for name, one, three in zip(("memory", "bytes written"), used[1], used[3])]


def pause(build: str, directory: str, _: argparse.Namespace) -> list[Line]:
    """The write that each move holds and redirects, with the time at the new owner; and the writes
    to the source's other slots."""
    with contextlib.closing(Sharded(build, directory, 3)) as cluster:
        fill(cluster.leaders(), SHARE_KEYS)
        time.sleep(3)
        port = cluster.leaders()[0]
        with probing(port, [key_in(0, 63)]) as moving, probing(port, [key_in(64, 5000)]) as others:
            time.sleep(10)
            began = time.monotonic()
            for number in range(PAUSE_MOVES):
                cluster.move("0-63", 1 - number % 2)
    pauses = [write.took_ms for write in moving if write.was_redirected]
    quiet = percentile([write.took_ms for write in others if write.began < began], 0.99)
    busy = percentile([write.took_ms for write in others if write.began >= began], 0.99)
    return [(f"pause of the moving slots, median of {PAUSE_MOVES} moves",
             f"{statistics.median(pauses):.1f} ms", ""),
            ("pause of the moving slots, p99", f"{percentile(pauses, 0.99):.1f} ms", "20 ms"),
            ("p99 of other slots during moves", f"{busy / quiet:.2f} x ({busy:.1f} ms)", "1.5 x")]


def large(build: str, directory: str, _: argparse.Namespace) -> list[Line]:
    with contextlib.closing(Sharded(build, directory, 2)) as cluster:
        port, tag = cluster.leaders()[0], key_in(0, 0)
        script = "for i = ARGV[1], ARGV[1] + 49999 do redis.call('HSET', KEYS[1], i, 'v') end"
        for first in range(0, LARGE_ELEMENTS, 50000):
            redis_call(port, "EVAL", script, "1", f"{{{tag}}}large", str(first))
        cluster.shards[0].usage_at_rest()
        with probing(port, [tag]) as samples:
            began = time.monotonic()
            cluster.move("0", 1)
            took = time.monotonic() - began
        if redis_call(cluster.leaders()[1], "HLEN", f"{{{tag}}}large") != f":{LARGE_ELEMENTS}":
            raise ServerError("the large hash has not arrived whole")
    return [(f"pause of a hash of {LARGE_ELEMENTS:,} fields",
             f"{max(write.took_ms for write in samples if write.was_redirected):.1f} ms", "20 ms"),
            ("longest write to its slot during the whole move",
             f"{max(write.took_ms for write in samples):.1f} ms (of {took:.1f} s)", "")]


def growth(build: str, directory: str, options: argparse.Namespace) -> list[Line]:
    """Two clients write to all slots meanwhile."""
    keys = [f"key:{number:012d}" for number in range(2000)]

    def under_load(port: int, *command: str) -> float:
        with probing(port, keys[::2]), probing(port, keys[1::2]):
            began = time.monotonic()
            run_program(*command)
            return time.monotonic() - began

    def of_quorum() -> float:
        with contextlib.closing(Sharded(build, directory, 3)) as cluster:
            fill(cluster.leaders(), options.keys)
            cluster.add()
            for shard in cluster.shards:
                shard.usage_at_rest()
            port = cluster.leaders()[0]
            return under_load(port, f"{build}/quorumctl", "rebalance", "-p", str(port))

    def of_redis() -> float:
        with contextlib.closing(RedisCluster(directory, 3)) as cluster:
            cluster.settle()
            fill(cluster.masters, options.keys)
            cluster.add()
            cluster.settle()
            return under_load(cluster.masters[0], "redis-cli", "--cluster", "rebalance",
                              f"127.0.0.1:{cluster.masters[0]}", "--cluster-use-empty-masters")

    seconds = {measure: measure() for measure in random.sample([of_quorum, of_redis], 2)}
    return [(f"3 to 4 shards with {options.keys:,} keys, speed against Redis",
             f"{seconds[of_redis] / seconds[of_quorum]:.1f} x ({seconds[of_quorum]:.1f} s, "
             f"Redis {seconds[of_redis]:.1f} s)", "2 x")]


def idle(build: str, directory: str, _: argparse.Namespace) -> list[Line]:
    seconds = 10
    with contextlib.closing(Sharded(build, directory, IDLE_SHARDS)) as cluster:
        time.sleep(3)
        before = [process.usage().processor_s for process in cluster.processes()]
        time.sleep(seconds)
        parts = [(process.usage().processor_s - used) / seconds * 100
                 for process, used in zip(cluster.processes(), before)]
    return [(f"idle CPU of the busiest node, {IDLE_SHARDS} shards",
             f"{max(parts):.2f} % (median {statistics.median(parts):.2f} %)", "1 %")]


PARTS = {part.__name__: part for part in (cpu, share, pause, large, growth, idle)}


def parse(arguments: Sequence[str] | None) -> argparse.Namespace:
    parser = argparse.ArgumentParser(description="what sharding costs, and how fast slots move")
    parser.add_argument("build")
    parser.add_argument("--only", default=",".join(PARTS), help="parts, with commas between")
    parser.add_argument("--keys", type=int, default=5000000, help="of the part 'growth'")
    parser.add_argument("--rounds", type=int, default=7, help="of the part 'cpu'")
    return parser.parse_args(arguments)


def measure_all(options: argparse.Namespace, directory: str) -> str:
    lines = [line for name in options.only.split(",")
             for line in PARTS[name](options.build, directory, options)]
    return "\n".join(layout([("shards", "measured", "target"), *lines]))


def run(build: str, directory: str) -> str:
    """The phase of 'make bench'."""
    return measure_all(parse([build]), directory)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="quorum-bench-", dir=".") as scratch:
        print(measure_all(parse(None), scratch))
