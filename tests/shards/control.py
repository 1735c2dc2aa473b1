#!/usr/bin/python3
"""control.py BUILD -- quorumctl grows a cluster to three shards under load, and shrinks it again."""

import json
import signal
import subprocess
import sys
import threading
from pathlib import Path

sys.dont_write_bytecode = True
from shard_cluster import PATIENCE_SECONDS, Follower, Shards, environment, eventually  # noqa: E402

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


def command(cluster: Shards, *arguments: str) -> list[str]:
    return [str(cluster.build / "quorumctl"), *arguments,
            "-h", "127.0.0.1", "-p", str(cluster.running(0).port)]


def start(cluster: Shards, *arguments: str) -> subprocess.Popen[str]:
    return subprocess.Popen(["setpriv", "--pdeathsig=KILL", *command(cluster, *arguments)],
                            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                            stderr=subprocess.STDOUT, text=True, env=environment())


def finish(process: subprocess.Popen[str], status: int, text: str) -> str:
    output = process.communicate(timeout=2 * PATIENCE_SECONDS)[0]
    assert process.returncode == status and text in output, (process.args, process.returncode, output)
    return output


def slot_counts(cluster: Shards) -> list[int]:
    shards = json.loads(finish(start(cluster, "shards", "--json"), 0, "shards"))["shards"]
    return [shard["slots_count"] for shard in shards]


def waits_for_shards_and_spreads_the_slots(cluster: Shards) -> None:
    rebalance = start(cluster, "rebalance", "--wait-for-shards", "2")
    cluster.add(1)
    finish(rebalance, 0, "spread evenly")
    assert slot_counts(cluster) == [8192, 8192]


def refuses_a_second_rebalance_and_continues_after_a_signal(cluster: Shards) -> None:
    """A stopped source keeps a move running, and the rebalance waiting for it."""
    cluster.add(1)
    source = cluster.running(1).process
    first = cluster.running(0)
    assert source is not None
    source.send_signal(signal.SIGSTOP)
    first.ask("QUORUM", "MOVE-SLOTS", "16383", 2)
    rebalance = start(cluster, "rebalance")
    eventually("the lock is taken", lambda: first.shards()["lock-holder"])
    finish(start(cluster, "shard", "drain", "1"), 1, f"rebalance, process {rebalance.pid} on")
    rebalance.send_signal(signal.SIGINT)
    finish(rebalance, 1, "interrupted")
    assert first.shards()["lock-holder"] is None
    source.send_signal(signal.SIGCONT)
    cluster.settle()
    finish(start(cluster, "rebalance"), 0, "spread evenly")
    assert sorted(slot_counts(cluster)) == [5461, 5461, 5462]
    finish(start(cluster, "status"), 0, "shard 2 (546")


def drains_and_removes_a_shard(cluster: Shards) -> None:
    finish(start(cluster, "shard", "remove", "2"), 1, "quorumctl shard drain 2")
    finish(start(cluster, "shard", "drain", "2"), 0, "quorumctl shard remove 2")
    finish(start(cluster, "shard", "remove", "2"), 0, "Stop its nodes")
    assert slot_counts(cluster) == [8192, 8192]


def main() -> None:
    steps = [waits_for_shards_and_spreads_the_slots,
             refuses_a_second_rebalance_and_continues_after_a_signal, drains_and_removes_a_shard]
    with Shards(Path(sys.argv[1]).resolve(), "--request-timeout=60000") as cluster:
        first = cluster.add(1)[0]
        pipeline = first.client.pipeline(transaction=False)
        for i in range(KEYS):
            pipeline.set(f"key-{i}", i)
        pipeline.execute()
        load = Load(first.port)
        load.start()
        for step in steps:
            step(cluster)
            print("ok", step.__name__.replace("_", " "), flush=True)
        load.is_over.set()
        load.join()
        assert load.failure is None and load.client.redirects > 0, load.failure
        cluster.settle()
        assert sum(cluster.running(i).ask("DBSIZE") for i in (0, 1)) == KEYS + COUNTERS
    print(f"{len(steps)} passed, 0 failed")


if __name__ == "__main__":
    main()
