"""test_hung_disk.py -- a node whose disk hangs names it in its refusals, and serves again when it returns."""

import json
import urllib.error

import pytest

from lib.cluster import PATIENT, PATIENT_TIMEOUT_MS, Cluster, eventually

REFUSAL = "CLUSTERDOWN the disk of this node does not complete writes"
# A healthy disk on a busy machine can exceed these limits too, so a test sets them as late as it can.
SHORT_TIMEOUT = ("CONFIG", "SET", "request-timeout", 1500)
QUICK_HANDOVER = ("CONFIG", "SET", "slow-disk-ms", 300)


def prepare(build, shards: int, nodes: int) -> Cluster:
    """Shard 0 has that many nodes, and their disks can hang."""
    cluster = Cluster(build, shards, [nodes, 1, 1], PATIENT, first_leads=nodes > 1)
    library = build / "disk_faults_preload.so"
    assert library.exists()
    for node in cluster.shards[0]:
        node.environment = {"LD_PRELOAD": str(library), "DISK_FAULTS": str(cluster.directory / "faults-")}
    return cluster


def hang(node, files: str = ""):
    """Returns the file whose removal ends the fault."""
    (fault := node.cluster.directory / f"faults-{node.pid}").write_text(f"HANG {files}".strip())
    return fault


@pytest.mark.parametrize("shards", [1, 3])
def test_a_single_voter_with_a_hung_disk_refuses_only_writes(build, shards):
    with prepare(build, shards, 1) as cluster:
        sick, key = cluster.leader(), cluster.key_in(0)
        eventually("the cluster's first entries are stored", lambda: sick.ask("DEL", key) == 0)
        fault = hang(sick)
        sick.ask(*SHORT_TIMEOUT)
        assert "UNKNOWN" in sick.text("INCR", key)
        sick.wait_for_log("writes are refused")
        for node in cluster.nodes:
            node.ask(*SHORT_TIMEOUT)
            for words in (("INCR", key), ("CONFIG", "SET", "maxmemory", "1gb")):
                eventually(f"{words} is refused", lambda: "does not complete writes" in node.text(*words))
            assert node.ask("GET", key) is None
        fault.unlink()
        eventually("writes are accepted again", lambda: sick.ask("SET", f"{{{key}}}probe", 1))
        sick.ask("CONFIG", "SET", "request-timeout", PATIENT_TIMEOUT_MS)
        # The first write is dropped if it still waited behind a background write at its timeout.
        assert sick.ask("INCRBY", key, 100) in (100, 101)


@pytest.mark.parametrize("shards", [1, 3])
def test_a_former_leader_with_a_hung_disk_refuses_and_recovers(build, shards):
    with prepare(build, shards, 3) as cluster:
        sick, key = cluster.leader(), cluster.key_in(0)
        with sick.open("/changes") as feed:
            fault = hang(sick)
            sick.ask("SET", key, 1)
            sick.ask(*QUICK_HANDOVER)
            sick.ask(*SHORT_TIMEOUT)
            sick.wait_for_log("reads and writes are refused")
            assert key.encode() in feed.read()  # returns only if the node ends the stream
        for words in (("INCR", key), ("GET", key), ("BLPOP", key, 0), ("SUBSCRIBE", "news")):
            assert REFUSAL in sick.text(*words), words
        for path, body, text in (("/cmd", json.dumps(["INCR", key]).encode(), REFUSAL[12:]),
                                 ("/readyz", None, "stall")):
            with pytest.raises(urllib.error.HTTPError) as refusal:
                sick.open(path, body, **{"Content-Type": "application/json"})
            assert refusal.value.code == 503 and text in refusal.value.read().decode()
        assert json.load(sick.open("/health"))["disk"] == "stalled"
        fault.unlink()
        assert eventually("the node serves again", lambda: sick.ask("GET", key)) == b"1"


@pytest.mark.parametrize("shards", [1, 3])
def test_a_leader_whose_snapshot_hangs_hands_over_before_its_memory_is_full(build, shards):
    cluster = prepare(build, shards, 3)
    for node in cluster.shards[0]:
        node.wrapper = ["prlimit", "--data=300000000"]
    with cluster:
        sick, key = cluster.leader(), cluster.key_in(0)
        fault = hang(sick, "state")
        with next(node for node in cluster.shards[0] if node is not sick).client() as client:
            sick.ask(*SHORT_TIMEOUT)
            client.ask(*SHORT_TIMEOUT)
            for _ in range(500):  # The writes continue until the handover, and would not fit into memory.
                has_failed = client("SET", key, "x" * 1_000_000) != b"OK"
                if "a write to a snapshot has been waiting" in sick.log():
                    break
                # A snapshot counts as slow only once writes are refused. Until then, only a busy log could count.
                if has_failed and "no progress with a snapshot" in sick.text("SET", key, 1):
                    sick.ask(*QUICK_HANDOVER)
            sick.wait_for_log("a write to a snapshot has been waiting")
            assert "transferring leadership" in sick.log()
            eventually("another node takes writes", lambda: client.ask("SET", key, 1))
        assert cluster.leader() is not sick
        fault.unlink()
        assert eventually("the node serves again", lambda: sick.ask("GET", key)) == b"1"


@pytest.mark.one_topology(1, "learners are members of one shard")
def test_a_learner_with_a_hung_disk_refuses_after_an_election(build):
    with prepare(build, 1, 3) as cluster:
        leader = cluster.leader()
        sick = next(node for node in cluster.nodes if node is not leader)
        leader.ask("QUORUM", "DEMOTE", sick.name)
        fault = hang(sick)
        assert sick.ask("INCR", "n") == 1
        eventually("another node leads", lambda: cluster.leader() is not leader or leader.ask("QUORUM", "TRANSFER"))
        sick.ask(*SHORT_TIMEOUT)
        sick.wait_for_log("reads and writes are refused")
        assert REFUSAL in sick.text("INCR", "n")
        fault.unlink()
        assert eventually("the node serves again", lambda: sick.ask("GET", "n")) == b"1"


@pytest.mark.parametrize("shards", [1, 3])
def test_no_failure_is_tolerated_while_a_follower_is_behind(build, shards):
    with prepare(build, shards, 3) as cluster:
        leader, key = cluster.leader(), cluster.key_in(0)
        slow = next(node for node in cluster.shards[0] if node is not leader)

        def tolerates(failures: int) -> bool:
            return f"\nquorum_raft_failure_tolerance {failures}\n" in cluster.leader().open("/metrics").read().decode()

        eventually("one failure is tolerated", lambda: tolerates(1))
        fault = hang(slow)
        slow.ask(*SHORT_TIMEOUT)
        eventually("the follower is not gaining", lambda: leader.ask("INCR", key) and
                   slow.info("raft")["raft_catch_up_seconds_left"] == "-1")
        slow.wait_for_log("catching up: this node")
        assert cluster.control("ping", "--ready", "-p", slow.port).returncode == 1
        eventually("no failure is tolerated", lambda: tolerates(0))
        eventually("the console can see it", lambda: b'"behind":true' in leader.open("/cluster/members").read())
        for command in ("status", "doctor"):
            eventually(f"{command} warns", lambda: "stop no node until" in cluster.control(command).stdout)
        fault.unlink()
        slow.wait_for_log("this node has caught up")
        eventually("one failure is tolerated again", lambda: tolerates(1))
