"""test_events.py -- clients block and listen on the keys of every shard."""

import hashlib
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib.cluster import eventually

# The second shard has followers, and a leader to lose.
CLUSTER = {"nodes": (1, 3, 1), "options": ["--request-timeout=30000"]}
# With three shards, the last one has the key a, the first has b, and the second has c.
KEYS = ("a", "b", "c")


def connect(node, *commands):
    client = node.client()
    for words in commands:
        client.ask(*words)
    return client


@pytest.mark.one_topology(1, "the test adds the second shard")
def test_a_client_waits_while_the_cluster_is_sharded(new_cluster):
    cluster = new_cluster()
    waiter = cluster.client()
    waiter.send("BLPOP", "a", 0)
    eventually("it blocks", lambda: cluster.running().info("clients")["blocked_clients"] == "1")
    cluster.add_shard()
    cluster.move("8192-16383", 1)
    cluster.running(1).ask("RPUSH", "a", "x")
    assert waiter.read() == [b"a", b"x"]


def test_a_write_after_the_reply_is_heard(cluster):
    for node in cluster.nodes:
        subscriber = connect(node, ("SUBSCRIBE", "__keyevent@0__:set"))
        node.ask("CONFIG", "SET", "notify-keyspace-events", "E$")
        for key in KEYS:
            node.ask("SET", key, 1)
            assert subscriber.read()[2] == key.encode()
        subscriber = connect(node, *(("SSUBSCRIBE", key) for key in KEYS))
        for key in KEYS:
            node.ask("SPUBLISH", key, "x")
            assert subscriber.read() == [b"smessage", key.encode(), b"x"]
        node.ask("DEL", *KEYS)


def test_the_node_of_a_client_reports_each_of_its_misses_once(cluster):
    nodes = cluster.nodes
    subscribers = [connect(node, ("CONFIG", "SET", "notify-keyspace-events", "Em"),
                           ("SUBSCRIBE", "__keyevent@0__:keymiss")) for node in nodes]
    keys = [f"{{{tag}}}absent".encode() for tag in KEYS]
    script = "for _, key in ipairs(KEYS) do redis.call('get', key) end"
    reads = [[("GET", key) for key in keys], [("MGET", *keys)], [("SUNION", *keys)]]
    logged = [[("EVAL", script, 1, key) for key in keys], [("EVAL", script, 3, *keys)]]
    for commands in reads + logged:
        connect(nodes[0], *commands)
        assert sorted(subscribers[0].read()[2] for _ in keys) == keys
        for subscriber in subscribers if commands in reads else subscribers[:1]:
            assert subscriber.ask("PING") == [b"pong", b""]


@pytest.mark.parametrize("keys, padding", [(KEYS[:1], 300_000), (KEYS, 0)], ids=["large", "spread"])
def test_a_script_of_eval_is_known_everywhere(cluster, keys, padding):
    script = f"return {len(keys)}" + " " * padding
    follower = next((node for node in cluster.nodes[1:4] if node is not cluster.leader(1)), None)
    (follower or cluster.running()).ask("EVAL", script, len(keys), *keys)
    digest = hashlib.sha1(script.encode()).hexdigest()
    assert cluster.running().ask("EVALSHA", digest, 1, "b") == len(keys)


def test_caches_are_invalidated(cluster):
    for node in cluster.nodes:
        receiver = node.client()
        reader = connect(node, ("CLIENT", "TRACKING", "ON", "REDIRECT", receiver("CLIENT", "ID")))
        receiver.ask("SUBSCRIBE", "__redis__:invalidate")
        for key in (f"{{{tag}}}{node.port}" for tag in KEYS):
            reader.ask("GET", key)
            cluster.running().ask("SET", key, 1)
            assert receiver.read()[2] == [key.encode()]


def work(node):
    client, jobs = node.client(), []
    while (job := client.ask("BLPOP", *KEYS, 0)[1]) != b"stop":
        jobs.append(job)
    return jobs


@pytest.mark.one_topology(3, "slots move")
def test_each_job_is_done_once_while_slots_move_and_a_leader_dies(cluster):
    first, leader = cluster.client(), cluster.leader(1)
    nodes = [node for node in cluster.nodes if node is not leader] * 2
    subscriber = connect(cluster.running(), ("SSUBSCRIBE", "c"))
    with ThreadPoolExecutor(len(nodes)) as pool:
        workers = [pool.submit(work, node) for node in nodes]
        for job in range(150):
            first.ask("RPUSH", KEYS[job % 3], job)
            first.ask("SPUBLISH", "c", job)
            if job == 50:
                move = first.ask("QUORUM", "MOVE-SLOTS", "3000-4000", 1)
            elif job == 100:
                cluster.await_move(move)
                leader.kill()
        eventually("all jobs are taken", lambda: first.ask("EXISTS", *KEYS) == 0)
        first.ask("RPUSH", "a", *["stop"] * len(workers))
        done = Counter(int(job) for worker in workers for job in worker.result())
    leader.restart()
    assert done == Counter(range(150))
    assert [int(subscriber.read()[2]) for _ in range(150)] == list(range(150))
