"""test_copies.py -- real nodes on copied, moved and recovered data directories."""

import shutil
from pathlib import Path

import pytest

from lib.cluster import Cluster, eventually

pytestmark = pytest.mark.one_topology(0, "each test builds the shards that it copies")


@pytest.fixture
def cluster(build):
    with Cluster(build, 0, options=["--disk-reserve=0"]) as empty:
        yield empty


def control(cluster, *words):
    done = cluster.control(*words)
    return done.returncode, done.stdout + done.stderr


def await_rejection(node, cause):
    eventually(f"{node.data.name} is rejected", lambda: cause in node.text("GET", "a"))


def await_value(node, value):
    eventually(f"{node.data.name} answers", lambda: node.ask("GET", "a"))
    assert node.ask("GET", "a") == value


def relocate(cluster, nodes, *options, by=shutil.copytree):
    """Stops the nodes. Returns others with their data, at new addresses and not started."""
    copies = cluster.prepare(len(nodes), *options, joins=False)
    for node, copy in zip(nodes, copies):
        node.kill()
        by(node.data, copy.data)
    return copies


def two_shards(cluster, size):
    """The second one has that size, and the key a."""
    (first,), nodes = cluster.add_shard(1), cluster.add_shard(size)
    cluster.move("8192-16383", 1)
    first.ask("SET", "a", 1)
    for node in nodes:
        await_value(node, b"1")
    return first, nodes


def test_a_copy_of_an_unsharded_cluster_stays_separate(cluster):
    nodes = cluster.add_shard(3)
    nodes[0].ask("SET", "a", "old")
    copies = relocate(cluster, nodes)
    for node in (*nodes[1:], *copies[:2]):  # each side lacks a node that the other has
        node.start()
    for value in (b"first", b"second"):
        eventually("the copy writes", lambda: copies[0].ask("SET", "a", value))
        eventually("the copy has recorded its address",
                   lambda: f":{copies[0].raft}" in control(cluster, "members", "-p", copies[0].port)[1])
        await_value(nodes[2], b"old")
        copies[0].kill()
        copies[0].start()
    await_value(copies[0], b"second")
    for copy in copies:
        assert not any(f"{node.raft}: connected" in copy.log() for node in nodes)


def test_a_copy_of_one_running_node_stays_away(cluster):
    nodes = cluster.add_shard(3)
    nodes[0].ask("SET", "a", 1)
    copy, = relocate(cluster, nodes[:1])
    nodes[0].start()
    await_value(nodes[0], b"1")
    copy.start()
    eventually("the copy notices", lambda: "which is still running" in copy.log())
    nodes[0].kill()
    copy.kill()
    copy.start()
    await_value(copy, b"1")


def test_a_copied_cluster_serves_once_it_is_admitted(cluster):
    first, nodes = two_shards(cluster, 3)
    new_first, = relocate(cluster, [first])
    copies = relocate(cluster, nodes, f"--shard-of=127.0.0.1:{new_first.raft}")
    for node in (first, new_first, *copies):
        node.start()
    for node in (new_first, *copies):
        await_rejection(node, "run at new addresses")
    status, text = control(cluster, "doctor", "-p", new_first.port)
    assert status != 0 and "quorumctl shard admit" in text, text
    assert "not confirmed" in control(cluster, "shard", "admit", "-p", new_first.port)[1]
    eventually("the original serves", lambda: first.ask("SET", "b", 1))
    assert "running on other nodes" in control(cluster, "shard", "admit", "-y", "-p", new_first.port)[1]
    first.kill()
    for node in (copies[1], new_first):
        status, text = control(cluster, "shard", "admit", "--yes", "-p", node.port)
        assert status == 0 and "generation 2" in text, text
    for node in (new_first, *copies):
        eventually("both shards serve", lambda: node.ask("MGET", "a", "b") == [b"1", None])


def test_a_shard_changes_its_address_without_an_admission(cluster):
    first, nodes = two_shards(cluster, 1)
    moved, = relocate(cluster, nodes, by=Path.rename)
    moved.start()
    await_value(first, b"1")
    assert first.shards()["shards"][1]["generation"] == 1


def test_the_old_majority_is_rejected_after_a_recovery(cluster):
    first, (survivor, *lost) = two_shards(cluster, 3)
    for node in (survivor, *lost):
        node.kill()
    assert control(cluster, "recover", survivor.data, "--yes")[0] == 0
    survivor.start()
    eventually("the recovered shard writes", lambda: first.ask("SET", "a", 2))
    for node in lost:  # a node alone may not know that the entries about its shard are committed
        node.start()
    for node in lost:
        await_rejection(node, "have replaced this shard")
    await_value(first, b"2")
