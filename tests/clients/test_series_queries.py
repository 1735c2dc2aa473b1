"""test_series_queries.py -- the commands that select time series by their labels.

plays/commands/series_queries.txt has the exact replies and errors of one shard.
"""

import json
import random
import select
import threading

import pytest

from lib.cluster import eventually, slot_of
from lib.resp import Client, Error

CLUSTER = {"cluster_enabled": True}
NO_PERMISSION = "NOPERM TSDB: current user doesn't have read permission"
CALL = "return redis.call(unpack(ARGV))"
QUERIES = [
    ["TS.QUERYINDEX", "kind=t", "room!=(r1,r2)"],
    ["TS.QUERYLABELS", "VALUES", "room"],
    ["TS.MGET", "WITHLABELS", "FILTER", "kind=t"],
    ["TS.MRANGE", 5, "+", "AGGREGATION", "min,max", 10, "FILTER", "room=(r0,r3)"],
    ["TS.MREVRANGE", "-", "+", "WITHLABELS", "FILTER", "kind=t", "GROUPBY", "room", "REDUCE", "sum"],
]
LATEST = [
    ["TS.MGET", "LATEST", "FILTER", "kind=t"],
    ["TS.MRANGE", "-", "+", "LATEST", "FILTER", "kind=t"],
    ["TS.MREVRANGE", "-", "+", "LATEST", "FILTER", "kind=t", "GROUPBY", "kind", "REDUCE", "sum"],
]


@pytest.fixture
def client(cluster):
    with cluster.client() as connection:
        connection.ask("FLUSHALL")
        yield connection


def fill(client, count=40):
    """Returns the room and the samples of each key. The order of a sum changes its last digits."""
    chance, series, commands = random.Random(1), {}, []
    for number in range(count):
        key, room = f"s{number}", f"r{number % 4}"
        samples = {time: chance.random() * 10 ** chance.randrange(9) for time in sorted(chance.sample(range(30), 8))}
        series[key.encode()] = room, samples
        commands.append(["TS.CREATE", key, "LABELS", "kind", "t", "room", room])
        commands += [["TS.ADD", key, time, repr(value)] for time, value in samples.items()]
    assert not [reply for reply in client.pipeline(commands) if isinstance(reply, Error)]
    return dict(sorted(series.items()))


def entries(reply, protocol):
    """Returns the name, labels and samples of each series of a reply."""
    rows = reply if protocol == 2 else [[name, *rest] for name, rest in zip(reply[::2], reply[1::2])]
    return [(row[0], row[1], [(time, float(value)) for time, value in row[-1]]) for row in rows]


def add_up(values):
    """Unlike sum, this never corrects rounding errors."""
    total = 0.0
    for value in values:
        total += value
    return total


def listed(client):
    return client.ask("TS.QUERYINDEX", "kind=t")


@pytest.mark.parametrize("protocol", [2, 3])
def test_results_are_sorted_by_key(cluster, client, protocol):
    series = fill(client)
    with cluster.client(len(cluster.shards) - 1, protocol) as other:
        assert other.typed("TS.QUERYINDEX", "kind=t") == (b"*~"[protocol - 2:][:1], [(b"$", key) for key in series])
        assert other.ask("TS.QUERYLABELS", "LABELS") == [b"kind", b"room"]
        assert other.ask("TS.QUERYLABELS", "VALUES", "room", "FILTER", "kind=t", "room!=r1") == [b"r0", b"r2", b"r3"]
        assert entries(other.ask("TS.MRANGE", "-", "+", "FILTER", "kind=t"), protocol) == [
            (key, [], list(samples.items())) for key, (_, samples) in series.items()]
        newest = [[key, [], other.ask("TS.GET", key)] for key in series]
        assert other.ask("TS.MGET", "FILTER", "kind=t") == (
            newest if protocol == 2 else [half for key, *rest in newest for half in (key, rest)])
        assert other.ask("TS.MGET", "SELECTED_LABELS", *range(50), "FILTER", "kind=t")
        assert "reached max size" in other("TS.MGET", "SELECTED_LABELS", *range(51), "FILTER", "kind=t")
        assert other.typed("TS.MRANGE", "-", "+", "FILTER", "kind=none") == (b"*%"[protocol - 2:][:1], [])


@pytest.mark.parametrize("protocol", [2, 3])
def test_groups_do_not_depend_on_the_placement(cluster, client, protocol):
    series = fill(client)
    with cluster.client(0, protocol) as other:
        for name, reducer, reduce, count in [("TS.MRANGE", "sum", add_up, 100), ("TS.MREVRANGE", "sum", add_up, 5),
                                             ("TS.MRANGE", "count", len, 3), ("TS.MREVRANGE", "max", max, 100)]:
            expected = []
            for room in ("r0", "r1", "r2", "r3"):
                members = [samples for other_room, samples in series.values() if other_room == room]
                times = sorted({time for samples in members for time in samples}, reverse=name == "TS.MREVRANGE")
                expected.append((f"room={room}".encode(), [], [
                    (time, reduce([samples[time] for samples in members if time in samples])) for time in times[:count]]))
            reply = other.ask(name, "-", "+", "COUNT", count, "FILTER", "kind=t", "GROUPBY", "room", "REDUCE", reducer)
            assert entries(reply, protocol) == expected
        reply = other.ask("TS.MRANGE", "-", "+", "WITHLABELS", "FILTER", "kind=t", "GROUPBY", "kind", "REDUCE", "min")
        if protocol == 2:
            assert reply[0][1] == [[b"kind", b"t"], [b"__reducer__", b"min"], [b"__source__", b",".join(series)]]
        else:
            assert reply[1][:3] == [[b"kind", b"t"], [b"reducers", [b"min"]], [b"sources", list(series)]]


def test_every_way_to_send_a_query_gets_the_same_reply(cluster, client):
    fill(client)
    expected = [client.ask(*query) for query in QUERIES]
    assert all(expected)
    assert client.pipeline([words for query in QUERIES for words in (query, ["INCR", "n"])])[::2] == expected
    assert client.pipeline([["MULTI"], *QUERIES, ["EXEC"]])[-1] == expected
    assert client.pipeline([["MULTI"], ["SET", "a", 1], *QUERIES, ["SET", "b", 1], ["EXEC"]])[-1][1:-1] == expected
    for name, script in [("EVAL", CALL), ("EVAL_RO", CALL), ("EVAL", f"redis.call('INCR', 'n') {CALL}")]:
        assert [client.ask(name, script, 0, *query) for query in QUERIES] == expected
    node = cluster.nodes[-1]
    reply = json.load(node.open("/cmd", json.dumps(QUERIES[0]).encode()))
    assert reply["reply"] == [key.decode() for key in expected[0]]
    with node.client(3) as newer, Client(node.port, 3) as cluster_client:
        expected = [newer.typed(*query) for query in QUERIES]
        assert [cluster_client.typed(*query) for query in QUERIES] == expected
        for sender in (newer, cluster_client):
            sender.pipeline([["MULTI"], *QUERIES])
            assert sender.typed("EXEC") == (b"*", expected)


def test_a_query_sees_the_earlier_writes_of_its_transaction_or_script(cluster, client):
    keys = sorted(cluster.key_in(shard).encode() for shard in range(3))
    writes = [["TS.ADD", key, 1, 2, "LABELS", "kind", "t"] for key in keys]
    query = ["TS.MRANGE", "-", "+", "FILTER", "kind=t", "GROUPBY", "kind", "REDUCE", "sum"]
    assert client.pipeline([["MULTI"], query, *writes, query, ["DEL", keys[1]], query, ["EXEC"]])[-1] == [
        [], 1, 1, 1, [[b"kind=t", [], [[1, b"6"]]]], 1, [[b"kind=t", [], [[1, b"4"]]]]]
    script = """redis.call('TS.CREATE', ARGV[1], 'LABELS', 'kind', 't')
        local keys = redis.call('TS.QUERYINDEX', 'kind=t')
        for _, key in ipairs(keys) do redis.call('DEL', key) end
        return {keys, redis.call('TS.QUERYINDEX', 'kind=t')}"""
    assert client.ask("EVAL", script, 0, keys[1]) == [keys, []]


@pytest.mark.one_topology(3, "one shard has all series")
def test_a_query_is_never_partial_unless_the_client_asks_for_that(cluster, client):
    series = fill(client)
    assert "this script sees only one shard" in cluster.running().text("EVAL", CALL, 0, "TS.QUERYINDEX", "kind=t")
    parts = []
    for node in cluster.nodes:
        with node.client() as local:
            local.ask("CLIENT", "ROUTING", "SHARD")
            parts.append(listed(local))
    assert all(parts) and sorted(key for part in parts for key in part) == list(series)


def link(client, count):
    """Gives each destination a closed bucket, and an open one with its number."""
    commands = [words for n in range(count) for words in (
        ["TS.CREATE", f"{n}raw"], ["TS.CREATE", f"sum{n}", "LABELS", "kind", "t"],
        ["TS.CREATERULE", f"{n}raw", f"sum{n}", "AGGREGATION", "sum", 10],
        ["TS.ADD", f"{n}raw", 1, 1], ["TS.ADD", f"{n}raw", 11, n])]
    assert not [reply for reply in client.pipeline(commands) if isinstance(reply, Error)]
    rows = sorted((b"sum%d" % n, [[0, b"1"], [10, b"%d" % n]]) for n in range(count))
    return [[[key, [], samples[1]] for key, samples in rows], [[key, [], samples] for key, samples in rows],
            [[b"kind=t", [], [[10, b"%d" % sum(range(count))], [0, b"%d" % count]]]]]


def test_latest_finds_sources_on_any_shard(cluster, client):
    expected = link(client, 30)
    assert [client.ask(*query) for query in LATEST] == expected
    assert client.pipeline([words for query in LATEST for words in (query, ["INCR", "n"])])[::2] == expected
    assert client.pipeline([["MULTI"], *LATEST, ["EXEC"]])[-1] == expected
    assert client.pipeline([["MULTI"], ["SET", "a", 1], *LATEST, ["SET", "b", 1], ["EXEC"]])[-1][1:-1] == expected
    for name, script in [("EVAL", CALL), ("EVAL_RO", CALL), ("EVAL", f"redis.call('INCR', 'n') {CALL}")]:
        assert [client.ask(name, script, 0, *query) for query in LATEST] == expected
    for node in cluster.nodes:
        with Client(node.port) as cluster_client:
            assert cluster_client.pipeline(LATEST) == expected
            assert cluster_client.pipeline([["MULTI"], *LATEST, ["EXEC"]])[-1] == expected
    with cluster.client(0, 3) as newer:
        assert entries(newer.ask(*LATEST[1]), 3) == entries(expected[1], 2)


def test_latest_sees_earlier_writes_and_ignores_stale_sources(cluster, client):
    source, destination = cluster.key_in(0), cluster.key_in(1)
    setup = [["TS.CREATE", source], ["TS.CREATE", destination, "LABELS", "kind", "t"],
             ["TS.CREATERULE", source, destination, "AGGREGATION", "sum", 10]]
    steps = [(["PING"], []), (["TS.ADD", source, 11, 5], [10, b"5"]), (["TS.ADD", source, 12, 1], [10, b"6"]),
             (["TS.ADD", source, 21, 2], [20, b"2"]), (["TS.ADD", destination, 30, 7], [30, b"7"]),
             (["TS.ADD", source, 41, 3], [40, b"3"]), (["DEL", source], [30, b"7"]),
             (["TS.ADD", source, 51, 4], [30, b"7"]), (["SET", source, "text"], [30, b"7"])]
    commands = [words for change, _ in steps for words in (change, LATEST[0])]
    expected = [[[destination.encode(), [], sample]] for _, sample in steps]
    assert client.pipeline(setup + commands)[4::2] == expected
    client.ask("FLUSHALL")
    assert client.pipeline([["MULTI"], *setup, *commands, ["EXEC"]])[-1][4::2] == expected


@pytest.mark.one_topology(3, "one shard has all sources")
def test_only_latest_with_a_remote_source_locks_the_shards(cluster, client):
    def count_transactions(query):
        before = int(cluster.running().info("everything")["shard_transactions"])
        assert client.ask(*query)
        return int(cluster.running().info("everything")["shard_transactions"]) - before

    client.pipeline([["TS.CREATE", "{a}raw"], ["TS.CREATE", "{a}sum", "LABELS", "kind", "near"],
                     ["TS.CREATERULE", "{a}raw", "{a}sum", "AGGREGATION", "sum", 10], ["TS.ADD", "{a}raw", 11, 5]])
    link(client, 10)
    near = ["TS.MGET", "LATEST", "FILTER", "kind=near"]
    assert client.ask(*near) == client.ask("EVAL", CALL, 0, *near) == [[b"{a}sum", [], [10, b"5"]]]
    assert [count_transactions(query) for query in (near, QUERIES[2], LATEST[0])] == [0, 0, 1]
    with cluster.client() as local:
        local.ask("CLIENT", "ROUTING", "SHARD")
        assert "on another shard" in local(*LATEST[0])


def test_latest_needs_permission_only_for_the_destinations(cluster, client):
    expected = link(client, 10)
    client.ask("ACL", "SETUSER", "viewer", "reset", "on", ">pw", "+@all", "~sum*")
    with Client(cluster.running().plain, login=["viewer", "pw"]) as viewer:
        assert viewer.pipeline(LATEST) == expected
        for shard in range(3):
            client.ask("TS.CREATE", secret := cluster.key_in(shard, "secret"), "LABELS", "kind", "t")
            assert NO_PERMISSION in viewer(*LATEST[0])
            assert NO_PERMISSION in viewer.pipeline([["MULTI"], LATEST[0], ["EXEC"]])[-1][0]
            client.ask("DEL", secret)


@pytest.mark.one_topology(3, "one shard has all sources")
def test_latest_with_many_destinations(client):
    expected = link(client, 10_000)
    assert client.pipeline(LATEST) == expected
    assert client.pipeline([["MULTI"], ["INCR", "n"], LATEST[0], ["EXEC"]])[-1] == [1, expected[0]]
    client.ask("CONFIG", "SET", "command-max-steps", 1_000_000)
    reply = client("TS.MGET", "LATEST", "SELECTED_LABELS", *range(50), "FILTER", "kind=t")
    client.ask("CONFIG", "SET", "command-max-steps", 500_000_000)
    assert "command-max-steps" in reply


def test_a_user_learns_nothing_of_unreadable_series(cluster, client):
    keys = sorted(cluster.key_in(shard, "open").encode() for shard in range(3))
    for key in keys:
        client.ask("TS.CREATE", key, "LABELS", "kind", "t", "room", "hall")
    client.ask("TS.CREATE", cluster.key_in(2, "secret"), "LABELS", "kind", "t", "room", "vault")
    client.ask("ACL", "SETUSER", "reader", "on", ">pw", "+@all", "~open*", "%W~secret*")
    with Client(cluster.running().plain, login=["reader", "pw"]) as reader:
        for send in (reader,
                     lambda *query: reader.pipeline([["MULTI"], query, ["EXEC"]])[-1][0],
                     lambda *query: reader.pipeline([["MULTI"], ["SET", "open", 1], query, ["EXEC"]])[-1][1],
                     lambda *query: reader("EVAL", CALL, 0, *query)):
            assert send("TS.QUERYINDEX", "kind=t") == keys
            assert send("TS.QUERYLABELS", "VALUES", "room") == [b"hall"]
            assert [row[0] for row in send("TS.MGET", "FILTER", "room=hall")] == keys
            assert NO_PERMISSION in send("TS.MGET", "FILTER", "kind=t")
            assert NO_PERMISSION in send("TS.MRANGE", "-", "+", "FILTER", "kind=t", "GROUPBY", "kind", "REDUCE", "sum")
    assert b"dont_cache" in client.ask("COMMAND", "INFO", "TS.MGET")[0][7]


def test_only_the_series_that_a_query_reads_count_as_used(client):
    client.ask("CONFIG", "SET", "maxmemory-policy", "allkeys-lfu", "lfu-log-factor", 0, "lfu-decay-time", 0)
    for key in ("read", "scanned"):
        client.ask("TS.CREATE", key, "LABELS", "kind", "t", "name", key)
    before = [client.ask("OBJECT", "FREQ", key) for key in ("read", "scanned")]
    client.pipeline([["TS.MGET", "FILTER", "name=read"], ["TS.QUERYINDEX", "kind=t"]])
    assert [client.ask("OBJECT", "FREQ", key) for key in ("read", "scanned")] == [before[0] + 1, before[1]]
    client.ask("CONFIG", "SET", "maxmemory-policy", "noeviction")


def test_undone_commands_leave_the_set_of_series_as_it_was(client):
    series = fill(client, 6)
    client.ask("CONFIG", "SET", "command-max-steps", 2_000_000)
    for change in ("'DEL', 's1'", "'SET', 's2', 'text'", "'RENAME', 's3', 's4'", "'TS.CREATE', 'new', 'LABELS', 'kind', 't'",
                   "'FLUSHALL'", "'SWAPDB', 0, 1"):
        assert "command-max-steps" in client("EVAL", f"redis.call({change}) while true do end", 0)
        assert listed(client) == list(series)
    client.ask("CONFIG", "SET", "command-max-steps", 500_000_000)


def test_large_replies_and_long_merges(client):
    """The parts arrive in pieces, and grouping takes the origin several turns."""
    times = range(20_000)
    script = "for time = 0, ARGV[1] do redis.call('TS.ADD', KEYS[1], time, time, 'LABELS', 'kind', 't') end"
    client.ask("EVAL", script, 1, "s0", times[-1])
    for number in range(1, 12):
        client.ask("COPY", "s0", f"s{number}")
    query = ["TS.MRANGE", "-", "+", "FILTER", "kind=t", "GROUPBY", "kind", "REDUCE", "sum"]
    with Client(client.socket.getpeername()[1]) as leaving:
        leaving.send(*query)
    assert client.pipeline([query, ["PING"]]) == [[[b"kind=t", [], [[t, b"%d" % (12 * t)] for t in times]]], b"PONG"]
    client.send("TS.RANGE", "s0", "-", "+")
    rows = client.read_raw()
    assert client.pipeline([query[:5]], raw=True) == [b"*12\r\n" + b"".join(
        b"*3\r\n$%d\r\n%s\r\n*0\r\n%s" % (len(key), key, rows) for key in listed(client))]
    client.ask("CONFIG", "SET", "command-max-steps", 1_000_000)
    assert "command-max-steps" in client(*query)
    client.ask("CONFIG", "SET", "command-max-steps", 500_000_000)


@pytest.mark.long
def test_nodes_respond_during_a_huge_query(new_cluster):
    cluster = new_cluster(1)
    with cluster.client() as client:
        script = "for time = 1, 200000 do redis.call('TS.ADD', KEYS[1], time, time, 'LABELS', 'kind', 't') end"
        client.ask("EVAL", script, 1, "s0")
        for number in range(1, 50):
            client.ask("COPY", "s0", f"s{number}")
        client.send("TS.MRANGE", "-", "+", "FILTER", "kind=t", "GROUPBY", "kind", "REDUCE", "sum")
        checks = 0
        while not select.select([client.socket], [], [], 0.005)[0]:
            for node in cluster.nodes:
                node.open("/livez").close()
            checks += 1
        [[_, _, rows]] = client.read()
    assert len(rows) == 200000 and rows[-1] == [200000, b"10000000"]
    assert checks > 3, "a query that never pauses allows one check before it, and one after it"


def test_a_restart_finds_the_series_in_the_snapshot_and_the_log(new_cluster):
    cluster = new_cluster()
    with cluster.client() as client:
        fill(client)
        client.ask("EVAL", "for i = 30, 9000 do redis.call('TS.ADD', KEYS[1], i, 1 / i) end", 1, "s1")
        for node in cluster.nodes:
            node.ask("SAVE")
        client.pipeline([["DEL", "s2"], ["TS.ADD", "late", 1, 1, "LABELS", "kind", "t"]])
        expected = [client.ask(*query) for query in QUERIES]
    for node in cluster.nodes:
        node.restart()
    with cluster.client() as client:
        assert [eventually("it answers", lambda q=query: client.ask(*q)) for query in QUERIES] == expected


@pytest.mark.one_topology(3, "slots move between shards")
def test_a_moving_key_appears_exactly_once(new_cluster):
    cluster, replies, is_done = new_cluster(), [], threading.Event()
    with cluster.client(2) as client:
        moved = [key for key in fill(client, 300) if slot_of(key.decode()) <= 4000]
        link(client, 60)
        queries = [*QUERIES[::2], *LATEST, ["EVAL", CALL, 0, *LATEST[0]]]
        expected = [client.ask(*query) for query in queries]

        def query_until_done():
            while not is_done.is_set():
                replies.append(client.pipeline(queries))

        reader = threading.Thread(target=query_until_done)
        reader.start()
        try:
            for shard in (1, 2, 0) * 10:  # A slot has to freeze between two steps of a query.
                cluster.move("0-4000", shard)
        finally:
            is_done.set()
            reader.join()
        assert moved and replies and all(reply == expected for reply in replies)
        assert client.pipeline(queries) == expected


@pytest.mark.one_topology(3, "the shards have different levels")
def test_a_shard_at_an_older_level_makes_a_query_fail(new_cluster):
    cluster = new_cluster(1, ["--max-feature-level=6"])
    newer = cluster.running(1)
    newer.ask("CONFIG", "SET", "max-feature-level", 0)
    eventually("the level rises", lambda: int(newer.info("raft")["raft_level"]) > 6)
    for query in QUERIES:
        assert "not supported by all shards" in newer.text(*query)
    assert "all nodes are upgraded" in newer.text("EVAL", CALL, 0, *QUERIES[0])


def test_the_labels_of_groups_are_paid_for_and_obey_the_limit_of_a_reply(new_cluster):
    cluster = new_cluster(1, ["--client-output-buffer-limit=normal 8mb 0 0"])
    query = ["TS.MRANGE", "-", "+", "SELECTED_LABELS", "x" * (1 << 20), "FILTER", "kind=t", "GROUPBY", "id", "REDUCE", "sum"]
    with cluster.client() as client:
        client.pipeline(("TS.CREATE", f"s{i}", "LABELS", "kind", "t", "id", i) for i in range(400))
        with pytest.raises(ConnectionError), cluster.client() as other:
            other(*query)
        assert int(client.info("memory")["used_memory_peak"]) < 200 << 20
        client.ask("CONFIG", "SET", "command-max-steps", 2_000_000)
        assert "command-max-steps" in client(*query)
