#!/usr/bin/env python3
"""scaling.py -- what plain clients gain and pay when a cluster has more shards, beside the targets.

    tests/bench/scaling.py BUILD [--only trips,capacity] [--rows REGEX] [--tries N]
                                 [--shards 3,8] [--rounds N] [--scale FACTOR]

The part 'trips' counts the round trips of pipelines (scaling_trips.py). The part 'capacity' measures
the CPU time of each node (scaling_capacity.py), and extrapolates it to 64 shards (scaling_model.py).
Every shard has three nodes. Data is kept in the current directory while it runs.
"""
import argparse
import tempfile
from typing import Iterator, Sequence

import loads
import scaling_capacity
import scaling_model
import scaling_trips


def trips(options: argparse.Namespace, directory: str) -> Iterator[str]:
    yield scaling_trips.run(options.build, directory, options.rows, options.tries)


def capacity(options: argparse.Namespace, directory: str) -> Iterator[str]:
    runs, failures = scaling_capacity.measure_all(options.build, directory, options.shards, options.rounds,
                                                  options.scale)
    yield scaling_capacity.gain_table(runs)
    yield scaling_capacity.role_table(runs)
    if len(options.shards) > 1:
        yield scaling_model.table(runs)
    if failures:
        raise loads.LoadError("\n".join(failures))


PARTS = {part.__name__: part for part in (trips, capacity)}


def shard_counts(text: str) -> list[int]:
    counts = sorted(set(map(int, text.split(","))))
    if counts[0] < 2:
        raise argparse.ArgumentTypeError("give numbers of 2 or more; one shard is always measured")
    return counts


def parse(arguments: Sequence[str] | None) -> argparse.Namespace:
    parser = argparse.ArgumentParser(description="round trips and capacity with more shards")
    parser.add_argument("build")
    parser.add_argument("--only", default=",".join(PARTS), help="parts, with commas between")
    parser.add_argument("--rows", default="", help="trips: a regular expression for the names of rows")
    parser.add_argument("--tries", type=int, default=15, help="trips: how often each pipeline is sent")
    parser.add_argument("--shards", type=shard_counts, default=[3, 8],
                        help="capacity: the numbers of shards to compare with one; the model needs two")
    parser.add_argument("--rounds", type=int, default=5, help="capacity: how often each load runs")
    parser.add_argument("--scale", type=float, default=1, help="capacity: multiplies the number of requests")
    return parser.parse_args(arguments)


def tables(options: argparse.Namespace, directory: str) -> Iterator[str]:
    for name in options.only.split(","):
        yield from PARTS[name](options, directory)


def run(build: str, directory: str) -> Iterator[str]:
    """The phase of 'make bench'."""
    return tables(parse([build]), directory)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="quorum-bench-", dir=".") as scratch:
        for table in tables(parse(None), scratch):
            print(table, end="\n\n", flush=True)
