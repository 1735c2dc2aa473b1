"""test_series_rules.py -- compaction rules between time series on any shards."""

import itertools
import json
import random
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest

from lib.cluster import Cluster, eventually, fields, slot_of
from lib.resp import Client, Error

CALL = "return redis.pcall(unpack(ARGV))"
FORMS = ("plain", "multi", "spread", "script", "numbered", "http")
SIZES = pytest.mark.parametrize("history", [0, 1500], ids=["small", "large"])
NOW = 1_000_000  # The history of a large series ends before this time.
NUMBERS = itertools.count()


@pytest.fixture
def client(cluster: Cluster) -> Iterator[Client]:
    with cluster.client() as connection:
        connection.ask("FLUSHALL")
        yield connection


def create(client: Client, key: str, history: int = 0) -> str:
    """From 1,500 random samples on, a series is too large to be lent."""
    client.ask("TS.CREATE", key, "DUPLICATE_POLICY", "LAST")
    values = random.Random(1)
    if history > 0:
        client.ask("TS.MADD", *(word for time in range(history) for word in (key, time, values.random())))
    return key


def rule(source: str, destination: str, aggregator: str = "sum") -> tuple[Any, ...]:
    return ("TS.CREATERULE", source, destination, "AGGREGATION", aggregator, 10)


def link(cluster: Cluster, client: Client, history: int = 0) -> tuple[str, str]:
    source, destination = (create(client, cluster.key_in(i, "series"), history) for i in (1, 2))
    client.ask(*rule(source, destination))
    return source, destination


def samples(client: Client, key: str, *options: Any) -> list[tuple[int, float]]:
    return [(time - NOW, float(value)) for time, value in client.ask("TS.RANGE", key, NOW, "+", *options)]


def links(reply: Any) -> tuple[Any, list[str]]:
    info = fields(reply)
    return info["sourceKey"], [row[0].decode() for row in info["rules"]]


def as_text(reply: Any) -> Any:
    if isinstance(reply, list):
        return [as_text(element) for element in reply]
    return reply.decode() if isinstance(reply, bytes) else reply


def run_as(cluster: Cluster, form: str, *words: Any) -> Any:
    """A new connection has not met a rule yet, so its node plans for a series without one."""
    if form == "http":
        body = json.dumps([str(word) for word in words]).encode()
        with cluster.running().open("/cmd", body, **{"Content-Type": "application/json"}) as reply:
            return json.load(reply)["reply"]
    with cluster.client() as client:
        if form == "script":
            return as_text(client("EVAL", CALL, 0, *words))
        if form == "numbered":
            session = ("CLIENT", "SESSION", f"writer-{next(NUMBERS)}", 1)
            _, reply, _, repeated = client.pipeline([session, words, session, words])
            assert repeated == reply
            return as_text(reply)
        if form == "plain":
            return as_text(client(*words))
        others = [("INCR", f"{{{tag}}}counter") for tag in "abc" if form == "spread"]
        return as_text(client.pipeline([["MULTI"], words, *others, ["EXEC"]])[-1][0])


def figure(cluster: Cluster, name: str) -> int:
    return sum(int(node.info()[name]) for node in cluster.nodes)


@SIZES
@pytest.mark.parametrize("form", FORMS)
def test_every_command_reaches_its_partners(cluster: Cluster, client: Client, form: str, history: int) -> None:
    def run(*words: Any) -> Any:
        return run_as(cluster, form, *words)

    source, sums, peaks, plain = (create(client, cluster.key_in(i, "series"), history) for i in (1, 2, 4, 0))
    assert run(*rule(source, sums)) == run(*rule(source, peaks, "max")) == "OK"
    assert [run("TS.ADD", source, NOW + time, value) - NOW for time, value in ((1, 1), (2, 2), (11, 4))] == [1, 2, 11]
    assert run("TS.INCRBY", source, 4, "TIMESTAMP", NOW + 21) == NOW + 21
    assert run("TS.DECRBY", source, 3, "TIMESTAMP", NOW + 31) == NOW + 31
    assert run("TS.MADD", plain, NOW, 1, source, NOW + 32, 1, plain, NOW + 1, 1, source, NOW + 41, 7,
               source, NOW + 3, 10) == [NOW, NOW + 32, NOW + 1, NOW + 41, NOW + 3]
    assert run("TS.DEL", source, NOW + 11, NOW + 11) == 1
    assert samples(client, sums) == [(0, 13), (20, 8), (30, 6)]
    assert samples(client, peaks) == [(0, 10), (20, 8), (30, 5)]
    for newest in (run("TS.GET", sums, "LATEST"), run("TS.RANGE", sums, NOW, "+", "LATEST")[-1],
                   run("TS.REVRANGE", peaks, NOW, "+", "LATEST")[0]):
        assert (newest[0], float(newest[1])) == (NOW + 40, 7)
    assert source in str(run("TS.INFO", sums)) and sums in str(run("TS.INFO", source))
    assert run("TS.DELETERULE", source, sums) == "OK"
    assert run("TS.ADD", source, NOW + 51, 1) == NOW + 51
    assert samples(client, sums, "LATEST")[-1] == (30, 6) and samples(client, peaks)[-1] == (40, 7)
    assert links(client("TS.INFO", source)) == (None, [peaks]) and links(client("TS.INFO", sums)) == (None, [])


@SIZES
def test_a_transaction_follows_the_rule_that_it_creates(cluster: Cluster, client: Client, history: int) -> None:
    for number, shard in enumerate((1, 2)):
        source = create(client, cluster.key_in(1, f"source{number}"), history)
        destination = create(client, cluster.key_in(shard, f"destination{number}"), history)
        replies = cluster.client().pipeline([
            ["MULTI"], ("INCR", cluster.key_in(0)), rule(source, destination), ("TS.ADD", source, NOW, 2),
            ("TS.ADD", source, NOW + 10, 3), ("TS.RANGE", destination, NOW, "+", "LATEST"), ["EXEC"]])[-1]
        assert replies == [number + 1, b"OK", NOW, NOW + 10, [[NOW, b"2"], [NOW + 10, b"3"]]]


def test_a_transaction_follows_rules_after_swapdb(cluster: Cluster, client: Client) -> None:
    source, destination = link(cluster, client)
    client.pipeline([("TS.ADD", source, NOW, 2), ("SWAPDB", 0, 1)])
    assert cluster.client().pipeline([["MULTI"], ("SWAPDB", 0, 1), ("TS.ADD", source, NOW + 10, 3),
                                      ["EXEC"]])[-1] == [b"OK", NOW + 10]
    assert samples(client, destination) == [(0, 2)]


def test_madd_stores_each_sample_once_and_replies_in_order(cluster: Cluster, client: Client) -> None:
    source, _ = link(cluster, client)
    near, far = cluster.key_in(1, "near"), cluster.key_in(0, "far")
    client.pipeline([("TS.CREATE", near), ("TS.CREATE", far), ("TS.ADD", source, NOW, 1)])
    # These series refuse duplicates, so a sample that the first try has left would get an error.
    assert cluster.client()("TS.MADD", near, 1, 1, source, NOW + 10, 1) == [1, NOW + 10]
    replies = cluster.client()("TS.MADD", near, 2, 1, far, 3, 1, far, 3, 1, "absent", 4, 1, near, 5, 1)
    assert [isinstance(reply, Error) or reply for reply in replies] == [2, 3, True, True, 5]
    for last in (near, source):
        assert "wrong number of arguments" in cluster.client()("TS.MADD", far, 9, 1, last, 9)
    assert client("TS.GET", far)[0] == 3


def test_late_samples_of_madd_are_metered(cluster: Cluster, client: Client) -> None:
    source, destination = create(client, cluster.key_in(1), 5000), create(client, cluster.key_in(2))
    client.ask("TS.CREATERULE", source, destination, "AGGREGATION", "sum", NOW)
    client.ask("TS.MADD", source, NOW, 1, source, 0, 1)
    steps = client.ask("CONFIG", "GET", "command-max-steps")[1]
    client.ask("CONFIG", "SET", "command-max-steps", 1_000_000)
    reply = client("TS.MADD", *(word for time in range(300) for word in (source, time, 5)))
    client.ask("CONFIG", "SET", "command-max-steps", steps)
    assert "command-max-steps" in str(reply)
    stored = 0 if isinstance(reply, Error) else sum(isinstance(each, int) for each in reply)
    assert len(client("TS.RANGE", source, 0, 299, "FILTER_BY_VALUE", 5, 5)) == stored
    assert client("TS.RANGE", destination, 0, 0) == client("TS.RANGE", source, 0, NOW - 1, "AGGREGATION", "sum", NOW)


@pytest.mark.parametrize("form", ["plain", "spread"])
@pytest.mark.parametrize("stride", [1, 750], ids=["alternating", "grouped"])
def test_the_pieces_of_madd_are_metered(cluster: Cluster, client: Client, form: str, stride: int) -> None:
    keys = [create(client, cluster.key_in(i), 1500) for i in (1, 2)]
    late = [(keys[i // stride % 2], i, 5) for i in range(1500)]
    steps = client.ask("CONFIG", "GET", "command-max-steps")[1]
    client.ask("CONFIG", "SET", "command-max-steps", 1_000_000)
    replies = run_as(cluster, form, "TS.MADD", *itertools.chain(*late))
    client.ask("CONFIG", "SET", "command-max-steps", steps)
    stored = [time for key in keys for time, _ in client("TS.RANGE", key, "-", "+", "FILTER_BY_VALUE", 5, 5)]
    assert 0 < len(stored) < len(late) == len(replies)
    assert all(reply == i if i in stored else "send this sample again" in reply for i, reply in enumerate(replies))


def test_madd_follows_the_rules_of_two_shards(cluster: Cluster, client: Client) -> None:
    for tag in "ab":
        client.ask(*rule(create(client, f"{{{tag}}}"), create(client, f"{{{tag}}}sums")))
    for number, form in enumerate(FORMS):
        time = NOW + 10 * number
        assert run_as(cluster, form, "TS.MADD", "{a}", time, 1, "{b}", time, 1) == [time, time]
    assert samples(client, "{a}sums") == samples(client, "{b}sums") == [(10 * i, 1) for i in range(len(FORMS) - 1)]


@pytest.mark.parametrize("shard", [1, 2], ids=["near", "far"])
def test_events_do_not_depend_on_the_place_of_a_partner(cluster: Cluster, client: Client, shard: int) -> None:
    source, destination = create(client, cluster.key_in(1, "source")), create(client, cluster.key_in(shard, "sums"))
    client.pipeline([rule(source, destination), ("TS.ADD", source, NOW, 1)])
    client.ask("CONFIG", "SET", "notify-keyspace-events", "Edm$")
    subscriber = cluster.client()
    subscriber.ask("PSUBSCRIBE", "__keyevent@0__:*")
    events = (message[2].split(b":", 1)[1] for message in iter(subscriber.read, None))
    run_as(cluster, "plain", "TS.ADD", source, NOW + 10, 1)
    pair = [next(events), next(events)]
    is_one_log = shard == 1 or len(cluster.shards) == 1  # Events of different shards have no order.
    assert (pair if is_one_log else sorted(pair)) == [b"ts.add", b"ts.add:dest"]
    client.ask("DEL", source)
    run_as(cluster, "plain", "TS.GET", destination, "LATEST")
    client.ask("SET", destination, 1)
    assert next(events) == b"set"
    client.ask("CONFIG", "SET", "notify-keyspace-events", "")


@SIZES
@pytest.mark.parametrize("form", ["plain", "multi", "spread", "script", "numbered"])
def test_renamed_series_keep_their_rules(cluster: Cluster, client: Client, history: int, form: str) -> None:
    keys = list(link(cluster, client, history))
    other = create(client, cluster.key_in(0, "other"), history)
    client.ask(*rule(keys[0], other, "count"))
    for key in (*keys, other):
        client.ask("TS.ALTER", key, "LABELS", "first", key)
    first_names = list(keys)
    for number, (end, shard) in enumerate(itertools.product((0, 1), (1, 2, 0, None))):
        client.ask("TS.ADD", keys[0], NOW + number, 2)
        name = f"{{{keys[end]}}}" if shard is None else cluster.key_in(shard, f"renamed{number}")
        assert run_as(cluster, form, ("RENAME", "RENAMENX")[number % 2], keys[end], name) in ("OK", 1)
        keys[end] = name
        assert links(client("TS.INFO", keys[0])) == (None, [keys[1], other])
        assert links(client("TS.INFO", keys[1])) == links(client("TS.INFO", other)) == (keys[0], [])
    client.ask("TS.ADD", keys[0], NOW + 10, 1)
    assert samples(client, keys[1]) == [(0, 16)] and samples(client, other) == [(0, 8)]
    for key, first in zip((*keys, other), (*first_names, other)):
        assert client("TS.QUERYINDEX", f"first={first}") == [key.encode()]


@SIZES
def test_a_rename_ends_the_rule_of_the_series_that_it_overwrites(cluster: Cluster, client: Client, history: int) -> None:
    for old, new in itertools.permutations(range(3), 2):
        client.ask("FLUSHALL")
        keys = [*link(cluster, client, history), create(client, cluster.key_in(0, "other"), history)]
        client.ask(*rule(keys[0], keys[2], "count"))
        client.ask("TS.ADD", keys[0], NOW, 5)
        client.ask("RENAME", keys[old], keys[new])
        if new == 0:
            assert all(links(client("TS.INFO", key)) == (None, []) for key in keys if key != keys[old])
            continue
        source, kept = (keys[new], 3 - new) if old == 0 else (keys[0], old)
        destination = keys[kept if old == 0 else new]
        assert links(client("TS.INFO", source)) == (None, [destination])
        client.ask("TS.ADD", source, NOW + 10, 1)
        assert samples(client, destination) == [(0, 5 if kept == 1 else 1)]


@SIZES
def test_a_rename_does_not_revive_an_ended_rule(cluster: Cluster, client: Client, history: int) -> None:
    source, destination = link(cluster, client, history)
    client.ask("DEL", destination)
    second = create(client, cluster.key_in(0, "second"))
    client.ask(*rule(second, create(client, destination)))
    client.ask("RENAME", source, second)  # Its ended rule names the destination, which names the overwritten series.
    assert links(client("TS.INFO", second)) == links(client("TS.INFO", destination)) == (None, [])


@SIZES
def test_a_name_that_a_partner_has_no_room_for_is_refused(cluster: Cluster, client: Client, history: int) -> None:
    keys = link(cluster, client, history)
    for key, form in itertools.product(keys, ("plain", "spread", "script")):
        assert "28 KB" in run_as(cluster, form, "RENAME", key, "n" * 29_000)
    assert links(client("TS.INFO", keys[0])) == (None, [keys[1]]) and client("EXISTS", "n" * 29_000) == 0


@SIZES
def test_copies_and_moved_series_have_no_rules(cluster: Cluster, client: Client, history: int) -> None:
    source, destination = link(cluster, client, history)
    client.ask("COPY", source, "copy")
    client.ask("COPY", "copy", source, "REPLACE")  # The copy has no rule, although the name is right again.
    assert links(client("TS.INFO", source)) == links(client("TS.INFO", destination)) == (None, [])
    for key in (source, destination):
        client.ask(*rule(source, destination))
        assert client.pipeline([("MOVE", key, 1), ("SELECT", 1), ("MOVE", key, 0), ("SELECT", 0)])[::2] == [1, 1]
        assert links(client("TS.INFO", source)) == links(client("TS.INFO", destination)) == (None, [])


def test_a_destination_needs_permission(cluster: Cluster, client: Client) -> None:
    source, destination = link(cluster, client)
    client.ask("ACL", "SETUSER", "sensor", "reset", "on", "nopass", f"~{source}", "~other*", "+@all")
    other = create(client, cluster.key_in(0, "other"))
    add = ("TS.ADD", source, NOW, 1)
    for commands in ([add], [("TS.MADD", other, 1, 1, source, NOW, 1)], [("EVAL", CALL, 0, *add)],
                     [["MULTI"], ("TS.ADD", other, 2, 1), add, ["EXEC"]], [("TS.ADD", other, 3, 1), add] * 4):
        reply = cluster.client().pipeline([("AUTH", "sensor", "any"), *commands])[-1]
        assert "NOPERM" in str(reply), commands
    for commands in ([add], [["MULTI"], ("TS.ADD", other, 4, 1), add, ["EXEC"]], [("TS.ADD", other, 5, 1), add] * 4):
        client.ask("ACL", "LOG", "RESET")
        client.pipeline([("AUTH", "sensor", "any"), *commands, ("AUTH", "default", "any")])
        entries = [fields(entry) for entry in client("ACL", "LOG")]
        assert [(entry["object"], entry["count"]) for entry in entries] == [(source, commands.count(add))], commands
    assert client("TS.GET", source) == []
    client.ask("DEL", destination)
    assert cluster.client().pipeline([("AUTH", "sensor", "any"), add])[-1] == NOW
    client.ask("ACL", "DELUSER", "sensor")


@SIZES
def test_observers_notice_a_compaction(cluster: Cluster, client: Client, history: int) -> None:
    source, destination = link(cluster, client, history)
    client.ask("TS.ADD", source, NOW, 1)
    client.ask("CONFIG", "SET", "notify-keyspace-events", "Kd")
    watcher, subscriber, feed, cache = (cluster.client(protocol=protocol) for protocol in (2, 2, 2, 3))
    watcher.ask("WATCH", destination)
    subscriber.ask("SUBSCRIBE", f"__keyspace@0__:{destination}")
    feed.ask("QUORUM", "CHANGES")
    cache.pipeline([("CLIENT", "TRACKING", "ON"), ("TS.GET", destination)])
    client.ask("TS.ADD", source, NOW + 10, 1)
    assert watcher.pipeline([["MULTI"], ("GET", "any"), ["EXEC"]])[-1] is None
    assert subscriber.read()[2] == b"ts.add:dest"
    assert cache.read() == [b"invalidate", [destination.encode()]]
    changes = (body for kind, _, body in iter(feed.read, None) if kind == b"change")
    assert {(body[0], body[2].decode()) for body in itertools.islice(changes, 2)} == {
        (b"ts.add", source), (b"ts.add", destination)}

    cache.ask("TS.GET", destination, "LATEST")
    client.ask("TS.ADD", source, NOW + 11, 1)  # It changes only the open bucket.
    cache.send("PING")
    pushes = itertools.takewhile(lambda reply: reply != b"PONG", iter(cache.read, None))
    assert destination.encode() in [key for _, keys in pushes for key in keys], "a cache knows only the command's key"
    client.ask("CONFIG", "SET", "notify-keyspace-events", "")


@pytest.mark.parametrize("is_pipeline", [False, True])
def test_samples_and_compactions_count_as_uses(new_cluster: Any, is_pipeline: bool) -> None:
    """Each use raises a counter with a chance of at least 1 in 3 until it is 8."""
    cluster = new_cluster(1, ["--maxmemory-policy=allkeys-lfu", "--lfu-log-factor=1", "--lfu-decay-time=0"])
    with cluster.client() as client:
        pairs = [[create(client, cluster.key_in(shard, f"{name}{i}")) for shard, name in ((i, "from"), (i + 1, "to"))]
                 for i in range(6)]
        client.pipeline(rule(*pair) for pair in pairs)
        for time in range(0, 1000, 10):
            adds = [("TS.MADD", source, time, 1) for source, _ in pairs]
            for commands in [adds] if is_pipeline else ([add] for add in adds):
                client.pipeline(commands)
        counters = [client("OBJECT", "FREQ", key) for pair in pairs for key in pair]
        assert 8 <= min(counters) and max(counters) < 60, counters


def test_a_local_reader_gets_the_open_bucket(cluster: Cluster, client: Client) -> None:
    source, destination = link(cluster, client)
    client.ask("TS.ADD", source, NOW, 5)
    assert cluster.client(2).pipeline([["READONLY"], ("TS.GET", destination, "LATEST")])[-1] == [NOW, b"5"]


@pytest.mark.one_topology(3, "one shard has all partners")
def test_a_cluster_client_needs_a_hash_tag(new_cluster: Any) -> None:
    cluster = new_cluster(cluster_enabled=True)
    client, direct = cluster.client(), Client(cluster.running(1).port)
    source, _ = link(cluster, client)
    assert direct("TS.ADD", source, NOW, 1) == NOW
    add = ("TS.ADD", source, NOW + 10, 1)
    for words in (add, ("EVAL", CALL, 1, source, *add), ("TS.INFO", source)):
        assert direct(*words).startswith("ERR TSDB: the other series") and "hash tag" in direct(*words)
    assert samples(client, source) == [(0, 1)]
    tagged, sums = (create(client, f"{{{source}}}{name}") for name in ("tagged", "sums"))
    assert direct.pipeline([rule(tagged, sums), ("TS.ADD", tagged, NOW, 1), ("TS.ADD", tagged, NOW + 10, 1),
                            ("TS.GET", sums)])[-1] == [NOW, b"1"]

    def lock_destination() -> None:
        while not stop.is_set():
            client.ask("EVAL", "redis.call('PERSIST', KEYS[1]) redis.call('INCR', KEYS[2])", 2, sums, counter)

    stop, counter = threading.Event(), cluster.key_in(0)
    with ThreadPoolExecutor() as pool:
        locker = pool.submit(lock_destination)
        try:
            for time in range(NOW + 20, NOW + 1000, 20):
                assert direct("TS.MADD", tagged, time - 1, 1, tagged, time, 1) == [time - 1, time]
                assert direct("TS.ADD", tagged, time + 10, 1) == time + 10
        finally:
            stop.set()
        locker.result()
    assert samples(client, sums, "LATEST") == samples(client, tagged, "AGGREGATION", "sum", 10)


@pytest.mark.one_topology(3, "one shard lends nothing")
def test_a_large_series_stays_on_its_shard(cluster: Cluster, client: Client) -> None:
    def traffic() -> int:
        return figure(cluster, "total_net_repl_input_bytes") + figure(cluster, "snapshot_log_bytes")

    source, destination = (create(client, cluster.key_in(i, "series"), 20_000) for i in (1, 2))
    size = fields(client("TS.INFO", source))["memoryUsage"]
    before = traffic()
    client.ask("COPY", source, cluster.key_in(0))
    assert traffic() - before > size > 100_000
    for words in (rule(source, destination), ("TS.ADD", source, NOW, 1), ("TS.ADD", source, NOW + 10, 1),
                  ("TS.ADD", source, NOW + 1, 1), ("TS.GET", destination, "LATEST"), ("TS.INFO", source)):
        before = traffic()
        client.ask(*words)
        assert traffic() - before < size / 4, words
    assert samples(client, destination) == [(0, 2)]


@pytest.mark.one_topology(3, "one shard has no plans")
def test_series_without_rules_take_the_path_of_streams(cluster: Cluster, client: Client) -> None:
    def entries(commands: list[tuple[Any, ...]]) -> int:
        before = figure(cluster, "raft_last_index")
        assert not any(isinstance(reply, Error) for reply in client.pipeline(commands))
        return figure(cluster, "raft_last_index") - before

    names = ("shard_escapes", "shard_script_rounds", "shard_conflicts")
    before = [figure(cluster, name) for name in names]
    streams, series = [], []
    for start in range(0, 1500, 300):  # The first pipelines of a connection take more runs.
        streams.append(entries([("XADD", f"stream{i % 30}", "*", "v", i) for i in range(300)]))
        series.append(entries([("TS.ADD", f"series{i % 30}", start + i, i) for i in range(300)]))
    print("log entries of XADD and TS.ADD:", streams, series)
    assert min(series) <= max(streams[1:])
    assert [figure(cluster, name) for name in names] == before


def random_command(dice: random.Random, keys: list[str], time: int) -> tuple[Any, ...]:
    key, other = dice.sample(keys, 2)
    late = time - dice.randrange(40)
    return dice.choices([
        ("TS.ADD", key, time, dice.randrange(9)), ("TS.ADD", key, late, 1, "ON_DUPLICATE", "SUM"),
        ("TS.INCRBY", key, 1, "TIMESTAMP", time), ("TS.MADD", key, time, 1, other, late, 2, key, time + 1, 3),
        ("TS.DEL", key, late, late + 5), rule(key, other, dice.choice(["avg", "twa"])),
        ("TS.DELETERULE", key, other), ("TS.GET", key, "LATEST"), ("TS.INFO", key),
        ("TS.RANGE", key, late, "+", "LATEST"), ("RENAME", key, other), ("COPY", key, other, "REPLACE"),
        ("DEL", key), ("SET", key, "text", "NX")], [20, 5, 5, 8, 4, 10, 3, 5, 4, 4, 4, 0.5, 0.5, 0.5])[0]


@pytest.mark.one_topology(3, "the test compares with one shard")
@pytest.mark.parametrize("rounds", [150, pytest.param(3000, marks=pytest.mark.long)])
def test_random_commands_reply_as_on_one_shard(build: Any, cluster: Cluster, client: Client, rounds: int) -> None:
    dice = random.Random(rounds)
    keys = [cluster.key_in(i, "random") for i in range(7)]
    times = itertools.count(NOW, 3)
    with Cluster(build, 1) as single:
        reference = single.client()
        for number in range(rounds):
            if number % 50 == 0:
                for each in (client, reference):
                    each.ask("FLUSHALL")
                    for i, key in enumerate(keys):
                        create(each, key, 1500 * (i % 2))
            commands = [random_command(dice, keys, next(times)) for _ in range(dice.choice([1, 2, 6, 20]))]
            commands = dice.choice([commands, [["MULTI"], *commands, ["EXEC"]],
                                    [("EVAL", CALL, 0, *words) for words in commands[:3]]])
            with cluster.client(number) as fresh:
                assert dice.choice([fresh, client]).pipeline(commands) == reference.pipeline(commands), commands
        reads = [("TS.RANGE", key, NOW, "+", "LATEST") for key in keys]
        assert client.pipeline(reads) == reference.pipeline(reads)


def write_until(cluster: Cluster, sources: list[str], seed: int, times: Iterator[int], stop: threading.Event) -> None:
    dice = random.Random(seed)
    while not stop.is_set():
        adds = [(dice.choice(sources), next(times), dice.randrange(100)) for _ in range(dice.choice([1, 5]))]
        commands = [("TS.ADD", *add) for add in adds]
        with cluster.shards[0][-1].client() as client:
            replies = client.pipeline(dice.choice([commands, [["MULTI"], *commands, ["EXEC"]],
                                                   [("TS.MADD", *itertools.chain(*adds))]]))
        errors = [reply for reply in replies if isinstance(reply, Error)]
        assert all(error.startswith(("CLUSTERDOWN", "UNKNOWN", "TRYAGAIN")) for error in errors), errors
        assert "compaction rule" not in str(replies)


@pytest.mark.one_topology(3, "slots move")
@pytest.mark.parametrize("fault", ["move", pytest.param("kill", marks=pytest.mark.long)])
def test_compactions_commit_with_their_samples(new_cluster: Any, fault: str) -> None:
    cluster = new_cluster((1, 3, 1) if fault == "kill" else 1)
    client = cluster.client()
    pairs = [tuple(create(client, cluster.key_in(shard, f"pair{i}"), 1500 * (i % 2)) for shard in shards)
             for i, shards in enumerate([(1, 2), (2, 1), (1, 4), (0, 1)])]
    for pair in pairs:
        client.ask(*rule(*pair))

    def are_consistent() -> bool:
        reads = [("TS.RANGE", key, NOW, "+", *options) for source, destination in pairs
                 for key, options in ((source, ("AGGREGATION", "sum", 10)), (destination, ("LATEST",)))]
        replies = client.pipeline([["MULTI"], *reads, ["EXEC"]])[-1]
        assert isinstance(replies, Error) or replies[::2] == replies[1::2]
        return not isinstance(replies, Error)

    def await_writes() -> None:
        goal = next(times) + 150
        eventually("the writers progress", lambda: are_consistent() and next(times) > goal and all(
            samples(client, destination) for _, destination in pairs))

    times, stop = itertools.count(NOW), threading.Event()
    with ThreadPoolExecutor() as pool:
        writers = [pool.submit(write_until, cluster, [pair[0] for pair in pairs], seed, times, stop)
                   for seed in range(3)]
        try:
            await_writes()
            if fault == "kill":
                cluster.leader(1).kill()
                cluster.leader(1)
            else:
                for key, shard in ((pairs[0][1], 1), (pairs[2][1], 0), (pairs[1][0], 0)):
                    cluster.move(slot_of(key), shard)
            await_writes()
        finally:
            stop.set()
        for writer in writers:
            writer.result()
    assert are_consistent()
