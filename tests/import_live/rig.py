"""rig.py -- a redis-server, a running import, and the proxies between which the import runs."""

import contextlib
import os
import pty
import socket
import subprocess
import threading
from pathlib import Path
from typing import Any, Callable

import mirrored
import resp
from lib.cluster import (PATIENCE_SECONDS, Client, Cluster, environment, free_port, redis_server,
                         wait_until)

SUCCESS = "Nothing is missing: move the clients now."
BACKLOG_BYTES = 16384


def ask(port: int, *lines: str | list[str]) -> Any:
    """Sends commands on a new connection. None may fail. Returns the last reply."""
    with Client(port) as client:
        return [client.ask(*(line.split() if isinstance(line, str) else line)) for line in lines][-1]


def info(port: int, name: str) -> str:
    with Client(port) as client:
        return client.info()[name]


def source_server(*options: str) -> contextlib.AbstractContextManager[int]:
    return redis_server("--repl-diskless-sync-delay", "0", "--enable-debug-command",
                        "yes", "--repl-backlog-size", str(BACKLOG_BYTES), *options)


def write_unless_paused(port: int, commands: list[list[bytes]]) -> None:
    with contextlib.suppress(OSError), contextlib.closing(resp.Connection(port, 2, 1)) as link:
        link.ask(commands)


class Proxy:
    """Forwards connections to a port. A hook runs once, before the data that matches it passes."""

    def __init__(self, port: int, more: dict[int, int] | None = None) -> None:
        """more maps further ports of the proxy to their servers."""
        self.port = free_port()
        self.requests = bytearray()  # all that clients have sent
        self.reply_bytes = 0
        self.gate = threading.RLock()  # new connections wait while it is held
        self.impostors: list[list[bytes]] = []  # for each next connection: replies to give instead
        self.server_port = port
        self._hooks: list[tuple[Callable[[bytes], bool], Callable[[], object]]] = []
        self._lock = threading.Lock()
        self._sockets: list[socket.socket] = []
        self._listeners = {socket.create_server(("127.0.0.1", own)): server
                           for own, server in {self.port: 0, **(more or {})}.items()}
        for route in self._listeners.items():
            threading.Thread(target=self._accept, args=route, daemon=True).start()

    def when(self, matches: bytes | Callable[[bytes], bool], action: Callable[[], object]) -> None:
        """matches: a part of a request or reply, or a function of the data."""
        test = (lambda data: matches in data) if isinstance(matches, bytes) else matches
        with self._lock:
            self._hooks.append((test, action))

    def has_run_all_hooks(self) -> bool:
        return not self._hooks

    def cut(self) -> None:
        with self._lock:
            sockets, self._sockets = self._sockets, []
        for each in sockets:
            with contextlib.suppress(OSError):
                each.shutdown(socket.SHUT_RDWR)

    def close(self) -> None:
        for listener in self._listeners:
            listener.shutdown(socket.SHUT_RDWR)
            listener.close()
        self.cut()

    def _accept(self, listener: socket.socket, port: int) -> None:
        with contextlib.suppress(OSError):
            while True:
                client = listener.accept()[0]
                if self.impostors:
                    self._pretend(client, self.impostors.pop(0))
                    continue
                with self.gate, self._lock:
                    server = socket.create_connection(("127.0.0.1", port or self.server_port))
                    self._sockets += [client, server]
                for ends in ((client, server, True), (server, client, False)):
                    ends[0].setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                    threading.Thread(target=self._forward, args=ends, daemon=True).start()

    def _pretend(self, client: socket.socket, replies: list[bytes]) -> None:
        with client:
            for reply in replies:
                client.recv(1 << 16)
                client.sendall(reply + b"\r\n")

    def _forward(self, reader: socket.socket, writer: socket.socket, is_request: bool) -> None:
        with contextlib.suppress(OSError):
            while data := reader.recv(1 << 16):
                with self._lock:
                    if is_request:
                        self.requests += data
                    else:
                        self.reply_bytes += len(data)
                    due = [hook for hook in self._hooks if hook[0](data)]
                    self._hooks = [hook for hook in self._hooks if hook not in due]
                for _, action in due:
                    action()
                writer.sendall(data)
        with contextlib.suppress(OSError):
            writer.shutdown(socket.SHUT_RDWR)


class Import:
    """quorumctl import at a terminal, with a proxy on each side. For a 'with' block.

    The import connects to the addresses that shards announce, so the proxy serves those too.
    """

    def __init__(self, cluster: Cluster, source: int = 0, node: int = 0) -> None:
        self.cluster = cluster
        self.source = source
        self.node = cluster.nodes[node].port
        self.to_source = Proxy(source)
        self.to_cluster = Proxy(self.node, {
            int(option.rpartition(":")[2]): each.port for each in cluster.nodes
            for option in each.options if option.startswith("--announce-redis=")})
        self.process: subprocess.Popen[bytes] | None = None
        self._log = cluster.directory / "import.log"
        self._keyboard, self._terminal = pty.openpty()

    def __enter__(self) -> "Import":
        return self

    def __exit__(self, *_: object) -> None:
        if self.process is not None:
            self.process.kill()
            self.process.wait()
        self.to_source.close()
        self.to_cluster.close()
        os.close(self._keyboard)
        os.close(self._terminal)

    def start(self, *options: str, user: str = "", database: int | None = None,
              direct: Path | str = "", force: bool = True) -> "Import":
        """direct is a file or an address to import instead of the source behind its proxy."""
        path = "" if database is None else f"/{database}"
        address = direct or f"redis://{user}127.0.0.1:{self.to_source.port}{path}"
        with self._log.open("wb") as log:
            self.process = subprocess.Popen(
                [self.cluster.build / "quorumctl", "import", address, "-h", "127.0.0.1",
                 "-p", str(self.to_cluster.port), *["--force"] * force, *options],
                stdin=self._terminal, stdout=log, stderr=log, env=environment())
        return self

    def output(self) -> str:
        return self._log.read_text(errors="replace")

    def await_output(self, part: str) -> None:
        wait_until(f"the import prints '{part}'",
                   lambda: part in self.output() or self.process.poll() is not None)
        assert part in self.output(), self.output()

    def await_load(self) -> None:
        self.await_output("Press Enter to cut over")

    def press_enter(self) -> None:
        os.write(self._keyboard, b"\n")

    def wait(self) -> int:
        status = self.process.wait(3 * PATIENCE_SECONDS)
        if str(self.process.args[2]).startswith("redis://"):
            assert (status == 0) == (SUCCESS in self.output()), f"status {status}:\n{self.output()}"
        return status

    def expect(self, status: int, *parts: str) -> None:
        assert self.wait() == status, self.output()
        for part in parts:
            assert part in self.output(), f"'{part}' is not in:\n{self.output()}"
        assert self.to_source.has_run_all_hooks() and self.to_cluster.has_run_all_hooks()

    def overrun_backlog(self) -> None:
        """Breaks the link, and writes more than the source keeps for a partial resync."""
        with self.to_source.gate:
            self.to_source.cut()
            write_unless_paused(self.source, [[b"APPEND", b"overrun", b"x" * BACKLOG_BYTES]] * 8)


def assert_equal_data(source: int, node: int, database: int | None = None) -> int:
    """Compares without quorumctl, and returns the number of keys. Only expiry can still change the
    data, so it tries until keys with short lives are gone on both sides."""
    def read(port: int) -> dict[Any, Any]:
        with contextlib.closing(resp.Connection(port, 2)) as connection:
            return mirrored.contents(connection, mirrored.READS_TOLD)

    def differences() -> list[str]:
        wanted.clear()
        wanted.update((key, value) for key, value in read(source).items()
                      if database is None or key[0] in (database, "function"))
        found = read(node)
        return [f"{key}: {str(wanted.get(key))[:300]} != {str(found.get(key))[:300]}"
                for key in wanted.keys() | found.keys() if wanted.get(key) != found.get(key)]

    wanted: dict[Any, Any] = {}
    for _ in range(mirrored.TRIES_MIN + 2):
        if not (different := differences()):
            return len(wanted)
    raise AssertionError(f"{len(different)} keys differ:\n" + "\n".join(different[:10]))
