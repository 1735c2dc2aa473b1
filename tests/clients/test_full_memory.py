"""test_full_memory.py -- deletions of every type work while memory is full."""

import itertools
import json

import pytest

from lib.cluster import eventually
from lib.resp import Error

# Each row: the commands that create a value, and those that delete from it. K stands for its key.
VALUES = {
    "cuckoo": (["CF.INSERT K CAPACITY 100 ITEMS " + " ".join(map(str, range(400)))],
               [*(f"CF.DEL K {i}" for i in range(60)), "CF.COMPACT K", "UNLINK K"]),
    "json": (['JSON.SET K $ {"a":1,"b":{"c":2,"d":3},"e":[1,2,3,4],"f":5,"g":{"h":{"i":1}},"n":1.5}'],
             ['JSON.MERGE K $ {"a":null,"b":{"c":null},"none":null}', 'JSON.MERGE K $..*..h {"i":null}',
              "JSON.MERGE K $.b " + json.dumps(dict.fromkeys(["d", *range(100_000)]), separators=",:"),
              "JSON.ARRPOP K $.e", "JSON.ARRTRIM K $.e 1 1", "JSON.CLEAR K $.n", "JSON.FORGET K $.f",
              "JSON.DEL K"]),
    "digest": (["TDIGEST.CREATE K", "TDIGEST.ADD K 1 2 3"], ["TDIGEST.RESET K"]),
    "series": (["TS.ADD K 1 1", "TS.ADD K 2 2"], ["TS.DEL K 0 1"]),
    "string": (["SET K v"], ["GETDEL K"]),
    "condition": (["SET K v"], ["DELIFEQ K v"]),
    "expiry": (["SET K v"], ["EXPIRE K -1"]),
    "list": (["RPUSH K 1 2 3 4 5 6 7 8 9"],
             ["LPOP K", "RPOP K 2", "LREM K 0 4", "LTRIM K 1 -1", "LMPOP 2 M K LEFT", "BLPOP M K 1"]),
    "set": (["SADD K a b c"], ["SREM K a", "SPOP K", "DEL M K"]),
    "hash": (["HSET K a 1 b 2 c 3 d 4 e 5"],
             ["HDEL K a", "HGETDEL K FIELDS 1 b", "HGETEX K PXAT 1 FIELDS 1 c"]),
    "zset": (["ZADD K 1 a 2 b 3 c 4 d 5 e 6 f 7 g 8 h"],
             ["ZREM K a", "ZPOPMAX K", "ZREMRANGEBYRANK K 0 0", "ZREMRANGEBYSCORE K 3 3",
              "ZREMRANGEBYLEX K [d [d", "ZMPOP 2 M K MIN", "BZPOPMIN M K 1"]),
    "stream": ([*(f"XADD K {i} f v" for i in range(1, 7)), "XGROUP CREATE K g 0",
                "XREADGROUP GROUP g c STREAMS K >"],
               ["XACK K g 1", "XDEL K 1", "XDELEX K IDS 1 2", "XACKDEL K g IDS 1 3", "XTRIM K MAXLEN 1",
                "XGROUP DELCONSUMER K g c", "XGROUP DESTROY K g"]),
}
# Patches of nulls, and others, that would add to {"a":1} or create a key.
ADDITIONS = ['K $ {"a":null,"b":{"c":null,"longer":{}}}', 'K $.b {"c":null}', 'M $ {"a":null}',
             'K $ {"b":"null"}', 'K $ {"b":[null]}']
CALL = "redis.call('exists', KEYS[1]) return redis.call(unpack(ARGV))"


def words(line, key, missing):
    return [{"K": key, "M": missing}.get(word, word) for word in line.split()]


def transact(client, *commands):
    """The reply to the last command, or the error that refused it or the transaction."""
    *_, queued, replies = client.pipeline([["MULTI"], *commands, ["EXEC"]])
    return queued if isinstance(queued, Error) else replies if isinstance(replies, Error) else replies[-1]


def fill(client, tag):
    """Writes until the shard refuses."""
    def is_full():
        replies = client.pipeline(("APPEND", f"{{{tag}}}{i}", "x" * 100_000) for i in range(20))
        return str(replies[0]).startswith("OOM") and client.text("SET", f"{{{tag}}}", 1).startswith("OOM")
    eventually("memory is full", is_full)


@pytest.mark.parametrize("limit", ["maxmemory", "safe-limit"])
def test_deletions_work_alone_in_transactions_and_in_scripts(new_cluster, shards, limit):
    cluster = new_cluster()
    if limit == "safe-limit":
        for node in cluster.nodes:
            node.wrapper = ["prlimit", f"--data={256 << 20}"]
            node.restart()
        cluster.settle()
    client = cluster.client()
    missing = cluster.key_in(2, "missing")
    ways = {"alone": lambda command: client(*command),
            "pipeline": lambda command: client.pipeline([["DEL", missing], command, ["DEL", missing]])[1],
            "multi": lambda command: transact(client, ["DEL", missing], command),
            "script": lambda command: client("EVAL", CALL, 1, missing, *command)}
    tag = cluster.key_in(1)
    document = cluster.key_in(1, "document")
    client.ask("JSON.SET", document, "$", '{"a":1}')
    keys = {(way, name): f"{{{tag}}}{way}-{name}" for way in ways for name in VALUES}
    for (_, name), key in keys.items():
        for line in VALUES[name][0]:
            client.ask(*words(line, key, missing))
    for shard in range(shards):
        if limit == "maxmemory":
            client.ask("CONFIG", "SET", "maxmemory", 1)
        fill(client, cluster.key_in(shard))
    for (way, name), key in keys.items():
        for line in VALUES[name][1]:
            reply = ways[way](words(line, key, missing))
            assert reply and not isinstance(reply, Error), (way, line, reply)
    for way, line in itertools.product(ways, ADDITIONS):
        assert "OOM" in str(ways[way](["JSON.MERGE", *words(line, document, missing)])), (way, line)
    allowed = "#!lua flags=allow-oom\nreturn redis.call('json.merge', KEYS[1], '$', ARGV[1])"
    assert client.text("EVAL", allowed, 1, tag, '{"a":null}') == "OK"
    assert client("JSON.MGET", document, missing, ".") == [b'{"a":1}', None]
    assert client.text("SET", cluster.key_in(1), 1).startswith("OOM")
    assert client.text("FLUSHALL") == "OK"


def test_level_5_keeps_refusing_a_deleting_patch_in_a_script(new_cluster):
    cluster = new_cluster(options=["--max-feature-level=5"])
    client, key = cluster.client(), cluster.key_in(1)
    client.ask("JSON.SET", key, "$", '{"a":1}')
    client.ask("CONFIG", "SET", "maxmemory", 1)
    eventually("it is full", lambda: client.text("JSON.SET", key, "$.a", 1).startswith("OOM"))
    assert "OOM" in client.text("EVAL", CALL, 1, key, "JSON.MERGE", key, "$", '{"a":null}')


def test_a_script_that_has_written_may_exceed_maxmemory_by_64_mb(new_cluster):
    client = new_cluster().client(0)
    client.ask("SET", "{b}", "x" * 10_000_000)
    client.ask("CONFIG", "SET", "maxmemory", "2mb")
    eventually("memory is full", lambda: client.text("SET", "{b}small", 1).startswith("OOM"))
    copy = "return redis.call('COPY', KEYS[1], KEYS[2])"
    assert "OOM" in client("EVAL", copy, 2, "{b}", "{b}copy")
    replies = [client("EVAL", "redis.call('DEL', KEYS[2]) " + copy, 2, "{b}", f"{{b}}{i}") for i in range(7)]
    assert replies[:5] == [1] * 5 and all("OOM" in str(reply) for reply in replies[5:]), replies
    assert client("EVAL", "redis.call('DEL', KEYS[1]) return redis.call('SET', KEYS[1], ARGV[1])",
                  1, "{b}small", "x" * 100_000) == b"OK"
