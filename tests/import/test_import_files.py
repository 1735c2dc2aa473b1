"""test_import_files.py -- quorumctl import: bad files remove nothing, and good files arrive whole."""

import gzip
import json
import lzma
import os
import shutil
import struct
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest

from inputs import (YEAR_2100_MS, aof, document, key, length, library, listpack, module, payload, rdb,
                    string, text)
from lib.cluster import PATIENCE_SECONDS, Client, Cluster, environment, redis_server

PRICE = "redis.register_function('price', function() return %d end)"
GOOD = rdb(string(b"a"), string(b"b"))
MODULE_KEY = key(7, b"series", module("graphdata", 6, b"nodes"))
OPTIONS = {
    "proto-max-bulk-len": "512mb",
    "command-max-growth": "1gb",
    "command-max-steps": "500000000",
    "json-and-search": "yes",
    "maxmemory": "0",
    "maxmemory-policy": "noeviction",
}


class Rig:
    """A cluster, and a directory of its own for each test."""

    def __init__(self, cluster: Cluster, directory: Path) -> None:
        self.cluster = cluster
        self.client = cluster.nodes[-1].client()
        self.directory = directory
        for option, value in OPTIONS.items():
            self("CONFIG", "SET", option, value)
        self.empty()

    def __call__(self, *command: object) -> Any:
        return self.client.ask(*command)

    def empty(self) -> None:
        self("FLUSHALL")
        self("FUNCTION", "FLUSH")

    def fill(self) -> None:
        """Data that a failed import must leave alone."""
        self.empty()
        self("SET", "old", "1")
        self("FUNCTION", "LOAD", "#!lua name=old\n" + PRICE % 1)

    def keys(self) -> str:
        return b" ".join(sorted(self("KEYS", "*"))).decode()

    def write(self, name: str, data: bytes) -> None:
        (self.directory / name).parent.mkdir(exist_ok=True)
        (self.directory / name).write_bytes(data)

    def run(self, line: str, status: int = 0, says: str = "") -> None:
        """Runs a line of bash in which "import" is quorumctl's."""
        program = f'"{self.cluster.build}/quorumctl" import -p {self.cluster.nodes[-1].port}'
        done = subprocess.run(
            ["bash", "-c", f'import() {{ {program} "$@"; }}; {line}'],
            cwd=self.directory,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            timeout=PATIENCE_SECONDS * 3,
            env=environment(TMPDIR=str(self.directory)),
        )
        output = done.stdout.decode(errors="replace")
        assert done.returncode == status and says in output, f"{line}: {done.returncode}\n{output}"
        assert not list(self.directory.glob("quorumctl-*")), f"{line} left a temporary file"

    def load(self, data: bytes, status: int = 0, says: str = "") -> None:
        self.write("input", data)
        self.run("import input", status, says)

    def refuses(self, line: str, says: str, status: int = 1) -> None:
        """After fill: the line fails with --force, and changes nothing."""
        self.run(line + " --force", status, says)
        assert self.keys() == "old" and self("FCALL", "price", 0) == 1, line
        assert len(self("FUNCTION", "LIST")) == 1, line

    def refuses_file(self, data: bytes, says: str) -> None:
        self.write("input", data)
        self.refuses("import input", says)

    @contextmanager
    def redis(self, *options: str) -> Iterator[tuple[Client, int]]:
        with redis_server("--dir", self.directory, "--repl-diskless-sync-delay", 0, *options) as port:
            yield Client(port), port


@pytest.fixture
def rig(cluster: Cluster, tmp_path: Path) -> Rig:
    return Rig(cluster, tmp_path)


# ---- Nothing is removed for bad input ----


def test_bad_input_removes_nothing(rig):
    rig.fill()
    for data, says in (
        (b"", "it is empty"),
        (b"REDIS", "neither a Redis database file"),
        (GOOD[:-3], "truncated or damaged"),
        (GOOD + GOOD, "a second RDB file"),
        (GOOD + b"something else", "what follows is not a command"),
        (rdb(), "no keys, libraries or commands"),
        (b"# a comment\n", "no keys, libraries or commands"),
        (b"# redis.conf\nport 6379\n", "neither a Redis database file"),
        (aof("SELECT 0"), "no keys, libraries or commands"),
        (aof("MULTI", "SET a 1"), "no complete command"),
        (aof("SET a 1").replace(b"\r", b""), "no complete command"),
        (aof("SET a 1") + bytes(100), "at byte 27: the file is damaged"),
        (aof("SET a 1", "SET b 2", "SET c 3").replace(b"$1\r\n2", b"$99\r\n2"), "may be damaged"),
        (gzip.compress(GOOD), "zcat FILE | quorumctl import -"),
        (lzma.compress(GOOD), "xzcat FILE"),
        (b"SQLite format 3\0", "quorumctl restore"),
        (rdb(key(99, b"grid", b""), header=b"REDIS0014"), '"grid" has RDB type 99 (unknown to this version)'),
    ):
        rig.refuses_file(data, says)
    rig.write("good", GOOD)
    rig.write("cut.aof", aof("SET a 1", "SET b 2")[:-3])
    rig.refuses("zcat typo.gz | import -", "standard input: it is empty")
    rig.refuses("import <(zcat typo.gz)", "did the program that writes it fail?")
    rig.refuses("cat cut.aof | import -", "may have failed")
    rig.refuses("tar cf all.tar good; import all.tar", "tar archive")
    rig.refuses("import /dev/null", "not a regular file", 4)
    rig.refuses("import good typo", "No such file", 4)
    rig.refuses("import good ./good", "named twice")
    rig.refuses("import .", "no manifest")


def test_what_the_cluster_would_refuse_removes_nothing(rig):
    rig.fill()
    rig("CONFIG", "SET", "proto-max-bulk-len", "1mb")
    broken = "#!lua name=broken\nredis.register_function('f')"
    for data, says in (
        (rdb(string(b"a"), MODULE_KEY), "module graphdata"),
        (rdb(string(b"a"), b"\xfe\x10", string(b"b")), "databases 0 to 15"),
        (rdb(string(b"a"), library("broken", "this is not Lua")), "name=broken"),
        (rdb(string(b"a"), key(20, b"set", text(b"no listpack"))), "its value is damaged"),
        (rdb(string(b"a", bytes(1048577))), "proto-max-bulk-len"),
        (aof("SET a 1", "TS.ADD series 1 1"), "unknown command 'TS.ADD'"),
        (aof("XGROUP CREATE s g 0 MKSTREAM", "XGROUP NEWER s g"), "unknown subcommand"),
        (aof("SELECT 16", "SET a 1"), "databases 0 to 15"),
        (aof("SET a 1", "MOVE a 16"), "databases 0 to 15"),
        (aof([b"FUNCTION", b"LOAD", broken.encode()]), "name=broken"),
        (aof([b"SET", b"a", bytes(1048577)]), "is too large for one write"),
    ):
        rig.refuses_file(data, says)
    rig("CONFIG", "SET", "maxmemory", "2mb")
    rig.refuses_file(rdb(*(string(b"{a}%d" % i, bytes(100000)) for i in range(30))), "raise maxmemory")
    rig("CONFIG", "SET", "maxmemory", "0")
    rig.write("dump", GOOD)
    rig.write("log", aof("INCR a"))
    for denied, name in dict(restore="dump", function="dump", multi="log", quorum="log").items():
        rig("ACL", "SETUSER", "mover", "reset", "on", ">word", "~*", "+@all", f"-{denied}")
        says = "may not run transactions" if denied == "multi" else "NOPERM"
        if denied == "quorum" and len(rig.cluster.shards) > 1:
            says = "must be allowed to run QUORUM SHARDS"
        rig.refuses(f"import {name} --user mover -a word", says)
    rig.empty()  # the advice of the message
    rig.write("input", rdb(string(b"a"), MODULE_KEY))
    rig.run("import input --force", 1, "not taken: 1")
    assert rig.keys() == "a"


def test_a_live_source_is_checked_too(rig):
    rig.fill()
    with rig.redis("--databases", "20") as (source, port):
        source.ask("SET", "a", "1")
        source.ask("SELECT", "17")
        source.ask("SET", "far", "1")
        rig.refuses(f"import redis://127.0.0.1:{port} --cut-over", "databases 0 to 15")
        source.ask("FUNCTION", "LOAD", "#!lua name=new\n" + PRICE % 2)
        rig.refuses(f"import redis://127.0.0.1:{port}/5 --cut-over", "has no data to import")
        source.ask("FLUSHALL")
        source.ask("FUNCTION", "FLUSH")
        rig.refuses(f"import redis://127.0.0.1:{port} --cut-over", "has no data to import")


def test_a_redis_server_is_no_target(rig):
    """The default port is also that of the server that is to be left."""
    rig.write("dump", GOOD)
    rig.write("log", aof("SET a 1"))
    with rig.redis() as (server, port):
        server.ask("SET", "a", "newer")
        for line in ("dump --force", "dump", "log --force"):
            done = rig.cluster.control("import", *f"{rig.directory}/{line} -p {port}".split())
            assert server.ask("GET", "a") == b"newer", line
            assert done.returncode == 1 and "not a Quorum node" in done.stderr, done


def test_eviction_fails_the_import(rig):
    rig("CONFIG", "SET", "maxmemory", "2mb", "maxmemory-policy", "allkeys-lru")
    rig.load(aof(*([b"SET", b"%d" % i, bytes(10000)] for i in range(500))), 1, "cluster evicted")
    rig.empty()
    rig.load(GOOD)  # earlier evictions do not count


def test_force_replaces_libraries(rig):
    rig.write("input", rdb(library("new", PRICE % 2 + " return -- ends in a comment")))
    for has_keys in (True, False):
        rig.fill()
        if not has_keys:
            rig("FLUSHALL")
        rig.run("import input --force")
        assert (rig.keys(), rig("FCALL", "price", 0), len(rig("FUNCTION", "LIST"))) == ("", 2, 1)


# ---- Good input ----


def test_pipes_are_read(rig):
    rig.write("dump.gz", gzip.compress(GOOD))
    os.mkfifo(rig.directory / "fifo")
    with rig.redis() as (source, port):
        source.ask("MSET", "a", "1", "b", "2")
        for line in (
            "import <(zcat dump.gz) --force",
            "zcat dump.gz | import - --force",
            "zcat dump.gz | import /dev/stdin --force",
            "zcat dump.gz >fifo & import fifo --force",
            "(zcat dump.gz; echo) | import - --force",
            f"redis-cli -p {port} --rdb - | import - --force",
        ):
            rig.fill()
            rig.run(line, 0, "taken: 2 keys")
            assert rig.keys() == "a b", line


def test_a_cut_tail_is_dropped(rig):
    whole = aof("SET a 1", "MULTI", "SET b 1", "EXEC")
    for before in (b"", rdb()):
        for tail in (b"*", aof("SET c 1")[:-1], aof("MULTI", "SET c 1"), b"#TS:17"):
            rig.fill()
            rig.write("input", before + whole + tail)
            says = f"the {len(tail)} bytes from byte {len(before + whole)} on are not imported"
            rig.run("import input --force", 0, says)
            assert rig.keys() == "a b"


def test_the_parts_of_an_append_only_file_come_together(rig):
    lines = 'file "my app.9.incr.aof" seq 9 type i\r\n# note\n'
    lines += 'type b seq 2 file "my app.2.base.rdb"\n'
    lines += 'file "my app.8.incr.aof" seq 8 type h\nfile "my app.10.incr.aof" seq 10 type i'
    rig.write("d/my app.manifest", lines.encode())
    rig.write("d/temp-my app.manifest", b"")
    rig.write("d/my app.2.base.rdb", rdb(string(b"a", b"base")))
    rig.write("d/my app.9.incr.aof", aof("APPEND a 9"))
    rig.write("d/my app.10.incr.aof", aof("APPEND a 10"))
    for line in ("d", "d/", "d/my*.manifest", "d/*.rdb d/*.9.* d/*.10.*"):
        rig.fill()
        rig.run(f"import {line} --force")
        assert rig.keys() == "a" and rig("GET", "a") == b"base910", line
    rig.fill()
    for line in ("d/*.rdb", "d/*.10.*", "d/*.9.* d/*.10.*", "d/*.rdb d/*.9.*", "d/*.rdb d/*.10.*"):
        rig.refuses(f"import {line}", "only a part of an append-only file")
    rig.run("import d/*.10.*", 1, "name the directory")
    rig.refuses("import d/*.rdb d/*.10.* d/*.9.*", "does not follow")
    rig.refuses("import d d/*.rdb", "named twice")
    shutil.copytree(rig.directory / "d", rig.directory / "e", ignore=shutil.ignore_patterns("*st"))
    rig.refuses("import e/*.9.* e/*.10.*", "only a part of an append-only file")
    rig.write("d/other.manifest", b"file other.1.incr.aof seq 1 type i\n")
    rig.refuses("import d", "d/other.manifest")
    rig.refuses("import d/other.manifest", "No such file", 4)
    rig.write("d/my app.9.incr.aof", aof("APPEND a 9")[:-1])
    rig.refuses("import d/my*.manifest", "not the last part")
    rig.write("d/my app.2.base.rdb", b"")
    rig.refuses("import d/my*.manifest", "it is empty")
    joined = b"file x type b\rfile y type i\r"
    for manifest in (b"", b"file x seq 1", b"file ../x type i\n", b"file x type b\n" * 2, joined):
        rig.write("d/other.manifest", manifest)
        rig.refuses("import d/other.manifest", "is not valid" if manifest else "lists no files")


def stream(stored_length: int, rest: bytes) -> bytes:
    """A stream with the entries 5-0 and 5-1; rest follows its last ID."""
    node = listpack(2, 0, 1, b"f", 0, 2, 0, 0, b"v", 4, 2, 0, 1, b"w", 4)
    return b"\1" + text(struct.pack(">QQ", 5, 0)) + node + bytes([stored_length, 5, 1]) + rest


def test_older_and_newer_forms_arrive(rig):
    entries = [[b"5-0", [b"f", b"v"]], [b"5-1", [b"f", b"w"]]]
    for description in (b"\0", b"\1" + text(b"about")):
        code = text((PRICE % 7).encode())
        rig.load(rdb(b"\xf6" + text(b"old") + text(b"LUA") + description + code))
        assert rig("FCALL", "price", 0) == 7
    early = b"\2" + length(YEAR_2100_MS) + text(b"f") + text(b"v") + b"\0" + text(b"g") + text(b"w")
    valkey = b"\2\1f\1v" + struct.pack("<q", YEAR_2100_MS) + b"\1g\1w" + struct.pack("<q", -1)
    for header, kind, value in (
        (b"REDIS0012", 22, early),
        (b"REDIS0012", 23, listpack(b"f", b"v", YEAR_2100_MS, b"g", b"w", 0)),
        (b"VALKEY080", 22, valkey),
        (b"VALKEY081", 22, valkey),
    ):
        rig.empty()
        rig.load(rdb(key(kind, b"h", value), header=header))
        assert rig("HPEXPIRETIME", "h", "FIELDS", 2, "f", "g") == [YEAR_2100_MS, -1]
    rig.load(rdb(key(15, b"s", stream(3, b"\0"))))
    assert rig("XLEN", "s") == 2 and rig("XRANGE", "s", "-", "+") == entries

    first, second, time = struct.pack(">QQ", 5, 0), struct.pack(">QQ", 5, 1), struct.pack("<q", 9)
    head = bytes([5, 0, 0, 0, 2])
    group = text(b"g") + bytes([5, 1, 2, 2]) + first + time + b"\3" + second + time + b"\1"
    group += b"\1" + text(b"c") + time + time + b"\1" + first + b"\1" + second
    producers = b"\x10\x10\1" + text(b"p") + b"\1" + text(b"id") + b"\5\0" + b"\1\0"
    metadata = b"\xf3\1meta\2\5\0"
    newer = key(26, b"s4", stream(2, head + b"\0" + producers))
    newer += key(27, b"s5", stream(2, head + b"\1" + group + producers))
    newer += metadata + string(b"marked") + key(2, b"empty", b"\0")
    rig.empty()
    rig.load(rdb(newer, header=b"REDIS0014"))
    assert rig.keys() == "marked s4 s5"
    assert rig("XRANGE", "s4", "-", "+") == rig("XRANGE", "s5", "-", "+") == entries
    pending = [(row[0], row[1], row[3]) for row in rig("XPENDING", "s5", "g", "-", "+", 9)]
    assert pending == [(b"5-0", b"c", 3), (b"5-1", b"", 1)]
    assert rig("XPENDING", "s5", "g")[3] == [[b"c", b"1"]]
    for name in ("s4", "s5"):
        assert rig("XINFO", "STREAM", name)[14:26:2][-2:] == [b"iids-added", b"iids-duplicates"]
        assert rig("XINFO", "STREAM", name)[15:26:2] == [16, 16, 0, 0, 1, 0]
    rig.load(rdb(key(25, b"gone", bytes(8) + listpack(b"f", b"v", 1000))), 0, "not taken: 0")


# ---- Values larger than one write ----

FILL = """
local pad = string.rep('x', 40)
for i = 1, 3000 do
    redis.call('RPUSH', 'list', i % 7 == 0 and i or pad .. i)
    redis.call('SADD', 'set', pad .. i)
    redis.call('HSET', 'hash', i, pad .. i)
    redis.call('ZADD', 'zset', i / 7, pad .. i)
    redis.call('XADD', 'stream', '1-' .. i, i % 5 == 0 and 'other' or 'f', i, 'g', pad)
    redis.call('XADD', 'busy', '1-' .. i, 'f', i)
    redis.call('APPEND', 'string', pad .. i)
end
for i = 1, 500 do
    redis.call('SADD', 'intset', i)
    redis.call('HSET', 'packed', i, -i)
end
redis.call('ZADD', 'zset', 'inf', 'top', '-inf', 'bottom', '5e-324', 'tiny')
redis.call('RPUSH', 'padded', string.rep('x', 16378), 'next')
for name, count in pairs({stream = 10, busy = 1200}) do
    redis.call('XGROUP', 'CREATE', name, 'group', 0)
    redis.call('XGROUP', 'CREATE', name, 'unused', '$')
    redis.call('XGROUP', 'CREATECONSUMER', name, 'group', 'idle')
    redis.call('XREADGROUP', 'GROUP', 'group', 'one', 'COUNT', count, 'STREAMS', name, '>')
    redis.call('XREADGROUP', 'GROUP', 'group', '2', 'COUNT', count, 'STREAMS', name, '>')
    redis.call('XCLAIM', name, 'group', '2', 0, '1-4')
    redis.call('XDEL', name, '1-5', '1-3000')
    redis.call('XTRIM', name, 'MINID', '1-3')
end
for _, name in ipairs({'list', 'stream', 'string'}) do
    redis.call('PEXPIREAT', name, ARGV[1])
end
"""


def describe_stream(client: Client, name: bytes, has_times: bool) -> list[Any]:
    def fields(flat: list[Any]) -> dict[bytes, Any]:
        return dict(zip(flat[::2], flat[1::2]))

    info = fields(client.ask("XINFO", "STREAM", name, "FULL", "COUNT", 0))
    wanted = (b"length", b"last-generated-id", b"max-deleted-entry-id", b"entries-added")
    facts = [info[field] for field in (*wanted, b"entries")]
    for group in map(fields, info[b"groups"]):
        facts += [group[f] for f in (b"name", b"last-delivered-id", b"entries-read", b"pending")]
        for consumer in map(fields, group[b"consumers"]):
            facts += [consumer[b"name"], consumer[b"pending"], has_times and consumer[b"seen-time"]]
    return facts


def describe(client: Client, name: bytes, has_times: bool) -> Any:
    """All that a key holds, in a form that Redis and Quorum share."""
    kind = client.ask("TYPE", name)
    if kind == b"stream":
        value: Any = describe_stream(client, name, has_times and name != b"busy")
    elif kind == b"hash":
        flat = client.ask("HGETALL", name)
        value = dict(zip(flat[::2], flat[1::2]))
    elif kind == b"zset":
        flat = client.ask("ZRANGE", name, 0, -1, "WITHSCORES")
        value = list(zip(flat[::2], map(float, flat[1::2])))
    elif kind == b"set":
        value = sorted(client.ask("SMEMBERS", name))
    else:
        value = client.ask(*(("GET", name) if kind == b"string" else ("LRANGE", name, 0, -1)))
    return kind, value, client.ask("PEXPIRETIME", name)


def expect_same(rig: Rig, source: Client, has_times: bool = True) -> None:
    names = sorted(source.ask("KEYS", "*"))
    assert names and rig.keys() == b" ".join(names).decode(), rig.keys()
    for name in names:
        ours, theirs = describe(rig.client, name, has_times), describe(source, name, has_times)
        assert ours == theirs, f"{name!r} differs: {str(ours)[:300]} != {str(theirs)[:300]}"


def test_large_values_come_in_parts(rig):
    """The smallest budgets make these values large."""
    with rig.redis() as (source, _):
        source.ask("SELECT", 3)
        source.ask("EVAL", FILL, 0, YEAR_2100_MS)
        source.ask("SAVE")
        rig("SELECT", 3)
        rig("RPUSH", "list", "replaced")
        rig("SET", "hash", "replaced", "EX", 1000)
        rig("CONFIG", "SET", "command-max-growth", "64kb", "command-max-steps", 1000000)
        rig.run("import dump.rdb", 0, "taken: 10 keys")
        rig("CONFIG", "SET", "command-max-steps", OPTIONS["command-max-steps"])
        expect_same(rig, source)


def test_idempotent_ids_and_released_entries_come_in_parts(rig):
    additions = [("XADD", "s", "IDMP", i % 20, i, "*", "f", "v") for i in range(1500)]
    ids = rig.client.pipeline(additions)
    rig("XGROUP", "CREATE", "s", "g", 0)
    rig("XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", ">")
    rig("XNACK", "s", "g", "SILENT", "IDS", 3, ids[9], ids[1], ids[5])
    rig("XDEL", "s", ids[5])
    value = rig("DUMP", "s")
    rig.empty()
    rig("CONFIG", "SET", "command-max-growth", "64kb")
    rig.load(rdb(key(value[0], b"s", value[1:-10]), header=b"REDIS0014"))
    assert rig.client.pipeline(additions) == ids
    assert rig("XLEN", "s") == 1499 and rig("XPENDING", "s", "g")[::3] == [1500, [[b"c", b"1497"]]]
    claimed = rig("XREADGROUP", "GROUP", "g", "d", "CLAIM", 10**9, "STREAMS", "s", ">")[0][1]
    assert [(entry[0], entry[3]) for entry in claimed] == [(ids[9], 0), (ids[1], 0)]


def test_fields_keep_their_times_in_parts(rig):
    def timed(times: list[int]) -> bytes:
        fields = (length(t) + text(b"%d" % i) + text(bytes(50)) for i, t in enumerate(times))
        return struct.pack("<q", 1) + length(len(times)) + b"".join(fields)

    times = [(0, 1000, YEAR_2100_MS, YEAR_2100_MS, YEAR_2100_MS + i)[i % 5] for i in range(1500)]
    rig("CONFIG", "SET", "command-max-growth", "64kb")
    rig("SET", "over", "replaced")
    rig.load(rdb(key(24, b"h", timed(times)), key(24, b"over", timed([1000] * 1500))))
    assert rig.keys() == "h" and rig("HLEN", "h") == 1200 and rig("TTL", "h") == -1
    found = rig("HPEXPIRETIME", "h", "FIELDS", len(times), *range(len(times)))
    assert found == [{0: -1, 1000: -2}.get(time, time) for time in times]


def test_a_failed_part_leaves_the_old_value(rig):
    members = [text(b"%050d" % i) for i in range(2000)]
    rig("CONFIG", "SET", "command-max-growth", "64kb")
    rig("SET", "set", "old")
    twice = key(2, b"set", length(2001) + b"".join(members) + members[0])
    rig.load(rdb(twice, string(b"next")), 1, "not all of them arrived")
    assert rig.keys() == "next set" and rig("GET", "set") == b"old"


def test_large_commands_come_in_parts(rig):
    words = [b"%060d" % i for i in range(2000)]
    commands = [[verb, verb, *words] for verb in (b"RPUSH", b"LPUSH", b"SADD", b"HSET", b"ZADD")]
    commands += [[b"SET", b"s", b"".join(words), b"PXAT", b"%d" % YEAR_2100_MS]]
    commands += [[b"APPEND", b"s", b"".join(words)]]
    commands += [[b"MULTI"], *([b"RPUSH", b"t", word] for word in words), [b"EXEC"]]
    rig.write("appendonly.aof", aof(*commands))
    rig("CONFIG", "SET", "command-max-growth", "64kb")
    rig.fill()
    rig.run("import appendonly.aof --force", 0, "2007 changes")
    with rig.redis("--appendonly", "yes") as (source, _):
        expect_same(rig, source)


@pytest.mark.one_topology(1, "the limit belongs to one Raft group, and three would need nine nodes")
def test_several_nodes_take_less_in_one_write(rig):
    """With this request-timeout they refuse a write of over 8 MB."""
    pieces = [os.urandom(1 << 20) for _ in range(8)]
    value = b"".join(pieces)
    transaction = [[b"MULTI"], *([b"RPUSH", b"list", piece] for piece in pieces), [b"EXEC"]]
    data = rdb(string(b"dumped", value), key(1, b"element", b"\1" + text(value)))
    data += aof([b"SET", b"set", value], [b"RPUSH", b"list", *pieces], *transaction)
    rig.write("input", data)
    with Cluster(rig.cluster.build, 1, 3, ["--request-timeout=500"], first_leads=True) as cluster:
        client = cluster.client()
        done = cluster.control("import", str(rig.directory / "input"), "-p", cluster.nodes[1].port)
        assert "1: an element is too large for one write" in done.stdout, done.stdout + done.stderr
        assert "not taken: 1\n" in done.stdout and done.returncode == 1, done.stdout
        client.ask("CONFIG", "SET", "request-timeout", 60000)
        assert client.ask("MGET", "dumped", "set") == [value, value]
        assert client.ask("LRANGE", "list", 0, -1) == pieces * 2


# ---- What a server accepts only from its master ----


def test_replay_equals_that_of_redis(rig):
    """Each time in the past is followed by a command that needs the key."""
    commands: list[str | list[bytes]] = [f"XADD s 1-{i} f v" for i in range(1, 9)]
    commands += [
        "XADD s MAXLEN = 7 LIMIT 100 LIMIT 1 2-0 f v",
        "XADD s LIMIT 1 NOMKSTREAM MINID = 1-5 3-0 f v",
        "XTRIM s MAXLEN = 4 LIMIT 1 LIMIT 1",
        "XGROUP CREATE s g 0 ENTRIESREAD -1",
        "XCLAIM s g c 0 2-0 TIME 1000 RETRYCOUNT 3 FORCE JUSTID LASTID 2-0",
        "XCLAIM s g c 0 1-1 TIME 1000 RETRYCOUNT 3 FORCE JUSTID LASTID 2-0",
        "XGROUP SETID s g 3-0 ENTRIESREAD 10",
        "XADD empty MAXLEN 0 0-1 x y",
        "XSETID empty 0-0 ENTRIESADDED 0 MAXDELETEDID 0-0",
        *("XADD rewound 9-0 f v", "XDEL rewound 9-0", "XSETID rewound 1-0", "XADD rewound 2-0 f v"),
        "XADD all MINID = 18446744073709551615-18446744073709551615 LIMIT 5 1-1 f v",
        *("SET set a PXAT 1000", "APPEND set b", "PERSIST set"),
        *("RPUSH list a", "PEXPIREAT list 1000", "RPUSH list b", "PERSIST list"),
        [b"RESTORE", b"restored", b"1000", payload(b"\0\1a", 10), b"ABSTTL", b"IDLETIME", b"5"],
        [b"RESTORE-ASKING", b"migrated", b"0", payload(b"\0\1a", 10)],
        *("PERSIST restored", "SET far v PXAT 9223372036854775806", "SET gone 1 PXAT 1000"),
        *("INCR gone", "RPUSH new a", "PEXPIREAT new 1000", "RPUSH new b", f"PEXPIREAT new {YEAR_2100_MS}"),
        "XADD field MAXLEN = 5 LIMIT 1 1-1 limit 1",
        *("PFADD log a b", "PFCOUNT log", "PFDEBUG TODENSE log", "PFMERGE {log}merged log"),
    ]
    rig.write("appendonly.aof", aof(*commands))
    rig.fill()
    rig.run("import appendonly.aof --force", 0, f"{len(commands)} changes")
    with rig.redis("--appendonly", "yes") as (source, _):
        expect_same(rig, source, has_times=False)


def test_commands_of_later_servers_arrive(rig):
    valkey = b"\x16\1\1f\1v" + struct.pack("<q", YEAR_2100_MS)
    producers = b"\x1a" + stream(2, bytes([5, 0, 0, 0, 2, 0, 16, 16, 0, 0, 0]))
    commands: list[str | list[bytes]] = [
        [b"FUNCTION", b"RESTORE", payload(b"", 80), b"FLUSH"],
        [b"FUNCTION", b"RESTORE", payload(library("later", PRICE % 8), 80)],
        [b"RESTORE", b"valkey", b"0", payload(valkey, 80)],
        [b"RESTORE", b"s", b"0", payload(producers, 13)],
        *("XCFGSET s IDMP-MAXSIZE 5", "XIDMPRECORD s p i 5-1"),
        "XADD s KEEPREF IDMP p j MAXLEN = 2 LIMIT 1 6-0 f v",
        *("XADD t IDMP p i 9000000000000-0 f v", "XADD t IDMP p i 9000000000001-0 f v"),
        *("XADD t IDMP p i * f v", "XADD t IDMP p i 9000000000001-0 f v"),
        *("XGROUP CREATE t g 0", "XNACK t g FAIL IDS 1 9000000000000-0 RETRYCOUNT 4 FORCE"),
        *("HSETEX h NX PXAT 1000 FIELDS 2 a 1 gone 1", "HINCRBY h a 1", "HPERSIST h FIELDS 1 a"),
        *("HSETEX h FIELDS 1 b 3 PXAT 1000", f"HPEXPIREAT h {YEAR_2100_MS} FIELDS 1 b XX"),
    ]
    rig.write("input", aof(*commands))
    rig.fill()
    rig.run("import input --force", 0)
    assert rig("XADD", "t", "IDMP", "p", "i", "*", "f", "v") == b"9000000000001-0"
    assert rig("XLEN", "t") == 2 and rig("XINFO", "STREAM", "s")[16:18] == [b"idmp-maxsize", 5]
    assert rig("XPENDING", "t", "g", "-", "+", 9) == [[b"9000000000000-0", b"", -1, 4]]
    assert rig("FCALL", "price", 0) == 8
    assert rig("HPEXPIRETIME", "valkey", "FIELDS", 1, "f") == [YEAR_2100_MS]
    assert [entry[0] for entry in rig("XRANGE", "s", "-", "+")] == [b"5-1", b"6-0"]
    assert rig("HMGET", "h", "a", "b", "gone") == [b"2", b"3", None]
    assert rig("HPEXPIRETIME", "h", "FIELDS", 2, "a", "b") == [-1, YEAR_2100_MS]
    rig.empty()
    damaged = payload(b"\0\1a", 80).replace(b"a", b"b", 1)
    rig.load(aof([b"RESTORE", b"k", b"0", damaged]), 1, "checksum")
    rig.load(aof("XGROUP SETID absent g 0"), 1, 'not taken: "absent"')
    assert rig.keys() == ""


def test_padded_listpacks_go_both_ways(rig):
    """Redis 7.0 pads the length after an element of 2^14 - 1 or 2^21 - 1 bytes."""
    options = ["--sanitize-dump-payload", "yes"]
    options += [f"--{kind}-max-listpack-value 4000000" for kind in ("hash", "zset")]
    with rig.redis(*" ".join(options).split()) as (source, _):
        for size in (122, 125, 16377, 16378, 16379, 2097146):
            word = b"x" * size
            source.ask("XADD", f"stream{size}", "1-1", word, word)
            source.ask("XADD", f"stream{size}", "1-2", "f", word, word, "v")
            source.ask("RPUSH", f"list{size}", word, "next")
            source.ask("HSET", f"hash{size}", word, word, "f", "v")
            source.ask("ZADD", f"zset{size}", 1, word, 2, "next")
        names = source.ask("KEYS", "*")
        for name in names:
            rig("RESTORE", name, 0, source.ask("DUMP", name))
        expect_same(rig, source)
        for name in names:
            source.ask("RESTORE", name, 0, rig("DUMP", name), "REPLACE")
        expect_same(rig, source)


# ---- JSON, filters and sketches ----


def assert_round_trip(rig: Rig, *commands: str) -> None:
    """Makes keys, and imports their DUMP payloads as a file, with a time to live."""
    for command in commands:
        rig(*command.split())
    dumps = {name: rig("DUMP", name) for name in rig("KEYS", "*")}
    rig.empty()
    expiry = b"\xfc" + struct.pack("<Q", YEAR_2100_MS)
    rig.load(rdb(*(expiry + key(dump[0], name, dump[1:-10]) for name, dump in dumps.items())),
             says=f"Checked {len(dumps)} random keys: 0 are missing")
    assert {name: rig("DUMP", name) for name in rig("KEYS", "*")} == dumps
    assert {rig("PEXPIRETIME", name) for name in dumps} == {YEAR_2100_MS}


def test_documents_and_sketches_arrive(rig):
    assert_round_trip(rig, 'JSON.SET doc $ {"b":[1,2.0],"a":null}', "BF.MADD bloom a b", "CF.ADD cuckoo a",
                      "CMS.INITBYDIM counts 10 2", "CMS.INCRBY counts a 7", "TOPK.RESERVE top 2",
                      "TOPK.ADD top a a b", "TDIGEST.CREATE digest", "TDIGEST.ADD digest 1 2 3")
    assert rig("BF.MEXISTS", "bloom", "a", "b", "c") == [1, 1, 0]


def test_large_documents_and_sketches_arrive_in_parts(rig):
    rig("CONFIG", "SET", "command-max-growth", "3mb")  # a value of over 1.5 MB is split
    items = " ".join(map(str, range(300)))
    assert_round_trip(rig, "BF.RESERVE bloom 0.01 200 EXPANSION 3000", f"BF.MADD bloom {items}",
                      "CF.RESERVE cuckoo 1000000", f"CF.INSERT cuckoo ITEMS {items}",
                      "CF.RESERVE empty 1000000", "CMS.INITBYDIM counts 100000 3", "CMS.INCRBY counts a 7")
    rig("CONFIG", "SET", "proto-max-bulk-len", "1mb")
    odd = {"": None, 'a"\\\n.[*]\\u0041\0': {"null": None}, "z": 2**64 - 1, "\u00e9": 1.0}
    value = odd | {"rows": [0, ["x" * 999] * 500 + [odd], 1], "\\": odd | {"text": "\u20ac\n" * 150_000}}
    wanted = json.dumps(value, separators=(",", ":"), ensure_ascii=False)
    assert len(wanted.encode()) > 1 << 20
    long_name = document(b"name", json.dumps({"k" * (1 << 20): [1]}))
    rig.load(rdb(long_name, string(b"next")), 1, "paths exceed proto-max-bulk-len")
    assert rig("EXISTS", "name", "next") == rig("DEL", "next") == 1
    rig.load(rdb(document(b"doc", wanted)), says="taken: 1 keys")
    assert rig("JSON.GET", "doc").decode() == wanted and rig("TTL", "doc") == -1


def test_module_data_that_is_not_imported_is_named(rig):
    rig.fill()
    for item, says in (
        (key(7, b"early", module("ReJSON-RL", 0, 1)), "ReJSON-RL version 0"),
        (document(b"deep", "[" * 129 + "]" * 129), "128"),
        (key(7, b"cut", module("CMSk-TYPE", 0, 10, 2, 0, b"short")), "CMSk-TYPE version 0"),
    ):
        rig.refuses_file(rdb(string(b"a"), item), says)
    rig.write("input", rdb(b"\xf7" + module("scdtype00", 1, 1), b"\xf7" + module("ft_index0", 23, 1, 0), string(b"a")))
    rig.run("import input 2>&1 | grep -c skipped", 1, "0")
    rig.load(rdb(b"\xf7" + module("ft_index0", 23, 1, 1, b"idx\0"), string(b"a")), 1, "1 search indexes")


def test_the_json_option_is_checked(rig):
    rig.load(GOOD, says="run CONFIG SET json-and-search no")
    with rig.redis() as (source, port):
        source.ask("SET", "a", "1")
        rig.run(f"import redis://127.0.0.1:{port} --cut-over --force", 0, "the source has no JSON commands")
    rig.fill()
    rig("CONFIG", "SET", "json-and-search", "no")
    for data in rdb(document(b"doc", "{}")), aof("JSON.SET doc $ 1"):
        rig.refuses_file(data, "run CONFIG SET json-and-search yes")
    rig.write("input", GOOD)
    rig.run("import input 2>&1 | grep -c JSON", 1, "0")


def test_commands_of_modules_reach_their_shards(rig):
    first, second = rig.cluster.key_in(1), rig.cluster.key_in(2)
    rig.load(aof(f"JSON.SET {first} $ [1]", f"JSON.MSET {second} $ 2 {first} $[0] 3",
                 "BF.RESERVE full 0.001 1 NONSCALING",
                 "BF.ADD full a", "BF.ADD full b", "TDIGEST.CREATE {t}1", "TDIGEST.ADD {t}1 5",
                 "TDIGEST.MERGE {t}2 1 {t}1"))
    assert rig("JSON.MGET", first, second, ".") == [b"[3]", b"2"]
    assert rig("BF.CARD", "full") == 1 and rig("TDIGEST.MAX", "{t}2") == b"5"
