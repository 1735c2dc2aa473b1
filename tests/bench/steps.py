#!/usr/bin/env python3
"""steps.py -- compares the prices of metered operations with their CPU time, beside redis-server.

    tests/bench/steps.py QUORUM [--only REGEX] [--sample-ms 50] [--samples 3]

It starts one node and one redis-server, and repeats each operation of step_operations.py in a
script on both. From the fastest sample it extrapolates how long each server would take for as many
repetitions as the default command-max-steps allows. The exit status is 1 if redis-server would take
less than its busy-reply-threshold, except for the operations in SLOW_COPIES. Data is kept in the
current directory while it runs.
"""
import argparse
import contextlib
import re
import sys
import tempfile
from typing import NamedTuple

import servers
from step_operations import FILL, OPERATIONS, SLOW_COPIES, Operation

BUSY_S = 5
BUDGET_STEPS = 4_991_000_000  # what the default allows
CLOCK_STEPS = 200_000_000  # In Quorum, os.clock counts this many steps as a second.


class Cost(NamedTuple):
    seconds: float
    steps: float


def cpu_seconds(port: int) -> float:
    info = servers.redis_call(port, "INFO", "cpu")
    return sum(map(float, re.findall(r"used_cpu_(?:sys|user):([\d.]+)", info)))


def evaluate(port: int, script: str) -> Cost:
    clock = "rawget(_G, 'os') and os.clock() or 0"
    before = cpu_seconds(port)
    reply = servers.redis_call(port, "EVAL", f"{script} return ({clock}) * {CLOCK_STEPS}", "0")
    if not reply.startswith(":"):
        raise servers.ServerError(f"{script}: {reply}")
    return Cost(cpu_seconds(port) - before, int(reply[1:]))


def repeat(port: int, operation: Operation, count: int) -> Cost:
    return evaluate(port, f"local x, s, t {operation.setup} "
                          f"for i = 1, {count} do {operation.body} end")


def measure(port: int, operation: Operation, sample_s: float, samples: int) -> Cost:
    """The cost of one repetition, without the setup."""
    setup = min(repeat(port, operation, 0) for _ in range(samples))
    wanted_s = max(sample_s, 2 * setup.seconds)
    count = operation.count_min
    while (took_s := (cost := repeat(port, operation, count)).seconds - setup.seconds) < wanted_s:
        count = 1 + int(count * 1.3 * wanted_s / max(took_s, wanted_s / 20))
    cost = min([cost, *(repeat(port, operation, count) for _ in range(samples - 1))])
    return Cost((cost.seconds - setup.seconds) / count, (cost.steps - setup.steps) / count)


def compare(ports: list[int], operation: Operation, sample_s: float, samples: int) -> bool:
    """Prints a row, and returns whether the budget allows enough."""
    ours, theirs = (measure(port, operation, sample_s, samples) for port in ports)
    allowed = BUDGET_STEPS / ours.steps
    is_enough = allowed * theirs.seconds >= BUSY_S
    print(f"{operation.name:44}{ours.steps:12.0f}{allowed * ours.seconds:10.1f}"
          f"{allowed * theirs.seconds:10.1f}{'' if is_enough else '  too expensive'}", flush=True)
    return is_enough


def main() -> None:
    parser = argparse.ArgumentParser(description="Prices and CPU time, beside redis-server")
    parser.add_argument("quorum", help="the program")
    parser.add_argument("--only", default="", help="a regular expression for names of operations")
    parser.add_argument("--sample-ms", type=int, default=50)
    parser.add_argument("--samples", type=int, default=3)
    options = parser.parse_args()
    operations = [operation for operation in OPERATIONS if re.search(options.only, operation.name)]
    if not operations:
        parser.error("--only selects no operation")
    with tempfile.TemporaryDirectory(dir=".") as place, contextlib.ExitStack() as running:
        redis = servers.Redis(f"{place}/redis", False)
        running.callback(redis.kill)
        quorum = servers.Quorum(place, options.quorum, 1)
        running.callback(quorum.kill)
        ports = [quorum.redis[0], redis.port]
        for port in ports:
            evaluate(port, FILL)
        print(f"{'seconds for a whole budget of':44}{'steps each':>12}{'quorum':>10}{'redis':>10}")
        results = [compare(ports, operation, options.sample_ms / 1000, options.samples)
                   for operation in operations]
    short = {operation.name for operation, is_enough in zip(operations, results) if not is_enough}
    print(f"{len(short)} of {len(results)} operations are too expensive, "
          f"and the manual names {len(short & SLOW_COPIES)} of them")
    sys.exit(not short <= SLOW_COPIES)


if __name__ == "__main__":
    main()
