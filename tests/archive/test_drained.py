"""test_drained.py -- the archive while a shard has no slots, and is down."""

import contextlib
import re
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from archives import data_of, ranges, seconds_of, time_text, write
from lib.cluster import Cluster, eventually, wait_until

pytestmark = [pytest.mark.long, pytest.mark.one_topology(3, "two shards serve without shard 0")]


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


@pytest.mark.parametrize("is_decided", [False, True], ids=["in-doubt", "half-done"])
def test_its_last_transaction_is_whole_or_absent(new_cluster, in_directory, is_decided):
    archive, cluster = in_directory, new_cluster()
    archiver, keys = drained(cluster, archive)
    [first], [second], [third] = cluster.shards
    other = cluster.key_in(1, "other")
    archive.wait_for(set_all(cluster, keys, b"old-value"), 2)
    archiver.stop()
    with first.client() as client:
        second.pause()
        client.send("MSET", keys[0], "new-value", keys[1], "new-value")
        wait_for_lock(third)
        third.ask("PING")  # It has sent its answer by now.
        if is_decided:
            third.kill()
            second.resume()
            wait_until("one share has run", lambda: second.ask("GET", keys[0]) == b"new-value")
        first.kill()
    third.start() if is_decided else second.resume()
    archiver = archive.follow(cluster, "-p", second.port)
    archive.wait_for(set_all(cluster, [other], b"meanwhile"), 1)
    wait_for_lock(third)
    expected = {**archive.data(), **{key.encode(): b"new-value" if is_decided else b"old-value" for key in keys}}
    assert archive.data() == expected
    with Cluster(archive.build, 0) as copy:
        for shard in range(3):
            output = archive.restore_into(*copy.prepare(), "--shard", f"{shard}/3")
        assert "Downloading shard 2 of" in output
        for node in copy.nodes:
            node.start()
        assert eventually("the shards serve", lambda: data_of(copy.running())) == expected

    first.start()
    archive.wait_for(set_all(cluster, keys, b"after-its-return"), 2)
    archiver.stop()
    assert archive.data() == data_of(first)


def test_points_that_need_its_last_entries_form_when_it_returns(new_cluster, in_directory):
    archive, cluster = in_directory, new_cluster()
    archiver, keys = drained(cluster, archive)
    archiver.stop()
    first = cluster.running()
    first.ask("ACL", "SETUSER", "reader")
    first.kill()
    archiver = archive.follow(cluster, "-p", cluster.running(1).port)
    value, at = set_all(cluster, keys[:1], b"meanwhile"), now()
    archiver.wait_for_log("because shard 0 holds it up")
    set_all(cluster, keys[1:], b"later")
    [(_, end)] = ranges(archive.run("times", archive.location))
    wait_until("a time just after the newest point gets a warning", lambda: "lacks later writes" in archive.verify(
        "--until", time_text(seconds_of(end) + 1)))
    assert value not in archive.export()
    first.start()
    archive.wait_for(set_all(cluster, keys, b"after-its-return"), 2)
    archiver.stop()
    assert_no_gap(archive)
    with archive.restored("--until", at) as (node, _):
        assert node.ask("GET", keys[0]) == value and b"reader" in node.ask("ACL", "USERS")


def test_points_form_after_its_crash_under_load(new_cluster, in_directory):
    archive, cluster = in_directory, new_cluster()
    archiver, _ = drained(cluster, archive)
    accounts = [[cluster.key_in(shard, f"account-{i}") for shard in (1, 2)] for i in range(8)]
    other, is_done = cluster.key_in(1, "other"), threading.Event()
    acknowledged = [0] * len(accounts)

    def transfer(i):
        with cluster.client(1 + i % 2) as client:
            while not is_done.is_set():
                reply = client.pipeline([["MULTI"], ["DECR", accounts[i][0]], ["INCR", accounts[i][1]], ["EXEC"]])[-1]
                if not isinstance(reply, list):
                    break
                acknowledged[i] = reply[1]
    with ThreadPoolExecutor(len(accounts)) as pool:
        tellers = [pool.submit(transfer, i) for i in range(len(accounts))]
        try:
            wait_until("transfers are running", lambda: min(acknowledged) > 50)
            cluster.running().kill()
        finally:
            is_done.set()
    for teller in tellers:
        teller.result()
    archive.wait_for(set_all(cluster, [other], b"meanwhile"), 1)
    archiver.stop()
    data = archive.data()
    for (source, target), count in zip(accounts, acknowledged):
        assert -int(data[source.encode()]) == int(data[target.encode()]) >= count
    assert_no_gap(archive)


@contextlib.contextmanager
def hung_disk(node):
    (fault := node.cluster.directory / f"faults-{node.pid}").write_text("HANG")
    yield
    fault.unlink()


@contextlib.contextmanager
def closed_port(node):
    """Only the other shards reach the node meanwhile."""
    with node.client() as client:
        client("CONFIG", "SET", "maxclients", 1)
        client("CLIENT", "KILL", "TYPE", "normal")
        yield
        client("CONFIG", "SET", "maxclients", 1000)


@pytest.mark.parametrize("shard", [0, 2])
@pytest.mark.parametrize("fault", [hung_disk, closed_port])
def test_points_form_while_it_runs_but_gives_no_log(build, in_directory, fault, shard):
    archive, cluster = in_directory, Cluster(build, 3, [1, 1, 1])
    [sick] = cluster.shards[shard]
    sick.environment = {"LD_PRELOAD": str(build / "disk_faults_preload.so"),
                        "DISK_FAULTS": str(cluster.directory / "faults-")}
    with cluster:
        cluster.move("10922-16383" if shard else "0-5460", 1)
        archiver = archive.follow(cluster, "-p", cluster.running(1).port, "--every", "4s", "--keep", 9)
        archiver.wait_for_set()
        keys, states = [cluster.key_in(1)], []
        archive.wait_for(set_all(cluster, keys, b"before"), 1)
        with fault(sick):
            for i in range(3):
                archive.wait_for(value := set_all(cluster, keys, b"meanwhile-%d" % i), 1)
                states.append((value, now()))
            if shard != 0:
                archiver.wait_for_set(archiver.log().count("is complete") + 1)
        eventually("it takes slots", lambda: cluster.move("0-100", shard) or True)
        archiver.wait_for_set(archiver.log().count("is complete") + 2)
        archive.wait_for(set_all(cluster, keys, b"after"), 1)
        archiver.stop()
        assert_no_gap(archive)
        for value, at in states:
            assert value in archive.export("--until", at)
        assert archive.data() == data_of(sick)


def test_a_script_that_was_loaded_meanwhile_is_restored(new_cluster, in_directory):
    archive, cluster = in_directory, new_cluster()
    archiver, keys = drained(cluster, archive)
    cluster.running().kill()
    digests = [eventually("the script is loaded", lambda: cluster.running(shard).ask("SCRIPT", "LOAD", text))
               for shard, text in ((1, "return 1"), (2, "return 1"), (2, "return 2"))]
    archive.wait_for(set_all(cluster, keys[:1], b"meanwhile"), 1)
    archiver.stop()
    with archive.restored() as (node, _):
        assert node.ask("SCRIPT", "EXISTS", *digests) == [1, 1, 1]
    with Cluster(archive.build, 0) as copy:
        for shard in range(3):
            archive.restore_into(*copy.prepare(), "--shard", f"{shard}/3")
        for node in copy.nodes:
            node.start()
        for node in copy.nodes:
            assert eventually("the shards serve", lambda: node.ask("EVALSHA", digests[2], 0)) == 2


def test_it_loses_its_majority_and_is_replaced(build, in_directory):
    archive = in_directory
    with Cluster(build, 3, [3, 1, 1]) as cluster:
        archiver, keys = drained(cluster, archive)
        leader, survivor = cluster.leader(0), cluster.running(1)
        hung, lost = (node for node in cluster.shards[0] if node is not leader)
        hung.pause()
        lost.kill()
        time.sleep(1)  # The leader has no majority, and still answers the archiver.
        archive.wait_for(set_all(cluster, keys[:1], b"without-a-majority"), 1)
        hung.kill()
        leader.kill()
        archive.wait_for(set_all(cluster, keys, b"without-any-node"), 2)
        archiver.stop()
        assert_no_gap(archive)
        [new] = cluster.start_replacement(survivor)
        archive.run("shard", "replace", 0, "--with", f"127.0.0.1:{new.port}", "--from", archive.location,
                    "-p", survivor.port, "--yes")
        assert eventually("the new shard serves", lambda: data_of(new)) == archive.data()


def test_points_form_after_another_shard_is_replaced(new_cluster, in_directory):
    archive, cluster = in_directory, new_cluster()
    cluster.move("10922-16383", 1)
    archiver, first, key = archive.follow(cluster), cluster.running(), cluster.key_in(0)
    archiver.wait_for_set()
    archive.wait_for(write(cluster, shards=(0, 1)), 2)
    for shard in (2, 1):
        cluster.running(shard).kill()
    [new] = cluster.start_replacement(first)
    eventually("the shard is replaced", lambda: cluster.control(
        "shard", "replace", 1, "--with", f"127.0.0.1:{new.port}", "--from", archive.location, "--exclude", 2,
        "--yes").returncode == 0)
    first.ask("SET", key, "after-the-replacement")
    archive.wait_for(b"after-the-replacement", 1)
