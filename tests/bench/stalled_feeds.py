#!/usr/bin/python3
"""stalled_feeds.py -- write throughput of one node while change feed clients do not read.

    tests/bench/stalled_feeds.py BUILD [CLIENTS]     the directory with quorum; default: 990 clients

Writes for a few seconds without such clients, then with /changes clients, then with QUORUM CHANGES
clients. Prints writes per second, and the node's CPU time per write, which depends less on what
else the machine is doing.
"""

import os
import socket
import subprocess
import sys
import time
from contextlib import ExitStack
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from lib.cluster import Cluster  # noqa: E402

SECONDS = 6


def count_work(cluster: Cluster) -> tuple[int, float]:
    """The commands that the node has run, and its CPU seconds."""
    info = cluster.nodes[0].info("stats")
    fields = Path(f"/proc/{cluster.nodes[0].pid}/stat").read_text().split()
    ticks = int(fields[13]) + int(fields[14])
    return int(info["total_commands_processed"]), ticks / os.sysconf("SC_CLK_TCK")


def measure(build: Path, name: str, count: int, request: bytes) -> None:
    with Cluster(build, 1) as cluster, ExitStack() as stack:
        port = cluster.nodes[0].http if request.startswith(b"GET") else cluster.nodes[0].port
        for _ in range(count):
            client = stack.enter_context(socket.create_connection(("127.0.0.1", port)))
            client.sendall(request)
            client.recv(1)
        load = subprocess.Popen(["redis-benchmark", "-p", str(cluster.nodes[0].port), "-t", "set", "-r",
                                 "100000", "-l", "-q"], stdout=subprocess.DEVNULL)
        stack.callback(load.wait)
        stack.callback(load.kill)
        counts = [count_work(cluster)]
        for _ in range(SECONDS):
            time.sleep(1)
            counts.append(count_work(cluster))
    each = [after[0] - before[0] for before, after in zip(counts, counts[1:])]
    cpu_us = (counts[-1][1] - counts[0][1]) * 1e6 / sum(each)
    print(f"{name:<20} {cpu_us:7.1f} us of CPU per write; writes in each second: {each}")


def main() -> None:
    build = Path(sys.argv[1])
    count = int(sys.argv[2]) if len(sys.argv) > 2 else 990
    measure(build, "no feed", 0, b"")
    measure(build, f"{count} /changes", count, b"GET /changes HTTP/1.1\r\nHost: localhost\r\n\r\n")
    measure(build, f"{count} QUORUM CHANGES", count, b"QUORUM CHANGES\r\n")


if __name__ == "__main__":
    main()
