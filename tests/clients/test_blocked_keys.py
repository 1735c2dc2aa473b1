"""test_blocked_keys.py -- status and doctor name the keys that wait for a lost shard."""

import json
from collections.abc import Callable

import pytest

from lib.cluster import Cluster, eventually, fields, slot_of, wait_until


def test_nothing_is_blocked_in_a_healthy_cluster(cluster: Cluster) -> None:
    assert cluster.client()("MSET", cluster.key_in(0), 1, cluster.key_in(1), 1) == b"OK"
    eventually("no lock is left", lambda: all(
        node.info("cluster").get("shard_locks", "0") == "0" for node in cluster.nodes))
    assert all(node.ask("QUORUM", "LOCKS") == [] for node in cluster.nodes)
    status = json.loads(cluster.control("status", "--json").stdout)
    assert all(shard["blocked"] == [] for shard in status.get("shards", []))
    assert "locked" not in cluster.control("doctor").stdout


@pytest.mark.one_topology(3, "only a transaction across shards takes locks")
def test_keys_that_wait_for_a_lost_shard(new_cluster: Callable[..., Cluster]) -> None:
    cluster = new_cluster()
    home, holder, slow = cluster.nodes
    first, tag, last = (cluster.key_in(shard) for shard in range(3))
    key = b"{%s}\xff\n" % tag.encode()
    home.ask("ACL", "SETUSER", "viewer", "on", ">secret", "+@all", "-quorum|locks")
    client = home.client()
    slow.pause()
    client.send("MSET", first, 1, key, 1, last, 1)
    wait_until("shard 1 has a lock", lambda: holder.info("cluster")["shard_locks"] == "1")
    home.kill()
    slow.resume()

    (row,) = map(fields, wait_until("the lock is old", lambda: holder.ask("QUORUM", "LOCKS")))
    assert (row["waits-for"], row["transactions"], row["keys-count"]) == (0, 1, 1)
    assert holder.info("cluster")["shard_oldest_lock_waits_for"] == "0"

    def control(*arguments: str) -> str:
        return cluster.control(*arguments, "-p", holder.port).stdout

    (blocked,) = json.loads(control("status", "--json"))["shards"][1]["blocked"]
    assert (blocked["waits_for"], blocked["slots"]) == (0, str(slot_of(tag)))
    escaped = f"{{{tag}}}\\xff\\n"
    assert blocked["keys"] == [escaped]
    line = f'1 transaction waits for shard 0 and keeps 1 key ("{escaped}") locked'
    assert line in control("status")
    assert f"shard 1: {line}" in (report := control("doctor"))
    assert "check that shards 0 and 1 have leaders" in report

    viewer = ("--user", "viewer", "-a", "secret")
    assert json.loads(control("status", "--json", *viewer))["shards"][1]["blocked"] is None
    for command in ("status", "doctor"):
        shown = control(command, *viewer)
        assert "waits for shard 0" in shown and "+quorum|locks" in shown and tag not in shown

    home.start()
    wait_until("the lock is gone", lambda: holder.ask("QUORUM", "LOCKS") == [])
    assert json.loads(control("status", "--json"))["shards"][1]["blocked"] == []
