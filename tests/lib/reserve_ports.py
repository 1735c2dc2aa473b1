#!/usr/bin/python3
"""reserve_ports.py -- prints free ports for a shell test, and reserves them until that test ends.

    reserve_ports.py PID COUNT

A shell cannot hold the reservations of cluster.py, so a process stays behind to hold them.
"""

import os
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from lib.cluster import free_port  # noqa: E402


def main(owner: int, count: int) -> None:
    print(*(free_port() for _ in range(count)), flush=True)
    if os.fork() == 0:
        os.closerange(0, 3)  # the shell reads until the pipe is closed
        while os.path.exists(f"/proc/{owner}"):
            time.sleep(0.5)


if __name__ == "__main__":
    main(*map(int, sys.argv[1:]))
