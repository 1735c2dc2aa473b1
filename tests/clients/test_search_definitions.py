"""test_search_definitions.py -- all shards have the same search indexes, and drop them together."""


import pytest
import redis

from lib.cluster import Client, Cluster, eventually, slot_of
from lib.module_values import HOLD_LEVEL, found_keys

CLUSTER = {"options": ["--notify-keyspace-events=Eg", "--request-timeout=30000"], "cluster_enabled": True}
LIST = "return redis.call('FT._LIST')"


def create(name, prefix, *options):
    return "FT.CREATE", name, "PREFIX", 1, prefix, *options, "SCHEMA", "n", "NUMERIC"


def copies(cluster):
    """Returns the indexes in the copy of each shard, which a script reads."""
    with cluster.client() as client:
        return [client.ask("EVAL", LIST, 1, cluster.key_in(shard)) for shard in range(len(cluster.shards))]


def write_documents(client, prefix, count=30):
    client.pipeline(("HSET", f"{prefix}{i}", "n", i) for i in range(count))
    return {f"{prefix}{i}".encode() for i in range(count)}


def transaction(client, *commands):
    return client.pipeline([["MULTI"], *commands, ["EXEC"]])[-1]


@pytest.fixture
def client(cluster):
    with cluster.client(1) as connection:
        connection.ask("FLUSHALL")
        yield connection


def test_every_shard_has_a_change_when_it_is_acknowledged(cluster, client, shards):
    client.ask(*create("a", "a:"))
    assert copies(cluster) == [[b"a"]] * shards
    for node in cluster.nodes:
        assert node.client().text(*create("a", "b:")) == "Index already exists"
        assert node.text(*create("a", "b:")) == "Index already exists"
    cluster.running(2).ask(*create("b", "b:"))
    cluster.running(2).ask("FT.ALIASADD", "other", "b")
    client.ask("FT.ALTER", "other", "SCHEMA", "ADD", "t", "TAG")
    assert [node.ask("FT._LIST") for node in cluster.nodes] == [[b"a", b"b"]] * shards
    assert client.ask("FT.DROPINDEX", "other") == b"OK"
    assert copies(cluster) == [[b"a"]] * shards
    assert client.text("FT.ALIASDEL", "other") == "Alias does not exist"
    assert client.pipeline([("SELECT", 1), create("c", "c:")])[1] == "Cannot create index on db != 0"


@pytest.mark.parametrize("flush", [
    [("FLUSHALL",)], [("FLUSHDB", "ASYNC")], [("MULTI",), ("FLUSHDB",), ("EXEC",)],
    [("EVAL", "redis.call('FLUSHALL')", 0)], [("EVAL", "redis.call('FLUSHDB')", 1, "key")]], ids=str)
def test_a_flush_drops_them_and_a_new_index_stays(cluster, client, shards, flush):
    client.pipeline([create("a", "a:"), ("FT.ALIASADD", "other", "a"), *flush])
    assert copies(cluster) == [[]] * shards
    assert client.pipeline([create("a", "a:"), *flush, create("other", "b:")])[-1] == b"OK"
    assert copies(cluster) == [[b"other"]] * shards


def test_other_flushes_and_an_undone_script_keep_them(cluster, client, shards):
    client.ask(*create("a", "a:"))
    for words in ("SELECT 1", "FLUSHDB", "SWAPDB 0 1", "SELECT 0", "SCRIPT FLUSH", "FUNCTION FLUSH"):
        client.ask(*words.split())
    undone = "redis.call('FLUSHALL') redis.call('CMS.INITBYDIM', 'huge', '1000000000', '10')"
    assert "changes nothing" in client.text("EVAL", undone, 0)
    client.ask(*create("b", "b:"))
    assert copies(cluster) == [[b"a", b"b"]] * shards


@pytest.mark.one_topology(3, "a cluster client flushes single shards")
def test_only_the_flush_of_shard_0_drops_them(cluster, client):
    client.ask(*create("a", "a:"))
    cluster.running(1).ask("FLUSHALL")
    assert copies(cluster) == [[b"a"]] * 3
    cluster.running(0).ask("FLUSHALL")
    assert cluster.running(2).ask("FT._LIST") == []
    eventually("no shard has it", lambda: copies(cluster) == [[]] * 3)


def test_dd_deletes_exactly_the_covered_keys(cluster, client, shards):
    keys = write_documents(client, "a:") | write_documents(client, "b:")
    client.pipeline([("SET", "a:text", 1), ("JSON.SET", "a:json", "$", '{"n":20}')])
    client.ask(*create("a", "a:", "FILTER", "@n >= 10"))
    client.ask("FT.ALIASADD", "other", "a")
    with cluster.client(2) as subscriber, cluster.client() as watcher:
        subscriber.ask("SUBSCRIBE", "__keyevent@0__:del")
        watcher.ask("WATCH", "a:20")
        assert cluster.running(1).ask("FT.DROPINDEX", "other", "DD") == b"OK"
        gone = {f"a:{i}".encode() for i in range(10, 30)}
        assert {subscriber.read()[2] for _ in gone} == gone
        assert transaction(watcher, ["PING"]) is None
    assert set(client.ask("KEYS", "*")) == keys - gone | {b"a:text", b"a:json"}
    assert copies(cluster) == [[]] * shards
    assert client.text("FT.DROPINDEX", "a", "DD") == "Unknown Index name"


@pytest.mark.parametrize("deletes", [False, True])
def test_redis_py_drops_an_index(cluster, client, deletes):
    keys = write_documents(client, "a:")
    client.ask(*create("a", "a:"))
    redis.Redis(port=cluster.running(2).plain).ft("a").dropindex(deletes)
    assert client.ask("FT._LIST") == [] and client.ask("DBSIZE") == (0 if deletes else len(keys))


def test_a_transaction_sees_its_own_changes(cluster, client, shards):
    kept = write_documents(client, "a:")
    write_documents(client, "b:")
    client.ask(*create("i", "a:"))
    assert transaction(client, ["FT.DROPINDEX", "i"], create("i", "b:"), ["FT._LIST"], ["FT.DROP", "i"],
                       ["FT.DROP", "i"], ["HSET", "b:1", "n", 1], ["FT._LIST"]) == \
        [b"OK", b"OK", [b"i"], b"OK", "Unknown Index name", 1, []]
    assert set(client.ask("KEYS", "*")) == kept | {b"b:1"}
    client.ask(*create("i", "a:"))
    assert transaction(client, ["FLUSHALL"], ["HSET", "a:1", "n", 1], ["FT.DROP", "i"], create("j", "a:")) == \
        [b"OK", 1, "Unknown Index name", b"OK"]
    assert copies(cluster) == [[b"j"]] * shards
    first, second = cluster.key_in(1), cluster.key_in(2)
    lent = [["SET", first, 1], ["RENAME", first, second]]
    assert transaction(client, *lent, create("k", "a:"), ["FT._LIST"]) == [b"OK"] * 3 + [[b"j", b"k"]]
    assert transaction(client, ["SUNION", first, "a:0"], ["FT._LIST"]) == [[], [b"j", b"k"]]
    forged = transaction(client, ["KEYS", "none"], ["FT.DROPINDEX", "j", "DD", "schema"])
    assert "wrong number" in forged[1]
    assert transaction(client, *lent, create("l", "b:"), ["FT.DROP", "j"], ["FT._LIST"]) == [b"OK"] * 4 + [[b"k", b"l"]]
    assert copies(cluster) == [[b"k", b"l"]] * shards and client.ask("EXISTS", "a:1", second) == 1
    assert transaction(client, *lent, create("m", "a:"), ["EVAL", "return redis.call('FLUSHALL')", 0],
                       create("n", "a:")) == [b"OK"] * 5
    assert copies(cluster) == [[b"n"]] * shards and client.ask("DBSIZE") == 0


def test_a_numbered_change_runs_once(cluster, client):
    commands = [("CLIENT", "SESSION", "definer", 1), create("a", "a:"), ("HSET", "a:1", "n", 1), ("FT.DROP", "a")]
    for shard in (1, 2):
        assert cluster.client(shard).pipeline(commands)[1:] == [b"OK", 1, b"OK"]
        assert client.ask("FT._LIST") == [] and client.ask("HSET", "a:2", "n", shard) == (shard == 1)


def test_a_denial_is_logged_and_deletes_nothing(cluster, client):
    keys = write_documents(client, "a:")
    client.ask("ACL", "SETUSER", "ann", "reset", "on", ">pw", "+@search", "+@transaction", "%R~a*")
    node = cluster.running(1)
    with Client(node.plain, login=("ann", "pw")) as ann:
        ann.ask(*create("a", "a:"))
        for attempt in (lambda: ann(*create("b", "b:")), lambda: ann("FT.DROPINDEX", "a", "DD"),
                        lambda: transaction(ann, ["FT.DROP", "a"])[0]):
            node.ask("ACL", "LOG", "RESET")
            assert attempt().startswith("NOPERM")
            (entry,) = node.ask("ACL", "LOG")
            assert b"key" in entry and b"ann" in entry
        assert client.ask("DBSIZE") == len(keys)
        client.ask("ACL", "SETUSER", "ann", "%W~a:*")
        assert ann.ask("FT.DROPINDEX", "a", "DD") == b"OK" and client.ask("DBSIZE") == 0


def test_skipinitialscan_survives_a_restart_and_ends_with_alter(new_cluster):
    cluster = new_cluster()
    client = cluster.client()
    old_keys = write_documents(client, "a:old")
    client.ask(*create("a", "a:", "SKIPINITIALSCAN"))
    keys = write_documents(client, "a:new")
    assert found_keys(client, "a") == keys
    for node in cluster.nodes:
        node.ask("SAVE")
        node.restart()
    client = cluster.client()
    assert found_keys(client, "a") == keys
    client.ask("FT.ALTER", "a", "SCHEMA", "ADD", "t", "TAG")
    assert found_keys(client, "a") == old_keys | keys
    transaction(client, ["FT.DROPINDEX", "a"], create("a", "a:", "SKIPINITIALSCAN"))
    assert found_keys(client, "a") == set()


@pytest.mark.one_topology(3, "slots move")
def test_dd_misses_no_key_while_slots_move(cluster, client):
    tag = "{" + cluster.key_in(1) + "}"
    owner = 1
    for _ in range(4):
        write_documents(client, tag, 300)
        client.ask(*create("a", tag))
        move = cluster.running().ask("QUORUM", "MOVE-SLOTS", slot_of(tag), (owner + 1) % 3)
        client.ask("FT.DROPINDEX", "a", "DD")
        assert client.ask("KEYS", "*") == []
        outcome = cluster.await_move(move)
        assert outcome in ("done", "flushed", "leader-changed", "timed-out")
        owner = (owner + (outcome == "done")) % 3
        cluster.settle()
        assert client.ask("DBSIZE") == 0
    cluster.move(slot_of(tag), (owner + 1) % 3)  # a key that a target had kept would appear now
    assert client.ask("KEYS", "*") == []
    if (owner + 1) % 3 != 1:
        cluster.move(slot_of(tag), 1)


@pytest.mark.one_topology(0, "the test adds a shard")
def test_a_new_shard_gets_them_once_it_has_the_level(build):
    with Cluster(build) as cluster:
        client = cluster.client()
        client.ask(*create("a", "a:", "SKIPINITIALSCAN"))
        (second,) = cluster.add_shard(1, HOLD_LEVEL)
        client.ask("ACL", "SETUSER", "after")  # the older shard still takes copies
        assert "after" in str(second.ask("ACL", "USERS"))
        assert "below feature level 5" in client.text("FT.DROPINDEX", "a", "DD")
        cluster.move("8000-16383", 1)
        keys = write_documents(client, "a:")
        second.ask("CONFIG", "SET", "max-feature-level", 0)
        eventually("it has the index", lambda: copies(cluster) == [[b"a"]] * 2)
        assert found_keys(client, "a") == keys
        cluster.move("0-7999", 1)
        client.ask("EVAL", "redis.call('FLUSHALL')", 1, "key")
        assert client.ask("FT._LIST") == []
