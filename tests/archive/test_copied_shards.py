"""test_copied_shards.py -- a sharded cluster and a copy of its disks take sets in one location."""

import re
import shutil
import signal
import time
from contextlib import contextmanager

import pytest

from archives import time_text
from lib.cluster import Cluster, eventually

pytestmark = [pytest.mark.long, pytest.mark.one_topology(3, "the snapshots of several shards are pinned")]


@contextmanager
def copied_disks(cluster, directory):
    """Runs the nodes on copies meanwhile, as in another network with the same addresses."""
    for node in cluster.nodes:
        node.stop()
    for node in cluster.nodes:
        shutil.copytree(node.data, directory / str(node.port))
    cluster.start(cluster.nodes)
    yield
    for node in cluster.nodes:
        node.stop()
        shutil.rmtree(node.data)
        shutil.move(directory / str(node.port), node.data)
    cluster.start(cluster.nodes)


def set_both(cluster, value):
    eventually("the write succeeds", lambda: cluster.running().ask("MSET", "a", value, "b", value))
    return value


@pytest.mark.parametrize("is_running", [True, False], ids=["running", "restarted"])
def test_the_later_archiver_adds_no_snapshot_to_the_other_history(build, in_directory, is_running):
    archive, states = in_directory, []
    with Cluster(build, 2) as cluster:
        archiver = archive.follow(cluster, "--every", "6s")
        archiver.wait_for_set()
        archive.wait_for(shared := set_both(cluster, b"shared-value"), 2)
        archiver.process.send_signal(signal.SIGSTOP) if is_running else archiver.stop()
        with copied_disks(cluster, archive.directory):
            other = archive.follow(cluster, "--every", "2s")
            for i in range(3):
                archive.wait_for(value := set_both(cluster, b"of-the-copy-%d" % i), 2)
                states.append((value, time_text(time.time())))
                other.wait_for_set(i + 1)
            other.stop()
        before = archive.names()

        set_both(cluster, b"of-the-original")
        if is_running:
            archiver.process.send_signal(signal.SIGCONT)
            archiver.wait_for_log("a copy of this cluster has written")
            for _ in range(15):  # Each further second is a chance to take the set that is due.
                if archiver.log().count("full snapshot") == 2:
                    time.sleep(1)
            archiver.kill()
        else:
            assert archive.follow(cluster, "--every", "2s", "--keep", 1).wait() == 1
    assert [name for name in archive.names() if name not in before and not re.search("/(forks|files)/", name)] == []
    common = re.search(r"two copies of the cluster.*--until (\S+)", archive.verify("--full"))[1]
    assert archive.export("--until", common).count(shared) == 2
    for value, at in states:
        assert archive.export("--until", at).count(value) == 2
