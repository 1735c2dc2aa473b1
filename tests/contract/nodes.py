"""nodes.py -- a cluster of the build that is looked at, and ways to talk to it."""

import os
import random
import re
import signal
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any, Callable

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "redis-tests" / "side_by_side"))
import resp  # noqa: E402

PATIENCE_SECONDS = 60


def environment(**more: str) -> dict[str, str]:
    """This process's environment without what would configure a node or quorumctl."""
    kept = {
        name: value
        for name, value in os.environ.items()
        if not name.startswith("QUORUM_") and name != "REDISCLI_AUTH"
    }
    return {**kept, "LC_ALL": "C", **more}


def free_ports(count: int) -> list[int]:
    """Ports on which nothing listens, below the kernel's range for outgoing connections."""
    ports: list[int] = []
    while len(ports) < count:
        port = random.randrange(10000, 30000)
        with socket.socket() as probe:
            if port not in ports and probe.connect_ex(("127.0.0.1", port)) != 0:
                ports.append(port)
    return ports


def wait_until(what: str, is_so: Callable[[], bool]) -> None:
    end = time.monotonic() + PATIENCE_SECONDS
    while not is_so():
        if time.monotonic() > end:
            raise TimeoutError(f"waited {PATIENCE_SECONDS} s in vain until {what}")
        time.sleep(0.05)


class Client:
    """A RESP connection that gives replies as (kind, value), as resp.parse does."""

    def __init__(self, port: int, protocol: int = 2) -> None:
        self._connection = resp.Connection(port, protocol)

    def ask(self, *command: str | bytes) -> tuple[bytes, Any]:
        encoded = [word.encode() if isinstance(word, str) else word for word in command]
        return resp.parse(self._connection.ask([encoded])[0])

    def text(self, *command: str | bytes) -> str:
        """The reply's text; of an error, too."""
        kind, value = self.ask(*command)
        return value.decode() if isinstance(value, bytes) else str(value)

    def close(self) -> None:
        self._connection.close()


class Cluster:
    """Nodes on this machine, for a 'with' block. Node 0 leads, as the others are far more patient.
    The last ones, as many as are absent, are members that were never started."""

    def __init__(self, build: Path, size: int, *options: str, absent: int = 0) -> None:
        self.build = build
        self.size = size
        self.present = range(size - absent)
        self.options = options
        self.ports = free_ports(3 * size)
        self.raft, self.http, self.redis = (self.ports[i * size : (i + 1) * size] for i in range(3))
        self.clients: list[Client] = []
        self._processes: dict[int, subprocess.Popen[bytes]] = {}
        self._directory = tempfile.TemporaryDirectory(prefix="quorum-contract-")

    def __enter__(self) -> "Cluster":
        try:
            for node in self.present:
                self.start(node)
            for node in self.present:
                wait_until(f"node-{node + 1} listens", lambda: self._listens(node))
            self.clients = [Client(self.redis[node]) for node in self.present]
            for client in self.clients:
                wait_until("there is a leader", lambda: client.text("SET", "ready", "yes") == "OK")
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        for client in self.clients:
            client.close()
        for process in self._processes.values():
            process.kill()
            process.wait()
        self._directory.cleanup()

    def data(self, node: int) -> Path:
        return Path(self._directory.name) / f"node-{node + 1}"

    def path(self, name: str) -> Path:
        """A file of this name that goes with the cluster."""
        return Path(self._directory.name) / name

    def alike(self, text: str) -> str:
        """The text with all that differs from run to run replaced by what it is."""
        text = text.replace(self._directory.name, "DIR")
        for ports, name in ((self.raft, "RAFT"), (self.http, "HTTP"), (self.redis, "REDIS")):
            text = re.sub(rf"\b({'|'.join(map(str, ports))})\b", name, text)
        text = re.sub(r"\b\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d+Z", "TIME", text)
        text = re.sub(r"\b\d{4}-\d\d-\d\dT\d\d-\d\d-\d\dZ-\d+", "TIME-INDEX", text)
        text = re.sub(r"\bsha=\S+", "sha=COMMIT", text)
        text = re.sub(r"\b([0-9a-f]{32}|[0-9a-f]{16})\b", "HEX", text)
        text = re.sub(r"\b\d+\.\d+\.\d+(\+[\w.-]+)?", "VERSION", text)
        return re.sub(r"(?<![\w.-])\d+(\.\d+)?(?![\w.])", "N", text)

    def log(self, node: int) -> str:
        return self.path(f"{node}.log").read_text()

    def command(self, node: int) -> list[str]:
        peers = ",".join(f"node-{i + 1}=localhost:{port}" for i, port in enumerate(self.raft))
        return [
            str(self.build / "quorum"),
            f"--id=node-{node + 1}",
            f"--port={self.raft[node]}",
            f"--http={self.http[node]}",
            f"--redis={self.redis[node]}",
            f"--data={self.data(node)}",
            f"--peers={peers if self.size > 1 else ''}",
            f"--election-timeout-min={500 if node == 0 else 10000}",
            f"--election-timeout-max={1000 if node == 0 else 20000}",
            *self.options,
        ]

    def environment(self, node: int) -> dict[str, str]:
        return environment()

    def start(self, node: int) -> None:
        with self.path(f"{node}.log").open("ab") as log:
            self._processes[node] = subprocess.Popen(
                self.command(node),
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                env=self.environment(node),
            )

    def process_id(self, node: int) -> int:
        return self._processes[node].pid

    def stop(self, node: int) -> int:
        """Stops a node as an operator does, and returns its exit status."""
        process = self._processes.pop(node)
        process.terminate()
        return process.wait(PATIENCE_SECONDS)

    def kill(self, node: int) -> None:
        process = self._processes.pop(node)
        process.kill()
        process.wait()

    def pause(self, node: int) -> None:
        """Stops it in the middle of what it does, as a machine that hangs."""
        self._processes[node].send_signal(signal.SIGSTOP)

    def control(self, *arguments: str, **more: str) -> subprocess.CompletedProcess[str]:
        """Runs quorumctl."""
        return subprocess.run(
            [self.build / "quorumctl", *arguments],
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=PATIENCE_SECONDS,
            env=environment(**more),
        )

    def _listens(self, node: int) -> bool:
        if self._processes[node].poll() is not None:
            raise RuntimeError(f"node-{node + 1} has ended:\n{self.log(node)}")
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.redis[node])) == 0
