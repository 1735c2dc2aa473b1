#!/usr/bin/env python3
"""pipelines.py -- phase `pipelines`: one connection that pipelines a repeated group of commands.

    tests/bench/pipelines.py QUORUM [REGEX]

Client libraries that share a connection among threads send such mixtures. The rows are groups a
second, beside the durable redis-server. REGEX selects groups.
Data is kept in the current directory while it runs.
"""
import contextlib
import hashlib
import random
import re
import socket
import sys
import tempfile
import threading
import time

import loads
import servers
from report import Results, Row

SCRIPT = loads.SCRIPTS["evalsha incr"][0]
SHA = hashlib.sha1(SCRIPT.encode()).hexdigest()
# The commands before "|" are sent once, to prepare the connection.
GROUPS = (
    "SET a 1; GET a",
    "GET a; SET a 1; GET b",
    "MULTI; INCR x; EXEC",
    "SET a 1; PING",
    "SELECT 1; SET a 1",
    "LPUSH l 1; BLPOP l 1",
    "WATCH a; GET a; MULTI; SET a 1; EXEC",
    "WATCH a; UNWATCH; SET a 1",
    "HELLO 3; CLIENT TRACKING ON OPTIN | CLIENT CACHING YES; MULTI; PTTL b; GET b; EXEC; SET a 1",
    "SET a 1; PUBLISH c m",
    "EVALSHA SHA 1 x; GET x",
    "SCRIPT EXISTS SHA; EVALSHA SHA 1 x",
    "XADD s MAXLEN 10 * f v; XREAD COUNT 1 BLOCK 1000 STREAMS s 0",
    "CLIENT SETNAME n; INCR x; EXPIRE x 100; TIME",
)
BARS = (0.5, 1.0)
ROUNDS = 3
RUN_S = 0.2
FIRST_COUNT = 100
END = "end-of-the-pipeline"


def encoded(commands: str) -> bytes:
    return "".join(loads.encode(command.replace(" SHA", f" {SHA}").split())
                   for command in commands.split(";") if command).encode()


def exchange(connection: socket.socket, requests: bytes) -> None:
    """Sends the requests while it reads their replies, none of which may be an error."""
    sender = threading.Thread(target=connection.sendall, args=(requests + encoded(f"ECHO {END}"),),
                              daemon=True)
    sender.start()
    received = b"\n"
    while not received.endswith(f"{END}\r\n".encode()):
        more = connection.recv(1 << 20)
        received = received[-len(END) - 2:] + more
        error = received.find(b"\n-")
        if not more or error >= 0:
            raise loads.LoadError(f"a pipeline is answered with {received[max(error, 0):][:200]!r}")
    sender.join()


class Pipeline:
    """One group on one server. The length of a run follows from the rate of the run before it."""

    def __init__(self, port: int, group: str) -> None:
        self.port = port
        self.prelude, _, self.commands = group.rpartition("|")
        self.rate = self.run(FIRST_COUNT)
        self.measure(RUN_S / 4)

    def run(self, count: int) -> float:
        with socket.create_connection(("127.0.0.1", self.port), servers.PATIENCE_S) as connection:
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            exchange(connection, encoded(self.prelude))
            requests = encoded(self.commands) * count
            began = time.perf_counter()
            exchange(connection, requests)
            return count / (time.perf_counter() - began)

    def measure(self, seconds: float = RUN_S) -> float:
        self.rate = self.run(max(int(self.rate * seconds), FIRST_COUNT))
        return self.rate


def rows_of(group: str, redis_port: int, quorum: servers.Quorum) -> list[Row]:
    ports = {"leader": quorum.redis[quorum.leader()], "follower": quorum.redis[quorum.follower()]}
    rows = {node: Row(f"{group.rpartition('| ')[2]} ({node})", "/s", "redis b", *BARS)
            for node in ports}
    sides = [(name, Pipeline(port, group)) for name, port in {**ports, "redis": redis_port}.items()]
    for _ in range(ROUNDS):
        rates = {name: side.measure() for name, side in random.sample(sides, len(sides))}
        for node, row in rows.items():
            row.add("redis b", rates["redis"])
            row.add("quorum", rates[node])
    return list(rows.values())


def run(binary: str, directory: str, only: str = "") -> Results:
    with contextlib.ExitStack() as running:
        redis = servers.Redis(f"{directory}/redis", True)
        running.callback(redis.kill)
        quorum = servers.Quorum(f"{directory}/quorum", binary)
        running.callback(quorum.kill)
        for port in (redis.port, quorum.redis[quorum.leader()]):
            servers.load_script(port, SCRIPT, quorum.processes)
        rows = [row for group in GROUPS if re.search(only, group)
                for row in rows_of(group, redis.port, quorum)]
    return Results(rows, "A row of several commands counts groups a second, pipelined on one "
                         "connection to the leader or a follower.")


def main() -> None:
    if len(sys.argv) not in (2, 3):
        sys.exit(__doc__)
    with tempfile.TemporaryDirectory(dir=".") as directory:
        print(run(sys.argv[1], directory, *sys.argv[2:]))


if __name__ == "__main__":
    main()
