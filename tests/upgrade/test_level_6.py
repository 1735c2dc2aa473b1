"""test_level_6.py -- a cluster of version 0.5.0 with maxdata and an archive, upgraded and rolled back."""

import itertools
import time

import pytest

from archives import Archive, data_of, time_text
from lib.cluster import LATEST_LEVEL, Cluster, Error, eventually, quorumctl, released_build
from lib.module_values import define_index, write_indexed, write_module_values
from rolling_load import Load, change_version, crash_and_compare, levels

OPTIONS = ["--disk-reserve=0", "--maxmemory=4mb", "--maxdata=1gb"]
KEYS = 300  # of each type, in each shard
_numbers = itertools.count()


class ColdLoad(Load):
    """Also changes collections that have left memory, in a transaction across shards."""

    def step(self):
        super().step()
        number = next(_numbers)
        key, member = number % KEYS, f"new-{number}"
        replies = self.client.pipeline([["MULTI"], ["SADD", f"load-set-{key}", member],
                                        ["HSET", f"load-hash-{key}", member, 1], ["STRLEN", f"text-{key}"], ["EXEC"]])
        assert replies[-1] == [1, 1, 20_000], replies


class ContendedLoad(ColdLoad):
    """Also competes with the loads of all other nodes for the same counters and queues."""

    SCRIPT = "local n = {} for i, key in ipairs(KEYS) do n[i] = redis.call('INCR', key) end return n"

    def __init__(self, cluster, node):
        self.counters = [cluster.key_in(shard, "load-counter") for shard in range(3)]
        self.queues = [cluster.key_in(shard, "load-queue") for shard in range(3)]
        self.neighbor = cluster.key_in(1, "load-neighbor")
        self.tickets, self.popped = [], []
        super().__init__(cluster, node)

    def step(self):
        super().step()
        ask, (first, second, third) = self.client.ask, self.queues
        ticket, *others = ask("EVAL", self.SCRIPT, 3, *self.counters)
        assert others == [ticket, ticket]
        self.tickets.append(ticket)
        # Each load adds to a queue before it takes from it, so no command may find it empty.
        ask("RPUSH", first, ticket)
        assert ask("LMOVE", first, second, "LEFT", "RIGHT")
        assert ask("BLMOVE", second, self.neighbor, "LEFT", "RIGHT", 5)  # It uses one shard, but meets locks.
        self.popped.append(int(ask("BLPOP", third, self.neighbor, 5)[1]))


def fill(cluster):
    with cluster.client() as client:
        eventually("all shards have JSON", lambda: client.ask("JSON.MGET", "a", "b", "c", "$"))
        write_module_values(client, "value-", has_series=False)
        define_index(client)
        write_indexed(client)
        keys = range(KEYS * len(cluster.shards))
        for commands in ((["SADD", f"load-set-{i}", *range(100)] for i in keys),
                         (["HSET", f"load-hash-{i}", *range(100)] for i in keys),
                         (["SET", f"text-{i}", f"{i:04}" * 5000] for i in keys)):
            assert not any(isinstance(reply, Error) for reply in client.pipeline(commands))
    for node in cluster.nodes:
        eventually("values leave memory", lambda n=node: n.info("memory")["cold_keys"] != "0")
        eventually("the node has its index", lambda n=node: n.ask("FT.SEARCH", "alias", "*"))


def lasting(data):
    return {key: value for key, value in data.items() if not key.startswith((b"load-", b"caught-up"))}


def upgrade_roll_back_and_upgrade(build, shards, tmp_path, load_type):
    """Returns the loads, which have stopped."""
    old = released_build("680aa60e") or pytest.skip("this clone has no history")
    with Cluster(old, shards, 3, OPTIONS) as cluster, Archive(old, tmp_path) as archive:
        first = cluster.running()
        archiver = archive.follow(cluster)
        archiver.wait_for_set()
        fill(cluster)
        before = lasting(data_of(first))
        backup = tmp_path / "backup.db"
        assert cluster.control("backup", backup).returncode == 0
        archive.catch_up(cluster)
        moment = time_text(time.time())
        loads = {node: load_type(cluster, node) for node in cluster.nodes}

        for version, *options in ((build, "--max-feature-level=6"), (old,), (build,)):
            assert levels(cluster.nodes) == {"6"}
            for node in sorted(cluster.nodes, key=lambda node: (node.name, -node.shard)):
                change_version(node, version, loads, *options)
                if node.name != first.name:  # the next version reads a snapshot, or else replays the log
                    node.ask("SAVE")
        eventually("the level rises", lambda: levels(cluster.nodes) == {str(LATEST_LEVEL)})
        archive.build = cluster.build = build
        archive.catch_up(cluster)  # the old archiver still runs
        archiver.stop()
        archive.follow(cluster)
        for load in loads.values():
            load.await_progress()
            load.pause.acquire()
        archive.catch_up(cluster)
        after = data_of(first)
        assert lasting(after) == before

        crash_and_compare(cluster)
        assert data_of(first) == after
        archive.verify("--full")
        assert archive.data() == after
        assert lasting(archive.data("--until", moment)) == before
        with Cluster(build, 0) as restored:
            [node] = restored.prepare()
            done = quorumctl(build, "restore", backup, node.data, "--id", node.name, "--raft", f"127.0.0.1:{node.raft}")
            assert done.returncode == 0, done
            restored.start([node])
            assert lasting(data_of(node)) == before
    return loads.values()


@pytest.mark.one_topology(1, "the long tier has three shards")
def test_one_shard_is_upgraded_rolled_back_and_upgraded_under_load(build, tmp_path):
    upgrade_roll_back_and_upgrade(build, 1, tmp_path, ColdLoad)


@pytest.mark.one_topology(1, "each shard has its own feature level")
def test_nodes_of_both_versions_treat_the_commands_of_level_7_alike(build):
    old = released_build("680aa60e") or pytest.skip("this clone has no history")
    with Cluster(old, 1, 3) as cluster:
        new = cluster.nodes[-1]
        new.binary = build / "quorum"
        new.restart()
        eventually("the node serves", lambda: new.ask("DBSIZE") == 0)
        rules = ["+@all +increx|x", "+xnack|a|b", "+increx|", "+script|show|x", "+@all -client -hotkeys +@admin"]
        with new.client() as client:
            replies = client.pipeline([
                ("XADD", "s", "*", "a", 1), ("XREAD", "MAXCOUNT", 1, "BLOCK", 0, "STREAMS", "s", 0), ("SET", "x", 1),
                ("XADD", "s", "IDMP", "p", "i", "*", "a", 1), ("BITCOUNT", "x", 0), ("HSETEX", "h", "NX", "FIELDS", 1, "f", 1),
                ("EVAL", "return redis.call('SET', 'y', redis.pcall('VADD').err .. tostring(rawget(_G, 'server')))", 0)])
            assert [isinstance(reply, Error) for reply in replies] == [False, True, False, True, True, True, False]
            for number, words in enumerate(rules):
                client("ACL", "SETUSER", f"u{number}", *words.split())
        assert len({repr((node.ask("ACL", "LIST"), node.ask("MGET", "x", "y"))) for node in cluster.nodes}) == 1
        crash_and_compare(cluster)


@pytest.mark.long
@pytest.mark.one_topology(3, "the default tier has one shard")
def test_three_shards_are_upgraded_rolled_back_and_upgraded_under_load(build, tmp_path):
    loads = upgrade_roll_back_and_upgrade(build, 3, tmp_path, ContendedLoad)
    assert not any(load.error for load in loads)
    tickets = sorted(ticket for load in loads for ticket in load.tickets)
    assert tickets == list(range(1, len(tickets) + 1))
    assert sorted(ticket for load in loads for ticket in load.popped) == tickets
