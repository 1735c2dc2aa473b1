"""test_estimates.py -- MEMORY USAGE, redis-cli and quorumctl import agree with used_memory.

SIZES="1 3 20 ..." in the environment sets the numbers of elements, and prints every measurement.
"""

import os
import re
import struct
import subprocess
from pathlib import Path

import pytest

from inputs import YEAR_2100_MS, key, length, rdb, string, text
from lib.cluster import Client, Cluster, environment, redis_server
from shapes import Shape, expiring_fields, shapes

ONE_PROCESS = pytest.mark.one_topology(1, "it measures the layout of data in one process")
SIZES = [int(size) for size in os.environ.get("SIZES", "3 40 1500").split()]
SHAPES = shapes(SIZES)
EXPIRING_FIELDS = expiring_fields(SIZES)
USAGE_ERROR_MAX = 0.1
IMPORT_ERROR_MAX = 0.15
UNITS = {"bytes": 1, "KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30}
SUM_OF_USAGES = ("local sum = 0 for k = 1, tonumber(ARGV[1]) do "
                 "sum = sum + redis.call('MEMORY', 'USAGE', 'key:' .. k, 'SAMPLES', 5) end return sum")


def settled_memory(node: Client) -> int:
    """used_memory, once it stays the same. Each turn of the node frees some old data and tables."""
    readings = [int(node.info("memory")["used_memory"]) for _ in range(3)]
    while len(set(readings[-3:])) > 1:
        readings.append(int(node.info("memory")["used_memory"]))
    return readings[-1]


def emptied_memory(node: Client) -> int:
    node.ask("FLUSHALL")
    return settled_memory(node)


def find_error(shape: Shape, figure: float, growth: int, error_max: float) -> list[str]:
    """Returns a line about the measurement if the figure is too far off."""
    line = f"{shape}: {figure / shape.keys:.0f} bytes a key for {growth / shape.keys:.0f}"
    if "SIZES" in os.environ:
        print(f"    {figure / growth:.2f} {line}", flush=True)
    return [line] if abs(figure / growth - 1) > error_max else []


@ONE_PROCESS
def test_memory_usage_matches_used_memory(cluster):
    errors = []
    node = cluster.client()
    for shape in SHAPES + EXPIRING_FIELDS:
        before = emptied_memory(node)
        node.ask("EVAL", shape.script(), 0)
        growth = settled_memory(node) - before
        usage = node.ask("EVAL_RO", SUM_OF_USAGES, 0, shape.keys)
        errors += find_error(shape, usage, growth, USAGE_ERROR_MAX)
    assert not errors, "\n".join(errors)


def test_redis_cli_finds_the_largest_keys(new_cluster):
    cluster = new_cluster((2, 1, 1))
    node = cluster.client()
    node.ask("FLUSHALL")
    for size, name in ((2, "small"), (200, "large")):
        members = [f"member:{i}" for i in range(size)]
        node.ask("SET", f"{name}:string", "".join(members))
        node.ask("RPUSH", f"{name}:list", *members)
        node.ask("SADD", f"{name}:set", *members)
        node.ask("HSET", f"{name}:hash", *members)
        node.ask("ZADD", f"{name}:zset", *(word for m in members for word in (1, m)))
        for member in members[:20]:
            node.ask("XADD", f"{name}:stream", "*", "name", member * size)
    for port, client in ((each.port, each.client()) for each in cluster.nodes[:3]):
        for option in ("--bigkeys", "--memkeys", "--memkeys-samples 0"):
            out = subprocess.run(["redis-cli", "-p", str(port), *option.split()], check=True,
                                 capture_output=True, text=True, env=environment()).stdout
            found = dict(re.findall(r"Biggest +\w+ found '\"(\S+)\"' has (\d+)", out))
            assert "Sampled 12 keys" in out and len(found) == 6, out
            assert all(name.startswith("large:") for name in found), out
            usage = client.ask("MEMORY", "USAGE", "large:set")
            assert int(found["large:set"]) == (200 if option == "--bigkeys" else usage), out


def dump_of_expiring_fields(shape: Shape) -> bytes:
    fields = (length(1) + text(b"field:%d" % e) + text(b"value") for e in range(shape.elements))
    value = struct.pack("<Q", YEAR_2100_MS) + length(shape.elements) + b"".join(fields)
    return rdb(*(key(24, b"key:%d" % k, value) for k in range(shape.keys)), header=b"REDIS0012")


def check_import_estimate(cluster: Cluster, node: Client, shape: Shape, dump: Path) -> list[str]:
    before = emptied_memory(node)
    done = cluster.control("import", str(dump))
    found = re.search(rf"memory: {shape.keys} keys need about (\S+) (\w+)", done.stderr)
    assert done.returncode == 0 and found and "memory" not in done.stdout, done
    estimate = float(found[1]) * UNITS[found[2]]
    return find_error(shape, estimate, settled_memory(node) - before, IMPORT_ERROR_MAX)


@ONE_PROCESS
def test_the_import_estimate_matches_used_memory(cluster, tmp_path):
    """If this fails after a change of layout, adjust src/cli/import/import_footprint.c."""
    errors = []
    with redis_server("--dir", tmp_path) as port:
        node, source, dump = cluster.client(), Client(port), tmp_path / "dump.rdb"
        for shape in SHAPES + EXPIRING_FIELDS:
            if shape in EXPIRING_FIELDS:
                dump.write_bytes(dump_of_expiring_fields(shape))
            else:
                source.ask("FLUSHALL")
                source.ask("EVAL", shape.script(), 0)
                source.ask("SAVE")
            errors += check_import_estimate(cluster, node, shape, dump)
    assert not errors, "\n".join(errors)


@ONE_PROCESS
def test_the_import_estimate_covers_documents_and_sketches(cluster, tmp_path):
    errors = []
    node, dump = cluster.client(), tmp_path / "dump.rdb"
    for line, size in (('JSON.SET k $ {"name":"Ann","tags":[1,2]}', 30), ("BF.RESERVE k 0.01 9000", 12000),
                       (f"JSON.SET k $ [{','.join(map(str, range(9000)))}]", 30000)):
        node.ask("FLUSHALL")
        node.ask(*line.split())
        shape, value = Shape(line[:30], "", 1, size), node.ask("DUMP", "k")[1:-10]
        dump.write_bytes(rdb(*(key(7, b"key:%d" % k, value) for k in range(shape.keys))))
        errors += check_import_estimate(cluster, node, shape, dump)
    assert not errors, "\n".join(errors)


def test_an_import_stops_if_the_data_will_not_fit(new_cluster, tmp_path):
    """All keys have the tag a, so they go to the last shard."""
    with redis_server("--repl-diskless-sync-delay", 0) as port:
        cluster = new_cluster()
        node, source = cluster.client(2), Client(port)

        def run(status: int, says: str, *arguments: str) -> None:
            done = cluster.control("import", *arguments)
            assert done.returncode == status and says in done.stderr, done

        def dump(name: str, keys: int) -> str:
            items = (string(f"{{a}}{name}{i}".encode(), bytes(10_000)) for i in range(keys))
            (tmp_path / name).write_bytes(rdb(*items))
            return str(tmp_path / name)

        node.ask("CONFIG", "SET", "maxmemory", emptied_memory(node) + 1_000_000)
        large, first, second = dump("large", 110), dump("first", 60), dump("second", 60)
        run(1, "raise maxmemory. The cluster is unchanged.", large)
        source.ask("SETRANGE", "a", 1_100_000, "x")
        run(1, "will not fit", f"redis://127.0.0.1:{port}", "--cut-over")
        assert node.ask("DBSIZE") == 0
        run(0, "maxmemory allows", first)
        run(0, "it replaces existing keys", first)
        run(1, "or delete keys in the cluster", second)
        assert node.ask("DBSIZE") == 60
        run(0, "maxmemory allows", second, "--force")
        run(0, "importing it anyway", f"redis://127.0.0.1:{port}", "--cut-over", "--force",
            "--ignore-memory")
        assert node.ask("STRLEN", "a") == 1_100_001
