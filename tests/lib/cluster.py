"""cluster.py -- the one way to start Quorum nodes from Python, with any number of shards.

    with Cluster(build, shards=3, nodes=1, options=["--maxmemory=100mb"]) as cluster:
        client = cluster.client(shard=1)
        assert client("MSET", cluster.key_in(0), 1, cluster.key_in(2), 2) == b"OK"

The constructor only prepares the nodes, so a test can change them before the 'with' starts them.
With shards=0, the test calls add_shard or prepare itself. Only the standard library is needed.
"""

import binascii
import itertools
import os
import random
import re
import resource
import signal
import socket
import subprocess
import tempfile
import time
import urllib.request
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

from .resp import PATIENCE_SECONDS, Client, Error, ReplyError, fields

__all__ = ["LATEST_LEVEL", "PATIENCE_SECONDS", "PATIENT", "PATIENT_TIMEOUT_MS", "SLOTS", "Client", "Cluster",
           "Error", "Follower", "Node", "ReplyError", "environment", "eventually", "fields", "free_port", "quorumctl",
           "redis_server", "released_build", "slot_of", "wait_until"]

SLOTS = 16384
LATEST_LEVEL = int(re.findall(r"LEVEL_LATEST = (\d+)", (Path(__file__).parents[2] / "src/base/level.h").read_text())[0])
# The kernel kills the process when the thread that started it ends, so one thread starts all nodes.
DIES_WITH_PARENT = ["setpriv", "--pdeathsig=KILL"]
_starter = ThreadPoolExecutor(1)
PORTS = range(*map(int, os.environ.get("BENCH_PORTS", "10000-30000").split("-")))
# With COLD=1, every node saves and drops its values after each write.
COLD_OPTIONS = ["--debug-value-memory=1"] if os.environ.get("COLD") == "1" else []
# With these options, a busy machine neither fails requests nor makes a leader hand over for its disk.
# A forwarded command may take twice the timeout.
PATIENT_TIMEOUT_MS = PATIENCE_SECONDS * 1000 // 2
PATIENT = [f"--request-timeout={PATIENT_TIMEOUT_MS}", "--slow-disk-ms=0"]
_reservations: list[socket.socket] = []


def free_port() -> int:
    """Reserves a port until this process ends, by an abstract socket. Shell tests use this too.

    The ports are below the kernel's range for outgoing connections.
    """
    # Each reservation takes a file descriptor.
    resource.setrlimit(resource.RLIMIT_NOFILE, [resource.getrlimit(resource.RLIMIT_NOFILE)[1]] * 2)
    for _ in range(10 * len(PORTS)):
        port = random.SystemRandom().choice(PORTS)
        reservation = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        try:
            reservation.bind(f"\0quorum-test-port-{port}".ljust(108, "\0"))
            with socket.socket() as probe:
                probe.bind(("127.0.0.1", port))
        except OSError:
            reservation.close()
            continue
        _reservations.append(reservation)
        return port
    raise OSError(f"no port in {PORTS} is free")


def release_ports() -> None:
    """Ends all reservations, so that a process that runs many tests keeps few descriptors."""
    while _reservations:
        _reservations.pop().close()


def environment(**more: str) -> dict[str, str]:
    """Returns this process's environment without what would configure a node or quorumctl."""
    kept = {name: value for name, value in os.environ.items()
            if not name.startswith("QUORUM") and name != "REDISCLI_AUTH"}
    return {**kept, "LC_ALL": "C", **more}


def wait_until(what: str, condition: Callable[[], Any], ignore: Any = (),
               seconds: float = PATIENCE_SECONDS) -> Any:
    """Returns the first true result of the condition. The exceptions to ignore count as false."""
    begin, problem = time.monotonic(), None
    while (waited := time.monotonic() - begin) < seconds:
        try:
            if result := condition():
                return result
        except ignore as error:
            problem = error
        time.sleep(min(0.01 + waited / 20, 0.05))  # Short waits end sooner, and long ones cost less.
    raise TimeoutError(f"waited {seconds} s in vain until {what}") from problem


def eventually(what: str, condition: Callable[[], Any]) -> Any:
    """Waits for a condition that may meet connection errors and error replies meanwhile."""
    return wait_until(what, condition, (OSError, ReplyError))


def slot_of(key: str) -> int:
    tag, closed, _ = key.partition("{")[2].partition("}")
    return binascii.crc_hqx((tag if tag and closed else key).encode(), 0) % SLOTS


def quorumctl(build: Path, *arguments: Any, **variables: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([build / "quorumctl", *map(str, arguments)], stdin=subprocess.DEVNULL,
                          capture_output=True, text=True, timeout=5 * PATIENCE_SECONDS,
                          env=environment(**variables), check=False)


def released_build(commit: str, is_optimized: bool = False) -> Path | None:
    """Builds a release once, and returns the directory of its programs. None: no Git history."""
    done = subprocess.run([Path(__file__).with_name("released.sh"), commit,
                           *(["optimized"] if is_optimized else [])], text=True,
                          stdout=subprocess.PIPE, check=False)
    if done.returncode == 3:
        return None
    done.check_returncode()
    return Path(done.stdout.strip()) / "build/release"


@contextmanager
def redis_server(*options: Any, config: str = "") -> Iterator[int]:
    """Runs a redis-server to compare with or to import from, and yields its port."""
    port = free_port()
    with tempfile.TemporaryDirectory(prefix="quorum-redis-") as directory:
        file = Path(directory) / "redis.conf"
        file.write_text(f'bind 127.0.0.1\nport {port}\nsave ""\ndir {directory}\n{config}\n')
        with subprocess.Popen([*DIES_WITH_PARENT, "redis-server", file, *map(str, options)],
                              stdout=subprocess.DEVNULL) as server:
            try:
                eventually("redis-server answers",
                           lambda: not Client(port).text("PING").startswith("LOADING"))
                yield port
            finally:
                server.kill()


class Node:
    """One process. Changes to binary, options, environment and wrapper apply at its next start."""

    def __init__(self, cluster: "Cluster", shard: int, name: str) -> None:
        self.cluster, self.shard, self.name = cluster, shard, name
        self.data = cluster.directory / (f"shard-{shard}-{name}" if shard else name)
        self.log_file = self.data.with_suffix(".log")
        self.raft, self.http, self.port = free_port(), free_port(), free_port()
        self.plain = self.port  # differs only with Cluster(cluster_enabled=True)
        self.binary = cluster.build / "quorum"
        self.options: list[str] = []  # these override the cluster's
        self.environment: dict[str, str] = {}
        self.wrapper: list[str] = []  # a command that runs the node, such as strace
        self.process: subprocess.Popen[bytes] | None = None

    def command(self) -> list[str]:
        return [*self.wrapper, str(self.binary), f"--id={self.name}", f"--data={self.data}",
                f"--port={self.raft}", f"--http={self.http}", f"--redis={self.port}",
                *COLD_OPTIONS, *self.cluster.options, *self.options]

    def start(self, *options: str) -> None:
        """Does not wait. The options apply to this start only."""
        assert not self.is_running(), f"{self.data.name} is already running"
        with self.log_file.open("ab") as log:
            self.process = _starter.submit(
                subprocess.Popen, [*DIES_WITH_PARENT, *self.command(), *options], stdout=log, stderr=log,
                stdin=subprocess.DEVNULL, env=environment(**self.environment)).result()

    def is_running(self) -> bool:
        return self.process is not None and self.process.poll() is None

    def wait_ready(self) -> None:
        """Waits until the node can read the keys of its own shard."""
        def is_ready() -> bool:
            assert self.is_running(), f"{self.data.name} has ended:\n{self.log()}"
            with self.client() as client:
                client("CLIENT", "ROUTING", "SHARD")  # releases without shards refuse it
                return client.ask("DBSIZE") >= 0
        eventually(f"{self.data.name} is ready", is_ready)

    @property
    def pid(self) -> int:
        assert self.process is not None
        return self.process.pid

    def signal(self, number: int) -> None:
        os.kill(self.pid, number)

    def stop(self) -> int:
        """Stops the node as an operator does, and returns its exit status."""
        assert self.process is not None
        self.process.terminate()
        return self.process.wait(PATIENCE_SECONDS)

    def kill(self) -> None:
        if self.process is not None:
            self.process.kill()
            self.process.wait()

    def restart(self, *options: str) -> None:
        """Stops the node if it runs, starts it, and waits until it is ready."""
        self.stop()
        self.start(*options)
        self.wait_ready()

    def pause(self) -> None:
        self.signal(signal.SIGSTOP)

    def resume(self) -> None:
        self.signal(signal.SIGCONT)

    def log(self) -> str:
        return self.log_file.read_text(errors="replace") if self.log_file.exists() else ""

    def wait_for_log(self, text: str, count: int = 1) -> None:
        wait_until(f"{self.data.name} logs '{text}'", lambda: self.log().count(text) >= count)

    def client(self, protocol: int = 2) -> Client:
        """Opens a connection to the plain port."""
        return Client(self.plain, protocol, self.cluster.login)

    def ask(self, *words: Any) -> Any:
        """Runs a command on a new connection to the main port. An error raises ReplyError."""
        with Client(self.port, login=self.cluster.login) as client:
            return client.ask(*words)

    def text(self, *words: Any) -> str:
        """Runs a command on a new connection to the main port. Returns its reply or error."""
        with Client(self.port, login=self.cluster.login) as client:
            return client.text(*words)

    def info(self, section: str = "all") -> dict[str, str]:
        with Client(self.port, login=self.cluster.login) as client:
            return client.info(section)

    def open(self, path: str, body: bytes | None = None, **headers: str) -> Any:
        """Sends an HTTP request, and returns the response. An error status raises an OSError."""
        request = urllib.request.Request(f"http://127.0.0.1:{self.http}{path}", body, headers)
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        return opener.open(request, timeout=PATIENCE_SECONDS)

    def shards(self) -> dict[str, Any]:
        """Returns QUORUM SHARDS."""
        view = fields(self.ask("QUORUM", "SHARDS"))
        view["shards"] = [fields(shard) for shard in view["shards"]]
        view["moves"] = [fields(move) for move in view["moves"]]
        for shard in view["shards"]:
            shard["nodes"] = [fields(node) for node in shard["nodes"]]
        return view


class Cluster:
    """Shards of real nodes on this machine. shards[N] lists the nodes of shard N.

    nodes            the size of every shard, or a size for each
    spread           whether each shard gets an equal range of slots; otherwise shard 0 has all
    cluster_enabled  Node.port serves cluster clients, and Node.plain serves plain clients
    first_leads      the first node of a shard leads, because the others wait 10 s for an election
    login            the arguments of AUTH for the harness's own connections
    directory        keeps the nodes' data and logs, which otherwise end with the 'with' block
    """

    def __init__(self, build: Path | str, shards: int = 1, nodes: int | Sequence[int] = 1,
                 options: Sequence[str] = (), *, spread: bool = True, cluster_enabled: bool = False,
                 first_leads: bool = False, login: Sequence[str] = (),
                 directory: Path | str | None = None) -> None:
        self.build, self.options, self.login = Path(build).resolve(), list(options), login
        self._spread, self._cluster_enabled, self._first_leads = spread, cluster_enabled, first_leads
        self.cleanup = ExitStack()  # is closed after the nodes are killed
        self.directory = Path(directory or self.cleanup.enter_context(
            tempfile.TemporaryDirectory(prefix="quorum-test-")))
        self.directory.mkdir(parents=True, exist_ok=True)
        self.shards: list[list[Node]] = []
        for size in [nodes] * shards if isinstance(nodes, int) else nodes[:shards]:
            self.prepare(size)

    def __enter__(self) -> "Cluster":
        try:
            for nodes in self.shards:
                self.start(nodes)
            count = len(self.shards)
            for shard in range(1, count if self._spread else 0):
                self.move(f"{SLOTS * shard // count}-{SLOTS * (shard + 1) // count - 1}", shard)
        except BaseException as error:
            self.__exit__(error)
            raise
        return self

    def __exit__(self, failure: object = None, *_: object) -> None:
        for node in self.nodes:
            node.kill()
        if failure is not None:
            print(self.last_log_lines())
        self.cleanup.close()

    def last_log_lines(self) -> str:
        return "\n".join(line for node in self.nodes
                         for line in (f"---- {node.data.name}", *node.log().splitlines()[-12:]))

    @property
    def nodes(self) -> list[Node]:
        return [node for shard in self.shards for node in shard]

    def running(self, shard: int = 0) -> Node:
        """Returns a running node. Shard numbers wrap around, so any number fits any topology."""
        return next(node for node in self.shards[shard % len(self.shards)] if node.is_running())

    def leader(self, shard: int = 0) -> Node:
        return eventually(f"shard {shard} has a leader", lambda: next(
            (node for node in self.shards[shard % len(self.shards)]
             if node.is_running() and node.info("raft")["raft_role"] == "leader"), None))

    def client(self, shard: int = 0, protocol: int = 2) -> Client:
        return self.running(shard).client(protocol)

    def key_in(self, shard: int, prefix: str = "key") -> str:
        """Returns a key or hash tag that the shard owns now. Each number gives another key."""
        keys = (f"{prefix}-{shard}-{i}" for i in itertools.count())
        if len(self.shards) == 1:
            return next(keys)
        view = self.running().shards()["shards"]
        slots = next(row["slots"] for row in view if row["shard"] == shard % len(self.shards))
        ranges = re.findall(r"(\d+)-?(\d*)", slots or "")
        assert ranges, f"shard {shard} has no slots"
        return next(key for key in keys
                    if any(int(low) <= slot_of(key) <= int(high or low) for low, high in ranges))

    def _new_node(self, shard: int) -> Node:
        node = Node(self, shard, f"node-{len(self.shards[shard]) + 1}")
        if self._cluster_enabled:
            node.plain = free_port()
            node.options += ["--cluster-enabled=yes", f"--plain-port={node.plain}"]
        if self._first_leads:
            wait = 10000 if self.shards[shard] else 500
            node.options += [f"--election-timeout-min={wait}", f"--election-timeout-max={2 * wait}"]
        self.shards[shard].append(node)
        return node

    def prepare(self, size: int = 1, *options: str, joins: bool = True) -> list[Node]:
        """Returns the nodes of one more Raft group, not started. It joins shard 0 as a shard."""
        shard = len(self.shards)
        self.shards.append([])
        nodes = [self._new_node(shard) for _ in range(size)]
        peers = ",".join(f"{node.name}=127.0.0.1:{node.raft}" for node in nodes)
        if shard and joins:
            known = next((node for node in self.shards[0] if node.is_running()), self.nodes[0])
            options = (f"--shard-of=127.0.0.1:{known.raft}", *options)
        for node in nodes:
            node.options += [f"--peers={peers}", *options]
        return nodes

    def prepare_member(self, shard: int = 0, *options: str) -> Node:
        """Returns a node that joins a running shard when it is started."""
        node = self._new_node(shard)
        node.options += [f"--join=127.0.0.1:{self.running(shard).raft}", *options]
        return node

    def start(self, nodes: list[Node]) -> list[Node]:
        """Starts prepared nodes, and waits until they serve and all shards know them."""
        for node in nodes:
            node.start()
        for node in nodes:
            node.wait_ready()
        if len({node.binary for node in nodes}) == 1:
            eventually("the feature level has risen",
                       lambda: all(node.info("raft").get("raft_level") != "1" for node in nodes))
        if any(option.startswith("--shard-of=") for option in nodes[0].options):
            eventually("the shard has joined",
                       lambda: all(node.shards()["standing"] == "member" for node in nodes))
            self.settle()
        return nodes

    def start_replacement(self, survivor: Node, size: int = 1) -> list[Node]:
        """Starts nodes for `shard replace`, which may be unable to become a shard by themselves."""
        nodes = self.prepare(size, f"--shard-of=127.0.0.1:{survivor.raft}", joins=False)
        for node in nodes:
            node.start()
        eventually("the new nodes have a leader", lambda: nodes[0].info("raft")["raft_leader_id"])
        return nodes

    def add_shard(self, size: int = 1, *options: str) -> list[Node]:
        """Starts the first shard, or one more that has no slots yet."""
        return self.start(self.prepare(size, *options))

    def settle(self) -> None:
        """Waits until no move or purge runs, and all running members have the same map."""
        def is_settled() -> bool:
            views = [node.shards() for node in self.nodes if node.is_running()]
            views = [view for view in views if view["standing"] == "member"]
            maps = {str([(shard["shard"], shard["slots"]) for shard in view["shards"]])
                    for view in views}
            return len(maps) <= 1 and all(
                all(move["phase"] == "ended" for move in view["moves"])
                and all(shard["online"] and not shard["purging"] for shard in view["shards"])
                for view in views)
        eventually("the shards agree", is_settled)

    def await_move(self, number: int) -> str:
        """Waits for the end of a move, and returns its outcome."""
        return eventually(f"move {number} ends", lambda: next(
            (move["outcome"] for move in self.running().shards()["moves"]
             if move["move"] == number), None))

    def move(self, slots: str | int, shard: int) -> None:
        """Moves slots such as "0-99", and tries again if an election has rolled the move back."""
        while (outcome := self.await_move(
                self.running().ask("QUORUM", "MOVE-SLOTS", slots, shard))) != "done":
            assert outcome in ("leader-changed", "timed-out"), outcome
        self.settle()

    def control(self, *arguments: Any, **variables: str) -> subprocess.CompletedProcess[str]:
        """Runs quorumctl. It connects to shard 0 unless the arguments name a port."""
        words = [str(argument) for argument in arguments]
        if "-p" not in words and words[0] not in ("log", "recover", "restore", "verify"):
            words += ["-p", str(self.running().port)]
        return quorumctl(self.build, *words, **variables)


class Follower:
    """A cluster client that follows MOVED, and sends a command again after CLUSTERDOWN."""

    def __init__(self, port: int) -> None:
        self.port = port
        self.redirects = 0
        self._clients: dict[int, Client] = {}

    def ask(self, *words: Any) -> Any:
        end = time.monotonic() + PATIENCE_SECONDS
        while True:
            client = self._clients.pop(self.port, None) or Client(self.port)
            reply = client(*words)
            self._clients[self.port] = client  # only a connection that works is kept
            if not isinstance(reply, Error):
                return reply
            if time.monotonic() > end or not reply.startswith(("MOVED", "CLUSTERDOWN")):
                raise ReplyError(reply)
            if reply.startswith("MOVED"):
                self.port = int(reply.rsplit(":", 1)[1])
                self.redirects += 1
