"""test_feature_level.py -- max-feature-level holds the level, so that an upgrade can be undone."""

import json
from pathlib import Path

import pytest

from lib.cluster import LATEST_LEVEL, Cluster, Node, eventually, released_build

HOLD = "--max-feature-level=4"
INCREMENT = "for _, key in ipairs(KEYS) do redis.call('INCR', key) end"


def levels(nodes: list[Node]) -> set[int]:
    return {int(node.info("raft")["raft_level"]) for node in nodes}


def switch(node: Node, build: Path, *options: str) -> None:
    node.binary = build / "quorum"
    node.restart(*options)


@pytest.mark.long
def test_a_finished_upgrade_is_rolled_back_to_0_3_0(build, shards):
    if (old := released_build("01113e35")) is None:
        pytest.skip("this clone has no history")
    # A shard of one node has no other member from which it could fetch its data again.
    with Cluster(old, shards, [3, 1, 1], ["--disk-reserve=0"]) as cluster:
        cluster.build = build
        keys = [cluster.key_in(shard) for shard in range(3)]

        def write_everywhere() -> None:
            for node in cluster.nodes:
                eventually("the node reaches all shards", lambda: node.ask("MGET", *keys))
                node.ask("EVAL", INCREMENT, 3, *keys)
                with node.client() as client:
                    replies = client.pipeline([["MULTI"], *(["INCR", key] for key in keys), ["EXEC"]])
                assert len(set(replies[-1])) == 1, replies

        write_everywhere()
        for node in cluster.nodes:
            switch(node, build, HOLD)
        write_everywhere()
        if shards > 1:
            cluster.move("0-99", 2)
        for node in cluster.nodes:
            node.ask("SAVE")
        write_everywhere()
        assert levels(cluster.nodes) == {4}
        status = cluster.control("status").stdout
        assert "level 4; max-feature-level is 4 on node-1, 4 on node-2, 4 on node-3\n" in status
        assert status.count("level 4; max-feature-level") == shards

        for node in cluster.nodes:
            switch(node, old)
        write_everywhere()
        for node in cluster.nodes:
            assert node.info("server")["quorum_version"] == "0.3.0"
            assert node.ask("MGET", *keys) == [b"%d" % (8 * len(cluster.nodes))] * 3
            assert not list(node.data.glob("damaged-*"))


@pytest.mark.one_topology(3, "shard 0 acts as a cluster of one shard, and the others must not follow")
def test_one_member_holds_the_level_until_its_cap_is_lifted(new_cluster):
    cluster = new_cluster([3, 1, 1], [HOLD])
    leader = cluster.leader()
    last, absent = (node for node in cluster.shards[0] if node is not leader)
    for node in (leader, absent):
        node.ask("CONFIG", "SET", "max-feature-level", 5)
    eventually("only one member holds the level",
               lambda: leader.info("raft")["raft_level_waits_for"] == last.name)
    leader.ask("SET", cluster.key_in(0), "value")
    assert levels(cluster.nodes) == {4}
    nodes = json.loads(cluster.control("status", "--json").stdout)["nodes"]
    assert {node["id"]: node["max_feature_level"] for node in nodes} == {
        leader.name: 5, absent.name: 5, last.name: 4}

    last.ask("CONFIG", "SET", "max-feature-level", 0)
    eventually("the level rises", lambda: levels(cluster.shards[0]) == {5})
    assert levels(cluster.nodes[3:]) <= {4}

    last.ask("CONFIG", "SET", "max-feature-level", 4)
    last.wait_for_log("cannot lower the feature level")
    assert "but it cannot lower the level" in cluster.control("status").stdout
    # These two start with the cap, and the new member has yet to learn the level.
    absent.restart()
    cluster.prepare_member().start()
    for node in cluster.shards[0]:
        node.wait_ready()
    assert levels(cluster.shards[0]) == {5}


@pytest.mark.one_topology(3, "the shards have different levels")
def test_shards_that_hold_their_level_follow_a_shard_0_that_does_not(new_cluster):
    cluster = new_cluster(1, [HOLD])
    first, second, _ = cluster.nodes
    first.ask("ACL", "SETUSER", "former", "on", ">secret", "+@all")
    first.ask("CONFIG", "SET", "max-feature-level", 0)
    eventually("the level rises", lambda: levels([first]) == {LATEST_LEVEL})
    assert first.ask("ACL", "DELUSER", "former") == 1
    assert b"former" not in second.ask("ACL", "USERS")
    first.ask("FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('seven', function() return 7 end)")
    first.ask("CONFIG", "SET", "maxmemory", "100mb")
    assert second.ask("FCALL", "seven", 1, cluster.key_in(1)) == 7
    second.ask("MSET", cluster.key_in(0), 1, cluster.key_in(1), 2)
    cluster.move("0-99", 1)
    assert levels(cluster.nodes[1:]) == {4}
