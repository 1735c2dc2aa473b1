#!/usr/bin/env python3
"""run.py -- MEMORY USAGE, redis-cli and quorumctl import agree with the growth of used_memory.

    tests/estimates/run.py BUILD [TEST]...

SIZES="1 3 20 ..." in the environment sets the numbers of elements, and prints every measurement.
"""

import os
import re
import struct
import subprocess
import sys
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "import"))

from inputs import YEAR_2100_MS, call, key, length, rdb, redis_server, string, text  # noqa: E402
from nodes import Client, Cluster, environment, wait_until  # noqa: E402
from runner import run_tests  # noqa: E402
from shapes import Shape, expiring_fields, shapes  # noqa: E402

SIZES = [int(size) for size in os.environ.get("SIZES", "3 40 1500").split()]
SHAPES = shapes(SIZES)
EXPIRING_FIELDS = expiring_fields(SIZES)
USAGE_ERROR_MAX = 0.1
IMPORT_ERROR_MAX = 0.15
UNITS = {"bytes": 1, "KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30}
SUM_OF_USAGES = ("local sum = 0 for k = 1, tonumber(ARGV[1]) do "
                 "sum = sum + redis.call('MEMORY', 'USAGE', 'key:' .. k, 'SAMPLES', 5) end return sum")


def info(node: Client, field: str) -> int:
    found = re.search(rf"\n{field}:(\d+)", node.text("INFO"))
    assert found, field
    return int(found[1])


def settled_memory(node: Client) -> int:
    """used_memory, once it stays the same. Each turn of the node frees some old data and tables."""
    readings = [info(node, "used_memory") for _ in range(3)]
    while len(set(readings[-3:])) > 1:
        readings.append(info(node, "used_memory"))
    return readings[-1]


def emptied_memory(node: Client) -> int:
    call(node, "FLUSHALL")
    return settled_memory(node)


def find_error(shape: Shape, figure: float, growth: int, error_max: float) -> list[str]:
    """Returns a line about the measurement if the figure is too far off."""
    line = f"{shape}: {figure / shape.keys:.0f} bytes a key for {growth / shape.keys:.0f}"
    if "SIZES" in os.environ:
        print(f"    {figure / growth:.2f} {line}", flush=True)
    return [line] if abs(figure / growth - 1) > error_max else []


def memory_usage_matches_used_memory(build: Path) -> None:
    errors = []
    with Cluster(build, 1) as cluster:
        node = cluster.clients[0]
        wait_until("all commands work", lambda: node.text("MEMORY", "PURGE") == "OK")
        for shape in SHAPES + EXPIRING_FIELDS:
            before = emptied_memory(node)
            call(node, "EVAL", shape.script(), 0)
            growth = settled_memory(node) - before
            usage = call(node, "EVAL_RO", SUM_OF_USAGES, 0, shape.keys)
            errors += find_error(shape, usage, growth, USAGE_ERROR_MAX)
    assert not errors, "\n".join(errors)


def redis_cli_finds_the_largest_keys(build: Path) -> None:
    with Cluster(build, 2) as cluster:
        node = cluster.clients[0]
        call(node, "FLUSHALL")
        for size, name in ((2, "small"), (200, "large")):
            members = [f"member:{i}" for i in range(size)]
            call(node, "SET", f"{name}:string", "".join(members))
            call(node, "RPUSH", f"{name}:list", *members)
            call(node, "SADD", f"{name}:set", *members)
            call(node, "HSET", f"{name}:hash", *members)
            call(node, "ZADD", f"{name}:zset", *(word for m in members for word in (1, m)))
            for member in members[:20]:
                call(node, "XADD", f"{name}:stream", "*", "name", member * size)
        for port, client in zip(cluster.redis, cluster.clients):
            for option in ("--bigkeys", "--memkeys", "--memkeys-samples 0"):
                out = subprocess.run(["redis-cli", "-p", str(port), *option.split()], check=True,
                                     capture_output=True, text=True, env=environment()).stdout
                found = dict(re.findall(r"Biggest +\w+ found '\"(\S+)\"' has (\d+)", out))
                assert "Sampled 12 keys" in out and len(found) == 6, out
                assert all(name.startswith("large:") for name in found), out
                usage = call(client, "MEMORY", "USAGE", "large:set")
                assert int(found["large:set"]) == (200 if option == "--bigkeys" else usage), out


def dump_of_expiring_fields(shape: Shape) -> bytes:
    fields = (length(1) + text(b"field:%d" % e) + text(b"value") for e in range(shape.elements))
    value = struct.pack("<Q", YEAR_2100_MS) + length(shape.elements) + b"".join(fields)
    return rdb(*(key(24, b"key:%d" % k, value) for k in range(shape.keys)), header=b"REDIS0012")


def the_import_estimate_matches_used_memory(build: Path) -> None:
    """If this fails after a change of layout, adjust src/cli/import/import_footprint.c."""
    errors = []
    with Cluster(build, 1) as cluster, redis_server(cluster.path("source")) as (source, _):
        node = cluster.clients[0]
        dump = cluster.path("source") / "dump.rdb"
        for shape in SHAPES + EXPIRING_FIELDS:
            if shape in EXPIRING_FIELDS:
                dump.write_bytes(dump_of_expiring_fields(shape))
            else:
                call(source, "FLUSHALL")
                call(source, "EVAL", shape.script(), 0)
                call(source, "SAVE")
            before = emptied_memory(node)
            done = cluster.control("import", str(dump), "-p", str(cluster.redis[0]))
            found = re.search(rf"memory: {shape.keys} keys need about (\S+) (\w+)", done.stderr)
            assert done.returncode == 0 and found and "memory" not in done.stdout, done
            estimate = float(found[1]) * UNITS[found[2]]
            errors += find_error(shape, estimate, settled_memory(node) - before, IMPORT_ERROR_MAX)
    assert not errors, "\n".join(errors)


def an_import_stops_if_the_data_will_not_fit(build: Path) -> None:
    with Cluster(build, 1) as cluster, redis_server(cluster.path("source")) as (source, port):
        node = cluster.clients[0]

        def run(status: int, says: str, *arguments: str) -> None:
            done = cluster.control("import", *arguments, "-p", str(cluster.redis[0]))
            assert done.returncode == status and says in done.stderr, done

        def dump(name: str, keys: int) -> str:
            items = (string(f"{name}{i}".encode(), bytes(10_000)) for i in range(keys))
            cluster.path(name).write_bytes(rdb(*items))
            return str(cluster.path(name))

        call(node, "CONFIG", "SET", "maxmemory", emptied_memory(node) + 1_000_000)
        large, first, second = dump("large", 110), dump("first", 60), dump("second", 60)
        run(1, "raise maxmemory. The cluster is unchanged.", large)
        call(source, "SETRANGE", "key", 1_100_000, "x")
        run(1, "will not fit", f"redis://127.0.0.1:{port}", "--cut-over")
        assert call(node, "DBSIZE") == 0
        run(0, "maxmemory allows", first)
        run(0, "it replaces existing keys", first)
        run(1, "or delete keys in the cluster", second)
        assert call(node, "DBSIZE") == 60
        run(0, "maxmemory allows", second, "--force")
        run(0, "importing it anyway", f"redis://127.0.0.1:{port}", "--cut-over", "--force",
            "--ignore-memory")
        assert call(node, "STRLEN", "key") == 1_100_001


if __name__ == "__main__":
    sys.exit(run_tests([
        memory_usage_matches_used_memory,
        redis_cli_finds_the_largest_keys,
        the_import_estimate_matches_used_memory,
        an_import_stops_if_the_data_will_not_fit,
    ]))
