"""test_standby.py -- what a failover to distant learners keeps and loses under load, as docs/standby.md states it."""

import itertools
import shutil
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress

import pytest

from lib.cluster import DIES_WITH_PARENT, PATIENT, Cluster, ReplyError, environment, eventually, free_port, wait_until

pytestmark = pytest.mark.long
OLD_KEYS = [f"old-{i}" for i in range(3000)]


def spawn(cluster: Cluster, program: str, *words: object) -> subprocess.Popen[bytes]:
    process = cluster.cleanup.enter_context(subprocess.Popen([*DIES_WITH_PARENT, cluster.build / program, *map(str, words)], env=environment()))
    cluster.cleanup.callback(process.kill)
    return process


class Standby:
    """A learner for each shard, each behind a link with its own delay."""

    def __init__(self, cluster: Cluster, round_trips_ms: list[int]) -> None:
        self.cluster, self.voters = cluster, cluster.nodes
        self.ports = [free_port() for _ in self.voters]
        self.learners = [cluster.prepare_member(shard, "--learner", f"--announce-raft=127.0.0.1:{port}")
                         for shard, port in enumerate(self.ports)]
        self.links = [self.link(shard, round_trips_ms[shard]) for shard in range(len(self.ports))]
        cluster.client().ask("MSET", *(word for key in OLD_KEYS for word in (key, key)))
        cluster.start(self.learners)
        self.catch_up()

    def link(self, shard: int, round_trip_ms: int) -> subprocess.Popen[bytes]:
        return spawn(self.cluster, "delay-proxy", round_trip_ms, f"{self.ports[shard]}:{self.learners[shard].raft}")

    def catch_up(self) -> None:
        for shard in range(len(self.voters)):
            with self.cluster.client() as client:
                client.ask("INCR", self.cluster.key_in(shard, "confirmed"))
                assert client.ask("WAIT", 1, 0) == 1

    def lose_region(self) -> None:
        for process in (*self.links, *self.voters):
            process.kill()

    def fail_over(self) -> None:
        for shard, node in enumerate(self.learners):
            node.stop()
            self.links[shard].wait()
            self.link(shard, 0)
            assert self.cluster.control("recover", node.data, "--yes").returncode == 0
            node.start()
        for node in self.learners:
            node.wait_ready()


@contextmanager
def load(standby: Standby) -> Iterator[list[tuple[list[str], list[int]]]]:
    """Each writer appends its next number to a list in every shard. Yields their keys and acknowledged numbers."""
    cluster = standby.cluster
    writers = [([cluster.key_in(shard + writer, f"list-{writer}") for shard in range(3)], []) for writer in range(6)]

    def write(writer: int) -> None:
        keys, acknowledged = writers[writer]
        with suppress(OSError, ReplyError), cluster.client(writer) as client:
            for number in itertools.count():
                if writer % 2:  # A script takes exclusive locks, and MULTI takes shared ones.
                    client.ask("EVAL", "for _, key in ipairs(KEYS) do redis.call('RPUSH', key, ARGV[1]) end", 3, *keys, number)
                elif client.pipeline([["MULTI"], *(["RPUSH", key, number] for key in keys), ["EXEC"]])[-1] != [number + 1] * 3:
                    return
                acknowledged.append(number)

    with ThreadPoolExecutor(len(writers)) as pool:
        results = pool.map(write, range(len(writers)))
        try:
            wait_until("all writers have written", lambda: all(len(numbers) > 20 for _, numbers in writers))
            yield writers
        finally:
            standby.lose_region()
        list(results)


@pytest.mark.parametrize("round_trips_ms", [[300, 40, 120], [40, 300, 120]], ids=["far", "near"])
def test_a_failover_loses_only_the_last_writes(new_cluster, shards, round_trips_ms):
    cluster = new_cluster(options=PATIENT)
    standby = Standby(cluster, round_trips_ms)
    with load(standby) as writers:
        confirmed = [len(numbers) for _, numbers in writers]
        standby.catch_up()
    standby.fail_over()
    for (keys, acknowledged), least in zip(writers, confirmed):
        lists = [eventually("the key is unlocked", lambda: cluster.running().ask("LRANGE", key, 0, -1)) for key in keys]
        print(f"{len(acknowledged)} were acknowledged, and {list(map(len, lists))} are kept")
        for numbers in lists:
            assert list(map(int, numbers)) == list(range(len(numbers)))
            assert least <= len(numbers) <= len(acknowledged) + 1
        assert shards > 1 or lists == [lists[0]] * 3
        assert cluster.running(1).ask("DEL", *keys) == 3
    expect_whole(cluster)


def expect_whole(cluster: Cluster) -> None:
    assert cluster.running(2).ask("MGET", *OLD_KEYS) == [key.encode() for key in OLD_KEYS]
    assert cluster.control("backup", cluster.directory / "last.db").returncode == 0


@pytest.mark.one_topology(3, "a move needs a source, a target and shard 0")
@pytest.mark.parametrize("cuts", ["111", "102", "121"])
def test_a_failover_during_a_move(new_cluster, shards, cuts):
    """Each digit says when a shard's learner falls behind: 0 before the move, 1 during it, and 2 after it."""
    cluster = new_cluster(options=PATIENT)
    standby = Standby(cluster, [40] * shards)
    first, source, target = standby.voters
    archive = cluster.directory / "archive"
    archiver = spawn(cluster, "quorumctl", "backup", "--follow", "--to", archive, "-p", first.port)

    def cut(moment: str) -> None:
        for digit, voter, learner in zip(cuts, standby.voters, standby.learners):
            if digit == moment:
                is_paused = moment == "1" and voter is target
                index = 0 if is_paused else int(voter.info("raft")["raft_commit_index"])
                wait_until("the learner has the step", lambda: int(learner.info("raft")["raft_commit_index"]) >= index)
                learner.stop()

    with load(standby) as writers:
        wait_until("the archive has a point", lambda: cluster.control("verify", archive).returncode == 0)
        cut("0")
        target.pause()
        move = first.ask("QUORUM", "MOVE-SLOTS", "6000-8000", 2)
        wait_until("the source knows the move", lambda: any(row["move"] == move for row in source.shards()["moves"]))
        cut("1")
        target.resume()
        assert cluster.await_move(move) == "done"
        cut("2")
    archiver.kill()
    standby.fail_over()
    if cuts == "111":
        cluster.settle()
        cluster.move("6000-8000", 0)
        expect_whole(cluster)
        return
    wait_until("doctor reports the slots", lambda: "two owners or none" in cluster.control("doctor").stdout)
    with Cluster(cluster.build, 0) as restored:
        [node] = restored.prepare()
        assert restored.control("restore", archive, node.data, "--id", node.name, "--raft", f"127.0.0.1:{node.raft}").returncode == 0
        restored.start([node])
        expect_whole(restored)
        for keys, _ in writers:
            assert len({node.ask("LLEN", key) for key in keys}) == 1


@pytest.mark.parametrize("voters", [1, 3])
def test_voters_that_lost_their_data_start_no_cluster_beside_the_standby(new_cluster, shards, voters):
    cluster = new_cluster([1, 1, voters][-shards:], ["--bootstrap-needs-all=yes"])
    lost, key = list(cluster.shards[-1]), cluster.key_in(shards - 1)
    learner = cluster.prepare_member(shards - 1, "--learner")
    cluster.start([learner])
    eventually("the learner has the key", lambda: learner.ask("SET", key, 1) and learner.ask("GET", key))
    for node in lost:
        node.kill()
    for node in lost:
        shutil.rmtree(node.data)
        node.log_file.unlink()
        node.start("--expected-members=" + ",".join(each.name for each in (*lost, learner)) + f"=127.0.0.1:{learner.raft}")
    wait_until("the voters decide", lambda: all(
        (node.data / "joins").exists() or "became leader" in node.log_file.read_text() or "follows" in node.log_file.read_text() for node in lost))
    assert all((node.data / "joins").exists() for node in lost)
    for node, remedy in ((lost[0], "init fail-over"), (learner, "init fail-over"), (learner, f"recover on the data directory of {learner.name}")):
        eventually("status has the remedy", lambda: remedy in cluster.control("status", "-p", node.port).stdout)
    learner.stop()
    assert cluster.control("recover", learner.data, "--yes").returncode == 0
    learner.start()
    eventually("the key is served", lambda: learner.ask("GET", key) == b"1")
