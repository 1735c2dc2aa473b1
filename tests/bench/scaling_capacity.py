"""scaling_capacity.py -- what more shards would gain with one machine for each node.

Plain clients are spread over all nodes. The nodes share this machine's cores, so the rate cannot grow
here. On separate machines the busiest node limits the cluster. The gain is therefore the CPU time that
the busiest node of one shard spends for each request to the cluster, divided by that with more shards.

The nodes take no snapshots. A snapshot doubles the CPU time of the run in which it falls, and one shard
would take one in most runs, which inflates the gain. Most of that time is spent by a thread of its own,
so it does not limit a node with a second core.
"""
import contextlib
import functools
import statistics
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple, Sequence

import loads
from servers import NodeProcess, ServerError, running  # It also puts lib on the path.
from lib.cluster import Cluster, Node
from report import layout, verdict
from rounds import median_ratio, shuffled

CONNECTIONS_PER_NODE = 128
KEYS = 1_000_000
TARGET_SHARDS = 8
ATTEMPTS = 3
NO_SNAPSHOTS = ("--snapshot-log-bytes=1024gb", "--snapshot-entries=4000000000")
# Shard 0 orders the transactions across shards, and its followers apply that log too.
ROLES = ("Leader of shard 0", "Followers of shard 0", "Other leaders", "Other followers")


class Load(NamedTuple):
    name: str
    test: str
    pipeline: int
    requests: int
    target: float  # the gain of TARGET_SHARDS
    aim: float


# SET is before GET, so that GET finds keys.
LOADS = (Load("SET, pipelines of 32", "set", 32, 983_040, 1.5, 4),
         Load("GET, pipelines of 32", "get", 32, 1_966_080, 1.3, 4),
         Load("MSET of 10", "mset", 1, 49_152, 1.5, 2.5))

Run = dict[str, list[float]]  # for each role, each node's microseconds of CPU time for a request to the cluster
Runs = dict[Load, dict[int, list[Run]]]  # for each load and number of shards, in ascending order


def roles_of(cluster: Cluster) -> dict[Node, str]:
    leaders = [cluster.leader(shard) for shard in range(len(cluster.shards))]
    return {node: ROLES[2 * (node.shard > 0) + (node not in leaders)] for node in cluster.nodes}


def spend(nodes: Sequence[Node], load: Load, scale: float) -> list[float]:
    """Runs the load on all nodes at once, and returns each node's microseconds for a request."""
    batch = CONNECTIONS_PER_NODE * load.pipeline  # redis-benchmark only sends whole pipelines
    requests = max(1, round(load.requests * scale / len(nodes) / batch)) * batch
    work = (load.test, CONNECTIONS_PER_NODE, load.pipeline, loads.VALUE_BYTES, KEYS)
    processes = [NodeProcess(node) for node in nodes]
    before = [process.usage().processor_s for process in processes]
    with ThreadPoolExecutor(len(nodes)) as pool:
        list(pool.map(lambda node: loads.RedisBenchmark(0).run_once(node.plain, work, requests), nodes))
    return [(process.usage().processor_s - used) * 1e6 / (requests * len(nodes))
            for process, used in zip(processes, before)]


def measure(cluster: Cluster, load: Load, scale: float) -> Run:
    """A run in which a leader changed is repeated."""
    for _ in range(ATTEMPTS):
        roles = roles_of(cluster)
        run: Run = {}
        for role, cost in zip(roles.values(), spend(list(roles), load, scale)):
            run.setdefault(role, []).append(cost)
        if roles == roles_of(cluster):
            return run
    raise ServerError(f"a leader changed in each of {ATTEMPTS} runs of {load.name}")


def measure_all(build: str, directory: str, counts: Sequence[int], rounds: int,
                scale: float) -> tuple[Runs, list[str]]:
    """Returns the runs, and a message for each load that got an error reply. Such a load has no runs."""
    runs: Runs = {}
    failures = []
    with contextlib.ExitStack() as stack:
        clusters = {count: stack.enter_context(running(build, directory, count, options=NO_SNAPSHOTS))
                    for count in (1, *counts)}
        for load in LOADS:
            try:
                runs[load] = shuffled(rounds, {count: functools.partial(measure, cluster, load, scale)
                                               for count, cluster in clusters.items()})
            except loads.LoadError as error:
                failures.append(f"{load.name} failed: {error}")
    return runs, failures


def busiest(runs: Sequence[Run]) -> list[float]:
    """Returns the cost on the busiest node of each run."""
    return [max(map(max, run.values())) for run in runs]


def role_costs(runs: Sequence[Run]) -> dict[str, float]:
    """Returns the cost on the average node of each role, as the median of the runs."""
    return {role: statistics.median(statistics.mean(run[role]) for run in runs) for role in ROLES if role in runs[0]}


def gain_table(runs: Runs) -> str:
    cells = [("Capacity against one shard", "Shards", "Gain", "Target", "Aim", "Met")]
    for load, by_count in runs.items():
        for count in list(by_count)[1:]:
            gain = median_ratio(busiest(by_count[1]), busiest(by_count[count]))
            judged = (f"{load.target:g}", f"{load.aim:g}", verdict(gain, load.target, load.aim))
            cells.append((load.name, str(count), f"{gain:.2f}", *(judged if count == TARGET_SHARDS else [""] * 3)))
    return "\n".join(layout(cells))


def role_table(runs: Runs) -> str:
    cells = [("CPU time of one node for a request to the cluster, µs", "Shards", *ROLES, "Busiest node")]
    for load, by_count in runs.items():
        for count, some in by_count.items():
            costs = role_costs(some)
            cells.append((load.name, str(count), *(f"{costs[role]:.2f}" if role in costs else "" for role in ROLES),
                          f"{statistics.median(busiest(some)):.2f}"))
    return "\n".join(layout(cells))
