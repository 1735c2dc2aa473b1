#!/usr/bin/python3
"""events.py BUILD -- plain Redis clients block and listen on the keys of all real shards."""

import sys
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import redis

sys.dont_write_bytecode = True
from shard_cluster import Node, Shards, eventually, raw_client  # noqa: E402

# Shard 1 has the key a, and shard 0 has b.
KEYS = ("a", "b")


def connect(node: Node, *commands: tuple[Any, ...]) -> redis.Connection:
    """A connection that has got a reply to each of these commands."""
    connection = raw_client(node.port).connection_pool.make_connection()
    for words in commands:
        connection.send_command(*words)
        connection.read_response()
    return connection


def await_blocked(node: Node, count: int) -> None:
    eventually(f"{count} clients block",
               lambda: f"blocked_clients:{count}\r".encode() in node.ask("INFO", "clients"))


def a_client_waits_while_the_cluster_is_sharded(cluster: Shards) -> None:
    first, = cluster.add(1)
    waiter = connect(first)
    waiter.send_command("BLPOP", "a", 0)
    await_blocked(first, 1)
    cluster.add(3)
    cluster.move("8192-16383", 1)
    cluster.running(1).ask("RPUSH", "a", "x")
    assert waiter.read_response() == [b"a", b"x"]


def a_write_after_the_reply_is_heard(cluster: Shards) -> None:
    for node in cluster.nodes():
        subscriber = connect(node, ("SUBSCRIBE", "__keyevent@0__:set"))
        node.ask("CONFIG", "SET", "notify-keyspace-events", "E$")
        for key in KEYS:
            node.ask("SET", key, 1)
            assert subscriber.read_response()[2] == key.encode()
        subscriber = connect(node, ("SSUBSCRIBE", "a"), ("SSUBSCRIBE", "b"))
        for key in KEYS:
            node.ask("SPUBLISH", key, "x")
            assert subscriber.read_response() == [b"smessage", key.encode(), b"x"]
        node.ask("DEL", *KEYS)


def caches_are_invalidated(cluster: Shards) -> None:
    for node in cluster.nodes():
        receiver = connect(node)
        receiver.send_command("CLIENT", "ID")
        reader = connect(node, ("CLIENT", "TRACKING", "ON", "REDIRECT", receiver.read_response()))
        receiver.send_command("SUBSCRIBE", "__redis__:invalidate")
        receiver.read_response()
        for key in KEYS:
            reader.send_command("GET", f"{{{key}}}{node.port}")
            reader.read_response()
            cluster.running(0).ask("SET", f"{{{key}}}{node.port}", 1)
            assert receiver.read_response()[2] == [f"{{{key}}}{node.port}".encode()]


def work(node: Node) -> list[bytes]:
    client = raw_client(node.port)
    jobs = []
    while (job := client.execute_command("BLPOP", *KEYS, 0)[1]) != b"stop":
        jobs.append(job)
    return jobs


def each_job_is_done_once_while_slots_move_and_a_leader_dies(cluster: Shards) -> None:
    first = cluster.running(0)
    leader = next(node for node in cluster.shards[1] if b"raft_role:leader" in node.ask("INFO", "raft"))
    nodes = [node for node in cluster.nodes() if node is not leader] * 2
    subscriber = connect(first, ("SSUBSCRIBE", "a"))
    with ThreadPoolExecutor(len(nodes)) as pool:
        workers = [pool.submit(work, node) for node in nodes]
        for job in range(150):
            first.ask("RPUSH", KEYS[job % 2], job)
            first.ask("SPUBLISH", "a", job)
            if job == 50:
                move = first.ask("QUORUM", "MOVE-SLOTS", "3000-4000", 1)
            elif job == 100:
                cluster.await_move(move)
                leader.kill()
        eventually("all jobs are taken", lambda: first.ask("EXISTS", *KEYS) == 0)
        first.ask("RPUSH", "a", *["stop"] * len(workers))
        done = Counter(int(job) for worker in workers for job in worker.result())
    assert done == Counter(range(150)), done
    assert [int(subscriber.read_response()[2]) for _ in range(150)] == list(range(150))


def main() -> None:
    """Each test continues with the cluster of the one before."""
    tests = [a_client_waits_while_the_cluster_is_sharded, a_write_after_the_reply_is_heard,
             caches_are_invalidated, each_job_is_done_once_while_slots_move_and_a_leader_dies]
    with Shards(Path(sys.argv[1]).resolve(), "--cluster-enabled=no",
                "--request-timeout=30000") as cluster:
        for test in tests:
            test(cluster)
    print(f"{len(tests)} passed, 0 failed")


if __name__ == "__main__":
    main()
