#!/usr/bin/python3
"""import.py BUILD -- quorumctl import into shards, and from a whole Redis Cluster."""

import contextlib
import os
import pty
import subprocess
import sys
import threading
import time
from pathlib import Path
from typing import Any, Callable, Iterator

import redis

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "import_live"))
from rig import SUCCESS, ask, mirrored, resp, source_server  # noqa: E402
from nodes import PATIENCE_SECONDS, environment, free_ports, wait_until  # noqa: E402
from runner import run_tests  # noqa: E402
from shard_cluster import Follower, Shards, eventually, raw_client  # noqa: E402

BUILD = Path(sys.argv[1]).resolve()
RANGES = [(0, 5460), (5461, 10922), (10923, 16383)]  # with the keys b, c and a
YEAR_2100_MS = 4102444800000


def contents(ports: list[int]) -> dict[Any, Any]:
    """The keys and libraries of all servers together. No key may be on two of them."""
    found: dict[Any, Any] = {}
    for port in ports:
        with contextlib.closing(resp.Connection(port, 2)) as link:
            if b"quorum_version" in ask(port, "INFO server"):
                mirrored.ask(link, b"CLIENT", b"ROUTING", b"SHARD")
            for database in 0, 3:
                if database == 0 or f"db{database}:".encode() in ask(port, "INFO keyspace"):
                    mirrored.ask(link, b"SELECT", b"%d" % database)
                    keys = mirrored.ask(link, b"KEYS", b"*")
                    assert not any((database, key) in found for key in keys)
                    found.update(((database, key), held) for key, held in
                                 (mirrored.read_keys(link, keys, mirrored.READS_TOLD) if keys else ()))
    found["libraries"] = sorted(mirrored.named(library)[b"library_code"]
                                for library in ask(ports[0], "FUNCTION LIST WITHCODE"))
    return found


def leaders(cluster: Shards) -> list[int]:
    def find() -> list[int]:
        return [node.port for node in cluster.nodes()
                if node.process is not None and b"raft_role:leader" in node.ask("INFO", "raft")]
    ports: list[int] = []
    while len(ports) != len(cluster.shards):
        eventually("each shard has a leader", lambda: len(find()) == len(cluster.shards))
        ports = find()
    return ports


def assert_equal(sources: list[int], cluster: Shards) -> None:
    wanted, found = contents(sources), contents(leaders(cluster))
    different = [key for key in wanted.keys() | found.keys() if wanted.get(key) != found.get(key)]
    assert not different, f"{len(different)} keys differ: {different[:10]}"
    eventually("all shards have the libraries", lambda: all(
        len(node.ask("FUNCTION", "LIST")) == len(wanted["libraries"])
        for node in cluster.nodes() if node.process is not None))


class Import:
    """quorumctl import at a terminal. For a 'with' block."""

    def __init__(self, cluster: Shards, source: object, *options: str) -> None:
        self._log = cluster.directory / "import.log"
        self._keyboard, self._terminal = pty.openpty()
        with self._log.open("wb") as log:
            self._process = subprocess.Popen(
                [BUILD / "quorumctl", "import", str(source), "-h", "127.0.0.1", "-p",
                 str(cluster.running(-1).port), *options],
                stdin=self._terminal, stdout=log, stderr=log, env=environment())

    def __enter__(self) -> "Import":
        return self

    def __exit__(self, *_: object) -> None:
        self._process.kill()
        self._process.wait()
        os.close(self._keyboard)
        os.close(self._terminal)

    def output(self) -> str:
        return self._log.read_text(errors="replace")

    def await_load(self) -> None:
        wait_until("the data is loaded",
                   lambda: "Press Enter" in self.output() or self._process.poll() is not None)
        assert self._process.poll() is None, self.output()

    def cut_over(self) -> None:
        os.write(self._keyboard, b"\n")

    def expect(self, status: int, *parts: str) -> None:
        assert self._process.wait(3 * PATIENCE_SECONDS) == status, self.output()
        assert all(part in self.output() for part in parts), self.output()


# ---- Files ----

def fill(port: int) -> None:
    client = raw_client(port)
    with client.pipeline(transaction=False) as pipeline:
        for i in range(150):
            for line in (f"SET string:{i} {i} PXAT {YEAR_2100_MS + i}", f"RPUSH list:{i} a b {i}",
                         f"SADD set:{i} a {i}", f"ZADD zset:{i} {i}.5 a", f"HSET hash:{i} f {i}",
                         f"XADD stream:{i} 1-1 f v", f"XGROUP CREATE stream:{i} g 0"):
                pipeline.execute_command(*line.split())
        for name in "a", "b", "{c}tagged", "odd}{":  # above proto-max-bulk-len, so sent in parts
            pipeline.rpush(name, *(b"%d" % i + os.urandom(4000) for i in range(300)))
            pipeline.pexpireat(name, YEAR_2100_MS)
        pipeline.execute()
    ask(port, "SELECT 3", "MSET a 1 b 2 c 3",
        ["FUNCTION", "LOAD", "#!lua name=one\nredis.register_function('one', function() return 1 end)"])


def directory_of(port: int) -> Path:
    return Path(ask(port, "CONFIG GET dir")[1].decode())


def files_are_spread_over_three_shards() -> None:
    with Shards(BUILD, "--cluster-enabled=no", "--proto-max-bulk-len=1mb") as cluster, \
            source_server("--appendonly", "yes", "--appendfsync", "always") as source:
        for _ in RANGES:
            cluster.add(1)
        cluster.move("5461-10922", 1)
        cluster.move("10923-16383", 2)
        ask(source, "MSET x1 1 x2 2 x3 3 x4 4", "FLUSHALL")
        fill(source)
        ask(source, "MSET m1 1 m2 2 m3 3 m4 4", "DEL m1 m2 set:1 set:2", "RENAME m3 {m3}new", "SAVE")
        with Import(cluster, directory_of(source) / "dump.rdb") as run:
            run.expect(0, "memory: shard 2: ", "0 are missing or differ", "not taken: 0")
        assert_equal([source], cluster)
        assert all(len(contents([node.port])) > 200 for node in cluster.nodes())

        cluster.running(1).ask("SET", "{c}old", "1")
        with Import(cluster, directory_of(source) / "appendonlydir", "--force") as run:
            run.expect(0, "not taken: 0")
        assert_equal([source], cluster)

        before = contents(leaders(cluster))
        ask(source, "RENAME a b")
        with Import(cluster, directory_of(source) / "appendonlydir", "--force") as run:
            run.expect(1, '"RENAME" "a" "b"', "different shards", "The cluster is unchanged")
        assert contents(leaders(cluster)) == before
        assert cluster.running(0).ask("QUORUM", "REBALANCE-LOCK", "test", "0") == b"OK"


# ---- A Redis Cluster ----

def node_id(port: int) -> str:
    return ask(port, "CLUSTER MYID").decode()


@contextlib.contextmanager
def redis_cluster(count: int = 3) -> Iterator[list[int]]:
    """Three masters with slots, and further nodes without."""
    with contextlib.ExitStack() as stack:
        ports = []
        for number in range(count):
            bus, = free_ports(1)
            ports.append(stack.enter_context(source_server(
                "--cluster-enabled", "yes", "--cluster-port", str(bus), "--cluster-node-timeout",
                "600000")))
            ask(ports[-1], f"CLUSTER SET-CONFIG-EPOCH {number + 1}")
            if number < len(RANGES):
                ask(ports[-1], "CLUSTER ADDSLOTSRANGE %d %d" % RANGES[number])
            for other in ports[:-1]:
                ask(other, f"CLUSTER MEET 127.0.0.1 {ports[-1]} {bus}")
        wait_until("the Redis Cluster is ready", lambda: all(
            b"cluster_state:ok" in ask(port, "CLUSTER INFO")
            and b"handshake" not in ask(port, "CLUSTER NODES") for port in ports))
        yield ports


class Load(threading.Thread):
    """Writes that must not be lost or repeated, until the masters pause. For a 'with' block."""

    def __init__(self, ports: list[int]) -> None:
        super().__init__(daemon=True)
        self.rounds = 0
        self._stops = False
        self._clients = [redis.Redis("127.0.0.1", port) for port in ports]
        self._ports = ports

    def run(self) -> None:
        while not self._stops:
            for client, tag in zip(self._clients, ("{b}", "{c}", "{a}")):
                client.pipeline().incr(f"{tag}count").rpush(f"{tag}in", self.rounds) \
                    .rpoplpush(f"{tag}in", f"{tag}out").execute()
            self.rounds += 1
            time.sleep(0.005)

    def await_progress(self) -> None:
        goal = self.rounds + 20
        wait_until("the load goes on", lambda: self.rounds >= goal)

    def __enter__(self) -> "Load":
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._stops = True
        for port in self._ports:
            ask(port, "CLIENT UNPAUSE")
        self.join()


def a_cluster_under_load_goes_into_two_shards() -> None:
    library = "#!lua name=two\nredis.register_function('two', function() return 2 end)"
    with Shards(BUILD) as cluster, redis_cluster() as masters:
        cluster.add(1)
        cluster.add(3)
        cluster.move("8192-16383", 1)
        writer = Follower(masters[0])
        for i in range(600):
            writer.ask("SET", f"key:{i}", i, "PXAT", YEAR_2100_MS)
        with Load(masters) as load, \
                Import(cluster, f"redis://127.0.0.1:{masters[1]}", "--verify", "all") as run:
            run.await_load()
            for port in masters:
                ask(port, ["FUNCTION", "LOAD", library])
            ask(masters[1], "FLUSHALL")  # its slots are in both shards
            load.await_progress()
            leader = leaders(cluster)[1]
            next(node for node in cluster.nodes() if node.port == leader).kill()
            load.await_progress()
            run.cut_over()
            run.expect(0, "Redis Cluster of 3 masters", " 0 differ", SUCCESS)
            assert_equal(masters, cluster)
            assert ask(masters[0], "DBSIZE") > 100


def changes_of_the_source_cluster_end_the_import() -> None:
    with Shards(BUILD) as cluster, redis_cluster(4) as (*masters, spare):
        node = cluster.add(1)[0]
        address = f"redis://127.0.0.1:{spare}"
        for port, key in zip(masters, "bca"):
            ask(port, f"SET {key} 1")
        with Import(cluster, address) as run:
            run.await_load()
            # The link breaks, and the master cannot resume it.
            ask(masters[1], "MULTI", "CLIENT KILL TYPE replica", "DEBUG CHANGE-REPL-ID", "SET c 2", "EXEC")
            run.cut_over()
            run.expect(0, "A new full sync", "Compared 3 random keys: 0 differ", SUCCESS)
        assert_equal(masters, cluster)
        for port in masters:
            ask(port, "CLIENT UNPAUSE")

        with Import(cluster, f"redis://127.0.0.1:{masters[0]}", "--single-node", "--force",
                    "--cut-over") as run:
            run.expect(0, SUCCESS)
        assert node.ask("KEYS", "*") == [b"b"]
        for port, key in zip(masters[1:], "ca"):
            ask(port, f"SET {key} 3")  # a paused master would not answer
        ask(masters[0], "CLIENT UNPAUSE")

        def migrate_b(source: int, target: int) -> None:
            ask(target, f"CLUSTER SETSLOT 3300 IMPORTING {node_id(source)}")
            ask(source, f"CLUSTER SETSLOT 3300 MIGRATING {node_id(target)}",
                f"MIGRATE 127.0.0.1 {target} b 0 60000")

        with Import(cluster, address, "--force") as run:
            run.await_load()
            migrate_b(masters[0], spare)  # the import sees only a DEL
            run.cut_over()
            run.expect(1, "let the resharding end")
        ask(masters[0], "CLUSTER SETSLOT 3300 STABLE")
        ask(spare, "CLUSTER SETSLOT 3300 STABLE", "FLUSHALL", f"CLUSTER REPLICATE {node_id(masters[2])}")

        with Import(cluster, address, "--force") as run:
            run.await_load()
            ask(spare, "CLUSTER FAILOVER TAKEOVER")
            # There was no cut-over, so the list of servers comes before any pause.
            run.expect(1, "cannot follow a failover", "a cut-over pauses their writes", "--single-node",
                       *(f"  127.0.0.1:{port}" for port in masters))


TESTS: list[Callable[[], None]] = [
    files_are_spread_over_three_shards,
    a_cluster_under_load_goes_into_two_shards,
    changes_of_the_source_cluster_end_the_import,
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS, lambda test: test()))
