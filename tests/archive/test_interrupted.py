"""test_interrupted.py -- a batch of deletions may stop after any subset of its objects."""

import pytest

from archives import Clock, ranges, settle_sets, write
from lib import s3
from lib.cluster import Cluster, wait_until

SUBSETS = slice(0, None, 2), slice(1, None, 2), slice(2, None)


def objects_of(archive):
    return {name: archive.read(name) for name in archive.names()}


def leave(archive, objects, names):
    """Of these objects, the archive then has only the named ones."""
    for name in objects.keys() & archive.names():
        archive.write(name, None)
    for name in names:
        archive.write(name, objects[name])


def deleted_of(archive, objects):
    return {name: objects[name] for name in sorted(objects.keys() - archive.names())}


def listed_times(archive):
    listed = ranges(archive.run("times", archive.location))
    assert listed == ranges(archive.verify())
    return listed


@pytest.mark.long
def test_an_interrupted_merge_changes_nothing_for_any_reader(build, shards, in_directory, tmp_path):
    archive, clock = in_directory, Clock(build, tmp_path)
    cluster = Cluster(build, shards, 1)
    clock.drive(cluster.nodes)
    with cluster:
        archiver = archive.follow(cluster)
        states = [(archive.catch_up(cluster), clock.now()) for _ in range(4)]
        archive.catch_up(cluster)
        archiver.stop()
        before = objects_of(archive)
        clock.set(3600)
        write(cluster)
        archiver = archive.follow(cluster)
        wait_until("the last shard's log is merged", lambda: any(
            f"shard-0{shards - 1}" in name for name in deleted_of(archive, before)))
        archiver.stop()
        parts = deleted_of(archive, before)
        assert any("/points/" in name for name in parts)
        expected = listed_times(archive), archive.run("log", archive.location)
        for subset in SUBSETS:
            leave(archive, parts, list(parts)[subset])
            assert (listed_times(archive), archive.run("log", archive.location)) == expected
            for value, at in states:
                assert archive.export("--until", at).count(value) == 3

        archiver = archive.follow(cluster)
        archive.catch_up(cluster)
        wait_until("the merge is finished", lambda: not parts.keys() & archive.names())
        archiver.stop()
        assert "DAMAGED" not in archiver.log()


@pytest.mark.one_topology(1, "each shard expires alike")
def test_an_interrupted_retention_leaves_a_sound_archive(new_cluster, in_s3):
    archive, cluster = in_s3, new_cluster()
    archiver = archive.follow(cluster, "--every", "1s")
    while len(archive.names("/sets/")) < 4:
        archive.catch_up(cluster)
    value = archive.catch_up(cluster)
    archiver.stop()
    settle_sets(archive, cluster)

    def expire(message):
        archiver = archive.follow(cluster, "--keep", 1)
        archiver.wait_for_log(message)
        archiver.stop()
        assert "DAMAGED" not in archiver.log()

    original = objects_of(archive)
    # Only retention's first request succeeds. The later ones may each have deleted any of their objects.
    fault = archive.s3.inject(s3.access_denied, r"POST .*\?delete|DELETE ", s3.ALWAYS, skip=2)  # One is for the write test.
    expire("old objects are kept for now")
    fault.times = 0
    before = objects_of(archive)
    expire("deleted the archive before")
    expired, expected = deleted_of(archive, before), listed_times(archive)
    notes = [name for name in expired if "/expiring/" in name]
    for subset in SUBSETS[:2]:
        leave(archive, expired, list(expired)[subset] + notes)
        assert listed_times(archive) == expected
        assert archive.export("--until", expected[0][0]) and archive.export().count(value) == 3
    expire("deleted the archive before")
    assert not expired.keys() & archive.names()

    # A suspended archiver may upload any of the expired objects late.
    expected = listed_times(archive)
    late = deleted_of(archive, original)
    leave(archive, late, [name for name in late if "/sets/" in name] + list(late)[::2])
    assert listed_times(archive) == expected
    leave(archive, late, [])

    for name in archive.names("/kept/"):
        archive.write(name, None)
    leave(archive, expired, [name for name in expired if "/points/" in name])
    assert "is missing its oldest set" in archive.verify(status=1)
