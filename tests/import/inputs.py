"""inputs.py -- files for quorumctl import, written by hand or by a real redis-server."""

import contextlib
import struct
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "contract"))
from nodes import Client, free_ports, resp, wait_until  # noqa: E402

YEAR_2100_MS = 4102444800000


def length(number: int) -> bytes:
    return bytes([number]) if number < 64 else b"\x81" + struct.pack(">Q", number)


def text(data: bytes) -> bytes:
    return length(len(data)) + data


def listpack(*items: int | bytes) -> bytes:
    """Takes integers and strings of up to 63 bytes."""
    encoded = [
        b"\xf4" + struct.pack("<q", i) if isinstance(i, int) else bytes([0x80 | len(i)]) + i
        for i in items
    ]
    body = b"".join(item + bytes([len(item)]) for item in encoded)
    return text(struct.pack("<IH", len(body) + 7, len(items)) + body + b"\xff")


def key(kind: int, name: bytes, value: bytes) -> bytes:
    return bytes([kind]) + text(name) + value


def string(name: bytes, value: bytes = b"v") -> bytes:
    return key(0, name, text(value))


def library(name: str, body: str) -> bytes:
    return b"\xf5" + text(f"#!lua name={name}\n{body}".encode())


def rdb(*items: bytes, header: bytes = b"REDIS0011") -> bytes:
    """A checksum of 0 means that the server computed none."""
    return header + b"".join(items) + b"\xff" + bytes(8)


def aof(*commands: str | list[bytes]) -> bytes:
    return b"".join(resp.encode(c.encode().split() if isinstance(c, str) else c) for c in commands)


def plain(reply: tuple[bytes, Any]) -> Any:
    """A reply without the kinds of its parts. An error fails the test."""
    kind, value = reply
    assert kind != b"-", value
    return [plain(part) for part in value] if isinstance(value, list) else value


def call(client: Client, *command: object) -> Any:
    return plain(client.ask(*(word if isinstance(word, bytes) else str(word) for word in command)))


@contextlib.contextmanager
def redis_server(directory: Path, *options: str) -> Iterator[tuple[Client, int]]:
    directory.mkdir(exist_ok=True)
    port = free_ports(1)[0]
    command = ["redis-server", "--port", str(port), "--bind", "127.0.0.1", "--dir", str(directory)]
    command += ["--save", "", "--repl-diskless-sync-delay", "0", *options]

    def answers() -> bool:
        with contextlib.suppress(OSError), contextlib.closing(Client(port)) as client:
            return client.text("PING") == "PONG"
        return False

    with subprocess.Popen(command, stdout=subprocess.DEVNULL) as server:
        try:
            wait_until("redis-server answers", answers)
            with contextlib.closing(Client(port)) as client:
                yield client, port
        finally:
            server.kill()
