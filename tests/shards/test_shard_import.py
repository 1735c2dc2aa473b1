"""test_shard_import.py -- quorumctl import into shards, and from a whole Redis Cluster."""

import contextlib
import os
import threading
import time
from pathlib import Path
from typing import Any, Iterator

import pytest

import mirrored
import resp
from inputs import YEAR_2100_MS
from lib.cluster import Client, Cluster, Follower, eventually, free_port, wait_until
from lib.resp import encode
from rig import SUCCESS, Import, ask, source_server

RANGES = [(0, 5460), (5461, 10922), (10923, 16383)]  # with the keys b, c and a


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


def leaders(cluster: Cluster) -> list[int]:
    return [cluster.leader(shard).port for shard in range(len(cluster.shards))]


def assert_equal(sources: list[int], cluster: Cluster) -> None:
    wanted, found = contents(sources), contents(leaders(cluster))
    different = [key for key in wanted.keys() | found.keys() if wanted.get(key) != found.get(key)]
    assert not different, f"{len(different)} keys differ: {different[:10]}"
    eventually("all shards have the libraries", lambda: all(
        len(node.ask("FUNCTION", "LIST")) == len(wanted["libraries"])
        for node in cluster.nodes if node.is_running()))


def importing(cluster: Cluster, source: Path | str, *options: str) -> Import:
    return Import(cluster, node=cluster.nodes.index(cluster.running(-1))).start(
        *options, direct=source, force=False)


# ---- Files ----

def fill(port: int) -> None:
    for i in range(150):
        ask(port, f"SET string:{i} {i} PXAT {YEAR_2100_MS + i}", f"RPUSH list:{i} a b {i}",
            f"SADD set:{i} a {i}", f"ZADD zset:{i} {i}.5 a", f"HSET hash:{i} f {i}",
            f"XADD stream:{i} 1-1 f v", f"XGROUP CREATE stream:{i} g 0")
    for name in "a", "b", "{c}tagged", "odd}{":  # above proto-max-bulk-len, so sent in parts
        ask(port, ["RPUSH", name, *(b"%d" % i + os.urandom(4000) for i in range(300))],
            ["PEXPIREAT", name, YEAR_2100_MS])
    ask(port, "SELECT 3", "MSET a 1 b 2 c 3",
        ["FUNCTION", "LOAD", "#!lua name=one\nredis.register_function('one', function() return 1 end)"])


def directory_of(port: int) -> Path:
    return Path(ask(port, "CONFIG GET dir")[1].decode())


@pytest.mark.one_topology(3, "it checks which shard gets each key")
def test_files_are_spread_over_three_shards(new_cluster):
    cluster = new_cluster(1, ["--proto-max-bulk-len=1mb"])
    with source_server("--appendonly", "yes", "--appendfsync", "always") as source:
        ask(source, "MSET x1 1 x2 2 x3 3 x4 4", "FLUSHALL")
        fill(source)
        ask(source, "MSET m1 1 m2 2 m3 3 m4 4", "DEL m1 m2 set:1 set:2", "RENAME m3 {m3}new", "SAVE")
        with importing(cluster, directory_of(source) / "dump.rdb") as run:
            run.expect(0, "memory: shard 2: ", "0 are missing or differ", "not taken: 0")
        assert_equal([source], cluster)
        assert all(len(contents([node.port])) > 200 for node in cluster.nodes)

        cluster.running(1).ask("SET", "{c}old", "1")
        with importing(cluster, directory_of(source) / "appendonlydir", "--force") as run:
            run.expect(0, "not taken: 0")
        assert_equal([source], cluster)

        ask(source, "RPUSH a early", "RENAME a b", "RPUSH b late", "SELECT 3", "COPY c a REPLACE", "INCR a", "DEL b c",
            "SELECT 0", "SUNIONSTORE set:1 set:3 set:4 set:5", "LMOVE list:1 list:2 LEFT LEFT", "LPOP list:2")
        with importing(cluster, directory_of(source) / "appendonlydir", "--force") as run:
            run.expect(0, "not taken: 0")
        assert_equal([source], cluster)

        before = contents(leaders(cluster))
        ask(source, "SWAPDB 0 3")
        with importing(cluster, directory_of(source) / "appendonlydir", "--force") as run:
            run.expect(1, '"SWAPDB" "0" "3"', "all shards", "The cluster is unchanged")
        assert contents(leaders(cluster)) == before
        assert cluster.running(0).ask("QUORUM", "REBALANCE-LOCK", "test", "0") == b"OK"


@pytest.mark.one_topology(3, "values move between shards")
@pytest.mark.long
def test_a_batch_that_moves_more_values_than_fit_into_memory_is_split(new_cluster, tmp_path):
    cluster = new_cluster(1, ["--maxmemory=64mb", "--maxdata=2gb"])
    value = os.urandom(512 << 10)
    names = [(cluster.key_in(0, f"old-{i}-"), cluster.key_in(1, f"new-{i}-")) for i in range(400)]
    with (tmp_path / "moves.aof").open("wb") as file:
        file.writelines(encode("SET", old, value) for old, _ in names)
        file.writelines(encode(*command) for pair in names
                        for command in (["RENAME", *pair], ["SELECT", 1], ["INCR", "moves"], ["SELECT", 0]))
    with importing(cluster, tmp_path / "moves.aof") as run:
        run.expect(0, "1200 changes", "not taken: 0")
    with cluster.client() as client:
        assert client.ask("DBSIZE") == 400 and all(client.ask("GET", new) == value for _, new in names)
        assert client.pipeline([("SELECT", 1), ("GET", "moves")])[1] == b"400"


# ---- A Redis Cluster ----

def node_id(port: int) -> str:
    return ask(port, "CLUSTER MYID").decode()


@contextlib.contextmanager
def redis_cluster(count: int = 3) -> Iterator[list[int]]:
    """Three masters with slots, and further nodes without."""
    with contextlib.ExitStack() as stack:
        ports = []
        for number in range(count):
            bus = free_port()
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
        self._clients = [Client(port) for port in ports]
        self._ports = ports

    def run(self) -> None:
        while not self._stops:
            for client, tag in zip(self._clients, ("{b}", "{c}", "{a}")):
                replies = client.pipeline([
                    ["MULTI"], ["INCR", f"{tag}count"], ["RPUSH", f"{tag}in", self.rounds],
                    ["RPOPLPUSH", f"{tag}in", f"{tag}out"], ["EXEC"]])
                assert isinstance(replies[-1], list), replies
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


@pytest.mark.one_topology(1, "the test adds a shard, so that the slots differ from the source's")
def test_a_cluster_under_load_goes_into_two_shards(new_cluster):
    library = "#!lua name=two\nredis.register_function('two', function() return 2 end)"
    cluster = new_cluster(cluster_enabled=True)
    with redis_cluster() as masters:
        cluster.add_shard(3)
        cluster.move("8192-16383", 1)
        writer = Follower(masters[0])
        for i in range(600):
            writer.ask("SET", f"key:{i}", i, "PXAT", YEAR_2100_MS)
        with Load(masters) as load, \
                importing(cluster, f"redis://127.0.0.1:{masters[1]}", "--verify", "all") as run:
            run.await_load()
            for port in masters:
                ask(port, ["FUNCTION", "LOAD", library])
            ask(masters[1], "FLUSHALL")  # its slots are in both shards
            load.await_progress()
            cluster.leader(1).kill()
            load.await_progress()
            run.press_enter()
            run.expect(0, "Redis Cluster of 3 masters", " 0 differ", SUCCESS)
            assert_equal(masters, cluster)
            assert ask(masters[0], "DBSIZE") > 100


def test_changes_of_the_source_cluster_end_the_import(new_cluster):
    cluster = new_cluster(cluster_enabled=True)
    with redis_cluster(4) as (*masters, spare):
        address = f"redis://127.0.0.1:{spare}"
        for port, key in zip(masters, "bca"):
            ask(port, f"SET {key} 1")
        with importing(cluster, address) as run:
            run.await_load()
            # The link breaks, and the master cannot resume it.
            ask(masters[1], "MULTI", "CLIENT KILL TYPE replica", "DEBUG CHANGE-REPL-ID", "SET c 2", "EXEC")
            run.press_enter()
            run.expect(0, "A new full sync", "Compared 3 random keys: 0 differ", SUCCESS)
        assert_equal(masters, cluster)
        for port in masters:
            ask(port, "CLIENT UNPAUSE")

        with importing(cluster, f"redis://127.0.0.1:{masters[0]}", "--single-node", "--force",
                    "--cut-over") as run:
            run.expect(0, SUCCESS)
        assert cluster.client().ask("KEYS", "*") == [b"b"]
        for port, key in zip(masters[1:], "ca"):
            ask(port, f"SET {key} 3")  # a paused master would not answer
        ask(masters[0], "CLIENT UNPAUSE")

        def migrate_b(source: int, target: int) -> None:
            ask(target, f"CLUSTER SETSLOT 3300 IMPORTING {node_id(source)}")
            ask(source, f"CLUSTER SETSLOT 3300 MIGRATING {node_id(target)}",
                f"MIGRATE 127.0.0.1 {target} b 0 60000")

        with importing(cluster, address, "--force") as run:
            run.await_load()
            migrate_b(masters[0], spare)  # the import sees only a DEL
            run.press_enter()
            run.expect(1, "let the resharding end")
        ask(masters[0], "CLUSTER SETSLOT 3300 STABLE")
        ask(spare, "CLUSTER SETSLOT 3300 STABLE", "FLUSHALL", f"CLUSTER REPLICATE {node_id(masters[2])}")

        with importing(cluster, address, "--force") as run:
            run.await_load()
            ask(spare, "CLUSTER FAILOVER TAKEOVER")
            # There was no cut-over, so the list of servers comes before any pause.
            run.expect(1, "cannot follow a failover", "a cut-over pauses their writes", "--single-node",
                       *(f"  127.0.0.1:{port}" for port in masters))
