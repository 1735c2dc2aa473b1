"""test_cold_large.py -- values that snapshots store in parts also leave memory."""

import json
import os
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import pytest

from cold_data import MEMORY_BYTES, TIERED, await_cold, figure, read_status
from lib.cgroup import memory_cgroup
from lib.cluster import PATIENT, Cluster, Error, Node, eventually

COPIES = 25
MB = 1 << 20
WORDS = [f"{i:040}" for i in range(5000)]
PAIRS = [word for i, text in enumerate(WORDS) for word in (i, text)]
# For each type: how to make a value, how to change it, and how to read it whole.
TYPES = {
    "list": (["RPUSH", *WORDS], ["LSET", 2500, "new"], ["LRANGE", 0, -1]),
    "hash": (["HSET", *PAIRS], ["HDEL", 7], ["HGETALL"]),
    "set": (["SADD", *WORDS], ["SREM", WORDS[7]], ["SMEMBERS"]),
    "zset": (["ZADD", *PAIRS], ["ZREMRANGEBYRANK", 10, 2000], ["ZRANGE", 0, -1, "WITHSCORES"]),
    "json": (["JSON.SET", "$", json.dumps(WORDS)], ["JSON.SET", "$[9]", "1"], ["JSON.GET"]),
    "bloom": (["BF.INSERT", "CAPACITY", 200_000, "ITEMS", *WORDS], ["BF.ADD", "new"], ["DUMP"]),
}
LENGTHS = {"list": "LLEN", "hash": "HLEN", "set": "SCARD", "zset": "ZCARD"}


@pytest.fixture
def new_cluster(new_cluster, shards):  # pytest does not find the parameters of an overridden fixture
    return lambda nodes, options=(): new_cluster(nodes, [*PATIENT, *TIERED, *options])


def run_on_all(node: Node, step: int) -> dict:
    """Returns the one reply that all values of a type give."""
    replies = {}
    with node.client() as client:
        for name, steps in TYPES.items():
            command, *arguments = steps[step]
            replies[name], *others = (client.ask(command, f"{name}:{i}", *arguments) for i in range(COPIES))
            assert all(other == replies[name] for other in others), name
    return replies


def filled(cluster: Cluster) -> dict:
    run_on_all(cluster.running(), 0)
    await_cold(cluster.nodes)
    run_on_all(cluster.running(), 1)
    await_cold(cluster.nodes)
    values = run_on_all(cluster.running(), 2)
    await_cold(cluster.nodes)  # Reading needs no snapshot before the values leave again.
    assert values["list"] == [word.encode() for word in (*WORDS[:2500], "new", *WORDS[2501:])]
    assert json.loads(values["json"]) == [*WORDS[:9], 1, *WORDS[10:]]
    assert [len(values[name]) for name in ("hash", "set", "zset")] == [9998, 4999, 6018]
    return values


def test_large_values_stay_whole_through_a_restart_a_transfer_and_a_slot_move(new_cluster):
    cluster = new_cluster(1, ["--snapshot-trailing-bytes=1"])
    values = filled(cluster)
    assert sum(figure(node, "cold_bytes") for node in cluster.nodes) > 2 * MEMORY_BYTES
    cluster.running().restart()
    assert run_on_all(cluster.running(), 2) == values
    member, = cluster.start([cluster.prepare_member()])
    member.wait_for_log("installed the snapshot")
    await_cold([member])
    assert run_on_all(member, 2) == values
    cluster.add_shard()
    assert cluster.control("rebalance").returncode == 0
    cluster.settle()
    assert run_on_all(cluster.nodes[-1], 2) == values
    assert [figure(node, "cold_blocking_reads") for node in cluster.nodes] == [0] * len(cluster.nodes)


def test_an_undone_script_leaves_large_values_as_they_were(new_cluster):
    cluster = new_cluster(1)
    values = filled(cluster)
    script = "redis.call('LPOP', KEYS[1], 3000) redis.call('DEL', KEYS[2]) redis.call('RENAME', KEYS[3], KEYS[2]) " \
             "while true do end"
    with cluster.client() as client:
        client.ask("CONFIG", "SET", "command-max-steps", 5_000_000)
        for i in range(0, COPIES, 3):
            assert isinstance(client("EVAL", script, 3, f"list:{i}", f"set:{i}", f"zset:{i}"), Error)
        client.ask("SAVE")
    assert run_on_all(cluster.running(), 2) == values
    cluster.running().restart()
    assert run_on_all(cluster.running(), 2) == values


def test_a_restored_value_leaves_memory_again_after_a_write_without_effect(new_cluster):
    node = new_cluster(1, ["--debug-value-memory=1"]).running()
    node.ask("SADD", "k", *WORDS)
    nodes = node.cluster.nodes
    for step in ("SADD", "k", WORDS[0]), ("SREM", "k", "absent"):
        for each in nodes:
            each.ask("SAVE")
            each.restart()
        assert eventually("the write runs", lambda step=step: node.ask(*step) == 0)
        eventually("the set is cold", lambda: sum(figure(each, "cold_keys") for each in nodes) == 1)
        assert sorted(node.ask("SMEMBERS", "k")) == [word.encode() for word in WORDS]


def names(size: int, batch: int) -> list[str]:
    """The keys of about 1 MB of values."""
    return [f"{size}:{batch}:{i}" for i in range(MB // size)]


def store_batch(node: Node, size: int, batch: int) -> None:
    pairs = [word for name in names(size, batch) for word in (name, b"v" * size)]
    eventually("the values are stored", lambda: node.ask("MSET", *pairs))


def read_batches(node: Node, size: int, batches: int) -> int:
    """Reads the batches with eight clients, and returns the highest used_memory that they have seen."""
    def read(first: int) -> int:
        most = 0
        with node.client() as client:
            for batch in range(first, batches, 8):
                assert set(client.pipeline(("GET", name) for name in names(size, batch))) == {b"v" * size}
                most = max(most, figure(node, "used_memory"))
        return most

    with ThreadPoolExecutor(8) as pool:
        return max(pool.map(read, range(8)))


@pytest.mark.long
@pytest.mark.skipif(os.geteuid() != 0, reason="a memory cgroup needs root")
@pytest.mark.one_topology(1, "each node decides alone")
@pytest.mark.parametrize("sizes", [(MB, 500), (500, MB)])
def test_reads_of_values_of_another_size_stay_within_the_memory_of_a_container(new_cluster, sizes):
    node = new_cluster(1, ["--maxmemory=358mb", "--maxdata=4gb"]).running()
    with memory_cgroup(node.name, 512 * MB) as node.wrapper:
        try:
            node.restart()
            for size in sizes:
                for batch in range(330):
                    store_batch(node, size, batch)
                    assert figure(node, "allocator_frag_bytes") < 64 * MB
            node.ask("SAVE")
            read_batches(node, sizes[0], 330)
            assert figure(node, "cold_bytes") > 200 * MB and figure(node, "cold_reads") > 200
        finally:
            node.stop()


@pytest.mark.one_topology(1, "each node decides alone")
def test_reads_of_large_values_wait_until_small_ones_are_dropped(new_cluster):
    node = new_cluster(1, ["--maxmemory=100mb", "--maxdata=1gb"]).running()
    for size, batches in (MB, 100), (300, 60):
        for batch in range(batches):
            store_batch(node, size, batch)
    node.ask("SAVE")
    assert read_batches(node, MB, 100) < 108 * MB


@pytest.mark.parametrize("write, read, reply", [
    (["SET", "v" * MB], ["GETRANGE", 5, 6], b"vv"),
    pytest.param(["HSET", *(word for i in range(100) for word in (i, "v" * 10_000))], ["HSTRLEN", 5], 10_000,
                 marks=pytest.mark.long)], ids=["string", "hash"])
def test_queued_reads_do_not_fill_the_memory_during_a_long_script(new_cluster, write, read, reply):
    cluster = new_cluster(1, ["--maxmemory=32mb"])
    node, tag = cluster.running(), cluster.key_in(0)
    keys = [f"{{{tag}}}{i}" for i in range(200)]
    for key in keys:
        eventually("the value is stored", lambda key=key: node.ask(write[0], key, *write[1:]) is not None)
    node.ask("SAVE")
    node.restart()
    before = read_status(node, "VmHWM")
    with ExitStack() as stack:
        # With shards, the reads are calls from another node.
        readers = [stack.enter_context(cluster.nodes[-1].client()) for _ in keys]
        script = stack.enter_context(node.client())
        node.pause()
        for reader, key in zip(readers, keys):
            reader.send(read[0], key, *read[1:])
        node.resume()
        assert readers[0].read() == reply
        script.ask("EVAL", "for i = 1, 1e8 do end", 1, tag)
        assert [reader.read() for reader in readers[1:]] == [reply] * len(keys[1:])
    assert read_status(node, "VmHWM") - before < 64 * MB


def test_lengths_and_sizes_read_no_value(new_cluster):
    cluster = new_cluster(1)
    run_on_all(cluster.running(), 0)
    await_cold(cluster.nodes)
    with cluster.client() as client:
        for name, command in LENGTHS.items():
            assert set(client.pipeline((command, f"{name}:{i}") for i in range(COPIES))) == {len(WORDS)}
            assert min(client.pipeline(("MEMORY", "USAGE", f"{name}:{i}") for i in range(COPIES))) > 40 * len(WORDS)
        assert client.text("LLEN", "set:0").startswith("WRONGTYPE")
    assert [figure(node, "cold_reads") for node in cluster.nodes] == [0] * len(cluster.nodes)


def members(bytes_each: int, total: int) -> list[str]:
    """The members of a set whose size, as maxdata counts it, is about the total."""
    return [f"{i:0{bytes_each}}" for i in range(total // (bytes_each + 48))]


@pytest.mark.one_topology(1, "each shard decides alone")
def test_each_line_of_the_list_of_pinned_data_holds_at_its_boundary(new_cluster):
    node = new_cluster(1, ["--maxmemory=64mb", "--debug-value-memory=1"]).running()
    cases = [
        ([("SET", "k", "v" * 192)], 0), ([("SET", "k", "v" * 193)], 1),
        ([("SET", "k", "v" * 4 * MB)], 1), ([("SET", "k", "v" * (4 * MB + 1))], 0),
        ([("SADD", "k", *members(1000, 4 * MB - 2000))], 1), ([("SADD", "k", *members(1000, 4 * MB + 2000))], 0),
        ([("JSON.SET", "k", "$", json.dumps(["v" * 1000] * 4000))], 1),
        ([("JSON.SET", "k", "$", json.dumps(["v" * 1000] * 4200))], 0),
        ([("HSET", "k", *PAIRS)], 1), ([("HSET", "k", *PAIRS), ("HEXPIRE", "k", 1000, "FIELDS", 1, 0)], 0),
        ([("XADD", "k", "*", *PAIRS)], 0),
    ]
    # The sizes of a stream's entries, each of which fills a node, and how many nodes leave memory.
    streams = [([4200] * 2, 1), ([4 * MB - 200, 5000, 5000], 2), ([4 * MB, 5000, 5000], 1)]
    with node.client() as client:
        for number, (commands, cold) in enumerate(cases):
            client.ask("FLUSHALL")
            for command in *commands, ("SET", "marker", "v" * 1000), ("SAVE",):
                client.ask(*command)
            eventually(f"case {number} has {cold} cold values beside the marker",
                       lambda cold=cold: figure(node, "hot_value_memory") == 0 and figure(node, "cold_keys") == 1 + cold)
        for sizes, cold in streams:
            client.pipeline([("FLUSHALL",), *(("XADD", "k", "*", "f", "v" * size) for size in sizes), ("SAVE",)])
            eventually(f"a stream of {sizes} has {cold} cold nodes", lambda cold=cold:
                       figure(node, "hot_value_memory") == 0 and figure(node, "cold_stream_nodes") == cold)
    node.restart("--debug-value-memory=0")  # That option also lets smaller streams leave memory.
    for size, may_leave in (3800, False), (4200, True):
        node.client().pipeline([("FLUSHALL",), *[("XADD", "k", "*", "f", "v" * size)] * 2])
        assert (figure(node, "hot_value_memory") > 0) == may_leave


@pytest.mark.one_topology(1, "the limit is that of one shard")
def test_long_collections_count_for_no_limit_while_they_would_fit_into_memory(new_cluster):
    node = new_cluster(1, ["--maxmemory=100mb"]).running()
    node.wrapper = ["prlimit", f"--data={256 * MB}"]
    node.restart()
    keys = [f"long:{i}" for i in range(20)]
    script = "for _, key in ipairs(KEYS) do redis.call('LPOP', key) end return 1"
    with node.client() as client:
        for i in range(150):
            eventually("the value is stored", lambda i=i: client.ask("SET", i, b"v" * MB))
        for key in keys:
            eventually("the list is stored", lambda key=key: client.ask("RPUSH", key, *["v" * 500] * 2000))
        assert client.ask("EVAL", script, len(keys), *keys) == 1
        for i in range(100):
            eventually("the list is stored", lambda i=i: client.ask("RPUSH", f"more:{i}", *["v" * 500] * 2000))
        eventually("the lists no longer fit", lambda: "OOM with maxdata" in client.text("EVAL", script, len(keys), *keys))


@pytest.mark.one_topology(1, "the limit is that of one shard")
def test_a_restarted_node_limits_reads_of_long_collections_before_its_first_write(new_cluster):
    node = new_cluster(1).running()
    node.wrapper = ["prlimit", f"--data={256 * MB}"]
    keys = [f"long:{i}" for i in range(80)]
    for key in keys:
        node.ask("SADD", key, *members(500, MB))
    node.ask("SAVE")
    node.restart()
    assert "OOM with maxdata" in node.text("SINTERCARD", len(keys), *keys)
