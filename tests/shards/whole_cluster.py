#!/usr/bin/python3
"""whole_cluster.py BUILD -- the plain port, and what covers all shards there: INFO keyspace, the
change feed, and the refusals of exports and of Sentinel."""

import json
import ssl
import subprocess
import sys
import threading
import urllib.request
from collections import defaultdict
from pathlib import Path
from typing import Any

import redis

sys.dont_write_bytecode = True
from shard_cluster import (PATIENCE_SECONDS, Follower, Node, Shards, eventually,  # noqa: E402
                           fields, free_ports, raw_client)

# Hash tags of slots that the three shards own.
TAGS = ("b", "c", "a")


def open_port(node: Node, option: str) -> int:
    def attempt() -> bool:
        return node.ask("CONFIG", "SET", option, *free_ports(1)) == b"OK"
    eventually(f"{option} opens", attempt)
    return port_of(node, option)


def port_of(node: Node, option: str) -> int:
    return int(node.ask("CONFIG", "GET", option)[1])


def plain(node: Node, **options: Any) -> redis.Redis:
    port = port_of(node, "plain-port") or open_port(node, "plain-port")
    return raw_client(port, single_connection_client=True, **options)


def error_of(client: redis.Redis, *words: Any) -> str:
    try:
        return f"no error: {client.execute_command(*words)}"
    except redis.ResponseError as error:
        return str(error)


class Feed:
    def __init__(self, node: Node, *options: str) -> None:
        self.client = plain(node)
        self.position = self.client.execute_command("QUORUM", "CHANGES", *options)[1].decode()

    def next_change(self) -> tuple[str, str]:
        """Its event and key."""
        while True:
            kind, position, body = self.client.connection.read_response()
            assert kind != b"gap", body
            self.position = position.decode()
            if kind == b"change":
                return body[0].decode(), body[2].decode()

    def close(self) -> None:
        self.client.connection.disconnect()


def the_plain_port_is_no_cluster(cluster: Shards) -> None:
    for node in cluster.nodes():
        client = plain(node)
        hello = fields(client.execute_command("HELLO"))
        assert (hello["mode"], hello["role"]) == ("standalone", "master"), hello
        info = client.execute_command("INFO")
        assert all(line in info for line in (b"redis_mode:standalone", b"cluster_enabled:0",
                                             b"\nrole:master")), info
        assert "cluster support disabled" in error_of(client, "CLUSTER", "SLOTS")
        for tag in TAGS:
            assert client.execute_command("SET", tag, node.port) == b"OK"
            assert client.execute_command("GET", tag) == str(node.port).encode()
        assert fields(node.ask("HELLO"))["mode"] == "cluster"
        assert any(error_of(node.client, "GET", tag).startswith("MOVED") for tag in TAGS)


def the_plain_port_has_tls_as_the_main_ports_do(cluster: Shards) -> None:
    node = cluster.running(2)
    key, certificate = (str(cluster.directory / name) for name in ("node.key", "node.crt"))
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
                    "-nodes", "-subj", "/CN=localhost", "-keyout", key, "-out", certificate],
                   check=True, capture_output=True)
    node.ask("CONFIG", "SET", "tls-cert-file", certificate, "tls-key-file", key,
             "tls-auth-clients", "no")
    open_port(node, "tls-port")
    port = port_of(node, "plain-port")
    secure = {"ssl": True, "ssl_ca_certs": certificate, "ssl_cert_reqs": ssl.CERT_REQUIRED}
    for options in ({}, secure):
        assert raw_client(port, **options).execute_command("EXISTS", *TAGS) == 3
    node.ask("CONFIG", "SET", "port", 0)
    assert raw_client(port, **secure).execute_command("PING") == b"PONG"
    assert "accepts only TLS" in error_of(raw_client(port), "PING")
    node.ask("CONFIG", "SET", "port", node.port, "tls-port", 0)


def info_counts_the_keys_of_all_shards(cluster: Shards) -> None:
    client = plain(cluster.shards[1][-1], db=3)
    for i in range(1, 31):
        pipeline = client.pipeline(transaction=False)
        pipeline.execute_command("SET", f"key:{i}", i, "EX", 9999).execute_command("INFO", "keyspace")
        assert f"db3:keys={i},expires={i},".encode() in pipeline.execute()[1]
    client.execute_command("RENAME", "key:1", "{a}renamed")
    assert b"db3:keys=30," in client.execute_command("INFO")
    client.execute_command("READONLY")  # the script then runs on this node, and must not stall
    assert b"# Keyspace" in client.execute_command(
        "EVAL_RO", "return redis.call('INFO', 'keyspace')", 0)
    client.execute_command("CLIENT", "ROUTING", "SHARD")
    own = client.execute_command("DBSIZE")
    assert own < 30 and f"db3:keys={own},".encode() in client.execute_command("INFO", "keyspace")


def the_feed_resumes_anywhere_while_slots_move(cluster: Shards) -> None:
    """Each write has a new key in one of three slots, so the feed shows the order of a slot."""
    written: dict[str, list[str]] = defaultdict(list)
    stop = threading.Event()

    def write() -> None:
        client = Follower(cluster.running(0).port)
        while not stop.is_set():
            for tag in TAGS:
                written[tag].append(f"{{{tag}}}{len(written[tag])}")
                client.ask("SET", written[tag][-1], 1)

    feed = Feed(cluster.running(0))
    heard: dict[str, list[str]] = defaultdict(list)
    writer = threading.Thread(target=write)
    writer.start()
    try:
        for target, node in zip((0, 1, 2, 1, 2), cluster.nodes()):
            feed.close()
            cluster.move("15495", target)
            feed = Feed(node, "AFTER", feed.position)
            for _ in range(10):
                key = feed.next_change()[1]
                heard[key[1]].append(key)
    finally:
        stop.set()
        writer.join()
    while sum(map(len, heard.values())) < sum(map(len, written.values())):
        key = feed.next_change()[1]
        heard[key[1]].append(key)
    assert heard == written
    feed.close()


def http_has_the_same_feed(cluster: Shards) -> None:
    feed = Feed(cluster.running(0))
    feed.close()
    plain(cluster.running(0)).execute_command("MSET", *(word for tag in TAGS for word in (tag, tag)))
    request = urllib.request.Request(f"http://127.0.0.1:{cluster.running(2).http}/changes?values=true",
                                     headers={"Last-Event-ID": feed.position})
    with urllib.request.urlopen(request, timeout=PATIENCE_SECONDS) as stream:
        data = (json.loads(line[6:]) for line in stream if line.startswith(b"data: "))
        assert {(event["key"], event["value"]) for _, event in zip(TAGS, data)} == set(zip(TAGS, TAGS))


def exports_and_sentinel_refuse_with_an_alternative(cluster: Shards) -> None:
    for node in (cluster.running(0), cluster.running(2)):
        for words in (("SYNC",), ("PSYNC", "?", "-1")):
            for client in (plain(node), raw_client(node.port)):
                error = error_of(client, *words)
                assert "is sharded" in error and "quorumctl backup" in error, error
        sentinel = raw_client(open_port(node, "sentinel-port"))
        for words in (("GET-MASTER-ADDR-BY-NAME", "mymaster"), ("MASTERS",), ("REPLICAS", "mymaster")):
            error = error_of(sentinel, "SENTINEL", *words)
            assert "is sharded" in error and "plain-port" in error, error


def info_and_the_feed_outlast_a_shard(cluster: Shards) -> None:
    first, last = cluster.running(0), cluster.running(2)
    client = plain(first)
    feed = Feed(first)
    eventually("the last shard has reported its keys",
               lambda: first.shards()["shards"][2]["keys"] == last.shards()["shards"][2]["keys"])
    before = client.execute_command("INFO", "keyspace")
    last.kill()
    assert client.execute_command("INFO", "keyspace") == before
    client.execute_command("DEL", "b")
    assert feed.next_change() == ("del", "b")
    last.start()
    eventually("the last shard is back", lambda: last.ask("DBSIZE") > 0)
    last.ask("DEL", "a")
    assert feed.next_change() == ("del", "a")


def main() -> None:
    """Each test continues with the cluster of the one before."""
    tests = [the_plain_port_is_no_cluster, the_plain_port_has_tls_as_the_main_ports_do,
             info_counts_the_keys_of_all_shards, the_feed_resumes_anywhere_while_slots_move,
             http_has_the_same_feed, exports_and_sentinel_refuse_with_an_alternative,
             info_and_the_feed_outlast_a_shard]
    with Shards(Path(sys.argv[1]).resolve(), "--request-timeout=30000") as cluster:
        for size in (1, 3, 1):
            cluster.add(size)
        cluster.move("5000-9999", 1)
        cluster.move("10000-16383", 2)
        for test in tests:
            test(cluster)
    print(f"{len(tests)} passed, 0 failed")


if __name__ == "__main__":
    main()
