"""test_search_options.py -- what search has from Redis 8, and the FILTER of an index."""

import itertools
import json
import math
import struct

import pytest

from lib.cluster import eventually
from lib.resp import fields


@pytest.fixture
def client(cluster):
    with cluster.client(1) as connection:
        connection.ask("FLUSHALL")
        yield connection
        connection.ask(*"CONFIG SET redis-compat 7.0 search-default-scorer auto search-default-dialect 1".split())


def keys(client, index="i", query="*"):
    return sorted(key.decode() for key in client.ask("FT.SEARCH", index, query, "NOCONTENT", "LIMIT", 0, 99)[1:])


def test_a_filter_does_not_depend_on_the_order_of_its_terms(client):
    """A digit of a key is the value of a field. With _ the field is absent, and with x it is no number."""
    names = ["".join(pair) for pair in itertools.product("01_x", repeat=2)]
    client.pipeline(("HSET", name, "t", "", *(word for field, value in zip("ab", name) if value != "_"
                                              for word in (field, value))) for name in names)
    either_one, either_zero = ([name for name in names if digit in name] for digit in "10")
    for number, (form, expected) in enumerate([
            ("@{}>0 || @{}>0", either_one), ("abs(@{})+1==2 || abs(@{})+1==2", either_one),
            ("!(@{}>0 && @{}>0)", either_zero), ("!(@{}>0) || !(@{}>0)", either_zero),
            ("@{}>0 && @{}>0", ["11"]), ("!(@{}>0 || @{}>0)", ["00"]),
            ("!exists(@{}) || !exists(@{})", [name for name in names if "_" in name]),
            ("!exists(@{}+1) || !exists(@{}+1)", [])]):
        for order in "ab", "ba":
            client.ask("FT.CREATE", f"{order}{number}", "FILTER", form.format(*order), "SCHEMA", "t", "TAG")
            assert keys(client, f"{order}{number}") == sorted(expected), form.format(*order)
    assert client.text("FT.ADD", "ab0", "_1", 1, "REPLACE", "PARTIAL", "IF", "@a>0 || @b>0", "FIELDS", "t", "x") == "OK"
    client.ask("FT.DROPINDEX", "ab0", "DD")
    assert sorted(key.decode() for key in client.ask("KEYS", "*")) == sorted(set(names) - set(either_one))


@pytest.mark.parametrize("algorithm", ["FLAT", "HNSW", "SVS-VAMANA"])
@pytest.mark.parametrize("element, form, low", [("INT8", "b", -128), ("UINT8", "B", 0)])
def test_integer_vectors(client, algorithm, element, form, low):
    vectors = {f"k{n}": [low + (n * 37 + i * i * (n + 1)) % 256 for i in range(70)] for n in range(6)}
    query = vectors["k2"]

    def dot(a, b):
        return sum(x * y for x, y in zip(a, b))

    metrics = {"L2": lambda v: dot(v, v) + dot(query, query) - 2 * dot(v, query), "IP": lambda v: 1 - dot(v, query),
               "COSINE": lambda v: 1 - dot(v, query) / math.sqrt(dot(v, v) * dot(query, query))}
    for kind, path in ("HASH", "v"), ("JSON", "$.v"):
        client.ask("FT.CREATE", kind, "ON", kind, "SCHEMA", *(word for metric in metrics for word in (
            path, "AS", metric, "VECTOR", algorithm, 6, "TYPE", element, "DIM", 70, "DISTANCE_METRIC", metric)))
    for key, vector in (vectors | {"zero": [0] * 70}).items():
        client.ask("HSET", f"HASH:{key}", "v", struct.pack(f"70{form}", *vector))
        client.ask("JSON.SET", f"JSON:{key}", "$", json.dumps({"v": vector}))
    for unfit in low - 1, low + 256, 1.5:
        client.ask("JSON.SET", f"unfit:{unfit}", "$", json.dumps({"v": [unfit] * 70}))
    for kind, (metric, distance) in itertools.product(("HASH", "JSON"), metrics.items()):
        reply = client.ask("FT.SEARCH", kind, f"*=>[KNN 9 @{metric} $q AS d]", "SORTBY", "d", "RETURN", 1, "d",
                           "DIALECT", 2, "PARAMS", 2, "q", struct.pack(f"70{form}", *query))
        found = {key.decode()[5:]: float(row[1]) for key, row in zip(reply[1::2], reply[2::2])}
        assert metric != "COSINE" or (list(found)[-1], found["k2"]) == ("zero", 0)
        del found["zero"]
        assert found == pytest.approx({key: distance(vector) for key, vector in vectors.items()})
    assert int(fields(client.ask("FT.INFO", "JSON"))["hash_indexing_failures"]) == 3


def test_the_query_options_of_vamana(client):
    client.ask(*"FT.CREATE i SCHEMA v VECTOR SVS-VAMANA 8 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2 COMPRESSION LVQ8".split())
    client.ask("HSET", "k", "v", bytes(4))
    query = "*=>[KNN 1 @v $q SEARCH_WINDOW_SIZE 40 USE_SEARCH_HISTORY ON SEARCH_BUFFER_CAPACITY 50]"
    assert client.ask("FT.SEARCH", "i", query, "NOCONTENT", "DIALECT", 2, "PARAMS", 2, "q", bytes(4)) == [1, b"k"]


def test_aliases_are_listed(cluster, client):
    for line in ("FT.CREATE i PREFIX 1 i: SCHEMA t TAG", "FT.CREATE j SCHEMA t TAG", "FT.ALIASADD b i", "FT.ALIASADD c j",
                 "ACL SETUSER narrow on >pw ~i:* +@all"):
        client.ask(*line.split())
    replies = client.pipeline([("MULTI",), ("FT.ALIASADD", "a", "i"), ("FT.ALIASLIST", "i"), ("MSET", *"x1y2z3"), ("EXEC",)])
    assert replies[-1][1] == [b"a", b"b"]
    assert [node.ask("FT.ALIASLIST", "i") for node in cluster.nodes] == [[b"a", b"b"]] * len(cluster.nodes)
    assert client.ask("EVAL", "return redis.call('FT.ALIASLIST', 'j')", 0) == [b"c"]
    with cluster.client() as narrow:
        narrow.ask("AUTH", "narrow", "pw")
        assert narrow.ask("FT.ALIASLIST", "i") == [b"a", b"b"] and narrow.text("FT.ALIASLIST", "j").startswith("NOPERM")


DOCUMENTS = {"brochure": (1, 60), "name": (1, 2), "review": (3, 30), "note": (1, 12), "other": (0, 6)}  # tents, words


def scores(client, *options):
    reply = client.ask("FT.SEARCH", "i", "tent", "NOCONTENT", "WITHSCORES", *options)
    return {key.decode(): float(score) for key, score in zip(reply[1::2], reply[2::2])}


def bm25(b):
    idf, average = math.log(1 + 1.5 / 4.5), 22
    return pytest.approx({key: idf * tents * 2.2 / (tents + 1.2 * (1 - b + b * words / average))
                          for key, (tents, words) in DOCUMENTS.items() if tents})


def test_the_scorer_follows_the_options(cluster, client):
    client.ask(*"FT.CREATE i SCHEMA t TEXT NOSTEM".split())
    for key, (tents, words) in DOCUMENTS.items():
        client.ask("HSET", key, "t", "tent " * tents + "peg " * (words - tents))
    empty_sum = "FT.AGGREGATE i * GROUPBY 0 REDUCE SUM 1 @t AS s".split()
    tfidf = scores(client, "SCORER", "TFIDF")
    assert scores(client) == tfidf and scores(client, "SCORER", "BM25STD") == bm25(0.5)
    assert client.ask(*empty_sum)[1] == [b"s", b"0"]
    client.ask("CONFIG", "SET", "search-default-scorer", "bm25std")
    assert scores(client) == bm25(0.5)
    client.ask("CONFIG", "SET", "search-default-scorer", "auto", "redis-compat", 8)
    assert [scores(node) for node in cluster.nodes] == [bm25(0.75)] * len(cluster.nodes)
    rows = client.ask(*"FT.AGGREGATE i tent ADDSCORES LOAD 1 @__key".split())[1:]
    assert {fields(row)["__key"]: float(fields(row)["__score"]) for row in rows} == bm25(0.75)
    assert client.ask("FT.CONFIG", "GET", "DEFAULT_SCORER")[0][1] == b"BM25STD"
    assert client.ask(*empty_sum)[1] == [b"s", b"nan"]
    client.ask("FT.CONFIG", "SET", "DEFAULT_SCORER", "tfidf")
    client.ask("FT.CONFIG", "SET", "DEFAULT_DIALECT", 2)
    for node in cluster.nodes:
        assert scores(node) == tfidf
        assert node.ask("CONFIG", "GET", "search-default-scorer")[1] == b"TFIDF"
        assert node.ask("CONFIG", "GET", "search-default-dialect")[1] == b"2"
    assert "can be TFIDF" in client.text("FT.CONFIG", "SET", "DEFAULT_SCORER", "best")
    assert "must be one of" in client.text("CONFIG", "SET", "search-default-scorer", "best")


def test_the_default_dialect_also_decides_how_json_is_returned(client):
    client.ask(*"FT.CREATE i ON JSON SCHEMA $.n[*] AS n NUMERIC".split())
    client.ask("JSON.SET", "k", "$", '{"n":[1,2]}')
    for dialect, value in (3, b"[1,2]"), (2, b"1"):
        client.ask("CONFIG", "SET", "search-default-dialect", dialect)
        assert client.ask("FT.CONFIG", "GET", "DEFAULT_DIALECT")[0][1] == b"%d" % dialect
        assert client.ask(*"FT.SEARCH i * RETURN 1 n".split())[2] == client.ask(*"FT.AGGREGATE i * LOAD 1 @n".split())[1] \
            == [b"n", value]
    assert client.text("CONFIG", "SET", "search-default-dialect", 5).startswith("ERR")


def test_a_new_cluster_takes_its_defaults_from_the_configuration(new_cluster):
    node = new_cluster(1, ["--search-default-dialect=2", "--search-default-scorer=DISMAX"]).nodes[-1]
    eventually("the options apply", lambda: [node.ask("FT.CONFIG", "GET", name)[0][1] for name in (
        "DEFAULT_DIALECT", "DEFAULT_SCORER")] == [b"2", b"DISMAX"])


def test_what_is_left_out_names_an_alternative(client):
    client.ask(*"FT.CREATE i SCHEMA t TEXT".split())
    for line, alternative in (("FT.SPELLCHECK i a", "%word%"), ("FT.DICTADD d a", "FT.SUGGET"),
                              ("FT.CREATE j SCHEMA g GEOSHAPE", "a GEO field"),
                              ("FT.CREATE j TEMPORARY 5 SCHEMA t TEXT", "FT.DROPINDEX"),
                              ("FT.AGGREGATE i * GROUPBY 0 REDUCE COLLECT 2 FIELDS *", "TOLIST"),
                              ("FT.SEARCH i a SCORER BM25STD.NORM", "use BM25STD")):
        assert alternative in client.text(*line.split())


def test_indexes_follow_when_the_level_rises(new_cluster):
    cluster = new_cluster(1, ["--max-feature-level=6"])
    node = cluster.nodes[-1]
    for name in "dropped", "i":
        node.ask("FT.CREATE", name, "FILTER", "@a>0 || @b>0", "SCHEMA", "t", "TAG")
    node.ask(*"FT.CREATE chinese LANGUAGE chinese SCHEMA t TEXT".split())
    node.ask("HSET", "k", "b", 1, "t", "ＡＢＣ")
    node.ask("FT.DROPINDEX", "dropped", "DD")
    assert (keys(node), keys(node, "chinese", "abc"), keys(node, "chinese", "ａｂｃ")) == ([], [], ["k"])
    for line in ("FT.ALIASLIST i", "CONFIG SET search-default-dialect 2", "FT.CONFIG SET DEFAULT_SCORER BM25",
                 "FT.CONFIG SET DEFAULT_DIALECT 3", "FT.ALTER i SCHEMA ADD v VECTOR FLAT 6 TYPE INT8 DIM 1 DISTANCE_METRIC L2"):
        assert node.text(*line.split()).startswith(("ERR", "Invalid option")), line
    assert node.ask("FT.CONFIG", "GET", "DEFAULT_SCORER") == []
    script = "redis.call('SET', 'e', '') return redis.pcall('FT.ALIASLIST', 'i').err"
    assert node.text("EVAL", script, 0) == node.text("EVAL", script.replace("ALIASLIST", "NONE"), 0)
    for each in cluster.nodes:
        each.ask("CONFIG", "SET", "max-feature-level", 0)
    eventually("the indexes follow", lambda: keys(node) == keys(node, "chinese", "abc") == ["k"])
