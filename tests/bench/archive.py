#!/usr/bin/env python3
"""archive.py -- what the continuous archive loses, costs and takes to restore.

    tests/bench/archive.py BUILD [--only loss,throughput,size,search,idle,bytes,restore] [--stores directory,s3]

The store 's3' is gofakes3 on the same cores, without the proxy of the tests. Data is kept in the
current directory while it runs; the part 'size' needs about six times --megabytes. The parts from
'search' on use only S3, and 'search' and 'idle' each take as long as --hour.
Their targets are for a whole hour, which --hour 3600 measures.
"""
import argparse
import contextlib
import json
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
from lib.cluster import DIES_WITH_PARENT, Cluster, environment, released_build, wait_until
from lib.s3 import ALWAYS, S3, Exchange
from report import layout
from rounds import median_ratio, shuffled
from servers import ServerError, running
from shards import Line

MB = 1_000_000
VALUE_BYTES = 1000
PATIENCE_S = 900
REQUEST_S = 0.03
CONNECTION_MB_S = 80  # an assumption for one connection to a real S3
RELEASE = "b946359b"  # 0.4.0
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


# ---- Requests and bytes in S3 ----

def delay(exchange: Exchange) -> None:
    time.sleep(REQUEST_S)
    exchange.answer(exchange.forward())


def pace(exchange: Exchange) -> None:
    reply = exchange.forward()
    time.sleep(REQUEST_S)
    exchange.answer(reply, 0)
    exchange.close_connection = False
    began, body = time.monotonic(), memoryview(reply.body)
    for at in range(0, len(body), MB):
        time.sleep(max(0.0, began + min(at + MB, len(body)) / MB / CONNECTION_MB_S - time.monotonic()))
        exchange.wfile.write(body[at:at + MB])


def timed(build: Path | str, store: Store, *words: str) -> float:
    began = time.monotonic()
    done = subprocess.run([Path(build, "quorumctl"), *words], env=environment(**store.variables),
                          capture_output=True, text=True, errors="replace", check=False)
    if done.returncode != 0:
        raise ServerError(f"quorumctl {words[0]} failed: {done.stderr[-500:]}")
    return time.monotonic() - began


def search(options: argparse.Namespace, directory: str, _: str) -> list[Line]:
    with S3(options.build, is_optimized=True) as s3:
        store = Store(s3.url, s3.variables)
        with running(options.build, directory, nodes=1) as cluster, archiving(cluster, store), \
                cluster.client() as client:
            keys = [cluster.key_in(shard, "count") for shard in range(len(cluster.shards))]
            end = time.monotonic() + options.hour
            while time.monotonic() < end:
                for key in keys:
                    client.ask("INCR", key)
                time.sleep(0.01)
            wait_archived(cluster)
        s3.inject(delay, times=ALWAYS)
        what = f"an archive of {options.hour:.0f} s of 3 busy shards, {REQUEST_S * 1000:.0f} ms a request"
        return [(f"log --key, {what}", f"{timed(options.build, store, 'log', s3.url, '--key', 'other'):.1f} s",
                 "15 s for an hour"),
                (f"times, {what}", f"{timed(options.build, store, 'times', s3.url):.1f} s", "2 s for an hour")]


def idle(options: argparse.Namespace, directory: str, _: str) -> list[Line]:
    with S3(options.build, is_optimized=True) as s3, running(options.build, directory, nodes=1) as cluster, \
            archiving(cluster, Store(s3.url, s3.variables)):
        time.sleep(min(60, options.hour))  # the checks after the start
        s3.requests.clear()
        time.sleep(options.hour)
        # The checks come in bursts, so a short count cannot be scaled to an hour.
        return [(f"requests in {options.hour:.0f} s of an idle archiver of 3 shards",
                 str(len(s3.requests)), "at most 120 in an hour")]


def set_documents(cluster: Cluster, megabytes: float, seed: int) -> None:
    """Writes orders of about VALUE_BYTES, in which only the field names and some words repeat."""
    chance = random.Random(seed)
    words = ["".join(chance.choices("abcdefghijklmnopqrstuvwxyz", k=chance.randint(4, 9))) for _ in range(500)]

    def document() -> str:
        items = [{"product": " ".join(chance.choices(words, k=2)), "sku": chance.randrange(10**6),
                  "quantity": chance.randint(1, 5), "price": chance.randrange(10**4) / 100} for _ in range(10)]
        return json.dumps({"id": f"{chance.getrandbits(64):x}", "email": f"{chance.choice(words)}@example.com",
                           "created": 1797872400 + chance.randrange(10**7), "items": items,
                           "status": chance.choice(["new", "paid", "shipped"])})

    documents = [document() for _ in range(min(20_000, int(megabytes * MB / VALUE_BYTES)))]
    with cluster.client() as client:
        for first in range(0, int(megabytes * MB / VALUE_BYTES), 1000):
            client.pipeline(("SET", f"order:{seed}:{i:09}", documents[i % len(documents)])
                            for i in range(first, first + 1000))


@contextlib.contextmanager
def archived_by_both(build: str, directory: str, megabytes: int,
                     is_paced: bool = False) -> Iterator[dict[Path, tuple[S3, Store]]]:
    """This build and the release archive the same documents: nine tenths as a snapshot, and the rest as log."""
    if (release := released_build(RELEASE, is_optimized=True)) is None:
        raise ServerError(f"the Git history lacks {RELEASE}")
    with contextlib.ExitStack() as stack:
        archives = {}
        for each in (Path(build), release):
            s3 = stack.enter_context(S3(build, proxy=is_paced, is_optimized=True))
            archives[each] = s3, Store(s3.url, s3.variables)
            with tempfile.TemporaryDirectory(dir=directory) as place, \
                    Cluster(each, 1, 1, servers.CALM, directory=place) as cluster:
                set_documents(cluster, megabytes * 0.9, 1)
                with archiving(cluster, archives[each][1]):
                    set_documents(cluster, megabytes * 0.1, 2)
                    wait_archived(cluster)
            s3.inject(pace, times=ALWAYS)
        yield archives


def uploaded(options: argparse.Namespace, directory: str, _: str) -> list[Line]:
    with archived_by_both(options.build, directory, min(100, options.megabytes)) as archives:
        ours, theirs = (sum(len(s3.read(key)) for key in s3.keys("")) for s3, _ in archives.values())
    return [(f"bytes uploaded for JSON documents against {RELEASE}", f"{ours / theirs:.2f}", "at most 0.33")]


def restore_line(options: argparse.Namespace, directory: str, megabytes: int, is_paced: bool) -> Line:
    with archived_by_both(options.build, directory, megabytes, is_paced) as archives:
        def restore(build: Path) -> float:
            with tempfile.TemporaryDirectory(dir=directory) as place:
                store = archives[build][1]
                return timed(build, store, "restore", store.location, place, "--id", "a")

        ours, theirs = shuffled(options.restores, {each: lambda each=each: restore(each) for each in archives}).values()
    link = f"{REQUEST_S * 1000:.0f} ms and {CONNECTION_MB_S} MB/s a request" if is_paced else "loopback"
    return (f"time to restore {megabytes} MB from S3 against {RELEASE}, {link}",
            f"{median_ratio(ours, theirs):.2f} ({statistics.median(ours):.1f} s)", "at most 0.6")


def restore_time(options: argparse.Namespace, directory: str, _: str) -> list[Line]:
    """The proxy that paces the replies holds each one in memory, so it gets less data."""
    return [restore_line(options, directory, options.megabytes, False),
            restore_line(options, directory, min(options.megabytes, 500), True)]


Part = Callable[[argparse.Namespace, str, str], list[Line]]
S3_PARTS: dict[str, Part] = {"search": search, "idle": idle, "bytes": uploaded, "restore": restore_time}
PARTS: dict[str, Part] = {"loss": loss, "throughput": throughput, "size": size, **S3_PARTS}


def parse(arguments: Sequence[str] | None) -> argparse.Namespace:
    parser = argparse.ArgumentParser(description="what the continuous archive loses, costs and takes to restore")
    parser.add_argument("build")
    parser.add_argument("--only", default=",".join(PARTS), help="parts, with commas between")
    parser.add_argument("--stores", default="directory,s3", help="with commas between")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=3, help="of each run of the part 'throughput'")
    parser.add_argument("--megabytes", type=int, default=2000, help="of the parts 'size' and 'restore'")
    parser.add_argument("--hour", type=float, default=60, help="the seconds of the parts 'search' and 'idle'")
    parser.add_argument("--restores", type=int, default=3, help="of each size")
    return parser.parse_args(arguments)


def measure_all(options: argparse.Namespace, directory: str) -> str:
    lines = [line for name in options.only.split(",") for kind in options.stores.split(",")
             if kind == "s3" or name not in S3_PARTS for line in PARTS[name](options, directory, kind)]
    return "\n".join(layout([("continuous archive", "measured", "target"), *lines]))


def run(build: str, directory: str) -> str:
    """The phase of 'make bench'."""
    return measure_all(parse([build]), directory)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="quorum-bench-", dir=".") as scratch:
        print(measure_all(parse(None), os.path.abspath(scratch)))
