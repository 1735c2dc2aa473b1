"""scaling_model.py -- estimates the capacity of 64 shards on separate machines from measured CPU time.

A node's cost for a request to the cluster has two parts:

- Its share of the work that is divided among the shards. The cost on the other shards, multiplied by the
  number of shards, is the total of that work.
- On shard 0 only, the ordering of transactions: what its node spends beyond the same role elsewhere.
  More shards do not divide this part.

Both the total and the ordering grow with the shards, because a batch becomes more and smaller calls. The
high estimate assumes that they stop growing at the largest measured cluster. The low estimate assumes that
each further shard adds as much as one did between the two largest measured clusters. The model ignores
networks and disks, and counts all threads of a node as one core.
"""
import statistics
from typing import Mapping

from report import layout
from scaling_capacity import ROLES, Runs, busiest, role_costs

SHARDS = 64
Costs = Mapping[str, float]  # microseconds for each role


def estimate(measured: Mapping[int, Costs], keeps_growing: bool) -> Costs:
    """Returns the costs with SHARDS shards, from those of two or more clusters with several shards."""
    few, many = sorted(measured)[-2:]

    def extend(at_few: float, at_many: float) -> float:
        slope = max(0, (at_many - at_few) / (many - few)) if keeps_growing else 0
        return at_many + slope * (SHARDS - many)

    costs = {}
    for first, other in zip(ROLES[:2], ROLES[2:]):
        costs[other] = extend(*(measured[count][other] * count for count in (few, many))) / SHARDS
        costs[first] = costs[other] + extend(*(max(0, measured[count][first] - measured[count][other])
                                               for count in (few, many)))
    return costs


def table(runs: Runs) -> str:
    cells = [(f"Model of {SHARDS} shards", "Estimate", *(f"{role}, µs" for role in ROLES), "Gain", "Limited by")]
    for load, by_count in runs.items():
        measured = {count: role_costs(some) for count, some in by_count.items()}
        for name, keeps_growing in (("low", True), ("high", False)):
            costs = estimate(measured, keeps_growing)
            limit = max(reversed(ROLES), key=costs.__getitem__)  # In a tie, ordering costs nothing.
            cells.append((load.name, name, *(f"{costs[role]:.2f}" for role in ROLES),
                          f"{statistics.median(busiest(by_count[1])) / costs[limit]:.1f}", limit))
    return "\n".join(layout(cells))
