"""storage.py -- what a cluster writes for what it is given, and what a save costs."""
import contextlib
import glob
import os
import re
import urllib.request
from typing import Callable, NamedTuple

import loads
import servers

# What the log has of a SET beside its value: the command's name, a key of 16 bytes, and lengths.
SET_LOG_BYTES = 24


class Written(NamedTuple):
    """Of a node."""
    bytes: float
    state_bytes: float  # of those, in saves and merges
    log_share: float  # the most that the files of a log took, in snapshot intervals


def log_bytes(directory: str) -> int:
    """All files of a log: also those that wait to be used."""
    total = 0
    for path in glob.glob(f"{directory}/raft.db*"):
        with contextlib.suppress(FileNotFoundError):
            total += os.path.getsize(path)
    return total


def interval_bytes(http_port: int) -> int:
    """A node's current snapshot interval."""
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with direct.open(f"http://127.0.0.1:{http_port}/metrics", None, servers.PATIENCE_S) as reply:
        found = re.search(r"^quorum_log_unsaved_max_bytes\S* (\d+)", reply.read().decode(), re.M)
    if not found:
        raise servers.ServerError("/metrics has no quorum_log_unsaved_max_bytes")
    return int(found[1])


def save(quorum: servers.Quorum) -> servers.Usage:
    """Has every node save its state; returns what all have used when they are at rest again."""
    for node, port in enumerate(quorum.redis):
        quorum.wait_served(node)
        answer = servers.redis_call(port, "SAVE")
        if answer != "+OK":
            raise servers.ServerError(f"SAVE is answered with {answer}")
    return quorum.usage_at_rest()


def written_by(quorum: servers.Quorum, load: Callable[[int], None]) -> Written:
    """For a load at the leader, until all of it is saved and the merges behind that are over."""
    def of_state() -> int:
        return sum(process.threads()["state-db"].written for process in quorum.processes)

    before = save(quorum)
    state_before = of_state()
    with servers.Peak(lambda: max(map(log_bytes, quorum.data))) as log:
        load(quorum.redis[quorum.leader()])
    interval = max(map(interval_bytes, quorum.http))
    written = save(quorum).written - before.written
    nodes = len(quorum.redis)
    return Written(written / nodes, (of_state() - state_before) / nodes,
                   log.peak_bytes / interval)


def save_seconds(quorum: servers.Quorum, count: int, value_bytes: int, keys: int) -> float:
    """Processor time of all threads of the leader, for a save behind so many SETs."""
    save(quorum)
    leader = quorum.leader()
    loads.sets(quorum.redis[leader], count, value_bytes, keys)
    quorum.usage_at_rest()
    before = quorum.processes[leader].usage()
    servers.redis_call(quorum.redis[leader], "SAVE")
    return quorum.processes[leader].usage().processor_s - before.processor_s
