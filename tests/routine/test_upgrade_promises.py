"""test_upgrade_promises.py -- an upgrade neither starts to evict keys nor gives a user more rights."""

import resource
from pathlib import Path

import pytest

from lib.cluster import Cluster, Error, Node, eventually, released_build

OPTION = "evict-at-safe-limit"
POLICY = "--maxmemory-policy=allkeys-lru"
INHERITED = f"{OPTION} is yes"
RELEASES = {"0.3.0": "01113e35", "0.4.0": "b946359b"}


def release(version: str) -> Path:
    return released_build(RELEASES[version]) or pytest.skip("this clone has no history")


def upgrade(cluster: Cluster, build: Path, nodes: list[Node], *options: str) -> None:
    cluster.build = build
    for node in nodes:
        node.binary = build / "quorum"
        node.restart(*options)


def await_level(nodes: list[Node], level: int) -> None:
    eventually(f"the level is {level}", lambda: all(int(node.info("raft")["raft_level"]) >= level for node in nodes))


def await_eviction(nodes: list[Node], is_on: bool) -> None:
    expected = (b"yes", "1") if is_on else (b"no", "0")
    for node in nodes:
        eventually(f"{node.data.name} has {expected}", lambda: expected == (
            node.ask("CONFIG", "GET", OPTION)[1], node.info("memory")["memory_safe_limit_evicts"]))


def overfill(cluster: Cluster, shard: int) -> tuple[int, list[Error]]:
    """Writes more than the safe limit. Returns the number of lost keys, and the errors."""
    node = cluster.running(shard)
    resource.prlimit(node.pid, resource.RLIMIT_DATA, (192 << 20, 192 << 20))
    eventually("the node has its limit", lambda: node.info("memory")["memory_limit_source"] == "rlimit-data")
    count = int(node.info("memory")["memory_safe_limit"]) // 100_000 * 5 // 4
    keys = [f"{{{cluster.key_in(shard)}}}{i}" for i in range(count)]
    with node.client() as client:
        errors = [reply for key in keys if isinstance(reply := client("SET", key, "x" * 100_000), Error)]
        return count - len(errors) - client.ask("UNLINK", *keys), errors


def test_a_policy_without_maxmemory_evicts_only_if_asked(new_cluster):
    cluster = new_cluster(1, [POLICY])
    lost, errors = overfill(cluster, 1)
    assert lost == 0 and errors[0].startswith("OOM") and OPTION in errors[-1]
    assert "allkeys-lru evicts nothing" in cluster.control("doctor").stdout
    cluster.nodes[-1].ask("CONFIG", "SET", OPTION, "yes")
    await_eviction(cluster.nodes, True)
    assert overfill(cluster, 1)[0] > 0


@pytest.mark.one_topology(1, "it adds the second shard")
def test_a_shard_that_joins_at_level_5_does_not_begin_to_evict(new_cluster):
    cluster = new_cluster(1, [POLICY])
    [node] = cluster.add_shard(1, "--max-feature-level=5")
    cluster.move("8192-16383", 1)
    assert node.info("raft")["raft_level"] == "5"
    lost, errors = overfill(cluster, 1)
    assert lost == 0 and errors[0].startswith("OOM")


def test_a_new_cluster_takes_the_option_from_its_configuration(new_cluster):
    cluster = new_cluster(1, [POLICY, f"--{OPTION}=yes"])
    await_eviction(cluster.nodes, True)
    cluster.nodes[0].restart(f"--{OPTION}=no")
    cluster.nodes[0].wait_for_log("ignoring the local values")
    await_eviction(cluster.nodes, True)


@pytest.mark.long
@pytest.mark.parametrize("version", RELEASES)
def test_an_upgrade_and_a_restore_keep_the_eviction_of_the_release(build, shards, version):
    evicts = version == "0.4.0"
    with Cluster(release(version), shards, 1, [POLICY]) as cluster:
        backup = cluster.directory / "backup"
        assert cluster.control("backup", backup).returncode == 0
        first, *others = cluster.nodes
        upgrade(cluster, build, others)
        upgrade(cluster, build, [first], f"--max-feature-level={5 if evicts else 4}")
        await_level(others, 6)
        await_eviction(cluster.nodes, evicts)
        assert "level 6" in first.text("CONFIG", "SET", OPTION, "no")
        first.ask("CONFIG", "SET", "max-feature-level", 0)
        await_level([first], 6)
        cluster.add_shard()
        first.ask("SAVE")
        first.restart()
        await_eviction(cluster.nodes, evicts)
        assert (overfill(cluster, shards - 1)[0] > 0) == evicts
        assert (INHERITED in first.log(), INHERITED in cluster.control("doctor").stdout) == (evicts, evicts)
        first.ask("CONFIG", "SET", OPTION, "no")
        await_eviction(cluster.nodes, False)

        with Cluster(build, shards=0) as restored:
            [node] = restored.prepare(1)
            done = restored.control("restore", backup, node.data, "--id", node.name, "--raft", f"127.0.0.1:{node.raft}")
            assert done.returncode == 0, done.stderr
            restored.start([node])
            await_level([node], 6)
            await_eviction([node], evicts)


@pytest.mark.one_topology(1, "only shard 0 decides")
@pytest.mark.long
def test_an_upgrade_obeys_a_no_in_one_configuration_and_ignores_a_cache_with_maxmemory(build):
    with Cluster(release("0.4.0"), 1, 2, [POLICY]) as cluster:
        upgrade(cluster, build, cluster.nodes[:1], f"--{OPTION}=no")
        await_eviction(cluster.nodes[:1], False)
        upgrade(cluster, build, cluster.nodes[1:])
        await_level(cluster.nodes, 6)
        await_eviction(cluster.nodes, False)
    with Cluster(release("0.4.0"), 1, 1, [POLICY, "--maxmemory=100mb"]) as cluster:
        upgrade(cluster, build, cluster.nodes)
        await_level(cluster.nodes, 6)
        cluster.nodes[0].ask("CONFIG", "SET", "maxmemory", 0)
        await_eviction(cluster.nodes, False)


@pytest.mark.long
def test_a_cap_of_5_does_not_make_a_cluster_of_0_3_0_evict(build, shards):
    with Cluster(release("0.3.0"), shards, 1, [POLICY]) as cluster:
        upgrade(cluster, build, cluster.nodes, "--max-feature-level=5")
        for node in cluster.nodes:
            node.wait_for_log("stays below 5")
        assert overfill(cluster, shards - 1)[0] == 0
        assert "stays below 5" in cluster.control("doctor").stdout
        upgrade(cluster, build, cluster.nodes, "--max-feature-level=5", f"--{OPTION}=no")
        await_level(cluster.nodes, 5)
        await_eviction(cluster.nodes, False)


@pytest.mark.one_topology(3, "the shards have different levels")
def test_the_option_waits_for_every_shard_and_for_the_configuration_file(new_cluster):
    cluster = new_cluster(1, [POLICY, "--max-feature-level=5"])
    first, second, _ = cluster.nodes
    file = cluster.directory / "quorum.conf"
    file.write_text("")
    first.wrapper = ["sh", "-c", 'program=$1; shift; exec "$program" "$0" "$@"', str(file)]
    first.restart()
    first.ask("CONFIG", "REWRITE")
    assert OPTION not in file.read_text()  # 0.4.0 would refuse the line
    for node in (first, second):
        node.ask("CONFIG", "SET", "max-feature-level", 0)
    await_level([first, second], 6)
    eventually("shard 0 knows shard 2", lambda: all(shard["online"] for shard in first.shards()["shards"]))
    assert "not supported by all shards" in first.text("CONFIG", "SET", OPTION, "no")
    await_eviction(cluster.nodes, True)
    cluster.nodes[2].ask("CONFIG", "SET", "max-feature-level", 0)
    eventually("all shards take the option", lambda: first.ask("CONFIG", "SET", OPTION, "yes"))
    first.ask("CONFIG", "REWRITE")
    assert f"{OPTION} yes" in file.read_text()


def test_denials_that_are_set_during_an_upgrade_last(build, shards, tmp_path):
    file = tmp_path / "users.acl"
    file.write_text("user first on nopass ~* +@bloom -@write\n")
    with Cluster(build, shards, 1, ["--max-feature-level=4", f"--aclfile={file}"]) as cluster:
        last = cluster.nodes[-1]
        file.write_text(next(line.decode() for line in last.ask("ACL", "LIST") if line.startswith(b"user first"))
                        + "\nuser loaded on nopass ~* +@bloom -@write\nuser line ~* +set +@bloom -@write -set\n")
        last.ask("ACL", "LOAD")
        (last.data / "reset-user.acl").write_text("user reset on nopass ~* +@bloom -@write\n")
        last.restart()
        last.wait_for_log("was reset")
        with last.client() as client:
            client.pipeline([
                ["ACL", "SETUSER", "whole", "~*", "+@bloom", "-@write"],
                ["ACL", "SETUSER", "selector", "(~* +@bloom", "-@write)"],
                ["ACL", "SETUSER", "steps", "~*", "+@bloom"], ["ACL", "SETUSER", "steps", "-@write"],
                ["ACL", "SETUSER", "steps", "on"],
                ["MULTI"], ["ACL", "SETUSER", "multi", "~*", "+@bloom"], ["ACL", "SETUSER", "multi", "-@write"], ["EXEC"],
                ["ACL", "SETUSER", "revoked", "(~* +set +@bloom -@write -set)"],
                ["MULTI"], ["ACL", "SETUSER", "queued", "~*", "+set", "+@bloom", "-@write"],
                ["ACL", "SETUSER", "queued", "-set"], ["EXEC"],
                *(["ACL", "SETUSER", user, "on"] for user in ("line", "revoked", "queued"))])
        for node in cluster.nodes:
            node.ask("CONFIG", "SET", "max-feature-level", 0)
        await_level(cluster.nodes, 6)
        for node in cluster.nodes:
            for user in ("first", "loaded", "reset", "whole", "selector", "steps", "multi", "line", "revoked", "queued"):
                assert node.ask("ACL", "DRYRUN", user, "BF.EXISTS", "k", 1) == b"OK", user
                assert b"no permissions" in node.ask("ACL", "DRYRUN", user, "BF.ADD", "k", 1), user
        assert "may have lost" not in cluster.control("doctor").stdout


def test_rules_about_future_commands_reach_every_shard_and_the_file(new_cluster, tmp_path):
    file = tmp_path / "users.acl"
    file.write_text("user file on +@timeseries -@write (+@array -@dangerous)\nuser writer +@json\n")
    cluster = new_cluster(1, [f"--aclfile={file}"])
    last = cluster.nodes[-1]
    last.ask("ACL", "SETUSER", "steps", "+@timeseries")
    last.ask("ACL", "SETUSER", "steps", "-@write")
    last.ask("ACL", "SAVE")
    last.ask("ACL", "LOAD")
    last.ask("SAVE")
    last.restart()
    for node in cluster.nodes:
        users = b"\n".join(node.ask("ACL", "LIST"))
        assert users.count(b"+@timeseries -@write") == 2 and b"+@array -@dangerous)" in users
    assert "may have lost" not in cluster.control("doctor").stdout


@pytest.mark.long
def test_doctor_names_the_users_that_0_3_0_stored_without_their_denial(build, shards):
    users = {"reader": "+@json -@write +set", "searcher": "+get (+@search +@string -@dangerous)",
             "future": "+@timeseries -@write", "writer": "+@json +@write", "plain": "+@read -@write",
             "named": "+@read +json.set -@write", "kept": "+set +@json -@write", "admin": "+@all"}
    with Cluster(release("0.3.0"), shards) as cluster:
        first = cluster.nodes[0]
        for name, rules in users.items():
            first.ask("ACL", "SETUSER", name, *rules.split())
        upgrade(cluster, build, cluster.nodes)
        await_level(cluster.nodes, 6)

        def named() -> list[str]:
            output = cluster.control("doctor").stdout
            return [name for name in users for _ in range(output.count(f"the user '{name}'"))]

        assert named() == ["reader", "searcher", "future", "named"]
        for name in ("reader", "named"):
            first.ask("ACL", "SETUSER", name, "-@write")
        first.ask("ACL", "SETUSER", "future", "+ping", "-@write", "+@timeseries")
        assert named() == ["searcher"]
