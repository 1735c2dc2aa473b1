"""test_search_cursors.py -- a large cursor shows one instant if its node has room, and otherwise still works."""

import contextlib
import json
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib.cluster import Error, eventually

OPTIONS = ["--request-timeout=60000"]
NOTES = "n" * 10_000


class Bank:
    """Accounts of 10 KB that all have the same balance at any instant."""

    def __init__(self, cluster, count=900, kind="HASH"):
        self.client, self.kind = cluster.client(1), kind
        self.keys = sorted(b"account:%d" % i for i in range(count))
        root = "$." * (kind == "JSON")
        self.query = ["FT.AGGREGATE", "accounts", "*", "LOAD", 3, "@__key", "@balance", root + "notes"]
        self.client.ask("FT.CREATE", "accounts", "ON", kind, "SCHEMA", root + "balance", "AS", "balance", "NUMERIC")
        for first in range(0, count, 100):
            assert set(self.client.pipeline(
                ("JSON.SET", key, "$", json.dumps({"balance": 0, "notes": NOTES})) if root else
                ("HSET", key, "balance", 0, "notes", NOTES) for key in self.keys[first:first + 100])) <= {2, b"OK"}

    def pay(self):
        self.client.pipeline(("JSON.NUMINCRBY", key, "$.balance", 1) if self.kind == "JSON" else
                             ("HINCRBY", key, "balance", 1) for key in self.keys)

    def open(self, steps="", way="alone", client=None):
        client = client or self.client
        query = [*self.query, *steps.split(), "WITHCURSOR", "COUNT", 50]
        if way == "alone":
            return client.ask(*query)
        if way == "pipeline":
            return client.pipeline([query])[0]
        if way == "script":
            return client.ask("EVAL", "return redis.call(unpack(ARGV))", 0, *query)
        other = ["SET", "other", 1] if way == "write" else ["PING"]
        return client.pipeline([["MULTI"], other, query, ["EXEC"]])[-1][-1]

    def balances(self, reply):
        """Reads a cursor to its end, and checks that it has each account once."""
        rows = [row[1:4:2] for row in reply[0][1:]]
        while reply[1] != 0:
            reply = self.client.ask("FT.CURSOR", "READ", "accounts", reply[1])
            rows += [row[1:4:2] for row in reply[0][1:]]
        assert sorted(key for key, _ in rows) == self.keys
        return {int(balance) for _, balance in rows}


WAYS = ["alone", "script", "read", "write"]


@pytest.mark.parametrize("kind, is_cold", [("HASH", False), ("JSON", False),
                                           pytest.param("HASH", True, marks=pytest.mark.long)])
def test_each_of_several_cursors_shows_its_own_instant(new_cluster, kind, is_cold):
    cluster = new_cluster(1, OPTIONS + ["--maxmemory=8mb", "--maxdata=1gb"] * is_cold)
    bank = Bank(cluster, 900 * (len(cluster.shards) if is_cold else 1), kind)
    if is_cold:
        eventually("values are cold", lambda: int(cluster.running().info("memory")["cold_keys"]) > 0)
    replies = []
    for steps, way in zip(["", "SORTBY 2 @__key DESC", "FILTER @balance>=0", "LIMIT 0 100000"], WAYS):
        replies.append(bank.open(steps, way))
        bank.pay()
    bank.client.ask("DEL", *bank.keys[::7])
    assert [bank.balances(reply) for reply in replies] == [{0}, {1}, {2}, {3}]


@pytest.mark.parametrize("option, value", [("command-max-steps", 2_000_000), ("maxmemory-clients", "4mb")])
def test_a_cursor_works_within_limits_that_its_whole_result_exceeds(new_cluster, shards, option, value):
    bank = Bank(new_cluster(1, OPTIONS), 1800)
    bank.client.ask("CONFIG", "SET", option, value)
    replies = [bank.open(way=way) for way in WAYS]
    bank.pay()
    is_kept = option == "maxmemory-clients" and shards == 1  # only the parts of shards count as a client's memory
    assert [bank.balances(reply) for reply in replies] == [{0} if is_kept else {0, 1}] * len(WAYS)


def limit_memory(cluster):
    for node in cluster.nodes:
        node.wrapper = ["prlimit", f"--data={256 << 20}"]
        node.restart()
    cluster.settle()
    return cluster


def add_data(cluster, megabytes):
    client, tag = cluster.client(1), cluster.key_in(1)
    for megabyte in megabytes:
        assert set(client.pipeline(("SET", f"{{{tag}}}{megabyte}:{i}", NOTES) for i in range(100))) == {b"OK"}


@pytest.mark.long
def test_cursors_keep_their_rows_until_growing_data_needs_the_memory(new_cluster):
    cluster = limit_memory(new_cluster(1, [*OPTIONS, "--maxmemory=130mb"]))
    bank = Bank(cluster)
    replies = [bank.open(steps) for steps in ["", "SORTBY 2 @__key DESC"] * 6]
    add_data(cluster, range(20))
    bank.pay()
    assert [bank.balances(reply) for reply in replies] == [{0}] * 12
    replies = [bank.open(steps) for steps in ["", "SORTBY 2 @__key DESC"] * 6]
    add_data(cluster, range(20, 95))
    bank.pay()
    balances = [bank.balances(reply) for reply in replies]
    assert {1} in balances and {1, 2} in balances


@pytest.mark.long
@pytest.mark.parametrize("steps, count", [("LIMIT 0 190", 95), ("LIMIT 0 120", 180),
                                          ("GROUPBY 3 @__key @balance @notes", 11)])
def test_cursors_that_cannot_load_their_rows_again_never_stop_a_node(new_cluster, steps, count):
    cluster = limit_memory(new_cluster(1, [*OPTIONS, "--maxmemory=130mb"]))
    bank = Bank(cluster)

    def open_all():
        cursors, refusals = [], 0
        while refusals < 30:  # A refused query must not delete a cursor. That depends on timing, so provoke many.
            reply = bank.open(steps, "pipeline")
            if isinstance(reply, Error):
                assert str(reply).startswith(("Too many cursors", "OOM the query")) and "memory" in str(reply)
                assert len(cursors) >= count
                refusals += 1
            else:
                cursors.append(reply[1])
                assert len(cursors) < 2 * count
        return [("FT.CURSOR", "DEL", "accounts", cursor) for cursor in cursors]

    assert set(bank.client.pipeline(open_all())) == {b"OK"}
    deletions = open_all()
    add_data(cluster, range(95))
    ended = [reply for reply in bank.client.pipeline(deletions) if reply != b"OK"]
    assert 0 < len(ended) < len(deletions) and all("Cursor not found" in str(reply) for reply in ended)


@pytest.mark.long
@pytest.mark.parametrize("need", ["write", "script", "query"])
def test_cursors_give_way_to_one_large_command(new_cluster, need):
    cluster = limit_memory(new_cluster(1, OPTIONS))
    bank = Bank(cluster)
    replies = [bank.open() for _ in range(15)]
    assert all(bank.open("LIMIT 0 190")[1] != 0 for _ in range(30))
    if need == "write":
        assert bank.client.ask("SET", cluster.key_in(1), b"v" * (16 << 20)) == b"OK"
    elif need == "script":
        assert bank.client.ask("EVAL", "local t = {} for i = 1, 3000 do t[i] = ARGV[1] .. i end return #t", 0, NOTES) == 3000
    else:
        assert len(bank.client.ask(*bank.query)) == 901
    bank.client.ask("SAVE")
    assert all(bank.balances(reply) == {0} for reply in replies)


@pytest.mark.long
@pytest.mark.parametrize("need", ["write", "script"])
def test_running_queries_give_way_to_large_commands(new_cluster, shards, need):
    cluster = limit_memory(new_cluster(1, OPTIONS))
    bank = Bank(cluster, 2000 * shards)
    script = "redis.call('INCR', 'n') local t = {} for i = 1, 50 do t[i] = ('x'):rep(1000):rep(1000) .. i end return #t"
    written = []

    def run_large(number):
        for turn in range(6):
            with cluster.client(1) as client:
                if need == "script":
                    assert client.ask("EVAL", script, 0) == 50
                    continue
                key = f"large:{number}:{turn}"
                with contextlib.suppress(ConnectionError):  # A node may close its largest clients.
                    written.append(client.pipeline([("SET", key, NOTES * 1000), ("DEL", key)])[0])

    def query(steps):
        while not all(command.done() for command in commands):
            with cluster.client(1) as client, contextlib.suppress(ConnectionError):
                reply = bank.open(steps, "pipeline", client)
                if isinstance(reply, Error):
                    assert str(reply).startswith(("OOM", "Too many cursors", "TRYAGAIN"))
                else:
                    client.pipeline([("FT.CURSOR", "DEL", "accounts", reply[1])])

    with ThreadPoolExecutor(33) as pool:
        commands = [pool.submit(run_large, i) for i in range(3 if need == "write" else 1)]
        list(pool.map(query, ["", "LIMIT 0 600", "GROUPBY 3 @__key @balance @notes"] * 10))
    for command in commands:
        command.result()
    # The other large values count as data, which limits the size of one write.
    assert all(reply == b"OK" or "bytes now. Write in parts" in str(reply) for reply in written)
    assert b"OK" in written if need == "write" else bank.client.ask("GET", "n") == b"6"
    assert bank.balances(bank.open()) == {0}


@pytest.mark.long
def test_a_small_node_opens_more_cursors_than_it_can_keep(new_cluster):
    cluster = limit_memory(new_cluster(1, OPTIONS))
    bank = Bank(cluster)

    def open_one(_):
        with cluster.client(1) as client:
            return bank.open(client=client)

    first = bank.open()
    with ThreadPoolExecutor(8) as pool:
        others = list(pool.map(open_one, range(24)))
    others += [bank.open(way=way) for way in WAYS * 3]
    bank.pay()
    assert bank.balances(first) == {0}
    # Which cursors find room depends on when freed memory is returned, but 30 of them never fit.
    balances = [bank.balances(reply) for reply in others[6:]]
    assert {0, 1} in balances and all(seen in ({0}, {0, 1}) for seen in balances)
    assert set(bank.client.pipeline(("FT.CURSOR", "DEL", "accounts", cursor) for _, cursor in others[:6])) == {b"OK"}
    again = bank.open()
    bank.pay()
    assert bank.balances(again) == {1}


@pytest.mark.long
def test_a_cursor_keeps_up_to_256_mb_and_leaves_other_cursors_their_room(new_cluster):
    bank = Bank(new_cluster(1, OPTIONS), 26_000)
    replies = [bank.open("APPLY @notes AS twice"), bank.open(), bank.open()]
    assert all(bank.open("LIMIT 0 190")[1] != 0 for _ in range(20))
    bank.pay()
    assert [bank.balances(reply) for reply in replies] == [{0, 1}, {0}, {0, 1}]
