#!/usr/bin/env python3
"""cold_streams.py -- a stream that is much larger than memory, and the capacity that maxdata adds.

    tests/bench/cold_streams.py BUILD [--megabytes N] [--rounds N] [--only capacity|speed] [--shape WORD]

Three nodes hold 2 GB of entries of 500 bytes. Each runs in a memory cgroup of 512 MB, which also
bounds its page cache, so this needs root. The capacity is what one node accepts until it answers OOM.
"""
import argparse
import contextlib
import itertools
import json
import os
import socket
import tempfile
import threading
import time
from typing import Callable

import loads
import rounds
import servers
from lib.cgroup import memory_cgroup
from report import Results, Row

MB = 1 << 20
EVENT = "e" * 500
CGROUP_BYTES = 512 * MB
CAPACITY_MEMORY_MB, CAPACITY_MAX = 16, 40
PAGE_ENTRIES, HOT_KEYS, REQUESTS = 100, 10000, 200000


def document(number: int) -> str:
    return json.dumps({f"field{i}": "v" * 90 for i in range(20 + number * 7919 % 980)})


def temperatures(number: int, key: str, count: int) -> list[str]:
    """A script adds them, because formatting millions of samples here would take longer."""
    return ["EVAL", "for i = ARGV[1] * ARGV[2], (ARGV[1] + 1) * ARGV[2] - 1 do redis.call('TS.ADD', KEYS[1], "
            "i * 1000 + math.random(0, 99), math.random(1500, 2500) / 100) end", "1", key, str(number), str(count)]


# For each shape: the target, the commands of one step, and how many steps are sent at once.
SHAPES: dict[str, tuple[float, Callable[[int], list[str]], int]] = {
    "streams with entries of 500 bytes": (25, lambda _: ["XADD", "events", "*", "event", EVENT], 500),
    "JSON documents of 2 to 100 KB": (25, lambda i: ["JSON.SET", f"doc:{i}", "$", document(i % 50)], 10),
    "sorted sets of 20,000 members": (
        25, lambda i: ["ZADD", f"board:{i}", *(word for n in range(20000) for word in (str(n), f"player:{n}"))], 1),
    "one time series": (20, lambda i: temperatures(i, "series", 12000), 1),
    "time series of 100 KB": (20, lambda i: temperatures(0, f"series:{i}", 12000 + i * 7919 % 500), 1),
    "sessions of 1.5 KB": (10, lambda i: ["SET", f"session:{i:024}", EVENT * 3, "EX", "86400"], 200),
}


def exchange(connection: socket.socket, request: bytes) -> bytes:
    """Returns the replies unparsed, because parsing would take longer than the server does."""
    connection.sendall(request + b"PING\r\n")
    chunks = [b""]
    while not (chunks[-1] if len(chunks[-1]) > 8 else b"".join(chunks[-3:])).endswith(b"+PONG\r\n"):
        chunks.append(connection.recv(MB))
        if not chunks[-1]:
            raise loads.LoadError("the node has closed the connection")
    return b"".join(chunks)


def count_accepted(build: str, directory: str, shape: str, *options: str) -> float:
    _, command, batch = SHAPES[shape]
    with servers.running(build, directory, 1, nodes=1, options=(f"--maxmemory={CAPACITY_MEMORY_MB}mb", *options)) as cluster, \
            socket.create_connection(("127.0.0.1", cluster.nodes[0].port)) as connection:
        for first in itertools.count(0, batch):
            replies = exchange(connection, "".join(loads.encode(command(i)) for i in range(first, first + batch)).encode())
            if b"-OOM" in replies:
                return first + batch - replies.count(b"-OOM")
    raise AssertionError


def measure_capacity(build: str, directory: str, word: str) -> list[Row]:
    rows = []
    for shape, (target, _, _) in SHAPES.items():
        if word not in shape:
            continue
        rows.append(row := Row(f"capacity up to {CAPACITY_MAX}, {shape}", "count", "other", target))
        row.add("other", count_accepted(build, directory, shape))
        row.add("quorum", count_accepted(build, directory, shape, f"--maxdata={CAPACITY_MAX * CAPACITY_MEMORY_MB}mb"))
    return rows


def rate(port: int, requests: int, *words: str) -> float:
    began = time.monotonic()
    loads.run(["redis-benchmark", "-p", str(port), "-c", "50", "-P", "16", "-n", str(requests), "-q", *words], 1200)
    return requests / (time.monotonic() - began)


def replay(port: int, count: int, is_over: threading.Event | None = None, key: str = "events") -> float:
    """Entries a second. With is_over, the replay repeats until that is set."""
    began = time.monotonic()
    with socket.create_connection(("127.0.0.1", port)) as connection:
        pages = range(0, count - PAGE_ENTRIES, PAGE_ENTRIES)
        for first in pages if is_over is None else itertools.cycle(pages):
            replies = exchange(connection, f"XRANGE {key} 1-{first} + COUNT {PAGE_ENTRIES}\r\n".encode())
            if len(replies) < PAGE_ENTRIES * len(EVENT):
                raise loads.LoadError(f"XRANGE has answered {replies[:200]!r}")
            if is_over is not None and is_over.is_set():
                break
    return count / (time.monotonic() - began)


def hot_p99_ms(port: int, replayed: int, key: str = "events") -> float:
    benchmark, is_over = loads.RedisBenchmark(0), threading.Event()
    thread = threading.Thread(target=replay, args=(port, replayed, is_over, key))
    thread.start()
    try:
        return benchmark.run_with_latency(port, ("get", 50, 1, 1000, HOT_KEYS), REQUESTS // 2)[1]
    finally:
        is_over.set()
        thread.join()


def tail_rate(nodes: servers.Shard, key: str) -> float:
    """Entries a second that are added, and read by a group."""
    port = nodes.redis[nodes.leader()]
    servers.redis_call(port, "DEL", "short")
    servers.redis_call(port, "XGROUP", "DESTROY", "events", "g")
    servers.redis_call(port, "XGROUP", "CREATE", key, "g", "$", "MKSTREAM")
    nodes.usage_at_rest()
    steps = 10
    seconds = sum(1 / rate(port, REQUESTS // steps, "XADD", key, "1-*", "event", EVENT) +
                  1 / rate(port, REQUESTS // steps, "XREADGROUP", "GROUP", "g", "c", "COUNT", "1", "NOACK", "STREAMS", key, ">")
                  for _ in range(steps))
    return steps / seconds


def compare(name: str, unit: str, target: float | None, count: int, ours: Callable[[], float],
            other: Callable[[], float]) -> Row:
    row = Row(name, unit, "other", target, is_cost=unit == "ms")
    row.values.update(rounds.shuffled(count, {"quorum": ours, "other": other}))
    return row


def measure_speed(build: str, directory: str, megabytes: int, count: int) -> list[Row]:
    entries = megabytes * MB // len(EVENT)
    with contextlib.ExitStack() as stack:
        plain = stack.enter_context(servers.running(build, directory, 1)).leader().port
        place = stack.enter_context(tempfile.TemporaryDirectory(dir=directory))
        cluster = servers.Cluster(build, 1, 3, (*servers.CALM, "--maxmemory=358mb", "--maxdata=8gb"), directory=place)
        for node in cluster.nodes:
            node.wrapper = stack.enter_context(memory_cgroup(node.name, CGROUP_BYTES))
        stack.callback(cluster.__exit__)
        nodes = servers.Shard(cluster.start(cluster.nodes))
        port = nodes.redis[nodes.leader()]
        rate(plain, entries // 10, "XADD", "events", "1-*", "event", EVENT)
        rate(port, entries, "XADD", "events", "1-*", "event", EVENT)
        rate(port, HOT_KEYS, "XADD", "recent", "1-*", "event", EVENT)
        loads.sets(port, 10 * HOT_KEYS, 1000, HOT_KEYS)
        nodes.usage_at_rest()
        rows = [compare("replay of a stream, to entries in memory", "/s", 0.5, count,
                        lambda: replay(port, entries), lambda: replay(plain, entries // 10)),
                compare("p99 of hot GETs during a replay, to none", "ms", 2, count,
                        lambda: hot_p99_ms(port, entries), lambda: hot_p99_ms(port, 0)),
                compare("p99 of hot GETs during a replay, to one from memory", "ms", None, count,
                        lambda: hot_p99_ms(port, entries), lambda: hot_p99_ms(port, HOT_KEYS, "recent")),
                compare("XADD and XREADGROUP, to a short stream", "/s", 0.9, count,
                        lambda: tail_rate(nodes, "events"), lambda: tail_rate(nodes, "short"))]
        rows.append(killed := Row("nodes killed for memory", "count", None, 0, is_cost=True))
        killed.add("quorum", sum(not node.is_running() for node in cluster.nodes))
        return rows


def run(build: str, directory: str, megabytes: int = 2048, count: int = 5, only: str | None = None, shape: str = "") -> Results:
    return Results([*(measure_capacity(build, directory, shape) if only != "speed" else []),
                    *(measure_speed(build, directory, megabytes, count) if only != "capacity" else [])], "")


def main() -> None:
    parser = argparse.ArgumentParser(description="A stream that is larger than memory")
    parser.add_argument("build")
    parser.add_argument("--megabytes", type=int, default=2048)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--only", choices=["capacity", "speed"])
    parser.add_argument("--shape", default="", help="a word in the names of the capacities to measure")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(dir=".") as directory:
        print(run(os.path.abspath(options.build), os.path.abspath(directory), options.megabytes, options.rounds, options.only,
                  options.shape))


if __name__ == "__main__":
    main()
