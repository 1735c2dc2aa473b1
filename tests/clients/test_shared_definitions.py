"""test_shared_definitions.py -- all shards have the same users, functions, scripts and options."""

import base64
import signal

import pytest

from lib.cluster import Client, eventually

CLUSTER = {"options": ["--request-timeout=30000"], "cluster_enabled": True}
LIBRARY = "#!lua name=lib\nredis.register_function('seven', function() return 7 end)"


def users(node):
    return node.ask("ACL", "USERS")


@pytest.mark.one_topology(1, "the test adds the second shard")
def test_a_new_shard_gets_the_users_and_its_files_reach_all_shards(new_cluster):
    cluster = new_cluster(1, ["--maxmemory=900mb"], cluster_enabled=True)
    first, file = cluster.running(), cluster.directory / "users.acl"
    first.ask("ACL", "SETUSER", "ann", "on", ">pw", "+@all", "~*")
    file.write_text("user own on >pw +@all ~*\n")
    second, = cluster.add_shard(1, "--maxmemory=800mb", f"--aclfile={file}")
    eventually("the new shard has the users", lambda: users(second) == [b"ann", b"default"])
    assert second.ask("CONFIG", "GET", "maxmemory")[1] == str(900 << 20).encode()
    assert Client(second.port, login=("ann", "pw"))("PING") == b"PONG"
    assert second.ask("ACL", "LOAD") == b"OK"
    assert users(first) == users(second) == [b"default", b"own"]
    (second.data / "reset-user.acl").write_text("user rescue on >pw +@all\n")
    second.signal(signal.SIGHUP)
    eventually("the user is reset", lambda: b"rescue" in users(first) and b"rescue" in users(second))


def test_every_master_takes_the_same_commands(cluster, shards):
    for node in reversed(cluster.nodes):
        assert node.ask("FUNCTION", "LOAD", LIBRARY) == b"lib"
        assert [other.ask("FCALL", "seven", 0) for other in cluster.nodes] == [7] * shards
    dump = cluster.running(1).ask("FUNCTION", "DUMP")
    for words in (("FUNCTION", "DELETE", "lib"), ("FUNCTION", "RESTORE", dump)):
        assert [node.ask(*words) for node in cluster.nodes] == [b"OK"] * shards
    assert cluster.running(1).ask("FCALL", "seven", 0) == 7


def test_only_options_of_the_cluster_reach_other_shards(cluster):
    last = cluster.nodes[-1]
    assert last.ask("CONFIG", "SET", "maxmemory", "700mb", "timeout", "5000") == b"OK"
    for node in cluster.nodes:
        assert node.ask("CONFIG", "GET", "maxmemory")[1] == str(700 << 20).encode()
        assert node.ask("CONFIG", "GET", "timeout")[1] == (b"5000" if node is last else b"0")


def test_users_are_set_over_http(cluster):
    cluster.running().ask("ACL", "SETUSER", "own", "on", ">pw", "+@all")
    cluster.running(1).open("/cmd", b'["ACL", "SETUSER", "web"]', **{
        "Content-Type": "application/json",
        "Authorization": "Basic " + base64.b64encode(b"own:pw").decode()}).close()
    assert all(b"web" in users(node) for node in cluster.nodes)


@pytest.mark.one_topology(3, "shard 0 dies")
def test_scripts_load_while_shard_0_is_down(cluster):
    first, second, _ = cluster.nodes
    first.ask("ACL", "SETUSER", "kept")
    first.kill()
    digest = second.ask("SCRIPT", "LOAD", "return 8")
    assert second.ask("EVALSHA", digest, 0) == 8
    second.ask("CONFIG", "SET", "request-timeout", "500")
    assert second.text("ACL", "DELUSER", "kept").startswith("CLUSTERDOWN")
    second.ask("CONFIG", "SET", "request-timeout", "30000")
    first.start()
    eventually("shard 0 has the script", lambda: first.ask("SCRIPT", "EXISTS", digest) == [1])
    assert b"kept" in users(first)
