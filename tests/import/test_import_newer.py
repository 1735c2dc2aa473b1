"""test_import_newer.py -- RESTORE and quorumctl import read the data of later Redis and of Valkey."""

import struct

import pytest

from inputs import YEAR_2100_MS, aof, key, length, listpack, module, payload, rdb, string, text

TIME = struct.pack("<q", YEAR_2100_MS)
NAMES = length(2) + text(b"age") + text(b"name")
VALUES = b"\xc0\x24" + text(b"Ada")
USER = {b"age": b"36", b"name": b"Ada"}
COMPACT = [b"\x1d\0" + listpack(b"age", b"name") + listpack(7, 36, b"Ada"),
           b"\x1d\1" + NAMES + listpack(7, 36, b"Ada"),
           b"\x1f\0" + listpack(b"age", b"name") + VALUES,
           b"\x1f\1" + NAMES + VALUES]
# Each has an RDB version, a type, a value, and the words that name it.
UNSUPPORTED = [
    (17, 28, b"\4\1\5" + b"\0\0\1a" + b"\1\1" + TIME + b"\2\2" + TIME + b"\3\3\1b", "an array"),
    (17, 33, length(100) + text(b"bits"), "a Roaring bitmap"),
    (17, 34, TIME + listpack(b"a", YEAR_2100_MS), "a set with expiring members"),
    (17, 35, TIME + b"\2\1\1a\0\1b", "a set with expiring members"),
    (17, 36, length(YEAR_2100_MS), "a GCRA rate limiter"),
    (17, 7, module("vectorset", 0, 2, 0), "a vector set"),
    (81, 23, b"\2\1p\1\1f\1v\1q\2\1f\1v\1g\1w", "a path hash"),
]


@pytest.fixture
def client(cluster):
    with cluster.client() as connected:
        connected.ask("FLUSHALL")
        yield connected


@pytest.fixture
def load(cluster, tmp_path):
    def run(data: bytes, status: int = 0) -> str:
        (tmp_path / "input").write_bytes(data)
        done = cluster.control("import", tmp_path / "input")
        assert done.returncode == status, done.stdout + done.stderr
        return done.stdout + done.stderr
    return run


def fields(client, name):
    words = client.ask("HGETALL", name)
    return dict(zip(words[::2], words[1::2]))


def test_restore_takes_the_versions_of_redis_and_valkey(client):
    for version in 13, 14, 15, 16, 17, 80, 81:
        client.ask("RESTORE", version, 0, payload(b"\0\1v", version))
        assert client.ask("GET", version) == b"v"
    for version in 18, 79, 82:
        assert "version or checksum" in client.text("RESTORE", "k", 0, payload(b"\0\1v", version))
    code = b"#!lua name=later\nredis.register_function('one', function() return 1 end)"
    client.ask("FUNCTION", "RESTORE", payload(b"\xf5" + text(code), 80), "FLUSH")
    assert client.ask("FCALL", "one", 0) == 1
    client.ask("FUNCTION", "FLUSH")


def test_the_version_decides_what_a_type_means(client):
    expired = text(b"gone") + text(b"v") + bytes(8)
    valkey = b"\x16\3\1a\1x" + TIME + b"\1b\1y" + struct.pack("<q", -1) + expired
    early = b"\x16\2" + length(YEAR_2100_MS) + b"\1a\1x\0\1b\1y"
    timed = b"\x18" + TIME + b"\2\1\1a\1x\0\1b\1y"
    for body, own, other in (valkey, 80, 17), (early, 12, 80), (timed, 17, 80):
        client.ask("RESTORE", "h", 0, payload(body, own), "REPLACE")
        assert fields(client, "h") == {b"a": b"x", b"b": b"y"}
        assert client.ask("HPEXPIRETIME", "h", "FIELDS", 2, "a", "b") == [YEAR_2100_MS, -1]
        assert "Bad data format" in client.text("RESTORE", "k", 0, payload(body, other))


def test_restore_turns_compact_hashes_into_hashes(client):
    for body in COMPACT:
        client.ask("RESTORE", "h", 0, payload(body, 15), "REPLACE")
        assert fields(client, "h") == USER
    damaged = [body[:size] for body in COMPACT for size in (1, 3, len(body) - 1)] + [
        COMPACT[0] + b"\0", b"\x1f\2" + NAMES + VALUES, b"\x1f\1\0", b"\x1f\1\2\1a\1a" + VALUES,
        b"\x1d\1" + NAMES + listpack(7, 36), b"\x1d\1" + NAMES + listpack(7, 1, 2, 3),
        b"\x1e" + listpack(7, 36, b"Ada"), b"\x20\7" + VALUES]
    for body in damaged:
        assert "Bad data format" in client.text("RESTORE", "h", 0, payload(body, 15), "REPLACE"), body
    assert fields(client, "h") == USER


def test_an_import_takes_templates_and_hints(client, load):
    templates = b"".join(b"\xf2" + length(number) + length(1) + text(b"%d" % number) for number in range(100))
    output = load(rdb(
        templates, b"\xf2" + length(2**40) + NAMES,
        key(30, b"packed", listpack(2**40, 36, b"Ada")), key(32, b"plain", length(2**40) + VALUES),
        b"\xfc" + TIME, bytes([107, 5, 121, 7, 241]), key(32, b"other", length(99) + text(b"v")),
        header=b"REDIS0017"))
    assert fields(client, "packed") == fields(client, "plain") == USER and fields(client, "other") == {b"99": b"v"}
    assert client.ask("PEXPIRETIME", "other") == YEAR_2100_MS and "BLESS" in output

    output = load(rdb(templates, key(30, b"short", listpack(1)), key(30, b"orphan", listpack(100, 1)), string(b"s")), 1)
    assert "2: its value is damaged" in output and client.ask("EXISTS", "s") == 1


def test_replicated_compact_hashes_have_no_checksum(client, load):
    output = load(aof([b"RESTORE", b"h", b"0", payload(COMPACT[0], 15)[:-8] + bytes(8)], "BLESS SET h NO-EVICT"))
    assert fields(client, "h") == USER and "BLESS" in output


def test_unsupported_values_are_named_and_block_nothing(client, load):
    for version, kind, value, name in UNSUPPORTED:
        dump = payload(bytes([kind]) + value, version)
        assert f"it is {name}, which" in client.text("RESTORE", "odd", 0, dump)
        header = b"VALKEY081" if version == 81 else b"REDIS0017"
        for data in (rdb(string(b"a"), b"\xfc" + TIME, key(kind, b"odd", value), string(b"b"), header=header),
                     aof("SET a v", [b"RESTORE", b"odd", b"0", dump], "SET b v")):
            output = load(data, 1)
            assert 'not taken: "odd"' in output and f"it is {name}, which" in output
            assert sorted(client.ask("KEYS", "*")) == [b"a", b"b"] and client.ask("TTL", "b") == -1
            client.ask("FLUSHALL")


def test_a_file_that_valkey_has_compressed_is_refused(load):
    assert "CONFIG SET rdbcompression yes" in load(b"VCS\1\1\0\1\x04\x22\x4d\x18", 1)
