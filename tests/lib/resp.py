"""resp.py -- a RESP2 and RESP3 client that hides nothing: it never retries or reconnects."""

import socket
import ssl
from collections.abc import Iterable, Sequence
from typing import Any

PATIENCE_SECONDS = 60


class Error(str):
    """An error reply, as a value."""


class ReplyError(Exception):
    """An error reply, where the caller expected none."""


def encode(*words: Any) -> bytes:
    parts = [word if isinstance(word, bytes) else str(word).encode() for word in words]
    return b"*%d\r\n" % len(parts) + b"".join(b"$%d\r\n%s\r\n" % (len(p), p) for p in parts)


def parse(raw: bytes, at: int = 0) -> tuple[tuple[bytes, Any], int]:
    """Returns (kind, value) and the offset after it. An aggregate is a flat list of such pairs."""
    end = raw.index(b"\r\n", at)
    kind, rest, at = raw[at : at + 1], raw[at + 1 : end], end + 2
    if kind == b":":
        return (kind, int(rest)), at
    if kind == b"_" or (kind in b"$*" and rest == b"-1"):
        return (kind, None), at
    if kind in b"$=!":
        return (kind, raw[at : at + int(rest)]), at + int(rest) + 2
    if kind not in b"*~>%":
        return (kind, rest), at
    values = []
    for _ in range(int(rest) * (2 if kind == b"%" else 1)):
        value, at = parse(raw, at)
        values.append(value)
    return (kind, values), at


def without_kinds(reply: tuple[bytes, Any]) -> Any:
    kind, value = reply
    if kind in b"-!":
        return Error(value.decode(errors="replace"))
    return [without_kinds(item) for item in value] if isinstance(value, list) else value


def fields(reply: list[Any]) -> dict[str, Any]:
    """Turns a map into a dictionary with decoded names and values."""
    return {name.decode(): value.decode() if isinstance(value, bytes) else value
            for name, value in zip(reply[::2], reply[1::2])}


class Client:
    """One connection. client("GET", "k") returns bytes, an int, None, a list or an Error."""

    def __init__(self, port: int, protocol: int = 2, login: Sequence[str] = (),
                 tls: ssl.SSLContext | None = None) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), PATIENCE_SECONDS)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if tls is not None:
            self.socket = tls.wrap_socket(self.socket, server_hostname="localhost")
        self._input = self.socket.makefile("rb", 1 << 16)
        if login:
            self.ask("AUTH", *login)
        if protocol == 3:
            self.ask("HELLO", 3)

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        self._input.close()
        self.socket.close()

    def send(self, *words: Any) -> None:
        self.socket.sendall(encode(*words))

    def read_raw(self) -> bytes:
        """Returns the bytes of the next reply or message."""
        line = self._input.readline()
        if not line.endswith(b"\r\n"):
            raise ConnectionError("the server closed the connection")
        kind, rest = line[:1], line[1:-2]
        if kind in b"$=!" and rest != b"-1":
            body = self._input.read(int(rest) + 2)
            if len(body) != int(rest) + 2:
                raise ConnectionError("the server closed the connection")
            return line + body
        if kind in b"*~>%":
            count = int(rest) * (2 if kind == b"%" else 1)
            return line + b"".join(self.read_raw() for _ in range(count))
        return line

    def read(self) -> Any:
        return without_kinds(parse(self.read_raw())[0])

    def __call__(self, *words: Any) -> Any:
        self.send(*words)
        return self.read()

    def ask(self, *words: Any) -> Any:
        """Returns the reply, and raises ReplyError for an error."""
        if isinstance(reply := self(*words), Error):
            raise ReplyError(reply)
        return reply

    def text(self, *words: Any) -> str:
        """Returns the reply or the error as text."""
        reply = self(*words)
        return reply.decode() if isinstance(reply, bytes) else str(reply)

    def typed(self, *words: Any) -> tuple[bytes, Any]:
        """Returns the reply with its RESP kinds, as parse does."""
        self.send(*words)
        return parse(self.read_raw())[0]

    def pipeline(self, commands: Iterable[Sequence[Any]], raw: bool = False) -> list[Any]:
        """Sends up to 2,000 commands at a time, and returns all replies."""
        requests, replies = [encode(*words) for words in commands], []
        for at in range(0, len(requests), 2000):
            self.socket.sendall(b"".join(part := requests[at : at + 2000]))
            replies += [self.read_raw() if raw else self.read() for _ in part]
        return replies

    def info(self, section: str = "all") -> dict[str, str]:
        lines = self.ask("INFO", section).decode().splitlines()
        return dict(line.split(":", 1) for line in lines if ":" in line)
