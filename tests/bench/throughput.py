"""throughput.py -- the loads that run.py gives to Quorum and to Redis, and the table that compares them."""
from typing import Mapping, NamedTuple

import loads
from report import Row, layout, number, write_bars
from servers import name_baseline

# The heading, the column that is measured, and the column that it is divided by.
RATIOS = (("Three nodes to Redis", "quorum", "redis b"),
          ("Bare to Redis", "bare", "redis b"),
          ("One node to Redis", "one node", "redis b"),
          ("Three nodes to Redis with two replicas", "quorum", "redis c"))


class Work(NamedTuple):
    """A row of the table."""
    test: str
    connections: int = 50
    pipeline: int = 1
    bars: tuple[float, ...] = ()  # the target and the aim of three nodes, against one durable Redis
    way: str = "leader"  # or "follower", or "lease": a leader that trusts its clock
    value_bytes: int = loads.VALUE_BYTES
    keys: int = loads.KEYS
    has_bare: bool = False
    replicated_bars: tuple[float, ...] = ()  # the target and the aim against Redis with two replicas

    def load(self) -> str:
        size = f", {self.value_bytes:,} bytes on {self.keys:,} keys"
        return (self.test.upper() + (f", pipelines of {self.pipeline}" if self.pipeline > 1 else "") +
                (size if self.value_bytes != loads.VALUE_BYTES else "") +
                {"leader": "", "follower": " through a follower", "lease": " with `reads lease`"}[self.way])

    def name(self) -> str:
        return f"{self.load()}, c={self.connections}"


RESP_WORKS = (
    Work("set", pipeline=32, bars=(1.0, 1.2), has_bare=True),
    Work("set", 200, pipeline=32),
    Work("set", bars=(0.95, 1.1), has_bare=True),
    Work("set", bars=(0.75, 0.9), way="follower", has_bare=True),
    Work("set", 1, bars=(0.55, 0.7), has_bare=True),
    Work("get", pipeline=32, bars=(1.1, 1.5)),
    Work("get", bars=(0.9, 1.0)),
    Work("get", bars=(0.8, 1.0), way="follower"),
    Work("get", bars=(0.9, 1.0), way="lease"),
    Work("get", 1, bars=(0.5, 0.6), has_bare=True),
    Work("get", 1, bars=(0.85, 1.0), way="lease"),
)
SCRIPT_WORKS = tuple(Work(test, bars=(0.8, 1.0), has_bare=True) for test in loads.SCRIPTS)
TYPE_WORKS = tuple(Work(test, bars=(0.8, 1.0)) for test in (
    "lpush", "sadd", "hset", "zadd", "spop", "lrange_100", "mset"))
VALUE_WORKS = tuple(
    work for size, connections, bars in ((16, 50, ()), (1000, 50, (0.8, 1.0)), (16000, 50, (0.6, 0.8)),
                                         (64000, 50, (0.5, 0.7)), (1_000_000, 5, ()))
    for work in (Work("set", connections, bars=bars, value_bytes=size, keys=100, has_bare=bool(bars)),
                 Work("get", connections, value_bytes=size, keys=100)))
DATASET_WORKS = (Work("set", value_bytes=1024), Work("set", value_bytes=16384, replicated_bars=(1.1, 1.5)))


def replicated_row(work: Work, row: Row) -> Row:
    """Returns the same measurements as a row whose baseline is Redis with two replicas."""
    judged = Row(f"{work.name()}, to Redis with two replicas", row.unit, "redis c", *work.replicated_bars)
    judged.values = row.values
    return judged


def texts(rows: Mapping[Work, Row]) -> list[str]:
    """Returns the throughput table of docs/benchmarks.md, or nothing if no load was measured."""
    cells = []
    for work, row in rows.items():
        if row.ratios():
            ratios = (row.ratio(column, against) for _, column, against in RATIOS)
            cells.append((work.load(), str(work.connections), number(round(row.median("redis b"), -2), row.unit),
                          *("" if ratio is None else f"{ratio:.2f}" for ratio in ratios)))
    heads = ("Load", "Clients", "Redis, requests/s", *(head for head, _, _ in RATIOS))
    return ["\n".join(layout([tuple(map(name_baseline, heads)), *cells]))] if cells else []


def write_chart(path: str, rows: Mapping[Work, Row]) -> None:
    """Writes the chart of docs/benchmarks.md, if its loads were measured."""
    columns = {"One node": "one node", "Three nodes": "quorum", name_baseline("Redis with two replicas"): "redis c"}
    groups = {work.load(): {name: row.ratio(column) for name, column in columns.items()}
              for work, row in rows.items()
              if work.connections == 50 and row.values["one node"] and work in RESP_WORKS + DATASET_WORKS}
    if groups:
        write_bars(path, name_baseline("Requests a second from 50 clients, as a multiple of one durable Redis"), groups)
