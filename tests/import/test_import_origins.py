"""test_import_origins.py -- quorumctl import reads the files of Redis 2.6 and of a real redis-server."""

import pytest

from lib.cluster import Client, redis_server, wait_until

# RDB version 3: the packed types of Redis 2.6, and a time in seconds.
VERSION_3 = (
    b"REDIS0003\376\000"
    b"\375\377\377\377\177\000\001s\005hello"
    b"\013\001i\016\002\000\000\000\003\000\000\000\376\377\001\000\003\000"
    b"\011\001m\016\002\001f\001\000v\001g\001\002wzz\377"
    b"\015\001h\030\030\000\000\000\023\000\000\000\004\000\000\001f\003\001v\003\001g\003\300\324\376\377"
    b"\014\001z\030\030\000\000\000\022\000\000\000\004\000\000\001a\003\362\002\001b\003\0032.5\377"
    b"\003\001y\003\001a\0011\001b\376\001c\377"
    b"\012\001l\016\016\000\000\000\012\000\000\000\001\000\000\001b\377"
    b"\377")


@pytest.fixture
def client(cluster):
    with cluster.client() as connected:
        connected.ask("FLUSHALL")
        yield connected


def load(cluster, path, status, says):
    done = cluster.control("import", path)
    assert done.returncode == status and says in done.stdout + done.stderr, done


def test_the_encodings_of_redis_2_6_arrive(cluster, client, tmp_path):
    (file := tmp_path / "old.rdb").write_bytes(VERSION_3[:-9])
    load(cluster, file, 1, "the file is truncated or damaged")
    assert client("DBSIZE") == 0
    file.write_bytes(VERSION_3)
    load(cluster, file, 0, "taken: 7 keys")
    assert client("GET", "s") == b"hello" and client("EXPIRETIME", "s") == 2147483647
    assert client("SMISMEMBER", "i", -2, 1, 3, 2) == [1, 1, 1, 0]
    for line, expected in {"HMGET m f g": b"v w", "HMGET h f g": b"v -300", "LRANGE l 0 -1": b"b",
                           "ZRANGE z 0 -1 WITHSCORES": b"a 1 b 2.5",
                           "ZRANGE y 0 -1 WITHSCORES": b"c -inf a 1 b inf"}.items():
        assert client(*line.split()) == expected.split(), line


def test_the_files_of_a_server_are_checked_and_arrive(cluster, client, tmp_path):
    with redis_server("--dir", tmp_path, "--logfile", tmp_path / "log") as port, Client(port) as source:
        source.ask("SET", "key", "value")
        source.ask("SAVE")
        dump = tmp_path / "dump.rdb"
        dump.write_bytes(dump.read_bytes().replace(b"value", b"VALUE"))
        load(cluster, dump, 1, "it is damaged: its stored checksum is")
        load(cluster, tmp_path / "log", 1, "neither a Redis database file nor")
        assert client("DBSIZE") == 0

        source.ask("CONFIG", "SET", "appendfsync", "always", "appendonly", "yes")
        source.ask("INCR", "n")
        wait_until("the base is written", lambda: {
            ("aof_rewrite_in_progress", "0"), ("aof_rewrite_scheduled", "0")} <= source.info("persistence").items())
        source.pipeline([("INCR", "n"), ("SELECT", 2), ("RPUSH", "l", "a", "b", "c")])
    load(cluster, tmp_path / "appendonlydir", 0, "not taken: 0")
    load(cluster, tmp_path / "appendonlydir", 1, "--force")
    assert client.pipeline([("GET", "n"), ("SELECT", 2), ("LRANGE", "l", 0, -1)]) == [b"2", b"OK", [b"a", b"b", b"c"]]
