"""test_cold_limits.py -- maxdata only adds room: how it counts, whole transactions, and full disks."""

import json

import pytest

from cold_data import MEMORY_BYTES, TIERED, await_cold, figure, fill_disk, mount_small_disk, value_of
from lib.cluster import Cluster, Error, eventually, wait_until

MB = 1 << 20
IDS = range(10**6, 10**6 + 700 * 997, 997)
SHAPES = {
    "set of IDs": ("SADD", *IDS[:300]),
    "set beyond an intset": ("SADD", *IDS),
    "set of words": ("SADD", *(f"w{i}" for i in range(200))),
    "sorted set": ("ZADD", *(x for i in range(100) for x in (i, IDS[i]))),
    "hash": ("HSET", *(x for i in range(100) for x in (f"f{i}", i))),
    "list": ("RPUSH", *IDS[:300]),
    "document": ("JSON.SET", "$", json.dumps(list(IDS[:200]))),
    "string": ("SET", "x" * 900),
}


def transact(client, commands):
    return client.pipeline([("MULTI",), *commands, ("EXEC",)])[-1]


@pytest.mark.one_topology(1, "each shard counts its own data")
def test_every_shape_counts_as_its_memory_when_hot_cold_and_restored(new_cluster):
    node = new_cluster(1, ["--maxdata=1gb"]).running()
    empty = figure(node, "data_bytes")
    with node.client() as client:
        for name, (command, *words) in SHAPES.items():
            before = figure(node, "data_bytes")
            client.pipeline((command, f"{name}:{i}", *words) for i in range(200))
            memory = 200 * client.ask("MEMORY", "USAGE", f"{name}:0")
            assert 0.9 * memory < figure(node, "data_bytes") - before < 1.5 * memory, name
            client.ask("COPY", f"{name}:0", "copy", "REPLACE")
            client.ask("RESTORE", "restored", 0, client.ask("DUMP", "copy"), "REPLACE")
            assert max(client.ask("MEMORY", "USAGE", key) for key in ("copy", "restored")) < 1.2 * memory / 200, name
        client.ask("SAVE")
    hot, memory = figure(node, "data_bytes"), figure(node, "hot_value_memory")
    node.restart("--debug-value-memory=1")
    eventually("all values are cold", lambda: figure(node, "hot_value_memory") == 0)
    assert figure(node, "data_bytes") == pytest.approx(hot, rel=0.05)
    assert figure(node, "cold_bytes") == pytest.approx(memory, rel=0.05)
    node.ask("CONFIG", "SET", "maxmemory-policy", "allkeys-random", "maxdata", hot // 2)
    eventually("half of the data is evicted", lambda: 0.45 * hot < figure(node, "data_bytes") <= hot // 2)
    node.ask("DEL", *node.ask("KEYS", "*"))
    assert figure(node, "cold_bytes") == 0 and figure(node, "data_bytes") < empty + 1000
    # Keys with an expiry time take more memory than version 0.5.0 counted, and must still fit.
    node.client().pipeline(("SET", f"{i:04}", "value", "EX", 1000) for i in range(1000))
    assert figure(node, "data_bytes") < empty + 1000 + 1000 * (48 + 4 + 5)


def with_large_values(new_cluster, nodes, *options: str) -> tuple[Cluster, list[str]]:
    """One transaction may change 16 MB on these nodes, and shard 2 gets 30 MB."""
    cluster = new_cluster(nodes, ["--maxdata=1gb", "--request-timeout=30000", *options])
    for node in cluster.shards[-1]:
        node.wrapper = ["prlimit", f"--data={256 * MB}"]
        node.restart()
    tag = cluster.key_in(2)
    keys = [f"{{{tag}}}{i}" for i in range(30)]
    for key in keys:
        eventually("the value is stored", lambda key=key: cluster.running().ask("SET", key, b"v" * MB))
    return cluster, keys


def test_no_limit_applies_while_the_data_fits_into_memory(new_cluster):
    cluster, keys = with_large_values(new_cluster, 1)
    with cluster.client() as client:
        expiries = [("EXPIRE", key, 1000) for key in keys]
        assert transact(client, expiries) == [1] * 30
        assert transact(client, [("INCR", cluster.key_in(0)), *expiries]) == [1] * 31
        assert client.ask("EVAL", "for _, key in ipairs(KEYS) do redis.call('PERSIST', key) end", 30, *keys) is None
        assert client.ask("BITOP", "OR", keys[0], *keys) == MB


@pytest.mark.parametrize("is_thorough", [False, pytest.param(True, marks=[pytest.mark.long, pytest.mark.timeout(900)])])
def test_a_transaction_beyond_the_memory_changes_nothing(new_cluster, is_thorough):
    cluster, keys = with_large_values(new_cluster, 3 if is_thorough else 1, f"--maxmemory={MEMORY_BYTES}")
    near, far, prefix = keys[0] + "near", cluster.key_in(0), keys[0][:-1]
    expiries = [("EXPIRE", key, 1000) for key in keys]
    script = ("EVAL", "for i = 0, 29 do redis.pcall('EXPIRE', ARGV[1] .. i, 1000) end", 1, near, prefix)
    forms = [(near, near, False), (near, near, True), (far, near, False), (far, near, True), (near, far, True)]
    cases = {
        "writes": expiries,
        "script": [script],
        "store": [("BITOP", "OR", near, *keys)],
        "read": [("MGET", *keys)],
        "node command": [("CLIENT", "SETNAME", "changed"), *expiries],
        "script and node command": [("CLIENT", "GETNAME"), script],
        "swap": [("SWAPDB", 0, 1), ("SELECT", 1), *expiries],
    }
    with cluster.client() as client:
        def assert_refused(reply, *case) -> None:
            assert isinstance(reply, Error) and "OOM" in reply, (case, str(reply)[:200])
            assert set(client.pipeline(("TTL", key) for key in keys)) == {-1}, case
            assert client.ask("EXISTS", near, far) == 0 and client.ask("CLIENT", "GETNAME") is None, case

        assert_refused(client(*script))
        for name, commands in cases.items():
            for first, last, watches in forms if is_thorough or name == "writes" else forms[:1]:
                if watches:
                    client.ask("WATCH", first)
                reply = transact(client, [("INCR", first), *commands, ("INCR", last)])
                assert_refused(reply, name, first, last, watches)
        assert transact(client, [("EXPIRE", key, 1000, "XX") for key in keys]) == [0] * 30
        assert transact(client, [("INCR", far), *expiries[:3] * 20]) == [1] * 61
        assert client.pipeline([("DEL", far), *expiries]) == [1] * 31
    for node in cluster.nodes:
        assert node.ask("EXISTS", near, *keys) == 30


@pytest.mark.one_topology(1, "across shards, a script waits for lent values without holding up any node")
def test_the_price_of_undeclared_keys_undoes_the_whole_transaction(new_cluster):
    cluster = new_cluster(1, ["--maxdata=1gb", "--command-max-steps=2000000"])
    script = ("EVAL", "for i = 0, 3999 do redis.call('GET', i) end", 0)
    with cluster.client() as client:
        client.pipeline(("SET", i, value_of(i)) for i in range(4000))
        client.ask("RPUSH", "list", *range(4000))
        assert transact(client, [("INCR", "count"), script]) == [1, None]
        client.ask("CONFIG", "SET", "maxmemory", MEMORY_BYTES)
        await_cold(cluster.nodes)
        for command in script, ("SORT", "list", "BY", "*", "ALPHA", "STORE", "sorted"):
            assert "EXECABORT" in transact(client, [("INCR", "count"), command])
        assert client.ask("GET", "count") == b"1"


def store_cold(cluster: Cluster) -> list[str]:
    tag = cluster.key_in(0)
    keys = [f"{{{tag}}}{i}" for i in range(6000)]
    with cluster.client() as client:
        for first in range(0, len(keys), 200):
            assert set(client.pipeline(("SET", key, value_of(0)) for key in keys[first:first + 200])) == {b"OK"}
    for node in cluster.shards[0]:
        node.ask("SAVE")
    return keys


CACHE = [*TIERED, "--disk-reserve=0", "--maxmemory-policy=allkeys-lru"]


def test_a_full_disk_refuses_changes_of_cold_values_and_evicts_nothing(new_cluster):
    cluster = new_cluster(1, CACHE)
    node, far = cluster.running(), cluster.key_in(2, "far")
    disk = mount_small_disk(node)
    keys = store_cold(cluster)
    table, items, members, queue, small, sketch = (keys[0] + name for name in "abcdef")
    with cluster.client(2) as client:
        client.pipeline([("HSET", table, "a", value_of(0), "b", 1), ("RPUSH", items, *IDS), ("SADD", members, *IDS),
                         ("RPUSH", queue, *range(2000)), ("SET", small, 1), ("PFADD", sketch, *IDS),
                         ("SADD", far, 1)])
        fill_disk(disk, 8 * MB)
        wait_until("writes are refused", lambda: client.text("SET", small, 1).startswith("DISKFULL"))
        assert {str(reply)[:8] for reply in client.pipeline(("EXPIRE", key, 1000) for key in keys)} == {"DISKFULL"}
        script = "redis.call('DEL', KEYS[1]) redis.pcall('EXPIRE', KEYS[2], 1000)"
        for command in [("GETEX", keys[0], "EX", 1000), ("HDEL", table, "b"), ("LPOP", items), ("MOVE", keys[0], 1),
                        ("HEXPIRE", table, 1000, "FIELDS", 1, "b"), ("RENAME", keys[0], small), ("RENAME", keys[0], far),
                        ("SMOVE", members, far, IDS[0]), ("BLPOP", f"{{{far}}}list", items, 1),
                        ("EVAL", script, 2, small, keys[0]), ("EVAL", script, 3, small, keys[0], far)]:
            assert client.text(*command).startswith("DISKFULL"), command
        for watched in None, far, small:
            for commands in ([("DEL", far, small), ("EXPIRE", keys[0], 1000)], [("HDEL", table, "b"), ("DEL", far, small)],
                             [("DEL", far), ("RENAME", keys[0], far)], [("DEL", far), ("COPY", small, keys[0], "REPLACE")]):
                if watched:
                    client.ask("WATCH", watched)
                reply = transact(client, commands)
                assert isinstance(reply, Error) and reply.startswith(("EXECABORT", "DISKFULL")), commands
        assert "DISKFULL" in transact(client, [("DEL", far, small), ("EXPIRE", keys[0], 1000)])
        assert client.ask("DEL", far) == 1
        assert client.ask("DBSIZE") == len(keys) + 6
        await_cold([node])
        assert client.ask("PFCOUNT", sketch) == pytest.approx(len(IDS), rel=0.05)
        assert client.pipeline([("LPOP", queue), ("EXPIRE", small, 1000), ("GETDEL", keys[1])]) == [b"0", 1, value_of(0)]
        assert transact(client, [("DEL", far, keys[2]), ("UNLINK", keys[3])]) == [1, 1]
        assert transact(client, [("DEL", far, keys[5]), ("EXPIRE", keys[5], 1000)]) == [1, 0]
        assert client.ask("EVAL", "return redis.call('DEL', unpack(KEYS))", 2, far, keys[4]) == 1
        (disk / "filler").unlink()
        eventually("changes resume", lambda: client.ask("EXPIRE", keys[0], 1000))


@pytest.mark.one_topology(1, "the shards do not matter to a follower")
def test_a_follower_with_a_full_disk_stays_within_its_memory_and_catches_up(new_cluster):
    cluster = new_cluster(3, CACHE)
    follower = cluster.nodes[2]
    disk = mount_small_disk(follower)
    keys = store_cold(cluster)
    fill_disk(disk, MB)
    eventually("another node leads", lambda: follower.text("SET", "x", 1, "XX").startswith("DISKFULL")
               and cluster.leader() is not follower)
    with cluster.leader().client() as client:
        for first in range(0, len(keys), 500):
            fill_disk(disk, MB)  # merges free some space
            assert set(client.pipeline(("EXPIRE", key, 1000) for key in keys[first:first + 500])) == {1}
        assert client.ask("DEL", keys[0]) == 1
    wait_until("the follower names its disk", lambda: "the disk of this node" in follower.text("DEL", "x"))
    assert figure(follower, "hot_value_memory") < MEMORY_BYTES
    (disk / "filler").unlink()
    assert eventually("the follower has caught up", lambda: follower.ask("TTL", keys[-1])) > 0
    assert follower.ask("DBSIZE") == len(keys) - 1


def test_maxdata_refuses_no_pinned_data_that_fits_without_it(new_cluster):
    cluster = new_cluster(1, ["--maxmemory=4mb", "--debug-value-memory=0"])
    tag = cluster.key_in(2)
    with cluster.client() as client:
        def fill() -> int:
            client.ask("FLUSHALL")
            count = 0
            while client.pipeline(("SET", f"{{{tag}}}{count + i}", "v" * 150) for i in range(200))[-1] == b"OK":
                count += 200
            return count

        without = fill()
        client.ask("CONFIG", "SET", "maxdata", "1gb")
        assert without > 10000 and 0.95 * without < fill() < 1.05 * without
