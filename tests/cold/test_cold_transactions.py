"""test_cold_transactions.py -- with maxdata, a transaction runs whole or not at all, whatever its commands are."""

import resource
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from cold_data import MEMORY_BYTES, TIERED, await_cold, figure, read_status
from lib.cluster import Error, eventually, wait_until
from test_cold_limits import MB, transact, with_large_values

EXPIRE = "for i = 0, ARGV[2] - 1 do redis.pcall('EXPIRE', ARGV[1] .. i, 1000) end"
LIBRARY = f"#!lua name=library\nredis.register_function('expire', function(KEYS, ARGV) {EXPIRE} end)"
INDEX = ("FT.CREATE", "index", "PREFIX", 1, "document:", "SCHEMA", "field", "TAG")


@pytest.fixture
def large(new_cluster):
    return with_large_values(new_cluster, 1, f"--maxmemory={MEMORY_BYTES}")


def reset_peak_when_cold(node) -> int:
    node.ask("SAVE")
    await_cold([node])
    Path(f"/proc/{node.pid}/clear_refs").write_text("5")
    return read_status(node, "VmHWM")


def await_room(node, megabytes: int) -> None:
    """Waits until the node knows that it has this much memory for values, plus its margin."""
    node.ask("SAVE")
    wait_until("the node has returned its unused memory",
               lambda: read_status(node, "VmData") - figure(node, "hot_value_memory") < (256 - 24 - megabytes) * MB)
    limit = figure(node, "memory_limit") - 1  # A new limit in INFO proves a new measurement.
    resource.prlimit(node.pid, resource.RLIMIT_DATA, (limit, limit))
    wait_until("the node has measured its memory", lambda: figure(node, "memory_limit") == limit)


def test_definitions_and_node_commands_share_the_outcome_of_their_transaction(large):
    cluster, keys = large
    prefix = keys[0][:-1]
    count, numbers = prefix + "count", prefix + "numbers"
    script = ("EVAL", EXPIRE, 1, count, prefix, 30)
    sort = (numbers, "BY", prefix + "*", "ALPHA")
    cases = [
        [("CLIENT", "SETNAME", "changed"), script],
        [("FUNCTION", "LOAD", LIBRARY), ("FCALL", "expire", 1, count, prefix, 30)],
        [("ACL", "SETUSER", "added"), script],
        [INDEX, ("SORT", *sort, "STORE", prefix + "sorted")],
        [("SORT_RO", *sort)],
        [("SORT", numbers, "GET", prefix + "*")],
        [("EVAL", "return 1", 1, count), ("MGET", *keys[:19])],
    ]
    with cluster.client() as client:
        def read_state() -> list:
            return client.pipeline([("GET", count), ("CLIENT", "GETNAME"), ("FUNCTION", "LIST"), ("ACL", "USERS"),
                                    ("FT._LIST",), ("DBSIZE",), *(("EXPIRETIME", key) for key in keys)])

        client.ask("RPUSH", numbers, *range(30))
        halves = []
        for commands in cases:
            before = read_state()
            reply = transact(client, [("INCR", count), *commands])
            if isinstance(reply, Error):
                is_whole = "OOM" in reply and read_state() == before
            else:  # across shards, the client's node may have the memory for it
                is_whole = not any(isinstance(part, Error) for part in reply)
            halves += [] if is_whole else [(commands[0][:2], str(reply)[:200])]
        assert not halves


def test_a_large_transaction_that_changes_little_runs_once(large):
    cluster, keys = large
    prefix, far = keys[0][:-1], cluster.key_in(0)
    near = prefix + "near"
    idle = [("EXPIRE", key, 1000, "XX") for key in keys]
    with cluster.client() as client, cluster.client() as listener:
        listener.ask("SUBSCRIBE", "channel")
        for command in ("CLIENT", "SETNAME", "name"), ("ACL", "SETUSER", "added"), INDEX, ("SET", far, 1):
            assert transact(client, [command, *idle]) == [b"OK", *[0] * 30]
        assert transact(client, [*idle, ("INCR", near), ("INCR", far)]) == [*[0] * 30, 1, 2]
        reply = transact(client, [("FUNCTION", "LOAD", LIBRARY), ("FCALL", "expire", 1, near, prefix, 2), ("INCR", near),
                                  ("PUBLISH", "channel", "first")])
        assert reply[:3] == [b"library", None, 2] and client.ask("TTL", keys[1]) > 0
        assert listener.read()[2] == b"first"
        client.ask("PUBLISH", "channel", "second")
        assert listener.read()[2] == b"second"
        assert transact(client, [("DEL", *keys), ("MGET", *keys)]) == [30, [None] * 30]


@pytest.mark.one_topology(1, "across shards, the client's node runs such a script once, on lent values")
def test_killing_a_script_before_its_transaction_is_admitted_discards_the_transaction(large):
    cluster, _ = large
    node = cluster.running()
    node.ask("CONFIG", "SET", "command-max-steps", 10**12, "busy-reply-threshold", 10)
    with node.client() as client:
        client.pipeline([("MULTI",), ("INCR", "count"), ("ACL", "SETUSER", "added"), ("EVAL", "while true do end", 0)])
        client.send("EXEC")
        eventually("the script is killed", lambda: node.ask("SCRIPT", "KILL"))
        assert client.read().startswith("EXECABORT")
    node.restart()
    assert eventually("the node has replayed its log", lambda: node.ask("INCR", "count")) == 1
    assert node.ask("ACL", "USERS") == [b"default"]


@pytest.mark.parametrize("removal", ["redis.call('DEL', key)",
                                     pytest.param("redis.call('SET', key, 1)", marks=pytest.mark.long)])
def test_a_script_does_not_hold_the_cold_values_that_it_has_read_and_removed(large, removal):
    cluster, keys = large
    node = cluster.shards[-1][0]
    script = f"for _, key in ipairs(KEYS) do redis.call('GETRANGE', key, 0, 0) {removal} end while ARGV[1] do end"

    cluster.running().ask("CONFIG", "SET", "command-max-steps", 2_000_000)
    before = reset_peak_when_cold(node)
    assert "undone" in node.text("EVAL", script, 30, *keys, "endless")
    assert read_status(node, "VmHWM") - before < 15 * MB
    assert all(node.ask("GET", key) == b"v" * MB for key in keys)
    assert node.ask("EVAL", script, 30, *keys) is None
    assert all(node.ask("STRLEN", key) <= 1 for key in keys)


@pytest.mark.parametrize("copies", [False, True])
def test_a_transaction_does_not_hold_the_cold_values_that_it_has_copied_or_removed(new_cluster, copies):
    cluster = new_cluster(1, TIERED)
    node, tag = cluster.shards[-1][0], cluster.key_in(2)
    keys = [f"{{{tag}}}{i}" for i in range(400)]
    with node.client() as client:
        for key in keys:
            client.ask("HSET", key, "field", b"v" * 100_000)
        before = reset_peak_when_cold(node)
        commands = [command for key in keys for command in
                    [("HEXISTS", key, "field"), ("COPY", key, tag, "REPLACE") if copies else ("DEL", key)]]
        assert transact(client, commands) == [1] * 800
    assert read_status(node, "VmHWM") - before < 15 * MB


@pytest.mark.parametrize("limit", ["--command-max-growth=4mb", pytest.param(TIERED[0], marks=pytest.mark.long)])
def test_a_transaction_that_adds_too_much_changes_nothing(new_cluster, limit):
    cluster = new_cluster(1, ["--maxdata=1gb", "--request-timeout=30000", limit])
    source, far = cluster.key_in(2), cluster.key_in(0)
    near = f"{{{source}}}"
    copies = [("COPY", source, f"{near}{i}") for i in range(100)]
    script = ("EVAL", "for i = 1, 100 do redis.call('COPY', KEYS[1], KEYS[2] .. i) end", 2, source, near)
    with cluster.client() as client:
        client.ask("SET", source, b"v" * MB)
        for commands in (copies, [("INCR", far), *copies], [*copies, ("INCR", far)], [("INCR", near), script],
                         [("INCR", far), script], [("COPY", source, far), *copies],
                         [("CLIENT", "SETNAME", "changed"), *copies]):
            for watches in False, True:
                if watches:
                    client.ask("WATCH", source)
                reply = transact(client, commands)
                assert isinstance(reply, Error) and "OOM" in reply, (commands[0], watches)
                assert client.pipeline([("DBSIZE",), ("CLIENT", "GETNAME")]) == [1, None]
        assert transact(client, [("INCR", far), *copies[:2]]) == [1] * 3


@pytest.mark.long
def test_a_transaction_that_unpacks_many_sets_runs_whole_or_not_at_all(new_cluster):
    cluster = new_cluster(1, ["--maxmemory=30mb", "--maxdata=1gb", "--request-timeout=30000"])
    tag = cluster.key_in(1)
    keys = [f"{{{tag}}}{i}" for i in range(900)]
    with cluster.client() as client:
        client.ask("SADD", tag, *range(1000))
        for at in range(0, len(keys), 30):
            assert client.pipeline(("COPY", tag, key) for key in keys[at:at + 30]) == [1] * 30
        additions = [("SADD", key, "x" * 300) for key in keys]
        for first in ("INCR", cluster.key_in(0, "count")), ("INCR", cluster.key_in(2, "count")), ("SELECT", 0):
            reply = transact(client, [first, *additions])
            assert isinstance(reply, Error) and "OOM" in reply
            assert client.pipeline([("SCARD", keys[0]), ("DBSIZE",)]) == [1000, 901]
        assert transact(client, [("INCR", cluster.key_in(0, "count")), *(("SADD", key, 1000) for key in keys)]) == [1] * 901
        assert transact(client, additions[:100]) == [1] * 100


@pytest.mark.long
def test_concurrent_transactions_do_not_count_on_the_same_memory(large):
    cluster, keys = large
    far = cluster.key_in(0)

    def copy(number: int):
        with cluster.nodes[number % len(cluster.nodes)].client() as client:
            return transact(client, [("INCR", f"{{{far}}}{number}"),
                                     *(("COPY", keys[number], f"{keys[number]}.{i}") for i in range(30))])

    with ThreadPoolExecutor(9) as pool:
        assert all(isinstance(reply, Error) or reply == [1] * 31 for reply in pool.map(copy, range(9)))


@pytest.mark.long
@pytest.mark.parametrize("maxmemory", ["8mb", "100mb"])
def test_removed_cold_values_make_room_only_within_the_memory_of_the_node(new_cluster, maxmemory):
    cluster, (source, *_) = with_large_values(new_cluster, 1, f"--maxmemory={maxmemory}")
    keys = [f"{source}.{i}" for i in range(250)]
    with cluster.client() as client:
        for key in keys:
            eventually("the value is stored", lambda key=key: client.ask("SETRANGE", key, MB - 1, "x"))
        for commands in ([("COPY", source, key, "REPLACE") for key in keys],
                         [("DEL", *keys), *(("COPY", source, key) for key in keys)],
                         [("FLUSHALL",), *(("SETRANGE", key, MB - 1, "v") for key in keys)]):
            client.pipeline(("GETRANGE", key, 0, 0) for key in keys[150:])  # These values have to give way.
            reply = transact(client, commands)
            assert isinstance(reply, Error) and "OOM" in reply
            assert client.ask("GETRANGE", keys[0], -1, -1) == b"x"
        await_room(cluster.shards[-1][0], 130)  # The reads have left holes in the heaps.
        assert transact(client, [("COPY", source, key, "REPLACE") for key in keys[:130]]) == [1] * 130
        assert transact(client, [("DEL", *keys), ("COPY", source, keys[0])]) == [250, 1]


@pytest.mark.long
@pytest.mark.parametrize("maxmemory, size, required_mb",
                         [("8mb", MB, 160), ("100mb", 20_000, 120), ("8mb", 4_000_000, 130)])
def test_a_node_saves_the_largest_replacement_that_it_accepts(new_cluster, maxmemory, size, required_mb):
    cluster, (source, *_) = with_large_values(new_cluster, 1, f"--maxmemory={maxmemory}")
    node = cluster.shards[-1][0]
    keys = [f"{source}.{i}" for i in range(200 * MB // size)]
    with node.client() as client:
        eventually("the source is stored", lambda: client.ask("SET", source, b"v" * size))
        for key in keys:
            eventually("the value is stored", lambda key=key: client.ask("SETRANGE", key, size - 1, "x"))

        def replace(count: int) -> bool:
            return transact(client, [("COPY", source, key, "REPLACE") for key in keys[:count]]) == [1] * count

        await_room(node, required_mb)
        assert replace(required_mb * MB // size)
        node.ask("SAVE")
        assert any(replace(megabytes * MB // size) for megabytes in range(200, 0, -5))
        assert client.pipeline([("SAVE",), ("GETRANGE", keys[0], -1, -1)]) == [b"OK", b"v"]


def test_a_transaction_keeps_the_source_of_its_copies_in_memory(large):
    cluster, keys = large
    node = cluster.shards[-1][0]
    reset_peak_when_cold(node)
    before = figure(node, "cold_reads")
    with node.client() as client:
        assert transact(client, [("COPY", keys[0], f"{keys[0]}.{i}") for i in range(25)]) == [1] * 25
    assert figure(node, "cold_reads") - before <= 3
