"""test_archiver.py -- quorumctl backup --follow under crashes, outages and changes of the cluster."""

import os
import re
import shutil
import signal
import time

import pytest

from archives import Clock, data_of, ranges, release_0_4, seconds_of, settle_sets, time_text, write
from lib import s3
from lib.cluster import Cluster, eventually, quorumctl, wait_until

MB = 1 << 20
# Log files of 256 KB, and little of the log in memory.
SMALL = ["--wal-max-bytes=64kb", "--snapshot-log-bytes=256kb", "--log-memory-bytes=64kb"]
SAME_ON_SHARDS = pytest.mark.one_topology(1, "each shard is archived alike")
NEEDS_SHARDS = pytest.mark.one_topology(3, "one shard fails while others serve")


def assert_is_whole(archive, cluster, *arguments):
    """The newest point has the cluster's data, and all times before it can be restored."""
    archive.catch_up(cluster, *arguments)
    assert archive.data(*arguments) == data_of(cluster.running())
    output = archive.verify(*arguments)
    assert "lost" not in output
    return output


def has_no_lag(cluster):
    return all(node.info("persistence")["archive_lag_ms"] == "0" for node in cluster.nodes)


def group_of(node):
    return node.info("raft")["raft_cluster_id"]


def test_an_idle_cluster_causes_no_uploads_and_a_signal_loses_nothing(new_cluster, archive):
    cluster = new_cluster()
    archiver = archive.follow(cluster)
    archive.catch_up(cluster)
    last = [archive.names(), time.monotonic()]

    def is_quiet():
        """A report is logged every two seconds at most, and would be uploaded a second later."""
        if (names := archive.names()) != last[0] or not has_no_lag(cluster):
            last[:] = names, time.monotonic()
        return time.monotonic() > last[1] + 3.5
    wait_until("the uploads end", is_quiet)

    write(cluster)
    archiver.stop()
    if "in no point yet" not in archiver.log():  # The machine may be too slow for the deadline.
        assert archive.data() == data_of(cluster.running())
    write(cluster)
    wait_until("the nodes report the lag", lambda: not has_no_lag(cluster))
    assert cluster.control("backup", "--forget").returncode == 0
    wait_until("the archive is forgotten", lambda: all(
        node.info("persistence")["archives"] == "0" for node in cluster.nodes))


def test_points_outlast_a_crash_and_an_outage(new_cluster, in_s3):
    cluster = new_cluster(options=SMALL)
    archiver = in_s3.follow(cluster)
    in_s3.catch_up(cluster)
    snapshots = in_s3.names("/snapshots/")

    # The marks are uploaded, but their points are not.
    failure = in_s3.s3.inject(s3.stall, "PUT .*/points/", s3.ALWAYS)
    value = write(cluster, "unpublished")
    wait_until("a point is held up", lambda: failure.hits)
    archiver.kill()
    failure.times = 0
    # The nodes keep more than their logs would hold.
    for shard in range(3):
        for _ in range(30):
            cluster.running().ask("SET", cluster.key_in(shard, "large"), os.urandom(20000))
    killed = time.time()

    archiver = in_s3.follow(cluster)
    archiver.wait_for_log("continuing after")
    in_s3.catch_up(cluster)
    in_s3.s3.is_down = True
    write(cluster, "outage")
    archiver.wait_for_log("keeps trying")
    in_s3.s3.is_down = False
    archiver.wait_for_log("can be written again")
    # Until then, a request may have only the last of its retries left.
    in_s3.catch_up(cluster)
    reports = re.findall("keeps trying|can be written again", archiver.log())
    assert all(one != following for one, following in zip(reports, reports[1:]))

    in_s3.s3.fail_randomly(0.1)
    write(cluster, "unreliable")
    output = assert_is_whole(in_s3, cluster)
    assert archiver.log().count("keeps trying") == reports.count("keeps trying")
    assert in_s3.names("/snapshots/") == snapshots
    assert seconds_of(ranges(output)[0][0]) < killed
    assert value in in_s3.data("--until", time_text(killed)).values()


def test_a_standby_takes_over_and_both_may_write(new_cluster, archive):
    cluster = new_cluster()
    first = archive.follow(cluster)
    first.wait_for_set()
    second = archive.follow(cluster)
    second.wait_for_log("on standby")
    first.process.send_signal(signal.SIGSTOP)
    write(cluster, "meanwhile")
    second.wait_for_log("archiving cluster")
    archive.catch_up(cluster)
    write(cluster, "overlap")
    first.process.send_signal(signal.SIGCONT)
    wait_until("one of them yields", lambda: (first.log() + second.log()).count("on standby") > 1)
    assert_is_whole(archive, cluster)


def test_a_suspended_archiver_continues_after_the_points_of_its_standby(new_cluster, in_directory):
    archive, cluster = in_directory, new_cluster()
    first = archive.follow(cluster)
    first.wait_for_set()
    first.process.send_signal(signal.SIGSTOP)
    second = archive.follow(cluster)
    archive.catch_up(cluster)
    second.stop()
    first.process.send_signal(signal.SIGCONT)
    write(cluster, "afterwards")
    first.wait_for_log("discards its own")
    first.wait_for_log("continuing after the point")
    assert_is_whole(archive, cluster)


def test_it_follows_leaders_and_members(new_cluster, archive):
    cluster = new_cluster(nodes=[3, 1, 1])
    named = cluster.leader()
    archiver = archive.follow(cluster, "-p", named.port)
    archive.catch_up(cluster)
    named.kill()
    archive.catch_up(cluster)
    [member] = cluster.start([cluster.prepare_member()])
    eventually("the new member leads", lambda: cluster.control("transfer", member.name).returncode == 0)
    assert_is_whole(archive, cluster)
    assert archiver.log().count("full snapshot") == len(cluster.shards)


@pytest.mark.one_topology(1, "it adds the shards itself")
def test_shards_come_and_go(new_cluster, in_directory):
    archive, cluster = in_directory, new_cluster()
    archiver = archive.follow(cluster)
    cluster.running().ask("MSET", "a", 1, "b", 2, "c", 3)
    archive.catch_up(cluster)
    unsharded = time_text(time.time()), data_of(cluster.running())
    cluster.add_shard()
    cluster.move("8192-16383", 1)
    assert_is_whole(archive, cluster)
    assert archive.data("--until", unsharded[0]) == unsharded[1]

    assert cluster.control("shard", "drain", 1, "--yes").returncode == 0
    eventually("the shard is removed", lambda: cluster.control("shard", "remove", 1).returncode == 0)
    [removed] = cluster.shards.pop()
    removed.kill()
    shutil.rmtree(removed.data)
    assert_is_whole(archive, cluster)
    cluster.add_shard()  # It gets the number 1 again.
    cluster.move("0-8191", 1)
    assert_is_whole(archive, cluster)
    assert archiver.log().count("shard 1: full snapshot") == 2


@pytest.mark.one_topology(1, "it adds the shard itself")
def test_a_shard_below_level_5_is_named(new_cluster, in_directory):
    archive, cluster = in_directory, new_cluster()
    running = archive.follow(cluster)
    running.wait_for_set()
    [held] = cluster.add_shard(1, "--max-feature-level=4")
    message = "cannot archive shard 1.*feature level 5.*max-feature-level"

    def is_refused():
        """An archiver starts in spite of a shard that is too slow to answer."""
        other = archive.follow(cluster)
        wait_until("it ends or starts", lambda: other.process.poll() is not None or re.search(
            "on standby|archiving cluster", other.log()))
        other.kill()
        return other.wait() == 1 and re.search(message, other.log())
    wait_until("an archiver refuses to start", is_refused)
    wait_until("the running archiver warns", lambda: re.search(message, running.log()))
    held.ask("CONFIG", "SET", "max-feature-level", 0)
    running.wait_for_log("shard 1 is being archived again")
    archive.wait_for(write(cluster, shards=[0]), 1)


@NEEDS_SHARDS
def test_the_log_of_a_shard_without_a_leader_comes_from_a_follower(new_cluster, archive):
    cluster = new_cluster(nodes=[1, 2, 1])
    archiver = archive.follow(cluster)
    archiver.wait_for_set()
    archiver.stop()
    value, leader = write(cluster, shards=[1]), cluster.leader(1)
    index = int(leader.info("raft")["raft_commit_index"])
    wait_until("both nodes have applied the write", lambda: all(
        int(node.info("raft")["raft_applied_index"]) >= index for node in cluster.shards[1]))
    leader.kill()
    archive.follow(cluster)
    wait_until("the write is archived", lambda: archive.holders(value, "/log/"))


@NEEDS_SHARDS
def test_no_connection_to_a_former_leader_stays_open(new_cluster, archive):
    """While shard 0 is down, the archiver tries the node that -p names before the leader."""
    cluster = new_cluster(nodes=[1, 2, 1])
    former = cluster.leader(1)
    [successor] = [node for node in cluster.shards[1] if node is not former]
    archive.follow(cluster, "-p", former.port).wait_for_set()
    cluster.leader(0).kill()
    eventually("the other node leads",
               lambda: cluster.control("transfer", successor.name, "-p", former.port).returncode == 0)

    def has_archiver(node):
        return int(node.info("clients")["connected_clients"]) > 1
    wait_until("the archiver uses only the new leader", lambda: has_archiver(successor) and not has_archiver(former))


@NEEDS_SHARDS
def test_a_shard_that_is_down_leaves_a_gap(new_cluster, archive):
    cluster = new_cluster()
    archiver = archive.follow(cluster)
    archive.catch_up(cluster)
    key, later_key, first = cluster.key_in(1, "meanwhile"), cluster.key_in(1, "later"), cluster.running()
    archiver.kill()
    first.kill()
    archiver = archive.follow(cluster, "-p", cluster.running(1).port)
    archiver.wait_for_log("archiving cluster")
    value = os.urandom(16)
    cluster.running(1).ask("SET", key, value)
    changed = time.time()

    def wait_for_upload(written):
        wait_until("the other logs are archived", lambda: any(
            written in archive.contents(name) for name in archive.names("shard-01") if "/log/" in name))
    wait_for_upload(value)
    archiver.wait_for_log("cannot archive shard 0")
    time.sleep(max(0.0, changed + 5.5 - time.time()))  # A shorter wait for a point is no gap.
    cluster.running(1).ask("SET", later_key, later := os.urandom(16))
    wait_for_upload(later)
    archiver.wait_for_log("because shard 0 holds it up")
    exported = archive.run("export", archive.directory / "old.rdb", "--from", archive.location)
    with archive.restored() as (_, restored):
        for output in (restored, exported, archive.verify(),
                       archive.refusal("--until", time_text(time.time()), status=4)):
            assert re.search(r"shard 1 reaches \d+ s further. The logs? of (the )?shards? 0.*shard replace", output)
    first.start()
    archiver.wait_for_log("the archive has a gap")
    [(begin, end)] = ranges(output := assert_is_whole(archive, cluster), "gap")
    assert "lacks later writes" not in output
    assert seconds_of(begin) <= changed + 0.5 < changed + 5 < seconds_of(end)
    refusal = archive.refusal("--until", time_text(changed + 3), status=4)
    before, after = re.findall(r"--until (\S+Z)", refusal)
    assert value not in archive.data("--until", before).values()
    assert value in archive.data("--until", after).values()


@NEEDS_SHARDS
@pytest.mark.long
def test_a_long_script_that_holds_up_the_points_is_logged(new_cluster, archive):
    cluster = new_cluster(options=["--busy-reply-threshold=200"])
    archiver = archive.follow(cluster)
    archiver.wait_for_set()
    node, keys = cluster.running(2), [cluster.key_in(shard) for shard in range(3)]
    with node.client() as client:
        client.send("EVAL", "redis.call('set', KEYS[1], 'undone') while true do end", 1, keys[2])
        wait_until("the script runs", lambda: node.text("PING").startswith("BUSY"))
        cluster.running(0).ask("SET", keys[0], 1)
        archiver.wait_for_log("because shard 2 holds it up")
        node.ask("SCRIPT", "KILL")
    archiver.wait_for_log("points form again")
    archive.catch_up(cluster)
    data = archive.data()
    assert keys[0].encode() in data and keys[2].encode() not in data


@NEEDS_SHARDS
def test_recovered_shards_get_new_snapshots(new_cluster, archive):
    cluster = new_cluster()
    archiver = archive.follow(cluster)
    archive.catch_up(cluster)

    def recover(node):
        node.kill()
        assert cluster.control("recover", node.data, "--yes", "--force").returncode == 0
        node.start()
        cluster.settle()

    recover(cluster.running(1))
    archiver.wait_for_log("shard 1 is now the Raft group")
    assert_is_whole(archive, cluster)
    old, old_data = group_of(cluster.running()), data_of(cluster.running())
    recover(cluster.running())
    new = group_of(cluster.running())
    archiver.wait_for_log(f"cluster {old} has become cluster {new}")
    assert_is_whole(archive, cluster, "--cluster", new)
    refusal = archive.refusal(status=4)
    assert f"--cluster {old}" in refusal and f"--cluster {new}" in refusal
    assert archive.data("--cluster", old[:8]) == old_data


def test_lost_log_is_reported_as_a_gap(new_cluster, archive):
    cluster = new_cluster(options=SMALL)
    archiver = archive.follow(cluster)
    archive.catch_up(cluster)
    archiver.stop()
    before, node = data_of(cluster.running()), cluster.running(2)
    index = node.info("raft")["raft_commit_index"]
    assert cluster.control("backup", "--forget").returncode == 0

    def is_lost():
        node.ask("SET", cluster.key_in(2, "large"), os.urandom(100000))
        return node.text("QUORUM", "BACKUP", "LOG", int(index) + 1).startswith("NOLOG")
    wait_until("the node has dropped its log", is_lost)
    inside = time_text(time.time())
    archiver = archive.follow(cluster)
    archiver.wait_for_log("gap in the archive")
    archive.catch_up(cluster)
    assert archive.data() == data_of(cluster.running())
    output = archive.verify("--full")
    [(begin, _)] = ranges(output, "gap")
    assert "were lost before they were archived" in output and len(ranges(output)) == 2
    assert "is in a gap" in archive.refusal("--until", inside, status=4)
    assert archive.data("--until", time_text(seconds_of(begin))) == before


@SAME_ON_SHARDS
def test_a_rolled_back_cluster_is_not_mixed_in(new_cluster, in_directory):
    archive, cluster = in_directory, new_cluster()
    node = cluster.running()
    node.stop()
    image = shutil.copytree(node.data, cluster.directory / "image")
    node.start()
    node.wait_ready()
    archiver = archive.follow(cluster)
    archive.catch_up(cluster)
    archiver.stop()
    names, index = archive.names(), int(node.info("raft")["raft_commit_index"])
    node.stop()
    shutil.rmtree(node.data)
    image.rename(node.data)
    node.start()
    for _ in range(index):
        write(cluster, shards=[0])
    archiver = archive.follow(cluster)
    assert archiver.wait() == 1 and "was rolled back, or is a copy" in archiver.log()
    assert sorted({*archive.names()} - {*archive.names("/forks/")}) == names
    assert re.search("two copies of the cluster.*no shared entry is known", archive.verify())


@SAME_ON_SHARDS
def test_large_entries_need_little_memory_and_much_log_gets_a_snapshot(new_cluster, in_directory):
    archive, cluster = in_directory, new_cluster()
    node = cluster.running()
    node.ask("SET", "base", os.urandom(MB))
    archiver = archive.follow(cluster)
    archiver.wait_for_set()
    idle_bytes = archiver.peak_bytes()
    node.ask("SET", "large", os.urandom(MB) * 70)
    node.ask("SET", "large", node.ask("GETRANGE", "large", 60 * MB, 62 * MB))
    archiver.wait_for_log("incremental snapshot")
    assert_is_whole(archive, cluster)
    assert archiver.peak_bytes() - idle_bytes < 40 * MB or "asan" in str(cluster.build)
    archiver.kill()
    archive.write(archive.names("/snapshots/")[-1], None)  # The restore then replays the entry.
    with archive.restored() as (restored, output):
        assert restored.ask("GET", "large") == node.ask("GET", "large")
        assert "is missing the snapshot" in output and "trying the older snapshot" in output
    assert len(archive.names("/sets/")) == 1


def test_retention(new_cluster, in_s3):
    archive, cluster = in_s3, new_cluster()
    archiver = archive.follow(cluster, "--every", "1s")
    archiver.wait_for_set()
    write(cluster)
    archiver.wait_for_set(3)
    archiver.stop()
    newest_set = settle_sets(archive, cluster)

    # An older set stands in for a damaged one.
    sound = ranges(archive.verify())
    expected = archive.data()
    files = {name: archive.read(name) for name in archive.names("/files/") if newest_set in name}
    for name, contents in files.items():
        archive.write(name, contents[:-1])
    assert "does not match the hash" in (output := archive.verify(status=1)) and ranges(output) == sound
    with archive.restored() as (restored, output):
        assert data_of(restored) == expected
        assert any(name in output for name in files) and "trying the older snapshot" in output
    for name, contents in files.items():
        archive.write(name, contents)

    # Retention seems to delete a segment between its listing and its download.
    fault = archive.s3.inject(s3.error(404, "NoSuchKey"), "GET [^?]*/log/")
    assert "# shard" in archive.run("log", archive.location) and fault.hits

    folder = archive.names("/sets/")[0].split("/")[0]
    assert f"--cluster {folder[8:]}" in archive.run("verify", f"{archive.location.rstrip('/')}/{folder}", status=4)
    unrelated = [f"{folder}/sets/notes", f"{archive.names('/log/')[0]}.bak",
                 archive.names("/points/")[0].replace(folder, "cluster-" + "a" * 32)]
    for name in unrelated:
        archive.write(name, b"unrelated")
    names, own = set(archive.names()), ("--cluster", folder.removeprefix("cluster-"))

    def keeps_everything():
        archiver = archive.follow(cluster, "--keep", 1)
        archiver.wait_for_log("old objects are kept for now")
        archiver.kill()
        return names <= set(archive.names())

    fault = archive.s3.inject(s3.access_denied, "GET .*prefix=[^&]*" + folder + "%2F(&|$)", s3.ALWAYS)
    assert keeps_everything(), "a listing has failed"
    fault.times = 0
    fault = archive.s3.inject(s3.rewrite(b"QARC", b"qarc"), "GET [^?]*/files/", s3.ALWAYS)
    assert keeps_everything(), "the set to keep is damaged"
    fault.times = 0

    # The deletion is interrupted after its first request, which takes only manifests.
    fault = archive.s3.inject(s3.access_denied, r"POST .*\?delete|DELETE ", s3.ALWAYS, skip=2)  # One is for the write test.
    assert not keeps_everything()
    assert all("/sets/" in name for name in names - set(archive.names()))
    archive.verify(*own)
    archive.s3.inject(s3.error(404, "NoSuchKey"), "GET [^?]*/files/")
    assert "verify starts again" in archive.verify(*own)
    fault.times = 0
    archive.s3.ask("POST", f"/{s3.BUCKET}/{archive.prefix}{folder}/abandoned?uploads")
    archive.s3.inject(s3.rewrite(rb"<Initiated>\d+", b"<Initiated>2001"), "GET .*uploads", s3.ALWAYS)
    assert archive.s3.uploads(archive.prefix)
    archiver = archive.follow(cluster, "--keep", 1)
    archiver.wait_for_log("deleted the archive before")
    wait_until("the abandoned upload is aborted", lambda: not archive.s3.uploads(archive.prefix))
    assert "starts afresh" not in archiver.log()
    [kept] = (name.split("/")[-1].split("-") for name in archive.names("/sets/0"))
    assert all(kept[0] in name for name in archive.names("/files/") + archive.names("/snapshots/"))
    assert set(unrelated) <= set(archive.names()) and unrelated[1].removesuffix(".bak") not in archive.names()
    [(first, _), *_] = ranges(assert_is_whole(archive, cluster, *own))
    assert first == time_text(int(kept[1]) / 1000)
    archive.data("--until", first, *own)


@SAME_ON_SHARDS
def test_the_archivers_clock_changes_neither_sets_nor_retention(new_cluster, build, in_directory, tmp_path):
    archive, cluster, clock = in_directory, new_cluster(), Clock(build, tmp_path)
    archiver = archive.follow(cluster, "--every", "1h", "--keep", 2, clock=clock)
    first = archive.catch_up(cluster), clock.now()
    clock.set(365 * 86400)
    archive.catch_up(cluster)
    archiver.stop()
    assert len(archive.names("/sets/")) == 1

    # At its start, it has only that clock. The log shows that the sets are no hour apart.
    for years in (1, 2):
        clock.set(years * 365 * 86400)
        archiver = archive.follow(cluster, "--every", "1h", "--keep", 2, clock=clock)
        archiver.wait_for_set()
        archive.catch_up(cluster)
        archiver.stop()
    assert first[0] in archive.export("--until", first[1])

    clock.set(0)
    archiver = archive.follow(cluster, "--every", "1s", "--keep", 2, clock=clock)
    archiver.wait_for_set()
    clock.set(-86400)
    archiver.wait_for_set(archiver.log().count("is complete") + 2)
    archiver.wait_for_log("deleted the archive before")
    archiver.stop()
    assert "begins after" in archive.refusal("--until", first[1], status=4)


@pytest.mark.long
def test_archivers_and_nodes_of_0_4_0_work_with_the_present_ones(build, shards, in_directory):
    archive, old = in_directory, release_0_4()
    with Cluster(old, shards, [3, 1, 1]) as cluster:
        archivers, states = [archive.follow(cluster, build=old)], []
        archivers[0].wait_for_set()

        def note_state():
            states.append((archive.catch_up(cluster), time_text(time.time() + 0.05)))
            time.sleep(0.1)

        def hand_over(to):
            # A new leader knows no lease before the active archiver has reported to it.
            wait_until("the archiver has reported", lambda: has_no_lag(cluster))
            archivers.append(archive.follow(cluster, build=to))
            archivers[-1].wait_for_log("on standby")
            note_state()
            archivers[-2].stop()
            archivers[-1].wait_for_log("continuing after")
            note_state()

        hand_over(build)
        for node in cluster.nodes:
            node.binary = build / "quorum"
            node.restart()
            note_state()
        wait_until("the archive has everything", lambda: has_no_lag(cluster))
        assert cluster.running().info("persistence")["archives"] == "1"
        archivers[-1].stop()
        names = archive.names()
        assert archive.follow(cluster, build=old).wait() != 0 and archive.names() == names
    for words in (["verify"], ["log"], ["export", archive.directory / "old.rdb", "--from"]):
        done = quorumctl(old, *words, archive.location)
        assert done.returncode == 4 and "has format version 2" in done.stderr, done
    assert len(archive.names("/sets/")) == 1 and "is sound" in archive.verify()
    for value, at in states:
        assert archive.export("--until", at).count(value) == 3


@SAME_ON_SHARDS
def test_a_backup_is_uploaded_again_after_a_conflict(new_cluster, in_s3):
    node = new_cluster().running()
    node.ask("SET", "large", os.urandom(9 * MB))
    backup = ("backup", "--to", in_s3.location, "-p", node.port)
    conflicts = in_s3.s3.inject(s3.error(409, "ConditionalRequestConflict"), r"POST .*\?uploadId", 4)
    assert "ConditionalRequestConflict" in in_s3.run(*backup, status=4) and conflicts.hits == 3
    in_s3.run(*backup)
    assert conflicts.hits == 4 and in_s3.s3.uploads(in_s3.prefix) == []
    assert in_s3.data() == data_of(node)
