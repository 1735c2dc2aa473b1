"""test_series_model.py -- random writes and queries of time series against an independent model.

The model is a dictionary for each series. It has no chunks, no open buckets and no incremental
state: the destination of a rule is simply the aggregation of its source's closed buckets.
"""

import bisect
import math
import random
import statistics

import pytest

from lib.resp import Error, fields

NAN = math.nan
PLAIN = {
    "min": min, "max": max, "sum": math.fsum, "count": len, "avg": statistics.fmean,
    "first": lambda values: values[0], "last": lambda values: values[-1],
    "range": lambda values: max(values) - min(values),
    "var.p": lambda values: variance(values, 0), "var.s": lambda values: variance(values, 1),
    "std.p": lambda values: variance(values, 0) ** 0.5, "std.s": lambda values: variance(values, 1) ** 0.5,
}
AGGREGATORS = [*PLAIN, "twa", "countnan", "countall"]
POLICIES = {"last": lambda old, new: new, "first": lambda old, new: old, "min": min, "max": max,
            "sum": lambda old, new: old + new, "block": None}


def variance(values, lost):
    mean = statistics.fmean(values)
    return math.fsum((value - mean) ** 2 for value in values) / max(1, len(values) - lost)


class Samples:
    """Sorted samples, and the line through those that are numbers."""

    def __init__(self, samples):
        self.all = sorted(samples)
        self.numbers = [sample for sample in self.all if not math.isnan(sample[1])]

    @staticmethod
    def between(samples, first, last):
        return samples[bisect.bisect_left(samples, (first,)):bisect.bisect_left(samples, (last + 1,))]

    def on_line(self, time):
        at = bisect.bisect_left(self.numbers, (time,))
        (t0, v0), (t1, v1) = self.numbers[at - 1], self.numbers[at]
        return time, v0 + (v1 - v0) * (time - t0) / (t1 - t0)

    def weighted(self, first, last, end):
        inside = self.between(self.numbers, first, last)
        has_before = self.numbers and self.numbers[0][0] < first
        has_after = self.numbers and self.numbers[-1][0] > last
        if not inside and not (has_before and has_after):
            return NAN
        points = ([self.on_line(first)] if has_before else []) + inside + ([self.on_line(end)] if has_after else [])
        area = math.fsum((a[1] + b[1]) * (b[0] - a[0]) / 2 for a, b in zip(points, points[1:]))
        return area / (points[-1][0] - points[0][0]) if points[-1][0] > points[0][0] else points[0][1]

    def bucket(self, name, first, last, end):
        """Returns whether the aggregator has samples, and its result."""
        count = len(self.between(self.all, first, last))
        values = [value for _, value in self.between(self.numbers, first, last)]
        if name in ("countnan", "countall"):
            count -= len(values) if name == "countnan" else 0
            return count > 0, count
        if name == "twa":
            return bool(values), self.weighted(first, last, end)
        if values:
            return True, PLAIN[name](values)
        earlier = bisect.bisect_left(self.numbers, (first,))
        return False, 0 if name in ("sum", "count") else self.numbers[earlier - 1][1] if name == "last" and earlier else NAN

    def aggregate(self, names, first, last, duration, align=0, empty=False):
        def start_of(time):
            return time - (time - align) % duration
        starts = sorted({start_of(time) for time, _ in self.between(self.all, first, last)})
        if empty and self.all and first <= last and first <= self.all[-1][0] and last >= self.all[0][0]:
            starts = range(start_of(max(first, self.all[0][0])), min(last, self.all[-1][0]) + 1, duration)
        rows = []
        for start in starts:
            results = [self.bucket(name, max(start, first), min(start + duration - 1, last), min(start + duration, last))
                       for name in names]
            if empty or any(has for has, _ in results):
                rows.append((max(start, 0), *(value for _, value in results)))
        return rows


def assert_rows(reply, expected, what):
    assert not isinstance(reply, Error), (what, reply)
    assert [row[0] for row in reply] == [row[0] for row in expected], what
    for row, wanted in zip(reply, expected):
        assert len(row) == len(wanted), what
        for got, value in zip(map(float, row[1:]), wanted[1:]):
            assert math.isnan(got) if math.isnan(value) else math.isclose(got, value, rel_tol=1e-9, abs_tol=1e-5), \
                (what, row, wanted)


class Series:
    def __init__(self, client, draw, key, has_nan=False, retention=0):
        self.client, self.draw, self.key, self.has_nan, self.retention = client, draw, key, has_nan, retention
        self.samples, self.rules = {}, {}
        client.ask("TS.CREATE", key, "RETENTION", retention, "DUPLICATE_POLICY", "LAST")

    def add_rule(self, name, suffix=""):
        key, duration, align = f"{self.key}:{name}{suffix}", self.draw.choice([7, 100, 3000]), self.draw.randrange(500)
        self.client.ask("TS.CREATE", key)
        self.client.ask("TS.CREATERULE", self.key, key, "AGGREGATION", name, duration, align)
        self.rules[key] = name, duration, align

    @property
    def last(self):
        return max(self.samples, default=0)

    def value(self):
        kind = self.draw.random()
        return NAN if self.has_nan and kind < 0.1 else self.draw.randrange(3) if kind < 0.3 else self.draw.uniform(-99, 99)

    def store(self, time, value):
        self.samples[time] = value
        if self.retention:
            horizon = self.last - self.retention
            self.samples = {time: value for time, value in self.samples.items() if time >= horizon}

    def append_many(self):
        time, words = self.last, []
        for _ in range(self.draw.choice([1, 3, 300])):
            time += self.draw.choice([1, 10, 10, 10, self.draw.randrange(1, 200)])
            self.samples[time] = self.value()
            words += [self.key, time, self.samples[time]]
        self.store(time, self.samples[time])
        assert self.client.ask("TS.MADD", *words) == words[1::3]

    def add_late(self):
        time = self.draw.choice([self.last, self.draw.randrange(self.last + 1), self.draw.choice([0, *self.samples])])
        policy, value = self.draw.choice(list(POLICIES)), self.value()
        reply = self.client("TS.ADD", self.key, time, value, "ON_DUPLICATE", policy)
        old = self.samples.get(time)
        if self.retention and time < self.last - self.retention:
            assert "older than retention" in reply
        elif old is not None and (policy == "block" or (policy in ("min", "max", "sum") and math.isnan(old) != math.isnan(value))):
            assert "Error at upsert" in reply
        else:
            assert reply == time
            self.store(time, value if old is None else POLICIES[policy](old, value))

    def increment(self):
        time, old, by = self.last + self.draw.choice([0, 0, 5]), self.samples.get(self.last, 0), self.draw.uniform(-9, 9)
        reply = self.client("TS.DECRBY", self.key, by, "TIMESTAMP", time)
        assert "NaN" in reply if math.isnan(old) else reply == time
        if not math.isnan(old):
            self.store(time, old - by)

    def delete(self):
        first = self.draw.randrange(self.last + 1)
        last = first + self.draw.choice([0, 30, 500, 20000])
        if self.retention:  # without the newest sample, hidden ones would return
            last = max(0, min(last, self.last - 1))
        gone = [time for time in self.samples if first <= time <= last]
        assert self.client.ask("TS.DEL", self.key, first, last) == len(gone)
        for time in gone:
            del self.samples[time]

    def query(self):
        draw, samples, options = self.draw, self.samples.items(), []
        first = draw.choice([0, draw.randrange(self.last + 50)])
        last = first + draw.choice([0, 40, 3000, 10**9])
        if draw.random() < 0.2:
            times = {draw.choice([1, *self.samples]) for _ in range(20)}
            samples, options = [sample for sample in samples if sample[0] in times], ["FILTER_BY_TS", *times]
        if draw.random() < 0.2:
            low = draw.uniform(-99, 99)
            samples, options = [sample for sample in samples if low <= sample[1] <= 99], [*options, "FILTER_BY_VALUE", low, 99]
        model = Samples(samples)
        rows = model.between(model.all, first, last)
        if draw.random() < 0.75:
            names, empty = draw.sample(AGGREGATORS, draw.choice([1, 1, 3])), draw.random() < 0.4
            duration = draw.choice([170, 1000, 50000] if last - first > 3000 else [1, 9, 100])
            align, position = draw.choice(["start", "end", 0, 33]), draw.choice("-~+")
            options += ["ALIGN", align, "AGGREGATION", ",".join(names), duration, "BUCKETTIMESTAMP", position, *["EMPTY"] * empty]
            rows = model.aggregate(names, first, last, duration, {"start": first, "end": last}.get(align, align), empty)
            rows = [(row[0] + {"-": 0, "~": duration // 2, "+": duration}[position], *row[1:]) for row in rows]
        count, is_reverse = draw.choice([1, 7, 10**6]), draw.random() < 0.5
        words = ["TS.REVRANGE" if is_reverse else "TS.RANGE", self.key, first, last, "COUNT", count, *options]
        assert_rows(self.client(*words), (rows[::-1] if is_reverse else rows)[:count], words)

    def check(self):
        model, info = Samples(self.samples.items()), fields(self.client.ask("TS.INFO", self.key))
        assert (info["totalSamples"], info["firstTimestamp"], info["lastTimestamp"]) == \
            (len(self.samples), min(self.samples, default=0), self.last)
        assert_rows(self.client("TS.RANGE", self.key, "-", "+"), model.all, self.key)
        for key, (name, duration, align) in self.rules.items():
            rows = model.aggregate([name], 0, 2**62, duration, align)
            closed = [row for row in rows if row[0] < max(0, self.last - (self.last - align) % duration)]
            assert_rows(self.client("TS.RANGE", key, "-", "+"), closed, key)
            assert_rows(self.client("TS.RANGE", key, "-", "+", "LATEST"), rows, key)
        return info["chunkCount"]


@pytest.mark.parametrize("seed", [1, *(pytest.param(seed, marks=pytest.mark.long) for seed in range(2, 12))])
def test_writes_and_queries_match_the_model(cluster, seed):
    client, draw = cluster.client(), random.Random(seed)
    client.ask("FLUSHALL")
    numbers, with_nan = Series(client, draw, "numbers"), Series(client, draw, "with-nan", has_nan=True)
    for name in AGGREGATORS:
        (numbers if name != "countnan" and draw.random() < 0.5 else with_nan).add_rule(name)
    with_nan.add_rule("twa", "gaps")
    chunks = 0
    for series in (numbers, with_nan, Series(client, draw, "short", has_nan=True, retention=20000)):
        steps = [series.append_many] * 2 + [series.add_late] * 3 + [series.increment, series.delete] + [series.query] * 5
        for step in range(240):
            draw.choice(steps)()
            if step % 40 == 39:
                chunks = max(chunks, series.check())
    assert chunks > 2, "no series had old chunks"


def test_no_write_spoils_a_bucket_that_begins_before_the_retention(cluster):
    client, names = cluster.client(), ["sum", "max", "var.s", "first", "last"]
    client.ask("FLUSHALL")
    client.ask("TS.CREATE", "s", "RETENTION", 50, "DUPLICATE_POLICY", "LAST")
    for name in names:
        client.ask("TS.CREATE", name)
        client.ask("TS.CREATERULE", "s", name, "AGGREGATION", name, 10000)
    draw = random.Random(1)
    samples = {time: draw.uniform(0, 99) for time in range(0, 9990, 10)}  # retention drops two chunks
    client.ask("TS.MADD", *(word for sample in samples.items() for word in ("s", *sample)))

    def check():
        for name in names:
            assert_rows(client("TS.RANGE", name, "-", "+", "LATEST"), Samples(samples.items()).aggregate([name], 0, 10**6, 10000), name)

    for time, value in ((9980, 500), (9975, 200), (9980, -1), (9970, samples[9970])):
        assert client("TS.ADD", "s", time, value) == time
        samples[time] = value
        check()
    assert "begins before the retention" in client("TS.ADD", "s", 9975, 1)
    samples[10001] = client.ask("TS.ADD", "s", 10001, 10001)
    assert "begins before the retention" in client("TS.ADD", "s", 9999, 1)
    check()
    client.ask("DEL", *names)
    assert client("TS.ADD", "s", 9999, 1) == 9999
