"""test_cold_values.py -- real nodes that hold more data than memory (maxdata)."""

import contextlib
import json
import random
import re
import shutil
import sqlite3
from pathlib import Path

import pytest

from cold_data import (KEYS, MEMORY_BYTES, TIERED, VALUE_BYTES, await_cold, check, figure, fill, fill_disk, filled,
                       mount_small_disk, value_of)
from lib.cluster import PATIENT, PATIENT_TIMEOUT_MS, Error, Node, eventually, quorumctl, redis_server, wait_until
from lib.resp import Client


@pytest.fixture
def new_cluster(new_cluster, shards):  # pytest does not find the parameters of an overridden fixture
    """Writes wait while a node saves values to make room, which takes long on a busy machine."""
    return lambda nodes, options=(): new_cluster(nodes, [*PATIENT, *options])


def test_data_beyond_maxmemory_survives_a_dead_leader_a_restart_and_a_new_member(new_cluster):
    cluster = filled(new_cluster, [3, 1, 1], "--snapshot-trailing-bytes=1")
    leader = cluster.leader()
    leader.kill()
    eventually("a follower serves", lambda: not isinstance(cluster.running().client()("DBSIZE"), Error))
    check(cluster.running())
    leader.start()
    leader.wait_ready()
    await_cold([leader])
    check(leader)
    member, = cluster.start([cluster.prepare_member()])
    member.wait_for_log("installed the snapshot")
    await_cold([member])
    check(member)
    for node in cluster.nodes:
        assert figure(node, "cold_blocking_reads") == 0
    assert figure(member, "cold_reads") > 0 and figure(member, "cold_pauses") == 0


def test_commands_on_keys_alone_read_no_value(new_cluster):
    cluster = filled(new_cluster)
    with cluster.client() as client:
        for command in (["EXISTS"], ["TYPE"], ["TTL"], ["OBJECT", "ENCODING"], ["TOUCH"], ["STRLEN"],
                        ["OBJECT", "REFCOUNT"], ["MEMORY", "USAGE"]):
            assert len(set(client.pipeline((*command, f"key:{i}") for i in range(100, 1000)))) == 1
        assert len(client.ask("KEYS", "*")) == KEYS
        client.pipeline(("SET", f"key:{i}", "short") for i in range(1000))
        assert client.ask("DEL", *(f"key:{i}" for i in range(1000, 2000))) == 1000
        client.ask("SWAPDB", 0, 1)
        client.ask("SAVE")
        assert [figure(node, "cold_reads") for node in cluster.nodes] == [0] * len(cluster.nodes)
        client.ask("SELECT", 1)
        assert client.ask("MGET", "key:0", "key:1000", "key:2000") == [b"short", None, value_of(2000)]


def test_writes_to_cold_values_are_kept_by_every_node(new_cluster):
    cluster = filled(new_cluster, [3, 1, 1])
    with cluster.client() as client:
        assert set(client.pipeline(("EXPIRE", f"key:{i}", 10_000) for i in range(KEYS))) == {1}
        assert set(client.pipeline(("APPEND", f"key:{i}", "!") for i in range(100))) == {VALUE_BYTES + 1}
        assert set(client.pipeline(("RENAME", f"key:{i}", f"new:{i}") for i in range(100, 200))) == {b"OK"}
    await_cold(cluster.nodes)
    for node in cluster.shards[0]:
        node.restart()
        assert node.ask("MGET", "key:5", "new:150", "key:9000") == [value_of(5) + b"!", value_of(150), value_of(9000)]
        assert node.ask("TTL", "key:9000") > 9000


def format_of(path: Path) -> int:
    with contextlib.closing(sqlite3.connect(f"file:{path}?mode=ro&immutable=1", uri=True)) as db:
        return db.execute("SELECT format_version FROM identity").fetchone()[0]


@pytest.mark.one_topology(1, "only unsharded backups become differences")
def test_files_are_packed_once_there_is_maxdata_and_stay_so_in_a_restore(new_cluster, build, tmp_path):
    cluster = new_cluster(1)
    fill(cluster)
    node = cluster.running()
    node.ask("SAVE")
    formats = wait_until("no merge removes a listed file", lambda: set(map(format_of, node.data.glob("state.db*"))),
                         ignore=sqlite3.OperationalError)
    assert formats == {2}
    node.ask("CONFIG", "SET", "maxdata", "1gb", "maxmemory", MEMORY_BYTES)
    node.ask("SAVE")
    eventually("the files are merged", lambda: format_of(node.data / "state.db") == 4)
    for value in range(2):
        node.ask("SET", "other", value)
        assert cluster.control("backup", "--to", tmp_path / "series").returncode == 0
    backups = sorted((tmp_path / "series").glob("*.db"))
    assert list(map(format_of, backups)) == [3, 4]
    assert quorumctl(build, "restore", backups[0], tmp_path / "restored", "--id", "new").returncode == 0
    assert format_of(tmp_path / "restored/state.db") == 4
    check(node)


def test_maxdata_is_turned_on_and_off_in_a_running_cluster(new_cluster):
    cluster = new_cluster(1)
    fill(cluster)
    node = cluster.running()
    assert figure(node, "cold_keys") == 0
    node.ask("CONFIG", "SET", "maxdata", "1gb", "maxmemory", MEMORY_BYTES)
    await_cold(cluster.nodes)
    check(node)
    with node.client() as client:
        assert "does not fit into memory" in client("CONFIG", "SET", "maxdata", 0)
    node.ask("CONFIG", "SET", "maxmemory", 0)
    node.ask("CONFIG", "SET", "maxdata", 0)
    eventually("all values are back", lambda: all(figure(node, "cold_keys") == 0 for node in cluster.nodes))
    check(node)


@pytest.mark.one_topology(3, "the node that is asked has no data")
def test_maxdata_stays_while_another_shard_needs_it(new_cluster):
    cluster = new_cluster(1, TIERED)
    tag = cluster.key_in(2)
    cluster.client(2).pipeline(("SET", f"{{{tag}}}{i}", value_of(i)) for i in range(4000))
    eventually("shard 0 has heard of the data", lambda: cluster.running().shards()["shards"][2]["keys"] == 4000)
    assert "does not fit into memory" in cluster.running().text("CONFIG", "SET", "maxdata", 0)


def test_each_limit_refuses_writes_and_names_itself(new_cluster):
    cluster = new_cluster(1, [f"--maxmemory={MEMORY_BYTES}", "--maxdata=12mb"])
    tag = cluster.key_in(0)
    with cluster.client() as client:
        refusals = [reply for i in range(4000) if isinstance(reply := client("SET", f"{{{tag}}}{i}", value_of(i)), Error)]
        assert 800 < len(refusals) < 1000 and "reached maxdata" in refusals[0]
        assert "% of maxdata" in cluster.control("doctor").stdout
        client.ask("CONFIG", "SET", "maxdata", "1gb")
        refusal = wait_until("small values fill the memory", lambda: next(
            (reply for reply in client.pipeline(("SET", f"{{{tag}}}{random.random()}", "x" * 100) for _ in range(500))
             if isinstance(reply, Error)), None))
        assert "three quarters" in refusal
        assert client.ask("GET", f"{{{tag}}}0") == value_of(0)


def test_a_policy_evicts_at_maxdata(new_cluster):
    cluster = new_cluster(1, [f"--maxmemory={MEMORY_BYTES}", "--maxdata=10mb", "--maxmemory-policy=allkeys-lru"])
    fill(cluster)
    for node in cluster.nodes:
        eventually("the data is at maxdata", lambda: 9 << 20 < figure(node, "data_bytes") <= 10 << 20)
    assert cluster.running().ask("GET", f"key:{KEYS - 1}") in (None, value_of(KEYS - 1))


EVERY_KEY = """local count = 0
for i = 0, ARGV[1] - 1 do count = count + redis.call(ARGV[2], 'key:' .. i, unpack(ARGV, 3)) end
return count"""


def count_bits(keys: int) -> int:
    return sum(int.from_bytes(value_of(i), "big").bit_count() for i in range(keys))


def test_a_script_that_uses_every_key_ends_with_a_reply(new_cluster):
    cluster = filled(new_cluster)
    with cluster.client() as client:
        assert client.ask("EVAL", EVERY_KEY, 0, KEYS, "BITCOUNT") == count_bits(KEYS)
        assert client.ask("EVAL", EVERY_KEY, 0, KEYS, "EXPIRE", 1000) == KEYS
    await_cold(cluster.nodes)
    check(cluster.running())


@pytest.mark.one_topology(1, "across shards, a script waits for lent values without holding up any node")
def test_a_script_pays_for_undeclared_keys_and_is_undone_at_its_budget(new_cluster):
    cluster = filled(new_cluster)
    with cluster.client() as client:
        client.ask("CONFIG", "SET", "command-max-steps", 2_000_000)
        assert client.ask("EVAL", EVERY_KEY, 0, 1000, "BITCOUNT") == count_bits(1000)
        assert "command-max-steps" in client("EVAL", EVERY_KEY, 0, KEYS, "APPEND", "!")
    await_cold(cluster.nodes)
    check(cluster.running())


# With 500 values, a merge reads dozens of state files, and the pipeline outlasts request-timeout.
@pytest.mark.parametrize("count, timeout_ms", [
    (60, PATIENT_TIMEOUT_MS), pytest.param(500, 5000, marks=[pytest.mark.long, pytest.mark.timeout(900)])], ids=["60", "500"])
def test_a_command_whose_values_exceed_the_memory_is_refused_and_changes_nothing(new_cluster, count, timeout_ms):
    cluster = new_cluster(1, ["--maxdata=1gb", f"--request-timeout={timeout_ms}"])
    for node in cluster.nodes:
        node.wrapper = ["prlimit", f"--data={256 << 20}"]
        node.restart()
    keys = [f"{{{cluster.key_in(2)}}}{i}" for i in range(count)]
    with cluster.client() as client:
        for key in keys:
            client.ask("SET", key, b"v" * (1 << 20))
        append = "for _, key in ipairs(KEYS) do redis.call('APPEND', key, '!') end"
        assert "OOM with maxdata" in client("EVAL", append, len(keys), *keys)
        assert "OOM with maxdata" in client("BITOP", "OR", keys[0], *keys)
        assert set(client.pipeline(("APPEND", key, "!") for key in keys)) == {(1 << 20) + 1}


def test_a_small_node_keeps_its_memory_for_data_once_it_reads_cold_values(new_cluster):
    cluster = new_cluster(1, TIERED)
    for node in cluster.nodes:
        node.wrapper = ["prlimit", f"--data={160 << 20}"]
        node.restart()
    node = cluster.running()
    before = figure(node, "memory_safe_limit")
    with cluster.client() as client:
        for first in range(0, 10_000, 100):
            client.pipeline(("HSET", f"doc:{i}", "n", i, "text", value_of(i)[:3000]) for i in range(first, first + 100))
        client.ask("FT.CREATE", "docs", "PREFIX", 1, "doc:", "SCHEMA", "n", "NUMERIC")
        eventually("the index is built", lambda: client.ask("FT.SEARCH", "docs", "*", "LIMIT", 0, 0) == [10_000])
        assert figure(node, "memory_safe_limit") > before * 0.8
        with contextlib.suppress(OSError, EOFError):  # the node may close a client whose reply is too large
            client("FT.SEARCH", "docs", "*", "LIMIT", 0, 10_000)
    assert node.ask("DBSIZE") == 10_000


def test_slots_move_with_their_cold_values(new_cluster):
    cluster = filled(new_cluster)
    cluster.add_shard()
    assert cluster.control("rebalance").returncode == 0
    cluster.settle()
    assert figure(cluster.nodes[-1], "data_bytes") > KEYS * VALUE_BYTES // 5
    check(cluster.nodes[-1])
    assert [figure(node, "cold_blocking_reads") for node in cluster.nodes] == [0] * len(cluster.nodes)


def test_an_index_is_built_from_cold_documents_and_loads_them(new_cluster):
    cluster = new_cluster(1, TIERED)
    count = 8000
    with cluster.client() as client:
        for first in range(0, count, 200):
            client.pipeline(("JSON.SET", f"doc:{i}", "$", json.dumps({"n": i, "text": value_of(i).hex()[:5000]}))
                            for i in range(first, first + 200))
        await_cold(cluster.nodes)
        client.ask("FT.CREATE", "docs", "ON", "JSON", "PREFIX", 1, "doc:", "SCHEMA", "$.n", "AS", "n", "NUMERIC")
    for _ in range(2):
        with cluster.client() as client:
            query = ("FT.SEARCH", "docs", "*", "SORTBY", "n", "LIMIT", 100, 300)
            found = eventually("the index is built", lambda: client.ask(*query))
            assert found[0] == count
            assert [json.loads(fields[-1])["text"] for fields in found[2::2]] == [
                value_of(i).hex()[:5000] for i in range(100, 400)]
        assert [figure(node, "cold_blocking_reads") for node in cluster.nodes] == [0] * len(cluster.nodes)
        for node in cluster.nodes:
            node.restart()


def test_backups_exports_and_migrate_have_the_cold_values(new_cluster, tmp_path):
    cluster = filled(new_cluster)
    assert cluster.control("backup", tmp_path / "backup").returncode == 0
    assert cluster.control("verify", tmp_path / "backup").returncode == 0
    assert cluster.control("export", tmp_path / "dump.rdb").returncode == 0
    with redis_server("--dir", tmp_path) as port, Client(port) as redis:
        eventually("Redis has loaded the file", lambda: redis.ask("DBSIZE") == KEYS)
        assert redis.ask("GET", "key:77") == value_of(77)
        redis.ask("FLUSHALL")
        cluster.running().ask("MIGRATE", "127.0.0.1", port, "", 0, PATIENT_TIMEOUT_MS,
                              "KEYS", *(f"key:{i}" for i in range(50)))
        assert redis.ask("MGET", *(f"key:{i}" for i in range(50))) == [value_of(i) for i in range(50)]
    assert figure(cluster.running(), "cold_blocking_reads") == 0


@pytest.mark.one_topology(1, "a debugged script runs in a copy of one node")
def test_the_script_debugger_reads_cold_values(new_cluster):
    cluster = filled(new_cluster)
    with cluster.client() as client:
        client.ask("SCRIPT", "DEBUG", "YES")
        client.ask("EVAL", EVERY_KEY, 0, 100, "BITCOUNT")
        client.send("continue")
        # The node's merges replace the files that the debugger is reading.
        with cluster.client() as writer:
            for _ in range(50):
                writer.ask("INCR", "counter")
                writer.ask("SAVE")
        client.read()
        assert client.read() == count_bits(100)


def damage_a_row(node: Node) -> int:
    """Flips bits of one saved value, and returns the number of its key."""
    for path in node.data.glob("state.db*"):
        with sqlite3.connect(f"file:{path}?mode=ro&immutable=1", uri=True) as db:
            keys = db.execute("SELECT key FROM rows WHERE slot < 16 ORDER BY modified LIMIT 1").fetchall()
        if keys:
            number = int(keys[0][0].removeprefix(b"key:"))
            content = path.read_bytes()
            with path.open("r+b") as file:
                for piece in (value_of(number)[:64], value_of(number)[-64:]):  # one of them may span two pages
                    for found in re.finditer(re.escape(piece), content):  # a page may have stale copies
                        file.seek(found.start())
                        file.write(bytes([piece[0] ^ 1]))
            return number
    raise AssertionError("the node has saved no key")


@pytest.mark.parametrize("finder", ["read", "scrub"])
def test_a_damaged_row_stops_the_node_which_repairs_itself(new_cluster, finder):
    cluster = filled(new_cluster, [3, 1, 1])
    node = next(node for node in cluster.shards[0] if node is not cluster.leader())
    node.ask("SAVE")
    node.restart("--debug-value-memory=1")
    eventually("all values are cold", lambda: figure(node, "hot_value_memory") == 0)
    node.ask("CONFIG", "SET", "scrub-interval", 1 if finder == "scrub" else 0)

    def has_stopped() -> bool:  # a merge that is under way may replace the damaged file
        number = damage_a_row(node)
        if finder == "read":
            assert node.ask("GET", f"key:{number}") == value_of(number)
        return not node.is_running()
    wait_until("the node stops", lambda: not node.is_running() or has_stopped(),
               ignore=(OSError, EOFError, sqlite3.Error))
    assert "does not match its checksum" in node.log()
    node.start()
    node.wait_ready()
    check(node)


def test_a_hung_read_delays_only_its_client_and_costs_the_leadership(new_cluster, build, tmp_path):
    cluster = filled(new_cluster, [3, 1, 1])
    tag = cluster.key_in(0)
    cluster.client().ask("MSET", tag, "hot", f"{{{tag}}}cold", value_of(0))
    for node in cluster.shards[0]:
        node.environment = {"LD_PRELOAD": f"{build}/disk_faults_preload.so", "DISK_FAULTS": f"{tmp_path}/"}
        node.restart("--debug-value-memory=1")
        eventually("all values are cold", lambda node=node: figure(node, "hot_value_memory") == 0)
    leader = cluster.leader()
    (fault := tmp_path / str(leader.pid)).write_text("READS HANG")
    with leader.client() as waiting:
        waiting.send("GET", f"{{{tag}}}cold")
        assert leader.ask("APPEND", tag, "!") == 4 and leader.ask("GET", tag) == b"hot!"
        leader.ask("CONFIG", "SET", "slow-disk-ms", 1000)
        eventually("another node leads", lambda: cluster.leader() is not leader)
        fault.unlink()
        reply = waiting.read()
    assert reply == value_of(0) or isinstance(reply, Error)
    assert eventually("the node reads again", lambda: leader.ask("GET", f"{{{tag}}}cold")) == value_of(0)


def test_a_full_disk_refuses_writes_and_loses_nothing(new_cluster):
    cluster = new_cluster(1, [*TIERED, "--disk-reserve=4mb"])
    node, tag = cluster.running(2), cluster.key_in(2)
    disk = mount_small_disk(node)
    keys = [f"{{{tag}}}{i}" for i in range(4000)]
    values = [value_of(i) for i in range(len(keys))]
    with cluster.client() as client:
        assert {client("SET", *pair) for pair in zip(keys, values)} == {b"OK"}
        await_cold([node])
        fill_disk(disk, 32 << 20)
        wait_until("writes are refused", lambda: client.text("SET", tag, "x").startswith("DISKFULL"))
        assert client.text("APPEND", keys[0], "lost").startswith("DISKFULL")
        assert client.pipeline(("GET", key) for key in keys) == values
        (disk / "filler").unlink()
        eventually("writes resume", lambda: client.ask("APPEND", f"{{{tag}}}0", "!"))
        assert client.ask("GET", f"{{{tag}}}0") == value_of(0) + b"!"


def test_an_import_counts_only_pinned_memory_and_respects_maxdata(new_cluster, tmp_path):
    with redis_server("--dir", tmp_path) as port, Client(port) as redis:
        redis.pipeline(("SET", f"key:{i}", value_of(i)) for i in range(KEYS))
        redis.ask("SAVE")
    cluster = new_cluster(1, [f"--maxmemory={MEMORY_BYTES}", "--maxdata=10mb"])
    refused = cluster.control("import", tmp_path / "dump.rdb")
    assert refused.returncode != 0 and "raise maxdata" in refused.stdout + refused.stderr
    cluster.running().ask("CONFIG", "SET", "maxdata", "1gb")
    eventually("all shards have the option", lambda: all(figure(node, "maxdata") == 1 << 30 for node in cluster.nodes))
    done = cluster.control("import", tmp_path / "dump.rdb")
    assert done.returncode == 0, done.stdout + done.stderr
    await_cold(cluster.nodes)
    check(cluster.running())


def test_an_import_does_not_count_replaced_cold_values_as_freed_memory(new_cluster, tmp_path):
    """The file replaces every cold value with a small one, and adds more small keys than fit."""
    cluster = filled(new_cluster)
    limit = MEMORY_BYTES * 3 // 4 * len(cluster.shards)
    with cluster.client() as client:
        client.pipeline(("SET", f"own:{i}", "x" * 150) for i in range(limit // 2 // 200))
    with redis_server("--dir", tmp_path) as port, Client(port) as redis:
        redis.pipeline(("SET", f"key:{i}", "small") for i in range(KEYS))
        redis.pipeline(("SET", f"new:{i}", "x" * 150) for i in range(limit * 3 // 5 // 200))
        redis.ask("SAVE")
    refused = cluster.control("import", tmp_path / "dump.rdb")
    assert "the data will not fit" in refused.stderr, refused.stdout + refused.stderr


@pytest.mark.one_topology(3, "it replaces a shard")
def test_a_lost_shard_is_replaced_from_a_backup_that_exceeds_memory(new_cluster, tmp_path):
    cluster = filled(new_cluster)
    assert cluster.control("backup", tmp_path / "backup").returncode == 0
    cluster.running(1).kill()
    new, = cluster.prepare(1)
    new.start()
    eventually("the new node leads", lambda: new.info("raft")["raft_leader_id"])
    done = cluster.control("shard", "replace", 1, "--yes", "--with", f"127.0.0.1:{new.port}", "--from", tmp_path / "backup")
    assert done.returncode == 0 and "without its cold values" in done.stdout, done.stdout + done.stderr
    await_cold([new])
    check(cluster.running())


def test_operators_see_hot_and_cold_data(new_cluster):
    cluster = filled(new_cluster)
    node = cluster.running()
    check(node)
    metrics = node.open("/metrics").read().decode()
    assert f"quorum_cold_reads_total {figure(node, 'cold_reads')}\n" in metrics
    assert f"quorum_cold_read_duration_seconds_count {figure(node, 'cold_reads')}\n" in metrics
    assert "maxmemory" not in cluster.control("doctor").stdout
    disk_bytes = shutil.disk_usage(node.data).total
    node.ask("CONFIG", "SET", "maxdata", disk_bytes // 4)
    assert "less than five times maxdata" in cluster.control("doctor").stdout
