"""profiles.py -- where the processors' time goes while a cluster is measured."""
import os
import resource
import statistics
import time
from typing import Callable

import servers
from report import layout

MICROSECONDS = 1000000
HEADS = ("client", "leader", "followers", "log threads", "saves", "rest")
NOTE = """\
Microseconds of all processors for one request, medians. "leader" and "followers" are their loops,
"log threads" and "saves" (with merges) those of all nodes; "rest" is the kernel's own threads, other
programs, and idleness: waiting for the disk, or for each other."""


def used_s(quorum: servers.Quorum, leader: int) -> list[float]:
    """So far, in the order of HEADS; but last, all the time that the processors have had."""
    nodes = [process.threads() for process in quorum.processes]
    ended = resource.getrusage(resource.RUSAGE_CHILDREN)

    def total(name: str) -> float:
        return sum(threads[name].processor_s for threads in nodes)

    leader_s = nodes[leader]["loop"].processor_s
    return [ended.ru_utime + ended.ru_stime, leader_s, total("loop") - leader_s, total("raft-db"),
            total("state-db"), time.monotonic() * len(os.sched_getaffinity(0))]


class Profiles:
    """Of all works, each run of which adds one."""

    def __init__(self) -> None:
        self.runs: dict[str, list[list[float]]] = {}

    def measure(self, name: str, quorum: servers.Quorum, load: Callable[[], float]) -> float:
        """Returns what load does: requests a second."""
        leader = quorum.leader()
        before = used_s(quorum, leader)
        rate = load()
        *parts, whole = (b - a for a, b in zip(before, used_s(quorum, leader)))
        request_us = MICROSECONDS * len(os.sched_getaffinity(0)) / rate
        self.runs.setdefault(name, []).append(
            [part / whole * request_us for part in (*parts, whole - sum(parts))])
        return rate

    def texts(self) -> list[str]:
        rows = [(name, *(f"{statistics.median(part):.2f}" for part in zip(*runs)))
                for name, runs in self.runs.items()]
        return ["\n".join([*layout([("profile", *HEADS), *rows]), "", NOTE])] if rows else []
