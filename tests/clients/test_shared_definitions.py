"""test_shared_definitions.py -- all shards have the same users, functions, scripts and options."""

import base64
import signal

import pytest

from lib.cluster import Client, Error, eventually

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


def transact(client, *commands):
    """Returns the replies of a transaction, with the first word in place of each error."""
    replies = client.pipeline([("MULTI",), *commands, ("EXEC",)])[-1]
    assert isinstance(replies, list), replies
    return [str(reply).split()[0] if isinstance(reply, Error) else reply for reply in replies]


def setter(value):
    return f"#!lua name=set\nredis.register_function('put', function(k) return redis.call('set', k[1], {value}, 'get') end)"


@pytest.mark.parametrize("shard", [0, 1])
def test_a_transaction_runs_the_code_that_it_has_changed(cluster, shards, shard):
    client, key = cluster.client(shard), cluster.key_in(2 - shard, f"code{shard}")
    put, script = ("FCALL", "put", 1, key), "return redis.call('incr', KEYS[1])"
    assert transact(client, put, ("FUNCTION", "LOAD", setter(1)), put) == ["ERR", b"set", None]
    dump = client("FUNCTION", "DUMP")
    assert transact(client, put, ("FUNCTION", "LOAD", "REPLACE", setter(2)), put, ("FUNCTION", "LOAD", setter(3)), put,
                    ("FUNCTION", "FLUSH"), put, ("FUNCTION", "LIST"), ("FUNCTION", "RESTORE", dump), put, put
                    ) == [b"1", b"set", b"1", "ERR", b"2", b"OK", "ERR", [], b"OK", b"2", b"1"]
    assert transact(client, ("FUNCTION", "LOAD", "REPLACE", setter(1)), put, ("KEYS", key)) == [b"set", b"1", [key.encode()]]
    undeclared = ("EVAL", "return redis.call('exists', ARGV[1])", 1, key, f"{{{key}}}x")
    assert transact(client, ("FUNCTION", "LOAD", "REPLACE", setter(1) + " "), put, undeclared) == [b"set", b"1", 0]
    assert client("FUNCTION", "DUMP") != dump
    digest = client("SCRIPT", "LOAD", script)
    add = ("EVALSHA", digest, 1, key)
    assert transact(client, ("FUNCTION", "DELETE", "set"), put, add, ("SCRIPT", "FLUSH"), add, ("SCRIPT", "EXISTS", digest),
                    ("SCRIPT", "LOAD", script), add) == [b"OK", "ERR", 2, b"OK", "NOSCRIPT", [0], digest, 3]
    assert client(*add) == 4


def test_a_transaction_has_the_permissions_that_it_has_changed(cluster):
    client, key = cluster.client(1), cluster.key_in(2, "rights")
    client.ask("ACL", "SETUSER", "self", "on", "nopass", "+@all", "~*")
    client.ask("AUTH", "self", "any")
    revoke, grant = ("ACL", "SETUSER", "self", "-incr"), ("ACL", "SETUSER", "self", "+incr")
    add, script = ("INCR", key), ("EVAL", "return redis.call('incr', KEYS[1])", 1, key)
    assert transact(client, add, revoke, add, grant, add) == [1, b"OK", "NOPERM", b"OK", 2]
    assert transact(client, script, revoke, script) == [3, b"OK", "ERR"]
    assert transact(client, script, grant, script) == ["ERR", b"OK", 4]
    assert transact(client, add, ("ACL", "DELUSER", "self"), add, script) == [5, 1, "NOPERM", "NOPERM"]
    assert cluster.client()("GET", key) == b"5"
