"""test_cold_recovery.py -- a cluster with maxdata keeps its data through a series of events, under load."""

import random
import shutil
import subprocess
import sys
import threading
import time
from collections import Counter

import pytest

from archives import Archive, ranges, time_text
from cold_data import figure
from lib.cluster import Cluster, Error, Node, ReplyError, eventually, wait_until

VALUE_BYTES = 2048
BATCH = 500
NOISE = random.Random(0).randbytes(1 << 20)
PATIENCE_SECONDS = 900


def value_of(number: int) -> bytes:
    start = number % (len(NOISE) - VALUE_BYTES)
    return b"%08d" % number + NOISE[start:start + VALUE_BYTES - 8]


class Load(threading.Thread):
    """Appends to values that are mostly cold. A write without a clear reply may or may not count."""

    def __init__(self, cluster: Cluster, keys: int) -> None:
        super().__init__(daemon=True)
        self.cluster, self.keys, self.is_over = cluster, keys, False
        self.sent, self.done = Counter(), Counter()
        self.start()

    def run(self) -> None:
        while not self.is_over:
            numbers = [random.randrange(self.keys) for _ in range(20)]
            try:
                with random.choice(self.cluster.shards[0]).client() as client:
                    self.sent.update(numbers)
                    replies = client.pipeline(("APPEND", f"key:{i}", "!") for i in numbers)
                self.done.update(i for i, reply in zip(numbers, replies) if not isinstance(reply, Error))
            except (OSError, EOFError):
                pass
            time.sleep(0.02)

    def stop(self) -> None:
        self.is_over = True
        self.join()


def check(node: Node, keys: int, least: Counter, most: Counter) -> None:
    with node.client() as client:
        for first in range(0, keys, BATCH):
            numbers = range(first, first + BATCH)
            for i, value in zip(numbers, client.pipeline(("GET", f"key:{i}") for i in numbers)):
                assert value[:VALUE_BYTES] == value_of(i) and least[i] <= len(value) - VALUE_BYTES <= most[i], i


def await_serving(node: Node) -> None:
    wait_until(f"{node.data.name} serves", lambda: node.ask("DBSIZE"), (OSError, EOFError, ReplyError), PATIENCE_SECONDS)


def peak_bytes(node: Node) -> int:
    with open(f"/proc/{node.pid}/status", encoding="utf-8") as status:
        return int(status.read().partition("VmHWM:")[2].split()[0]) * 1024


def peak_bytes_of_command(*command) -> int:
    """A new interpreter starts the command, because getrusage would also count pytest and its earlier children."""
    script = ("import resource, subprocess, sys; subprocess.run(sys.argv[1:], stdout=sys.stderr, check=True); "
              "print(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss)")
    return int(subprocess.check_output([sys.executable, "-c", script, *map(str, command)])) * 1024


@pytest.mark.one_topology(0, "it begins with one shard, and adds another")
@pytest.mark.parametrize(("keys", "memory_bytes", "resident_bytes"), [
    (30_000, 8 << 20, None), pytest.param(1_000_000, 200 << 20, 400 << 20, marks=[pytest.mark.long, pytest.mark.timeout(3600)])])
def test_data_survives_a_dead_leader_a_wiped_node_a_rebalance_and_a_restore(build, tmp_path, keys, memory_bytes, resident_bytes):
    options = [f"--maxmemory={memory_bytes}", "--maxdata=4gb", "--election-timeout-min=1000", "--election-timeout-max=2000"]
    with Cluster(build, 1, 3, options) as cluster, Archive(build, tmp_path) as archive:
        with cluster.leader().client() as client:
            for first in range(0, keys, BATCH):
                assert set(client.pipeline(("SET", f"key:{i}", value_of(i)) for i in range(first, first + BATCH))) == {b"OK"}
        load = Load(cluster, keys)
        peaks = [peak_bytes(node) for node in cluster.nodes]

        (leader := cluster.leader()).kill()
        wiped = cluster.leader()
        leader.start()
        await_serving(leader)

        wiped.kill()
        shutil.rmtree(wiped.data)
        wiped.start()
        await_serving(wiped)

        new, = cluster.add_shard()
        archiver = archive.follow(cluster)
        wait_until("the archive begins", lambda: "set of snapshots is complete" in archiver.log(), seconds=PATIENCE_SECONDS)
        done = cluster.control("rebalance")
        assert done.returncode == 0, done.stdout + done.stderr
        assert figure(new, "data_bytes") > keys * VALUE_BYTES * 0.45

        least, earlier = load.done.copy(), time_text(time.time() + 0.1)
        moment = wait_until("the archive has a later point", lambda: next(
            (last for _, last in ranges(archive.run("times", archive.location)) if last > earlier), None),
            seconds=PATIENCE_SECONDS)
        most = load.sent.copy()
        eventually("writes follow that point", lambda: load.done.total() > most.total() + 100)
        load.stop()
        assert least.total() > 0
        check(wiped, keys, load.done, load.sent)
        assert [figure(node, "cold_blocking_reads") for node in cluster.nodes] == [0] * 4
        peaks += [peak_bytes(node) for node in cluster.nodes]

        with Cluster(build, 0) as other:
            restored, = other.prepare()
            peaks.append(peak_bytes_of_command(build / "quorumctl", *archive.restore_arguments(restored), "--until", moment))
            restored.start()
            await_serving(restored)
            assert figure(restored, "maxmemory") == 2 * memory_bytes  # that of both shards
            restored.ask("CONFIG", "SET", "maxmemory", memory_bytes)  # for which resident_bytes is the bound
            assert figure(restored, "cold_keys") > keys / 2
            check(restored, keys, least, most)
            peaks.append(peak_bytes(restored))
        print("peaks, MB:", [peak >> 20 for peak in peaks])
        assert resident_bytes is None or max(peaks) <= resident_bytes
