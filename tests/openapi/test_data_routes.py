"""test_data_routes.py -- the data routes, asked for the keys of any shard.

With three shards, nodes[N] and the key OWN[N] belong to shard N. With one, they are the same node.
"""

import base64
import itertools
import json
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from description import Node

CLUSTER = {"options": ["--http-max-body=1mb"]}
OWN = ("bar", "c", "foo")
FAR, FARTHER = OWN[1:]  # for the node of shard 0


@pytest.fixture
def nodes(cluster):
    cluster.client().ask("FLUSHALL")
    return [Node(cluster.running(shard).http) for shard in range(3)]


def command(node, *words, query="", headers=None):
    return json.loads(node.ask(200, f"/cmd?{query}", list(words), headers))["reply"]


def error_code(node, status, *words, query="", headers=None):
    return json.loads(node.ask(status, f"/cmd?{query}", list(words), headers))["error"].split()[0]


def get(node, key, query=""):
    return json.loads(node.ask(200, f"/get?key={key}&{query}"))


def test_every_node_serves_every_key(nodes):
    for (number, writer), key in itertools.product(enumerate(nodes), OWN):
        value = f"{key} through {number}"
        writer.ask(200, "/put", {"key": key, "value": value, "ttl": 1000})
        index = writer.index
        for reader, query in itertools.product(nodes, ("", "local=true", "redirect=true",
                                                       f"local=true&index={index}")):
            reply = get(reader, key, f"ttl=true&{query}")
            assert reply["value"] == value and 500 < reply["ttl"] <= 1000, (key, query, reply)
            assert reader.index >= index, (key, query, reader.index, index)
        writer.ask(200, f"/delete?key={key}")
        assert writer.index > index, "the fencing token of a key grows"
        for reader in nodes:
            reader.ask(404, f"/get?key={key}&ttl=true&local=true")


def test_a_value_comes_with_its_own_ttl(nodes):
    """/get sends PTTL and GET, and no write may come between them."""
    large = "x" * 300_000  # more than a shard answers for one part of a pipeline
    is_over = threading.Event()

    def alternate():
        while not is_over.is_set():
            nodes[1].ask(200, "/put", {"key": FAR, "value": large, "ttl": 1000})
            nodes[1].ask(200, "/put", {"key": FAR, "value": "lasting"})

    nodes[1].ask(200, "/put", {"key": FAR, "value": "lasting"})
    with ThreadPoolExecutor(1) as pool:
        writer = pool.submit(alternate)
        try:
            changes, was_lasting = 0, True
            while changes < 20 and not writer.done():
                reply = get(nodes[0], FAR, "ttl=true")
                is_lasting = reply["value"] == "lasting"
                assert (reply["ttl"] is None) == is_lasting, (reply["ttl"], reply["value"][:10])
                changes, was_lasting = changes + (is_lasting != was_lasting), is_lasting
        finally:
            is_over.set()
        writer.result()


def test_commands_span_shards(nodes):
    node = nodes[0]
    assert command(node, "MSET", OWN[0], "0", FAR, "1", FARTHER, "2") == "OK"
    for reader, query in itertools.product(nodes, ("", "local=true")):
        assert command(reader, "MGET", *OWN, query=query) == ["0", "1", "2"]
        assert command(reader, "DBSIZE", query=query) == 3
        assert sorted(command(reader, "KEYS", "*", query=query)) == sorted(OWN)
    cursor, found = None, set()
    while cursor != "0":
        cursor, keys = command(node, "SCAN", cursor or "0")
        found.update(keys)
    assert found == set(OWN), found
    assert command(node, "SET", FAR, "other", "NX") is None
    assert command(node, "SET", FAR, "5", "IFEQ", "1") == "OK"
    script = "return redis.call('INCRBY', KEYS[1], redis.call('GET', KEYS[2]))"
    assert command(node, "EVAL", script, "2", FAR, FARTHER) == 7
    assert command(node, "HSET", FAR, "field", "value", query="db=3") == 1
    assert command(node, "RENAME", FAR, FARTHER, query="db=3") == "OK"
    assert command(nodes[1], "HGETALL", FARTHER, query="db=3") == {"field": "value"}
    assert command(node, "MGET", FAR, FARTHER) == ["7", "2"]
    assert command(node, "BLPOP", FAR, "0", query="db=4") is None
    assert command(node, "BLPOP", FAR, FARTHER, "0", query="db=4") is None
    assert command(node, "XREAD", "BLOCK", "0", "STREAMS", FAR, "$", query="db=4") is None


def test_a_retry_runs_once_on_any_node(nodes):
    command(nodes[0], "RPUSH", FAR, "first", "second")
    for node in nodes:
        assert command(node, "INCR", OWN[0], headers={"Idempotency-Key": "one shard"}) == 1
        assert command(node, "LMOVE", FAR, FARTHER, "LEFT", "LEFT",
                       headers={"Idempotency-Key": "two shards"}) == "first"
    assert command(nodes[0], "LRANGE", FARTHER, "0", "-1") == ["first"]
    for node in nodes:
        node.ask(200, f"/delete?key={FARTHER}", headers={"Idempotency-Key": "delete"})
        node.ask(200, "/put", {"key": FAR, "value": "old"}, {"Idempotency-Key": "put"})
        if node is nodes[0]:
            command(node, "MSET", FAR, "new", FARTHER, "new")
    assert command(nodes[0], "MGET", FAR, FARTHER) == ["new", "new"]
    nodes[2].ask(422, f"/delete?key={FAR}", headers={"Idempotency-Key": "put"})


def test_errors_have_their_status(nodes):
    """http-max-body is 1 MB."""
    node = nodes[0]
    command(node, "RPUSH", FAR, "element")
    node.ask(409, f"/get?key={FAR}&ttl=true")
    assert error_code(node, 409, "INCR", FAR) == "WRONGTYPE"
    command(node, "SETRANGE", FARTHER, "2000000", "x")
    assert b"was executed" in node.ask(500, "/cmd", ["GET", FARTHER])
    assert b"was executed" in node.ask(500, "/cmd", ["GETDEL", FARTHER])
    node.ask(404, f"/get?key={FARTHER}")
    command(node, "ACL", "SETUSER", "narrow", "on", ">secret", f"~{FARTHER}", "+@all")
    narrow = {"Authorization": "Basic " + base64.b64encode(b"narrow:secret").decode()}
    node.ask(200, "/put", {"key": FARTHER}, narrow)
    node.ask(403, f"/get?key={FAR}", headers=narrow)
    assert error_code(node, 403, "DEL", FARTHER, FAR, headers=narrow) == "NOPERM"


def test_commands_use_large_values_and_undeclared_keys_of_any_shard(nodes):
    command(nodes[0], "SETRANGE", FARTHER, "2000000", "x")
    assert command(nodes[0], "RENAME", FARTHER, FAR) == "OK"
    assert command(nodes[0], "STRLEN", FAR) == 2000001
    command(nodes[0], "SET", OWN[0], "own")
    undeclared = f"return redis.call('GET', '{OWN[0]}')"
    assert command(nodes[0], "EVAL", undeclared, "2", FAR, FARTHER) == "own"


@pytest.mark.one_topology(3, "a shard dies")
def test_a_lost_shard_affects_only_its_keys(cluster, nodes):
    cluster.running(2).kill()
    node = nodes[0]
    command(node, "CONFIG", "SET", "request-timeout", "500")
    for query in ("", "ttl=true", "local=true"):
        assert b"CLUSTERDOWN" in node.ask(503, f"/get?key={FARTHER}&{query}")
    node.ask((503, 504), "/put", {"key": FARTHER})
    assert error_code(node, 503, "DBSIZE") == "CLUSTERDOWN"
    assert error_code(node, 503, "CLIENT", "SESSION", "name") == "CLUSTERDOWN"
    command(node, "CONFIG", "SET", "request-timeout", "5000")
    node.ask(200, "/put", {"key": FAR}, {"Idempotency-Key": "without shard 2"})
    cluster.nodes[2].restart()


def test_documents_and_sketches_are_served_and_listed(nodes):
    node, text = nodes[0], '{"b":9007199254740993,"a":[1.0,"\u00e9"]}'
    assert command(node, "JSON.SET", FAR, "$", text) == "OK"
    assert command(node, "JSON.GET", FAR) == text
    assert command(node, "JSON.NUMINCRBY", FAR, "$.b", "2") == [9007199254740995]
    assert "WRONGTYPE" in json.loads(node.ask(409, f"/get?key={FAR}"))["error"]
    node.ask(200, f"/delete?key={FAR}")
    types = {"ReJSON-RL": "JSON.SET $ 1", "MBbloom--": "BF.ADD a", "MBbloomCF": "CF.ADD a",
             "CMSk-TYPE": "CMS.INITBYDIM 9000 2", "TopK-TYPE": "TOPK.RESERVE 3", "TDIS-TYPE": "TDIGEST.CREATE",
             "TSDB-TYPE": "TS.ADD 1 nan"}
    for name, (verb, *rest) in ((name, line.split()) for name, line in types.items()):
        command(node, verb, "{bar}" + name, *rest)
    assert json.dumps(command(node, "BF.MEXISTS", "{bar}MBbloom--", "a", "b")) == "[true, false]"
    assert command(node, "CMS.INFO", "{bar}CMSk-TYPE") == {"width": 9000, "depth": 2, "count": 0}
    assert command(node, "TDIGEST.MIN", "{bar}TDIS-TYPE") == "nan"
    assert command(node, "TS.GET", "{bar}TSDB-TYPE") == [1, "nan"]
    memory = json.loads(node.ask(200, "/memory"))
    assert {row["type"]: row["keys"] for row in memory["types"]} == dict.fromkeys(types, 1)
    assert memory["largest"][0]["type"] == "CMSk-TYPE" and memory["largest"][0]["bytes"] > 72000
