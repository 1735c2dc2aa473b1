"""test_cold_series.py -- the old chunks of a time series leave memory, and everything still works."""

import random
import time
from functools import cache

import pytest

from archives import Archive
from cold_data import figure, fill_disk, mount_small_disk
from lib.cluster import PATIENT, Cluster, Error, Node, eventually, slot_of
from lib.resp import Client

MEMORY_BYTES = 3 << 20
TIERED = [*PATIENT, f"--maxmemory={MEMORY_BYTES}", "--maxdata=1gb"]
ALL_COLD = ["--debug-value-memory=1"]
AHEAD_BYTES = 64 << 10  # Unused read-ahead may stay in the cache for some seconds.
MANY = 2_300_000  # samples, which take ten times the memory
FEW = 20_000
STEP = 1000
GAP = 1 << 36
KEY = "{t}series"
NOISE = [random.Random(i).getrandbits(40) for i in range(4099)]
ENDLESS = " while true do end"


@pytest.fixture
def new_cluster(new_cluster, shards):  # pytest does not find the parameters of an overridden fixture
    return lambda nodes, options=(): new_cluster(nodes, [*TIERED, *options])


def at(number: int) -> int:
    """Irregular times and values take about 14 bytes a sample, so a chunk has about 280."""
    return number * GAP + (NOISE[number * 7 % len(NOISE)] >> 5)


def samples(first: int, end: int) -> list:
    return [(at(number), NOISE[number % len(NOISE)]) for number in range(first, end)]


@cache
def total(first: int, end: int) -> int:
    return sum(NOISE[number % len(NOISE)] for number in range(first, end))


def parsed(rows: list) -> list:
    return [(when, int(float(value))) for when, value in rows]


def add(client: Client, first: int, end: int, key: str = KEY) -> None:
    client.text("TS.CREATE", key, "DUPLICATE_POLICY", "LAST")
    for start in range(first, end, STEP):
        batch = samples(start, min(start + STEP, end))
        assert client.ask("TS.MADD", *(word for sample in batch for word in (key, *sample))) == [when for when, _ in batch]


def home(cluster: Cluster) -> Node:
    return max(cluster.nodes, key=lambda node: figure(node, "data_bytes"))


def await_cold(node: Node, hot_bytes: int = 0) -> None:
    node.ask("SAVE")
    eventually("old chunks have left memory",
               lambda: figure(node, "cold_stream_nodes") > 0 and figure(node, "hot_value_memory") <= hot_bytes)


def filled(cluster: Cluster, count: int = FEW) -> Node:
    with cluster.client() as client:
        add(client, 0, count)
    await_cold(node := home(cluster), 0 if count == FEW else MEMORY_BYTES)
    return node


def check(client: Client, first: int = 0, end: int = FEW, key: str = KEY) -> None:
    """Both numbers are multiples of STEP."""
    assert parsed(client.ask("TS.RANGE", key, "-", "+", "AGGREGATION", "sum", STEP * GAP)) == \
        [(start * GAP, total(start, start + STEP)) for start in range(first, end, STEP)]
    assert parsed(client.ask("TS.REVRANGE", key, "-", at(first + STEP - 1))) == samples(first, first + STEP)[::-1]


def count_loads(node: Node, *command: object) -> int:
    before = figure(node, "cold_reads")
    node.cluster.running().ask(*command)
    return figure(node, "cold_reads") - before


@pytest.mark.parametrize("count", [FEW, pytest.param(MANY, marks=pytest.mark.long)])
def test_a_series_survives_a_restart_a_transfer_and_a_slot_move(new_cluster, count):
    cluster = new_cluster(1, ["--snapshot-trailing-bytes=1", *(ALL_COLD if count == FEW else [])])
    node = filled(cluster, count)
    hot_bytes = 0 if count == FEW else MEMORY_BYTES
    assert count == FEW or figure(node, "cold_bytes") > 9 * MEMORY_BYTES
    assert node.ask("TS.DEL", KEY, 0, at(2 * STEP) - 1) == 2 * STEP  # This leaves unused block numbers.
    digest = node.ask("DEBUG", "DIGEST-VALUE", KEY)
    node.ask("SAVE")
    node.restart()
    assert figure(node, "hot_value_memory") <= MEMORY_BYTES
    await_cold(node, hot_bytes)
    member, = cluster.start([cluster.prepare_member(node.shard)])
    member.wait_for_log("installed the snapshot")
    await_cold(member, hot_bytes)
    with member.client() as client:
        check(client, 2 * STEP, count)
        new, = cluster.add_shard()
        cluster.move(slot_of(KEY), new.shard)
        await_cold(new, hot_bytes)
        check(client, 2 * STEP, count)
    assert [figure(node, "cold_blocking_reads") for node in cluster.nodes] == [0] * len(cluster.nodes)
    assert new.ask("DEBUG", "DIGEST-VALUE", KEY) == digest


@pytest.mark.parametrize("count", [FEW, pytest.param(MANY, marks=pytest.mark.long)])
def test_backups_and_the_archive_have_the_whole_series(new_cluster, build, tmp_path, count):
    options = ALL_COLD if count == FEW else []
    cluster = new_cluster(1, options)
    filled(cluster, count)
    with Archive(build, tmp_path) as archive, cluster.client() as client:
        archive.follow(cluster).wait_for_set()
        client.ask("TS.DEL", KEY, 0, at(STEP) - 1)
        add(client, count, count + STEP)
        archive.catch_up(cluster)
        done = cluster.control("backup", tmp_path / "backup")
        assert done.returncode == 0, done.stderr
        for source in archive.location, tmp_path / "backup":
            with Cluster(build, 0, options=[*TIERED, *options]) as other:
                node, = other.prepare()
                archive.run("restore", source, node.data, "--id", node.name, "--raft", f"127.0.0.1:{node.raft}",
                            "--http", f"127.0.0.1:{node.http}", "--redis", f"127.0.0.1:{node.port}")
                other.start([node])
                await_cold(node, MEMORY_BYTES)
                with node.client() as restored:
                    check(restored, STEP, count + STEP)


@pytest.mark.parametrize("count", [FEW, pytest.param(MANY, marks=pytest.mark.long)])
def test_an_export_and_an_import_have_the_whole_series(new_cluster, build, tmp_path, count):
    options = ALL_COLD if count == FEW else []
    cluster = new_cluster(1, options)
    filled(cluster, count)
    done = cluster.control("export", tmp_path / "dump.rdb")
    assert done.returncode == 0, done.stderr
    with Cluster(build, 0, options=[*TIERED, *options]) as other:
        node, = other.start(other.prepare())
        done = other.control("import", tmp_path / "dump.rdb")
        assert done.returncode == 0, done.stdout + done.stderr
        await_cold(node, MEMORY_BYTES)
        with node.client() as client:
            check(client, 0, count)


def test_copies_of_a_cold_series_are_whole(new_cluster):
    cluster = new_cluster(1, ALL_COLD)
    node = filled(cluster)
    far = cluster.key_in(2, "far")
    with cluster.client() as client:
        for copy in "{t}copy", far:
            assert client.ask("COPY", KEY, copy) == 1
            check(client, key=copy)
        assert client.ask("EVAL", "redis.call('TS.ADD', KEYS[1], ARGV[1], 1) redis.call('DEL', KEYS[2]) "
                          "return redis.call('TS.DEL', KEYS[1], ARGV[1], ARGV[1])", 2, KEY, far, at(5000) + 1) == 1
        await_cold(node)
        check(client)


def test_dump_and_debug_reload_keep_cold_chunks(new_cluster):
    cluster = new_cluster(1, ALL_COLD)
    filled(cluster)
    with cluster.client() as client:
        client.ask("RESTORE", "restored", 0, client.ask("DUMP", KEY))
        check(client, key="restored")
        assert client.ask("DEBUG", "RELOAD") == b"OK"
        check(client)


def test_commands_load_only_the_chunks_that_they_need(new_cluster):
    node = filled(new_cluster(1, ALL_COLD))
    node.ask("CONFIG", "SET", "debug-value-memory", 0)  # The cache keeps what it has loaded from now on.
    for command in [("TS.ADD", KEY, at(FEW), 1), ("TS.INCRBY", KEY, 1, "TIMESTAMP", at(FEW)), ("TS.GET", KEY),
                    ("TS.INFO", KEY, "DEBUG"), ("MEMORY", "USAGE", KEY), ("TS.REVRANGE", KEY, "-", "+", "COUNT", 1),
                    ("TS.ALTER", KEY, "LABELS", "a", "b"), ("TS.MGET", "FILTER", "a=b"), ("TS.QUERYINDEX", "a=b"),
                    ("TS.MRANGE", "-", "+", "FILTER", "a=c"), ("RENAME", KEY, "{t}2"), ("RENAME", "{t}2", KEY), ("EXPIRE", KEY, 1000)]:
        assert count_loads(node, *command) == 0, command
    assert node.ask("MEMORY", "USAGE", KEY) > 13 * FEW
    assert count_loads(node, "TS.RANGE", KEY, at(19_000), at(19_000)) == 1
    assert count_loads(node, "TS.MRANGE", at(18_000), at(18_000), "FILTER", "a=b") == 1
    assert 4 <= count_loads(node, "TS.RANGE", KEY, at(16_000), "+", "COUNT", 1000) <= 6
    assert 4 <= count_loads(node, "TS.REVRANGE", KEY, "-", at(15_000), "COUNT", 1000) <= 6
    assert 4 <= count_loads(node, "TS.RANGE", KEY, at(12_000), "+", "AGGREGATION", "avg", 100 * GAP, "COUNT", 10) <= 6
    assert count_loads(node, "TS.RANGE", KEY, "-", "+", "FILTER_BY_TS", at(10_000), at(11_000)) == 2
    assert count_loads(node, "TS.ADD", KEY, at(9000), 1) == 1
    assert count_loads(node, "TS.DEL", KEY, at(5000), at(8000)) == 2
    assert count_loads(node, "TS.ALTER", KEY, "RETENTION", at(FEW) - at(3000)) == 0
    assert count_loads(node, "TS.INFO", KEY) == 1
    before = figure(node, "cold_reads"), figure(node, "cold_stream_nodes")
    with node.cluster.client() as client:
        add(client, FEW + 1, FEW + STEP)
    assert figure(node, "cold_reads") == before[0] and figure(node, "cold_stream_nodes") <= before[1] - 10
    assert count_loads(node, "DEL", KEY) == 0
    eventually("nothing is left", lambda: figure(node, "cold_bytes") + figure(node, "hot_value_memory") == 0)
    assert figure(node, "cold_blocking_reads") == 0


def test_results_equal_those_of_a_node_without_maxdata(new_cluster, build):
    cluster = new_cluster(1, ALL_COLD)
    chance = random.Random(1)
    with Cluster(build, 0, options=PATIENT) as plain, cluster.client() as client:
        with plain.start(plain.prepare())[0].client() as reference:
            for one in client, reference:
                one.pipeline([("TS.CREATE", "{t}averages"), ("TS.CREATE", KEY, "DUPLICATE_POLICY", "LAST"),
                              ("TS.CREATERULE", KEY, "{t}averages", "AGGREGATION", "twa", 4 * GAP)])
                add(one, 0, FEW)
            for step in range(200):
                if step % 40 == 0:
                    await_cold(home(cluster), AHEAD_BYTES)
                first = chance.randrange(FEW * GAP)
                last = first + chance.randrange(600 * GAP)
                command = chance.choice([("TS.ADD", KEY, first, step), ("TS.DEL", KEY, first, last), ("TS.RANGE", KEY, first, last),
                                         ("TS.REVRANGE", KEY, first, last, "AGGREGATION", "twa", 50 * GAP, "EMPTY")])
                assert client.ask(*command) == reference.ask(*command), command
            await_cold(node := home(cluster), AHEAD_BYTES)
            node.restart()
            for key in KEY, "{t}averages":
                for command in ("TS.RANGE", key, "-", "+"), ("TS.INFO", key, "DEBUG"), ("DEBUG", "DIGEST-VALUE", key):
                    assert node.ask(*command) == reference.ask(*command), command


def distant_key(cluster: Cluster) -> str:
    return cluster.key_in(home(cluster).shard + 1, "source")


def test_a_late_sample_reaches_a_cold_destination_on_another_shard(new_cluster):
    cluster = new_cluster(1, ALL_COLD)
    filled(cluster)
    source = distant_key(cluster)
    with cluster.client() as client:
        add(client, 0, 3000, source)
        client.ask("TS.CREATERULE", source, KEY, "AGGREGATION", "count", GAP)
        for command, number, count in (("TS.ADD", source, at(500) + 1, 1), 500, 2), (("TS.MADD", source, at(900) + 1, 1), 900, 2), \
                (("TS.DEL", source, at(500), at(500)), 500, 1):
            for node in cluster.nodes:
                if figure(node, "cold_stream_nodes") + figure(node, "hot_value_memory") > 0:
                    await_cold(node, AHEAD_BYTES)
            client.ask(*command)
            assert parsed(client.ask("TS.RANGE", KEY, number * GAP, number * GAP)) == [(number * GAP, count)]
    assert [figure(node, "cold_blocking_reads") for node in cluster.nodes] == [0] * len(cluster.nodes)


@pytest.mark.long
def test_the_chunks_of_a_destination_count_for_the_memory(new_cluster):
    cluster = new_cluster(1)
    node = filled(cluster, MANY)
    node.wrapper = ["prlimit", f"--data={112 << 20}"]
    node.restart()
    with cluster.client() as client:
        eventually("the node serves", lambda: client.ask("TS.GET", KEY))
        for source in "{t}source", distant_key(cluster):
            client.ask("TS.CREATE", source)
            client.ask("TS.CREATERULE", source, KEY, "AGGREGATION", "count", GAP)
            appends = [word for number in range(0, MANY, 300) for word in (source, at(number), 1)]
            reply = client("TS.MADD", *appends)
            refusal = reply if isinstance(reply, Error) else reply[-1]
            assert str(refusal).startswith("OOM with maxdata"), (source, refusal)
            stored = 0 if isinstance(reply, Error) else sum(isinstance(each, int) for each in reply)
            assert len(client.ask("TS.RANGE", source, "-", "+")) == stored
            client.ask("DEL", source)
        # The source's chunks also count while a destination on another shard makes the write a trial.
        client.ask("TS.CREATE", distant_key(cluster))
        client.ask("TS.CREATERULE", KEY, distant_key(cluster), "AGGREGATION", "count", GAP)
        client.ask("TS.ADD", KEY, at(MANY + 1), 1)
        late = [word for number in range(0, MANY, 300) for word in (KEY, at(number) + 1, 1)]
        assert client.text("TS.MADD", *late).startswith("OOM with maxdata")


def test_an_undone_script_leaves_the_series_as_it_was(new_cluster):
    cluster = new_cluster(1, [*ALL_COLD, "--command-max-steps=3000000"])
    node = filled(cluster)
    with cluster.client() as client:
        for script in ("redis.call('TS.DEL', KEYS[1], '-', '+') for i = 1, 2000 do redis.call('TS.ADD', KEYS[1], i * i, i / 7) end",
                       "redis.call('TS.DEL', KEYS[1], ARGV[1], ARGV[2]) redis.call('DEL', KEYS[1])",
                       "redis.call('TS.DEL', KEYS[1], ARGV[1], '+') redis.call('TS.ADD', KEYS[1], 5, 5)",
                       # The undo log outgrows the series, so the journal takes a copy.
                       "redis.call('TS.DEL', KEYS[1], ARGV[1], ARGV[2]) for i = 1, 200 do redis.call('TS.ADD', KEYS[1], 5, i) end"):
            assert "command-max-steps" in client.text("EVAL", script + ENDLESS, 1, KEY, at(3000), at(9000))
            await_cold(node)
            check(client)
    node.restart()
    with node.client() as client:
        check(client)


@pytest.mark.long
def test_a_series_of_ten_times_the_memory_is_scanned_and_undone_but_not_copied(new_cluster):
    cluster = new_cluster(1)
    node = filled(cluster, MANY)
    node.wrapper = ["prlimit", f"--data={112 << 20}"]
    node.restart()
    keys = [f"{{t}}{i}" for i in range(100)]
    with cluster.client() as client:
        eventually("the node serves", lambda: client.ask("TS.GET", KEY))
        client.pipeline(("SET", key, "v" * 2000) for key in keys)
        await_cold(node, MEMORY_BYTES)
        client.ask("MGET", *keys)
        check(client, 0, MANY)
        assert figure(node, "cold_keys") == 0 and figure(node, "cold_reads") < 1.2 * figure(node, "cold_stream_nodes")
        before = figure(node, "cold_reads")
        late = [word for number in range(0, MANY, 300) for word in (KEY, at(number), 1)]
        for command in ("DUMP", KEY), ("COPY", KEY, "{t}copy"), ("TS.MADD", *late):
            assert client.text(*command).startswith("OOM"), command[:2]
        client.ask("CONFIG", "SET", "command-max-steps", 20_000_000)
        script = "redis.call('TS.DEL', KEYS[1], 0, ARGV[1]) redis.call('TS.ADD', KEYS[1], ARGV[2], 1)"
        assert "command-max-steps" in client.text("EVAL", script + ENDLESS, 1, KEY, at(MANY * 9 // 10), at(MANY))
        assert figure(node, "cold_reads") - before < MANY / 280 / 4
        check(client, 0, MANY)
    assert figure(node, "cold_blocking_reads") == 0


@pytest.mark.one_topology(1, "each node decides alone")
def test_a_full_disk_allows_reads_and_del(new_cluster):
    cluster = new_cluster(1, ALL_COLD)
    disk = mount_small_disk(cluster.running())
    node = filled(cluster)
    node.ask("TS.CREATE", "{t}source")
    node.ask("TS.CREATERULE", "{t}source", KEY, "AGGREGATION", "count", GAP)
    node.ask("TS.ADD", "{t}source", at(5000), 1)
    fill_disk(disk, 8 << 20)
    eventually("writes are refused", lambda: node.text("SET", "small", 1).startswith("DISKFULL"))
    with node.client() as client:
        assert client.text("TS.ADD", KEY, at(5000), 1).startswith("DISKFULL")
        assert client.text("TS.ADD", "{t}source", at(5001), 1).startswith("DISKFULL")
        check(client)
        assert client.ask("DEL", KEY) == 1


@pytest.mark.one_topology(1, "each node decides alone")
def test_the_chunks_return_to_memory_without_maxdata(new_cluster):
    node = filled(new_cluster(1, ALL_COLD))
    node.ask("TS.DEL", KEY, 0, at(STEP) - 1)
    node.ask("CONFIG", "SET", "debug-value-memory", 0)
    node.ask("CONFIG", "SET", "maxdata", 0)
    eventually("all chunks are back", lambda: figure(node, "cold_stream_nodes") == 0)
    with node.client() as client:
        check(client, STEP)


def test_a_command_that_waits_for_the_disk_delays_no_other_client_of_its_node(new_cluster, build, tmp_path):
    cluster = new_cluster(1, [*ALL_COLD, "--slow-disk-ms=0", "--request-timeout=20000"])
    with cluster.client() as client:
        client.pipeline([("TS.CREATE", "{t}sums"), ("TS.CREATE", "{t}source", "DUPLICATE_POLICY", "LAST"),
                         ("TS.CREATERULE", "{t}source", "{t}sums", "AGGREGATION", "sum", GAP)])
        add(client, 0, 3000, "{t}source")
    node = filled(cluster)
    node.ask("TS.ALTER", KEY, "LABELS", "a", "b")
    node.environment = {"LD_PRELOAD": f"{build}/disk_faults_preload.so", "DISK_FAULTS": f"{tmp_path}/"}
    node.restart()
    eventually("all chunks are cold", lambda: node.ask("TS.GET", KEY) and figure(node, "hot_value_memory") == 0)
    node.ask("CONFIG", "SET", "debug-value-memory", 0)
    for number, commands in enumerate([
            [("TS.RANGE", KEY, at(100), at(2000))], [("TS.REVRANGE", KEY, at(3000), at(4000), "AGGREGATION", "twa", 9 * GAP)],
            [("TS.MADD", KEY, at(6000), 1, KEY, at(7000), 1)], [("TS.DEL", KEY, at(9000), at(11_000))],
            [("MULTI",), ("TS.ADD", KEY, at(13_000), 1), ("TS.RANGE", KEY, at(15_000), at(15_500)), ("EXEC",)],
            [("TS.ADD", "{t}source", at(500), 1)], [("TS.MRANGE", at(17_000), at(18_000), "FILTER", "a=b")]]):
        before = figure(node, "cold_reads")
        (fault := tmp_path / str(node.pid)).write_text("READS HANG")
        with node.client() as waiting:
            for command in commands:
                waiting.send(*command)
            time.sleep(0.1)  # If the commands have not arrived by then, the test only checks less.
            assert node.ask("TS.ADD", KEY, at(FEW + number), 1) and node.ask("TS.GET", KEY) and node.ask("TS.INFO", KEY)
            fault.unlink()
            assert not [reply for reply in (waiting.read() for _ in commands) if isinstance(reply, Error)]
        assert figure(node, "cold_reads") > before and figure(node, "cold_pauses") == 0, commands


@pytest.mark.one_topology(1, "each shard decides alone")
def test_the_list_of_pinned_data_holds_at_its_boundary(new_cluster):
    node = new_cluster(1).running()
    with node.client() as client:
        for count, chunks, may_leave in (400, 2, False), (600, 3, True):  # just under and over 8 KB
            client.ask("FLUSHALL")
            add(client, 0, count)
            info = client.ask("TS.INFO", KEY)
            assert info[info.index(b"chunkCount") + 1] == chunks and (client.ask("MEMORY", "USAGE", KEY) > 8192) == may_leave
            assert figure(node, "hot_value_memory") == (4096 * (chunks - 1) if may_leave else 0)
        node.restart(*ALL_COLD)
    with node.client() as client:
        add(client, 0, 200, "short")
        client.ask("SET", "marker", "v" * 1000)
        await_cold(node)
        assert (figure(node, "cold_keys"), figure(node, "cold_stream_nodes")) == (1, 2)


@pytest.mark.one_topology(1, "each shard decides alone")
def test_a_write_with_too_many_late_samples_and_rules_to_count_is_refused(new_cluster):
    cluster = new_cluster(1)
    filled(cluster, 200_000)
    with cluster.client() as client:
        for i in range(100):
            client.ask("TS.CREATE", f"{KEY}{i}")
            client.ask("TS.CREATERULE", KEY, f"{KEY}{i}", "AGGREGATION", "sum", GAP)
        assert "split it" in client("TS.MADD", *[KEY, at(5), 1] * 6000)
        assert parsed(client.ask("TS.RANGE", KEY, at(5), at(5))) == samples(5, 6)
        assert client.ask("TS.MADD", *[KEY, at(5), 1] * 6) == [at(5)] * 6
