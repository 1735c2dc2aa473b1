#!/usr/bin/env python3
"""memory.py -- bytes of used_memory for each key, by type and size, beside redis-server.

    tests/bench/memory.py QUORUM [--types hash,set] [--only REGEX] [--max-size N] [--restart]

It starts one node and one redis-server, on ports from the range in BENCH_PORTS=FIRST-LAST. For each
shape in memory_shapes.py it grows the same keys on both, and reads used_memory at each size. The
size of a string is its bytes. Small sets of strings are also compared with the calculated size of
the listpack that Redis 7.2 would use. The exit status is 1 if a ratio exceeds 1.0. Data is kept in
the current directory while it runs.
"""
import argparse
import contextlib
import itertools
import re
import socket
import sys
import tempfile
import threading
import time
from typing import Iterable, Iterator, NamedTuple

import loads
import servers
from memory_shapes import LENGTH_COMMANDS, MILLION, SHAPES, Command, Shape
from report import layout

RATIO_MAX = 1.0
# How many keys are grown through which sizes. Both servers count used_memory exactly, so few keys
# are enough. Their numbers nearly fill Redis's table of keys, which is its best case. Redis
# converts sorted sets above 128 elements, and hashes and integer sets above 512; a node of a stream
# holds 100 entries.
BANDS = (
    (1000, (1, 2, 3, 4, 5, 8, 9)),
    (250, (16, 17, 20, 32, 33, 50, 64, 65, 100, 101, 128, 129)),
    (30, (200, 256, 257, 400, 512, 513, 1000, 1024, 1025)),
    (4, (2048, 2049, 4096, 4097, 10_000, 16_384, 16_385)),
    (1, (32_768, 65_536, 65_537, 100_000, 131_072, 131_073, 524_288, 524_289, MILLION)),
)
STRING_KEYS_MIN = 30  # Strings are cheap to send, and an empty table of keys then counts less.
TTL_SIZE_MAX = 129  # A TTL costs the same at every size, so it matters only for small values.
SUMMARY_SIZES = (1, 5, 20, 128, 512, 4097, 100_000, MILLION)
LISTPACK_ENTRIES_MAX = 128
LISTPACK_TYPE = "set (Redis 7.2)"
SMALLEST_INTSET_BYTES = 16
REDIS_OPTIONS = ("--latency-tracking", "no", "--slowlog-log-slower-than", "-1", "--hz", "100",
                 "--enable-debug-command", "local", "--rdbcompression", "no")
SETTLE_S = 0.015
SEND_COMMANDS = 200
END = "end-of-replies"


class Figure(NamedTuple):
    type: str
    shape: str
    size: int
    quorum: float  # bytes for each key
    redis: float

    def ratio(self) -> float:
        return self.quorum / self.redis

    def __str__(self) -> str:
        return (f"{self.type:16}{self.shape:36}{self.size:8}{self.quorum:12.0f}{self.redis:12.0f}"
                f"{self.ratio():7.3f}{'  more' if self.ratio() > RATIO_MAX else ''}")


def send(port: int, requests: list[bytes]) -> None:
    """Sends encoded commands in one pipeline, and fails if one is refused."""
    with socket.create_connection(("127.0.0.1", port), servers.PATIENCE_S) as connection:
        def write() -> None:
            with contextlib.suppress(OSError):  # The reader reports it.
                for request in (*requests, loads.encode(["ECHO", END]).encode()):
                    connection.sendall(request)

        threading.Thread(target=write, daemon=True).start()
        tail = b"\n"
        while not tail.endswith(f"{END}\r\n".encode()):
            received = connection.recv(1 << 20)
            tail = tail[-len(END) - 2:] + received
            if not received or b"\n-" in tail:
                raise loads.LoadError(f"port {port} answers {tail[tail.find(b'-'):][:200]!r}")


def encoded(commands: Iterable[Command]) -> list[bytes]:
    texts = map(loads.encode, commands)
    return list(iter(lambda: "".join(itertools.islice(texts, SEND_COMMANDS)).encode(), b""))


def reading(port: int) -> int | None:
    """What a server has allocated since its start; None while it frees values."""
    info = dict(re.findall(r"(\w+):(\S+)", servers.redis_call(port, "INFO", "memory")))
    if info["lazyfree_pending_objects"] != "0":
        return None
    return int(info["used_memory"]) - int(info["used_memory_startup"])


class Pair:
    """A node and a redis-server that hold the same data."""

    def __init__(self, quorum: servers.Quorum, redis: servers.Redis, restarts: bool) -> None:
        self.quorum, self.redis, self.restarts = quorum, redis, restarts
        self.ports = (quorum.redis[0], redis.port)
        self.empty = [0, 0]

    def run(self, commands: Iterable[Command]) -> None:
        requests = encoded(commands)
        for port in self.ports:
            send(port, requests)

    def used(self) -> list[int]:
        """The readings of both at rest. Until a node has saved, it also holds a list of changes."""
        send(self.quorum.redis[0], encoded([["SAVE"]]))
        if self.restarts:
            send(self.redis.port, encoded([["DEBUG", "RELOAD"]]))
            self.quorum.processes[0].kill()
            self.quorum.processes[0].start()
            self.quorum.wait_served(0)

        def steady() -> list[int | None] | None:
            before = list(map(reading, self.ports))
            time.sleep(SETTLE_S)
            now = list(map(reading, self.ports))
            return now if now == before and None not in now else None
        return servers.wait_until(steady, "used_memory is steady", self.quorum.processes)

    def clear(self) -> None:
        self.run([["FLUSHALL"]])
        self.empty = self.used()

    def bytes_a_key(self, keys: int) -> list[float]:
        return [(used - empty) / keys for used, empty in zip(self.used(), self.empty)]

    def expect(self, command: Command, number: int) -> None:
        for port in self.ports:
            reply = servers.redis_call(port, *command)
            if reply != f":{number}":
                raise loads.LoadError(f"{' '.join(command)} on port {port}: {reply}, not {number}")


def listpack_bytes(members: Iterable[str]) -> int:
    """What Redis 7.2 allocates for strings of up to 64 bytes, with the jemalloc that it includes."""
    size = 7 + sum(len(member) + (2 if len(member) < 64 else 3) for member in members)
    step = max(8, 1 << max(0, (size - 1).bit_length() - 3))
    return -(-size // step) * step


def expirations(keys: list[str], has_ttl: bool) -> list[Command]:
    return [["EXPIRE", key, "100000"] for key in keys if has_ttl]


def redis_key_bytes(pair: Pair, keys: list[str], has_ttl: bool) -> float:
    """What a set takes in Redis without its members."""
    pair.clear()
    pair.run([*(["SADD", key, "1"] for key in keys), *expirations(keys, has_ttl)])
    return pair.bytes_a_key(len(keys))[1] - SMALLEST_INTSET_BYTES


def measure_band(pair: Pair, shape: Shape, keys_count: int, sizes: list[int],
                 has_ttl: bool) -> Iterator[Figure]:
    """The elements of the nth key are numbered from n, so that the keys differ."""
    keys = [f"key:{n:06}" for n in range(keys_count)]
    name = shape.name + (", TTL" if has_ttl else "")
    member = shape.listpack_member if sizes[0] <= LISTPACK_ENTRIES_MAX else None
    key_bytes = redis_key_bytes(pair, keys, has_ttl) if member else 0
    pair.clear()
    for before, size in zip([0, *sizes], sizes):
        pair.run(itertools.chain(
            *(shape.grow(key, n, range(n + before, n + size)) for n, key in enumerate(keys)),
            expirations(keys, has_ttl)))
        pair.expect([LENGTH_COMMANDS[shape.type], keys[-1]], size)
        ours, theirs = pair.bytes_a_key(keys_count)
        yield Figure(shape.type, name, size, ours, theirs)
        if member and size <= LISTPACK_ENTRIES_MAX:
            packed = sum(listpack_bytes(map(member, range(n, n + size))) for n in range(keys_count))
            yield Figure(LISTPACK_TYPE, name, size, ours, key_bytes + packed / keys_count)


def measure(binary: str, directory: str, shapes: Iterable[Shape], wanted: range,
            restarts: bool) -> Iterator[Figure]:
    with contextlib.ExitStack() as running:
        place = running.enter_context(tempfile.TemporaryDirectory(dir=directory))
        quorum = servers.Quorum(place, binary, 1)
        running.callback(quorum.kill)
        redis = servers.Redis(f"{place}/redis", False, REDIS_OPTIONS)
        running.callback(redis.kill)
        pair = Pair(quorum, redis, restarts)
        for shape, has_ttl, (keys_count, band) in itertools.product(shapes, (False, True), BANDS):
            size_max = min(shape.size_max, TTL_SIZE_MAX if has_ttl else MILLION)
            sizes = [size for size in band if size in wanted and size <= size_max]
            if shape.type == "string":
                keys_count = max(keys_count, STRING_KEYS_MIN)
            if sizes:
                yield from measure_band(pair, shape, keys_count, sizes, has_ttl)


def summary(figures: list[Figure]) -> str:
    """The highest ratio of each type in each range of sizes, and the figures that are too high."""
    ranges = [range(low + 1, high + 1) for low, high in zip((0, *SUMMARY_SIZES), SUMMARY_SIZES)]
    cells = [["elements up to", *(f"{size:,}" for size in SUMMARY_SIZES)]]
    for kind in dict.fromkeys(figure.type for figure in figures):
        ratios = [[f.ratio() for f in figures if f.type == kind and f.size in sizes]
                  for sizes in ranges]
        cells.append([kind, *(f"{max(some):.2f}" if some else "-" for some in ratios)])
    above = [str(figure) for figure in figures if figure.ratio() > RATIO_MAX]
    return "\n".join([f"used_memory as a ratio to {servers.baseline_name()}, the highest of all shapes",
                      *layout(cells), f"{len(above)} of {len(figures)} are above {RATIO_MAX}",
                      *above])


def run(binary: str, directory: str) -> str:
    """The phase of `make bench`."""
    return summary(list(measure(binary, directory, SHAPES, range(MILLION + 1), False)))


def main() -> None:
    parser = argparse.ArgumentParser(description="Memory for each key, beside redis-server")
    parser.add_argument("quorum", help="the program")
    parser.add_argument("--types", default=",".join(LENGTH_COMMANDS), help="default: %(default)s")
    parser.add_argument("--only", default="", help="a regular expression for the names of shapes")
    parser.add_argument("--min-size", type=int, default=1)
    parser.add_argument("--max-size", type=int, default=MILLION)
    parser.add_argument("--restart", action="store_true",
                        help="both servers load their data from disk before each reading")
    options = parser.parse_args()
    types = options.types.split(",")
    if not set(types) <= set(LENGTH_COMMANDS):
        parser.error(f"--types takes some of {','.join(LENGTH_COMMANDS)}")
    shapes = [s for s in SHAPES if s.type in types and re.search(options.only, s.name)]
    figures = []
    print(f"{'type':16}{'shape':36}{'size':>8}{'quorum':>12}{'redis':>12}{'ratio':>7}")
    for figure in measure(options.quorum, ".", shapes,
                          range(options.min_size, options.max_size + 1), options.restart):
        print(figure, flush=True)
        figures.append(figure)
    if not figures:
        parser.error("the options select no shape and size")
    print(f"\n{summary(figures)}")
    sys.exit(any(figure.ratio() > RATIO_MAX for figure in figures))


if __name__ == "__main__":
    main()
