#!/usr/bin/python3
"""waiting.py -- a receiver without 'capa eof' gets newlines while the export counts its bytes.

    tests/export/waiting.py BUILD        BUILD: the directory with quorum

The test stops the process that writes the export, so that it takes longer than repl-timeout.
"""

import contextlib
import os
import signal
import socket
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from lib.cluster import PATIENCE_SECONDS, Cluster  # noqa: E402

TRIES = 10
NEWLINES = 3  # one a second, so the wait is longer than repl-timeout


def stop_writer(node: int) -> int | None:
    """Stops the node's child once it runs its own program. None: it has already finished."""
    end = time.monotonic() + 2
    while time.monotonic() < end:
        with contextlib.suppress(OSError):
            for children in Path(f"/proc/{node}/task").glob("*/children"):
                for child in map(int, children.read_text().split()):
                    if b"--id=" not in Path(f"/proc/{child}/cmdline").read_bytes():
                        os.kill(child, signal.SIGSTOP)
                        return child
    return None


def receive(cluster: Cluster) -> bool:
    """False: the writer could not be stopped before it had begun to send."""
    with socket.create_connection(("127.0.0.1", cluster.nodes[0].port), PATIENCE_SECONDS) as link:
        lines = link.makefile("rb")
        link.sendall(b"PSYNC ? -1\r\n")
        while (line := lines.readline()) == b"\n":
            pass
        assert line.startswith(b"+FULLRESYNC"), line
        writer = stop_writer(cluster.nodes[0].pid)
        if writer is None:
            return False
        try:
            for _ in range(NEWLINES):
                line = lines.readline()
                if line.startswith(b"$"):
                    return False
                assert line == b"\n", f"got {line!r}:\n{cluster.nodes[0].log()}"
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.kill(writer, signal.SIGCONT)
        while (line := lines.readline()) == b"\n":
            pass
        size = int(line.removeprefix(b"$"))
        data = lines.read(size)
        assert len(data) == size and data.startswith(b"REDIS")
        return True


def main() -> None:
    with Cluster(Path(sys.argv[1]).resolve(), options=["--repl-timeout=1"]) as cluster:
        for part in range(TRIES):
            words = (word for i in range(100000) for word in (f"{part}:{i}", "v"))
            assert cluster.nodes[0].text("MSET", *words) == "OK"
            if receive(cluster):
                return
    sys.exit("the export was always too fast to be stopped")


if __name__ == "__main__":
    main()
