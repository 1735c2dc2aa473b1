"""test_drained.py -- the archive while shard 0 has no slots, and is down."""

import re
import time

import pytest

from archives import data_of, ranges, time_text, write
from lib.cluster import eventually, wait_until

pytestmark = [pytest.mark.long, pytest.mark.one_topology(3, "two shards serve without shard 0")]

GAP_SECONDS = 5.5


def drained(cluster, archive, *arguments):
    """Returns an archiver that has caught up, and a key of each of the shards 1 and 2."""
    cluster.move("0-5460", 1)
    archiver = archive.follow(cluster, *arguments)
    archiver.wait_for_set()
    archive.wait_for(write(cluster, shards=(1, 2)), 2)
    return archiver, [cluster.key_in(shard) for shard in (1, 2)]


def now():
    """Returns a time that is later than the mark of the last write."""
    time.sleep(1.2)
    return time_text(time.time())


def set_all(cluster, keys, value):
    eventually("the write succeeds", lambda: cluster.running(1).ask(
        "MSET", *(word for key in keys for word in (key, value))))
    return value


def wait_for_lock(node):
    wait_until("the key is locked", lambda: b"\nquorum_shard_locks 1\n" in node.open("/metrics").read())


def assert_no_gap(archive):
    for output in (archive.verify("--full"), archive.run("times", archive.location)):
        assert len(ranges(output)) == 1 and not re.search("gap|ambiguous|warning|clock", output), output


def test_points_form_while_it_is_down(new_cluster, in_directory):
    archive, cluster = in_directory, new_cluster()
    archiver, keys = drained(cluster, archive, "--every", "4s")
    first = cluster.running()
    first.ask("ACL", "SETUSER", "reader")
    archive.wait_for(set_all(cluster, keys, b"before-the-crash"), 2)
    last_entry = first.info("raft")["raft_applied_index"]
    first.kill()
    states = []
    for i in range(4):
        if i == 2:
            archiver.stop()
            assert not re.search("in no point|gap|no new point", archiver.log())
            archiver = archive.follow(cluster, "-p", cluster.running(1).port, "--every", "4s", "--keep", 9)
        archive.wait_for(value := set_all(cluster, keys, b"while-it-is-down-%d" % i), 2)
        states.append((value, now()))
    wait_until("no lag is left", lambda: cluster.running(1).info("persistence")["archive_lag_ms"] == "0")
    with archive.restored() as (node, output):
        assert [node.ask("GET", key) for key in keys] == [value] * 2 and "warning" not in output
        assert b"reader" in node.ask("ACL", "USERS")

    first.start()
    archiver.wait_for_set()
    archive.wait_for(set_all(cluster, keys, b"after-its-return"), 2)
    archiver.stop()
    assert not re.search("gap|DAMAGED|differs|clock", archiver.log())
    assert_no_gap(archive)
    for value, at in states:
        assert archive.export("--until", at).count(value) == 2
    assert b"while-it-is-down" not in archive.export("--until", f"0:{last_entry}")
    assert archive.data() == data_of(first)


def test_a_transaction_in_doubt_delays_the_points_until_it_returns(new_cluster, in_directory):
    archive, cluster = in_directory, new_cluster()
    archiver, keys = drained(cluster, archive)
    first, other = cluster.running(), cluster.key_in(1, "other")
    with cluster.client(1) as client:
        client.ask("MSET", keys[0], "old-value", keys[1], "old-value")
        archive.wait_for(b"old-value", 2)
        # Shard 0 answers the probe while a lock is outstanding, and then hangs before the decision.
        cluster.running(2).pause()
        client.send("MSET", keys[0], "in-doubt", keys[1], "in-doubt")
        wait_for_lock(cluster.running(1))
        first.ask("PING")
        first.pause()
        cluster.running(2).resume()
        wait_for_lock(cluster.running(2))
        first.kill()
        states, until = [], time.monotonic() + GAP_SECONDS
        while time.monotonic() < until:
            states.append((set_all(cluster, [other], b"meanwhile-%d." % len(states)), now()))
        archiver.wait_for_log("because shard 0 holds it up")
        assert b"meanwhile" not in archive.export()
        first.start()
        archive.wait_for(set_all(cluster, keys, b"after-its-return"), 2)
    archiver.stop()
    assert_no_gap(archive)
    for value, at in states:
        data = archive.export("--until", at)
        assert value in data and 2 in (data.count(b"old-value"), data.count(b"in-doubt"))


def test_no_point_lacks_a_user_that_shard_0_has_not_archived(new_cluster, in_directory):
    archive, cluster = in_directory, new_cluster()
    archiver, keys = drained(cluster, archive)
    archiver.stop()
    first = cluster.running()
    first.ask("ACL", "SETUSER", "reader")
    first.kill()
    archiver = archive.follow(cluster, "-p", cluster.running(1).port)
    value, at = set_all(cluster, keys[:1], b"meanwhile"), now()
    archiver.wait_for_log("because shard 0 holds it up")
    assert value not in archive.export()
    first.start()
    archive.wait_for(set_all(cluster, keys, b"after-its-return"), 2)
    archiver.stop()
    assert_no_gap(archive)
    with archive.restored("--until", at) as (node, _):
        assert node.ask("GET", keys[0]) == value and b"reader" in node.ask("ACL", "USERS")
