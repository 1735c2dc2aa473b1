"""test_advice.py -- what status, doctor and skip say about a quarantined shard."""

import json
from pathlib import Path

import pytest

from lib.cluster import wait_until
from quarantine.test_quarantine import Cluster
from quarantine.test_transactions import Bank

pytestmark = pytest.mark.one_topology(3, "the transaction must span shards")


def test_the_only_node_of_a_shard_is_quarantined_after_a_commit(build: Path) -> None:
    with Bank(build, [1, 1], fatal_shard=1) as bank:
        bank.running().ask("ACL", "SETUSER", "monitor", "on", ">secret", "+ping", "+info")
        index = bank.transfer_until_quarantine()
        bank.leader(1)
        wait_until("the lock is old", lambda: bank.fatal.ask("QUORUM", "LOCKS"))
        for node in bank.nodes:
            done = bank.control("status", "--json", "-p", node.port)
            report = json.loads(done.stdout)
            assert (done.returncode, report["well"]) == (1, False)
            assert [shard["well"] for shard in report["shards"]] == [True, False]
        for command in ("status", "doctor"):
            lines = bank.control(command).stdout.splitlines()
            (node_line,) = (line for line in lines if "crashed twice" in line)
            assert node_line.index(f"QUORUM RETRY {index}") < node_line.index("quorumctl skip")
            (lock_line,) = (line for line in lines if "locked" in line)
            assert "this shard is quarantined" in lock_line and "QUORUM RETRY" in lock_line
            assert "for shard 0" not in lock_line and "can decide" not in lock_line
        wait_until("a user with only INFO sees it",
                   lambda: bank.control("status", "--user", "monitor", "-a", "secret").returncode == 1)

        done = bank.control("skip", index, "--force", "-p", bank.fatal.port)
        assert done.stdout.startswith("skipped: the command fails on every node\n"), done
        assert "the other shards keep their parts" in done.stdout
        wait_until("the cluster is well", lambda: bank.control("status").returncode == 0)


def test_a_shard_is_well_while_one_voter_is_healthy(build: Path) -> None:
    with Cluster(build, [build / "quorum-fatal"] * 2 + [build / "quorum"]) as cluster:
        cluster.ask(0, "APPEND bad abort")
        cluster.await_quarantine(0, 1)
        wait_until("a write succeeds", lambda: cluster.ask(2, "SET later 1") == "+OK\r\n")
        wait_until("the cluster is well", lambda: cluster.control_at(0, "status")[0] == 0)
        cluster.nodes[2].kill()
        cluster.leader()
        status, table = cluster.control_at(0, "status")
        assert status == 1 and "no responding voter can apply the log" in table, table


def test_a_skip_without_force_leaves_no_parts(build: Path) -> None:
    with Bank(build, [1, 1], fatal_shard=0) as bank:
        index = bank.transfer_until_quarantine()
        bank.leader(0)
        assert f"; run quorumctl skip {index}" in bank.control("status").stdout
        assert bank.control("skip", index).stdout == "skipped: the command fails on every node\n"
