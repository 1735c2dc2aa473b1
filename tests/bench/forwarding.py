"""forwarding.py -- what the plain port and transactions across shards cost.

Three shards of three nodes serve cluster clients on one port and plain clients on another. Both kinds
connect to the three leaders, unless a row names followers. routed.c makes the load.
"""
import contextlib
import random
import statistics
from typing import NamedTuple

import loads
import servers
from report import Results, Row, layout
from shards import Sharded, fill

SHARDS = 3


class Load(NamedTuple):
    work: str
    routing: str
    pipeline: int = 1
    keys: int = loads.KEYS
    uses_followers: bool = False


class Comparison(NamedTuple):
    name: str
    ours: Load
    other: Load
    bars: tuple[float, ...] = ()


SET, GET = Load("set", "cluster"), Load("get", "cluster")
PIPELINED = SET._replace(pipeline=32)
COMPARISONS = (
    Comparison("forwarded SET c=50, to a cluster client", SET._replace(routing="plain"), SET, (0.6, 0.6)),
    Comparison("forwarded GET c=50, to a cluster client", GET._replace(routing="plain"), GET, (0.6, 0.6)),
    Comparison("forwarded SET c=50 through followers, to a cluster client",
               SET._replace(routing="plain", uses_followers=True), SET),
    Comparison("scattered SET c=50 P=32, to a cluster client", PIPELINED._replace(routing="plain"),
               PIPELINED, (0.15, 0.4)),
    Comparison("scattered SET c=50 P=32 without order, to a cluster client",
               PIPELINED._replace(routing="unordered"), PIPELINED, (0.6, 0.6)),
)
TRANSFERS = [Load(work, "plain", keys=accounts) for accounts in (1000, 10) for work in ("multi", "script")]


class Cluster(Sharded):
    def __init__(self, build: str, directory: str, run_seconds: float) -> None:
        self.run_seconds = run_seconds
        self.bench = loads.OwnBench(f"{build}/bench", directory)
        super().__init__(build, directory, SHARDS)

    def measure(self, load: Load) -> dict[str, float]:
        ports = {}
        for number, shard in enumerate(self.shards):
            node = shard.follower() if load.uses_followers else shard.leader()
            ports[f"PORT_{number}"] = (shard.redis[node] if load.routing == "cluster"
                                       else self.cluster.shards[number][node].plain)
        figures = self.bench.figures("routed", self.run_seconds, WORK=load.work, ROUTING=load.routing,
                                     SHARDS=SHARDS, PIPELINE=load.pipeline,
                                     KEYS=load.keys, MILLISECONDS=int(self.run_seconds * 1000), **ports)
        if figures["errors"][0] > 0 and load not in TRANSFERS:
            raise loads.LoadError(f"{load} got {figures['errors'][0]:.0f} errors")
        return {name: value for name, (value, _) in figures.items()}

    def total(self) -> int:
        """The sum of all accounts, which transfers do not change."""
        return sum(int(servers.redis_call(self.cluster.nodes[0].plain, "GET", f"sum:{account:012d}") or 0)
                   for account in range(max(load.keys for load in TRANSFERS)))


def transfer_table(runs: dict[Load, list[dict[str, float]]]) -> str:
    return "\n".join(layout([("transfers, 50 clients", "a second", "longest", "errors"), *(
        (f"{load.keys:,} accounts, by {'MULTI' if load.work == 'multi' else 'a script'}",
         f"{statistics.median(each['rate'] for each in figures):,.0f}",
         f"{max(each['longest'] for each in figures):,.0f} ms",
         f"{sum(each['errors'] for each in figures):.0f}") for load, figures in runs.items())]))


def run(build: str, directory: str, rounds: int, run_seconds: float) -> Results:
    """The phase of 'make bench'."""
    rows = {each: Row(each.name, "/s", "other", *each.bars) for each in COMPARISONS}
    transfers: dict[Load, list[dict[str, float]]] = {load: [] for load in TRANSFERS}
    with contextlib.closing(Cluster(build, directory, run_seconds)) as cluster:
        fill(cluster.leaders(), loads.KEYS)
        for _ in range(rounds):
            for each in random.sample(COMPARISONS, len(COMPARISONS)):
                for column, load in random.sample([("quorum", each.ours), ("other", each.other)], 2):
                    rows[each].add(column, cluster.measure(load)["rate"])
            for load in random.sample(TRANSFERS, len(TRANSFERS)):
                transfers[load].append(cluster.measure(load))
        if (total := cluster.total()) != 0:
            raise loads.LoadError(f"the accounts add up to {total} instead of 0")
    return Results(list(rows.values()), transfer_table(transfers))
