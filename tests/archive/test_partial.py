"""test_partial.py -- the restore of one shard of many downloads only the shards that it needs."""

import re
import threading
from contextlib import contextmanager

import pytest

from archives import Clock, data_of, ranges, release_0_4, write
from lib.cluster import Cluster, wait_until

pytestmark = pytest.mark.one_topology(3, "shards are left out")

SCRIPT = "redis.call('DECR', KEYS[1]) return redis.call('INCR', KEYS[2])"
LIBRARY = "#!lua name=library\nredis.register_function('answer', function() return 42 end)"


def rebalanced(cluster):
    """Gives the shards the slots that rebalance would."""
    cluster.move(5461, 0)
    cluster.move(10922, 1)
    return cluster


@contextmanager
def transfers(cluster):
    """Each teller has its own accounts, so that several transfers are half done at any time."""
    is_done = threading.Event()

    def work(client, source, target, uses_script):
        while not is_done.is_set():
            client.pipeline([["EVAL", SCRIPT, 2, source, target]] if uses_script else
                            [["MULTI"], ["DECR", source], ["INCR", target], ["EXEC"]])

    tellers = [threading.Thread(target=work, args=(
        cluster.client(i), cluster.key_in(i, f"account-{i}"), cluster.key_in(i + 1, f"account-{i}"), i < 6))
        for i in range(12)]
    for teller in tellers:
        teller.start()
    try:
        yield
    finally:
        is_done.set()
        for teller in tellers:
            teller.join()


@contextmanager
def restored_shards(archive, *arguments):
    """Yields a new cluster of three shards, and for each its output and the archived shards whose
    state files it has downloaded."""
    with Cluster(archive.build, 0) as copy:
        outputs, downloads = [], []
        for shard in range(3):
            archive.s3.forget()
            outputs.append(archive.restore_into(*copy.prepare(), "--shard", f"{shard}/3", *arguments))
            requests = "\n".join(archive.s3.requests)
            downloads.append({int(number) for number in re.findall(r"(?m)^GET [^?]*/shard-(\d+)-\w+/files/", requests)})
        for node in copy.nodes:
            node.start()
        for node in copy.nodes:
            node.wait_ready()
        yield copy, outputs, downloads


def numbered_writes(cluster, keys):
    with cluster.client() as client:
        client.ask("CLIENT", "SESSION", "worker", 1)
        return [*(client.ask("INCR", key) for key in keys), client.ask("EVAL", "return redis.call('TIME')", 0)]


def token_of(cluster, key):
    with cluster.client() as client:
        client.ask("SET", key, 1)
        return client.ask("CLIENT", "INDEX")


def index_of(node):
    return int(node.info("raft")["raft_applied_index"])


def test_a_shard_of_a_busy_cluster_downloads_only_the_owners_of_its_slots(new_cluster, in_s3):
    archive, cluster = in_s3, rebalanced(new_cluster())
    counters = [cluster.key_in(shard, "counter") for shard in range(3)]
    for shard in (1, 2):  # the new shard 0 then downloads everything
        cluster.move(shard, shard)
    archiver = archive.follow(cluster)
    client = cluster.client()
    client.ask("ACL", "SETUSER", "reader", "on", ">secret", "~*", "+get")
    client.ask("FUNCTION", "LOAD", LIBRARY)
    digest = client.ask("SCRIPT", "LOAD", "return 7")
    replies = numbered_writes(cluster, counters)
    archiver.wait_for_set()
    with transfers(cluster):
        token = token_of(cluster, counters[0] + "-lock")
        count = len(archive.names("/points/"))
        wait_until("a point has the token", lambda: len(archive.names("/points/")) >= count + 2)
        point = ("--until", f"2:{index_of(cluster.running(2))}")
        wait_until("the archive is past it", lambda: len(archive.names("/points/")) >= count + 3)
    archiver.stop()

    expected = archive.data(*point)
    assert sum(int(value) for key, value in expected.items() if key.startswith(b"account")) == 0
    with restored_shards(archive, *point) as (copy, outputs, downloads):
        assert downloads == [{0, 1, 2}, {1}, {2}], outputs
        assert "Downloading shard 1 of the 3 archived shards.\n" in outputs[1]
        assert data_of(copy.running()) == expected
        assert numbered_writes(copy, counters) == replies
        for shard, key in enumerate(counters):
            assert token_of(copy, key) > token
            with copy.client(shard) as client:
                assert client.ask("FCALL", "answer", 1, key) == 42 and client.ask("EVALSHA", digest, 1, key) == 7
                client.ask("AUTH", "reader", "secret")
        assert copy.running(2).ask("ACL", "DELUSER", "reader") == 1
        assert all(node.ask("ACL", "USERS") == [b"default"] for node in copy.nodes)


@pytest.mark.long
def test_idle_shards_are_left_out(new_cluster, in_s3):
    archive, cluster = in_s3, rebalanced(new_cluster())
    archiver = archive.follow(cluster)
    archiver.wait_for_set()
    token = max(token_of(cluster, cluster.key_in(0)) for _ in range(500))
    archive.catch_up(cluster)
    for _ in range(3):
        archive.wait_for(write(cluster, shards=[1]), 1)
    archiver.stop()
    with restored_shards(archive) as (copy, outputs, downloads):
        assert downloads == [{0}, {1}, {2}], outputs
        assert data_of(copy.running()) == data_of(cluster.running())
        assert token_of(copy, copy.key_in(2)) > token


@pytest.mark.long
def test_the_oldest_point_of_an_idle_cluster_has_summaries(new_cluster, in_s3):
    archive, cluster = in_s3, rebalanced(new_cluster())
    write(cluster)
    archiver = archive.follow(cluster, "--every", "4s", "--keep", 2)
    archiver.wait_for_log("deleted the archive before")
    archiver.stop()
    oldest = ranges(archive.run("times", archive.location))[0][0]
    with restored_shards(archive, "--until", oldest) as (copy, outputs, downloads):
        assert downloads == [{0}, {1}, {2}], outputs
        assert data_of(copy.running()) == data_of(cluster.running())


@pytest.mark.long
def test_merged_objects_have_the_summaries(build, in_s3, tmp_path):
    archive, clock, cluster = in_s3, Clock(build, tmp_path), Cluster(build, 3)
    clock.drive(cluster.nodes)
    with cluster:
        archiver = archive.follow(rebalanced(cluster))
        archiver.wait_for_set()
        with transfers(cluster):
            archive.catch_up(cluster)
            points = [f"2:{index_of(cluster.running(2))}"]
            archive.catch_up(cluster)
        for _ in range(3):  # The shards 0 and 2 are idle.
            archive.wait_for(write(cluster, shards=[1]), 1)
        points.append(clock.now())
        archive.catch_up(cluster)
        archiver.stop()
        expected = [archive.data("--until", point) for point in points]
        before = {*archive.names("/log/"), *archive.names("/points/")}
        clock.set(3600)
        write(cluster)
        archiver = archive.follow(cluster)
        archive.catch_up(cluster)
        wait_until("they are merged", lambda: len(before & set(archive.names())) <= 8 < len(before) / 2)
        archiver.stop()
    for point, data in zip(points, expected):
        with restored_shards(archive, "--until", point) as (copy, outputs, downloads):
            assert downloads == [{0}, {1}, {2}], outputs
            assert data_of(copy.running()) == data


@pytest.mark.long
def test_an_archive_of_version_0_4_is_downloaded_whole(in_s3):
    archive, old = in_s3, release_0_4()
    with Cluster(old, 3) as cluster:
        archiver = archive.follow(cluster, build=old)
        archiver.wait_for_set()
        archive.catch_up(cluster)
        archiver.stop()
        expected = data_of(cluster.running())
    with restored_shards(archive) as (copy, outputs, downloads):
        assert downloads == [{0, 1, 2}] * 3
        assert "because the log has no summary of this point for shards 0, 1, 2.\n" in outputs[1]
        assert data_of(copy.running()) == expected
    archive.build = old
    with Cluster(old, 0) as copy:
        output = archive.restore_into(*copy.prepare(), "--shard", "1/3")
    assert re.search(r"of the new cluster \w+", output)[0] in outputs[1]
