#!/usr/bin/python3
"""copies.py BUILD -- real nodes on copied, moved and recovered data directories."""

import shutil
import subprocess
import sys
from pathlib import Path

import redis

sys.dont_write_bytecode = True
from shard_cluster import Shards, environment, eventually  # noqa: E402

BUILD = Path(sys.argv[1]).resolve()


def control(*words):
    done = subprocess.run([BUILD / "quorumctl", *map(str, words)], text=True, check=False,
                          stdin=subprocess.DEVNULL, capture_output=True, env=environment())
    return done.returncode, done.stdout + done.stderr


def await_rejection(node, cause):
    def is_rejected():
        try:
            node.ask("GET", "a")
        except redis.ResponseError as error:
            return cause in str(error)
        return False
    eventually(f"{node.log.name} is rejected", is_rejected)


def await_value(node, value):
    eventually(f"{node.log.name} answers", lambda: node.ask("GET", "a"))
    assert node.ask("GET", "a") == value


def relocate(cluster, nodes, *options, by=shutil.copytree):
    """Stops the nodes. Returns others with their data, at new addresses and not started."""
    copies = cluster.prepare(len(nodes), *options)
    for node, copy in zip(nodes, copies):
        node.kill()
        by(node.data, copy.data)
        copy.log.touch()
    return copies


def two_shards(cluster, size):
    """The second one has that size, and the key a."""
    (first,), nodes = cluster.add(1), cluster.add(size)
    cluster.move("8192-16383", 1)
    first.ask("SET", "a", 1)
    for node in nodes:
        await_value(node, b"1")
    return first, nodes


def a_copy_of_an_unsharded_cluster_stays_separate(cluster):
    nodes = cluster.add(3)
    nodes[0].ask("SET", "a", "old")
    copies = relocate(cluster, nodes)
    for node in (*nodes[1:], *copies[:2]):  # each side lacks a node that the other has
        node.start()
    for value in (b"first", b"second"):
        eventually("the copy writes", lambda: copies[0].ask("SET", "a", value))
        eventually("the copy has recorded its address",
                   lambda: f":{copies[0].raft}" in control("members", "-p", copies[0].port)[1])
        await_value(nodes[2], b"old")
        copies[0].kill()
        copies[0].start()
    await_value(copies[0], b"second")
    for copy in copies:
        assert not any(f"{node.raft}: connected" in copy.log.read_text() for node in nodes)


def a_copy_of_one_running_node_stays_away(cluster):
    nodes = cluster.add(3)
    nodes[0].ask("SET", "a", 1)
    copy, = relocate(cluster, nodes[:1])
    nodes[0].start()
    await_value(nodes[0], b"1")
    copy.start()
    eventually("the copy notices", lambda: "which is still running" in copy.log.read_text())
    nodes[0].kill()
    copy.kill()
    copy.start()
    await_value(copy, b"1")


def a_copied_cluster_serves_once_it_is_admitted(cluster):
    first, nodes = two_shards(cluster, 3)
    new_first, = relocate(cluster, [first])
    copies = relocate(cluster, nodes, f"--shard-of=127.0.0.1:{new_first.raft}")
    for node in (first, new_first, *copies):
        node.start()
    for node in (new_first, *copies):
        await_rejection(node, "run at new addresses")
    status, text = control("doctor", "-p", new_first.port)
    assert status != 0 and "quorumctl shard admit" in text, text
    assert "not confirmed" in control("shard", "admit", "-p", new_first.port)[1]
    eventually("the original serves", lambda: first.ask("SET", "b", 1))
    assert "running on other nodes" in control("shard", "admit", "-y", "-p", new_first.port)[1]
    first.kill()
    for node in (copies[1], new_first):
        status, text = control("shard", "admit", "--yes", "-p", node.port)
        assert status == 0 and "generation 2" in text, text
    for node in (new_first, *copies):
        eventually("both shards serve", lambda: node.ask("MGET", "a", "b") == [b"1", None])


def a_shard_changes_its_address_without_an_admission(cluster):
    first, nodes = two_shards(cluster, 1)
    moved, = relocate(cluster, nodes, by=Path.rename)
    moved.start()
    await_value(first, b"1")
    assert first.shards()["shards"][1]["generation"] == 1


def the_old_majority_is_rejected_after_a_recovery(cluster):
    first, (survivor, *lost) = two_shards(cluster, 3)
    for node in (survivor, *lost):
        node.kill()
    assert control("recover", survivor.data, "--yes")[0] == 0
    survivor.start()
    eventually("the recovered shard writes", lambda: first.ask("SET", "a", 2))
    for node in lost:  # a node alone may not know that the entries about its shard are committed
        node.start()
    for node in lost:
        await_rejection(node, "have replaced this shard")
    await_value(first, b"2")


def run(test):
    with Shards(BUILD, "--cluster-enabled=no") as cluster:
        test(cluster)


def main():
    tests = [a_copied_cluster_serves_once_it_is_admitted,
             a_copy_of_an_unsharded_cluster_stays_separate, a_copy_of_one_running_node_stays_away,
             a_shard_changes_its_address_without_an_admission,
             the_old_majority_is_rejected_after_a_recovery]
    for test in tests:
        run(test)
    print(f"{len(tests)} passed, 0 failed")


if __name__ == "__main__":
    main()
