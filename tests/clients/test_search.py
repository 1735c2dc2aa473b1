"""test_search.py -- the options and replies of FT.SEARCH, FT.TAGVALS and FT.INFO, and the metrics of indexes."""

import struct

import pytest

from lib.cluster import wait_until
from lib.resp import Error, fields

CLUSTER = {"options": ["--request-timeout=30000"]}
NAMES = ["delta", "Charlie", "bravo", "Alpha"]
STORY = "one two three four five Running six seven eight nine ten eleven twelve thirteen fourteen fifteen runs sixteen"


def vector(x):
    return struct.pack("<2f", x, 0)


def decoded(reply):
    return [decoded(item) for item in reply] if isinstance(reply, list) else \
        reply.decode() if isinstance(reply, bytes) else reply


def search(client, query, options, *more, index="docs"):
    return decoded(client.ask("FT.SEARCH", index, query, *options.split(), *more))


def nearest(client, count, options):
    return search(client, f"*=>[KNN {count} @v $q AS d]", f"{options} DIALECT 2 PARAMS 2 q", vector(20.25))


@pytest.fixture(scope="module")
def client(cluster):
    with cluster.client(1) as connection:
        connection.ask(*"FT.CREATE docs PREFIX 1 d: PAYLOAD_FIELD load SCHEMA n NUMERIC name TAG folded TAG SORTABLE "
                        "body AS text TEXT title TEXT v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2".split())
        connection.ask(*"FT.CREATE json ON JSON PREFIX 1 j: STOPWORDS 1 foo SCHEMA $.n AS n NUMERIC SORTABLE".split())
        connection.pipeline(("HSET", f"d:{i:02}", "n", 100 - i, "v", vector(i)) for i in range(40))
        connection.pipeline(("HSET", f"d:name{i}", "name", name, "folded", name, "load", chr(ord("a") + i))
                            for i, name in enumerate(NAMES))
        connection.ask("HSET", "d:story", "body", STORY, "title", "Run, run!")
        connection.ask("HSET", "d:wrong", "n", "many")
        connection.ask("JSON.SET", "j:1", "$", '{"n":[2,3],"s":"x"}')
        yield connection


def test_pages_follow_each_other(client):
    pages = [search(client, "@n:[0 100]", f"NOCONTENT SORTBY n LIMIT {first} 15") for first in (0, 15, 30, 45)]
    assert [page[0] for page in pages] == [40] * 4
    assert [key for page in pages for key in page[1:]] == [f"d:{i:02}" for i in reversed(range(40))]
    assert search(client, "@n:[0 100]", "RETURN 0") == [40] + [f"d:{i:02}" for i in range(10)]
    assert search(client, "*", "LIMIT 0 0") == [45]
    assert search(client, "*", f"NOCONTENT LIMIT {2 ** 63 - 1} {2 ** 63 - 1}") == [45]


def test_only_sortable_fields_ignore_case_and_missing_values_come_last(client):
    def keys(order):
        return search(client, "*", f"NOCONTENT WITHSORTKEYS LIMIT 0 5 SORTBY {order}")[1:]

    assert keys("folded") == ["d:name3", "$alpha", "d:name2", "$bravo", "d:name1", "$charlie", "d:name0", "$delta",
                              "d:00", None]
    assert keys("name DESC")[1::2] == ["$delta", "$bravo", "$Charlie", "$Alpha", None]
    assert keys("@n")[:2] == ["d:39", "#61"]


def test_the_nearest_of_all_shards_are_chosen_before_sorting_and_paging(client):
    assert nearest(client, 3, "RETURN 1 d") == [3, "d:20", ["d", "0.0625"], "d:21", ["d", "0.5625"],
                                                "d:19", ["d", "1.5625"]]
    assert nearest(client, 3, "NOCONTENT SORTBY n") == [3, "d:21", "d:20", "d:19"]
    assert nearest(client, 4, "NOCONTENT SORTBY d DESC LIMIT 1 2") == [4, "d:19", "d:21"]
    assert nearest(client, 4, "NOCONTENT SORTBY d LIMIT 3 5") == [4, "d:22"]
    assert nearest(client, 7, "LIMIT 0 0") == [7]
    assert nearest(client, 1000, "LIMIT 0 0") == [40]


def test_return_renames_and_skips_missing_fields(client):
    assert search(client, "@name:{bravo}", "RETURN 5 name AS called n name") == [
        1, "d:name2", ["called", "bravo", "name", "bravo"]]
    assert search(client, "*", "SORTBY n", index="json") == [1, "j:1", ["n", "[2,3]", "$", '{"n":[2,3],"s":"x"}']]
    assert search(client, "*", "RETURN 1 $.s DIALECT 3", index="json") == [1, "j:1", ["$.s", '["x"]']]


def test_payloads_are_returned_apart_and_can_be_scored(client):
    assert search(client, "@name:{bravo}", "WITHPAYLOADS") == [1, "d:name2", "c", ["name", "bravo", "folded", "bravo"]]
    assert search(client, "*", "NOCONTENT WITHSCORES SCORER HAMMING PAYLOAD c LIMIT 0 3") == [
        45, "d:name2", "1", "d:name0", "0.5", "d:name1", "0.5"]


def test_resp3_names_its_values(cluster, client):
    with cluster.client(0, protocol=3) as modern:
        reply = modern.typed(*"FT.SEARCH docs @name:{bravo} WITHSCORES SCORER DOCSCORE RETURN 1 name".split())
        modern.send(*"FT.SEARCH docs @name:{bravo} WITHSCORES SCORER DOCSCORE RETURN 1 name".split())
        assert reply[0] == b"%" and modern.read_raw().split() == (
            b"%5 +attributes *0 +format +STRING +results *1 %4 +id $7 d:name2 +score ,1 +extra_attributes "
            b"%1 $4 name $5 bravo +values *0 +total_results :1 +warning *0").split()


@pytest.mark.parametrize("query, options, expected", [
    ("run", "RETURN 1 title HIGHLIGHT", {"title": "<b>Run</b>, <b>run</b>!"}),
    ("run -two | sixt*", "RETURN 1 text HIGHLIGHT TAGS [ ]",
     {"text": STORY.replace("Running", "[Running]").replace("runs", "[runs]").replace("sixteen", "[sixteen]")}),
    ("@title:run", "HIGHLIGHT", {"body": STORY, "title": "<b>Run</b>, <b>run</b>!"}),
    ("run", "SUMMARIZE FIELDS 1 text LEN 2 SEPARATOR ~ HIGHLIGHT FIELDS 1 title",
     {"body": "five Running six~fifteen runs sixteen~", "title": "<b>Run</b>, <b>run</b>!"}),
    ("run sixteen", "RETURN 3 text AS t SUMMARIZE FRAGS 1 LEN 0 HIGHLIGHT", {"t": "<b>runs</b> <b>sixteen</b>... "}),
    ("@title:run", "RETURN 1 text SUMMARIZE FRAGS 1 LEN 3", {"text": "one two three"}),
])
def test_highlights_and_summaries(client, query, options, expected):
    _, _, row = search(client, query, f"{options} DIALECT 2")
    assert dict(zip(row[::2], row[1::2])) == expected


@pytest.mark.parametrize("options, error", [
    ("LIMIT 0", "Bad arguments for LIMIT"), ("LIMIT -1 5", "outside acceptable bounds"), ("LIMT 0 5", "`LIMT`"),
    ("RETURN 2 n", "Bad arguments for RETURN"), ("RETURN 2 n AS", "must be accompanied with NAME"),
    ("SORTBY nothing", "Property `nothing` not loaded"), ("SORTBY n SORTBY n", "Multiple SORTBY"),
    ("FILTER n 1", "FILTER requires 3"), ("SUMMARIZE FRAGS 0", "Bad arguments for FRAGS"),
    ("HIGHLIGHT TAGS <", "Bad arguments for TAGS"), ("EXPLAINSCORE", "EXPLAINSCORE is not supported"),
    ("FORMAT EXPAND", "is not supported"),
])
def test_a_wrong_option_is_named(client, options, error):
    reply = client("FT.SEARCH", "docs", "*", *options.split())
    assert isinstance(reply, Error) and error in reply


def test_tag_values_are_those_of_the_current_documents(cluster, client):
    client.ask(*"FT.CREATE tags PREFIX 1 t: SCHEMA t TAG INDEXEMPTY exact TAG CASESENSITIVE n NUMERIC".split())
    assert client.ask("FT.TAGVALS", "tags", "t") == []
    client.pipeline(("HSET", f"t:{i}", "t", f"All, Of {i % 30:02}", "exact", "aA"[i % 2]) for i in range(900))
    client.pipeline([("HSET", "t:empty", "t", ""), ("HSET", "t:expired", "t", "old"), ("HSET", "t:0", "t", "new")])
    assert b"old" in client.ask("FT.TAGVALS", "tags", "t")
    client.pipeline([*(("DEL", f"t:{i}") for i in range(1, 899) if i % 30 >= 28), ("PEXPIRE", "t:expired", 1)])
    wait_until("the key expires", lambda: not client.ask("EXISTS", "t:expired"))
    assert decoded(client.ask("FT.TAGVALS", "tags", "t")) == ["", "all", "new", *(f"of {i:02}" for i in range(28)),
                                                              "of 29"]
    with cluster.client(protocol=3) as other:
        assert other.typed("FT.TAGVALS", "tags", "exact") == (b"~", [(b"$", b"A"), (b"$", b"a")])
    assert client("FT.TAGVALS", "tags", "n").startswith("Not a tag field")
    assert client("FT.TAGVALS", "tags", "nothing").startswith("No such field")


def test_options_may_follow_sortable(client):
    client.ask(*"FT.CREATE order PREFIX 1 o: SCHEMA a TAG SORTABLE CASESENSITIVE SEPARATOR | "
                "b NUMERIC SORTABLE INDEXMISSING c TEXT SORTABLE weight NUMERIC".split())
    assert [" ".join(field[3:]) for field in decoded(fields(client.ask("FT.INFO", "order"))["attributes"])] == [
        "a type TAG SEPARATOR | CASESENSITIVE SORTABLE UNF", "b type NUMERIC SORTABLE UNF INDEXMISSING",
        "c type TEXT WEIGHT 1 SORTABLE", "weight type NUMERIC"]
    assert "Tag separator" in client(*"FT.CREATE wrong SCHEMA a TAG SORTABLE SEPARATOR ab".split())


@pytest.mark.parametrize("dialect", [1, 2])
def test_punctuation_around_a_number_is_ignored(client, dialect):
    text, index = "C++11 has v1.5 since 2020.", f"numbers{dialect}"
    client.ask("FT.CREATE", index, *"PREFIX 1 p: SCHEMA t TEXT".split())
    client.ask("HSET", "p:1", "t", text)
    assert search(client, text, f"NOCONTENT DIALECT {dialect}", index=index) == [1, "p:1"]


def test_info_sums_the_shards_and_shows_a_failure(client):
    info = fields(client.ask("FT.INFO", "docs"))
    assert (info["num_docs"], info["hash_indexing_failures"], info["indexing"]) == (45, 1, 0)
    assert decoded(info["percent_indexed"]) == "1"
    errors = decoded(info["Index Errors"])
    assert "'many'" in errors[3] and errors[5] == "d:wrong"
    assert decoded(info["attributes"][2]) == ["identifier", "folded", "attribute", "folded", "type", "TAG",
                                              "SEPARATOR", ",", "SORTABLE"]
    assert decoded(fields(client.ask("FT.INFO", "json"))["stopwords_list"]) == ["foo"]
    assert client.ask("PING")  # the replies had the announced lengths


def test_metrics_count_each_nodes_documents(cluster, client):
    for name in ("é", "è"):
        client.ask("FT.CREATE", name, *"PREFIX 1 d:name SCHEMA name TAG".split())
        assert search(client, "*", "LIMIT 0 0", index=name) == [4]
    search(client, "*", "LIMIT 0 0")
    samples = [line.rsplit(" ", 1) for node in cluster.nodes
               for line in node.open("/metrics").read().decode().splitlines()]

    def total(name):
        return sum(float(value) for sample, value in samples if sample == f"quorum_index_{name}")

    assert [total(f'documents{{index="{name}"}}') for name in ("docs", "%C3%A9", "%C3%A8")] == [45, 4, 4]
    assert total('failed_documents{index="docs"}') == 1
    assert total('build_ratio{index="docs"}') == len(cluster.nodes)
