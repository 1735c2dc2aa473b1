"""test_damaged_files.py -- a node with a damaged file loses no acknowledged write, and repairs itself."""

import itertools
import shutil
from contextlib import suppress
from pathlib import Path

import pytest

from lib.cluster import Cluster, Node, eventually, released_build, wait_until

OPTIONS = ["--snapshot-trailing-bytes=1", "--wal-max-bytes=64kb", "--disk-reserve=1mb"]
KINDS = ["emptied", "halved", "zeroed", "half zeroed", "deleted", "older"]
VALUE = b"v" * 2000
STARTS_EMPTY = "this node starts empty"
one_shard = pytest.mark.one_topology(1, "each shard has its own files")


def damage(file: Path, kind: str, older: Path | None = None) -> None:
    content = file.read_bytes()
    kept = content[:len(content) // 2] if kind.startswith("hal") else b""
    if kind == "deleted":
        file.unlink()
    elif kind == "older":
        shutil.copyfile(older / file.name, file)
    else:
        file.write_bytes(kept.ljust(len(content), b"\0") if "zeroed" in kind else kept)


def write(node: Node, keys: list[str]) -> None:
    with node.client() as client:
        for key in keys:
            client.ask("SET", key, VALUE)


def largest_state_file(node: Node) -> Path:
    return max(node.data.glob("state.db*"), key=lambda file: file.stat().st_size)


class Outage:
    """All nodes were killed. In the last shard, only 'leader' and 'victim' have all writes."""

    def __init__(self, new_cluster, shards: int, has_snapshots: bool = True) -> None:
        self.cluster = cluster = new_cluster([1] * (shards - 1) + [3], OPTIONS)
        self.leader = cluster.leader(shards - 1)
        self.victim, self.stale = (node for node in cluster.shards[-1] if node is not self.leader)
        tag = cluster.key_in(shards - 1)
        self.keys = [f"{{{tag}}}{i}" for i in range(240 if has_snapshots else 24)]
        self.older = self.victim.data.with_suffix(".older")
        self.stale.stop()
        for part in range(2):
            write(self.leader, self.keys[4 + part::2])
            if has_snapshots:
                self.victim.ask("SAVE")
            write(self.leader, [self.keys[part]])
            with suppress(shutil.Error):  # The node may delete a file meanwhile. The first copy of each stays.
                shutil.copytree(self.victim.data, self.older, dirs_exist_ok=True,
                                ignore=lambda *_: [file.name for file in self.older.glob("*")])
        write(self.leader, self.keys[2:4])
        for node in cluster.nodes:
            node.kill()
            shutil.copytree(node.data, node.data.with_suffix(".image"))
        self.files = {file.name: file.read_bytes() for file in self.victim.data.iterdir() if file.is_file()}

    def survives(self, name: str, kind: str) -> None:
        print(f"{name}: {kind}")
        damage(self.victim.data / name, kind, self.older)
        for node in self.cluster.nodes:
            node.log_file.unlink()
            if node is not self.leader:
                node.start()
        eventually("the two nodes elect a leader, or the damaged one has no vote", lambda: (
            STARTS_EMPTY in self.victim.log()
            or any(node.info("raft")["raft_role"] == "leader" for node in (self.victim, self.stale))))
        self.leader.start()
        for node in self.cluster.nodes:
            node.wait_ready()
            values = eventually("the node serves", lambda node=node: node.ask("MGET", *self.keys))
            assert values.count(VALUE) == len(self.keys)
        assert name.startswith("raft.db") or STARTS_EMPTY not in self.victim.log()
        for node in self.cluster.nodes:
            assert node is self.victim or "damaged" not in node.log()
            node.kill()
            shutil.rmtree(node.data)
            shutil.copytree(node.data.with_suffix(".image"), node.data)


def test_a_damaged_node_and_a_stale_one_lose_no_write(new_cluster, shards):
    outage = Outage(new_cluster, shards)
    last = outage.keys[3].encode()
    newest = max((name for name, content in outage.files.items() if name.endswith("-wal") and last in content),
                 key=lambda name: (len(name), name))
    outage.survives(newest, "emptied")
    outage.survives(largest_state_file(outage.victim).name, "zeroed" if shards == 1 else "deleted")


@pytest.mark.long
@pytest.mark.parametrize("has_snapshots", [False, True])
def test_every_file_with_every_kind_of_damage(new_cluster, shards, has_snapshots):
    outage = Outage(new_cluster, shards, has_snapshots)
    for name, kind in itertools.product(sorted(outage.files), KINDS):
        if kind != "older" or (outage.older / name).exists():
            outage.survives(name, kind)


@pytest.mark.long
@one_shard
@pytest.mark.parametrize("loss", ["its last entries", "its cluster ID", "all files"])
def test_a_damaged_node_does_not_vote_for_one_that_never_recorded_its_disk(new_cluster, loss):
    leader, stale, victim = nodes = new_cluster(3, ["--request-timeout=2000", "--disk-reserve=1mb"]).nodes
    for node in nodes:
        node.kill()
        shutil.rmtree(node.data)
    leader.start()
    stale.restart()
    leader.wait_ready()
    stale.kill()
    victim.restart()
    eventually("two nodes have the key", lambda: leader.ask("SET", "key", VALUE))
    leader.kill()
    victim.kill()
    if loss == "all files":
        shutil.rmtree(victim.data)
        victim.start(f"--join=127.0.0.1:{stale.raft}")
    else:
        for path in victim.data.glob("raft.db-wal" if loss == "its last entries" else "*"):
            damage(path, "emptied" if loss == "its last entries" else "zeroed")
        victim.start()
        victim.wait_for_log(STARTS_EMPTY)
    stale.start()
    for _ in range(2):
        assert eventually("the node answers", lambda: stale.text("DBSIZE")).startswith(("CLUSTERDOWN", "LOADING"))
    leader.restart()
    assert eventually("the cluster serves", lambda: stale.ask("GET", "key")) == VALUE


@one_shard
def test_a_single_node_names_its_loss_and_recover_accepts_it(new_cluster):
    cluster = new_cluster()
    node = cluster.leader()
    write(node, ["kept"])
    node.restart()
    write(node, ["lost"])
    node.kill()
    damage(node.data / "raft.db-wal", "emptied")
    for attempt in (1, 2):
        node.start()
        wait_until("the node exits", lambda: not node.is_running())
        assert node.log().count(f"accept the loss with 'quorumctl recover {node.data}'") == attempt
    assert cluster.control("verify", node.data).returncode == 1
    assert "What is lost" in cluster.control("recover", node.data, "--yes").stdout
    assert cluster.control("verify", node.data).returncode == 0
    node.restart()
    assert node.ask("MGET", "kept", "lost") == [VALUE, None]
    node.stop()
    damage(node.data / "raft.db", "deleted")
    node.start()
    wait_until("the node exits", lambda: not node.is_running())
    assert "missing or empty" in node.log()


@one_shard
@pytest.mark.parametrize("has_snapshot", [False, True])
@pytest.mark.parametrize("kinds", [["emptied"], pytest.param(KINDS[1:-1], marks=pytest.mark.long)], ids=["emptied", "others"])
def test_recover_keeps_the_writes_before_any_damage_to_the_log(new_cluster, kinds, has_snapshot):
    cluster = new_cluster(1, OPTIONS)
    node = cluster.leader()
    keys, saved = [f"key:{i:03}" for i in range(150)], 60 * has_snapshot
    write(node, keys[:saved])
    if has_snapshot:
        node.ask("SAVE")
    write(node, keys[saved:])
    node.kill()
    image = node.data.rename(node.data.with_suffix(".image"))
    files = {file.name: file.read_bytes() for file in image.glob("raft.db*")}
    assert len(files) > 4
    for name, kind in itertools.product(sorted(files), kinds):
        print(f"{name}: {kind}")
        database = name.removesuffix("-wal")
        content = files.get(database, b"") + files.get(f"{database}-wal", b"")
        intact = next((i for i, key in enumerate(keys) if i >= saved and key.encode() in content), len(keys))
        shutil.rmtree(node.data, ignore_errors=True)
        shutil.copytree(image, node.data)
        damage(node.data / name, kind)
        done = cluster.control("recover", node.data, "--force", "--yes")
        if intact == 0 and "no intact entry" in done.stderr:
            continue
        assert done.returncode == 0, done.stderr
        node.restart()
        values = node.ask("MGET", *keys)
        kept = values.count(VALUE)
        assert kept >= intact and None not in values[:kept]
        assert kept == len(keys) or "What is lost" in done.stdout
        node.kill()


@one_shard
def test_the_first_node_remembers_members_that_joined_in_the_lost_part(new_cluster):
    cluster = new_cluster(1, ["--disk-reserve=1mb"])
    first = cluster.leader()
    first.restart()  # This moves the entries so far out of the WAL.
    for _ in range(2):
        (node := cluster.prepare_member()).start()
        node.wait_ready()
    wait_until("all nodes vote", lambda: cluster.control("members").stdout.count("voter") == 3)
    write(first, ["key"])
    first.kill()
    damage(first.data / "raft.db-wal", "emptied")
    first.restart()
    assert eventually("the node serves", lambda: first.ask("GET", "key")) == VALUE
    first.kill()
    for pattern in ("raft.db*", "state.db*", "log-end"):  # A crash in the middle of a repair leaves this.
        for file in first.data.glob(pattern):
            file.unlink()
    first.restart()
    assert eventually("the node serves", lambda: first.ask("GET", "key")) == VALUE
    first.kill()
    for file in filter(Path.is_file, first.data.iterdir()):
        damage(file, "emptied")
    first.start()
    first.wait_for_log("set join")


@one_shard
@pytest.mark.parametrize("kind", ["half zeroed", pytest.param("deleted", marks=pytest.mark.long)])
def test_the_scrub_finds_damage_and_the_node_writes_its_state_again(new_cluster, kind):
    cluster = new_cluster(1, [*OPTIONS, "--debug-value-memory=0"])
    node = cluster.leader()
    write(node, [f"key:{i}" for i in range(100)])
    for command in ("RPUSH", "SADD", "HSET", "ZADD"):
        node.ask(command, command, *range(20000))
    node.ask("SAVE")
    node.ask("DEL", "key:0")
    node.ask("LTRIM", "RPUSH", 5000, -1)
    node.ask("SAVE")
    node.restart()
    digest = node.ask("DEBUG", "DIGEST")
    for _ in range(2):  # The second snapshot usually has the index of the first.
        saves = node.log().count("saved in")
        damage(largest_state_file(node), kind)
        node.ask("CONFIG", "SET", "scrub-interval", 1)
        node.wait_for_log("saved in", saves + 1)
    node.kill()
    assert cluster.control("verify", node.data).returncode == 0
    node.restart()
    assert node.ask("DEBUG", "DIGEST") == digest


@one_shard
def test_the_programs_of_0_5_0_cause_no_false_alarm(build):
    released = released_build("680aa60e") or pytest.skip("the history lacks version 0.5.0")
    with Cluster(released, options=OPTIONS) as cluster:
        node, backup = cluster.leader(), cluster.directory / "backup.db"
        write(node, ["first"])
        assert cluster.control("backup", backup).returncode == 0

        def run(programs: Path) -> None:
            node.binary = programs / "quorum"
            node.restart("--max-feature-level=6")
            write(node, ["a", "b", "c"])
            node.ask("SAVE")
            assert node.ask("GET", "first") == VALUE
            node.kill()

        for programs in (build, released, build):
            run(programs)
        assert cluster.control("recover", node.data, "--yes", "--force").returncode == 0
        run(build)
        leftovers = {name: (node.data / name).read_bytes() for name in ("log-end", "log-members", "members")}
        shutil.rmtree(node.data)
        assert cluster.control("restore", backup, node.data, "--id", node.name,
                               "--raft", f"127.0.0.1:{node.raft}").returncode == 0
        for name, content in leftovers.items():
            (node.data / name).write_bytes(content)
        run(build)
        assert "damaged" not in node.log()
        node.restart("--max-feature-level=6", "--scrub-interval=1")
        saves = node.log().count("saved in")
        damage(largest_state_file(node), "zeroed")
        node.wait_for_log("saved in", saves + 1)
        run(released)  # It reads the rewritten files.
