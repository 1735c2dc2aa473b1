#!/usr/bin/env python3
"""growth.py -- what a command costs as nodes, keys, values and containers grow.

    tests/bench/growth.py BUILD OUT [--quick]

For each size: the processor time that a node spends on a command, the bytes it writes to the disk,
and the memory that it has grown by. These depend less on what else the machine does than rates do.
Results go to OUT/growth.csv and, all in one chart, to OUT/growth.svg. Nothing should grow faster
than the work: a cost for each byte or element is flat, or falls.
"""
import argparse
import csv
import html
import math
import os
import shutil
import tempfile
from typing import Callable, NamedTuple

import loads
import servers
import storage

MICROSECONDS = 1000000
MEGABYTE = 1000000
COSTS = ("processor time, us", "written to disk, bytes", "memory, bytes")


class Series(NamedTuple):
    """One line of each chart: costs of one thing of so many."""
    name: str
    counted: str  # what its sizes count
    points: list[tuple[int, tuple[float, float, float]]]


class Growth:
    """The clusters and loads; each measurement has nodes of its own."""

    def __init__(self, build: str, out: str, is_quick: bool) -> None:
        self.build, self.is_quick = build, is_quick
        self.directory = tempfile.mkdtemp(prefix="growth-", dir=out)

    def measure(self, nodes: int, load: Callable[[int], object], things: int,
                prepare: Callable[[int], object] = lambda port: None) -> tuple[float, float, float]:
        """What one of so many things costs a node, made by load at the leader and saved: so no size
        is spared a save, or pays for that of what was prepared."""
        place = tempfile.mkdtemp(dir=self.directory)
        quorum = servers.Quorum(place, f"{self.build}/quorum", nodes)
        try:
            port = quorum.redis[quorum.leader()]
            prepare(port)
            before = storage.save(quorum)
            load(port)
            after = storage.save(quorum)
        finally:
            quorum.kill()
            shutil.rmtree(place)
        each = nodes * things
        return ((after.processor_s - before.processor_s) * MICROSECONDS / each,
                (after.written - before.written) / each,
                max(after.resident - before.resident, 0) / each)

    def series(self) -> list[Series]:
        def sets(count: int, size: int, keys: int, clients: int = 50) -> Callable[[int], object]:
            return lambda port: loads.sets(port, count, size, keys, clients)

        powers = range(3, 7 if self.is_quick else 8)
        key_counts = [10 ** p for p in powers] + ([] if self.is_quick else [3 * 10 ** 7])
        few = 100000
        all_series = [
            Series("SET, by nodes", "nodes", [
                (nodes, self.measure(nodes, sets(few, 32, few), few)) for nodes in (1, 3, 5, 7)]),
            Series("SET, by keys there are", "keys", [
                (keys, self.measure(1, sets(few, 32, keys), few, self.filled(keys)))
                for keys in key_counts])]
        sizes = [16 * 16 ** p for p in range(6)] + ([] if self.is_quick else [64 * 2 ** 20])
        points = []
        for size in sizes:
            # As many bytes for all large sizes, and each value has a key of its own.
            count = min(few, (64 if self.is_quick else 1100) * MEGABYTE // size)
            clients = max(min(50, 64 * MEGABYTE // size), 1)
            costs = self.measure(1, sets(count, size, 10 ** 9, clients), count * size)
            points.append((size, costs))
        all_series.append(Series("SET, for each byte of a value", "bytes", points))
        for words in (("RPUSH", "list", "element:__rand_int__"),
                      ("HSET", "hash", "field:__rand_int__", "value"),
                      ("ZADD", "zset", "__rand_int__", "member:__rand_int__")):
            all_series.append(Series(f"{words[0]}, for each element", "elements", [
                (10 ** p, self.measure(1, lambda port, w=words, n=10 ** p: loads.fill(port, w, n),
                                       10 ** p)) for p in powers]))
        return all_series

    def filled(self, keys: int) -> Callable[[int], object]:
        own = loads.OwnBench(f"{self.build}/bench", self.directory)
        return lambda port: own.load(port, keys, seconds=900)


# ---- What comes of it ----

WIDTH, HEIGHT, GAP, TOP, LEFT = 330, 300, 70, 70, 70
COLOURS = ("#1f6f8b", "#c8553d", "#2a7f3f", "#8a5a9e", "#b7860b", "#555555")


def write_csv(path: str, all_series: list[Series]) -> None:
    with open(path, "w", newline="", encoding="utf-8") as out:
        writer = csv.writer(out)
        writer.writerow(["series", "size", "counted", *COSTS])
        for series in all_series:
            for size, costs in series.points:
                writer.writerow([series.name, size, series.counted, *(f"{c:.3f}" for c in costs)])


def chart(all_series: list[Series], cost: int, left: int) -> list[str]:
    """One cost over the size, both by their logarithms."""
    shown = [[(math.log10(size), math.log10(costs[cost])) for size, costs in series.points
              if costs[cost] > 0] for series in all_series]
    xs = [x for line in shown for x, _ in line]
    ys = [y for line in shown for _, y in line]
    low, high = math.floor(min(ys)), math.ceil(max(ys))
    right = max(xs)

    def place(x: float, y: float) -> tuple[float, float]:
        return (left + x / right * WIDTH, TOP + HEIGHT - (y - low) / max(high - low, 1) * HEIGHT)

    lines = [f'<text x="{left}" y="{TOP - 14}" font-size="14">{html.escape(COSTS[cost])}</text>']
    for power in range(low, high + 1):
        _, y = place(0, power)
        lines.append(f'<line x1="{left}" x2="{left + WIDTH}" y1="{y:.1f}" y2="{y:.1f}" '
                     f'stroke="#ddd"/><text x="{left - 6}" y="{y + 4:.1f}" text-anchor="end">'
                     f'{10.0 ** power:g}</text>')
    for power in range(0, math.floor(right) + 1):
        x, _ = place(power, low)
        lines.append(f'<text x="{x:.1f}" y="{TOP + HEIGHT + 18}" text-anchor="middle">'
                     f'{10 ** power if power < 4 else f"10^{power}"}</text>')
    for number, line in enumerate(shown):
        points = " ".join(f"{x:.1f},{y:.1f}" for x, y in (place(*point) for point in line))
        lines.append(f'<polyline points="{points}" fill="none" stroke-width="2" '
                     f'stroke="{COLOURS[number]}"/>')
    return lines


def write_svg(path: str, all_series: list[Series]) -> None:
    width = LEFT + 3 * (WIDTH + GAP)
    height = TOP + HEIGHT + 50 + 20 * len(all_series)
    lines = [f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" '
             'font-family="sans-serif" font-size="12">',
             f'<rect width="{width}" height="{height}" fill="white"/>',
             f'<text x="{LEFT}" y="26" font-size="16">What one command costs a node, over the number '
             'of nodes, keys, bytes or elements</text>']
    for cost in range(len(COSTS)):
        lines += chart(all_series, cost, LEFT + cost * (WIDTH + GAP))
    for number, series in enumerate(all_series):
        y = TOP + HEIGHT + 48 + 20 * number
        lines.append(f'<rect x="{LEFT}" y="{y - 9}" width="18" height="4" '
                     f'fill="{COLOURS[number]}"/><text x="{LEFT + 26}" y="{y - 2}">'
                     f'{html.escape(series.name)}</text>')
    with open(path, "w", encoding="utf-8") as out:
        out.write("\n".join([*lines, "</svg>"]) + "\n")


def main() -> None:
    parser = argparse.ArgumentParser(description="What a command costs as everything grows")
    parser.add_argument("build")
    parser.add_argument("out")
    parser.add_argument("--quick", action="store_true", help="up to a million, in some minutes")
    arguments = parser.parse_args()
    os.makedirs(arguments.out, exist_ok=True)
    growth = Growth(arguments.build, arguments.out, arguments.quick)
    try:
        all_series = growth.series()
    finally:
        shutil.rmtree(growth.directory)
    write_csv(f"{arguments.out}/growth.csv", all_series)
    write_svg(f"{arguments.out}/growth.svg", all_series)
    with open(f"{arguments.out}/growth.csv", encoding="utf-8") as result:
        print(result.read(), end="")


if __name__ == "__main__":
    main()
