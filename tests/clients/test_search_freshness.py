"""test_search_freshness.py -- an index follows its keys, however they change or arrive."""

import socket
import struct
import time

import pytest

from lib.cluster import eventually

PADDING = "x" * 200


def define(client):
    client.ask("FT.CREATE", "i", "PREFIX", 1, "d:", "SCHEMA", "t", "TEXT", "n", "NUMERIC")


def found(client, query="*"):
    count, *keys = client.ask("FT.SEARCH", "i", query, "NOCONTENT", "LIMIT", 0, 100)
    assert count == len(keys)
    return sorted(key.decode() for key in keys)


def count(client):
    return client.ask("FT.SEARCH", "i", "*", "LIMIT", 0, 0)[0]


def fill(client, numbers):
    replies = client.pipeline(
        ["HSET", f"d:{i}", "t", " ".join(f"w{i}x{k}" for k in range(8)), "n", i] for i in numbers)
    assert set(replies) == {2}


@pytest.fixture
def client(cluster):
    with cluster.client() as connection:
        connection.ask("FLUSHALL")
        define(connection)
        for name in "abc":
            connection.ask("HSET", f"d:{name}", "t", f"hello {name}x", "n", 1)
        yield connection


def test_no_query_finds_a_key_or_field_after_its_ttl(client):
    for _ in range(5):
        client.ask("HSET", "d:e", "t", "hello")
        client.ask("HSET", "d:a", "n", 2)
        client.ask("HPEXPIRE", "d:a", 20, "FIELDS", 1, "n")
        client.ask("PEXPIRE", "d:e", 20)
        time.sleep(0.03)
        assert found(client, "hello") == ["d:a", "d:b", "d:c"]
        assert found(client, "@n:[2 2]") == []


def test_keys_enter_and_leave_by_any_command(client):
    client.ask("RENAME", "d:a", "other")
    client.ask("RENAME", "d:b", "d:renamed")
    assert found(client) == ["d:c", "d:renamed"]
    client.ask("COPY", "other", "d:c", "REPLACE")
    client.ask("RESTORE", "d:restored", 0, client.ask("DUMP", "other"))
    assert found(client, "ax") == ["d:c", "d:restored"]
    client.ask("MOVE", "d:c", 1)
    client.ask("SET", "d:renamed", "text")
    assert found(client) == ["d:restored"]
    client.ask("SELECT", 1)
    assert "database 0" in client.text("FT.SEARCH", "i", "*")
    client.ask("MOVE", "d:c", 0)
    client.ask("SELECT", 0)
    assert found(client) == ["d:c", "d:restored"]


def test_swapdb_and_flushdb(client):
    assert count(client) == 3
    client.ask("SELECT", 1)
    client.ask("HSET", "d:other", "t", "hello")
    client.ask("SELECT", 0)
    client.ask("SWAPDB", 0, 1)
    assert found(client) == ["d:other"]
    client.pipeline([["FLUSHDB"], ["FT.CREATE", "i", "PREFIX", 1, "d:", "SCHEMA", "t", "TEXT", "n", "NUMERIC"]])
    assert found(client) == []
    client.ask("SWAPDB", 0, 1)
    assert found(client) == ["d:a", "d:b", "d:c"]


@pytest.mark.one_topology(1, "a script cannot flush several shards")
@pytest.mark.parametrize("change", ["redis.call('DEL', 'd:a') redis.call('HSET', 'd:b', 't', 'gone')",
                                    "redis.call('FLUSHALL')", "redis.call('SWAPDB', 0, 1)"])
def test_an_undone_script_leaves_no_trace(client, change):
    assert count(client) == 3
    client.ask("CONFIG", "SET", "command-max-steps", 1_000_000)
    script = f"{change} redis.call('HSET', 'd:new', 't', 'hello') while true do end"
    assert "command-max-steps" in client.text("EVAL", script, 0)
    assert found(client, "hello") == ["d:a", "d:b", "d:c"]


def test_a_query_is_no_access_of_keys(cluster, client):
    def hits():
        return [node.info("stats")["keyspace_hits"] for node in cluster.nodes]
    before = hits()
    assert client.ask("FT.SEARCH", "i", "hello")[0] == 3
    assert hits() == before


@pytest.mark.one_topology(1, "snapshots belong to one shard")
def test_a_node_builds_its_indexes_from_any_state(new_cluster):
    cluster = new_cluster(3, ["--snapshot-trailing-bytes=1", "--snapshot-log-bytes=64kb"], first_leads=True)
    leader, _, third = cluster.nodes
    with leader.client() as client:
        define(client)
        fill(client, range(100))
        assert count(third) == 100
        third.restart()
        assert count(third) == 100
        third.ask("DEBUG", "RELOAD")
        fill(client, [100])
        assert count(third) == 101
        third.kill()
        client.ask("DEL", "d:0")
        last = int(leader.info("raft")["raft_last_index"])

        def is_compacted():
            client.pipeline([["SET", "filler", PADDING * 100]] * 5)
            return int(leader.info("raft")["raft_first_index"]) > last + 1
        eventually("the log is compacted", is_compacted)
        third.start()
        third.wait_for_log("installed the snapshot")
        third.wait_ready()
        fill(client, [101, 102])
        assert count(third) == 102 and found(third, "@n:[0 1]") == ["d:1"]


@pytest.mark.one_topology(1, "maxmemory applies to each shard by itself")
def test_indexes_count_towards_maxmemory(new_cluster):
    with new_cluster().client() as client:
        def used():
            memory = client.info("memory")
            return int(memory["used_memory"]) - int(memory["mem_not_counted_for_evict"])
        empty = used()
        fill(client, range(4000))
        plain = used()
        define(client)
        assert count(client) == 4000
        eventually("the index counts", lambda: used() > plain + (plain - empty) // 2)
        limit = (empty + used()) // 2
        client.ask("CONFIG", "SET", "maxmemory", limit)
        assert client.text("HSET", "d:more", "n", 1).startswith("OOM")
        client.ask("CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
        for first in range(4000, 12000, 500):
            fill(client, range(first, first + 500))
            assert client.ask("DBSIZE") > 1000
        eventually("eviction has caught up", lambda: used() <= limit)
        # A last key may still be evicted, so both numbers must be of one instant.
        [indexed], keys = client.pipeline([["MULTI"], ["FT.SEARCH", "i", "*", "LIMIT", 0, 0], ["DBSIZE"], ["EXEC"]])[-1]
        assert 1000 < indexed == keys < 3000


def test_indexes_take_no_memory_while_search_is_off(new_cluster):
    cluster = new_cluster()
    def used():
        memories = [node.info("memory") for node in cluster.nodes]
        return sum(int(m["used_memory"]) - int(m["mem_not_counted_for_evict"]) for m in memories)
    with cluster.client() as client:
        fill(client, range(3000))
        plain = used()
        define(client)
        assert count(client) == 3000
        half = (plain + used()) // 2
        assert half > plain + 100_000
        client.ask("CONFIG", "SET", "json-and-search", "no")
        eventually("the contents are freed", lambda: used() < half)
        client.pipeline([("DEL", "d:1"), ("HSET", "d:new", "n", 2)])
        client.ask("CONFIG", "SET", "json-and-search", "yes")
        assert found(client, "@n:[1 2]") == ["d:2", "d:new"] and count(client) == 3000


@pytest.mark.one_topology(3, "it moves slots")
def test_the_plan_of_a_drain_counts_the_memory_of_indexes(new_cluster):
    cluster = new_cluster()
    def used():
        return cluster.running().shards()["shards"][0]["memory"]
    with cluster.client() as client:
        fill(client, range(12000))
        keys = sum(row[1][3] for row in client.ask("CLUSTER", "SLOT-STATS", "ORDERBY", "MEMORY-BYTES"))
        define(client)
        assert count(client) == 12000
        eventually("the index is much larger than its keys", lambda: used() > 2 * keys)
        memory = client.info("memory")
        # The room suffices for the keys of one more shard, but not for their index.
        limit = int(memory["used_memory"]) - int(memory["mem_not_counted_for_evict"]) + used()
        client.ask("CONFIG", "SET", "maxmemory", limit, "maxmemory-policy", "allkeys-lru")
        eventually("the limit is known", lambda: cluster.running().shards()["shards"][0]["memory-limit"] < 1 << 26)
        drain = cluster.control("shard", "drain", 1, "--to", 0)
        assert drain.returncode == 1 and "nothing was moved" in drain.stderr, drain.stdout
        assert count(client) == 12000


@pytest.mark.one_topology(1, "each node judges its own readiness")
def test_a_restarted_node_is_ready_once_its_indexes_are_built(new_cluster):
    node = new_cluster().running()
    text = " ".join(f"word{i}" for i in range(1000))
    with node.client() as client:
        client.pipeline(["HSET", f"d:{i}", "t", text] for i in range(1000))
        define(client)
        assert client.info("raft")["raft_is_ready"] == "yes"
    node.restart()
    eventually("the node is ready", lambda: node.info("raft")["raft_is_ready"] == "yes")
    assert 'quorum_index_build_ratio{index="i"} 1' in node.open("/metrics").read().decode()


def cpu_seconds(cluster):
    return sum(float(node.info("cpu")["used_cpu_user"]) for node in cluster.nodes)


@pytest.mark.parametrize("key, resets", [("d:{a}", True), ("d:{b}", False)])
def test_a_slow_query_ends_on_every_shard_when_its_client_is_gone(cluster, client, key, resets):
    def is_idle():
        before = cpu_seconds(cluster)
        time.sleep(0.3)
        return cpu_seconds(cluster) < before + 0.03

    client.ask("CONFIG", "SET", "command-max-steps", 10**10)
    client.ask("HSET", key, "t", " ".join(f"w{i}" for i in range(30000)))
    assert count(client) == 4
    with cluster.client() as half_closed:
        half_closed.send("FT.SEARCH", "i", "|".join(["hello", *["%%%abcdefgh%%%"] * 20]), "LIMIT", 0, 0)
        half_closed.socket.shutdown(socket.SHUT_WR)
        assert half_closed.read() == [3]
    with cluster.client() as leaving:
        begin = cpu_seconds(cluster)
        leaving.send("FT.SEARCH", "i", "|".join(["%%%abcdefgh%%%"] * 60000), "LIMIT", 0, 0)
        leaving.send("INCR", "waits-for-the-query")
        eventually("the query runs", lambda: cpu_seconds(cluster) > begin + 0.3)
        leaving.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", resets, 0))
    eventually("the query ends", is_idle)
    assert cpu_seconds(cluster) < begin + 15  # the whole query needs many times as much
    assert client.info("everything")["search_number_of_indexes"] == "1"


@pytest.mark.long
@pytest.mark.parametrize("protocol", [2, 3])
def test_a_half_closed_client_gets_the_first_byte_of_a_slow_reply_early(new_cluster, shards, protocol):
    def ask_half_closed(*query, then=lambda: None):
        with cluster.client() as client:
            client.ask("HELLO", protocol)
            client.send("FT.SEARCH", "i", *query)
            client.send("PING")
            client.socket.shutdown(socket.SHUT_WR)
            first = client.socket.recv(1)
            then()
            return first + b"".join(iter(lambda: client.socket.recv(1000), b""))

    cluster = new_cluster()
    with cluster.client() as client:
        client.ask("CONFIG", "SET", "command-max-steps", 10**10)
        client.ask("HSET", "d:1", "t", " ".join(f"w{i}" for i in range(30000)))
        define(client)
        assert count(client) == 1
    failed = ask_half_closed("|".join(["%%%abcdefgh%%%"] * 60000), "TIMEOUT", 4000)
    assert failed == {2: b"*1\r\n", 3: b"%1\r\n+error\r\n"}[protocol] + b"-Timeout limit was reached\r\n+PONG\r\n"
    if shards > 1:
        quick, slow = ask_half_closed("w1", "NOCONTENT"), cluster.running(2)
        slow.pause()
        assert ask_half_closed("w1", "NOCONTENT", then=slow.resume) == quick
