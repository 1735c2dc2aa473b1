"""test_link.py -- quorumctl's long commands continue on another node when theirs is killed."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from archives import Archive, write
from lib.cluster import Cluster, Node, eventually
from rig import Proxy

pytestmark = pytest.mark.one_topology(0, "each test kills a node of its own cluster")


class Victim(Proxy):
    """A port of a node, which is killed before a certain request reaches it."""

    def __init__(self, node: Node, request: bytes) -> None:
        super().__init__(node.port)
        self.node = node
        self.when(request, self.kill)

    def kill(self) -> None:
        self.close()
        self.node.kill()

    def assert_killed(self) -> None:
        assert self.has_run_all_hooks() and not self.node.is_running()


def control(cluster: Cluster, *words: Any) -> str:
    done = cluster.control(*words, "-h", "127.0.0.1")
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def assert_unlocked(cluster: Cluster) -> None:
    assert cluster.running().ask("QUORUM", "REBALANCE-LOCK", "test", 0) == b"OK"


def rebalance(cluster: Cluster, _: Path) -> Victim:
    cluster.add_shard()
    victim = Victim(cluster.leader(), b"MOVE-SLOTS")
    assert "spread evenly" in control(cluster, "rebalance", "-p", victim.port)
    assert_unlocked(cluster)
    return victim


def import_file(cluster: Cluster, directory: Path) -> Victim:
    keys = [cluster.key_in(shard) for shard in range(2)]
    file = directory / "appendonly.aof"
    file.write_bytes("".join(f"*2\r\n$4\r\nINCR\r\n${len(key)}\r\n{key}\r\n" for key in keys * 3).encode())
    victim = Victim(cluster.leader(), b"INCR")
    assert "6 changes" in control(cluster, "import", file, "-p", victim.port)
    assert cluster.running().ask("MGET", *keys) == [b"3", b"3"]
    if len(cluster.shards) > 1:
        assert_unlocked(cluster)
    return victim


def replace(cluster: Cluster, kills_new_node: bool) -> Victim:
    key = cluster.key_in(1)
    cluster.running(1).kill()
    new = cluster.prepare(3)
    for node in new:
        node.start()
    eventually("the new nodes register", lambda: all(node.shards()["standing"] == "member" for node in new))
    victim = Victim(cluster.leader(2 if kills_new_node else 0), b"STEP")
    survivor, replacement = (cluster.running(), victim) if kills_new_node else (victim, new[0])
    assert "serves again" in control(cluster, "shard", "replace", 1, "--with", f"127.0.0.1:{replacement.port}",
                                     "--empty", "--yes", "-p", survivor.port)
    eventually("the shard accepts writes", lambda: cluster.running().ask("SET", key, 1))
    return victim


def replace_without_survivor(cluster: Cluster, _: Path) -> Victim:
    return replace(cluster, False)


def replace_without_new_node(cluster: Cluster, _: Path) -> Victim:
    return replace(cluster, True)


def follow(cluster: Cluster, directory: Path) -> Victim:
    victim = Victim(cluster.leader(), b"the last write")
    with Archive(cluster.build, directory) as archive:
        archiver = archive.follow(cluster, "-p", victim.port)
        archiver.wait_for_set()
        cluster.running(1).text("SET", cluster.key_in(0), "the last write")  # the reply to BACKUP LOG has it
        eventually("the node is killed", lambda: not victim.node.is_running())
        archive.wait_for(write(cluster, shards=range(2)), 2)
        archiver.stop()
    return victim


@pytest.mark.parametrize("command, count", [
    (rebalance, 2), (import_file, 1), (import_file, 2), (follow, 2),
    pytest.param(replace_without_survivor, 2, marks=pytest.mark.long),
    pytest.param(replace_without_new_node, 2, marks=pytest.mark.long)])
def test_a_command_survives_the_loss_of_its_node(build, tmp_path, command: Callable[[Cluster, Path], Victim], count):
    with Cluster(build, count, [3, 1], ["--disk-reserve=0"]) as cluster:
        command(cluster, tmp_path).assert_killed()
