"""test_whole_cluster.py -- the plain port beside a port for cluster clients, and what covers all
shards there: INFO keyspace, the change feed, and the refusals of exports and of Sentinel."""

import json
import ssl
import subprocess
import threading
import time
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib.cluster import PATIENCE_SECONDS, Client, Follower, eventually, fields, free_port

CLUSTER = {"nodes": (1, 3, 1), "options": ["--request-timeout=30000"], "cluster_enabled": True}
# Hash tags of slots that the three shards own.
TAGS = ("b", "c", "a")


class Feed:
    def __init__(self, node, *options):
        self.client = node.client()
        self.position = self.client.ask("QUORUM", "CHANGES", *options)[1].decode()

    def next_change(self):
        """Its event and key."""
        deadline = time.monotonic() + PATIENCE_SECONDS
        while True:
            assert time.monotonic() < deadline, "the feed has sent no change"
            kind, position, body = self.client.read()
            assert kind != b"gap", body
            self.position = position.decode()
            if kind == b"change":
                return body[0].decode(), body[2].decode()


def test_the_plain_port_is_no_cluster(cluster, shards):
    for node in cluster.nodes:
        for port in (0, node.plain):
            node.ask("CONFIG", "SET", "plain-port", port)
        client = node.client()
        hello = fields(client.ask("HELLO"))
        assert (hello["mode"], hello["role"]) == ("standalone", "master"), hello
        info = client.ask("INFO")
        assert all(line in info for line in (b"redis_mode:standalone", b"cluster_enabled:0",
                                             b"\nrole:master")), info
        assert "cluster support disabled" in client.text("CLUSTER", "SLOTS")
        for tag in TAGS:
            assert client.ask("SET", tag, node.port) == b"OK"
            assert client.ask("GET", tag) == str(node.port).encode()
        assert fields(node.ask("HELLO"))["mode"] == "cluster"
        assert any(node.text("GET", tag).startswith("MOVED") for tag in TAGS) == (shards > 1)


def test_the_plain_port_has_tls_as_the_main_ports_do(new_cluster):
    """Other shards redirect to a closed port for a moment afterwards, so the cluster is not shared."""
    cluster = new_cluster(**CLUSTER)
    node = cluster.running(2)
    key, certificate = (str(cluster.directory / name) for name in ("node.key", "node.crt"))
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
                    "-nodes", "-subj", "/CN=localhost", "-keyout", key, "-out", certificate],
                   check=True, capture_output=True)
    node.ask("CONFIG", "SET", "tls-cert-file", certificate, "tls-key-file", key,
             "tls-auth-clients", "no")
    node.ask("CONFIG", "SET", "tls-port", free_port())
    secure = ssl.create_default_context(cafile=certificate)
    cluster.client().ask("MSET", *TAGS, *TAGS)
    for tls in (None, secure):
        assert Client(node.plain, tls=tls)("EXISTS", *TAGS) == 3
    node.ask("CONFIG", "SET", "port", 0)
    assert Client(node.plain, tls=secure)("PING") == b"PONG"
    assert "accepts only TLS" in Client(node.plain).text("PING")
    Client(node.plain, tls=secure).ask("CONFIG", "SET", "port", node.port, "tls-port", 0)


def test_info_counts_the_keys_of_all_shards(cluster, shards):
    client = cluster.nodes[-2 if shards > 1 else 0].client()
    client.ask("SELECT", 3)
    for i in range(1, 31):
        replies = client.pipeline([("SET", f"key:{i}", i, "EX", 9999), ("INFO", "keyspace")])
        assert f"db3:keys={i},expires={i},".encode() in replies[1]
    client.ask("RENAME", "key:1", "{a}renamed")
    assert b"db3:keys=30," in client.ask("INFO")
    client.ask("READONLY")  # the script then runs on this node, and must not stall
    assert b"# Keyspace" in client.ask("EVAL_RO", "return redis.call('INFO', 'keyspace')", 0)
    client.ask("CLIENT", "ROUTING", "SHARD")
    own = client.ask("DBSIZE")
    assert (own < 30) == (shards > 1)
    assert f"db3:keys={own},".encode() in client.ask("INFO", "keyspace")


@pytest.mark.one_topology(3, "slots move")
def test_the_feed_resumes_anywhere_while_slots_move(cluster):
    """Each write has a new key in one of three slots, so the feed shows the order of a slot."""
    written = defaultdict(list)
    stop = threading.Event()

    def write():
        client = Follower(cluster.running(0).port)
        while not stop.is_set():
            for tag in TAGS:
                written[tag].append(f"{{{tag}}}{len(written[tag])}")
                client.ask("SET", written[tag][-1], 1)

    feed = Feed(cluster.running(0))
    heard = defaultdict(list)
    pool = ThreadPoolExecutor(1)
    writer = pool.submit(write)
    try:
        for target, node in zip((0, 1, 2, 1, 2), cluster.nodes):
            feed.client.close()
            cluster.move("15495", target)
            feed = Feed(node, "AFTER", feed.position)
            for _ in range(10):
                key = feed.next_change()[1]
                heard[key[1]].append(key)
    finally:
        stop.set()
        pool.shutdown()
        writer.result()
    while sum(map(len, heard.values())) < sum(map(len, written.values())):
        key = feed.next_change()[1]
        heard[key[1]].append(key)
    assert heard == written
    feed.client.close()


def test_http_has_the_same_feed(cluster):
    feed = Feed(cluster.running(0))
    feed.client.close()
    cluster.client().ask("MSET", *(word for tag in TAGS for word in (tag, tag)))
    with cluster.running(2).open("/changes?values=true", **{"Last-Event-ID": feed.position}) as stream:
        data = (json.loads(line[6:]) for line in stream if line.startswith(b"data: "))
        assert {(event["key"], event["value"]) for _, event in zip(TAGS, data)} == set(zip(TAGS, TAGS))


@pytest.mark.one_topology(3, "one shard serves them")
def test_exports_and_sentinel_refuse_with_an_alternative(cluster):
    for node in (cluster.running(0), cluster.running(2)):
        for words in (("SYNC",), ("PSYNC", "?", "-1")):
            for client in (node.client(), Client(node.port)):
                error = client.text(*words)
                assert "is sharded" in error and "quorumctl export" in error, error
        node.ask("CONFIG", "SET", "sentinel-port", port := free_port())
        sentinel = Client(port)
        for words in (("GET-MASTER-ADDR-BY-NAME", "mymaster"), ("MASTERS",), ("REPLICAS", "mymaster")):
            error = sentinel.text("SENTINEL", *words)
            assert "is sharded" in error and "plain-port" in error, error


@pytest.mark.one_topology(3, "a shard dies")
def test_info_and_the_feed_outlast_a_shard(cluster):
    first, last = cluster.running(0), cluster.running(2)
    client = first.client()
    feed = Feed(first)
    eventually("the last shard has reported its keys",
               lambda: first.shards()["shards"][2]["keys"] == last.shards()["shards"][2]["keys"])
    before = client.ask("INFO", "keyspace")
    last.kill()
    assert client.ask("INFO", "keyspace") == before
    client.ask("DEL", "b")
    assert feed.next_change() == ("del", "b")
    last.start()
    eventually("the last shard is back", lambda: last.ask("DBSIZE") > 0)
    last.ask("DEL", "a")
    assert feed.next_change() == ("del", "a")
