"""test_json_paths.py -- paths select what RFC 9535 says, and JSON.MSET stores all values or none.

SEED=1 and RUNS=150 in the environment choose the random documents.
"""

import json
import os

import pytest

from json_path_model import Generator, is_number
from lib.cluster import eventually

SEED = int(os.environ.get("SEED", 1))
SEEDS = range(SEED, SEED + int(os.environ.get("RUNS", 150)))
DELETED = object()
# For each command: its arguments, and what it makes of a match whose children are changed already.
WRITES = {
    "JSON.NUMINCRBY": ([10], lambda value: value + 10 if is_number(value) else value),
    "JSON.TOGGLE": ([], lambda value: not value if isinstance(value, bool) else value),
    "JSON.STRAPPEND": (['"!"'], lambda value: value + "!" if isinstance(value, str) else value),
    "JSON.ARRAPPEND": ([7], lambda value: [*value, 7] if isinstance(value, list) else value),
    "JSON.ARRINSERT": ([0, 7], lambda value: [7, *value] if isinstance(value, list) else value),
    "JSON.ARRPOP": ([0], lambda value: value[1:] if isinstance(value, list) else value),
    "JSON.ARRTRIM": ([1, 2], lambda value: value[1:3] if isinstance(value, list) else value),
    "JSON.CLEAR": ([], lambda value: type(value)() if isinstance(value, (list, dict)) else
                   0 if is_number(value) else value),
    "JSON.SET": ([7, "XX"], lambda value: 7),
    "JSON.DEL": ([], lambda value: DELETED),
}


@pytest.fixture
def client(cluster):
    with cluster.client() as connection:
        connection.ask("FLUSHALL")
        yield connection


def canonical(value):
    """Tells 1 from 1.0 and from true, and ignores the order of members."""
    return json.dumps(value, sort_keys=True)


def changed(value, routes, change, route=()):
    if isinstance(value, dict):
        members = ((name, changed(value[name], routes, change, (*route, name))) for name in value)
        value = {name: member for name, member in members if member is not DELETED}
    elif isinstance(value, list):
        elements = (changed(element, routes, change, (*route, i)) for i, element in enumerate(value))
        value = [element for element in elements if element is not DELETED]
    return change(value) if route in routes else value


def test_reads_agree_with_the_model(client):
    found = 0
    for seed in SEEDS:
        generator = Generator(seed)
        document = generator.document()
        paths = [generator.path(document) for _ in range(20)]
        replies = client.pipeline([("JSON.SET", "d", "$", json.dumps(document)),
                                   *(("JSON.GET", "d", text) for text, _ in paths),
                                   *(("JSON.GET", "d", text[1:]) for text, _ in paths)])
        for (text, nodes), reply, legacy in zip(paths, replies[1:], replies[1 + len(paths):]):
            values = [value for _, value in nodes]
            where = f"seed {seed}: {text} in {document}"
            assert canonical(json.loads(reply)) == canonical(values), where
            assert canonical(json.loads(legacy)) == canonical(values[0]) if values else "not exist" in legacy, where
            found += bool(values)
    assert found > 5 * len(SEEDS)


def test_writes_change_each_match_once(client):
    repeats = 0
    for seed in SEEDS:
        generator = Generator(seed, numbers=[0, 1, 1.5, 2, 2**53 + 1])
        document = generator.document()
        cases = [(name, *generator.path(document)) for name in WRITES]
        replies = client.pipeline(command for name, text, _ in cases for command in (
            ("JSON.SET", "d", "$", json.dumps(document)), (name, "d", text, *WRITES[name][0]), ("JSON.GET", "d")))
        for (name, text, nodes), reply, after in zip(cases, replies[1::3], replies[2::3]):
            routes = {route for route, _ in nodes}
            wanted = changed(document, routes, WRITES[name][1])
            assert not isinstance(reply, str), f"seed {seed}: {name} {text}: {reply}"
            # JSON.CLEAR leaves 0.0 as it is.
            assert canonical(json.loads(after)).replace(" 0.0", " 0").replace("[0.0", "[0") == canonical(
                wanted).replace(" 0.0", " 0").replace("[0.0", "[0"), f"seed {seed}: {name} {text} in {document}"
            repeats += len(routes) < len(nodes)
    assert repeats > len(SEEDS) // 5


def test_set_adds_a_member_to_each_selected_object(client):
    additions = 0
    for seed in SEEDS:
        generator = Generator(seed, numbers=[0, 1, 2])
        document = generator.document()
        for name, options in ("new", []), ("a", ["NX"]):
            text, nodes = generator.path(document)
            routes = {route for route, value in nodes if isinstance(value, dict) and name not in value}
            _, reply, after = client.pipeline([("JSON.SET", "d", "$", json.dumps(document)),
                                               ("JSON.SET", "d", f"{text}.{name}", 7, *options), ("JSON.GET", "d")])
            assert reply == (b"OK" if routes else None), f"seed {seed}: {text}"
            assert json.loads(after) == changed(document, routes, lambda value: {**value, name: 7}), f"seed {seed}"
            additions += len(routes) > 1
    assert additions > len(SEEDS) // 20


def in_transaction(client, *command):
    return client.pipeline([("MULTI",), command, ("EXEC",)])[2][0]


def in_script(client, name, *words):
    return client("EVAL", "return redis.call(unpack(ARGV))", len(words) // 3, *words[::3], name, *words)


@pytest.mark.parametrize("run", [lambda client, *words: client(*words), in_transaction, in_script],
                         ids=["alone", "MULTI", "script"])
def test_mset_stores_all_values_or_none(cluster, client, run):
    a, b, new = cluster.key_in(0), cluster.key_in(1), cluster.key_in(2, "new")
    before = [b'{"n":1}', b'{"o":{"n":1},"l":[1]}', None]
    client.ask("JSON.MSET", a, "$", before[0], b, "$", before[1])
    for last, refusal in (((b, "$.missing.n", 2), None), ((b, "$.o.n.n", 2), None),
                          ((b, "$.o", 2, b, "$.o.n", 2), None), ((b, "$", "{}", b, ".o.n", 2), None),
                          ((b, "$.l", "[]", b, "$.l[0]", 2), "out of range"),
                          ((b, "$.l[0]", 2, b, "$.l[?(@ == 1)]", 3), "static path")):
        reply = run(client, "JSON.MSET", a, "$.n", 0, new, "$", 1, *last)
        assert reply is None if refusal is None else refusal in reply, last
        assert client.ask("JSON.MGET", a, b, new, ".") == before, last
    assert run(client, "JSON.MSET", a, "$.o", "{}", b, "$.o", "{}", a, "$.o.n", 2, b, "$.o.n", 3) == b"OK"
    assert client.ask("JSON.MGET", a, b, "$.o.n") == [b"[2]", b"[3]"]


def test_commands_and_indexes_change_over_with_the_level(new_cluster):
    cluster = new_cluster(options=["--max-feature-level=5"])
    path = "$.posts[?(@.tags[*])].id"
    with cluster.client() as client:
        keys = [cluster.key_in(shard) for shard in range(3)]
        client.ask("FT.CREATE", "filtered", "ON", "JSON", "SCHEMA", path, "AS", "id", "NUMERIC")
        client.ask("FT.CREATE", "plain", "ON", "JSON", "SCHEMA", "$.n", "AS", "n", "NUMERIC")
        for key in keys:
            client.ask("JSON.SET", key, "$", '{"n":1,"posts":[{"id":7,"tags":["a","b"]}]}')

        def observe():
            return (client.ask("JSON.MGET", *keys, path), client.ask("FT.SEARCH", "filtered", "@id:[7 7]")[0],
                    client.ask("FT.SEARCH", "plain", "*", "RETURN", 3, path, "AS", "id")[2],
                    client.ask("JSON.MSET", keys[0], "$.n", 1, keys[1], "$.no.n", 1))

        assert observe() == ([b"[]"] * 3, 0, [], b"OK")
        for node in cluster.nodes:
            node.ask("CONFIG", "SET", "max-feature-level", 0)
        eventually("all shards have the level", lambda: observe() == ([b"[7]"] * 3, 3, [b"id", b"7"], None))


def test_an_index_with_new_syntax_is_built_when_its_shard_has_the_level(new_cluster):
    cluster = new_cluster(options=["--max-feature-level=5"])
    definition = ["FT.CREATE", "i", "ON", "JSON", "SCHEMA", "$.l[?length(@) > 1]", "AS", "t", "TAG"]
    with cluster.client() as client:
        for shard in range(3):
            client.ask("JSON.SET", cluster.key_in(shard), "$", '{"l":["a","bc"]}')
        assert "Invalid JSONPath" in client(*definition)
        for node in cluster.shards[0]:
            node.ask("CONFIG", "SET", "max-feature-level", 0)
        eventually("shard 0 has the level", lambda: client(*definition) == b"OK")
        assert len(cluster.shards) == 1 or "Invalid JSONPath" in client("FT.SEARCH", "i", "@t:{bc}")
        for node in cluster.nodes:
            node.ask("CONFIG", "SET", "max-feature-level", 0)
        eventually("all shards have the index", lambda: client("FT.SEARCH", "i", "@t:{bc}", "LIMIT", 0, 0) == [3])
