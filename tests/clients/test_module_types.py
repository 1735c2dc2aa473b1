"""test_module_types.py -- JSON documents, filters, sketches and time series are ordinary values."""

import json
import threading

import pytest

from lib.cluster import LATEST_LEVEL, Cluster, eventually, slot_of
from lib.module_values import HOLD_LEVEL, finish_upgrade, json_option

CLUSTER = {"options": ["--notify-keyspace-events=KA", "--command-max-growth=16mb"]}
# For each type: a command that creates a value, and one that changes it.
TYPES = {
    "ReJSON-RL": ("JSON.SET $ [1]", "JSON.ARRAPPEND $ 2"),
    "MBbloom--": ("BF.RESERVE 0.01 100", "BF.ADD item"),
    "MBbloomCF": ("CF.RESERVE 100", "CF.ADD item"),
    "CMSk-TYPE": ("CMS.INITBYDIM 10 2", "CMS.INCRBY item 1"),
    "TopK-TYPE": ("TOPK.RESERVE 3", "TOPK.ADD item"),
    "TDIS-TYPE": ("TDIGEST.CREATE", "TDIGEST.ADD 1"),
    "TSDB-TYPE": ("TS.CREATE LABELS room 1", "TS.ADD 1 2"),
}
LARGE_DOCUMENT = json.dumps({"count": 0, "rows": [f"{i:0100}" for i in range(15_000)]})


def at(key, line):
    name, *rest = line.split()
    return name, key, *rest


@pytest.fixture
def client(cluster):
    with cluster.client() as connection:
        connection.ask("FLUSHALL")
        yield connection


@pytest.mark.parametrize("kind", TYPES)
def test_generic_commands_take_the_type(cluster, client, kind):
    create, change = TYPES[kind]
    key, other = cluster.key_in(1), cluster.key_in(2)
    client.ask(*at(key, create))
    client.ask("EXPIRE", key, 1000)
    client.ask(*at(key, change))
    payload = client.ask("DUMP", key)
    client.ask("RENAME", key, other)
    client.ask("COPY", other, key)
    assert client.ask("DUMP", key) == payload and 0 < client.ask("TTL", key) <= 1000
    assert client.text("TYPE", key) == kind and client.ask("OBJECT", "ENCODING", key) == b"raw"
    assert client.ask("MEMORY", "USAGE", key) > 0
    client.ask("SET", "text", "")
    found, cursor = set(), None
    while cursor != b"0":
        cursor, keys = client.ask("SCAN", cursor or 0, "TYPE", kind, "COUNT", 1000)
        found |= set(keys)
    assert found == {key.encode(), other.encode()}
    for words in (("GET", key), ("SORT", key), ("BLPOP", key, 0), ("XLEN", key)):
        assert client.text(*words).startswith("WRONGTYPE")
    client.ask("PEXPIRE", key, 1)
    eventually("the key expires", lambda: client.ask("EXISTS", key) == 0)


@pytest.mark.parametrize("kind", TYPES)
def test_other_clients_learn_of_a_change(cluster, client, kind):
    create, change = TYPES[kind]
    key = cluster.key_in(1)
    client.ask(*at(key, create))
    with cluster.client() as watcher, cluster.client(protocol=3) as tracker, \
            cluster.client(1) as subscriber, cluster.client() as feed:
        watcher.ask("WATCH", key)
        tracker.ask("CLIENT", "TRACKING", "ON")
        tracker.ask("TYPE", key)
        subscriber.ask("SUBSCRIBE", f"__keyspace@0__:{key}")
        feed.ask("QUORUM", "CHANGES")
        client.ask(*at(key, change))
        name = change.split()[0].lower().encode()
        assert watcher.pipeline([["MULTI"], ["TYPE", key], ["EXEC"]])[-1] is None
        assert tracker.read() == [b"invalidate", [key.encode()]]
        while (event := feed.read())[0] != b"change":
            pass
        assert (event[2][0], event[2][2]) == (name, key.encode())
        assert subscriber.read()[2] == name


def test_transactions_and_scripts_span_shards(cluster, client):
    keys = {kind: cluster.key_in(number) for number, kind in enumerate(TYPES)}
    replies = client.pipeline([["MULTI"], *(at(keys[kind], TYPES[kind][0]) for kind in TYPES),
                               ["EXEC"]])
    assert replies[-1] == [b"OK"] * len(TYPES)
    payloads = [client.ask("DUMP", key) for key in keys.values()]
    calls = " ".join("redis.call('" + "','".join(at(keys[kind], TYPES[kind][1])) + "')"
                     for kind in TYPES)
    refused = " redis.call('BF.RESERVE', 'huge', '0.01', '30000000')"
    assert "command-max-growth" in client.text("EVAL", calls + refused, 0)
    assert [client.ask("DUMP", key) for key in keys.values()] == payloads
    client.ask("EVAL", calls, 0)
    assert not {client.ask("DUMP", key) for key in keys.values()} & set(payloads)


def test_commands_with_several_keys_span_shards(cluster, client):
    keys = [cluster.key_in(shard) for shard in range(3)]
    client.ask("JSON.MSET", keys[0], "$", "[0]", keys[1], "$", "[1]", keys[2], "$", LARGE_DOCUMENT)
    assert client.text("JSON.MSET", keys[0], "$", "7", keys[1], "$", "{") != "OK"
    client.ask("JSON.MSET", keys[1], "$[0]", "5", keys[2], "$.count", "6")
    assert client.ask("JSON.MGET", *keys, "$[0]") == [b"[0]", b"[5]", b"[]"]
    assert client.ask("JSON.GET", keys[2], "$.count") == b"[6]"
    for width in (10, 200_000):  # the wider ones travel in pieces
        client.ask("DEL", *keys)
        for number, key in enumerate(keys):
            client.ask("CMS.INITBYDIM", key, width, 2)
            client.ask("CMS.INCRBY", key, "item", number + 1)
        client.ask("CMS.MERGE", keys[0], 2, *keys[1:], "WEIGHTS", 1, 10)
        assert client.ask("CMS.QUERY", keys[0], "item") == [32]
    client.ask("DEL", *keys)
    for number, key in enumerate(keys[1:]):
        client.ask("TDIGEST.CREATE", key)
        client.ask("TDIGEST.ADD", key, number + 1)
    client.ask("TDIGEST.MERGE", keys[0], 2, *keys[1:])
    assert [client.text(name, keys[0]) for name in ("TDIGEST.MIN", "TDIGEST.MAX")] == ["1", "2"]


def test_they_are_evicted(cluster, client):
    for kind, (create, _) in TYPES.items():
        client.ask(*at(kind, create))
    client.ask("CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "maxmemory", 1)
    try:
        eventually("all keys are evicted", lambda: client.ask("DBSIZE") == 0)
    finally:
        client.ask("CONFIG", "SET", "maxmemory", 0, "maxmemory-policy", "noeviction")


@pytest.mark.one_topology(3, "slots move")
def test_large_values_move_while_they_change(cluster, client):
    tag = "{" + cluster.key_in(0) + "}"
    client.ask("JSON.SET", tag + "document", "$", LARGE_DOCUMENT)
    client.ask("BF.RESERVE", tag + "filter", 0.001, 2_000_000)
    written, stop = [], threading.Event()

    def write():
        with cluster.client(2) as writer:
            while not stop.is_set():
                writer.ask("JSON.NUMINCRBY", tag + "document", "$.count", 1)
                writer.ask("JSON.ARRINSERT", tag + "document", "$.rows", 0, len(written))
                writer.ask("BF.ADD", tag + "filter", len(written))
                written.append(len(written))

    thread = threading.Thread(target=write)
    thread.start()
    try:
        eventually("the writer has begun", lambda: written)
        for shard in (1, 0):
            cluster.move(slot_of(tag[1:-1]), shard)
        assert thread.is_alive()
    finally:
        stop.set()
        thread.join()
    assert json.loads(client.ask("JSON.GET", tag + "document")) == {
        "count": len(written), "rows": written[::-1] + json.loads(LARGE_DOCUMENT)["rows"]}
    assert all(client.ask("BF.MEXISTS", tag + "filter", *written))


def restore(cluster):
    """Returns an unsharded cluster, not started, that has the data of a new backup."""
    backup, restored = cluster.directory / "backup", Cluster(cluster.build)
    node = restored.nodes[0]
    eventually("there is a backup", lambda: cluster.control("backup", backup).returncode == 0)
    done = cluster.control("restore", backup, node.data, "--id", node.name,
                           "--raft", f"127.0.0.1:{node.raft}")
    assert done.returncode == 0, done.stderr
    return restored


def test_a_backup_restores_them(cluster, client):
    for kind, lines in TYPES.items():
        for line in lines:
            client.ask(*at(kind, line))
    client.ask("JSON.SET", "document", "$", LARGE_DOCUMENT)
    client.ask("BF.INSERT", "filter", "CAPACITY", 500_000, "ITEMS", "item")
    with restore(cluster) as restored:
        for key in (*TYPES, "document", "filter"):
            assert restored.nodes[0].ask("DUMP", key) == client.ask("DUMP", key)


def test_recovery_and_restore_leave_the_option_unset(new_cluster, shards):
    cluster = new_cluster(1, [HOLD_LEVEL])
    finish_upgrade(cluster)
    backup, first = cluster.directory / "backup", cluster.running()
    assert cluster.control("backup", backup).returncode == 0
    first.kill()
    assert cluster.control("recover", first.data, "--yes", "--force").returncode == 0
    first.start()
    count = 3 if shards == 1 else 1
    with Cluster(cluster.build, 0) as restored:
        for shard in range(count):
            (node,) = restored.prepare()
            done = cluster.control("restore", backup, node.data, "--id", node.name,
                                   "--raft", f"127.0.0.1:{node.raft}", "--shard", f"{shard}/{count}")
            assert done.returncode == 0, done.stderr
            node.start()
        for node in cluster.nodes + restored.nodes:
            assert eventually("it answers", lambda n=node: json_option(n.client())) == "unset"


@pytest.mark.one_topology(3, "the shards have different levels")
def test_a_shard_at_an_older_level_never_gets_them(client, new_cluster):
    """The commands of the types wait for all shards, but RESTORE needs only the key's shard."""
    client.ask("BF.ADD", "filter", "item")
    payload = client.ask("DUMP", "filter")
    cluster = new_cluster(1, [HOLD_LEVEL])
    older, newer = cluster.running(0), cluster.running(1)
    newer.ask("CONFIG", "SET", "max-feature-level", 0)
    eventually("the level rises", lambda: newer.info("raft")["raft_level"] == str(LATEST_LEVEL))
    key, other = cluster.key_in(1), cluster.key_in(0)
    newer.ask("RESTORE", key, 0, payload)
    assert cluster.await_move(older.ask("QUORUM", "MOVE-SLOTS", slot_of(key), 0)) == "mismatch"
    newer.wait_for_log("shard 0 is below the feature level")
    for node in (older, newer):
        for name in ("RENAME", "COPY"):
            assert "all nodes are upgraded" in node.text(name, key, other)
    script = "redis.call('DEL', KEYS[1]) redis.call('RESTORE', KEYS[2], 0, ARGV[1])"
    assert "all nodes are upgraded" in newer.text("EVAL", script, 2, key, other, payload)
    assert (older.ask("EXISTS", key), older.ask("EXISTS", other)) == (1, 0)
    restored = restore(cluster)
    restored.nodes[0].options.append(HOLD_LEVEL)  # only the restore raises the level
    with restored:
        assert restored.nodes[0].ask("BF.EXISTS", key, "item") == 1
