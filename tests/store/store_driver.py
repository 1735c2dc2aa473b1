"""store_driver.py -- runs driver.c for the tests of the store."""

import itertools
import random
import signal
import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from lib.cluster import environment
from lib.s3 import SECRET

MIB = 1024 * 1024
PART = 8 * MIB
NO_CLUSTER = pytest.mark.one_topology(1, "no cluster takes part")
NO_KEYS = {"AWS_ACCESS_KEY_ID": "", "AWS_SECRET_ACCESS_KEY": ""}
_numbers = itertools.count()


def noise(size: int, seed: int = 0) -> bytes:
    return random.Random(seed).randbytes(size)


class Store:
    """A handle. Calls return "OK", or the outcome and the error; 'opened' is that of the opening."""

    def __init__(self, command: list[Any], variables: dict[str, str], scratch: Path) -> None:
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        text=True, env=environment(**variables), cwd=scratch)
        self.file = scratch / f"transfer-{next(_numbers)}"
        self.opened = self.result()

    def send(self, *words: Any) -> None:
        print(*words, sep="\t", file=self.process.stdin, flush=True)

    def result(self) -> str:
        self.lines = []
        while (line := self.process.stdout.readline().strip()).startswith("- "):
            self.lines.append(line[2:])
        assert line, "the driver has crashed"
        assert SECRET not in line
        return line

    def call(self, *words: Any) -> str:
        self.send(*words)
        return self.result()

    def begin_put(self, name: str, data: bytes, *limit: int) -> None:
        self.file.write_bytes(data)
        self.send("put", name, self.file, *limit)

    def put(self, name: str, data: bytes, *limit: int) -> str:
        self.begin_put(name, data, *limit)
        return self.result()

    def get(self, name: str, *limit: int) -> bytes | str:
        """Returns the object or the failure."""
        result = self.call("get", name, self.file, *limit)
        return self.file.read_bytes() if result == "OK" else result

    def list(self, folder: str = "", *after: str) -> list[str] | str:
        """Returns the children or the failure."""
        result = self.call("list", folder, *after)
        return self.lines if result == "OK" else result

    def close(self) -> None:
        self.process.stdin.close()
        self.process.stdout.close()
        self.file.unlink(missing_ok=True)
        assert self.process.wait() in (0, -signal.SIGKILL)


Opener = Callable[..., Store]
