"""test_keys.py -- MIGRATE and DEBUG work on the keys of every shard."""

import pytest

from lib.cluster import Client, Cluster, redis_server

CLUSTER = {"options": ["--enable-debug-command=yes"]}


def test_migrate_needs_only_its_own_permission(cluster):
    client = cluster.client(protocol=3)
    client.pipeline([("MSET", "a", 1, "b", 2), ("RPUSH", "c", "x"), ("EXPIRE", "a", 1000),
                     ("ACL", "SETUSER", "mover", "on", "nopass", "~*", "+migrate")])
    with redis_server() as port, Client(port) as target, cluster.client() as mover:
        def migrate(*words):
            return mover.text("MIGRATE", "127.0.0.1", port, "", 0, 30000, *words)
        mover.ask("AUTH", "mover", "any")
        assert migrate("KEYS", "none", "{a}none") == "NOKEY"
        assert migrate("COPY", "KEYS", "c") == "OK"
        assert "BUSYKEY" in migrate("KEYS", "a", "none", "c")
        assert client("MGET", "a", "b") == [None, b"2"] and client("LLEN", "c") == 1
        assert migrate("REPLACE", "KEYS", "b", "c") == "OK"
        assert client("EXISTS", "a", "b", "c") == 0 and target("EXISTS", "a", "b", "c") == 3
        assert target("TTL", "a") > 0 and target("TTL", "b") == -1
    client.ask("ACL", "DELUSER", "mover")


def test_migrate_deletes_as_its_client(cluster):
    client = cluster.client(protocol=3)
    client.pipeline([("MSET", "a", 1, "b", 2), ("CLIENT", "TRACKING", "ON", "NOLOOP"), ("MGET", "a", "b"),
                     ("CONFIG", "RESETSTAT")])
    with redis_server() as port:
        assert client("MIGRATE", "127.0.0.1", port, "", 0, 30000, "KEYS", "a", "b") == b"OK"
    assert client("PING") == b"PONG"  # and no invalidation
    assert not {"cmdstat_del", "cmdstat_exec"} & set(cluster.running().info("commandstats"))


@pytest.mark.one_topology(3, "the digest of one shard covers more")
def test_the_digest_of_shards_ignores_their_history(cluster):
    client = cluster.client()
    digest = client("DEBUG", "DIGEST")
    client.pipeline([("ACL", "SETUSER", "new"), *[("EVAL", "return 2", 1, cluster.key_in(i)) for i in range(3)]])
    assert client("DEBUG", "DIGEST") == digest


def test_digests_are_those_of_one_shard(new_cluster, build):
    commands = [("MSET", "a", 1, "b", "two"), ("EXPIREAT", "a", 2**32), ("SADD", "c", "x", "y"),
                ("SCRIPT", "LOAD", "return 1"), ("DEBUG", "DIGEST-VALUE", "c", "none", "a", "b"),
                ("DEBUG", "DIGEST"), ("DEBUG", "RELOAD"), ("DEBUG", "DIGEST"), ("DEBUG", "OBJECT", "none")]
    with Cluster(build, **CLUSTER) as single:
        expected = single.client().pipeline(commands)
    assert expected[6] == b"OK"
    assert new_cluster(**CLUSTER).client(1).pipeline(commands) == expected


@pytest.mark.parametrize("extra", [(), ("RENAME",), ("SET",)], ids=["reads", "copies", "writes"])
def test_hello_changes_the_protocol_of_the_later_replies_of_a_transaction(cluster, extra):
    client = cluster.client()
    first, last, absent = cluster.key_in(1, "hello"), cluster.key_in(2, "hello"), cluster.key_in(0, "none")
    client.ask("DEL", first, last)
    client.pipeline([("HSET", first, "f", "v"), ("HSET", last, "f", "v")])
    looks = [("HGETALL", first), ("HGETALL", last), ("GET", absent)]
    commands = [*looks, ("HELLO", 3), *looks, ("HELLO", 2), *looks, *[(word, first, last) for word in extra]]
    client.pipeline([("MULTI",), *commands])
    kinds = b"".join(kind for kind, _ in client.typed("EXEC")[1])
    assert kinds == b"**$%%%_***$" + b"+" * len(extra)
