#!/usr/bin/env python3
"""archive.py -- what the continuous archive loses, costs and takes to restore.

    tests/bench/archive.py BUILD [--only loss,throughput,size] [--stores directory,s3]

The store 's3' is gofakes3 on the same cores, without the proxy of the tests. Data is kept in the
current directory while it runs; the part 'size' needs about six times --megabytes.
"""
import argparse
import contextlib
import os
import random
import signal
import statistics
import subprocess
import tempfile
import threading
import time
from pathlib import Path
from typing import Callable, Iterator, NamedTuple, Sequence

import loads
import servers
from lib.cluster import DIES_WITH_PARENT, Cluster, environment, wait_until
from lib.s3 import S3
from report import layout
from rounds import median_ratio, shuffled
from servers import ServerError, running
from shards import Line

MB = 1_000_000
VALUE_BYTES = 1000
PATIENCE_S = 900
SETS = {"50 clients": ("set", 50, 1, loads.VALUE_BYTES, loads.KEYS),
        "50 clients, pipelines of 16": ("set", 50, 16, loads.VALUE_BYTES, loads.KEYS)}


class Store(NamedTuple):
    location: str
    variables: dict[str, str]


@contextlib.contextmanager
def new_store(kind: str, build: str, directory: str) -> Iterator[Store]:
    if kind == "s3":
        with S3(build, proxy=False, is_optimized=True) as s3:
            yield Store(s3.url, s3.variables)
    else:
        with tempfile.TemporaryDirectory(dir=directory) as place:
            yield Store(place, {})


def is_archived(cluster: Cluster) -> bool:
    """Whether every leader knows the archive, and all its changes are restorable."""
    infos = [cluster.leader(shard).info("persistence") for shard in range(len(cluster.shards))]
    return all(info["archives"] != "0" and info["archive_lag_ms"] == "0" for info in infos)


def wait_archived(cluster: Cluster) -> None:
    time.sleep(1)  # the last change gets its mark
    wait_until("the archive has everything", lambda: is_archived(cluster), seconds=PATIENCE_S)


@contextlib.contextmanager
def archiving(cluster: Cluster, store: Store) -> Iterator[subprocess.Popen[bytes]]:
    command = [*DIES_WITH_PARENT, cluster.build / "quorumctl", "backup", "--to", store.location, "--follow",
               "-h", "127.0.0.1", "-p", str(cluster.running().port)]
    with subprocess.Popen(command, env=environment(**store.variables), stdout=subprocess.DEVNULL) as archiver:
        try:
            wait_archived(cluster)
            yield archiver
        finally:
            archiver.kill()


@contextlib.contextmanager
def restored(build: str, store: Store, directory: str) -> Iterator[tuple[Cluster, float]]:
    """A running node with the newest point, and the seconds that quorumctl restore took."""
    with tempfile.TemporaryDirectory(dir=directory) as place:
        cluster = Cluster(build, directory=place)
        node = cluster.nodes[0]
        began = time.monotonic()
        done = subprocess.run([cluster.build / "quorumctl", "restore", store.location, node.data, "--id", node.name,
                               "--raft", f"127.0.0.1:{node.raft}"], env=environment(**store.variables),
                              capture_output=True, text=True, check=False)
        seconds = time.monotonic() - began
        if done.returncode != 0:
            raise ServerError(f"the restore failed: {done.stderr[-500:]}")
        with cluster:
            yield cluster, seconds


# ---- Loss ----

def lost_seconds(build: str, directory: str, kind: str) -> float:
    """Kills everything under load, and returns the age of the oldest acknowledged write that is lost."""
    with new_store(kind, build, directory) as store:
        with running(build, directory) as cluster, archiving(cluster, store) as archiver:
            keys = [cluster.key_in(shard, "count") for shard in range(len(cluster.shards))]
            acknowledged: dict[str, list[float]] = {key: [] for key in keys}
            client = cluster.client()

            def count() -> None:
                with contextlib.suppress(Exception):  # the nodes are killed
                    while True:
                        for key in keys:
                            client.ask("INCR", key)
                            acknowledged[key].append(time.monotonic())

            counter = threading.Thread(target=count)
            counter.start()
            with subprocess.Popen(["redis-benchmark", "-p", str(cluster.running().port), "-t", "set", "-r", "100000",
                                   "-l", "-q"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as load:
                time.sleep(4 + 2 * random.random())
                for pid in [archiver.pid, load.pid, *(node.pid for node in cluster.nodes)]:
                    os.kill(pid, signal.SIGKILL)
                killed = time.monotonic()
            counter.join()
        with restored(build, store, directory) as (copy, _):
            lost = [times[int(copy.running().ask("GET", key) or 0):] for key, times in acknowledged.items()]
    return killed - min((times[0] for times in lost if times), default=killed)


def loss(options: argparse.Namespace, directory: str, kind: str) -> list[Line]:
    seconds = [lost_seconds(options.build, directory, kind) for _ in range(options.rounds)]
    return [(f"writes lost with all nodes of 3 shards and the archiver, {kind}",
             f"{statistics.median(seconds):.1f} s, at worst {max(seconds):.1f} s", "at most 5 s")]


# ---- Throughput ----

def throughput(options: argparse.Namespace, directory: str, kind: str) -> list[Line]:
    benchmark = loads.RedisBenchmark(options.seconds)

    def rates(has_archiver: bool) -> list[float]:
        with running(options.build, directory, shards=1) as cluster, contextlib.ExitStack() as stack:
            if has_archiver:
                stack.enter_context(archiving(cluster, stack.enter_context(new_store(kind, options.build, directory))))
            return [benchmark.measure("leader", cluster.leader().port, work) for work in SETS.values()]

    runs = shuffled(options.rounds, {True: lambda: rates(True), False: lambda: rates(False)})
    lines = []
    for at, name in enumerate(SETS):
        ours, plain = ([run[at] for run in runs[has_archiver]] for has_archiver in (True, False))
        lines.append((f"SET with the archiver against without, {name}, {kind}",
                      f"{median_ratio(ours, plain):.2f} ({statistics.median(ours):,.0f}/s)", "at least 0.85"))
    return lines


# ---- Memory, and the time to restore ----

def peak_bytes(pid: int) -> int:
    status = Path(f"/proc/{pid}/status").read_text(encoding="utf-8")
    return 1024 * int(status.split("VmHWM:")[1].split()[0])


def archive_data(build: str, directory: str, store: Store, megabytes: int) -> tuple[int, int]:
    """Archives nine tenths as a snapshot, and the rest as log. Returns the keys and the archiver's peak."""
    count = megabytes * MB // VALUE_BYTES
    with tempfile.TemporaryDirectory(dir=directory) as place, Cluster(build, 1, 1, servers.CALM,
                                                                      directory=place) as cluster:
        words = ["SET", "key:__rand_int__", "v" * VALUE_BYTES]
        loads.fill(cluster.running().port, words, count * 9 // 10)
        with archiving(cluster, store) as archiver:
            loads.fill(cluster.running().port, words, count // 10)
            wait_archived(cluster)
            return cluster.running().ask("DBSIZE"), peak_bytes(archiver.pid)


def size(options: argparse.Namespace, directory: str, kind: str) -> list[Line]:
    sizes = (options.megabytes // 10, options.megabytes)
    with contextlib.ExitStack() as stack:
        stores = {each: stack.enter_context(new_store(kind, options.build, directory)) for each in sizes}
        archived = {each: archive_data(options.build, directory, stores[each], each) for each in sizes}

        def restore(megabytes: int) -> float:
            with restored(options.build, stores[megabytes], directory) as (copy, seconds):
                if copy.running().ask("DBSIZE") != archived[megabytes][0]:
                    raise ServerError("the restored node lacks keys")
                return seconds

        small, large = shuffled(options.restores, {each: lambda each=each: restore(each) for each in sizes}).values()
    return [*((f"peak memory of the archiver with {each} MB, {kind}", f"{archived[each][1] / MB:.0f} MB",
               "under 128 MB") for each in sizes),
            (f"time to restore {sizes[1]} MB against {sizes[0]} MB, {kind}",
             f"{median_ratio(large, small):.1f} ({statistics.median(large):.1f} s)", "at most 11")]


PARTS: dict[str, Callable[[argparse.Namespace, str, str], list[Line]]] = {
    "loss": loss, "throughput": throughput, "size": size}


def parse(arguments: Sequence[str] | None) -> argparse.Namespace:
    parser = argparse.ArgumentParser(description="what the continuous archive loses, costs and takes to restore")
    parser.add_argument("build")
    parser.add_argument("--only", default=",".join(PARTS), help="parts, with commas between")
    parser.add_argument("--stores", default="directory,s3", help="with commas between")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=3, help="of each run of the part 'throughput'")
    parser.add_argument("--megabytes", type=int, default=2000, help="of the part 'size'")
    parser.add_argument("--restores", type=int, default=3, help="of each size")
    return parser.parse_args(arguments)


def measure_all(options: argparse.Namespace, directory: str) -> str:
    lines = [line for name in options.only.split(",") for kind in options.stores.split(",")
             for line in PARTS[name](options, directory, kind)]
    return "\n".join(layout([("continuous archive", "measured", "target"), *lines]))


def run(build: str, directory: str) -> str:
    """The phase of 'make bench'."""
    return measure_all(parse([build]), directory)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="quorum-bench-", dir=".") as scratch:
        print(measure_all(parse(None), os.path.abspath(scratch)))
