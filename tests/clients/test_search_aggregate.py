"""test_search_aggregate.py -- FT.AGGREGATE and its cursors give the same rows on every node."""

import json
import statistics
import struct

import pytest

from lib.cluster import eventually

CLUSTER = {"options": ["--request-timeout=30000"]}
COLORS = ["Red", "Green", "Blue"]
DOCUMENTS = {f"h:{i:03}": {"n": i, "price": i * 37 % 101 / 4, "color": COLORS[i % 3], "tags": f"t{i % 2}, u{i % 5}",
                           "title": "apple pie" if i % 50 == 0 else "plum"} for i in range(200)}


def vector(x):
    return struct.pack("<2f", x, 0)


def decoded(reply):
    return [decoded(item) for item in reply] if isinstance(reply, list) else \
        reply.decode() if isinstance(reply, bytes) else reply


def aggregate(client, steps, *more, index="hashes", query="*"):
    """Returns the total, and then each row as a dictionary."""
    total, *rows = decoded(client.ask("FT.AGGREGATE", index, query, *steps.split(), *more))
    assert all(len(set(row[::2])) == len(row) // 2 for row in rows)
    return [total] + [dict(zip(row[::2], row[1::2])) for row in rows]


def open_cursor(client, *options):
    return client.ask("FT.AGGREGATE", "hashes", "*", "LOAD", 1, "n", "WITHCURSOR", *options)


@pytest.fixture(scope="module")
def client(cluster):
    with cluster.client(1) as connection:
        connection.ask(*"FT.CREATE hashes PREFIX 1 h: SCHEMA n NUMERIC price NUMERIC color TAG SORTABLE tags TAG "
                        "title TEXT rare NUMERIC v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2".split())
        connection.ask(*"FT.CREATE json ON JSON PREFIX 1 j: SCHEMA $.n AS n NUMERIC $.name AS name TAG".split())
        connection.pipeline(("HSET", key, *(str(word) for pair in fields.items() for word in pair))
                            for key, fields in DOCUMENTS.items())
        connection.pipeline(("HSET", f"h:{i:03}", "v", vector(i)) for i in range(100, 200))
        connection.pipeline([("HSET", "h:007", "rare", "1.50"), ("HSET", "h:009", "rare", 1)])
        connection.pipeline(("JSON.SET", f"j:{i:02}", "$", json.dumps({"n": i, "name": f"N{i % 2}", "size": 5 * i,
                                                                       "list": [i, "x"]})) for i in range(12))
        yield connection


def test_every_node_reduces_all_documents(cluster, client):
    expected = [3]
    for color in sorted(COLORS):
        members = [fields for fields in DOCUMENTS.values() if fields["color"] == color]
        prices = [fields["price"] for fields in members]
        numbers = {"__generated_aliascount": len(prices), "__generated_aliassumprice": sum(prices),
                   "avg": statistics.mean(prices), "dev": statistics.stdev(prices), "first": members[-1]["n"],
                   "median": statistics.median_low(prices), "kinds": len(set(prices))}
        expected.append({"color": color.lower(), "titles": ["apple pie", "plum"],
                         **{name: f"{number:.12g}" for name, number in numbers.items()}})
    steps = "GROUPBY 1 @color REDUCE COUNT 0 REDUCE SUM 1 @price REDUCE AVG 1 price AS avg REDUCE STDDEV 1 price " \
            "AS dev REDUCE FIRST_VALUE 4 n BY n DESC AS first REDUCE QUANTILE 2 price 0.5 AS median " \
            "REDUCE COUNT_DISTINCT 1 price AS kinds REDUCE TOLIST 1 title AS titles"
    for node in cluster.nodes:
        with node.client() as connection:
            assert aggregate(connection, steps) == expected
    assert aggregate(client, "APPLY split(@tags) AS tag GROUPBY 1 @tag REDUCE COUNT 0 AS c FILTER @c>40") == \
        [2, {"tag": "t0", "c": "100"}, {"tag": "t1", "c": "100"}]


@pytest.mark.parametrize("first_step", ["", "FILTER 1"], ids=["by the index", "by the pipeline"])
def test_sorting_and_paging(client, first_step):
    keys = sorted(DOCUMENTS, key=lambda key: -DOCUMENTS[key]["price"])
    total, *rows = aggregate(client, f"LOAD 1 @__key {first_step} SORTBY 2 @price DESC LIMIT 5 20")
    assert (total, [row["__key"] for row in rows]) == (200, keys[5:25])
    assert aggregate(client, f"{first_step} LIMIT 3 2 LOAD 3 @color AS c") == [200, {"c": "Red"}, {"c": "Green"}]
    assert aggregate(client, f"{first_step} LIMIT 0 0") == [200]
    assert aggregate(client, f"{first_step} SORTBY 2 @rare DESC MAX 3 LOAD 1 n") == \
        [200, {"rare": "1.5", "n": "7"}, {"rare": "1", "n": "9"}, {"n": "0"}]


def test_all_fields_scores_and_distances(client):
    assert aggregate(client, "LOAD * APPLY upper(@color) AS color", query="@n:[4 4]") == \
        [1, {"n": "4", "price": "11.75", "color": "GREEN", "tags": "t0, u4", "title": "plum"}]
    assert aggregate(client, "SCORER DISMAX ADDSCORES GROUPBY 1 @__score REDUCE COUNT 0 AS c", query="pie") == \
        [1, {"__score": "1", "c": "4"}]
    assert aggregate(client, "LOAD 2 d n FILTER @d>0 DIALECT 2 PARAMS 2 q", vector(150),
                     query="*=>[KNN 4 @v $q AS d]") == \
        [3, {"d": "1", "n": "149"}, {"d": "1", "n": "151"}, {"d": "4", "n": "148"}]


def test_json_paths(client):
    steps = "LOAD 5 $.size AS size $.list name SORTBY 2 @size DESC MAX 1 APPLY @n+1 AS next"
    assert aggregate(client, steps, index="json") == \
        [12, {"size": "55", "$.list": '[11,"x"]', "name": "N1", "n": "11", "next": "12"}]
    assert aggregate(client, steps + " DIALECT 3", index="json") == \
        [12, {"size": "[55]", "$.list": '[[11,"x"]]', "name": '["N1"]', "n": "[11]", "next": "12"}]
    assert json.loads(aggregate(client, "LOAD * LIMIT 1 1", index="json")[1]["$"])["size"] == 5


def test_resp3(cluster, client):
    steps = "FT.AGGREGATE hashes * GROUPBY 1 @rare REDUCE COUNT 0 AS c LIMIT 0 1".split()
    expected = b"%5 +attributes *0 +format +STRING +results *1 %2 +extra_attributes %2 $4 rare _ $1 c $3 198 " \
               b"+values *0 +total_results :3 +warning *0 ".replace(b" ", b"\r\n")
    with cluster.client(protocol=3) as connection:
        assert connection.pipeline([steps, steps + ["WITHCURSOR"]], raw=True) == \
            [expected, b"*2\r\n" + expected + b":0\r\n"]
    assert client.ask(*steps) == [3, [b"rare", None, b"c", b"198"]]


@pytest.mark.parametrize("steps, error", [
    ("APPLY @rare+1", "Could not find the value"), ("FILTER @n++", "Syntax error at offset 4"),
    ("SORTBY 1 @nope", "Property `nope` not loaded"), ("GROUPBY 1 @color APPLY @color*2", "Could not convert"),
    ("WITHCURSOR COUNT 0", "Bad arguments for COUNT"), ("NOCONTENT", "Unknown argument `NOCONTENT`")])
def test_errors(client, steps, error):
    assert client.text("FT.AGGREGATE", "hashes", "*", *steps.split()).startswith(error)


def test_a_cursor_returns_each_row_once(client):
    client.ask("FT.ALIASUPDATE", "alias", "hashes")
    page, cursor = open_cursor(client, "COUNT", 50)
    pages, first = [page], cursor
    while cursor != 0:
        page, cursor = client.ask("FT.CURSOR", "READ", "alias", cursor, *(("COUNT", 75) if len(pages) == 1 else ()))
        pages.append(page)
    assert [len(page) - 1 for page in pages] == [50, 75, 75, 0]
    assert [int(row[1]) for page in pages for row in page[1:]] == list(range(200))
    assert client.text("FT.CURSOR", "READ", "hashes", first).startswith("Cursor not found")


def test_a_cursor_belongs_to_its_user_and_index(cluster, client):
    client.ask("ACL", "SETUSER", "ann", "on", "nopass", "+@all", "~h:*")
    with cluster.client(1) as ann:
        ann.ask("AUTH", "ann", "x")
        _, cursor = open_cursor(client, "COUNT", 1)
        _, own = open_cursor(ann, "COUNT", 1)
        assert ann.text("FT.CURSOR", "READ", "hashes", cursor).startswith("Cursor not found")
        assert ann.ask("FT.CURSOR", "READ", "hashes", own) == [[1, [b"n", b"1"]], own]
        client.ask("ACL", "SETUSER", "ann", "resetkeys")
        eventually("the user loses access", lambda: "NOPERM" in str(ann("FT.CURSOR", "READ", "hashes", own)))
    assert client.text("FT.CURSOR", "DEL", "json", cursor).startswith("Cursor not found")
    assert client.ask("FT.CURSOR", "DEL", "hashes", cursor) == b"OK"
    assert client.text("FT.CURSOR", "READ", "hashes", cursor).startswith("Cursor not found")


def test_an_idle_cursor_expires(client):
    _, cursor = open_cursor(client, "COUNT", 1, "MAXIDLE", 1)
    client.ask("BLPOP", "nothing", 0.05)
    assert client.text("FT.CURSOR", "READ", "hashes", cursor).startswith("Cursor not found")
