"""shard_cluster.py -- real nodes of several shards on this machine, and a client that follows MOVED."""

import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any, Callable

import redis

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "contract"))
from nodes import PATIENCE_SECONDS, environment, free_ports, wait_until  # noqa: E402

SLOTS = 16384


def fields(reply: list[Any]) -> dict[str, Any]:
    """A RESP2 map as a dictionary."""
    return {name.decode(): value.decode() if isinstance(value, bytes) else value
            for name, value in zip(reply[::2], reply[1::2])}


def raw_client(port: int, **options: Any) -> redis.Redis:
    """A client that leaves replies as they are."""
    client = redis.Redis("127.0.0.1", port, socket_timeout=PATIENCE_SECONDS, **options)
    client.response_callbacks.clear()
    return client


class Node:
    def __init__(self, name: str, directory: Path, ports: list[int]) -> None:
        self.name = name
        self.data = directory
        self.log = directory.with_suffix(".log")
        self.raft, self.http, self.port = ports
        self.command: list[str] = []
        self.process: subprocess.Popen[bytes] | None = None
        self.client = raw_client(self.port)

    def start(self) -> None:
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(["setpriv", "--pdeathsig=KILL", *self.command],
                                            stdout=log, stderr=log, env=environment())

    def kill(self) -> None:
        if self.process is not None:
            self.process.kill()
            self.process.wait()
        self.process = None
        self.client.connection_pool.disconnect()

    def ask(self, *words: Any) -> Any:
        return self.client.execute_command(*words)

    def shards(self) -> dict[str, Any]:
        """QUORUM SHARDS."""
        view = fields(self.ask("QUORUM", "SHARDS"))
        view["shards"] = [fields(shard) for shard in view["shards"]]
        view["moves"] = [fields(move) for move in view["moves"]]
        for shard in view["shards"]:
            shard["nodes"] = [fields(node) for node in shard["nodes"]]
        return view


def eventually(what: str, is_so: Callable[[], Any]) -> None:
    """Waits for a condition, which may fail with a connection error or an error reply meanwhile."""
    def attempt() -> bool:
        try:
            return bool(is_so())
        except redis.RedisError:
            return False
    wait_until(what, attempt)


class Shards:
    """For a 'with' block. shards[N] has the nodes that were started as the Nth shard."""

    def __init__(self, build: Path, *options: str) -> None:
        self.build = build
        self.options = options
        self.password: str | None = None  # of the nodes that are prepared from now on
        self.shards: list[list[Node]] = []
        self._ports: set[int] = set()
        self._directory = tempfile.TemporaryDirectory(prefix="quorum-shards-")
        self.directory = Path(self._directory.name)

    def __enter__(self) -> "Shards":
        return self

    def __exit__(self, failure: object, *_: object) -> None:
        for node in self.nodes():
            node.kill()
            if failure is not None:
                print(f"---- {node.log.name}", *node.log.read_text().splitlines()[-12:], sep="\n")
        self._directory.cleanup()

    def nodes(self) -> list[Node]:
        return [node for shard in self.shards for node in shard]

    def running(self, shard: int) -> Node:
        return next(node for node in self.shards[shard] if node.process is not None)

    def _take_ports(self) -> list[int]:
        while self._ports & set(ports := free_ports(3)):
            pass
        self._ports.update(ports)
        return ports

    def prepare(self, size: int, *options: str) -> list[Node]:
        """The nodes of one more Raft group, not started."""
        number = len(self.shards)
        nodes = [Node(f"node-{i + 1}", self.directory / f"shard-{number}-node-{i + 1}",
                      self._take_ports()) for i in range(size)]
        peers = ",".join(f"{node.name}=127.0.0.1:{node.raft}" for node in nodes)
        for node in nodes:
            node.command = [str(self.build / "quorum"), f"--id={node.name}", "--bind=127.0.0.1",
                            f"--port={node.raft}", f"--http={node.http}", f"--redis={node.port}",
                            f"--data={node.data}", f"--peers={peers}", "--cluster-enabled=yes",
                            "--disk-reserve=0", *self.options, *options]
            if self.password is not None:
                node.command.append(f"--requirepass={self.password}")
                node.client = raw_client(node.port, password=self.password)
        self.shards.append(nodes)
        return nodes

    def add(self, size: int, *options: str) -> list[Node]:
        """Starts the first shard, or one more, and waits until all running nodes know it."""
        joins = [f"--shard-of=127.0.0.1:{self.running(0).raft}"] if self.shards else []
        nodes = self.prepare(size, *joins, *options)
        for node in nodes:
            node.start()
        for node in nodes:
            eventually(f"{node.log.name} is ready", lambda: node.ask("DBSIZE") >= 0 and (
                not joins or node.shards()["standing"] == "member"))
        if joins:
            self.settle()
        return nodes

    def settle(self) -> None:
        """Waits until no move or purge runs, and all running members have the same map."""
        def is_settled() -> bool:
            views = [node.shards() for node in self.nodes() if node.process is not None]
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
        def outcomes() -> list[str]:
            moves = self.running(0).shards()["moves"]
            return [move["outcome"] for move in moves if move["move"] == number and move["outcome"]]
        eventually(f"move {number} ends", outcomes)
        return outcomes()[0]

    def move(self, slots: str, shard: int) -> None:
        """Moves slots, and tries again if an election has rolled the move back."""
        while (outcome := self.await_move(
                self.running(0).ask("QUORUM", "MOVE-SLOTS", slots, shard))) != "done":
            assert outcome in ("leader-changed", "timed-out"), outcome
        self.settle()

    def control(self, *arguments: str) -> subprocess.CompletedProcess[str]:
        """Runs quorumctl against a node of the first shard."""
        return subprocess.run([self.build / "quorumctl", *arguments, "-p", str(self.running(0).port)],
                              capture_output=True, text=True, env=environment(), check=False)


class Follower:
    """A client that follows MOVED, and sends a command again after CLUSTERDOWN."""

    def __init__(self, port: int) -> None:
        self.port = port
        self.redirects = 0
        self._clients: dict[int, redis.Redis] = {}

    def ask(self, *words: Any) -> Any:
        end = time.monotonic() + PATIENCE_SECONDS
        while True:
            if self.port not in self._clients:
                self._clients[self.port] = raw_client(self.port)
            try:
                return self._clients[self.port].execute_command(*words)
            except redis.ResponseError as error:
                if time.monotonic() > end or not str(error).startswith(("MOVED", "CLUSTERDOWN")):
                    raise
                if str(error).startswith("MOVED"):
                    self.port = int(str(error).rsplit(":", 1)[1])
                    self.redirects += 1
