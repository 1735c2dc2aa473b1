"""test_later_streams.py -- idempotent XADD, XNACK, and MAXCOUNT and MAXSIZE in stream reads."""

import pytest

from lib.cluster import LATEST_LEVEL, Client, eventually, redis_server, slot_of
from lib.resp import encode, fields

FATAL = 2**63 - 1
CALL = "return redis.call(unpack(ARGV))"


@pytest.fixture
def client(cluster):
    connection = cluster.client()
    connection.ask("FLUSHALL")
    return connection


def add(client, key, producer, name):
    return client.ask("XADD", key, "IDMP", producer, name, "*", "f", "v")


def counters(client, key):
    info = fields(client.ask("XINFO", "STREAM", key))
    names = "idmp-duration idmp-maxsize pids-tracked iids-tracked iids-added iids-duplicates"
    return [info.get(name) for name in names.split()]


def deliver(client, key, count):
    client.pipeline(("XADD", key, i + 1, "f", "v") for i in range(count))
    client.ask("XGROUP", "CREATE", key, "g", 0)
    client.ask("XREADGROUP", "GROUP", "g", "c", "STREAMS", key, ">")


def pending(client, key):
    return [(row[0], row[1], row[3]) for row in client.ask("XPENDING", key, "g", "-", "+", 99)]


def claim(client, key):
    reply = client.ask("XREADGROUP", "GROUP", "g", "d", "CLAIM", FATAL, "STREAMS", key, ">")
    return [entry[0] for entry in reply[0][1]]


def test_a_repeated_message_is_added_once(client):
    client.ask("XADD", "s", 1, "f", "v")
    assert counters(client, "s") == [None] * 6
    first = add(client, "s", "p", "a")
    assert add(client, "s", "q", "a") != first
    client.ask("XDEL", "s", first)
    assert add(client, "s", "p", "a") == first
    auto = client.ask("XADD", "s", "IDMPAUTO", "p", "*", "a", 1, "b", 2)
    assert client.ask("XADD", "s", "IDMPAUTO", "p", "*", "b", 2, "a", 1) == auto
    others = [("a", 2, "b", 1), ("a1", "", "b", 2), ("a", 1, "a", 1), ("b", 2, "b", 2)]
    client.pipeline(("XADD", "s", "IDMPAUTO", "p", "*", *pairs) for pairs in others)
    assert client.ask("XLEN", "s") == 7 and counters(client, "s") == [100, 100, 2, 7, 7, 2]
    client.ask("XIDMPRECORD", "s", "r", "a", auto)
    assert add(client, "s", "r", "a") == auto


def test_ids_are_bounded_by_number_and_time(client):
    client.ask("CONFIG", "SET", "stream-idmp-maxsize", 2)
    ids = [add(client, "s", "p", name) for name in "abc"]
    client.ask("CONFIG", "SET", "stream-idmp-maxsize", 100)
    assert add(client, "s", "p", "b") == ids[1] and add(client, "s", "p", "a") not in ids
    client.ask("XCFGSET", "s", "IDMP-MAXSIZE", 2)
    assert counters(client, "s") == [100, 2, 1, 2, 4, 1]
    client.ask("XCFGSET", "s", "IDMP-DURATION", 1)
    assert counters(client, "s") == [1, 2, 0, 0, 4, 1]
    first = add(client, "s", "p" * 10000, "a")
    size = client.ask("MEMORY", "USAGE", "s")
    eventually("the ID expires", lambda: add(client, "s", "p" * 10000, "a") != first)
    eventually("it is freed", lambda: add(client, "s", "p", "a")
               and client.ask("MEMORY", "USAGE", "s") < size - 5000)


def test_a_lasting_id_does_not_keep_expired_ones(client):
    client.ask("XADD", "s", 1, "f", "v")
    client.ask("XADD", "s", "9000000000000-0", "f", "v")
    lasting = add(client, "s", "p", "a")
    size = client.ask("MEMORY", "USAGE", "s")
    client.pipeline(("XIDMPRECORD", "s", f"{i:01000}", "a", 1) for i in range(100))
    assert client.ask("MEMORY", "USAGE", "s") < size + 10000
    assert add(client, "s", "p", "a") == lasting


def test_a_duplicate_counts_beside_keys_of_other_shards(cluster, client):
    key, other = cluster.key_in(1), cluster.key_in(2, "other")
    first = add(client, key, "p", "a")
    script = "redis.call('GET', KEYS[2]) " + CALL
    with cluster.client() as watcher:
        watcher.ask("WATCH", key)
        assert client.ask("EVAL", script, 2, key, other, "XADD", key, "IDMP", "p", "a", "*", 1, 1) == first
        assert watcher.pipeline([["MULTI"], ["XLEN", key], ["EXEC"]])[2] == [1]
    assert counters(client, key)[4:] == [1, 1]
    twice = "redis.call(unpack(ARGV)) redis.call('XADD', KEYS[1], '*', 1, 1) " + script
    assert client.ask("EVAL", twice, 2, key, other, "XADD", key, "IDMP", "p", "a", "*", 1, 1) == first
    assert counters(client, key)[4:] == [1, 3]


def test_a_copy_has_more_ids_than_fit_in_one_piece(cluster, client):
    key, other = cluster.key_in(1), cluster.key_in(2, "other")
    client.pipeline(("XADD", key, "IDMP", f"{i:010000}", "a", "*", "f", "v") for i in range(300))
    assert client.ask("COPY", key, other) == 1
    assert counters(client, other) == counters(client, key) == [100, 100, 300, 300, 300, 0]


@pytest.mark.one_topology(3, "the shards have different levels")
def test_a_shard_at_an_older_level_gets_nothing_that_it_lacks(new_cluster):
    cluster = new_cluster(1, ["--max-feature-level=6"])
    older, newer = cluster.running(0).client(), cluster.running(1).client()
    newer.ask("CONFIG", "SET", "max-feature-level", 0)
    eventually("the level rises", lambda: newer.info("raft")["raft_level"] == str(LATEST_LEVEL))
    key, released, other = cluster.key_in(1), cluster.key_in(1, "released"), cluster.key_in(0)
    add(newer, key, "p", "a")
    deliver(newer, released, 1)
    newer.ask("EVAL", CALL, 1, released, "XNACK", released, "g", "FAIL", "IDS", 1, 1)
    for name in (key, released):
        assert cluster.await_move(older.ask("QUORUM", "MOVE-SLOTS", slot_of(name), 0)) == "mismatch"
        for node in (older, newer):
            assert node.ask("EVAL", CALL, 2, name, other, "XLEN", name) == 1
            for command in ("RENAME", "COPY"):
                assert "all nodes are upgraded" in node.text(command, name, other)
    script = ("EVAL", CALL, 2, key, other)
    assert "all nodes are upgraded" in newer.text(*script, "XADD", other, "IDMP", "p", "a", "*", 1, 1)
    assert "ERR" in newer.text("XADD", other, "IDMP", "p", "a", "*", 1, 1)
    assert "not supported by all shards" in newer.text("INCREX", other)
    assert older.ask("EXISTS", other) == 0
    deliver(older, other, 2)
    older.ask("XADD", other, 3, "f", "v")
    before = older.ask("DUMP", other)
    assert "all nodes are upgraded" in newer.text(*script, "XNACK", other, "g", "FAIL", "IDS", 1, 1)
    assert "syntax" in newer.text(*script, "XREADGROUP", "GROUP", "g", "c", "MAXCOUNT", 1,
                                  "STREAMS", other, ">")
    assert older.ask("DUMP", other) == before


def test_bad_arguments_are_refused(client):
    deliver(client, "s", 2)
    client.ask("XADD", "s", "9000000000000-0", "f", "v")
    add(client, "s", "p", "a")
    before = client.ask("DUMP", "s")
    for line, error in (
        ("XADD s IDMP p b 9000000000005-0 f v", "only with auto-generated IDs"),
        ("XADD s IDMP p b IDMPAUTO p * f v", "multiple times"),
        ("XADD s IDMP  b * f v", "non-empty producer"), ("XADD s IDMP p  * f v", "non-empty idem"),
        ("XCFGSET s", "At least one"), ("XCFGSET none IDMP-MAXSIZE 1", "no such key"),
        ("XCFGSET s IDMP-DURATION 86401", "between 1 and 86400"), ("XCFGSET s IDMP-MAXSIZE", "syntax"),
        ("XCFGSET s IDMP-MAXSIZE 1 IDMP-MAXSIZE 1", "multiple times"),
        ("XIDMPRECORD s p b 7-0", "No such message"), ("XIDMPRECORD s p a 1-0", "different stream ID"),
        ("XNACK s none FAIL IDS 1 1", "NOGROUP"), ("XNACK s g MAYBE IDS 1 1", "mode must be"),
        ("XNACK s g FAIL IDS 2 1", "match numids"), ("XNACK s g FAIL IDS 2 1 x", "Invalid stream ID"),
        ("XNACK s g FAIL IDS 1 1 RETRYCOUNT -1", ">= 0"), ("XNACK s g FAIL FORCE FORCE FORCE", "IDS"),
        ("XREAD COUNT 2 MAXCOUNT 1 STREAMS s t 0 0", "greater than or equal"),
        ("XREADGROUP GROUP g c MAXSIZE 0 STREAMS s t > >", "positive integer"),
        ("XREADGROUP GROUP g c MAXCOUNT 1 STREAMS s t > >", "NOGROUP"),
    ):
        assert error in client.text(*line.split(" ")), line
    assert client.ask("DUMP", "s") == before


def test_released_entries_are_claimed_first_and_in_order(client):
    deliver(client, "s", 6)
    client.ask("XACK", "s", "g", 6)
    assert client.ask("XNACK", "s", "g", "SILENT", "IDS", 3, 3, 6, 9) == 1
    assert client.ask("XNACK", "s", "g", "FATAL", "IDS", 1, 1) == 1
    assert client.ask("XNACK", "s", "g", "FAIL", "FORCE", "RETRYCOUNT", 7, "IDS", 3, 6, 9, 2) == 2
    assert client.ask("XPENDING", "s", "g") == [6, b"1-0", b"6-0", [[b"c", b"2"]]]
    assert client.ask("XPENDING", "s", "g", "IDLE", FATAL, "-", "+", 1) == [[b"1-0", b"", -1, FATAL]]
    group = fields(fields(client.ask("XINFO", "STREAM", "s", "FULL"))["groups"][0])
    assert group["nacked-count"] == 4 and group["pending"][2] == [b"3-0", b"", 0, 0]
    assert client.ask("XGROUP", "DELCONSUMER", "s", "g", "c") == 2
    client.ask("COPY", "s", "t")
    assert claim(client, "s") == [b"3-0", b"1-0", b"6-0", b"2-0"]
    assert pending(client, "s")[0] == (b"1-0", b"d", FATAL)
    assert client.ask("XCLAIM", "t", "g", "e", FATAL, 1, "JUSTID") == [b"1-0"]
    assert client.ask("XACK", "t", "g", 2) == 1 and client.ask("XACKDEL", "t", "g", "IDS", 1, 3) == [1]
    assert client.ask("XDELEX", "t", "ACKED", "IDS", 1, 6) == [2]
    assert client.ask("XAUTOCLAIM", "t", "g", "e", FATAL, 0, "JUSTID")[1] == [b"6-0"]
    assert b"nacked-count" not in fields(client.ask("XINFO", "STREAM", "t", "FULL"))["groups"][0]


@pytest.mark.parametrize("shard", [0, 1])
def test_a_release_wakes_a_consumer_that_claims(cluster, client, shard):
    key = cluster.key_in(shard)
    deliver(client, key, 1)
    with cluster.client() as waiter:
        waiter.send("XREADGROUP", "GROUP", "g", "d", "BLOCK", 0, "CLAIM", 10**9, "STREAMS", key, ">")
        eventually("it blocks", lambda: client.info()["blocked_clients"] == "1")
        client.ask("XNACK", key, "g", "FAIL", "IDS", 1, 1)
        assert waiter.read()[0][1][0][0] == b"1-0"


@pytest.mark.parametrize("count", [5, 3000])
def test_copies_moves_and_undo_keep_the_state(cluster, client, count):
    key, other = cluster.key_in(1), cluster.key_in(2, "other")
    deliver(client, key, 5)
    messages = [("IDMP", i % 50, i, "*", "f", "v" * 50) for i in range(count)]
    ids = client.pipeline(("XADD", key, *words) for words in messages)
    client.ask("XGROUP", "SETID", key, "g", "$")
    client.ask("XNACK", key, "g", "FAIL", "IDS", 2, 4, 2)
    before = client.ask("DUMP", key)
    client.ask("CONFIG", "SET", "command-max-steps", 2000000)
    assert "Its writes were undone" in client.text("EVAL", """
        redis.call('XADD', KEYS[1], 'IDMP', 'p', 'i', '*', 'f', 'v') redis.call('EXISTS', KEYS[2])
        redis.call('XNACK', KEYS[1], 'g', 'FATAL', 'IDS', 2, 1, 4)
        redis.call('XCFGSET', KEYS[1], 'IDMP-MAXSIZE', 1) while true do end""", 2, key, other)
    client.ask("CONFIG", "SET", "command-max-steps", 500000000)
    assert client.ask("DUMP", key) == before
    client.ask("COPY", key, other)
    client.ask("RESTORE", "restored", 0, before)
    if len(cluster.shards) > 1:
        cluster.move(slot_of(key), 2)
    for name in (key, other, "restored"):
        assert client.ask("DUMP", name) == before
        assert client.pipeline(("XADD", name, *words) for words in messages) == ids
        client.ask("XNACK", name, "g", "FAIL", "IDS", 1, 1)
        assert claim(client, name) == [b"4-0", b"2-0", b"1-0"]


@pytest.mark.one_topology(1, "only a single shard has Redis replicas")
def test_a_redis_replica_loses_no_pending_entry(cluster, client):
    keys = ["loaded", "followed", "deleted", "shared"]
    for key in keys:
        deliver(client, key, 3)
        add(client, key, "p", "a")
    client.ask("XNACK", keys[0], "g", "FATAL", "IDS", 2, 3, 1)
    with redis_server("--replicaof", "127.0.0.1", cluster.running().port) as port:
        replica = Client(port)
        eventually("it is in sync", lambda: replica.info()["master_link_status"] == "up")
        client.ask("XDEL", keys[2], 2)
        client.ask("XCLAIM", keys[3], "g", "", 0, 3)
        for key in keys[1:]:
            client.ask("XNACK", key, "g", "SILENT", "IDS", 2, 2, 1)
            add(client, key, "p", "a")
            add(client, key, "p", "b")
        client.ask("COPY", keys[3], "copy")
        client.ask("XGROUP", "DELCONSUMER", keys[3], "g", "")
        client.ask("SET", "end", 1)
        eventually("it has all", lambda: replica.ask("GET", "end"))
        for key in (*keys, "copy"):
            assert pending(replica, key) == pending(client, key), key
            assert replica.ask("XRANGE", key, "-", "+") == client.ask("XRANGE", key, "-", "+")


def lengths(reply):
    """The number of entries of each stream. A map of RESP3 arrives as a flat list."""
    streams = reply[1::2] if isinstance(reply[0], bytes) else [stream[1] for stream in reply]
    return [len(entries) for entries in streams]


ENTRY_BYTES = len(b"*2\r\n$3\r\n1-0\r\n" + encode("f", "v"))


@pytest.mark.parametrize("way", ["plain", "resp3", "multi", "script"])
def test_limits_cover_all_streams_together(cluster, client, way):
    keys = [cluster.key_in(shard) for shard in (1, 0, 2)]
    client.pipeline(("XADD", key, i + 1, "f", "v") for key in keys for i in range(3))
    reader = cluster.client(protocol=3 if way == "resp3" else 2)

    def read(*words):
        if way == "multi":
            return lengths(reader.pipeline([["MULTI"], words, ["EXEC"]])[2][0])
        reply = reader.ask("EVAL", CALL, 3, *keys, *words) if way == "script" else reader.ask(*words)
        return lengths(reply)

    for group, (options, expected) in enumerate((
        (("MAXCOUNT", 4), [3, 1]), (("MAXCOUNT", 3), [3]), (("COUNT", 2, "MAXCOUNT", 5), [2, 2, 1]),
        (("MAXSIZE", 1), [1]), (("MAXSIZE", 4 * ENTRY_BYTES), [3, 1]),
        (("MAXSIZE", 4 * ENTRY_BYTES + 1, "MAXCOUNT", 8), [3, 2]), (("MAXSIZE", 2**40), [3, 3, 3]),
    )):
        assert read("XREAD", *options, "STREAMS", *keys, 0, 0, 0) == expected, options
        client.pipeline(("XGROUP", "CREATE", key, group, 0) for key in keys)
        words = ("XREADGROUP", "GROUP", group, "c", *options, "STREAMS", *keys)
        assert read(*words, ">", ">", ">") == expected, options
        assert [client.ask("XPENDING", key, group)[0] for key in keys] == (expected + [0, 0])[:3]
        assert read(*words, 0, 0, 0) == expected, options


def test_limits_apply_to_large_streams_and_after_blocking(cluster, client):
    keys = [cluster.key_in(shard) for shard in (1, 2)]
    for key in keys:
        client.pipeline(("XADD", key, i + 1, "f", "v" * 100) for i in range(1000))
        client.ask("XGROUP", "CREATE", key, "g", 997)
    group = ("XREADGROUP", "GROUP", "g", "c", "BLOCK", 0)
    assert lengths(client.ask(*group, "MAXCOUNT", 4, "STREAMS", *keys, ">", ">")) == [3, 1]
    assert lengths(client.ask(*group, "MAXCOUNT", 4, "STREAMS", *keys, ">", ">")) == [2]
    waiters = [cluster.client() for _ in range(3)]
    waiters[0].send("XREAD", "BLOCK", 0, "MAXCOUNT", 1, "STREAMS", *keys, "$", "$")
    for waiter in waiters[1:]:
        waiter.send(*group, "MAXSIZE", 100, "STREAMS", *keys, ">", ">")
    eventually("they block", lambda: client.info()["blocked_clients"] == "3")
    additions = [("XADD", keys[1], i, "f", "v" * 100) for i in (2001, 2002, 2003)]
    client.pipeline([["MULTI"], *additions, ["EXEC"]])
    ids = [[entry[0] for entry in waiter.read()[0][1]] for waiter in waiters]
    assert ids[0] == [b"2001-0"] and sorted(ids[1:]) == [[b"2001-0"], [b"2002-0"]]
    assert client.ask("XPENDING", keys[1], "g")[0] == 5
