"""test_notes.py -- verify checks the notes on the shards' clocks, on which a restore by time relies."""

import pytest

from archives import Clock
from lib.cluster import Cluster


@pytest.mark.one_topology(3, "the shards have different clocks")
def test_verify_names_damaged_and_missing_notes(build, in_directory, tmp_path):
    archive, cluster = in_directory, Cluster(build, 2)
    clock = Clock(build, tmp_path).drive(cluster.shards[1])
    with cluster:
        archiver = archive.follow(cluster)
        archive.catch_up(cluster)
        clock.set(-60)
        archive.catch_up(cluster)
        archive.catch_up(cluster)
        archiver.stop()
    assert "is sound" in archive.verify()
    of_set, *of_steps = archive.names("/skews/")
    for name in (of_set, of_steps[-1], *archive.names("/sets/")):
        stored = archive.read(name)
        for damaged in (b"x" * len(stored), stored[:-1]):
            archive.write(name, damaged)
            assert name in archive.verify(status=1)
        archive.write(name, stored)
    for name in of_steps:
        archive.write(name, None)
    assert f"skews/ in {archive.location} is missing the note" in archive.verify(status=1)
