#!/usr/bin/env python3
"""peaks.py -- the peak resident memory of three nodes in each situation that needs extra memory.

    tests/bench/peaks.py QUORUM_BINARY [--maxmemory MB | --limit MB] [OPTION...]

Clients write strings and small hashes as fast as the cluster takes them, and allkeys-lru keeps the
data at maxmemory. Meanwhile the nodes go through snapshots, a merge, a transfer, a backup, an RDB
export, a restart and a change to larger values. A node's peak is its VmHWM plus that of its export process.

With --limit, each node runs in a Docker container with that memory limit and no swap, and maxmemory
is 70 % of the limit. The exit status is 1 if the kernel kills a process, a node ends, a write is
refused with OOM, or a situation does not finish. The containers use this machine's /usr.
"""
import argparse
import contextlib
import io
import os
import pathlib
import random
import shutil
import signal
import socket
import subprocess
import sys
import tarfile
import tempfile
import threading
import time
from typing import Callable, Iterator, Optional

import servers
from loads import encode
from servers import ServerError

MB = 1024 * 1024
NODES = 3
CONNECTIONS = 8
BATCH_COMMANDS = 500
LARGE_VALUE_BYTES = 3000
KEYS_PER_MB = 50000  # of maxmemory; several times as many as fit
LOAD_BATCHES_MAX = 1000000
TRANSFERS_MAX = 5
PATIENCE_S = 900
POLL_S = 0.05
# Three nodes and their load may share few processors, and a new leader restarts a transfer.
CALM_ELECTIONS = ("--election-timeout-min=1500", "--election-timeout-max=3000")
NAME = f"quorum-peaks-{os.getpid()}"


def run(*arguments: str, given: Optional[bytes] = None) -> str:
    done = subprocess.run(arguments, input=given, capture_output=True, check=False,
                          timeout=PATIENCE_S)
    if done.returncode != 0:
        raise ServerError(f"{' '.join(arguments)} failed: {done.stderr.decode(errors='replace')}")
    return done.stdout.decode().strip()


# ---- Nodes ----


def peak_of(pid: int) -> int:
    for line in pathlib.Path(f"/proc/{pid}/status").read_text(encoding="utf-8").splitlines():
        if line.startswith("VmHWM:"):
            return int(line.split()[1]) * 1024
    return 0


def export_peak_of(pid: int) -> int:
    """A child shares its parent's memory until it has started the export program."""
    children = [child for task in pathlib.Path(f"/proc/{pid}/task").iterdir()
                for child in (task / "children").read_text().split()]
    return sum(peak_of(int(child)) for child in children
               if b"--write-rdb" in pathlib.Path(f"/proc/{child}/cmdline").read_bytes())


class Node:
    """A node without a memory limit."""

    def __init__(self, node: servers.Node) -> None:
        self.node, self.directory, self.port = node, str(node.data), node.port
        self.process: Optional[servers.Process] = None
        self.pid = 0
        self.peak_bytes = 0

    def start(self) -> None:
        self.process = servers.NodeProcess(self.node)
        self.process.start()
        self.pid = self.node.pid

    def kill(self) -> None:
        self.look()
        self.pid = 0
        if self.process is not None:
            self.process.kill()
            self.process = None

    def check(self) -> None:
        if self.process is not None:
            self.process.check()

    def look(self) -> None:
        pid = self.pid
        with contextlib.suppress(OSError):  # a thread or the process has just ended
            self.peak_bytes = max(self.peak_bytes, peak_of(pid) + export_peak_of(pid))

    def forget_peak(self) -> None:
        pathlib.Path(f"/proc/{self.pid}/clear_refs").write_text("5", encoding="utf-8")
        self.peak_bytes = 0

    def number(self, field: str) -> int:
        return int(servers.redis_info(self.port)[field])


class LimitedNode(Node):
    """A node in a container of its own."""

    def __init__(self, node: servers.Node, limit_mb: int) -> None:
        super().__init__(node)
        directory, arguments = self.directory, node.command()
        os.makedirs(directory)
        self.name = f"{NAME}-{os.path.basename(directory)}"
        shared = [path for path in ("/usr", "/lib", "/lib64", arguments[0]) if os.path.exists(path)]
        run("docker", "create", "--name", self.name, "--network=host", f"--user={os.getuid()}",
            f"--memory={limit_mb}m", f"--memory-swap={limit_mb}m", "--log-driver=none",
            *(f"--volume={path}:{path}:ro" for path in shared), f"--volume={directory}:{directory}",
            NAME, *arguments)

    def state(self, field: str) -> str:
        return run("docker", "inspect", "--format={{.State." + field + "}}", self.name)

    def start(self) -> None:
        self.process = servers.Process(f"{self.directory}-output", ["docker", "start", "--attach", self.name])
        self.pid = servers.wait_until(lambda: int(self.state("Pid")), "a container runs", [self])

    def kill(self) -> None:
        self.look()
        if self.process is not None:
            subprocess.run(["docker", "kill", self.name], capture_output=True, check=False)
            run("docker", "wait", self.name)
        super().kill()

    def check_kernel(self) -> None:
        if self.state("OOMKilled") == "true":
            raise ServerError(f"the kernel killed a process of {self.name} for lack of memory")

    def check(self) -> None:
        try:
            super().check()
        except ServerError:
            self.check_kernel()
            raise


def import_empty_image() -> None:
    archive = io.BytesIO()
    with tarfile.open(fileobj=archive, mode="w"):
        pass
    run("docker", "import", "-", NAME, given=archive.getvalue())


def make_nodes(options: argparse.Namespace, directory: str,
               cleanup: contextlib.ExitStack) -> list[Node]:
    cluster = servers.Cluster(os.path.dirname(options.binary), 1, NODES, [
        f"--maxmemory={options.maxmemory}mb", "--maxmemory-policy=allkeys-lru", *CALM_ELECTIONS],
        directory=directory)
    if options.limit:
        import_empty_image()
        cleanup.callback(run, "docker", "rmi", NAME)
    nodes: list[Node] = []
    for node in cluster.nodes:
        node.binary = options.binary
        nodes.append(LimitedNode(node, options.limit) if options.limit else Node(node))
        if options.limit:
            cleanup.callback(run, "docker", "rm", "--force", nodes[-1].name)
        cleanup.callback(nodes[-1].kill)
    return nodes


# ---- The load ----


def make_batch(is_tiny: bool) -> bytes:
    """Commands with one-line replies, in which the number of the batch replaces '########'."""
    commands = []
    for i in range(BATCH_COMMANDS):
        fields = [word for field in range(5) for word in (f"field:{field}", "v" * 30)]
        words = (["SET", f"s:########:{i}", "v" * (8 if is_tiny else 100 + i % 400)] if i % 2
                 else ["HSET", f"h:########:{i}", *(("f", "v") if is_tiny else fields)])
        commands.append(encode(words))
    return "".join(commands).encode()


class Load:
    """Connections that each keep a pipeline of writes under way, to the node at self.port."""

    def __init__(self, port: int, options: argparse.Namespace) -> None:
        self.port = port
        self.batch = make_batch(options.tiny)
        self.batches_count = options.maxmemory * KEYS_PER_MB // BATCH_COMMANDS
        self.lock = threading.Lock()
        self.written = 0
        self.refusal = ""
        self.is_over = threading.Event()
        for _ in range(CONNECTIONS):
            threading.Thread(target=self.write, daemon=True).start()

    def write(self) -> None:
        batches = iter(range(LOAD_BATCHES_MAX))
        while not self.is_over.wait(POLL_S):
            port = self.port
            with contextlib.suppress(OSError), socket.create_connection(
                    ("127.0.0.1", port), servers.PATIENCE_S) as client:
                while port == self.port and not self.is_over.is_set():
                    if next(batches, None) is None:
                        return
                    self.write_batch(client)

    def write_batch(self, client: socket.socket) -> None:
        number = random.randrange(self.batches_count)
        client.sendall(self.batch.replace(b"########", b"%08d" % number))
        replies = b"\n"
        while replies.count(b"\n") <= BATCH_COMMANDS:
            more = client.recv(MB)
            if not more:
                raise ConnectionError("closed")
            replies += more
        with self.lock:
            self.written += BATCH_COMMANDS - replies.count(b"\n-")
            if b"\n-OOM" in replies:
                self.refusal = replies[replies.index(b"\n-OOM"):].split(b"\r")[0].decode().strip()


# ---- The situations ----


class Situations:
    """Each public method below takes the cluster through one situation."""

    def __init__(self, nodes: list[Node], options: argparse.Namespace, directory: str) -> None:
        self.nodes, self.options, self.directory = nodes, options, directory
        self.load = Load(self.leader().port, options)

    def wait(self, question: Callable[[], object], what: str) -> None:
        def ask_slowly() -> object:
            time.sleep(10 * POLL_S)
            return question()
        servers.wait_until(ask_slowly, what, self.nodes, PATIENCE_S)

    def leader(self) -> Node:
        def find() -> Optional[Node]:
            running = (node for node in self.nodes if node.pid != 0)
            return next((node for node in running
                         if servers.redis_info(node.port).get("raft_role") == "leader"), None)
        return servers.wait_until(find, "there is a leader", self.nodes)

    def follower(self) -> Node:
        leader = self.leader()
        self.load.port = leader.port
        return next(node for node in self.nodes if node is not leader)

    def wait_caught_up(self, node: Node) -> None:
        """Until the node has got from the log, and saved, all that the leader had at some time."""
        self.wait(lambda: servers.redis_info(node.port).get("raft_has_state") == "yes",
                  "a node has its data")
        for _ in range(TRANSFERS_MAX):
            installs = node.number("snapshots_installed")
            index = self.leader().number("raft_applied_index")
            self.wait(lambda goal=index: node.number("snapshot_index") > goal,
                      "a node has caught up")
            if node.number("snapshots_installed") == installs:
                return
        raise ServerError("a node fetches one snapshot after the other, and never catches up")

    def filling(self) -> None:
        self.wait(lambda: self.load.refusal or self.leader().number("evicted_keys") > 0,
                  "keys are evicted")

    def snapshot(self) -> None:
        index = self.leader().number("raft_applied_index")
        for node in self.nodes:
            servers.redis_call(node.port, "BGSAVE")
        self.wait(lambda: all(node.number("snapshot_index") >= index for node in self.nodes),
                  "all nodes have saved a snapshot")

    def merge(self) -> None:
        """A merge of all files replaces state.db."""
        def files() -> list[int]:
            return [os.stat(f"{node.directory}/state.db").st_mtime_ns for node in self.nodes]
        before = files()
        self.wait(lambda: all(old != new for old, new in zip(before, files())), "all nodes merge")

    def transfer(self) -> None:
        """A follower returns with all its old data, after the leader has dropped the log for it."""
        node = self.follower()
        node.kill()
        index = self.leader().number("raft_last_index")
        self.wait(lambda: all(other.number("raft_first_index") > index + 1
                              for other in self.nodes if other is not node), "the log is dropped")
        node.start()
        self.wait(lambda: int(servers.redis_info(node.port).get("snapshots_installed", 0)) > 0,
                  "a snapshot is installed")
        self.wait_caught_up(node)

    def backup(self) -> None:
        run(f"{self.options.binary}ctl", "backup", f"{self.directory}/backup", "-h", "127.0.0.1",
            "-p", str(self.leader().port))
        os.remove(f"{self.directory}/backup")

    def export(self) -> None:
        run("redis-cli", "-h", "127.0.0.1", "-p", str(self.leader().port), "--rdb",
            f"{self.directory}/dump.rdb")
        os.remove(f"{self.directory}/dump.rdb")

    def restart(self) -> None:
        """The leader is killed in the middle of its work."""
        node = self.leader()
        self.load.port = self.follower().port
        node.kill()
        node.start()
        self.wait_caught_up(node)

    def resize(self) -> None:
        """Larger values replace the data, so eviction leaves gaps that no new value fits into."""
        self.load.batch = "".join(encode(["SET", f"l:########:{i}", "v" * LARGE_VALUE_BYTES])
                                  for i in range(BATCH_COMMANDS)).encode()
        goal = self.load.written + self.options.maxmemory * MB // LARGE_VALUE_BYTES
        self.wait(lambda: self.load.written > goal, "the data is replaced")

    def steps(self) -> Iterator[tuple[str, Callable[[], None]]]:
        for step in (self.filling, self.snapshot, self.merge, self.transfer, self.backup,
                     self.export, self.restart, self.resize):
            if step == self.filling or not self.options.only or step.__name__ in self.options.only:
                yield step.__name__, step


def measure(situations: Situations, name: str, step: Callable[[], None]) -> None:
    nodes, load = situations.nodes, situations.load

    def look() -> int:
        for node in nodes:
            node.look()
        return max(node.peak_bytes for node in nodes)

    for node in nodes:
        node.forget_peak()
    began, written = time.monotonic(), load.written
    try:
        with servers.Peak(look) as peak:
            step()
    finally:
        for node in nodes:
            node.check()
            if isinstance(node, LimitedNode):
                node.check_kernel()
    data = max(node.number("memory_safe_limit_used") for node in nodes)
    print(f"| {name} | {data // MB} | {peak.peak_bytes // MB} | {peak.peak_bytes / data:.2f} | "
          f"{load.written - written:,} | {time.monotonic() - began:.0f} |", flush=True)
    if load.refusal:
        raise ServerError(f"a write was refused instead of evicting keys: {load.refusal}")


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("binary", type=os.path.abspath, help="quorumctl has to be beside it")
    size = parser.add_mutually_exclusive_group()
    size.add_argument("--maxmemory", type=int, default=512, metavar="MB")
    size.add_argument("--limit", type=int, metavar="MB", help="the memory limit of each node")
    parser.add_argument("--percent", type=int, default=70, help="maxmemory as a share of --limit")
    parser.add_argument("--directory", default="build", type=os.path.abspath,
                        help="for the nodes' data; not a tmpfs, whose files count as memory")
    parser.add_argument("--only", nargs="+", metavar="SITUATION",
                        choices=("snapshot", "merge", "transfer", "backup", "export", "restart",
                                 "resize"))
    parser.add_argument("--tiny", action="store_true", help="write values of a few bytes")
    parser.add_argument("--keep", action="store_true", help="keep the nodes' data and logs")
    options = parser.parse_args()
    if options.limit:
        options.maxmemory = options.limit * options.percent // 100
    return options


def main() -> int:
    options = parse_options()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that the containers are removed
    directory = tempfile.mkdtemp(prefix="peaks-", dir=options.directory)
    try:
        with contextlib.ExitStack() as cleanup:
            nodes = make_nodes(options, directory, cleanup)
            for node in nodes:
                node.start()
            situations = Situations(nodes, options, directory)
            cleanup.callback(situations.load.is_over.set)
            print(f"maxmemory {options.maxmemory} MB, limit {options.limit or 'none'}\n\n"
                  "| Situation | Data, MB | Peak resident, MB | Ratio | Writes | Seconds |\n"
                  "|---|--:|--:|--:|--:|--:|", flush=True)
            for name, step in situations.steps():
                measure(situations, name, step)
    except (ServerError, subprocess.TimeoutExpired, OSError) as error:
        print(f"peaks: {error}\nThe nodes' data and logs are in {directory}", file=sys.stderr)
        return 1
    if not options.keep:
        shutil.rmtree(directory)
    return 0


if __name__ == "__main__":
    sys.exit(main())
