"""test_import_search.py -- imports from a live redis-server under random commands and faults.

SEED=1 and RUNS=3 in the environment choose the runs.
Run N uses the seed SEED + N. The seed decides the commands, the options, the faults, and after how
many bytes each fault happens. It does not decide how the writer and the import interleave.
Every cut-over that reports success must leave equal data, and 90% of the cut-overs must succeed.
"""

import contextlib
import os
import sys
import threading
import traceback
from collections import Counter
from random import Random
from typing import Callable

import pytest

import mirrored
from lib.cluster import Cluster, wait_until
from rig import Import, ask, assert_equal_data, source_server, write_unless_paused

KEYS = 600
SUCCESS_SHARE = 0.9
# With a database filter, these can force a full sync. They come as faults, so that they are few.
CROSSING = {b"SWAPDB", b"MOVE", b"COPY"}
LIBRARY = "#!lua name=l%d\nredis.register_function('f%d', function() return %d end)"
EVENTS = {"full syncs repeated": "A new full sync", "partial resyncs": "Reconnected to the source",
          "transfers broken": "The full sync was interrupted", "full comparisons": "Compared all"}


def special_commands(random: Random) -> list[list[bytes]]:
    """Commands that concern more than one database."""
    def database() -> int:
        return random.randrange(3)

    number = random.randrange(3)
    keys = [f"filled:{random.randrange(KEYS)}" for _ in range(4)]
    lines = random.choice([
        [f"SWAPDB {database()} {database()}"],
        [f"MOVE {key} {database()}" for key in keys],
        [f"COPY {key} copy:{key} DB {database()} REPLACE" for key in keys],
        ["MULTI", "INCR a:1", f"SELECT {database()}", "INCR a:1", "PUBLISH news 1", "EXEC"],
        [["EVAL", "for i = 0, 2 do redis.call('SELECT', i) redis.call('INCR', 'a:2') end", "0"]],
        [["FUNCTION", "LOAD", "REPLACE", LIBRARY % (number, number, random.randrange(99))]],
        [f"FUNCTION DELETE l{number}"],
        [random.choice(["FLUSHDB", "FLUSHALL"]), "SET flushed yes"],
    ])
    return [[word.encode() for word in (line.split() if isinstance(line, str) else line)]
            for line in [f"SELECT {database()}", *lines]]


def plan_fault(random: Random, run: Import) -> None:
    commands = special_commands(random)

    def write() -> None:
        write_unless_paused(run.source, commands)

    def write_in_a_gap() -> None:
        with run.to_source.gate:
            run.overrun_backlog()
            write()

    action: Callable[[], None] = random.choice(
        [run.to_source.cut, run.to_cluster.cut, run.overrun_backlog, write_in_a_gap, write, write])
    size = random.randrange(120000)
    proxy, moment = random.choice([
        (run.to_source, lambda _: run.to_source.reply_bytes > size),
        (run.to_cluster, lambda _: len(run.to_cluster.requests) > size),
        (run.to_cluster, random.choice([b"RESTORE", b"ABSTTL", b"ABSTTL"])),
        (run.to_cluster, random.choice([b"+QUEUED", b"EXEC\r\n", b"+QUEUED\r\n+QUEUED"])),
        (run.to_source, random.choice([b"NUMSUB", b"PAUSE", b"SCAN", b"3600000"])),
    ])
    proxy.when(moment, action)


def write_until_paused(seed: int, port: int, left_out: frozenset[bytes], errors: list[str]) -> None:
    try:
        with contextlib.suppress(OSError):  # the source is killed while it is paused
            mirrored.write_steps(seed, sys.maxsize, port, left_out)
    except Exception:
        errors.append(traceback.format_exc())


def run_once(cluster: Cluster, seed: int, events: Counter[str]) -> bool:
    """Returns whether the cut-over succeeded."""
    print(f"SEED={seed} RUNS=1")
    random = Random(seed)
    database = random.choice([None, None, None, 0, 1])
    left_out = mirrored.LEFT_OUT_OF_MOVES | (set() if database is None else CROSSING)
    errors: list[str] = []
    ask(cluster.nodes[0].port, "FUNCTION FLUSH")
    with source_server("--repl-diskless-sync", random.choice(["yes", "no"])) as source, \
            Import(cluster, source) as run:
        assert mirrored.fill(source, KEYS)
        ask(source, *(["FUNCTION", "LOAD", LIBRARY % (i, i, i)] for i in range(2)))
        if random.random() < 0.7:  # else the writer overruns it at almost every break
            ask(source, f"CONFIG SET repl-backlog-size {6 * 16384}")
        for _ in range(random.randint(2, 6)):
            plan_fault(random, run)
        threading.Thread(target=write_until_paused, args=(seed, source, left_out, errors),
                         daemon=True).start()
        wait_until("the writer has begun", lambda: b"cmdstat_mset" in ask(source, "INFO all"))
        run.start("--cut-over", "--verify", random.choice(["sample", "all"]), database=database)
        status = run.wait()
        assert not errors, errors[0]
        events.update({name: run.output().count(text) for name, text in EVENTS.items()})
        if status != 0:
            print(f"  seed {seed}: the cut-over was refused:\n{run.output()}", flush=True)
            return False
        try:
            events["keys"] += assert_equal_data(source, cluster.nodes[0].port, database)
        except AssertionError:
            print(run.output())
            raise
    return True


@pytest.mark.one_topology(1, "an import into shards stops at SWAPDB and at keys of two shards")
def test_random_imports(cluster):
    first, runs = int(os.environ.get("SEED") or 1), int(os.environ.get("RUNS") or 3)
    events: Counter[str] = Counter()
    succeeded = sum(run_once(cluster, seed, events) for seed in range(first, first + runs))
    print(f"{succeeded} of {runs} cut-overs succeeded with equal data; {dict(events)}")
    assert succeeded >= SUCCESS_SHARE * runs
    assert runs < 20 or all(events[name] for name in EVENTS), "a kind of fault never took effect"
