"""quorumctl backs up a node whose disk has no space for another snapshot."""

from urllib.error import HTTPError

import pytest

from files.test_disk_space import COLD, KINDS, MB, SMALL, assert_values, back_up, errors_of, is_low, long, store
from lib.cluster import Cluster, eventually, quorumctl
from lib.disks import Disk

OPTIONS = [*SMALL, "--disk-reserve=0", "--snapshot-log-bytes=64mb"]
KIND = KINDS["medium"]
EXPIRY = 4_000_000_000


@pytest.mark.parametrize(("options", "has_saved"), [([], True), long([], False), long(COLD, True), long(COLD, False)])
def test_a_backup_has_the_changes_that_a_node_cannot_save(build, shards, tmp_path, options, has_saved):
    cluster, path, keys = Cluster(build, shards, 1, OPTIONS + options), tmp_path / "backup.db", range(300)
    node = cluster.nodes[0]
    disk = Disk(node, 100)
    with cluster, cluster.client() as client:
        store(node, KIND, keys)
        if has_saved:
            node.ask("SAVE")
        large = cluster.key_in(0, "large")
        client.ask("SET", large, KINDS["large"].noise)  # This entry takes several replies.
        assert not errors_of(client, (("EXPIREAT", key, EXPIRY + key) for key in keys))
        client.ask("DEL", *keys[:10])
        client.ask("SETRANGE", cluster.key_in(0, "padding"), 12 * MB, "x")
        disk.fill(7 * MB)  # This has room for the log entries of a cut, but not for the snapshot.
        assert "Raft log is replayed" in back_up(cluster, path)
        if shards == 1:
            with pytest.raises(HTTPError) as refusal:
                node.open("/backup")
            assert b"quorumctl backup" in refusal.value.read()
        done = cluster.control("export", tmp_path / "live.rdb")
        assert done.returncode == 0, done.stderr
    assert quorumctl(build, "verify", path).returncode == 0
    assert quorumctl(build, "export", tmp_path / "backup.rdb", "--from", path).returncode == 0
    for name in "backup.rdb", "live.rdb":
        with Cluster(build) as target, target.client() as client:
            assert target.control("import", tmp_path / name).returncode == 0
            assert_values(target.running(), KIND, keys[10:], 0)
            assert client.pipeline(("EXPIRETIME", key) for key in keys) == [-2] * 10 + [EXPIRY + key for key in keys[10:]]
            assert client.ask("GET", large) == KINDS["large"].noise


@pytest.mark.long
@pytest.mark.one_topology(1, "a backup of several shards reads only leaders")
def test_a_follower_that_cannot_write_its_log_refuses_snapshots_and_backups(build, tmp_path):
    cluster, path = Cluster(build, 1, 3, OPTIONS), tmp_path / "backup.db"
    follower = cluster.nodes[2]
    disk = Disk(follower, 100)
    with cluster:
        store(cluster.leader(), KIND, range(100))
        follower.ask("SAVE")
        store(cluster.leader(), KIND, range(100, 200))
        disk.fill(0)
        eventually("another node leads", lambda: is_low(follower) and cluster.leader() is not follower)
        store(cluster.leader(), KIND, range(200, 400))
        done = cluster.control("backup", path, "-p", follower.port)
        assert done.returncode == 1 and "use another node" in done.stderr, done.stderr
        assert "use another node" in follower.text("SAVE")
        for step in "FILES", "SAVED-FILES":
            assert "use another node" in follower.text("QUORUM", "BACKUP", step)
        with pytest.raises(HTTPError) as refusal:
            follower.open("/backup")
        assert b"use another node" in refusal.value.read()
        (disk.path / "filler").unlink()
        eventually("the follower saves again", lambda: follower.ask("SAVE"))
