#!/usr/bin/env python3
"""commands.py -- the CPU time of one node's event loop for each command, beside a durable redis-server.

    tests/bench/commands.py BUILD [--only cost|growth|siblings] [--rows REGEX]

Part cost compares pipelined commands. Part growth compares values of 5,000 and 500,000 elements.
Part siblings compares the commands of Redis 8 with the older ones that they extend.
"""
import argparse
import functools
import os
import random
import re
import statistics
import tempfile
from typing import Iterable, NamedTuple, Sequence

import command_loads
import loads
import rounds
import servers
from report import Results, Row, layout
from lib.resp import Client, Error

SIZES = (5000, 500000)
STEEP = 5  # times the cost of the small value, and that of Redis
REPEATS = 200
NOISE_US = 1


class Server(NamedTuple):
    port: int
    process: servers.Process

    def loop_us(self) -> float:
        return self.process.threads()["loop"].processor_s * 1e6

    def give(self, commands: Iterable[Sequence[object]]) -> None:
        with Client(self.port) as client:
            for reply in client.pipeline(commands):
                if isinstance(reply, Error):
                    raise loads.LoadError(str(reply))


def cost_us(server: Server, count: int, words: Sequence[str]) -> float:
    before = server.loop_us()
    loads.run(["redis-benchmark", "-q", "-p", str(server.port), "-c", "8", "-P", str(min(64, count // 200 or 1)),
               "-r", str(command_loads.KEYS), "-n", str(count), *words], 60)
    return (server.loop_us() - before) / count


def figure_row(name: str, value: float, bars: tuple[float, float]) -> Row:
    row = Row(name, "times", None, *bars, is_cost=True)
    row.add("quorum", value)
    return row


def part_cost(ours: Server, redis: Server, only: str) -> Results:
    for server in (ours, redis):
        server.give(command_loads.cost_data())
    ratios, cells = [], [["CPU time of a command", "Quorum, us", servers.name_baseline("Redis, us"), "Ratio"]]
    for name, work in command_loads.COSTS.items():
        if re.search(only, name):
            runs = rounds.shuffled(3, {server: functools.partial(cost_us, server, *work) for server in (ours, redis)})
            ratios.append(rounds.median_ratio(runs[ours], runs[redis]))
            cells.append([name, *(f"{statistics.median(run):.2f}" for run in runs.values()), f"{ratios[-1]:.2f}"])
    return Results([figure_row("CPU time of commands, geometric mean", statistics.geometric_mean(ratios), (0.55, 0.45)),
                    figure_row("CPU time of commands, worst row", max(ratios), (1.3, 1))], "\n".join(layout(cells)))


def growth_us(server: Server, work: str, size: int) -> float:
    """The least of three runs."""
    def once() -> float:
        commands = [command.split() for _ in range(REPEATS)
                    for command in work.replace("%", str(random.randrange(100, size))).split(";")]
        before = server.loop_us()
        server.give(commands)
        return (server.loop_us() - before) / REPEATS
    return max(min(once() for _ in range(3)), NOISE_US)


def part_growth(ours: Server, redis: Server, only: str) -> Results:
    shared, own = ([work for work in re.split(r"[|\n]", text) if re.search(only, work)]
                   for text in (command_loads.GROWTH, command_loads.OWN_GROWTH))
    costs: dict[str, list[float]] = {work: [] for work in shared + own}
    for server, size, works in ((ours, SIZES[0], costs), (ours, SIZES[1], costs), (redis, SIZES[1], shared)):
        server.give(command_loads.growth_data(size, server is ours))
        for work in works:
            costs[work].append(growth_us(server, work, size))
    steep = [work for work, (small, large, *theirs) in costs.items() if large > STEEP * max([small, *theirs])]
    cells = [[work, *(f"{us:.1f}" for us in found), *[""] * (3 - len(found)), "steep" * (work in steep)]
             for work, found in costs.items()]
    return Results([figure_row("commands whose cost grows too steeply", len(steep), (0, 0))],
                   "\n".join(layout([["CPU time, us", *(f"{size:,}" for size in SIZES), "Redis", ""], *cells])))


def part_siblings(ours: Server, _: Server, only: str) -> Results:
    ours.give(line.split() for line in command_loads.SIBLING_DATA)
    ratios, cells = [], [["CPU time of a command", "us", "Its sibling, us", "Ratio"]]
    for pair in command_loads.SIBLINGS.items():
        if re.search(only, pair[0]):
            runs = rounds.shuffled(5, {line: functools.partial(cost_us, ours, 50000, line.split()) for line in pair})
            ratios.append(rounds.median_ratio(*(runs[line] for line in pair)))
            cells.append([pair[0], *(f"{statistics.median(runs[line]):.2f}" for line in pair), f"{ratios[-1]:.2f}"])
    return Results([figure_row("CPU time of later commands, to their siblings", max(ratios, default=0), (1.3, 1))],
                   "\n".join(layout(cells)))


PARTS = {"cost": part_cost, "growth": part_growth, "siblings": part_siblings}


def run(build: str, directory: str, parts: Iterable[str] = PARTS, only: str = "") -> list[Results]:
    quorum = servers.Quorum(tempfile.mkdtemp(dir=directory), f"{build}/quorum", 1)
    redis = servers.Redis(tempfile.mkdtemp(dir=directory), True)
    try:
        servers.load_script(quorum.redis[0], "return 1", quorum.processes)
        return [PARTS[part](Server(quorum.redis[0], quorum.processes[0]), Server(redis.port, redis.process), only)
                for part in parts]
    finally:
        quorum.kill()
        redis.kill()


def main() -> None:
    parser = argparse.ArgumentParser(description="CPU time of commands beside redis-server")
    parser.add_argument("build")
    parser.add_argument("--only", choices=list(PARTS))
    parser.add_argument("--rows", default="")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(dir=".", ignore_cleanup_errors=True) as directory:
        print(*run(os.path.abspath(options.build), os.path.abspath(directory),
                   [options.only] if options.only else PARTS, options.rows), sep="\n\n")


if __name__ == "__main__":
    main()
