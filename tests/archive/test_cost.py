"""test_cost.py -- what an archive uploads, keeps and downloads, and what it leaves out."""

import json
import re
import time

import pytest

from archives import WRITERS, Clock, data_of, ranges, release_0_4, time_text, write
from lib import s3
from lib.cluster import Cluster, wait_until

SAME_ON_SHARDS = pytest.mark.one_topology(1, "each shard is archived alike")


def wait_for_point(archive, cluster, shard):
    """Writes to one shard only, and waits for a point with that value."""
    archive.wait_for(value := write(cluster, "busy", [shard]), 1)
    return value


@pytest.mark.one_topology(3, "one shard is busy beside idle ones")
def test_idle_shards_upload_nothing_and_are_restored(new_cluster, in_directory):
    archive, cluster = in_directory, new_cluster()
    archiver = archive.follow(cluster)
    archive.catch_up(cluster)
    early = wait_for_point(archive, cluster, 1)

    def idle_objects():
        return archive.names("shard-00") + archive.names("shard-02")

    def is_left_out():
        """A slow machine can hold up a point, which causes an upload."""
        names = idle_objects()
        wait_for_point(archive, cluster, 1)
        return idle_objects() == names
    wait_until("a point forms without an upload of the idle shards", is_left_out)
    since = time_text(time.time())
    value = wait_for_point(archive, cluster, 1)
    until, expected = time_text(time.time()), data_of(cluster.running())
    archiver.kill()
    assert archive.data() == expected and "is sound" in (verified := archive.verify("--full"))
    assert ranges(archive.run("times", archive.location)) == ranges(verified)

    archiver = archive.follow(cluster)
    late = archive.catch_up(cluster)
    assert archive.export("--until", until).count(value) == 1 and late not in archive.export("--until", until)
    assert "DAMAGED" not in archiver.log() and len(ranges(archive.verify())) >= 1

    printed = archive.run("log", archive.location, "--since", since, "--until", until).encode()
    assert value in printed and early not in printed and late not in printed
    assert "take times" in archive.run("log", archive.location, "--since", until, "--until", since, status=2)


@pytest.mark.long
@SAME_ON_SHARDS
def test_the_interval_spaces_the_uploads_and_a_signal_loses_nothing(new_cluster, in_directory):
    archive, cluster = in_directory, new_cluster()
    archiver = archive.follow(cluster, "--upload-every", "10m")
    archiver.wait_for_set()
    time.sleep(2)  # Uploads are prompt for a moment after a snapshot.
    before = len(archive.names("/log/"))
    for _ in range(8):
        write(cluster)
        time.sleep(1)
    assert len(archive.names("/log/")) <= before + 2 and "waited for a point" not in archiver.log()
    archiver.stop()
    if "in no point yet" not in archiver.log():  # The machine may be too slow for the deadline.
        assert archive.data() == data_of(cluster.running())
    assert "at most 10m" in archive.run("backup", "--to", archive.location, "--follow", "--upload-every", "11m",
                                        status=2)


@SAME_ON_SHARDS
def test_objects_are_compressed_and_retention_erases(new_cluster, in_directory):
    archive, cluster = in_directory, new_cluster()
    node = cluster.running()
    values = {f"user:{i}": json.dumps({"id": i, "name": f"customer {i}", "plan": "basic"}) for i in range(5000)}
    node.ask("MSET", *(word for item in values.items() for word in item), "old", "in a state file")
    archiver = archive.follow(cluster)
    archiver.wait_for_set()
    assert 0 < sum(len(archive.read(name)) for name in archive.names("/files/")) < sum(map(len, values.values())) / 2
    archiver.kill()

    # The first segment of the next archiver then reaches beyond its first snapshot, or ends there.
    node.ask("SET", "new", "in the log")
    node.ask("DEL", "old", "new")
    assert archive.holders(b"in a state file")
    archiver = archive.follow(cluster, "--every", "1s", "--keep", 1)
    archiver.wait_for_log("deleted the archive before")
    archiver.stop()
    assert not archive.holders(b"in a state file") and not archive.holders(b"in the log")
    assert archive.data() == data_of(node) and "may contain deleted values" not in archiver.log()


@SAME_ON_SHARDS
def test_uploaded_backups_are_compressed(new_cluster, in_s3):
    node, size = new_cluster().running(), 9 << 20  # above the limit of other objects
    node.ask("SET", "numbers", b"".join(b"%9d" % (i // 100) for i in range(size // 9)))
    in_s3.run("backup", "--to", in_s3.location, "-p", node.port)
    [name] = in_s3.names("/backups/")
    assert len(in_s3.read(name)) < size / 10 and in_s3.data() == data_of(node)


@pytest.mark.parametrize("is_first_set", [False, pytest.param(True, marks=pytest.mark.long)])
def test_no_object_has_a_value_that_the_oldest_point_has_lost(new_cluster, in_directory, is_first_set):
    archive, cluster = in_directory, new_cluster()
    keys = [cluster.key_in(shard, "overwritten") for shard in range(3)]
    archiver = archive.follow(cluster, "--every", "1h" if is_first_set else "2s", "--keep", 1)
    with cluster.running().client() as client:
        count = 0
        while ("is complete" if is_first_set else "deleted the archive before") not in archiver.log():
            assert (count := count + 1) < 100_000, archiver.log()
            for shard, key in enumerate(keys):
                client.ask("SET", key, f"<{shard}:{count}>")
    archive.catch_up(cluster)
    wait_until("retention has finished", lambda: len(archive.names("/sets/")) == 1 and not archive.names("/expiring/"))
    archiver.stop()
    # The oldest time may select a few more writes of the same millisecond.
    index = min(int(name.rpartition("/")[2].split("-")[0]) for name in archive.names("/snapshots/") if "shard-00" in name)
    oldest = archive.export("--until", f"0:{index}")
    assert archive.export("--until", ranges(archive.verify("--full"))[0][0])
    objects = b"".join(archive.contents(name) for name in archive.names("shard-"))
    for shard in range(3):
        [kept] = re.findall(value := rb"<%d:(\d+)>" % shard, oldest)
        assert min(map(int, re.findall(value, objects))) == int(kept)


@pytest.mark.long
@pytest.mark.one_topology(1, "it adds the shard itself")
def test_a_shard_without_slots_that_is_down_causes_no_gap(new_cluster, in_directory):
    archive, cluster = in_directory, new_cluster()
    archiver = archive.follow(cluster, "--every", "3s", "--keep", 1)
    archiver.wait_for_set()
    [empty] = cluster.add_shard(1)
    archiver.wait_for_log("shard 1: full snapshot")
    empty.kill()
    value = wait_for_point(archive, cluster, 0)
    archiver.wait_for_log("deleted the archive before", archiver.log().count("deleted the archive before") + 2)
    assert value in archive.data().values()

    # Retention has deleted the shard's snapshot meanwhile.
    empty.start()
    cluster.move("0-8191", 1)
    wait_until("a later set is complete", lambda: archive.names("shard-01"))
    archiver.wait_for_set(archiver.log().count("is complete") + 2)
    archiver.stop()
    assert archive.data() == data_of(cluster.running()) and "DAMAGED" not in archiver.log()


@pytest.mark.long
@pytest.mark.parametrize("may_delete", [True, False], ids=["merged", "deletions-refused"])
@WRITERS
def test_old_objects_are_merged_without_changing_any_point(build, shards, in_s3, tmp_path, is_old, may_delete):
    archive, clock = in_s3, Clock(build, tmp_path)
    cluster = Cluster(build, shards, 1)
    clock.drive(cluster.nodes)
    with cluster:
        archiver = archive.follow(cluster, build=release_0_4() if is_old else build)
        archiver.wait_for_set()
        states = []
        for _ in range(4):
            value = write(cluster)
            wait_until("the write is archived", lambda: all(
                node.info("persistence")["archive_lag_ms"] == "0" for node in cluster.nodes))
            states.append((value, clock.now()))
        archive.catch_up(cluster)
        archiver.stop()
        before = {*archive.names("/log/"), *archive.names("/points/")}
        clock.set(3600)
        write(cluster)
        if not may_delete:
            archive.s3.inject(s3.access_denied, r"POST .*\?delete|DELETE ", s3.ALWAYS)
        for _ in range(1 if may_delete else 2):
            archiver = archive.follow(cluster)
            archive.catch_up(cluster)
            if may_delete:
                wait_until("they are merged", lambda: len(before & set(archive.names())) <= 2 * (shards + 1))
            else:
                archiver.wait_for_log("small objects are not merged")
            archiver.stop()
            assert "DAMAGED" not in archiver.log()
    assert may_delete or before <= set(archive.names())
    assert ranges(archive.run("times", archive.location)) == ranges(archive.verify("--full"))
    for value, at in states:
        assert archive.export("--until", at).count(value) == 3
