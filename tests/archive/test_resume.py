"""test_resume.py -- what a restore does with the downloads of an earlier attempt."""

import os
import stat

import pytest

from archives import DOWNLOADS, Archive, data_of
from lib import s3
from lib.cluster import Cluster, Node

SNAPSHOT = "GET [^?]*shard-00[^?]*/files/"
SAME_ON_SHARDS = pytest.mark.one_topology(1, "the downloads do not depend on the shards")


def fill(archive: Archive, cluster: Cluster) -> None:
    archiver = archive.follow(cluster)
    archiver.wait_for_set()
    archive.catch_up(cluster)
    archiver.stop()


def interrupt(archive: Archive, node: Node) -> None:
    """Fails a restore after it has downloaded the snapshot of shard 0."""
    fault = archive.s3.inject(s3.access_denied, "GET [^?]*/log/", s3.ALWAYS)
    archive.restore_into(node, status=4)
    fault.times = 0
    assert os.listdir(node.data / DOWNLOADS)


def finish(archive: Archive, node: Node, original: Cluster) -> None:
    archive.restore_into(node)
    assert set(os.listdir(node.data)) == {"lock", "raft.db", "state.db"}
    node.cluster.start([node])
    assert data_of(node) == data_of(original.running())


def test_a_failed_restore_continues_without_downloading_again(new_cluster, in_s3, build):
    fill(in_s3, cluster := new_cluster())
    with Cluster(build, 0) as copy:
        [node] = copy.prepare()
        interrupt(in_s3, node)
        in_s3.s3.inject(s3.access_denied, SNAPSHOT, s3.ALWAYS)
        assert "s3:GetObject" in in_s3.refusal(status=4)  # A new directory needs the snapshot.
        finish(in_s3, node, cluster)


@SAME_ON_SHARDS
def test_damaged_and_foreign_downloads_are_not_used(new_cluster, in_s3, in_directory, build):
    fill(in_s3, cluster := new_cluster())
    fill(in_directory, other := new_cluster())
    with Cluster(build, 0) as copy:
        [first], [second] = copy.prepare(), copy.prepare(joins=False)
        interrupt(in_s3, first)
        for path in (first.data / DOWNLOADS).iterdir():
            contents = path.read_bytes()
            path.write_bytes(contents[:-1] + bytes([contents[-1] ^ 1]))
        finish(in_s3, first, cluster)
        interrupt(in_s3, second)
        finish(in_directory, second, other)


@SAME_ON_SHARDS
def test_decrypted_downloads_stay_private(new_cluster, in_s3, build, tmp_path):
    (key := tmp_path / "key").write_text(os.urandom(32).hex())
    in_s3.options = ["--encryption-key", key]
    fill(in_s3, cluster := new_cluster())
    with Cluster(build, 0) as copy:
        [node] = copy.prepare()
        downloads, elsewhere = node.data / DOWNLOADS, tmp_path / "elsewhere"
        node.data.mkdir(0o700, exist_ok=True)
        elsewhere.mkdir()
        downloads.symlink_to(elsewhere)
        interrupt(in_s3, node)
        assert not os.listdir(elsewhere)
        assert stat.S_IMODE(downloads.stat().st_mode) == 0o700
        assert {stat.S_IMODE(path.stat().st_mode) for path in downloads.iterdir()} == {0o600}
        finish(in_s3, node, cluster)
