"""test_slot_conflict.py -- the archive of a cluster whose recovery has lost a move."""

import subprocess

import pytest

from lib.cluster import DIES_WITH_PARENT, Cluster, ReplyError, environment, quorumctl, slot_of, wait_until

pytestmark = pytest.mark.one_topology(3, "a move needs a source, a target and shard 0")


@pytest.mark.parametrize(("stale", "warning", "value"), [(1, "two owners", b"new"), (2, "no owner", None)], ids=["source", "target"])
def test_a_listed_time_restores_and_names_its_loss(new_cluster, build, tmp_path, stale, warning, value):
    cluster = new_cluster()
    first, voter = cluster.running(0), cluster.running(stale)
    node = cluster.prepare_member(stale, "--learner")
    moved, other = cluster.key_in(1), cluster.key_in(0)
    archive, log = tmp_path / "archive", tmp_path / "log"
    first.ask("SET", moved, "old")
    cluster.start([node])
    node.stop()
    cluster.move(slot_of(moved), 2)
    first.ask("SET", moved, "new")
    voter.kill()
    assert cluster.control("recover", node.data, "--yes").returncode == 0
    node.start("--request-timeout=300ms")
    node.wait_ready()
    wait_until("the conflict shows", lambda: "conflict" in cluster.control("shards").stdout)
    first.ask("SET", other, "later")
    with pytest.raises(ReplyError, match="a recovery has lost part of the move"):
        node.ask("DBSIZE")

    command = [*DIES_WITH_PARENT, build / "quorumctl", "backup", "--follow", "--to", archive, "-p", str(first.port)]
    with log.open("w") as errors, subprocess.Popen(command, stderr=errors, env=environment()) as archiver:
        try:
            wait_until("a time is listed", lambda: quorumctl(build, "times", archive).returncode == 0)
        finally:
            archiver.kill()
    assert "two owners or none" in log.read_text()
    assert "slots" in cluster.control("verify", archive, "--full").stderr
    with Cluster(build, 0) as restored:
        [node] = restored.prepare()
        done = restored.control("restore", archive, node.data, "--id", node.name, "--raft", f"127.0.0.1:{node.raft}")
        assert done.returncode == 0 and f"slots {slot_of(moved)}. They had {warning}" in done.stderr, done
        assert "all data" not in done.stdout and "exclude" not in done.stdout
        restored.start([node])
        assert node.ask("MGET", moved, other) == [value, b"later"]
