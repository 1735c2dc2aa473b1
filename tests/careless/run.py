#!/usr/bin/env python3
"""run.py -- clients make expensive mistakes on three nodes that differ in all that is local.

    tests/careless/run.py BUILD [SEED [ROUNDS]]        BUILD: the directory with quorum

The nodes differ in options, memory limit, clients, access history and restart history. A round makes
each kind of mistake once, in a random order. After each, every request must have an answer, no node
may have exited, and all must have the same state. At the end of a round all nodes restart.
The seed decides the requests and the restarts, but not their timing.
"""

import contextlib
import re
import socket
import sys
import threading
import traceback
from pathlib import Path
from random import Random

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "contract"))
from mistakes import EMPTY_TEXT_DUMP, FILLS, Command, Mistakes, words  # noqa: E402
from nodes import PATIENCE_SECONDS, Client, Cluster, resp, wait_until  # noqa: E402

MB = 1024 * 1024
MEMORY_LIMITS = [900 * MB, 700 * MB, 800 * MB]
OWN_OPTIONS = [
    ["--notify-keyspace-events=KEA", "--client-output-buffer-limit=normal 32mb 0 0"],
    ["--snapshot-log-bytes=1mb", "--client-output-buffer-limit=normal 200kb 0 0"],
    ["--changes-log-bytes=0", "--client-output-buffer-limit=normal 8mb 0 0", "--reads=lease"],
]
LISTENERS = [["SUBSCRIBE news", "PSUBSCRIBE __key*"], ["HELLO 3", "CLIENT TRACKING ON BCAST"],
             ["MONITOR"], ["BLPOP never 0"], ["QUORUM CHANGES"]]
# A low budget of steps keeps the test quick, but would hide that these have limits of their own.
NEED_ALL_STEPS = ["mistake_endless_growth", "mistake_cyclic_result"]
PRELUDES = [[], [], ["HELLO 3"], ["READONLY"], ["CLIENT SESSION careless"], ["CLIENT NO-TOUCH ON"]]


class UnequalCluster(Cluster):
    def command(self, node: int) -> list[str]:
        limit = ["prlimit", f"--data={MEMORY_LIMITS[node]}", "--core=0"]
        plain = [word for word in super().command(node) if "election-timeout" not in word]
        return [*limit, *plain, *OWN_OPTIONS[node]]

    def ask(self, node: int, *command: str | bytes) -> str:
        with contextlib.closing(Client(self.redis[node])) as client:
            return client.text(*command)

    def await_service(self) -> None:
        for node in self.present:
            wait_until(f"node {node} listens", lambda: self._listens(node))
            wait_until(f"node {node} serves", lambda: self.ask(node, "EXISTS", "ready") == "1")

    def states(self) -> list[tuple[str, ...]]:
        texts = [self.ask(node, "INFO", "raft") for node in self.present]
        return [tuple(re.findall(r"(?:applied_index|state_hash):(\w+)", text)) for text in texts]

    def check_states(self) -> None:
        states: list[tuple[str, ...]] = []

        def are_level() -> bool:
            states[:] = self.states()
            return all(len(state) == 2 and state[0] == states[0][0] for state in states)

        self.await_service()
        wait_until("all nodes have applied the same entries", are_level)
        assert len(set(states)) == 1, f"the nodes have diverged: {states}"

    def insist(self, *command: str) -> None:
        """Sends a command that can be repeated until it succeeds."""
        def succeeds() -> bool:
            with contextlib.closing(Client(self.redis[0])) as client:
                return client.ask(*command)[0] != b"-"
        wait_until(f"{command[0]} succeeds", succeeds)


def listen(port: int, commands: list[str]) -> None:
    """Reads whatever comes until the node closes the connection."""
    with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port)) as listener:
        listener.sendall(b"".join(resp.encode(words(text)) for text in commands))
        while listener.recv(MB):
            pass


def send(port: int, commands: list[Command]) -> None:
    """Returns when all are answered, or the node has closed a client whose reply was too large."""
    with contextlib.closing(resp.Connection(port, 2, PATIENCE_SECONDS)) as connection:
        with contextlib.suppress(ConnectionError):
            connection.ask(commands)


def make_mistake(cluster: UnequalCluster, mistakes: Mistakes, kind: str) -> None:
    random = mistakes.random
    if random.random() < 0.25:
        node = random.randrange(3)
        cluster.ask(node, random.choice(["SAVE", "PING"]))
        cluster.kill(node)
        cluster.start(node)
        cluster.await_service()
    listener = (random.choice(cluster.redis), random.choice(LISTENERS))
    threading.Thread(target=listen, args=listener, daemon=True).start()
    cluster.ask(random.randrange(3), "TOUCH", "big:" + random.choice(list(FILLS)))
    prelude = [words(text) for text in random.choice(PRELUDES)]
    send(random.choice(cluster.redis), prelude + getattr(mistakes, kind)())
    cluster.check_states()
    cluster.insist("DEL", "tmp", *(f"tmp{i}" for i in range(9)))


def run_round(build: Path, seed: int) -> int:
    """Returns the number of mistakes that were made."""
    mistakes = Mistakes(Random(seed))
    # Without maxmemory the smallest node's limit has to stop the growth.
    options = ["--maxmemory=40mb"] if seed % 2 else []
    with UnequalCluster(build, 3, "--disk-reserve=0", *options) as cluster:
        try:
            assert cluster.ask(0, "RESTORE", "idle", "0", EMPTY_TEXT_DUMP) == "OK"
            cluster.insist("CONFIG", "SET", "command-max-steps", "5900000")
            for name, fill in FILLS.items():
                cluster.insist("EVAL", f"redis.call('DEL', KEYS[1]) {fill}", "1", f"big:{name}")
            for kind in mistakes.random.sample(mistakes.kinds, len(mistakes.kinds)):
                print(f"seed {seed}: {kind}", flush=True)
                # These allow 500 and 20 million steps (docs/limits.md).
                steps = "50900000" if kind in NEED_ALL_STEPS else "2900000"
                cluster.insist("CONFIG", "SET", "command-max-steps", steps)
                make_mistake(cluster, mistakes, kind)
            for node in cluster.present:
                cluster.kill(node)
            for node in cluster.present:
                cluster.start(node)
            cluster.check_states()
            for node in cluster.present:
                assert "diverged" not in cluster.log(node), "a node has reported a divergence"
        except BaseException:
            for node in cluster.present:
                print(f"node {node}:", *cluster.log(node).splitlines()[-8:], sep="\n    ")
            raise
    return len(mistakes.kinds)


def main() -> int:
    seed, rounds = (int(text) for text in (sys.argv[2:] + ["1", "2"][len(sys.argv) - 2:]))
    passed = failed = 0
    for each in range(seed, seed + rounds):
        try:
            passed += run_round(Path(sys.argv[1]).resolve(), each)
        except Exception:
            traceback.print_exc(file=sys.stdout)
            print(f"FAILED: make test-careless SEED={each} ROUNDS=1")
            failed += 1
    print(f"{passed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
