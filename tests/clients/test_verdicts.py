"""test_verdicts.py -- the verdicts of status and doctor do not depend on the user or the port."""

import json
from collections.abc import Callable
from pathlib import Path

import pytest

from lib.cluster import Cluster, wait_until

MONITOR = ("--user", "monitor", "-a", "secret")


def test_a_user_with_only_info_sees_a_dead_shard(new_cluster: Callable[..., Cluster]) -> None:
    cluster = new_cluster()
    cluster.running().ask("ACL", "SETUSER", "monitor", "on", ">secret", "+ping", "+info")
    is_sharded = len(cluster.shards) > 1
    status = cluster.control("status", *MONITOR)
    assert status.returncode == 0, status
    for shown in (status.stdout, cluster.control("doctor", *MONITOR).stdout):
        assert ("+quorum|shards" in shown) == is_sharded and "offline" not in shown, shown
    if not is_sharded:
        return

    def grades(text: str) -> list[str]:
        report = json.loads(cluster.control("doctor", "--json", *MONITOR).stdout)
        return [finding["grade"] for finding in report["findings"] if text in finding["text"]]

    assert grades("not examined") == ["hint"]
    assert json.loads(cluster.control("status", "--json", *MONITOR).stdout)["offline_shards"] == []
    cluster.running().ask("ACL", "SETUSER", "lister", "on", ">secret", "+ping", "+info", "+quorum|shards")
    listed = cluster.control("status", "--json", "--user", "lister", "-a", "secret")
    assert [shard["well"] for shard in json.loads(listed.stdout)["shards"]] == [True] * 3

    cluster.running(2).kill()
    wait_until("it is noticed", lambda: cluster.running().info("cluster")["shard_unreachable"] == "2")
    for command in ("status", "doctor"):
        done = cluster.control(command, *MONITOR)
        assert done.returncode == 1 and "shard 2 is offline" in done.stdout, done
    assert "shard 2 is offline" in cluster.control("top", "-n", 1, *MONITOR).stdout
    assert grades("is offline") == ["problem"]
    report = json.loads(cluster.control("status", "--json", *MONITOR).stdout)
    assert (report["well"], report["shard"], report["offline_shards"]) == (False, 0, [2])


@pytest.mark.one_topology(3, "doctor compares cluster-enabled only in a sharded cluster")
def test_doctor_compares_the_option_and_not_the_port(build: Path) -> None:
    with Cluster(build, 2, cluster_enabled=True, spread=False) as cluster:
        first, second = cluster.nodes
        assert "cluster-enabled" not in cluster.control("doctor", "-p", first.plain).stdout
        second.stop()
        second.options = [option for option in second.options
                          if not option.startswith(("--cluster-enabled", "--plain-port"))]
        second.plain = second.port
        second.start()
        second.wait_ready()
        cluster.settle()
        assert ("shard 0 has cluster-enabled yes, but node-1 of shard 1 has cluster-enabled no"
                in cluster.control("doctor", "-p", first.plain).stdout)
