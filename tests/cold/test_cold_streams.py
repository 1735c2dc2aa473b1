"""test_cold_streams.py -- the old entries of a stream leave memory, and everything still works."""

import random
import time
from concurrent.futures import ThreadPoolExecutor
from functools import cache

import pytest

from archives import Archive
from cold_data import MEMORY_BYTES, TIERED, figure
from lib.cluster import PATIENT, Cluster, Error, Node, eventually, redis_server, slot_of
from lib.resp import Client

ENTRIES = 160_000  # ten times the memory
STEP = 1000
NOISE = random.Random(0).randbytes(1 << 16)
ENDLESS = " while true do end"


@pytest.fixture
def new_cluster(new_cluster, shards):  # pytest does not find the parameters of an overridden fixture
    return lambda nodes, options=(): new_cluster(nodes, [*PATIENT, *TIERED, *options])


@cache
def entry(number: int) -> list:
    return [b"%d-1" % number, [b"event", NOISE[number % 60_000:][:500]]]


def entries(first: int, end: int) -> list:
    return [entry(number) for number in range(first, end)]


def add(client: Client, first: int, end: int, *options: object, key: str = "events") -> None:
    for at in range(first, end, STEP):
        batch = entries(at, min(at + STEP, end))
        assert client.pipeline(("XADD", key, *options, name, *pair) for name, pair in batch) == [name for name, _ in batch]


def home(cluster: Cluster) -> Node:
    return max(cluster.nodes, key=lambda node: figure(node, "data_bytes"))


def await_cold(node: Node) -> None:
    node.ask("SAVE")
    eventually("old entries have left memory",
               lambda: figure(node, "cold_stream_nodes") > 0 and figure(node, "used_memory") <= MEMORY_BYTES)


def filled(cluster: Cluster, count: int = ENTRIES) -> Node:
    with cluster.client() as client:
        add(client, 0, count)
    await_cold(node := home(cluster))
    return node


def check(client: Client, first: int = 0, end: int = ENTRIES) -> None:
    assert client.ask("XLEN", "events") == end - first
    for at in range(first, end, STEP):
        assert client.ask("XRANGE", "events", at, "+", "COUNT", STEP) == entries(at, min(at + STEP, end))


def count_loads(node: Node, *command: object) -> int:
    before = figure(node, "cold_reads")
    node.cluster.running().ask(*command)
    return figure(node, "cold_reads") - before


@pytest.mark.long
def test_a_stream_of_ten_times_the_memory_survives_a_restart_a_transfer_and_a_slot_move(new_cluster):
    cluster = new_cluster(1, ["--snapshot-trailing-bytes=1"])
    node = filled(cluster)
    assert figure(node, "cold_bytes") > 9 * MEMORY_BYTES
    node.ask("XGROUP", "CREATE", "events", "g", 0)
    node.ask("XREADGROUP", "GROUP", "g", "c", "COUNT", 100, "STREAMS", "events", ">")
    node.restart()
    await_cold(node)
    member, = cluster.start([cluster.prepare_member(node.shard)])
    member.wait_for_log("installed the snapshot")
    await_cold(member)
    with member.client() as client:
        check(client)
        new, = cluster.add_shard()
        cluster.move(slot_of("events"), new.shard)
        await_cold(new)
        check(client)
        assert client.ask("XREADGROUP", "GROUP", "g", "c", "STREAMS", "events", 0) == [[b"events", entries(0, 100)]]
    assert [figure(node, "cold_blocking_reads") for node in cluster.nodes] == [0] * len(cluster.nodes)


@pytest.mark.long
def test_backups_the_archive_and_an_export_have_the_whole_stream(new_cluster, build, tmp_path):
    cluster = new_cluster(1)
    filled(cluster, ENTRIES // 2)
    with Archive(build, tmp_path) as archive, cluster.client() as client:
        archive.follow(cluster).wait_for_set()
        add(client, ENTRIES // 2, ENTRIES)
        client.ask("XTRIM", "events", "MINID", 1003)
        client.ask("XGROUP", "CREATE", "events", "g", 0)
        client.ask("XREADGROUP", "GROUP", "g", "c", "COUNT", 50, "STREAMS", "events", ">")
        client.ask("PEXPIRE", "events", 3_600_000)
        client.ask("SET", "large", NOISE * 16)
        client.ask("RPUSH", "list", *range(5000))
        archive.catch_up(cluster)
        for command in ("backup", tmp_path / "backup"), ("export", tmp_path / "dump.rdb"):
            done = cluster.control(*command)
            assert done.returncode == 0, done.stderr

        def check_copy(client: Client) -> None:
            check(client, 1003)
            assert client.ask("XPENDING", "events", "g")[:3] == [50, b"1003-1", b"1052-1"]
            assert client.ask("TTL", "events") > 0 and client.ask("GET", "large") == NOISE * 16
            assert client.ask("LRANGE", "list", 4999, -1) == [b"4999"]

        with redis_server("--dir", tmp_path) as port, Client(port) as redis:
            eventually("Redis has loaded the file", lambda: redis.ask("DBSIZE"))
            check_copy(redis)
        for source in archive.location, tmp_path / "backup", None:
            with Cluster(build, 0, options=[*PATIENT, *TIERED]) as other:
                node, = other.prepare()
                if source is not None:
                    archive.run("restore", source, node.data, "--id", node.name, "--raft", f"127.0.0.1:{node.raft}",
                                "--http", f"127.0.0.1:{node.http}", "--redis", f"127.0.0.1:{node.port}")
                other.start([node])
                if source is None:
                    done = other.control("import", tmp_path / "dump.rdb")
                    assert done.returncode == 0, done.stdout + done.stderr
                assert figure(node, "cold_bytes") > 6 * MEMORY_BYTES
                with node.client() as restored:
                    check_copy(restored)


def test_commands_load_only_the_entries_that_they_need(new_cluster):
    node = filled(new_cluster(1))
    for command in [("XADD", "events", f"{ENTRIES}-1", "a", "b"), ("XLEN", "events"), ("MEMORY", "USAGE", "events"),
                    ("XGROUP", "CREATE", "events", "g", ENTRIES - 1), ("XINFO", "GROUPS", "events"),
                    ("XREADGROUP", "GROUP", "g", "c", "STREAMS", "events", ">"), ("XACK", "events", "g", "5-1", f"{ENTRIES}-1"),
                    ("XREAD", "STREAMS", "events", ENTRIES - 1), ("XREVRANGE", "events", "+", "-", "COUNT", 2),
                    ("XTRIM", "events", "MINID", "~", 20_000, "LIMIT", 0), ("RENAME", "events", "{events}2"),
                    ("RENAME", "{events}2", "events"), ("EXPIRE", "events", 1000)]:
        assert count_loads(node, *command) == 0, command
    assert node.ask("MEMORY", "USAGE", "events") > 8 * MEMORY_BYTES
    assert count_loads(node, "XRANGE", "events", 50_000, 50_000) == 1
    assert 10 <= count_loads(node, "XRANGE", "events", 60_000, "+", "COUNT", 80) <= 13  # A node has seven or eight entries.
    assert 10 <= count_loads(node, "XREVRANGE", "events", 70_000, "-", "COUNT", 80) <= 13
    assert count_loads(node, "XTRIM", "events", "MAXLEN", 60_003) <= 20
    assert count_loads(node, "EVAL", "return redis.call('XTRIM', KEYS[1], 'MINID', 120003)", 1, "events") <= 40
    assert count_loads(node, "DEL", "events") <= 20  # The trim may still be reading ahead.
    eventually("nothing is left", lambda: figure(node, "cold_bytes") + figure(node, "hot_value_memory") == 0)
    assert figure(node, "cold_blocking_reads") == 0


def test_a_replay_leaves_the_hot_values_in_memory(new_cluster):
    node = filled(new_cluster(1))
    keys = [f"{{events}}{i}" for i in range(1000)]
    with node.cluster.client() as client:
        client.pipeline(("SET", key, NOISE[:2000]) for key in keys)
        await_cold(node)
        client.ask("XGROUP", "CREATE", "events", "g", 0)
        check(client)
        for at in range(0, ENTRIES, 500):
            assert client.ask("XREADGROUP", "GROUP", "g", "c", "COUNT", 500, "NOACK", "STREAMS", "events", ">") == \
                [[b"events", entries(at, at + 500)]]
        assert figure(node, "cold_keys") == 0
        assert figure(node, "cold_reads") < 2.2 * figure(node, "cold_stream_nodes")


def test_groups_claim_and_delete_cold_entries(new_cluster):
    cluster = new_cluster(3)
    filled(cluster, 40_000)
    with cluster.client() as client:
        client.ask("XGROUP", "CREATE", "events", "g", 0)
        client.ask("XREADGROUP", "GROUP", "g", "a", "COUNT", 5000, "STREAMS", "events", ">")
        assert client.ask("XDEL", "events", "10-1", "4000-1", "30000-1") == 3
        assert client.ask("XCLAIM", "events", "g", "b", 0, "4000-1", "4500-1") == [entry(4500)]
        assert client.ask("XAUTOCLAIM", "events", "g", "b", 0, 0, "COUNT", 12) == \
            [b"12-1", [*entries(0, 10), entry(11)], [b"10-1"]]
        client.ask("XACK", "events", "g", *(name for name, _ in entries(0, 3000)))
        assert client.ask("XTRIM", "events", "MAXLEN", 0, "ACKED") == 2999
        add(client, 40_000, 50_000, "MAXLEN", 36_998)
        assert client.ask("XRANGE", "events", "-", "+", "COUNT", 1) == [entry(13_001)]
    for node in cluster.nodes:
        node.kill()
    cluster.start(cluster.nodes)
    assert cluster.running().ask("XRANGE", "events", 29_999, 30_001) == [entry(29_999), entry(30_001)]
    assert cluster.running().ask("XLEN", "events") == 36_998


def test_an_undone_script_leaves_the_stream_as_it_was(new_cluster):
    cluster = new_cluster(1)
    node = filled(cluster)
    with cluster.client() as client:
        client.ask("CONFIG", "SET", "command-max-steps", 20_000_000)
        for script in ("redis.call('XTRIM', KEYS[1], 'MAXLEN', 0) redis.call('XADD', KEYS[1], '*', 'a', 'b')",
                       "redis.call('XDEL', KEYS[1], '500-1', '90000-1') redis.call('DEL', KEYS[1])",
                       "for i = 1, 50 do redis.call('XTRIM', KEYS[1], 'MINID', i * 1001) end"):
            assert "command-max-steps" in client.text("EVAL", script + ENDLESS, 1, "events")
        assert figure(node, "cold_reads") < 2000
        await_cold(node)
        check(client)
    node.restart()
    with node.client() as client:
        check(client)


def test_a_script_reads_cold_entries_while_its_undo_log_outgrows_the_stream(new_cluster):
    cluster = new_cluster(1, ["--debug-value-memory=1", "--command-max-steps=20000000"])
    script = "redis.call('XREADGROUP', 'GROUP', 'g', 'c', 'NOACK', 'STREAMS', KEYS[1], '>') redis.call('XGROUP', 'SETID', KEYS[1], 'g', 0) " \
             "return redis.call('XREADGROUP', 'GROUP', 'g', 'c', 'NOACK', 'STREAMS', KEYS[1], '>')[1][2]"
    small = [[b"%d-1" % i, [b"n", b"%d" % i]] for i in range(5000)]
    with cluster.client() as client:
        client.pipeline([*(("XADD", "events", name, *pair) for name, pair in small), ("XGROUP", "CREATE", "events", "g", 0)])
        await_cold(home(cluster))
        assert "command-max-steps" in client.text("EVAL", "local _ = (function() " + script + " end)()" + ENDLESS, 1, "events")
        await_cold(home(cluster))
        assert client.ask("EVAL", script, 1, "events") == small


def test_a_range_that_exceeds_the_cache_does_not_block_the_node(new_cluster):
    node = filled(new_cluster(1), 40_000)
    with node.client() as client:
        client.ask("READONLY")
        assert client.ask("XREVRANGE", "events", "+", "-", "COUNT", 30_000) == entries(10_000, 40_000)[::-1]
    assert figure(node, "cold_reads") > 0 and figure(node, "cold_blocking_reads") == 0


def test_what_cannot_fit_into_memory_is_refused_and_changes_nothing(new_cluster):
    cluster = new_cluster(1)
    node = filled(cluster)
    node.wrapper = ["prlimit", f"--data={192 << 20}"]
    node.restart()
    scattered = [f"{i}-1" for i in range(0, ENTRIES, 10)]
    with cluster.client() as client:
        eventually("the group exists", lambda: client.ask("XGROUP", "CREATE", "events", "g", 0))
        for command in [("DUMP", "events"), ("COPY", "events", "{events}2"), ("DEBUG", "OBJECT", "events"), ("DEBUG", "RELOAD"),
                        ("MIGRATE", "127.0.0.1", node.port, "events", 1, 1000),
                        ("XRANGE", "events", "-", "+"),
                        ("XREAD", "STREAMS", "events", 0), ("XINFO", "STREAM", "events", "FULL", "COUNT", 0),
                        ("XREADGROUP", "GROUP", "g", "c", "NOACK", "STREAMS", "events", ">"), ("XDEL", "events", *scattered),
                        ("EVAL", "return #redis.call('XRANGE', KEYS[1], '-', '+')", 1, "events")]:
            assert client.text(*command).startswith("OOM"), command[:5]
        reply = client.pipeline([("MULTI",), ("XADD", "events", "*", "a", "b"), ("XDEL", "events", *scattered), ("EXEC",)])[-1]
        assert isinstance(reply, Error) and "OOM with maxdata" in str(reply)
        assert figure(node, "cold_reads") < ENTRIES / 16
        assert client.ask("XRANGE", "events", 0, "+", "COUNT", 10_000) == entries(0, 10_000)
        check(client)


def test_debug_reload_keeps_cold_entries_and_values(new_cluster):
    cluster = new_cluster(1)
    with cluster.client() as client:
        client.pipeline(("SET", i, NOISE) for i in range(400))
        node = filled(cluster, 20_000)
        assert client.ask("DEBUG", "RELOAD") == b"OK"
        assert figure(node, "cold_stream_nodes") > 0 and client.pipeline(("GET", i) for i in range(400)) == [NOISE] * 400
        check(client, 0, 20_000)


@pytest.mark.parametrize("command", [("XREADGROUP", "GROUP", "g", "c", "COUNT", 100, "NOACK", "STREAMS", "events", ">"),
                                     ("XADD", "events", "MAXLEN", 40_000, "*", "a", "b")], ids=lambda command: command[0])
def test_writes_that_continue_each_other_wait_for_a_slow_disk_before_they_are_applied(new_cluster, build, tmp_path, command):
    node = filled(new_cluster(1, ["--slow-disk-ms=0"]), 40_000)
    node.ask("XGROUP", "CREATE", "events", "g", 0)
    node.environment = {"LD_PRELOAD": f"{build}/disk_faults_preload.so", "DISK_FAULTS": f"{tmp_path}/"}
    node.restart("--maxmemory=32mb", "--debug-value-memory=4000000")
    eventually("the node serves", lambda: node.ask("XLEN", "events"))
    (tmp_path / str(node.pid)).write_text("READS 2")

    def work(_: int) -> list:
        with node.client() as client:
            return [client.ask(*command) for _ in range(8)] + client.pipeline([("MULTI",), command, command, ("EXEC",)])[-1]

    with ThreadPoolExecutor(10) as pool:
        assert all(all(replies) for replies in pool.map(work, range(10)))
    assert figure(node, "cold_reads") > 10 and figure(node, "cold_pauses") == 0


@pytest.mark.one_topology(1, "each node decides alone")
def test_the_entries_return_to_memory_without_maxdata(new_cluster):
    node = filled(new_cluster(1), 40_000)
    node.ask("CONFIG", "SET", "maxmemory", "100mb")
    node.ask("CONFIG", "SET", "maxdata", 0)
    eventually("all entries are back", lambda: figure(node, "cold_stream_nodes") == 0)
    with node.client() as client:
        check(client, 0, 40_000)


@pytest.mark.parametrize("commands", [
    [("XRANGE", "{t}events", 100, 200)], [("XREADGROUP", "GROUP", "g", "c", "COUNT", 9, "STREAMS", "{t}events", ">")],
    [("MULTI",), ("GET", "{t}1"), ("XRANGE", "{t}events", 100, 200), ("EXEC",)], [("EXPIRE", f"{{t}}{i}", 100) for i in range(9)],
    [("SORT_RO", "{t}ids", "BY", "{t}*", "ALPHA", "LIMIT", 0, 2, "GET", "{t}*")]], ids=lambda commands: commands[0][0])
def test_a_command_that_waits_for_the_disk_delays_no_other_client_of_its_node(new_cluster, build, tmp_path, commands):
    cluster = new_cluster(1, ["--slow-disk-ms=0", "--request-timeout=20000"])
    with cluster.client() as client:
        add(client, 0, 1000, key="{t}events")
        client.pipeline([*(("SET", f"{{t}}{i}", NOISE) for i in range(9)), ("XGROUP", "CREATE", "{t}events", "g", 0)])
    node = home(cluster)
    node.environment = {"LD_PRELOAD": f"{build}/disk_faults_preload.so", "DISK_FAULTS": f"{tmp_path}/"}
    node.restart("--debug-value-memory=1")
    eventually("all values are cold", lambda: figure(node, "hot_value_memory") == 0 and figure(node, "cold_keys") == 9)
    node.ask("CONFIG", "SET", "debug-value-memory", 0)
    eventually("the list is stored", lambda: node.ask("RPUSH", "{t}ids", *range(9)))
    (fault := tmp_path / str(node.pid)).write_text("READS HANG")
    with node.client() as waiting:
        for command in commands:
            waiting.send(*command)
        time.sleep(0.2)  # If the commands have not arrived by then, the test only checks less.
        assert node.ask("INCR", "{t}hot") == 1 and node.ask("XADD", "{t}events", "*", "a", "b") and node.ask("GET", "{t}hot")
        fault.unlink()
        assert not [reply for reply in (waiting.read() for _ in commands) if isinstance(reply, Error)]
    assert figure(node, "cold_reads") > 0 and figure(node, "cold_pauses") == 0
