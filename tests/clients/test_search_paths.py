"""test_search_paths.py -- a query gives the same answer by every path that a command can take."""

import json
import select
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import pytest

from lib.cluster import eventually
from lib.resp import Client, encode, fields

CLUSTER = {"cluster_enabled": True}
DOCUMENTS = 30
CREATE = "FT.CREATE docs PREFIX 1 doc: SCHEMA n NUMERIC SORTABLE".split()
COUNT = "FT.SEARCH docs * LIMIT 0 0".split()
LIST = "FT.SEARCH docs * NOCONTENT SORTBY n LIMIT 0 1000".split()
ALL = [DOCUMENTS, *(b"doc:%d" % n for n in range(DOCUMENTS))]
LUA_COUNT = "redis.call('FT.SEARCH', 'docs', '*', 'LIMIT', 0, 0)[1]"
BOTH = "cannot both write and search"


def fill(client):
    client.ask(*CREATE)
    client.pipeline(["HSET", f"doc:{n}", "n", n] for n in range(DOCUMENTS))


def find(n):
    return ["FT.SEARCH", "docs", f"@n:[{n} {n}]", "NOCONTENT"]


def transaction(client, *commands):
    return client.pipeline([["MULTI"], *commands, ["EXEC"]])[-1]


def calls(client, name):
    return int(client.info("commandstats")[f"cmdstat_{name}"].split(",")[0].split("=")[1])


@contextmanager
def repeating(cluster, *steps):
    """Repeats each step on a connection of its own, while the block runs."""
    stop, failures = threading.Event(), []

    def repeat(shard, step):
        try:
            with cluster.client(shard) as connection:
                while not stop.is_set():
                    step(connection)
        except Exception as failure:  # the main thread raises it
            failures.append(failure)

    threads = [threading.Thread(target=repeat, args=pair) for pair in enumerate(steps)]
    for thread in threads:
        thread.start()
    try:
        yield
    finally:
        stop.set()
        for thread in threads:
            thread.join()
    if failures:
        raise failures[0]


@pytest.fixture
def client(cluster):
    with cluster.client(1) as connection:
        connection.ask("FLUSHALL")
        fill(connection)
        yield connection


# ---- Single commands and pipelines ----

def test_every_kind_of_client_finds_all_documents(cluster, client):
    for node in cluster.nodes:
        assert node.ask(*LIST) == ALL  # as a cluster client
        with node.client() as plain:
            assert plain.pipeline([LIST, ["READONLY"], LIST]) == [ALL, b"OK", ALL]
            assert int(fields(plain.ask("FT.INFO", "docs"))["num_docs"]) == DOCUMENTS
    answer = cluster.running(2).open("/cmd", json.dumps(COUNT).encode())
    assert json.load(answer)["reply"]["total_results"] == DOCUMENTS


def test_a_pipelined_query_sees_earlier_writes_and_no_later_ones(client):
    commands, expected = [], []
    for n in range(DOCUMENTS):
        commands += [find(n), COUNT, ["DEL", f"doc:{n}"], find(n), ["FT.INFO", "none"], ["PING"]]
        expected += [[1, b"doc:%d" % n], [DOCUMENTS - n], 1, [0], "Unknown index name", b"PONG"]
    assert client.pipeline(commands) == expected


@pytest.mark.parametrize("wait, wake", [("BLPOP queue 0", "LPUSH queue 1"),
                                        ("XREAD BLOCK 0 STREAMS queue $", "XADD queue * a 1")])
def test_a_query_keeps_its_turn_among_blocking_commands(cluster, client, wait, wake):
    commands = [COUNT, wait.split(), COUNT, ["DEL", "doc:1"], COUNT]
    client.socket.sendall(b"".join(encode(*words) for words in commands))
    assert client.read() == [DOCUMENTS]
    with cluster.client(1) as other:
        eventually("the client blocks", lambda: other.info("clients")["blocked_clients"] == "1")
        other.pipeline([["DEL", "doc:0"], wake.split()])
    assert [client.read() for _ in range(4)][1:] == [[DOCUMENTS - 1], 1, [DOCUMENTS - 2]]


def test_many_pipelined_queries_are_each_counted_once(client):
    client.ask(*COUNT)
    before = calls(client, "ft.search")
    replies = client.pipeline(find(n % DOCUMENTS) for n in range(200))
    assert replies == [[1, b"doc:%d" % (n % DOCUMENTS)] for n in range(200)]
    client.socket.sendall(encode("CLIENT", "REPLY", "SKIP") + encode(*LIST))
    assert calls(client, "ft.search") == before + 201


def test_a_cursor_is_read_in_order_with_other_commands(client):
    (_, first), cursor = client.ask(*"FT.AGGREGATE docs * SORTBY 2 @n ASC MAX 30".split(),
                                    "WITHCURSOR", "COUNT", 1)
    read = ["FT.CURSOR", "READ", "docs", cursor]
    replies = client.pipeline([read, ["SET", "other", ""], COUNT, read])
    rows = [first, replies[0][0][1], replies[3][0][1]]
    rows += [reply[0][1] for reply in transaction(client, read, read)]
    twice = "local function read() return redis.call(unpack(ARGV)) end return {read(), read()}"
    rows += [reply[0][1] for reply in client.ask("EVAL", twice, 0, *read)]
    assert rows == [[b"n", b"%d" % n] for n in range(7)]
    assert client.ask("FT.CURSOR", "DEL", "docs", cursor) == b"OK"


def test_large_results_arrive_whole(client):
    text = b"x" * 250_000  # more than one piece from most shards
    client.pipeline(["HSET", f"doc:{n}", "text", text] for n in range(DOCUMENTS))
    reply = client.ask(*"FT.SEARCH docs * RETURN 1 text SORTBY n LIMIT 0 1000".split())
    assert reply[1::2] == ALL[1:] and reply[2::2] == [[b"text", text]] * DOCUMENTS


def test_a_user_needs_access_to_the_prefix(cluster, client):
    client.ask(*"ACL SETUSER narrow reset on nopass +@all ~doc:1*".split())
    with cluster.client(2) as narrow:
        narrow.ask("AUTH", "narrow", "")
        assert narrow.text(*COUNT).startswith("NOPERM")
        assert transaction(narrow, COUNT)[0].startswith("NOPERM")
        assert "NOPERM" in narrow.text("EVAL", "return " + LUA_COUNT, 0)
        denials = [fields(entry)["context"] for entry in narrow.ask("ACL", "LOG")]
        assert denials == ["lua", "multi", "toplevel"]
        narrow.ask("ACL", "LOG", "RESET")
        written, searched = transaction(narrow, ["HSET", "doc:1", "n", 1], COUNT)
        assert written == 0 and searched.startswith("NOPERM")
        assert [fields(entry)["context"] for entry in narrow.ask("ACL", "LOG")] == ["multi"]
        replies = transaction(narrow, ["FT.SYNDUMP", "docs"], ["FT.EXPLAIN", "docs", "*"], ["SET", "doc:1x", ""])
        assert [reply[:6] for reply in replies] == ["NOPERM", "NOPERM", b"OK"]
        assert transaction(narrow, ["FT.SYNDUMP", "docs"])[0].startswith("NOPERM")
        client.ask("ACL", "SETUSER", "narrow", "~doc:*")
        assert narrow.ask(*COUNT) == [DOCUMENTS]


# ---- Transactions and scripts ----

def test_a_transaction_that_only_reads_may_search(cluster, client):
    script = ["EVAL_RO", "return " + LUA_COUNT, 0]
    assert transaction(client, LIST, ["HGET", "doc:1", "n"], ["PING"], script, find(2),
                       ["SUNION", "a", "b", "c"], ["DBSIZE"]) == \
        [ALL, b"1", b"PONG", DOCUMENTS, [1, b"doc:2"], [], DOCUMENTS]
    assert transaction(client, *[COUNT] * 150) == [[DOCUMENTS]] * 150
    with Client(cluster.running(2).port) as cluster_client:
        assert transaction(cluster_client, LIST, COUNT) == [ALL, [DOCUMENTS]]
    before, _, after = transaction(client, COUNT, ["HELLO", 3], COUNT)
    assert before == [DOCUMENTS] and fields(after)["total_results"] == DOCUMENTS
    client.pipeline([["WATCH", "doc:1"], ["DEL", "doc:1"]])
    assert transaction(client, COUNT) is None


@pytest.mark.parametrize("first", [["PING"], ["WATCH", "doc:9"], ["CLIENT", "SESSION", "searcher"]])
def test_each_search_of_a_transaction_sees_its_earlier_writes_only(cluster, client, first):
    new = cluster.key_in(2, "doc:new").encode()
    client.ask(*first)
    assert transaction(client, COUNT, ["DEL", "doc:1", "doc:2", "doc:3"], COUNT, find(1),
                       ["EVAL", "return redis.call('HSET', 'doc:4', 'n', 1)", 0], find(1),
                       ["RENAME", "doc:4", new], find(1), ["FT.SEARCH", "none", "*"],
                       "FT.AGGREGATE docs * GROUPBY 0 REDUCE SUM 1 @n AS sum".split(), ["DEL", new]) == \
        [[DOCUMENTS], 3, [DOCUMENTS - 3], [0], 0, [1, b"doc:4"], b"OK", [1, new], "none: no such index",
         [1, [b"sum", b"%d" % (sum(range(DOCUMENTS)) - 9)]], 1]
    assert client.ask(*LIST) == [DOCUMENTS - 4, b"doc:0", *ALL[6:]]


def test_a_transaction_that_writes_may_open_and_read_a_cursor(client):
    query = "FT.AGGREGATE docs * SORTBY 2 @n ASC MAX 30 WITHCURSOR COUNT 1".split()
    _, (rows, cursor), _ = transaction(client, ["DEL", "doc:0"], query, ["RENAME", "doc:9", "other"])
    _, (more, _) = transaction(client, ["SET", "other", ""], ["FT.CURSOR", "READ", "docs", cursor])
    assert [rows[1], more[1]] == [[b"n", b"1"], [b"n", b"2"]]
    assert client.ask("FT.CURSOR", "DEL", "docs", cursor) == b"OK"
    assert int(fields(fields(client.ask("FT.INFO", "docs"))["cursor_stats"])["index_total"]) == 0


def test_nobody_sees_the_states_between_the_writes_of_a_transaction(cluster, client):
    def flicker(connection):
        assert transaction(connection, ["DEL", "doc:1", "doc:2"], COUNT, ["HSET", "doc:1", "n", 1],
                           ["HSET", "doc:2", "n", 2], COUNT) == [2, [DOCUMENTS - 2], 1, 1, [DOCUMENTS]]

    with repeating(cluster, flicker, flicker):
        for _ in range(30):
            assert client.ask(*LIST) == ALL


def test_a_transaction_may_flush_define_and_search(cluster, client, shards):
    keys = [cluster.key_in(shard, "doc:new").encode() for shard in range(3)]
    assert transaction(client, COUNT, ["FT.CREATE", "gone", "SCHEMA", "n", "TAG"], ["FLUSHALL"], COUNT, CREATE,
                       *(["HSET", key, "n", 1] for key in keys), COUNT, ["FT._LIST"]) == \
        [[DOCUMENTS], b"OK", b"OK", "docs: no such index", b"OK", 1, 1, 1, [len(set(keys))], [b"docs"]]
    for node in cluster.nodes:
        assert node.ask("FT._LIST") == [b"docs"] and node.ask(*COUNT) == [len(set(keys))]
    with Client(cluster.running(0).port) as cluster_client:
        key = cluster.key_in(0, "doc:own").encode()
        assert transaction(cluster_client, ["HSET", key, "n", 99], find(99)) == [1, [1, key]]
        reply = transaction(cluster_client, ["FLUSHALL"], COUNT)
        assert reply[0] == b"OK" if shards == 1 else "concern one shard" in reply


def test_each_search_of_a_transaction_sees_its_earlier_definitions_only(cluster, client):
    def count(index, query):
        return ["FT.SEARCH", index, query, "LIMIT", 0, 0]

    client.pipeline(["HSET", f"doc:{n}", "word", "odd" if n % 2 else "even"] for n in range(10))
    with cluster.client(2) as other:
        replies = transaction(
            other, count("docs", "@word:odd"), ["FT.ALTER", "docs", "SCHEMA", "ADD", "word", "TEXT"],
            count("docs", "@word:odd"), ["FT.SYNUPDATE", "docs", "g", "odd", "even"], count("docs", "@word:odd"),
            "FT.CREATE new PREFIX 1 doc:1 SCHEMA word TAG".split(), ["FT.ALIASADD", "alias", "new"], CREATE,
            count("alias", "@word:{odd}"), ["FT.CONFIG", "SET", "DEFAULT_DIALECT", 2], count("docs", "@n<3"),
            ["FT.CONFIG", "SET", "DEFAULT_DIALECT", 1], ["FT.ADD", "alias", "doc:100", 1, "FIELDS", "word", "odd"],
            count("new", "@word:{odd}"), ["FT.DROPINDEX", "new", "DD"], count("alias", "*"), COUNT,
            ["EXISTS", "doc:1", "doc:100", "doc:2"], ["FT.DROPINDEX", "new", "DD"])
    left = sum(not str(n).startswith("1") for n in range(DOCUMENTS))
    assert replies == [[0], b"OK", [5], b"OK", [10], b"OK", b"OK", "Index already exists", [1], b"OK", [3], b"OK", b"OK",
                       [2], b"OK", "alias: no such index", [left], 1, "Unknown Index name"]
    for node in cluster.nodes:
        assert node.ask("FT._LIST") == [b"docs"] and node.ask(*count("docs", "@word:odd")) == [9]


@pytest.mark.parametrize("later", [[["SWAPDB", 0, 1]], [["FLUSHALL"], CREATE]], ids=["swap", "flush"])
def test_a_search_of_several_rounds_sees_no_later_flush_of_its_transaction(client, later):
    client.ask("FT.ALTER", "docs", "SCHEMA", "ADD", "text", "TEXT")
    client.pipeline(["HSET", f"doc:{n}", "text", "word"] for n in range(DOCUMENTS))
    replies = transaction(client, "FT.SEARCH docs word NOCONTENT WITHSCORES LIMIT 0 1".split(), *later, COUNT)
    assert replies[0][0] == DOCUMENTS and replies[-1] == [0]


def test_a_search_in_a_transaction_has_the_same_errors_everywhere(client):
    script = ["EVAL", "return " + LUA_COUNT, 0]
    assert BOTH in transaction(client, ["FT.SYNUPDATE", "docs", "group", "a", "b"], script)[1]
    assert "database 0" in transaction(client, ["SELECT", 1], ["FT.SEARCH", "none", "*"], ["DEL", "a"], ["SELECT", 0])[1]


def test_of_two_transactions_that_define_an_index_one_succeeds(cluster):
    def define(shard, name):
        with cluster.client(shard) as connection:
            return transaction(connection, f"FT.CREATE {name} PREFIX 1 doc: SCHEMA f{shard} TAG".split(),
                               ["FT.SEARCH", name, f"@f{shard}:{{x}}", "DIALECT", 2])

    with ThreadPoolExecutor(2) as pool:
        for name in range(10):
            winner, loser = sorted(pool.map(define, (1, 2), [name] * 2), key=lambda reply: reply[0] != b"OK")
            assert winner == [b"OK", [0]] and loser[0] == "Index already exists" and "Unknown field" in loser[1]


def test_a_transaction_that_writes_scores_and_pages_as_a_query_does(client):
    client.ask("FT.ALTER", "docs", "SCHEMA", "ADD", "text", "TEXT")
    client.pipeline(["HSET", f"doc:{n}", "text", "rare " * (n % 7 == 0) + "word " * (n % 5 + 1)]
                    for n in range(DOCUMENTS))
    queries = ["FT.SEARCH docs rare|word WITHSCORES LIMIT 0 8".split(), "FT.SEARCH docs word LIMIT 20 3".split()]
    assert transaction(client, ["HSET", "doc:3", "text", "rare rare"], *queries)[1:] == client.pipeline(queries)


def test_every_kind_of_client_reads_a_large_cursor_in_a_script(cluster, client):
    """The error in the last row keeps the cursor from loading all rows at once."""
    client.pipeline(["HSET", f"doc:{n}", "price", "none" if n == DOCUMENTS - 1 else 1] for n in range(DOCUMENTS))
    client.pipeline(["HSET", f"doc:{n}", "body", "x" * 400_000] for n in range(DOCUMENTS))
    with Client(cluster.running(1).port) as cluster_client:
        for reader in (client, cluster_client):
            _, cursor = reader.ask(*"FT.AGGREGATE docs * LOAD 2 @body @price SORTBY 1 @n APPLY @price+1 AS x".split(),
                                   "WITHCURSOR", "COUNT", 2)
            assert reader.ask("EVAL", "return #redis.call('FT.CURSOR', 'READ', 'docs', ARGV[1])[1]", 0, cursor) == 3
            assert reader.ask("FT.CURSOR", "DEL", "docs", cursor) == b"OK"


def test_a_script_that_only_reads_may_search(client):
    body = """local sum = 0
        for i, key in ipairs(redis.call('FT.SEARCH', 'docs', '@n:[1 4]', 'NOCONTENT')) do
            local n = i > 1 and redis.call('HGET', key, 'n') or 0
            sum = sum + redis.call('FT.SEARCH', 'docs', '@n:[(0 ' .. n .. ']', 'LIMIT', 0, 0)[1]
        end
        local below = '@n:[0 ' .. (100 + math.random()) .. ']'
        return {sum, redis.call('FT.SEARCH', 'docs', below, 'LIMIT', 0, 0)[1]}"""
    client.ask("FUNCTION", "LOAD", "REPLACE",
               "#!lua name=searches\nredis.register_function{function_name='sum', "
               f"flags={{'no-writes'}}, callback=function() {body} end}}")
    scripts = [["EVAL", body, 0], ["EVAL_RO", body, 1, "doc:1"], ["FCALL", "sum", 1, "doc:2"],
               ["FCALL_RO", "sum", 0]]
    assert client.pipeline(scripts * 3) == [[10, DOCUMENTS]] * 12
    after_writes = [["MSET", "a", 1, "b", 2], ["RENAME", "a", "b"], scripts[0]] * 4
    assert client.pipeline(after_writes) == [b"OK", b"OK", [10, DOCUMENTS]] * 4


def test_a_script_that_writes_may_not_search(client):
    delete = "redis.call('DEL', 'doc:1')"
    assert BOTH in client.text("EVAL", f"{delete} return {LUA_COUNT}", 0)
    assert "WATCH" in client.text("EVAL", f"local count = {LUA_COUNT} {delete}", 0)
    script = ["EVAL", "return " + LUA_COUNT, 0]
    written, searched = transaction(client, ["SET", "other", ""], script)
    assert written == b"OK" and BOTH in searched
    assert client.ask(*LIST) == ALL


def test_a_script_that_sees_one_shard_gets_all_documents_or_an_error(cluster, client, shards):
    expected = str(DOCUMENTS) if shards == 1 else "a query needs all of them"
    for name in ("EVAL", "EVAL_RO"):
        assert expected in cluster.running(1).text(name, "return " + LUA_COUNT, 0)
    for name, outcome in (("EVAL_RO", expected), ("EVAL", "only with EVAL_RO")):
        with cluster.client(1) as debugging:
            debugging.ask("SCRIPT", "DEBUG", "YES")
            debugging.ask(name, "return " + LUA_COUNT, 0)
            assert b"<endsession>" in debugging.ask("continue")
            assert outcome in str(debugging.read())


# ---- Waiting ----

CREATE_TEXTS = "FT.CREATE texts PREFIX 1 text: SCHEMA text TEXT".split()
COUNT_TEXTS = "FT.SEARCH texts word7 LIMIT 0 0".split()


def add_texts(client):
    """Doubles the documents that are slow to index, and returns their number."""
    text = " ".join(f"word{i}" for i in range(1000))
    client("FT.DROPINDEX", "texts")
    first = client.ask("DBSIZE") - DOCUMENTS
    count = first + max(first, 200)
    client.pipeline(["HSET", f"text:{n}", "text", text] for n in range(first, count))
    return count


def test_other_clients_are_served_while_a_query_waits(cluster, client):
    def is_overtaken():
        count = add_texts(client)
        with cluster.client(1) as waiting, cluster.client(1) as killed:
            victim = killed.ask("CLIENT", "ID")
            client.ask(*CREATE_TEXTS)
            killed.send(*COUNT_TEXTS)
            waiting.socket.sendall(encode(*COUNT_TEXTS) + encode("HDEL", "text:0", "text"))
            assert client.pipeline([["HSET", "doc:0", "n", 0], COUNT]) == [0, [DOCUMENTS]]
            assert client.ask("CLIENT", "KILL", "ID", victim) == 1
            has_waited = not select.select([waiting.socket], [], [], 0)[0]
            assert [waiting.read(), waiting.read()] == [[count], 1]
            client.ask("HSET", "text:0", "text", "word7")
        return has_waited
    eventually("another client overtakes a query", is_overtaken)


def test_a_query_that_waits_too_long_for_a_build_gets_tryagain(cluster, client):
    def set_timeout(timeout_ms):
        for node in cluster.nodes:
            node.ask("CONFIG", "SET", "request-timeout", timeout_ms)

    count = add_texts(client)

    def times_out():
        nonlocal count
        client("FT.DROPINDEX", "texts")
        client.ask(*CREATE_TEXTS)
        set_timeout(100)
        reply = client(*COUNT_TEXTS)  # an overloaded machine may cause another error
        set_timeout(5000)
        if isinstance(reply, list):
            assert reply == [count]
            count = add_texts(client)
        return str(reply).startswith("TRYAGAIN index 'texts' is being built")
    eventually("a build takes longer than request-timeout", times_out)
    client.pipeline([["FT.DROPINDEX", "texts"], CREATE_TEXTS])
    assert transaction(client, COUNT_TEXTS) == [[count]]  # it waits for such a build too


# ---- Changes and faults of the cluster ----

def test_a_query_sees_all_of_a_transaction_that_a_read_has_seen(cluster, client):
    keys = [cluster.key_in(shard, "doc:extra") for shard in range(3)]
    client.pipeline(["HSET", key, "n", 100] for key in keys)

    def write(connection):
        assert len(transaction(connection, *(["HINCRBY", key, "n", 1] for key in keys))) == 3

    def rename(connection):
        connection.ask("EVAL", "redis.call('SET', KEYS[1], 1) redis.call('RENAME', unpack(KEYS))",
                       2, "a", "b")

    with repeating(cluster, write, write, rename), cluster.client(0) as reader:
        locks = reader.info().get("shard_whole_cluster_locks")
        for _ in range(50):
            seen = int(reader.ask("HGET", keys[0], "n"))  # its shard runs its share first
            assert reader.ask("FT.SEARCH", "docs", f"@n:[{seen} +inf]", "LIMIT", 0, 0) == [3]
        assert reader.info().get("shard_whole_cluster_locks") == locks


@pytest.mark.one_topology(3, "slots move between shards")
def test_each_document_is_found_once_while_slots_move(cluster, client):
    def search(connection):
        assert connection.pipeline([LIST, LIST]) == [ALL, ALL]

    def search_in_script(connection):
        twice = f"return {{{LUA_COUNT}, {LUA_COUNT}}}"
        assert connection.ask("EVAL_RO", twice, 0) == [DOCUMENTS] * 2

    with repeating(cluster, search, search, search_in_script):
        for shard in (1, 2, 0):
            cluster.move("0-4000", shard)


def test_queries_continue_after_a_change_of_leader(new_cluster, shards):
    cluster = new_cluster([1, 1, 3][-shards:])
    leader = cluster.leader(2)
    with next(node for node in cluster.nodes if node is not leader).client() as client:
        fill(client)
        leader.kill()
        reply = eventually("a new leader", lambda: (
            None if str(found := client(*LIST)).startswith("CLUSTERDOWN") else found))
        assert reply == ALL


@pytest.mark.one_topology(3, "another shard fails")
def test_a_dead_shard_gives_an_error_and_no_partial_result(new_cluster):
    cluster = new_cluster()
    with cluster.client() as client:
        fill(client)
        client.ask("CONFIG", "SET", "request-timeout", 200)
        cluster.running(2).kill()
        assert client.text(*LIST).startswith("CLUSTERDOWN shard 2")
        assert transaction(client, LIST).startswith("CLUSTERDOWN")
        assert client.text("EVAL", "return " + LUA_COUNT, 0).startswith("CLUSTERDOWN")
