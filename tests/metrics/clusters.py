"""clusters.py -- clusters that have something the matter with them, each of another kind.

Each has its trouble while it runs; provoke is called again and again, and keeps it coming.
"""

import asyncio
import os
import socket
import subprocess
import sys
import threading
import time
from functools import cache
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "contract"))
sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "shards"))
from nodes import Cluster, free_ports  # noqa: E402
from shard_cluster import Shards, eventually  # noqa: E402

MB = 1 << 20
PASSWORD = "for those who may look"


class Watched(Cluster):
    """A cluster that Prometheus watches; alerts are those that have to fire."""

    name: str
    alerts: set[str]

    def ports_by_shard(self) -> dict[str, list[int]]:
        """The HTTP ports to scrape, by the value of the label shard."""
        return {"": self.http}

    def provoke(self) -> None:
        """By default, work as any: what takes long is seen by those that wait for it."""
        for client in self.clients:
            client.text("SET", "key", "value")
            client.text("GET", "key")


class Healthy(Watched):
    """Nothing is the matter. It has a password, as a cluster should."""

    name = "healthy"
    alerts: set[str] = set()

    def __init__(self, build: Path) -> None:
        super().__init__(build, 3, "--maxmemory=100mb")

    def __enter__(self) -> "Healthy":
        super().__enter__()
        for client in self.clients:
            client.text("CONFIG", "SET", "requirepass", PASSWORD)
        return self

    def provoke(self) -> None:
        super().provoke()
        self.clients[0].text("INCR", "key")  # an error, for the panel that shows them


class Incomplete(Watched):
    """The third node was never started."""

    name = "incomplete"
    alerts = {"QuorumMemberDown", "QuorumNoFailureTolerated"}

    def __init__(self, build: Path) -> None:
        super().__init__(build, 3, absent=1)


@cache
def released_server() -> Path | None:
    """Builds version 0.2.0. None if this clone lacks the history."""
    script = Path(__file__).resolve().parents[1] / "lib/released.sh"
    result = subprocess.run([script, "85071259"], stdout=subprocess.PIPE, text=True)
    if result.returncode == 3:
        return None
    result.check_returncode()
    return Path(result.stdout.strip()) / "build/release/quorum"


class HalfUpgraded(Watched):
    """The second node runs version 0.2.0."""

    name = "half-upgraded"
    alerts = {"QuorumLevelHeldBack"}

    def __init__(self, build: Path) -> None:
        super().__init__(build, 2)

    def command(self, node: int) -> list[str]:
        program, *options = super().command(node)
        return [str(released_server()) if node == 1 else program, *options]


class Cut(Watched):
    """Two of three nodes die."""

    name = "cut"
    alerts = {"QuorumInsufficientMembers", "QuorumNoLeader", "QuorumWritesFail"}

    def __init__(self, build: Path) -> None:
        super().__init__(build, 3, "--request-timeout=500")

    def provoke(self) -> None:
        if len(self.clients) == 3:
            for node in (2, 1):
                self.clients.pop().close()
                self.kill(node)
        self.clients[0].text("SET", "key", "value")


class Restless(Watched):
    """The leader changes again and again."""

    name = "restless"
    alerts = {"QuorumManyLeaderChanges"}

    def __init__(self, build: Path) -> None:
        super().__init__(build, 3)

    def provoke(self) -> None:
        self.clients[0].text("QUORUM", "TRANSFER")


class Wire(threading.Thread):
    """Passes connections on to a port, and what they carry to it a while later."""

    def __init__(self, target: int, delay_seconds: float) -> None:
        super().__init__(daemon=True)
        self.port = free_ports(1)[0]
        self._target = target
        self._delay_seconds = delay_seconds
        self._loop = asyncio.new_event_loop()
        self._loop.run_until_complete(asyncio.start_server(self._pass, "127.0.0.1", self.port))
        self.start()

    def run(self) -> None:
        self._loop.run_forever()

    async def _pass(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            reader_there, writer_there = await asyncio.open_connection("127.0.0.1", self._target)
        except OSError:
            writer.close()
            return
        await asyncio.gather(
            self._pump(reader, writer_there, self._delay_seconds),
            self._pump(reader_there, writer, 0),
        )

    async def _pump(
        self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, delay_seconds: float
    ) -> None:
        try:
            while data := await reader.read(MB):
                self._loop.call_later(delay_seconds, writer.write, data)
        except OSError:
            pass
        self._loop.call_later(delay_seconds, writer.close)


class Distant(Watched):
    """It takes a fifth of a second from one node to the other and back."""

    name = "distant"
    alerts = {"QuorumPeerSlow"}

    def __init__(self, build: Path) -> None:
        super().__init__(build, 2)
        self.listening = self.raft
        self.raft = [Wire(port, 0.1).port for port in self.listening]

    def command(self, node: int) -> list[str]:
        own = f"--port={self.listening[node]}", f"--announce-raft=localhost:{self.raft[node]}"
        return [*super().command(node), *own]


class Preloaded(Watched):
    """A cluster whose nodes have a library before libc that reads from a file what to do."""

    library: str
    variable: str

    def environment(self, node: int) -> dict[str, str]:
        return {
            **super().environment(node),
            "LD_PRELOAD": str((self.build / self.library).resolve()),
            self.variable: str(self.path(f"fault-of-{node}-")),
        }


class SlowDisk(Preloaded):
    """Each flush takes over half a second."""

    name = "slow-disk"
    alerts = {"QuorumFsyncSlow", "QuorumCommitsSlow"}
    library = "disk_faults_preload.so"
    variable = "DISK_FAULTS"

    def __init__(self, build: Path) -> None:
        super().__init__(build, 1)

    def provoke(self) -> None:
        self.path(f"fault-of-0-{self.process_id(0)}").write_text("600")
        super().provoke()


class WrongClock(Preloaded):
    """The clock of one machine of three is half a minute ahead."""

    name = "wrong-clock"
    alerts = {"QuorumClockOff"}
    library = "wall_clock_preload.so"
    variable = "WALL_CLOCK_FILE"

    def __init__(self, build: Path) -> None:
        super().__init__(build, 3)
        self.path("fault-of-2-").write_text("30")


class FullDisk(Watched):
    """There is room for some more log, and not for a snapshot with a large value in it."""

    name = "full-disk"
    alerts = {"QuorumDiskNearlyFull", "QuorumDiskFull", "QuorumLogNotShrinking"}
    disk_bytes = 64 * MB

    def __init__(self, build: Path) -> None:
        nothing_kept_free = "--disk-reserve=0", "--disk-free-min=0"
        super().__init__(build, 1, "--snapshot-log-bytes=64kb", *nothing_kept_free)

    def command(self, node: int) -> list[str]:
        """In a mount namespace of its own, with a disk in memory that ends with the node."""
        disk = str(self.path("disk"))
        os.makedirs(disk, exist_ok=True)
        mount = f'mount -t tmpfs -o size={self.disk_bytes} tmpfs "$0" && exec "$@"'
        command = [*super().command(node), f"--data={disk}/data"]
        return ["unshare", "--mount", "sh", "-c", mount, disk, *command]

    def provoke(self) -> None:
        ballast = Path(f"/proc/{self.process_id(0)}/root{self.path('disk')}/ballast")
        if ballast.exists():
            return
        ballast.write_bytes(bytes(self.disk_bytes - 5 * MB))
        ask = self.clients[0].text
        ask("SETRANGE", "large", str(2 * self.disk_bytes), "end")
        for number in range(30):
            ask("SET", f"small-{number}", "v" * 10000)
        ask("CONFIG", "SET", "disk-free-min", "32mb")


class Crowded(Watched):
    """Keys take nearly all of maxmemory, and clients nearly all places."""

    name = "crowded"
    alerts = {"QuorumMemoryNearlyFull", "QuorumClientsNearLimit"}

    def __init__(self, build: Path) -> None:
        super().__init__(build, 1, "--maxmemory=4mb", "--maxclients=20")
        self.idle: list[socket.socket] = []

    def provoke(self) -> None:
        while len(self.idle) < 18:
            self.idle.append(socket.create_connection(("127.0.0.1", self.redis[0])))
        for number in range(100):
            self.clients[0].text("SET", f"key-{number}", "v" * 100000)


class Sharded(Shards):
    """Shard 0 has all data, and shard 1 has no room for it. Shard 2 is down, and a fourth node cannot join."""

    name = "sharded"
    alerts = {"QuorumShardUnreachable", "QuorumMovesRollBack", "QuorumShardCannotJoin", "QuorumShardsUneven",
              "QuorumShardLabelWrong", "QuorumInsufficientMembers"}

    def __enter__(self) -> "Sharded":
        try:
            first, = self.add(1)
            first.ask("SETRANGE", "large", 16 * MB, "x")
            first.ask("CONFIG", "SET", "maxmemory", 12 * MB)
            self.add(1, f"--maxmemory={12 * MB}")
            lost, = self.add(1, f"--maxmemory={12 * MB}")
            lost.kill()
            self.prepare(1, f"--shard-of=127.0.0.1:{lost.raft}")[0].start()
        except BaseException as failure:
            self.__exit__(failure)
            raise
        return self

    def ports_by_shard(self) -> dict[str, list[int]]:
        ports = {str(number): [nodes[0].http] for number, nodes in enumerate(self.shards)}
        return ports | {"wrong": ports["0"] + ports["1"]}

    def provoke(self) -> None:
        eventually("the last move has ended", lambda: self.running(0).ask("QUORUM", "MOVE-SLOTS", "0-16383", 1))
        time.sleep(0.1)
