"""test_control.py -- quorumctl grows a cluster to three shards under load, and shrinks it again."""

import json
import signal
import subprocess
import threading

import pytest

from lib.cluster import DIES_WITH_PARENT, PATIENCE_SECONDS, Cluster, Follower, environment, eventually

KEYS = 2000
COUNTERS = 8


class Load(threading.Thread):
    """Increments counters, and remembers the last value of each that was acknowledged."""

    def __init__(self, port: int) -> None:
        super().__init__(daemon=True)
        self.client = Follower(port)
        self.values = [0] * COUNTERS
        self.is_over = threading.Event()
        self.failure: Exception | None = None

    def run(self) -> None:
        try:
            while not self.is_over.wait(0.02):
                for i in range(COUNTERS):
                    value = self.client.ask("INCR", f"counter-{i}")
                    assert value == self.values[i] + 1, (i, value, self.values[i])
                    self.values[i] = value
        except Exception as failure:
            self.failure = failure


def start(cluster: Cluster, *arguments: str) -> subprocess.Popen[str]:
    return subprocess.Popen([*DIES_WITH_PARENT, cluster.build / "quorumctl", *arguments, "-h", "127.0.0.1",
                             "-p", str(cluster.running().port)], stdin=subprocess.DEVNULL, text=True,
                            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, env=environment())


def finish(process: subprocess.Popen[str], status: int, text: str) -> str:
    output = process.communicate(timeout=2 * PATIENCE_SECONDS)[0]
    assert process.returncode == status and text in output, (process.args, process.returncode, output)
    return output


def slot_counts(cluster: Cluster) -> list[int]:
    shards = json.loads(finish(start(cluster, "shards", "--json"), 0, "shards"))["shards"]
    return [shard["slots_count"] for shard in shards]


def waits_for_shards_and_spreads_the_slots(cluster: Cluster) -> None:
    rebalance = start(cluster, "rebalance", "--wait-for-shards", "2")
    cluster.add_shard()
    finish(rebalance, 0, "spread evenly")
    assert slot_counts(cluster) == [8192, 8192]


def refuses_a_second_rebalance_and_continues_after_a_signal(cluster: Cluster) -> None:
    """A stopped source keeps a move running, and the rebalance waiting for it."""
    cluster.add_shard()
    source = cluster.running(1)
    first = cluster.running(0)
    source.pause()
    first.ask("QUORUM", "MOVE-SLOTS", "16383", 2)
    rebalance = start(cluster, "rebalance")
    eventually("the lock is taken", lambda: first.shards()["lock-holder"])
    finish(start(cluster, "shard", "drain", "1"), 1, f"rebalance, process {rebalance.pid} on")
    rebalance.send_signal(signal.SIGINT)
    finish(rebalance, 1, "interrupted")
    assert first.shards()["lock-holder"] is None
    source.resume()
    cluster.settle()
    finish(start(cluster, "rebalance"), 0, "spread evenly")
    assert sorted(slot_counts(cluster)) == [5461, 5461, 5462]
    finish(start(cluster, "status"), 0, "shard 2 (546")


def drains_and_removes_a_shard(cluster: Cluster) -> None:
    finish(start(cluster, "shard", "remove", "2"), 1, "quorumctl shard drain 2")
    finish(start(cluster, "shard", "drain", "2"), 0, "quorumctl shard remove 2")
    finish(start(cluster, "shard", "remove", "2"), 0, "Stop its nodes")
    assert slot_counts(cluster) == [8192, 8192]


@pytest.mark.one_topology(1, "the test adds shards and removes one")
def test_the_cluster_grows_and_shrinks_under_load(new_cluster):
    cluster = new_cluster(1, ["--request-timeout=60000"], cluster_enabled=True)
    cluster.client().pipeline(("SET", f"key-{i}", i) for i in range(KEYS))
    load = Load(cluster.running().port)
    load.start()
    waits_for_shards_and_spreads_the_slots(cluster)
    refuses_a_second_rebalance_and_continues_after_a_signal(cluster)
    drains_and_removes_a_shard(cluster)
    load.is_over.set()
    load.join()
    assert load.failure is None and load.client.redirects > 0, load.failure
    cluster.settle()
    assert sum(cluster.running(i).ask("DBSIZE") for i in (0, 1)) == KEYS + COUNTERS
