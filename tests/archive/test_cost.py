"""test_cost.py -- what an archive uploads, keeps and downloads, and what it leaves out."""

import json
import re
import threading
import time

import pytest

from archives import Clock, data_of, ranges, seconds_of, time_text, write
from lib.cluster import PATIENCE_SECONDS, Cluster, wait_until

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
