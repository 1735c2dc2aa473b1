"""test_export.py -- quorumctl export, checked with a real redis-server and with quorumctl import."""

import resource
import signal
import socket
import struct
import subprocess
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest

from lib.cluster import PATIENCE_SECONDS, Client, Cluster, environment, eventually, redis_server, slot_of

CLUSTER = {"options": ["--disk-reserve=0"]}
LATER_MS = int(time.time() + 86400) * 1000
TAGS = "bca"  # one for each of three shards
LARGE = 1500  # stored in parts; with PADDING, also converted in several pieces
PADDING = "." * 300
LIBRARY = "#!lua name=library\nredis.register_function('answer', function() return 42 end)"


class Exporter:
    """Runs quorumctl with its own TMPDIR, and checks that it leaves no temporary file."""

    def __init__(self, cluster: Cluster, directory: Path) -> None:
        self.cluster, self.directory = cluster, directory
        self.file = directory / "dump.rdb"

    def start(self, *words: Any, **more: Any) -> subprocess.Popen[bytes]:
        streams = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, **more}
        return subprocess.Popen([self.cluster.build / "quorumctl", *map(str, words)],
                                env=environment(TMPDIR=str(self.directory)), **streams)

    def check_clean(self) -> None:
        assert not [*self.directory.glob("quorumctl-*"), *self.directory.glob("*.part*")]

    def run(self, *words: Any, status: int = 0, **more: Any) -> tuple[bytes, bytes]:
        for _ in range(10):  # on a loaded machine, the shards may miss the second that a hold lasts
            process = self.start(*words, **more)
            output, errors = process.communicate(timeout=5 * PATIENCE_SECONDS)
            if b"did not hold its log" not in errors:
                break
        assert process.returncode == status, errors
        self.check_clean()
        return output, errors

    def live(self, *words: Any, **more: Any) -> tuple[bytes, bytes]:
        return self.run(*words, "-p", self.cluster.running(2).port, **more)

    @contextmanager
    def redis(self) -> Iterator[Client]:
        with redis_server("--dir", self.directory, "--sanitize-dump-payload", "yes") as port:
            yield Client(port)


def fill(client: Client) -> None:
    client.ask("FUNCTION", "LOAD", LIBRARY)
    for database in range(16):
        client.ask("SELECT", database)
        client.ask("MSET", *(word for tag in TAGS for word in (f"{{{tag}}}number", database)))
    client.ask("SWAPDB", 3, 4)
    for tag, database in zip(TAGS, (0, 15, 7)):
        client.ask("SELECT", database)
        client.ask("SET", f"{{{tag}}}text", tag * 40000, "PXAT", LATER_MS)
        for size in (3, LARGE):
            key = f"{{{tag}}}{size}"
            names = [f"{i}{PADDING}" for i in range(size)]
            client.ask("RPUSH", key + "list", *names)
            client.ask("PEXPIREAT", key + "list", LATER_MS + size)
            client.ask("SADD", key + "set", *names)
            client.ask("ZADD", key + "zset", *(word for pair in enumerate(names) for word in pair))
            client.ask("HSET", key + "hash", *(word for name in names for word in (name, tag)))
            client.ask("EVAL", "for i = 1, ARGV[1] do redis.call('XADD', KEYS[1], i, 'f', i) end", 1,
                       key + "stream", size)
            client.ask("XGROUP", "CREATE", key + "stream", "readers", 0)
            client.ask("XREADGROUP", "GROUP", "readers", "one", "COUNT", 2, "STREAMS",
                       key + "stream", ">")


def read_key(client: Client, key: bytes, has_field_times: bool) -> Any:
    kind = client.ask("TYPE", key).decode()
    value = client.ask(*{"string": ["GET", key], "list": ["LRANGE", key, 0, -1],
                         "set": ["SMEMBERS", key], "zset": ["ZRANGE", key, 0, -1, "WITHSCORES"],
                         "hash": ["HGETALL", key], "stream": ["XRANGE", key, "-", "+"]}[kind])
    if kind == "set":
        value.sort()
    elif kind == "hash":
        value = sorted(zip(value[::2], value[1::2]))
        if has_field_times:
            value += client.ask("HPEXPIRETIME", key, "FIELDS", len(value), *dict(value))
    elif kind == "stream":
        value.append(client.ask("XPENDING", key, "readers"))
    return kind, value, client.ask("PEXPIRETIME", key)


def contents(client: Client, has_field_times: bool = False) -> dict[Any, Any]:
    found = {"answer": client.ask("FCALL", "answer", 0)}
    for database in range(16):
        client.ask("SELECT", database)
        for key in client.ask("KEYS", "*"):
            found[database, key] = read_key(client, key, has_field_times)
    return found


@pytest.fixture(scope="module")
def filled(cluster: Cluster) -> Cluster:
    fill(cluster.client())
    return cluster


@pytest.fixture
def exporter(filled: Cluster, tmp_path: Path) -> Exporter:
    return Exporter(filled, tmp_path)


def test_redis_loads_all_types_databases_and_functions(exporter):
    output, _ = exporter.live("export", exporter.file)
    assert b"RDB version 10 for Redis 7.0 or later, 81 keys, 1 function libraries" in output
    assert exporter.file.stat().st_mode & 0o077 == 0
    with exporter.redis() as redis:
        assert contents(redis) == contents(exporter.cluster.client())


def test_backups_of_a_series_are_exported_also_through_pipes(exporter, shards):
    series, client = exporter.directory / "series", exporter.cluster.client()
    for value in ("old", "new"):
        client.ask("SET", "{b}number", value)
        exporter.live("backup", "--to", series)
    old, new = sorted(series.glob("quorum-*.db"), key=lambda path: int(path.stem.split("-")[-1]))
    assert shards > 1 or old.stat().st_size < new.stat().st_size / 2, "the old one is a delta"
    for source, value in ((old, b"old"), (series, b"new"), ("-", b"new")):
        with new.open("rb") as stdin:
            output, errors = exporter.run("export", "-", "--from", source, stdin=stdin)
        assert b"81 keys" in errors
        exporter.file.write_bytes(output)
        with exporter.redis() as redis:
            assert redis.ask("GET", "{b}number") == value
            assert redis.ask("LLEN", f"{{b}}{LARGE}list") == LARGE


def test_failures_name_a_remedy_and_leave_nothing(exporter):
    backup, file = exporter.directory / "backup.db", exporter.file
    exporter.live("backup", backup)

    def fails(status, text, *words, **more):
        assert text in exporter.run("export", *words, status=status, **more)[1].decode()
        assert not file.exists()

    def limit_files():
        resource.setrlimit(resource.RLIMIT_FSIZE, (100000, 100000))

    fails(4, "free disk space", file, "--from", backup, preexec_fn=limit_files)
    assert b"set TMPDIR" in exporter.live("export", file, status=4, preexec_fn=limit_files)[1]
    with open("/dev/full", "wb") as full:
        fails(4, "No space left on device; free disk space", "-", "--from", backup, stdout=full)
    fails(4, "has no series of backups", file, "--from", exporter.directory)
    fails(4, "missing.db", file, "--from", exporter.directory / "missing.db")
    fails(4, "choose a writable directory", file / "below", "--from", backup)
    fails(2, "takes 10", file, "--from", backup, "--rdb-version", 11)
    fails(2, "no connection options", file, "--from", backup, "-p", 1)
    fails(2, "would replace the backup", backup, "--from", backup, "--force")
    sound, damaged = backup.read_bytes(), exporter.directory / "damaged.db"
    for content in (sound[:len(sound) // 2], sound.replace(b"a" * 100, b"a" * 99 + b"x"), b"text"):
        damaged.write_bytes(content)
        fails(1, "use another backup", file, "--from", damaged)

    file.write_bytes(b"precious")
    assert b"--force replaces it" in exporter.run("export", file, "--from", backup, status=4)[1]
    exporter.run("export", file, "--from", damaged, "--force", status=1)
    assert file.read_bytes() == b"precious"
    exporter.run("export", file, "--from", backup, "--force")
    assert file.read_bytes().startswith(b"REDIS0010")


@pytest.mark.one_topology(1, "no node takes part")
def test_an_interrupted_export_leaves_nothing(exporter):
    with socket.create_server(("127.0.0.1", 0)) as silent:
        silent.settimeout(PATIENCE_SECONDS)
        process = exporter.start("export", exporter.file, "-h", "127.0.0.1",
                                 "-p", silent.getsockname()[1])
        with silent.accept()[0]:
            assert len(list(exporter.directory.iterdir())) == 2
            process.terminate()
            process.communicate()
    assert process.returncode == -signal.SIGTERM
    assert not list(exporter.directory.iterdir())


def test_ttls_of_hash_fields_need_version_12(exporter, build):
    client = exporter.cluster.client()
    client.ask("HSET", "{a}timed", "f", "v", "g", "w", "h", "x")
    client.ask("HPEXPIREAT", "{a}timed", LATER_MS + 5, "FIELDS", 1, "f")
    client.ask("HPEXPIREAT", "{a}timed", LATER_MS, "FIELDS", 1, "g")
    large = f"{{b}}{LARGE}hash"
    for field, later_ms in ((1, 9), (LARGE - 1, 0)):  # the earliest time is in the last piece
        client.ask("HPEXPIREAT", large, LATER_MS + later_ms, "FIELDS", 1, f"{field}{PADDING}")

    assert b"4 hash fields have a TTL" in exporter.live("export", exporter.file)[0]
    written = exporter.file.read_bytes()
    # As rdbLoadObject of Redis 7.4 reads it: the earliest time, and each time as 1 + its distance.
    assert written.startswith(b"REDIS0012")
    assert (b"\x18\x08{a}timed" + struct.pack("<Q", LATER_MS)
            + b"\x03" b"\x06\x01f\x01v" b"\x01\x01g\x01w" b"\x00\x01h\x01x") in written
    assert b"\x18\x0b" + large.encode() + struct.pack("<Q", LATER_MS) in written
    with Cluster(build, **CLUSTER) as target:
        exporter.run("import", exporter.file, "-p", target.running().port)
        assert contents(target.client(), True) == contents(client, True)

    _, errors = exporter.live("export", exporter.file, "--force", "--rdb-version", 10)
    assert b"dropped the TTLs of 4 hash fields" in errors
    with exporter.redis() as redis:
        assert contents(redis) == contents(client)
    client.ask("SELECT", 0)  # the next test shares the cluster, and needs it without these TTLs
    assert client.ask("DEL", "{a}timed") == 1
    assert client.ask("HPERSIST", large, "FIELDS", 2, f"1{PADDING}", f"{LARGE - 1}{PADDING}") == [1, 1]


def test_documents_and_sketches_return_through_an_import(exporter, build):
    client = exporter.cluster.client()
    wide = "[" + ",".join(f'"{number}{PADDING}"' for number in range(LARGE)) + "]"
    lines = ['JSON.SET {a}small $ {"b":1.0,"a":[]}', "JSON.SET {b}wide $ " + wide, "BF.ADD {c}bloom a",
             "CF.RESERVE {a}cuckoo 400000", "CF.ADD {a}cuckoo a", "CMS.INITBYDIM {b}counts 9 2",
             "TOPK.RESERVE {c}top 2", "TOPK.ADD {c}top a", "TDIGEST.CREATE {a}digest",
             "TDIGEST.ADD {a}digest 1 2", "FT.SUGADD {b}words Äb 2 PAYLOAD p", "FT.SUGADD {b}words c 1",
             "TS.ADD {c}series 1 2 LABELS room 1", f"PEXPIREAT {{a}}cuckoo {LATER_MS}"]
    names = {line.split()[1] for line in lines}
    for line in lines:
        client.ask(*line.split())
    wanted = {name: (client.ask("DUMP", name), client.ask("PEXPIRETIME", name)) for name in names}
    exporter.live("export", exporter.file)
    client.ask("DEL", *names)  # other tests share the cluster, and load its data into a plain Redis
    with Cluster(build, **CLUSTER) as target:
        exporter.run("import", exporter.file, "-p", target.running().port)
        ask = target.client().ask
        assert {name: (ask("DUMP", name), ask("PEXPIRETIME", name)) for name in names} == wanted


def test_plain_redis_loads_an_export_that_omits_what_needs_modules(exporter):
    client, series = exporter.cluster.client(), exporter.directory / "series"
    plain = contents(exporter.cluster.client())
    wide = "[" + ",".join(f'"{number}{PADDING}"' for number in range(LARGE)) + "]"
    lines = ["JSON.SET {a}small $ 1", "JSON.SET {b}wide $ " + wide, "JSON.SET {c}small $ 2", "BF.ADD {c}bloom a",
             "CF.RESERVE {a}cuckoo 400000", "CMS.INITBYDIM {b}counts 9 2", "TOPK.RESERVE {c}top 2",
             "TDIGEST.CREATE {a}digest", "TS.ADD {c}series 1 2"]
    for line in [*lines, "FT.CREATE found PREFIX 1 none: SCHEMA f TAG"]:
        client.ask(*line.split())
    exporter.live("backup", "--to", series)
    live, _ = exporter.live("export", exporter.file, "--omit", "modules")
    client.ask("DEL", *(line.split()[1] for line in lines))  # other tests share the cluster
    client.ask("FT.DROPINDEX", "found")

    sketches = b"1 Bloom filter, 1 cuckoo filter, 1 count-min sketch, 1 top-k list, 1 t-digest"
    everything = b"Left out: 1 search index, 3 JSON documents, " + sketches + b", 1 time series.\n"
    assert live.endswith(everything) and f" {len(plain) - 1} keys".encode() in live
    with exporter.redis() as redis:
        assert contents(redis) == plain
    saved, errors = exporter.run("export", "-", "--from", series, "--omit", "sketches,indexes,json,timeseries")
    assert errors.endswith(everything)
    exporter.file.write_bytes(saved)
    with exporter.redis() as redis:
        assert contents(redis) == plain

    output, _ = exporter.run("export", exporter.file, "--force", "--from", series, "--omit", "json,cuckoo")
    assert b"Left out: 3 JSON documents, 1 cuckoo filter.\nThe file has 1 search index, 1 Bloom filter," in output
    assert b"use --omit indexes,json,bloom,cuckoo,cms,topk,tdigest,timeseries." in output
    written = exporter.file.read_bytes()
    assert b"{c}bloom" in written and b"found" in written
    assert not any(name in written for name in (b"{a}small", b"{b}wide", b"{a}cuckoo"))
    _, errors = exporter.run("export", "-", "--from", series, "--omit", "json", "--omit", "indexes")
    assert b"Left out: 1 search index, 3 JSON documents.\n" in errors
    assert b"--omit takes" in exporter.run("export", "-", "--omit", "hash", "--omit", "json", status=2)[1]
    assert b"too many values" in exporter.run("export", "-", *["--omit", "json"] * 60, status=2)[1]
    for mistake in ("hash", "json,", "json,,cms"):
        assert b"--omit takes" in exporter.run("export", "-", "--omit", mistake, status=2)[1]


def test_version_10_leaves_out_fields_that_expired_since_the_backup(exporter):
    client, backup = exporter.cluster.client(), exporter.directory / "backup.db"
    names = [f"{field}{PADDING}" for field in range(LARGE)]
    hashes = {"{a}part": (names[:2], 1), "{b}whole": (names[:2], 2),
              "{c}large part": (names, LARGE - 1), "{a}large whole": (names, LARGE)}
    for key, (fields, _) in hashes.items():
        client.ask("HSET", key, *(word for field in fields for word in (field, "v")))
    end = int(time.time()) + 3
    for key, (fields, count) in hashes.items():
        client.ask("HEXPIREAT", key, end, "FIELDS", count, *fields[:count])
    exporter.live("backup", backup)
    eventually("the fields have expired", lambda: time.time() > end)
    client.ask("DEL", *hashes)
    for version in (["--rdb-version", 10], []):  # no TTL is left that would need version 12
        exporter.run("export", exporter.file, "--force", "--from", backup, *version)
        written = exporter.file.read_bytes()
        assert written.startswith(b"REDIS0010") and b"whole" not in written
        with exporter.redis() as redis:
            assert [redis.ask("HLEN", key) for key in hashes] == [1, 0, 1, 0]


@pytest.mark.one_topology(3, "one shard serves redis-cli --rdb itself")
def test_a_shard_refers_redis_cli_to_the_export(filled):
    assert "quorumctl export" in filled.running(1).text("SYNC")


@pytest.mark.one_topology(3, "slots move")
def test_exports_during_writes_and_moves_are_of_one_instant(exporter):
    cluster, chain = exporter.cluster, [f"{{{tag}}}chain" for tag in TAGS]
    is_over = False

    def write():
        client = cluster.client()
        while not is_over:
            for key in chain:
                client.ask("INCR", key)

    def move():
        while not is_over:
            for shard in (2, 1):
                cluster.move(slot_of("c"), shard)

    def without_times(found):
        """A slow move shifts expiry times by its delay."""
        return {key: value if key == "answer" else value[:2] for key, value in found.items()}

    cluster.client().ask("MSET", *(word for key in chain for word in (key, 0)))
    expected = without_times(contents(cluster.client()))
    with ThreadPoolExecutor() as pool:
        running = [pool.submit(write), pool.submit(move)]
        try:
            exports = [exporter.live("export", "-", "--rdb-version", 10)[0] for _ in range(3)]
        finally:
            is_over = True
    for job in running:
        job.result()
    for export in exports:
        exporter.file.write_bytes(export)
        with exporter.redis() as redis:  # it refuses a file that has a key twice
            counts = [int(count) for count in redis.ask("MGET", *chain)]
            assert counts == sorted(counts, reverse=True) and counts[0] - counts[-1] <= 1
            redis.ask("MSET", *(word for key in chain for word in (key, 0)))
            assert without_times(contents(redis)) == expected
