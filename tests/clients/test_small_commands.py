"""test_small_commands.py -- INCREX, LMOVEM, HOTKEYS and other additions of Redis 8 and Valkey."""

import itertools
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest

from lib.cluster import PATIENT, Cluster, fields, redis_server, slot_of, wait_until
from lib.resp import Client, Error, encode

CALL = "return redis.call(unpack(ARGV))"


def texts(elements: Any) -> list[bytes]:
    return [str(element).encode() for element in elements]


def run_as(form: str, client: Client, keys: list[str], *words: Any) -> Any:
    if form == "script":
        return client("EVAL", CALL, len(keys), *keys, *words)
    if form == "multi":
        return client.pipeline([["MULTI"], words, ["EXEC"]])[-1][0]
    return client(*words)


def await_blocked(cluster: Cluster, count: int) -> None:
    wait_until(f"{count} clients are blocked",
               lambda: cluster.nodes[0].info("clients")["blocked_clients"] == str(count))


@pytest.mark.parametrize("form", ["plain", "multi", "script"])
def test_moves_follow_a_model(cluster: Cluster, form: str) -> None:
    client = cluster.client()
    source, other = cluster.key_in(1, "from"), cluster.key_in(2, "to")
    padding = "x" * 3000  # The long lists are too large to be lent.
    for target, take, put, order, (amount, count), length in itertools.product(
            (source, other), ("LEFT", "RIGHT"), ("LEFT", "RIGHT"), ("OBO", "BULK"),
            (("COUNT", 1), ("COUNT", 7), ("EXACTLY", 7)), (4, 30)):
        lists = {other: [b"old"], source: texts(f"{i}{padding}" for i in range(length))}
        client.pipeline([["DEL", source, other], *(["RPUSH", k, *v] for k, v in lists.items())])
        moved = None
        if amount == "COUNT" or count <= length:
            popped = [lists[source].pop(0 if take == "LEFT" else -1)
                      for _ in range(min(count, length))]
            moved = popped[::-1] if (put == "LEFT" if order == "OBO" else take == "RIGHT") else popped
            lists[target] = moved + lists[target] if put == "LEFT" else lists[target] + moved
        words = ("LMOVEM", source, target, take, put, amount, count, order)
        assert run_as(form, client, [source, target], *words) == moved, words
        assert client.pipeline(["LRANGE", key, 0, -1] for key in lists) == list(lists.values()), words


def test_move_refusals(cluster: Cluster) -> None:
    client = cluster.client()
    source, target = cluster.key_in(1, "bad"), cluster.key_in(2, "bad")
    move = ("LMOVEM", source, target, "LEFT", "RIGHT")
    for protocol, nothing in ((2, b"*-1\r\n"), (3, b"_\r\n")):
        assert cluster.client(protocol=protocol).pipeline(
            [move, (*move, "COUNT", 2, "OBO")], raw=True) == [nothing] * 2
    client.pipeline([["RPUSH", source, "a", "b"], ["SET", target, "text"]])
    assert client(*move, "COUNT", 2, "BULK").startswith("WRONGTYPE")
    assert client("LMOVEM", target, source, "LEFT", "LEFT", "COUNT", 2, "OBO").startswith("WRONGTYPE")
    assert client(*move, "COUNT", 0, "BULK") == "ERR count should be greater than 0"
    assert client(*move, "COUNT", 2) == "ERR syntax error"
    assert client("BLMOVEM", *move[1:], "soon").startswith("ERR timeout")
    assert client("LRANGE", source, 0, -1) == [b"a", b"b"]


@pytest.mark.long
def test_very_large_move(cluster: Cluster, shards: int) -> None:
    client = cluster.client()
    source, target = cluster.key_in(1, "large"), cluster.key_in(2, "large")
    most = 2**20 - 2
    client.ask("RPUSH", source, *range(most))
    client.ask("RPUSH", source, most)
    reply = client("LMOVEM", source, target, "LEFT", "RIGHT", "COUNT", 2**63 - 1, "BULK")
    if shards > 1:
        assert "nothing was moved" in reply and client("LLEN", source) == most + 1
        reply = client("LMOVEM", source, target, "LEFT", "RIGHT", "COUNT", most, "BULK")
        client.ask("RPUSH", source, 1)
        assert client("LMOVEM", source, target, "LEFT", "RIGHT", "EXACTLY", most + 1, "BULK") is None
        client.ask("RPOP", source)
    assert reply == texts(range(most if shards > 1 else most + 1))
    assert client("LLEN", target) == len(reply) == most + 1 - client("LLEN", source)
    client.ask("DEL", source, target)


@pytest.mark.long
@pytest.mark.one_topology(3, "the limit is that of a message between shards")
def test_a_move_of_too_many_bytes_between_shards_is_refused(new_cluster: Callable[..., Cluster]) -> None:
    cluster = new_cluster(1, PATIENT)
    client = cluster.client()
    source, target = cluster.key_in(1, "heavy"), cluster.key_in(2, "heavy")
    client.ask("EVAL", "for i = 1, 160 do redis.call('RPUSH', KEYS[1], string.rep('y', 2^20)) end", 1, source)
    assert "nothing was moved" in client("LMOVEM", source, target, "LEFT", "RIGHT", "COUNT", 160, "BULK")
    assert client("LLEN", source) == 160 and client.ask("DEL", source, target) == 1


@pytest.mark.parametrize("shard", [0, 1])
def test_exactly_waits_without_holding_up_others(cluster: Cluster, shard: int) -> None:
    client, exact, single = cluster.client(), cluster.client(), cluster.client()
    source, target = cluster.key_in(shard, "jobs"), cluster.key_in(2, f"done{shard}")
    exact.send("BLMOVEM", source, target, "LEFT", "RIGHT", 0, "EXACTLY", 3, "BULK")
    await_blocked(cluster, 1)
    single.send("BLPOP", source, 0)
    await_blocked(cluster, 2)
    client.ask("RPUSH", source, "a", "b")
    assert single.read() == [source.encode(), b"a"]
    assert single("BLMOVEM", source, target, "LEFT", "LEFT", 0.05, "EXACTLY", 2, "OBO") is None
    client.ask("RPUSH", source, "d")
    assert client("LLEN", target) == 0
    client.ask("LINSERT", source, "BEFORE", "d", "c")
    assert exact.read() == [b"b", b"c", b"d"] == client("LRANGE", target, 0, -1)
    exact.send("BLMOVEM", source, target, "RIGHT", "LEFT", 0, "COUNT", 5, "BULK")
    await_blocked(cluster, 1)
    client.ask("RPUSH", source, "e", "f")
    assert exact.read() == [b"e", b"f"]


def test_workers_of_all_nodes_get_whole_batches(cluster: Cluster) -> None:
    source, producer = cluster.key_in(1, "queue"), cluster.client()

    def work(worker: int) -> list[list[bytes]]:
        client, target = cluster.client(worker % len(cluster.shards)), cluster.key_in(worker, "work")
        batches = [client.ask("BLMOVEM", source, target, "LEFT", "RIGHT", 0, "EXACTLY", 3, "BULK")
                   for _ in range(20)]
        assert client("LRANGE", target, 0, -1) == [job for batch in batches for job in batch]
        return batches

    with ThreadPoolExecutor(6) as pool:
        results = pool.map(work, range(6))
        for job in range(0, 360, 2):
            producer.ask("RPUSH", source, job, job + 1)
        assert sorted(batch for batches in results for batch in batches) == sorted(
            texts(range(job, job + 3)) for job in range(0, 360, 3))


def test_import_replays_them(new_cluster: Callable[..., Cluster], tmp_path: Path) -> None:
    cluster = new_cluster()
    a, b, y, z = "{1}a", "{1}b", "{2}y", "{2}z"
    (file := tmp_path / "appendonly.aof").write_bytes(b"".join(encode(*line.split()) for line in (
        "SELECT 0", f"RPUSH {a} 1 2 3", f"LMOVEM {a} {b} LEFT LEFT EXACTLY 2 OBO",
        "INCREX n BYINT 9 UBOUND 5 SATURATE", f"ZADD {y} 7 m",
        f"ZUNIONSTORE {z} 2 {y} {y} AGGREGATE COUNT")))
    result = cluster.control("import", file)
    assert result.returncode == 0, result.stdout + result.stderr
    assert cluster.client().pipeline([["LRANGE", b, 0, -1], ["GET", "n"], ["ZSCORE", z, "m"]]) == [
        [b"2", b"1"], b"5", b"2"]


def test_counts_of_sets(cluster: Cluster) -> None:
    client = cluster.client()
    sets = {cluster.key_in(i, "set"): set(range(i * 3, i * 3 + (i * 5) % 11)) for i in range(1, 13)}
    client.pipeline(["SADD", key, *members] for key, members in sets.items() if members)
    for count, limit in itertools.product((1, 2, 3, 11, 12), (0, 1, 4, 12, 999)):
        keys, (first, *rest) = list(sets)[:count], list(sets.values())[:count]
        for name, members in (("SUNIONCARD", first.union(*rest)),
                              ("SDIFFCARD", first.difference(*rest))):
            assert client(name, count, *keys, "LIMIT", limit) == min(len(members), limit or 999)
    keys = list(sets)[:2]
    assert run_as("script", client, keys, "SUNIONCARD", 2, *keys, "APPROX") == 13
    assert client("ZINTER", 2, *keys, "WEIGHTS", 2, 5, "AGGREGATE", "COUNT", "WITHSCORES") == texts(
        [6, 7, 7, 7])


def test_overwrite_events(cluster: Cluster) -> None:
    client, listener = cluster.client(), cluster.client()
    source, target = cluster.key_in(1, "event"), cluster.key_in(2, "event")
    client.ask("CONFIG", "SET", "notify-keyspace-events", "KAoc")
    listener.ask("SUBSCRIBE", f"__keyspace@0__:{target}")

    def events(*words: Any) -> str:
        client.ask(*words)
        client.ask("PEXPIRE", target, 10**9)
        return b" ".join(iter(lambda: listener.read()[2], b"expire")).decode()

    client.ask("SADD", source, "a")
    assert events("SET", target, 1) == "set"
    assert events("INCREX", target) == "incrby"
    assert events("SET", target, 1) == "overwritten set"
    assert events("SUNIONSTORE", target, source) == "overwritten type_changed sunionstore"
    assert events("SUNIONSTORE", target, source) == "overwritten sunionstore"
    assert events("ZUNIONSTORE", target, 1, source) == "overwritten type_changed zunionstore"
    assert events("SORT", source, "ALPHA", "STORE", target) == "overwritten type_changed sortstore"
    assert events("COPY", source, target, "REPLACE") == "copy_to overwritten type_changed"
    assert events("RESTORE", target, 0, client("DUMP", source), "REPLACE") == "restore overwritten"
    assert events("RENAME", source, target) == "rename_to overwritten"
    assert events("MSETEX", 2, source, 1, target, 1) == "overwritten type_changed set"
    client.ask("CONFIG", "SET", "notify-keyspace-events", "KA")
    assert events("MSET", source, 1, target, 1) == "set"
    client.ask("CONFIG", "SET", "notify-keyspace-events", "")


def test_hot_keys(cluster: Cluster) -> None:
    client = cluster.client()
    busy, large = cluster.key_in(0, "open:busy"), cluster.key_in(1, "secret:large")
    assert client("HOTKEYS", "GET") is None
    for wrong in ("", "METRICS 2 CPU", "METRICS 1 GPU", "METRICS 2 NET NET", "METRICS 1 CPU COUNT 65",
                  "METRICS 1 CPU SAMPLE 0", "METRICS 1 CPU SLOTS 1 5", "METRICS 1 CPU NET"):
        assert isinstance(client("HOTKEYS", "START", *wrong.split()), Error), wrong
    client.ask("HOTKEYS", "START", "METRICS", 2, "CPU", "NET", "COUNT", 2)
    assert "in progress" in client("HOTKEYS", "RESET")
    requests = [("SET", large, "x" * 50_000), *[("INCR", busy)] * 9]
    client.pipeline([*requests[:5], ["MULTI"], *requests[5:], ["EXEC"]])
    client.pipeline(["GET", f"rare{i}"] for i in range(1500))  # more keys than a ranking keeps
    client.ask("HOTKEYS", "STOP")
    client.ask("INCR", busy)
    result = fields(client("HOTKEYS", "GET")[0])
    ranked = [large.encode(), len(encode(*requests[0])) + len(b"+OK\r\n"),
              busy.encode(), 9 * (len(encode(*requests[1])) + len(b":1\r\n"))]
    assert result["by-net-bytes"] == ranked
    assert (result["tracking-active"], result["selected-slots"]) == (0, [[0, 16383]])
    client.ask("ACL", "SETUSER", "watcher", "on", ">secret", "+hotkeys", "~open:*")
    watcher = cluster.client()
    watcher.ask("AUTH", "watcher", "secret")
    assert fields(watcher("HOTKEYS", "GET")[0])["by-net-bytes"] == ranked[2:]
    client.ask("HOTKEYS", "START", "METRICS", 1, "NET", "DURATION", 1, "SAMPLE", 4)
    client.pipeline([["GET", busy]] * 2000)
    wait_until("the duration is over",
               lambda: fields(client("HOTKEYS", "GET")[0])["tracking-active"] == 0)
    result = fields(client("HOTKEYS", "GET")[0])
    assert "by-cpu-time-us" not in result and result["by-net-bytes"][0] == busy.encode()
    client.ask("HOTKEYS", "START", "METRICS", 1, "CPU")
    client.pipeline([["STRLEN", large]] * 2000)
    client.ask("HOTKEYS", "STOP")
    result = fields(client("HOTKEYS", "GET")[0])
    key, microseconds = result["by-cpu-time-us"]
    assert key == large.encode() and 0 < microseconds <= result["all-commands-all-slots-us"]
    assert client("HOTKEYS", "RESET") == b"OK" and client("HOTKEYS", "GET") is None


@pytest.mark.one_topology(1, "the slots are those of a cluster client")
def test_hot_keys_of_slots(new_cluster: Callable[..., Cluster]) -> None:
    client = Client(new_cluster(cluster_enabled=True).nodes[0].port)
    client.ask("HOTKEYS", "START", "METRICS", 1, "NET", "SLOTS", 3, slot_of("a"), 0, 1)
    client.pipeline([["SET", "a", 1], ["SET", "b", 1]])
    result = fields(client("HOTKEYS", "GET")[0])
    assert result["selected-slots"] == [[0, 1], [slot_of("a")]]
    assert result["by-net-bytes"] == [b"a", result["net-bytes-all-commands-selected-slots"]]


@pytest.mark.one_topology(1, "each shard evicts by itself")
@pytest.mark.parametrize("policy", ["allkeys-lrm", "volatile-lrm"])
def test_eviction_ignores_reads(new_cluster: Callable[..., Cluster], policy: str) -> None:
    client = new_cluster().client()
    old, new = ([f"{age}{i}" for i in range(200)] for age in ("old", "new"))
    client.ask("SET", "lasting", 1)
    for keys in (new, old, new):
        client.pipeline(["SET", key, "x" * 10_000, "EX", 9999] for key in keys)
    client.ask("MGET", *old)
    client.ask("CONFIG", "SET", "maxmemory-samples", 64)
    client.ask("CONFIG", "SET", "maxmemory-policy", policy,
               "maxmemory", int(client.info("memory")["used_memory"]) - 1_000_000)
    wait_until("keys are evicted", lambda: client("EXISTS", *old) < 150)
    assert client("EXISTS", *new) == 200
    assert client("EXISTS", "lasting") == (policy == "volatile-lrm")


@pytest.mark.one_topology(1, "every shard has its own feature level")
def test_level_6_refuses_them(new_cluster: Callable[..., Cluster]) -> None:
    client = new_cluster(options=["--max-feature-level", "6"]).client()
    for words in ("INCREX n", "LMOVEM a b LEFT LEFT", "SDIFFCARD 1 a",
                  "CONFIG SET maxmemory-policy allkeys-lrm"):
        assert "max-feature-level" in client.text(*words.split()), words
    assert "Unknown command" in client("ACL", "SETUSER", "u", "+lmovem")


@pytest.mark.one_topology(1, "a Redis replica follows one shard")
def test_redis_replica_gets_the_effects(cluster: Cluster) -> None:
    client = cluster.client()
    with redis_server("--replicaof", "127.0.0.1", cluster.nodes[0].port) as port:
        replica = Client(port)
        wait_until("the replica follows", lambda: replica.info()["master_link_status"] == "up")
        for words in ("RPUSH r:a 1 2 3 4 5 6", "LMOVEM r:a r:a LEFT LEFT COUNT 3 OBO",
                      "LMOVEM r:a r:a RIGHT RIGHT COUNT 2 OBO",
                      "BLMOVEM r:a r:b RIGHT LEFT 0 EXACTLY 2 BULK", "INCREX r:n BYFLOAT 1.5 EX 9999"):
            client.ask(*words.split())
        wait_until("the replica has the counter", lambda: replica("GET", "r:n") == b"1.5")
        assert replica("TTL", "r:n") > 0
        assert [replica("LRANGE", key, 0, -1) for key in ("r:a", "r:b")] == [texts("3214"), texts("65")]
