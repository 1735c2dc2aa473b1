"""scaling_trips.py -- how many network round trips a plain client's pipeline takes, on one shard and on three.

The links between nodes are delayed, and the client uses the leader of shard 0. A count is the time
until the last reply, divided by the delay, so it includes CPU time and fsync. The tries of a pipeline
follow each other without a pause, so one try can meet the locks of the try before it.
"""
import contextlib
import functools
import itertools
import re
import statistics
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Callable, Iterator, NamedTuple, Sequence

import loads
from servers import ROUND_TRIP_MS, ServerError, running  # It also puts lib on the path.
from lib.cluster import SLOTS, Client, Cluster, Error, Node, slot_of
from report import layout, verdict
from rounds import shuffled

SHARDS = 3
ROW_SECONDS_MAX = 4
Command = Sequence[Any]

_numbers = itertools.count()


def new_key() -> str:
    return f"key:{next(_numbers)}"


def new_keys(count: int) -> list[str]:
    return [new_key() for _ in range(count)]


def in_another_shard(key: str) -> str:
    """Returns a key whose slot is about half of all slots away. Each of three shards owns only a third."""
    others = (f"{key}:{number}" for number in itertools.count())
    return next(other for other in others if 0.4 < (slot_of(other) - slot_of(key)) % SLOTS / SLOTS < 0.6)


def mset(_: str) -> list[Command]:
    return [("MSET", *(word for key in new_keys(10) for word in (key, 1)))]


def limiter(key: str) -> Command:
    return ("EVAL", loads.LIMITER, 1, key, 100)


def multi(*commands: Command) -> list[Command]:
    return [("MULTI",), *commands, ("EXEC",)]


def add_job(key: str) -> list[Command]:
    return multi(("HSET", key, "state", "waiting"), ("LPUSH", "queue", key))


class Work(NamedTuple):
    """A pipeline that repeats a group of commands, each time with a new key."""
    name: str
    count: int
    group: Callable[[str], list[Command]]
    target: float | None = None
    needs_keys: bool = False  # the keys are written before the pipeline starts
    has_rivals: bool = False


WORKS = (
    Work("GET", 1, lambda key: [("GET", key)]),
    Work("SET", 1, lambda key: [("SET", key, 1)]),
    Work("MGET of 10", 1, lambda _: [("MGET", *new_keys(10))], 3),
    Work("100 x GET", 100, lambda key: [("GET", key)], 3),
    Work("20 x MGET of 5", 20, lambda _: [("MGET", *new_keys(5))], 3),
    Work("MSET of 10", 1, mset, 7),
    Work("100 x SET", 100, lambda key: [("SET", key, 1)], 7),
    Work("1,000 x SET", 1000, lambda key: [("SET", key, 1)], 7),
    Work("50 x (SET, PING)", 50, lambda key: [("SET", key, 1), ("PING",)], 7),
    Work("50 x (SET, PUBLISH)", 50, lambda key: [("SET", key, 1), ("PUBLISH", "news", key)], 7),
    Work("50 x MULTI of one key", 50, lambda key: multi(("INCR", key), ("EXPIRE", key, 60)), 7),
    Work("50 x EVAL of one key", 50, lambda key: [limiter(key)], 7),
    Work("20 x MULTI of a job and one queue", 20, add_job, 7),
    Work("20 x MULTI of a job and one queue, while other clients use that queue", 20, add_job, 10, has_rivals=True),
    Work("20 x MSET of 10", 20, mset),
    Work("50 x (SET, EVAL)", 50, lambda key: [("SET", key, 1), limiter(new_key())]),
    Work("20 x RENAME across shards", 20, lambda key: [("RENAME", key, in_another_shard(key))], needs_keys=True),
    Work("50 x (XADD, XRANGE COUNT 1)", 50,
         lambda key: [("XADD", key, "*", "field", 1), ("XRANGE", key, "-", "+", "COUNT", 1)]),
)


def check(reply: Any) -> None:
    """Raises ServerError for an error reply, also inside the reply of EXEC."""
    if isinstance(reply, Error):
        raise ServerError(f"a pipeline got the error {reply}")
    for item in reply if isinstance(reply, list) else ():
        check(item)


@contextlib.contextmanager
def rivals(cluster: Cluster) -> Iterator[None]:
    """On each shard's leader, one client adds jobs to the queue and another takes them, without a pause."""
    groups = (add_job, lambda _: [("RPOP", "queue")])
    clients = [(cluster.leader(shard), group) for shard in range(SHARDS) for group in groups]
    is_over = threading.Event()

    def use_queue(node: Node, group: Callable[[str], list[Command]]) -> None:
        with node.client() as client:
            while not is_over.is_set():
                check(client.pipeline(group(new_key())))

    with ThreadPoolExecutor(len(clients)) as pool:
        results = [pool.submit(use_queue, *client) for client in clients]
        try:
            yield
        finally:
            is_over.set()
    for result in results:
        result.result()


def seconds_of(client: Client, work: Work) -> float:
    keys = new_keys(work.count)
    if work.needs_keys:
        check(client.pipeline(("SET", key, 1) for key in keys))
    commands = [command for key in keys for command in work.group(key)]
    began = time.perf_counter()
    replies = client.pipeline(commands)
    seconds = time.perf_counter() - began
    check(replies)
    return seconds


def round_trips(cluster: Cluster, work: Work, tries: int) -> float:
    times: list[float] = []
    with cluster.leader().client() as client, rivals(cluster) if work.has_rivals else contextlib.nullcontext():
        while len(times) < tries and sum(times) < ROW_SECONDS_MAX:
            times.append(seconds_of(client, work))
    return statistics.median(times) * 1000 / ROUND_TRIP_MS


def run(build: str, directory: str, rows: str, tries: int) -> str:
    """Returns the table of the works whose names match the regular expression 'rows'."""
    works = [work for work in WORKS if re.search(rows, work.name)]
    with running(build, directory, 1, is_delayed=True) as one, \
            running(build, directory, SHARDS, is_delayed=True) as three:
        counts = shuffled(1, {(cluster, work): functools.partial(round_trips, cluster, work, tries)
                              for cluster in (one, three) for work in works})
    return "\n".join(layout([(f"Round trips of {ROUND_TRIP_MS} ms", "One shard", "Three shards", "Target", "Met"), *(
        (work.name, f"{counts[one, work][0]:.1f}", f"{counts[three, work][0]:.1f}", str(work.target or ""),
         verdict(counts[three, work][0], work.target, None, is_cost=True)) for work in works)]))
