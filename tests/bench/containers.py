#!/usr/bin/env python3
"""containers.py -- the speed of commands on small containers, as a ratio of two builds of Quorum.

    tests/bench/containers.py OLD_QUORUM NEW_QUORUM [ROUNDS] [--only REGEX]

Each round starts one node of each build and fills it with hashes, sets, integer sets, sorted sets
and lists of each size. It then gives each row's requests to both, one directly after the other and
in random order. The requests are prepared in advance and sent in one pipeline, so the server limits
the rate. The table is that of compare.py. Data is kept in the current directory while it runs.
"""
import argparse
import contextlib
import itertools
import random
import re
import tempfile
import time
from typing import Callable, Iterator, NamedTuple

import memory
import servers
from compare import Run, table
from memory_shapes import EPOCH_S, Command, word

SIZES = (3, 20, 120, 500)
KEYS = 200
READS = 100_000
WRITES = 40_000
WHOLE_ELEMENTS = 1_000_000  # in all replies of a row that reads whole containers
DISTINCT_STEPS = 2000  # a run repeats these

# A step has one or two commands without their key, and leaves the size as it was. Its arguments are
# the number of an existing element, and a number that no element has. An overwrite is followed by
# one that restores the value, so that a repeated step still changes something.
Step = Callable[[int, int], list[Command]]


class Type(NamedTuple):
    name: str
    add: Callable[[int], Command]
    reads: dict[str, Step]
    writes: dict[str, Step]
    read_whole: Command


def score(number: int) -> str:
    return str(EPOCH_S + number * 7919 % 1000)


def set_type(name: str, member: Callable[[int], str]) -> Type:
    return Type(name, lambda n: ["SADD", member(n)],
                {"SISMEMBER": lambda n, _: [["SISMEMBER", member(n)]]},
                {"SADD existing": lambda n, _: [["SADD", member(n)]],
                 "SREM, SADD": lambda n, _: [["SREM", member(n)], ["SADD", member(n)]]},
                ["SMEMBERS"])


TYPES = (
    Type("hash", lambda n: ["HSET", f"field{n}", f"value{n}"],
         {"HGET": lambda n, _: [["HGET", f"field{n}"]]},
         {"HSET existing": lambda n, new: [["HSET", f"field{n}", f"value{v}"] for v in (new, n)],
          "HSET, HDEL": lambda _, new: [["HSET", f"field{new}", "value"], ["HDEL", f"field{new}"]]},
         ["HGETALL"]),
    set_type("set", word),
    set_type("intset", lambda n: str(1000 + 3 * n)),
    Type("zset", lambda n: ["ZADD", score(n), word(n)],
         {"ZSCORE": lambda n, _: [["ZSCORE", word(n)]],
          "ZRANK": lambda n, _: [["ZRANK", word(n)]]},
         {"ZADD existing": lambda n, new: [["ZADD", score(v), word(n)] for v in (new, n)],
          "ZADD, ZREM": lambda _, new: [["ZADD", score(new), word(new)], ["ZREM", word(new)]]},
         ["ZRANGE", "0", "-1", "WITHSCORES"]),
    Type("list", lambda n: ["RPUSH", word(n)],
         {"LINDEX": lambda n, _: [["LINDEX", str(n)]]},
         {"LSET": lambda n, new: [["LSET", str(n), word(v)] for v in (new, n)],
          "RPUSH, LPOP": lambda _, new: [["RPUSH", word(new)], ["LPOP"]]},
         ["LRANGE", "0", "-1"]),
)


class Work(NamedTuple):
    type: Type
    size: int
    title: str
    step: Step
    commands: int

    def name(self) -> str:
        return f"{self.type.name} of {self.size}: {self.title}"

    def with_key(self, command: Command, number: int) -> Command:
        return [command[0], f"{self.type.name}:{self.size}:{number}", *command[1:]]

    def fill(self) -> Iterator[Command]:
        adds = [self.type.add(n) for n in range(self.size)]
        command = [adds[0][0], *(text for add in adds for text in add[1:])]
        return (self.with_key(command, key) for key in range(KEYS))

    def requests(self) -> list[bytes]:
        draw = random.Random(1).randrange
        commands = []
        for _ in range(DISTINCT_STEPS):
            key = draw(KEYS)
            step = self.step(draw(self.size), self.size + draw(10_000))
            commands += (self.with_key(command, key) for command in step)
        return memory.encoded(commands) * max(1, self.commands // len(commands))


def all_works() -> Iterator[Work]:
    for kind, size in itertools.product(TYPES, SIZES):
        yield from (Work(kind, size, *row, READS) for row in kind.reads.items())
        yield from (Work(kind, size, *row, WRITES) for row in kind.writes.items())
        yield Work(kind, size, kind.read_whole[0], lambda *_, k=kind: [k.read_whole],
                   min(READS, WHOLE_ELEMENTS // size))


def measure(node: servers.Quorum, requests: list[bytes]) -> Run:
    before = node.processes[0].usage().processor_s
    began = time.perf_counter()
    memory.send(node.redis[0], requests)
    seconds = time.perf_counter() - began
    return Run(len(requests) * memory.SEND_COMMANDS / seconds,
               node.processes[0].usage().processor_s - before)


def run_round(binaries: list[str], works: list[Work],
              requests: list[list[bytes]]) -> list[tuple[Run, Run]]:
    """The runs of the old and the new build for each work."""
    fills = {(work.type.name, work.size): work for work in works}.values()
    fill = memory.encoded(itertools.chain(*(work.fill() for work in fills)))
    with contextlib.ExitStack() as running:
        nodes = []
        for binary in binaries:
            directory = running.enter_context(tempfile.TemporaryDirectory(dir="."))
            nodes.append(servers.Quorum(directory, binary, 1))
            running.callback(nodes[-1].kill)
            memory.send(nodes[-1].redis[0], fill)
        runs = [{i: measure(nodes[i], some) for i in random.sample((0, 1), 2)} for some in requests]
        return [(pair[0], pair[1]) for pair in runs]


def main() -> None:
    parser = argparse.ArgumentParser(description="The speed of small containers in two builds")
    parser.add_argument("old")
    parser.add_argument("new")
    parser.add_argument("rounds", nargs="?", type=int, default=7)
    parser.add_argument("--only", default="", help="a regular expression for the names of rows")
    options = parser.parse_args()
    works = [work for work in all_works() if re.search(options.only, work.name())]
    if not works:
        parser.error("--only matches none of these rows:\n" +
                     "\n".join(work.name() for work in all_works()))
    requests = [work.requests() for work in works]
    rounds = [run_round([options.old, options.new], works, requests) for _ in range(options.rounds)]
    print(table([work.name() for work in works], rounds))


if __name__ == "__main__":
    main()
