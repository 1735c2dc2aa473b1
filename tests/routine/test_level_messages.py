"""test_level_messages.py -- messages name max-feature-level when it is the cause."""

import pytest

from lib.cluster import Cluster, eventually

CAP = "--max-feature-level=3"


@pytest.mark.one_topology(1, "the cluster gets its second shard")
def test_a_cap_on_either_side_of_a_join_is_named(build):
    with Cluster(build, options=[CAP]) as cluster:
        [first] = cluster.nodes
        assert "its max-feature-level holds the level" in cluster.control("doctor", "-p", first.port).stdout
        [new] = cluster.prepare(1, CAP)
        new.start()
        new.wait_for_log("this new shard have a max-feature-level below 4")
        new.wait_for_log("that cluster run an older version of Quorum, or have a max-feature-level")
        first.ask("CONFIG", "SET", "max-feature-level", 0)
        eventually("it shows its own cap", lambda: "this new shard" in new.text("QUORUM", "SHARDS"))
        new.ask("CONFIG", "SET", "max-feature-level", 0)
        eventually("it has joined", lambda: new.info("cluster")["shard_standing"] == "member")
        assert new.info("cluster")["shard_join_problem"] == ""
