"""test_files.py -- real nodes whose files are read from all sides, and whose descriptors run short."""

import contextlib
import itertools
import os
import re
import socket
import subprocess
import tempfile
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import BinaryIO

import pytest

from lib.cluster import PATIENCE_SECONDS, PATIENT, Client, Cluster, Node, environment, eventually, wait_until

pytestmark = pytest.mark.one_topology(1, "these are the files of one node, and shards refuse exports")
KEYS = 6000  # of 1,000 bytes: well above the size from which files are freed in steps
ROUNDS = 3
SMALL_SNAPSHOTS = (*PATIENT, "--snapshot-log-bytes=2mb", "--snapshot-trailing-bytes=1", "--disk-reserve=0")
FILL = "for i = 1, ARGV[1] do redis.call('SET', 'k' .. i, string.rep(ARGV[2], 1000)) end return 1"
FILES_MAX = 1024

Step = Callable[[], None]


def fill(cluster: Cluster) -> None:
    cluster.nodes[0].ask("EVAL", FILL, 0, KEYS, "a")


def control(cluster: Cluster, *arguments: object) -> None:
    done = cluster.control(*arguments)
    assert done.returncode == 0, f"quorumctl {arguments}: {done.stdout}{done.stderr}"


def export(cluster: Cluster) -> bool:
    """Whether an export succeeds. What it delivers must then be complete."""
    path = cluster.directory / "export.rdb"
    fetch = ["redis-cli", "-p", str(cluster.nodes[0].port), "--rdb", str(path)]
    if subprocess.run(fetch, capture_output=True, timeout=PATIENCE_SECONDS).returncode != 0:
        return False
    checked = subprocess.run(["redis-check-rdb", path], capture_output=True, text=True)
    keys = re.search(r"(\d+) keys read", checked.stdout)
    assert checked.returncode == 0 and keys and int(keys[1]) >= KEYS, checked.stdout
    return True


def is_removed(file: BinaryIO) -> bool:
    """FUSE file systems, as in some containers, keep a hidden name for a removed file that is open."""
    with tempfile.TemporaryFile() as removed:
        hidden_names = os.fstat(removed.fileno()).st_nlink
    return (os.fstat(file.fileno()).st_nlink <= hidden_names
            and os.readlink(f"/proc/self/fd/{file.fileno()}").endswith(" (deleted)"))


def copy_slowly(cluster: Cluster, source: Path, name: str) -> None:
    """Copies as cp does, but pauses until the file has been replaced or removed."""
    with source.open("rb", buffering=0) as file:
        size = os.fstat(file.fileno()).st_size
        begin = file.read(4096)
        wait_until(f"{source} is replaced", lambda: is_removed(file))
        copied = begin + file.read()
    assert len(copied) == size, f"the copy of {source} has {len(copied)} of {size} bytes"
    (cluster.directory / name).write_bytes(copied)
    control(cluster, "verify", cluster.directory / name)


class Readers:
    """Each method is one round of one kind of reader."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.series = cluster.directory / "series"

    def export(self) -> None:
        assert export(self.cluster), "an export failed"

    def back_up(self) -> None:
        port = self.cluster.nodes[0].port
        control(self.cluster, "backup", "--to", self.series, "--keep", 3, "-p", port)

    def download(self) -> None:
        with self.cluster.nodes[1].open("/backup") as answer:
            (self.cluster.directory / "download.db").write_bytes(answer.read())
        control(self.cluster, "verify", self.cluster.directory / "download.db")

    def verify_series(self) -> None:
        for path in sorted(self.series.glob("quorum-*.db"))[-2:]:
            done = self.cluster.control("verify", str(path))
            assert done.returncode == 0 or not path.exists(), done.stderr

    def copy_state(self) -> None:
        copy_slowly(self.cluster, self.cluster.nodes[0].data / "state.db", "state-copy.db")

    def transfer(self) -> None:
        """The third node is down until it needs a snapshot from the leader."""
        leader, _, third = self.cluster.nodes
        third.kill()
        mark = leader.text("INCR", "transfers")
        last = int(leader.info("raft")["raft_last_index"])
        wait_until("the log is compacted",
                   lambda: int(leader.info("raft")["raft_first_index"]) > last + 1)
        third.start()
        eventually("the third node has caught up", lambda: third.text("GET", "transfers") == mark)


def run_together(drivers: list[Step], readers: list[Step]) -> None:
    """Repeats every step in a thread of its own until each has run ROUNDS times. The drivers stop
    last, because a reader may be waiting for the saves and merges that they cause."""
    rounds = dict.fromkeys(drivers + readers, 0)
    has_failed = threading.Event()

    def repeat(step: Step, is_done: Callable[[], bool]) -> None:
        try:
            while not is_done() and not has_failed.wait(0.1):
                step()
                rounds[step] += 1
        except BaseException:
            has_failed.set()
            raise

    with ThreadPoolExecutor(len(rounds)) as pool:
        reading = [pool.submit(repeat, step, lambda: min(rounds.values()) >= ROUNDS)
                   for step in readers]
        driving = [pool.submit(repeat, step, lambda: all(each.done() for each in reading))
                   for step in drivers]
        for each in driving + reading:
            each.result()


def test_all_readers_at_once(new_cluster):
    cluster = new_cluster(3, SMALL_SNAPSHOTS, first_leads=True)
    readers = Readers(cluster)
    counter = itertools.count()

    def write() -> None:
        cluster.nodes[0].text("SET", "padding", str(next(counter)).ljust(500_000))

    fill(cluster)
    readers.back_up()
    run_together([write, readers.back_up], [readers.export, readers.download, readers.transfer,
                                            readers.verify_series, readers.copy_state])
    assert cluster.nodes[2].log().count("installed the snapshot") >= ROUNDS
    for node in cluster.nodes:
        assert node.stop() == 0
        control(cluster, "verify", node.data)
    oldest = min(readers.series.glob("quorum-*.db"))
    control(cluster, "restore", oldest, cluster.directory / "restored", "--id", "a")


def test_a_backup_is_copied_while_the_next_is_made(new_cluster):
    cluster = new_cluster(1, SMALL_SNAPSHOTS)
    readers = Readers(cluster)
    fill(cluster)
    readers.back_up()
    newest = max(readers.series.glob("quorum-*.db"))
    content = newest.read_bytes()
    with newest.open("rb") as file:
        cluster.nodes[0].text("SET", "another", "key")
        readers.back_up()
        assert is_removed(file)
        assert file.read() == content


def test_a_bad_snapshot_copy_is_replaced(new_cluster):
    cluster = new_cluster(1, SMALL_SNAPSHOTS)
    path = cluster.nodes[0].data / "snapshot.copy"

    def spoil(content: bytes) -> None:
        path.unlink(missing_ok=True)  # It may be a hard link to state.db.
        path.write_bytes(content)

    def back_up() -> None:
        control(cluster, "backup", cluster.directory / "one.db", "--force", "-p", cluster.nodes[0].port)

    fill(cluster)
    spoil(b"")  # The node does not know of this file.
    back_up()
    assert export(cluster)
    spoil(b"")  # The node believes that this is its copy.
    assert export(cluster) or export(cluster)
    for content in (b"x" * path.stat().st_size, b""):
        cluster.nodes[0].kill()
        spoil(content)
        cluster.nodes[0].start()
        await_writes(cluster.nodes[0])
        back_up()


def await_writes(node: Node) -> None:
    eventually("the node takes writes", lambda: node.ask("SET", "probe", "yes"))


@contextlib.contextmanager
def limited_node(build: Path, files_max: int) -> Iterator[Node]:
    """One node that may open this many files, and whose log files are small."""
    cluster = Cluster(build, 1, 1, [*PATIENT, "--wal-max-bytes=64kb", "--snapshot-log-bytes=1gb", "--disk-reserve=0"])
    cluster.nodes[0].wrapper = ["prlimit", f"--nofile={files_max}"]
    with cluster:
        yield cluster.nodes[0]


@contextlib.contextmanager
def connections(port: int, count: int) -> Iterator[list[socket.socket]]:
    with contextlib.ExitStack() as stack:
        address = ("127.0.0.1", port)
        yield [stack.enter_context(socket.create_connection(address, PATIENCE_SECONDS))
               for _ in range(count)]


def ping(connection: socket.socket) -> bytes:
    with contextlib.suppress(ConnectionError):
        connection.sendall(b"PING\r\n")
    return connection.recv(100)


def use_storage(client: Client) -> None:
    """Writes, which makes new log files, and has the node save its state."""
    for _ in range(200):
        client.ask("SET", "key", "x" * 100_000)
    client.ask("SAVE")


def test_clients_cannot_take_the_descriptors_of_files(build):
    with limited_node(build, FILES_MAX) as node:
        client = node.client()
        allowed = int(client.ask("CONFIG", "GET", "maxclients")[1])
        with connections(node.port, allowed - 2) as clients:
            assert all(ping(each) == b"+PONG\r\n" for each in clients)
            use_storage(client)
            client.ask("CONFIG", "SET", "maxclients", "10000")
            with connections(node.port, FILES_MAX - allowed) as more:
                assert more[-1].recv(100) == b"-ERR max number of clients reached\r\n"
                with connections(node.raft, 64), connections(node.http, 1) as http:
                    http[0].sendall(b"GET /version HTTP/1.0\r\n\r\n")
                    assert http[0].recv(100).startswith(b"HTTP/1.1 503 ")
                    assert client.text("MIGRATE", "127.0.0.1", node.port, "key", 1, 1000).startswith("IOERR")
                    use_storage(client)
        await_writes(node)
        assert "Too many open files" not in node.log()


def test_a_node_starts_with_more_log_files_than_descriptors(build):
    with limited_node(build, 192) as node:
        while len(list(node.data.glob("raft.db.*"))) < 250:
            node.ask("SET", "key", "x" * 150_000)
        node.ask("SET", "last", "written")
        node.kill()
        node.start()
        await_writes(node)
        assert node.ask("GET", "last") == b"written"


def test_no_variable_of_our_programs_stops_a_node(build):
    """Every QUORUM_ variable that quorumctl reads, or that the image or a manifest sets."""
    root = Path(__file__).resolve().parents[2]
    names = {name for file in (root / "src" / "cli").rglob("*.c")
             for name in re.findall(r'"(QUORUM_[A-Z_]+)"', file.read_text())}
    for pattern in ("docker-compose.yml", "conf/Dockerfile", "conf/*.sh", "conf/kubernetes/*",
                    "conf/service/*", "conf/manual/quorumctl.1"):
        for file in root.glob(pattern):
            names.update(re.findall(r"\bQUORUM_[A-Z][A-Z_]*", file.read_text()))
    names.discard("QUORUM_OPTION")  # stands for any option in comments
    assert {"QUORUM_SOURCE_PASSWORD", "QUORUM_PEERS"} <= names, names
    for name in [*sorted(names), "QUORUM_MISSPELLED"]:
        done = subprocess.run([build / "quorum", "--check-config"], env=environment(**{name: "1"}),
                              capture_output=True, text=True, check=False)
        is_unknown = "unknown option" in done.stdout + done.stderr
        assert is_unknown == (name not in names), f"{name}: {done.stdout}{done.stderr}"
