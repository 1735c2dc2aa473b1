#!/usr/bin/python3
"""upgrade.py -- a cluster of version 0.2.0 is upgraded, grown to three shards, restarted during
moves, and shrunk to one shard again. A client writes all the time.

    tests/shards/upgrade.py build/release
"""

import collections
import shutil
import signal
import sys
import traceback
from pathlib import Path
from typing import Any

TESTS = Path(__file__).resolve().parents[1]
sys.path[:0] = [str(TESTS), str(TESTS / "upgrade")]
import features  # noqa: E402
import fill  # noqa: E402
from lib.cluster import PATIENCE_SECONDS, SLOTS, Client, Cluster, Node, eventually, released_build  # noqa: E402
from upgrade_load import Load  # noqa: E402

RELEASE = "85071259"
DATABASES = (0, 3)
FAR_FUTURE_MS = 4102444800000
READS = {
    b"string": [("GET",)], b"list": [("LRANGE", 0, -1)], b"set": [("SMEMBERS",)], b"hash": [("HGETALL",)],
    b"zset": [("ZRANGE", 0, -1, "WITHSCORES")], b"stream": [("XRANGE", "-", "+"), ("XPENDING", "group")],
}
Contents = dict[tuple[int, bytes], tuple[list[Any], list[int]]]


def small_keys(i: int) -> list[list[Any]]:
    """One key of each type. Some of the keys, and one field, expire."""
    return [
        ["SET", f"old:string:{i}", i, *(["PXAT", FAR_FUTURE_MS + i] if i % 2 else [])],
        ["RPUSH", f"old:list:{i}", "a", i], ["SADD", f"old:set:{i}", "a", i],
        ["ZADD", f"old:zset:{i}", i / 7, "a", 1, "b"], ["PEXPIREAT", f"old:zset:{i}", FAR_FUTURE_MS],
        ["HSET", f"old:hash:{i}", "a", i, "b", i], ["HPEXPIREAT", f"old:hash:{i}", FAR_FUTURE_MS, "FIELDS", 1, "a"],
        ["XADD", f"old:stream:{i}", "1-1", "a", i], ["XGROUP", "CREATE", f"old:stream:{i}", "group", 0],
        ["XREADGROUP", "GROUP", "group", "reader", "STREAMS", f"old:stream:{i}", ">"],
    ]


def read_key(client: Client, key: bytes) -> tuple[list[Any], list[int]]:
    """The value, and the expiry times of the key and of a hash's field a."""
    ask = client.ask
    kind = ask("TYPE", key)
    value = [ask(command, key, *more) for command, *more in READS[kind]]
    times = [ask("PEXPIRETIME", key)]
    if kind == b"hash":
        value = sorted(zip(value[0][::2], value[0][1::2]))
        times += ask("HPEXPIRETIME", key, "FIELDS", 1, "a")
    return [kind, sorted(value[0]) if kind == b"set" else value], times


def contents(nodes: list[Node]) -> Contents:
    """All keys but those of the load, through one node of each shard."""
    found: Contents = {}
    for node in nodes:
        for database in DATABASES:
            client = Client(node.port)
            client.ask("SELECT", database)
            for key in client.ask("KEYS", "*"):
                assert (database, key) not in found, f"two shards have {key!r}"
                if not key.startswith(b"load:"):
                    found[database, key] = read_key(client, key)
    return found


def send_signal(nodes: list[Node], number: int) -> None:
    for node in nodes:
        node.signal(number)


def stop(node: Node) -> None:
    assert node.stop() == 0, f"{node.data.name} did not stop cleanly"


def upgrade(node: Node, build: Path) -> None:
    stop(node)
    node.binary = build / "quorum"
    node.restart()


def leads(node: Node) -> bool:
    return node.info("raft")["raft_role"] == "leader"


def make_leader(node: Node) -> None:
    eventually(f"{node.data.name} leads", lambda: leads(node) or not node.ask("QUORUM", "TRANSFER", node.name))


class Story:
    """Each step builds on the one before."""

    def __init__(self, cluster: Cluster, old: Path) -> None:
        self.cluster = cluster
        cluster.options.append("--cluster-enabled=yes")
        self.first = cluster.prepare(3)
        for node in self.first:
            node.binary = old / "quorum"
            node.start()
        for node in self.first:
            eventually("version 0.2.0 runs scripts", lambda: node.ask("EVAL", "return 1", 0) == 1)
        features.write("old", [node.port for node in self.first])
        for database in DATABASES:
            client = self.first[0].client()
            client.ask("SELECT", database)
            for words in fill.large(database) + [each for i in range(30) for each in small_keys(i)]:
                client.ask(*words)
        self.first[0].ask("SAVE")
        self.expected = contents(self.first[:1])
        assert {value[0] for value, _ in self.expected.values()} == set(READS)
        self.load = Load([node.port for node in self.first])

    def assert_equal_data(self, shards: int) -> None:
        found = contents([self.cluster.running(shard) for shard in range(shards)])
        assert found.keys() == self.expected.keys(), found.keys() ^ self.expected.keys()
        for key, (value, times) in self.expected.items():
            assert found[key][0] == value, f"the value of {key} has changed"
            # A key's time stands still while its slot is handed over. It is also shifted to the target's
            # log clock, which an election can leave behind. The product does not bound that shift, and
            # 100 ms is this test's own limit for it.
            for before, after in zip(times, found[key][1]):
                assert before == after or 0 < before - 100 <= after < before + 600_000, (key, before, after)

    def control(self, *arguments: str) -> None:
        done = self.cluster.control(*arguments)
        assert done.returncode == 0, done.stdout + done.stderr

    def upgrade(self, node: Node) -> None:
        upgrade(node, self.cluster.build)
        self.load.await_progress()

    def assert_join_fails(self, through: Node) -> None:
        """Starts a new shard, which must log why it cannot join, and must store no key."""
        [node] = self.cluster.prepare(1, f"--shard-of=127.0.0.1:{through.raft}", "--request-timeout=1s")
        node.start()
        eventually("the new shard logs the cause", lambda: any(
            "older version of Quorum" in line and "Upgrade" in line for line in node.log().splitlines()))
        eventually("the new shard is ready", lambda: node.ask("DBSIZE") == 0)
        error = node.text("SET", "key", "value")
        assert error.startswith("CLUSTERDOWN") and "shard-of" in error, error
        assert node.shards()["standing"] == "joining"
        self.load.await_progress()
        node.kill()
        self.cluster.shards.pop()
        node.log_file.unlink()
        shutil.rmtree(node.data)

    def a_shard_cannot_join_version_0_2_0(self) -> None:
        self.assert_join_fails(self.first[0])

    def nor_an_upgraded_follower_of_an_old_leader(self) -> None:
        self.upgrade(self.first[0])
        make_leader(self.first[2])
        self.assert_join_fails(self.first[0])

    def nor_an_upgraded_leader_of_an_old_follower(self) -> None:
        self.upgrade(self.first[1])
        make_leader(self.first[1])
        self.assert_join_fails(self.first[0])
        assert all(node.shards()["standing"] == "alone" for node in self.first[:2])
        self.assert_equal_data(1)

    def a_waiting_shard_joins_once_the_upgrade_is_complete(self) -> None:
        second = self.cluster.prepare(3)
        for node in second:
            node.start()
        eventually("the shard is refused", lambda: any(node.shards()["problem"] for node in second))
        self.upgrade(self.first[2])
        eventually("the shard joins", lambda: all(node.shards()["standing"] == "member" for node in second))

    def the_cluster_grows_to_three_shards(self) -> None:
        self.cluster.add_shard(3)
        self.control("rebalance", "--wait-for-shards", "3")
        self.cluster.settle()
        counts = [shard["slots-count"] for shard in self.first[0].shards()["shards"]]
        assert sorted(counts) == [5461, 5461, 5462], counts
        self.load.await_progress()
        assert self.load.redirects > 0
        self.assert_equal_data(3)

    def the_new_shards_have_the_old_users_and_functions(self) -> None:
        for shard in (1, 2):
            node = self.cluster.running(shard)
            key = node.ask("KEYS", "old:string:*")[0]
            user = eventually("the user exists", lambda: Client(node.port, login=("old", "secret")))
            value = key.rpartition(b":")[2]
            eventually("the user can read", lambda: user.ask("GET", key) == value)
            eventually("the function runs", lambda: node.ask("FCALL", "old_get", 1, key) == value)

    def start_move(self, source: int, target: int) -> int:
        """Starts to move the first half of the source's longest range of slots."""
        ranges = self.first[0].shards()["shards"][source]["slots"].split(",")
        bounds = [[int(slot) for slot in each.split("-")] for each in ranges]
        first, last = max(((each[0], each[-1]) for each in bounds), key=lambda pair: pair[1] - pair[0])
        return self.first[0].ask("QUORUM", "MOVE-SLOTS", f"{first}-{(first + last) // 2}", target)

    def restart_during_move(self, node: Node, partner: int, source: int, target: int) -> int:
        """The move's other shard is paused until the node is told to stop, so the move cannot end before."""
        send_signal(self.cluster.shards[partner], signal.SIGSTOP)
        move = self.start_move(source, target)
        send_signal([node], signal.SIGTERM)
        send_signal(self.cluster.shards[partner], signal.SIGCONT)
        assert node.process.wait(PATIENCE_SECONDS) == 0, f"{node.data.name} did not stop cleanly"
        node.restart()
        return move

    def every_node_restarts_during_a_move(self) -> None:
        outcomes: collections.Counter[str] = collections.Counter()
        for shard, partner in ((2, 1), (1, 2), (0, 1)):
            for turn, node in enumerate(sorted(self.cluster.shards[shard], key=leads)):
                source, target = (shard, partner) if (shard + turn) % 2 == 0 else (partner, shard)
                move = self.restart_during_move(node, partner, source, target)
                outcomes[self.cluster.await_move(move)] += 1
                self.cluster.settle()
                self.load.await_progress()
        print("  moves:", dict(outcomes))
        self.assert_equal_data(3)

    def the_cluster_shrinks_to_one_shard(self) -> None:
        for shard in ("2", "1"):
            self.control("shard", "drain", shard)
            self.control("shard", "remove", shard)
            for node in self.cluster.shards[int(shard)]:
                stop(node)
            self.load.await_progress()
        self.cluster.settle()
        assert [shard["slots-count"] for shard in self.first[0].shards()["shards"]] == [SLOTS]

    def no_write_was_lost_or_doubled(self) -> None:
        self.load.stop_and_verify(self.first[0].port)

    def the_data_is_what_version_0_2_0_wrote(self) -> None:
        self.assert_equal_data(1)
        eventually("the nodes agree", lambda: len({node.ask("DEBUG", "DIGEST") for node in self.first}) == 1)
        for node in self.first:
            features.check("old", node.port)


STEPS = [
    Story.a_shard_cannot_join_version_0_2_0,
    Story.nor_an_upgraded_follower_of_an_old_leader,
    Story.nor_an_upgraded_leader_of_an_old_follower,
    Story.a_waiting_shard_joins_once_the_upgrade_is_complete,
    Story.the_cluster_grows_to_three_shards,
    Story.the_new_shards_have_the_old_users_and_functions,
    Story.every_node_restarts_during_a_move,
    Story.the_cluster_shrinks_to_one_shard,
    Story.no_write_was_lost_or_doubled,
    Story.the_data_is_what_version_0_2_0_wrote,
]


def run_story(build: Path, release: str, begin: type, steps: list[Any]) -> int:
    """Runs the steps on begin(cluster, the release's build) until one fails. Returns the exit status."""
    if (old := released_build(release)) is None:
        print("skipped: this clone has no history\n0 passed, 0 failed, 1 skipped")
        return 0
    passed = 0
    try:
        with Cluster(build, 0, options=["--enable-debug-command=yes", "--disk-reserve=0"]) as cluster:
            story = begin(cluster, old)
            for step in steps:
                step(story)
                print("  ok:", step.__name__.replace("_", " "), flush=True)
                passed += 1
    except (Exception, SystemExit):  # features.py reports by sys.exit
        traceback.print_exc(file=sys.stdout)
    failed = int(passed < len(steps))
    print(f"{passed} passed, {failed} failed")
    return failed


if __name__ == "__main__":
    sys.exit(run_story(Path(sys.argv[1]).resolve(), RELEASE, Story, STEPS))
