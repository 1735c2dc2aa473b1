"""test_search_ranking.py -- FT.HYBRID and FT.PROFILE."""

import math
import struct

import pytest

from lib.resp import fields

TEXTS = ["red shoes", "green shoes with red laces", "red dress", "orange dress", "black shoes", "hello"]


def vector(x, y=0):
    return struct.pack("<2f", x, y)


def hybrid(client, words, text="red"):
    """Returns the total, and then each row as a dictionary."""
    reply = fields(client.ask("FT.HYBRID", "items", "SEARCH", text, *words.split(), "PARAMS", 2, "q", vector(4)))
    assert reply["warnings"] == [] and float(reply["execution_time"]) >= 0
    return [reply["total_results"], *({name.decode(): value.decode() for name, value in zip(row[::2], row[1::2])}
                                      for row in reply["results"])]


def text_scores(client):
    reply = client.ask(*"FT.SEARCH items red SCORER BM25STD WITHSCORES NOCONTENT".split())
    return {key.decode(): float(score) for key, score in zip(reply[1::2], reply[2::2])}


@pytest.fixture(scope="module")
def client(cluster):
    with cluster.client(1) as connection:
        connection.ask(*"FT.CREATE items SCHEMA text TEXT n NUMERIC kind TAG v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 "
                        "DISTANCE_METRIC L2 c VECTOR HNSW 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC COSINE".split())
        connection.pipeline(("HSET", f"item:{n}", "text", text, "n", n, "kind", f"k{n % 2}", "v", vector(n),
                             "c", vector(1, n), "off", "") for n, text in enumerate(TEXTS))
        yield connection


def test_reciprocal_ranks(client):
    # The text ranks 0, 2, 1. The vector ranks 4, 3, 5, 2, 1, 0.
    scores = {0: 1 / 61 + 1 / 66, 2: 1 / 62 + 1 / 64, 1: 1 / 63 + 1 / 65, 4: 1 / 61, 3: 1 / 62, 5: 1 / 63}
    assert hybrid(client, "VSIM @v $q") == \
        [6, *({"__score": f"{scores[n]:.12g}", "__key": f"item:{n}"} for n in (2, 0, 1, 4, 3, 5))]
    assert hybrid(client, "VSIM @v $q KNN 2 K 9 COMBINE RRF 6 WINDOW 1 CONSTANT 1 YIELD_SCORE_AS s") == \
        [2, {"s": "0.5", "__key": "item:0"}, {"s": "0.5", "__key": "item:4"}]
    inline = fields(client.ask("FT.HYBRID", "items", "SEARCH", "none", "VSIM", "@v", vector(1), "LIMIT", 0, 1))
    assert inline["results"][0][-1] == b"item:1"


def test_linear_scores_and_their_names(client):
    texts = text_scores(client)
    total, *rows = hybrid(client, "YIELD_SCORE_AS t VSIM @v $q KNN 2 K 4 YIELD_SCORE_AS d "
                                  "COMBINE LINEAR 4 ALPHA 2 BETA 3 YIELD_SCORE_AS s LOAD 1 @n")
    assert total == len(rows) == 6
    for row in rows:
        n = int(row["n"])
        expected = {"t": texts.get(f"item:{n}"), "d": 1 / (1 + (n - 4) ** 2) if n >= 2 else None, "n": n}
        expected["s"] = 2 * (expected["t"] or 0) + 3 * (expected["d"] or 0)
        assert {name: float(value) for name, value in row.items()} == \
            pytest.approx({name: value for name, value in expected.items() if value is not None})
    assert rows == sorted(rows, key=lambda row: -float(row["s"]))
    for scorer, best in (("NORM", 1), ("TANH", math.tanh(texts["item:0"] / 4))):
        row = hybrid(client, f"SCORER BM25STD.{scorer} VSIM @v $q COMBINE LINEAR 4 ALPHA 1 BETA 0")[1]
        assert float(row["__score"]) == pytest.approx(best)
    cosine = hybrid(client, "VSIM @c $q KNN 4 K 2 EF_RUNTIME 20 YIELD_SCORE_AS d", text="none")[1:]
    assert [float(row["d"]) for row in cosine] == pytest.approx([1, (1 + math.sqrt(0.5)) / 2])


@pytest.mark.parametrize("words, expected", [
    ("RANGE 2 RADIUS 1", "435"), ("RANGE 4 RADIUS 4 EPSILON 0.1 FILTER @kind:{k0}", "42"),
    ("KNN 2 K 2 FILTER @kind:{k1}", "35"), ("KNN 2 K 2 FILTER 3 @n:[0,2] POLICY ADHOC", "21"),
    ("KNN 2 K 2 YIELD_SCORE_AS d FILTER @n:[0,2]", "21"), ("KNN 2 K 3 YIELD_SCORE_AS d FILTER @d<1", "35"),
    ("COMBINE RRF 0 SORTBY 2 n DESC LIMIT 1 2", "43"), ("COMBINE RRF 0 LIMIT 4 9", "10")])
def test_vector_searches_and_steps(client, words, expected):
    assert "".join(row["__key"][-1] for row in hybrid(client, "VSIM @v $q " + words, text="none")[1:]) == expected


def test_a_tag_only_selects_in_a_hybrid_search(client):
    words = "YIELD_SCORE_AS t VSIM @v $q KNN 2 K 1 COMBINE LINEAR 0"
    assert hybrid(client, words, "red @kind:{k0|k1}") == hybrid(client, words, "red @kind:{k*}") == hybrid(client, words)


def test_hybrid_groups(client):
    assert hybrid(client, "VSIM @v $q KNN 2 K 1 LOAD 1 @kind GROUPBY 1 @kind REDUCE COUNT 0 AS c") == \
        [2, {"kind": "k0", "c": "3"}, {"kind": "k1", "c": "1"}]


@pytest.mark.parametrize("words, error", [
    ("LIMIT 0 1", "Unknown argument `LIMIT`"), ("VSIM v $q", "Missing @"), ("VSIM @n $q", "Expected a VECTOR field"),
    ("VSIM @v $other", "No such parameter"), ("VSIM @v abc", "blob size"), ("VSIM @v $q KNN 2 EF_RUNTIME 5", "argument K"),
    ("VSIM @v $q RANGE 2 RADIUS -1", "Invalid RADIUS"), ("VSIM @v $q COMBINE SUM", "Unknown COMBINE"),
    ("VSIM @v $q FILTER (a", "Syntax error at offset"), ("VSIM @v $q WITHCURSOR", "does not support WITHCURSOR"),
    ("VSIM @v $q KNN 4 K 1 RERANK TRUE", "RERANK is not supported"),
    ("YIELD_SCORE_AS s VSIM @v $q YIELD_SCORE_AS s", "more than once")])
def test_hybrid_errors(client, words, error):
    assert error in client.text("FT.HYBRID", "items", "SEARCH", "red", *words.split(), "PARAMS", 2, "q", vector(0))


def without_times(reply):
    if not isinstance(reply, list):
        return reply.decode() if isinstance(reply, bytes) else reply
    times = [i for i, item in enumerate(reply) if item == b"Time"]
    assert all(float(reply[i + 1]) >= 0 for i in times)
    return [without_times(item) for i, item in enumerate(reply) if i not in times and i - 1 not in times]


def test_a_profile_counts_the_work_of_all_shards(client):
    query = ["(red|black) @n:[1 9]", "VERBATIM", "RETURN", 1, "n"]
    result, profile = client.ask("FT.PROFILE", "items", "SEARCH", "QUERY", *query)
    assert result == client.ask("FT.SEARCH", "items", *query)
    assert [entry[0] for entry in profile[:4]] == \
        [b"Total profile time", b"Parsing time", b"Pipeline creation time", b"Warning"]
    assert float(profile[0][1]) > 0
    assert without_times(profile[4][1])[:5] == ["Type", "INTERSECT", "Counter", 3, "Child iterators"]
    assert without_times(profile[5])[1:] == [["Type", name, "Counter", 3] for name in ("Index", "Scorer", "Sorter", "Loader")]
    _, profile = client.ask(*"FT.PROFILE items SEARCH QUERY red|hello|none".split())
    assert without_times(profile[4]) == [
        "Iterators profile", ["Type", "UNION", "Query type", "UNION", "Counter", 4, "Child iterators",
                              ["Type", "TEXT", "Term", "red", "Counter", 3, "Size", 3],
                              ["Type", "TEXT", "Term", "hello", "Counter", 1, "Size", 1], ["Type", "EMPTY", "Counter", 0]]]
    _, profile = client.ask(*"FT.PROFILE items SEARCH LIMITED QUERY *re*".split())
    assert profile[4][1][-1] == b"The number of iterators in the union is 3"


def test_a_profile_in_resp3(cluster, client):
    with cluster.client(protocol=3) as connection:
        reply = fields(connection.ask("FT.PROFILE", "items", "AGGREGATE", "QUERY", "@kind:{k0}=>[KNN 2 @v $q]", "FILTER",
                                      "@n>2", "DIALECT", 2, "PARAMS", 2, "q", vector(4)))
    profile = fields(reply["profile"])
    assert reply["total_results"] == 1 and profile["Warning"] == "None"
    root, = without_times(profile["Iterators profile"])
    assert root[:2] + root[4:] == ["Type", "VECTOR", "Child iterator", ["Type", "TAG", "Term", "k0", "Counter", 3, "Size", 3]]
    assert without_times(profile["Result processors profile"])[-1] == ["Type", "Filter", "Counter", 1]


@pytest.mark.parametrize("words, error", [
    ("INFO QUERY *", "No `SEARCH` or `AGGREGATE`"), ("SEARCH * NOCONTENT", "The QUERY keyword"),
    ("AGGREGATE QUERY * WITHCURSOR", "does not support cursor"), ("SEARCH QUERY (a", "Syntax error at offset")])
def test_profile_errors(client, words, error):
    assert error in client.text("FT.PROFILE", "items", *words.split())


def test_the_key_can_be_returned_and_an_empty_value_is_zero(client):
    assert client.ask(*"FT.SEARCH items hello RETURN 3 __key AS id".split()) == [1, b"item:5", [b"id", b"item:5"]]
    steps = "LOAD 1 @off FILTER @off<1&&@off==0 APPLY abs(@off)+@n-@off AS x GROUPBY 1 @x REDUCE MIN 1 @off AS least"
    assert client.ask("FT.AGGREGATE", "items", "hello", *steps.split()) == [1, [b"x", b"5", b"least", b"0"]]
    client.ask(*"FT.CREATE filtered FILTER @off<1 SCHEMA n NUMERIC".split())
    assert client.ask("FT.SEARCH", "filtered", "*") == [0]  # a stored definition keeps its meaning
