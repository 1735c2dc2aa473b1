#!/usr/bin/python3
"""finding.py -- clients that look for the leader by themselves, while one leader after the other dies.

    redis-tests/finding/finding.py BUILD [CLIENT]...      all clients, or these

BUILD is the directory with quorum. Each client writes numbered values, one after the other, to where
its library takes it. The leader gets kill -9, KILLS times (2), and is started again. All clients have
to go on each time, and in the end to find every value that was acknowledged. Ends in "N passed, N
failed"; before that each client's longest time without an acknowledged write is told.
"""
import os
import re
import shutil
import subprocess
import sys
import time
from pathlib import Path

sys.dont_write_bytecode = True  # before the next one: the sources stay as they are
HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parents[1] / "tests"), str(HERE.parent / "programs")]
from lib.cluster import Cluster, free_port, wait_until  # noqa: E402
from process import Process  # noqa: E402

# Debian's own interpreters: others would not see Debian's libraries. node needs to be told.
os.environ["NODE_PATH"] = "/usr/share/nodejs"
LANGUAGES = {
    "python": ["/usr/bin/python3", str(HERE / "find_python.py")],
    "ruby": ["/usr/bin/ruby", "-W0", str(HERE / "find_ruby.rb")],
    "php": ["/usr/bin/php", str(HERE / "find_php.php")],
    "node": [shutil.which("node") or "node", str(HERE / "find_node.js")],
}
CLIENTS = ["sentinel python", "sentinel ruby", "sentinel php",
           "cluster python", "cluster ruby", "cluster node"]
NODES = 3
WRITES_BETWEEN = 20  # that each client has done before the next leader dies
PATIENCE_S = 120  # other tests may run beside it


class Client(Process):
    """A program that writes, and says when which value was acknowledged."""

    def __init__(self, name: str, directory: Path, ports: dict[str, list[int]]) -> None:
        way, language = name.split()
        self.name = name
        super().__init__(directory / f"{way}-{language}", [
            *LANGUAGES[language], way, f"{directory}/stop", *map(str, ports[way])])

    def acknowledged(self) -> list[float]:
        """When, in Unix seconds."""
        return [float(at) for at in re.findall(r"^\d+ (\d+\.\d+)$", self.output(), re.M)]

    def has_written(self, since: float) -> bool:
        return sum(at > since for at in self.acknowledged()) >= WRITES_BETWEEN

    def longest_gap_ms(self) -> int:
        times = self.acknowledged()
        return round(1000 * max((b - a for a, b in zip(times, times[1:])), default=0))

    def complaints(self) -> str:
        """What else it has said."""
        return re.sub(r"^\d+ \d+\.\d+\n", "", self.output(), flags=re.M)[:2000]

    def finds_all(self) -> bool:
        return f"found {len(self.acknowledged())}\n" in self.output()


def await_writes(clients: list[Client], since: float) -> None:
    for client in clients:
        wait_until(f"{client.name} writes", lambda: client.check() and client.has_written(since),
                   seconds=PATIENCE_S)


def main() -> int:
    kills = int(os.environ.get("KILLS", "2"))
    trouble = []
    # Shards refuse Sentinel clients. shards/clients.py runs the cluster clients against shards.
    cluster = Cluster(sys.argv[1], 1, NODES, ["--cluster-enabled=yes"])
    ports = {"sentinel": [free_port() for _ in range(NODES)],
             "cluster": [node.port for node in cluster.nodes]}
    for node, port in zip(cluster.nodes, ports["sentinel"]):
        node.options.append(f"--sentinel-port={port}")
    with cluster:
        clients = [Client(name, cluster.directory, ports) for name in sys.argv[2:] or CLIENTS]
        try:
            await_writes(clients, 0)
            for _ in range(kills):
                leader = cluster.leader()
                leader.kill()
                await_writes(clients, time.time())
                leader.restart()
            (cluster.directory / "stop").touch()
            for client in clients:
                client.wait(PATIENCE_S)
        except (ChildProcessError, TimeoutError, subprocess.TimeoutExpired) as error:
            trouble.append(str(error))
        finally:
            for client in clients:
                client.kill()
        passed = 0
        for client in clients:
            if client.finds_all():
                passed += 1
                print(f"  ok: {client.name}: {len(client.acknowledged())} writes over {kills} kills, "
                      f"none lost; the longest gap was {client.longest_gap_ms()} ms")
            else:
                trouble.append(f"{client.name} does not find all that it wrote, of "
                               f"{len(client.acknowledged())} values:\n{client.complaints()}")
    for text in trouble:
        print(f"  FAILED: {text}")
    print(f"{passed} passed, {len(trouble)} failed")
    return 1 if trouble or not passed else 0


if __name__ == "__main__":
    sys.exit(main())
