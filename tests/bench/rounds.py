"""rounds.py -- repeats measurements in shuffled order, so that other work on the machine affects all alike."""
import random
import statistics
from typing import Callable, Hashable, Mapping, Sequence, TypeVar

Name = TypeVar("Name", bound=Hashable)
Value = TypeVar("Value")


def shuffled(rounds: int, measures: Mapping[Name, Callable[[], Value]]) -> dict[Name, list[Value]]:
    """Returns the results of each measurement, one for each round."""
    values: dict[Name, list[Value]] = {name: [] for name in measures}
    for _ in range(rounds):
        for name in random.sample(list(measures), len(measures)):
            values[name].append(measures[name]())
    return values


def median_ratio(ours: Sequence[float], others: Sequence[float]) -> float:
    """Returns the median of the ratios within each round."""
    return statistics.median(a / b for a, b in zip(ours, others))
