"""clusters.py -- clusters that have something the matter with them, each of another kind.

Each has its trouble while it runs; provoke is called again and again, and keeps it coming.
"""

import asyncio
import socket
import threading
import time
from pathlib import Path

from lib.cluster import Cluster, eventually, free_port, released_build

MB = 1 << 20
RELEASE = "85071259"  # 0.2.0
PASSWORD = "for those who may look"


class Watched(Cluster):
    """A cluster that Prometheus watches; alerts are those that have to fire."""

    name: str
    alerts: set[str]

    def __init__(self, build: Path, size: int, *options: str) -> None:
        super().__init__(build, 1, size, options, first_leads=True)

    def __enter__(self) -> "Watched":
        super().__enter__()
        self.clients = [node.client() for node in self.nodes]
        return self

    def ports_by_shard(self) -> dict[str, list[int]]:
        """The HTTP ports to scrape, by the value of the label shard."""
        return {"": [node.http for node in self.nodes]}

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
    """The third node and the archiver were never started."""

    name = "incomplete"
    alerts = {"QuorumMemberDown", "QuorumNoFailureTolerated", "QuorumExpectedMemberDown", "QuorumDeploymentIncomplete"}

    def __init__(self, build: Path) -> None:
        super().__init__(build, 3, "--expected-members=node-1,node-2,node-3", "--expected-archivers=1")
        self.absent = self.shards[0].pop()

    def ports_by_shard(self) -> dict[str, list[int]]:
        return {"": [node.http for node in (*self.nodes, self.absent)]}


class HalfUpgraded(Watched):
    """The second node runs version 0.2.0."""

    name = "half-upgraded"
    alerts = {"QuorumLevelHeldBack"}

    def __init__(self, build: Path) -> None:
        super().__init__(build, 2)

        self.nodes[1].binary = released_build(RELEASE) / "quorum"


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
                self.nodes[node].kill()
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
        self.port = free_port()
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
        wires = {node: f"127.0.0.1:{Wire(node.raft, 0.1).port}" for node in self.nodes}
        peers = ",".join(f"{node.name}={address}" for node, address in wires.items())
        for node, address in wires.items():
            node.options += [f"--peers={peers}", f"--announce-raft={address}"]


class Preloaded(Watched):
    """A cluster whose nodes have a library before libc that reads from a file what to do."""

    library: str
    variable: str

    def __init__(self, build: Path, size: int) -> None:
        super().__init__(build, size)
        for i, node in enumerate(self.nodes):
            node.environment = {"LD_PRELOAD": str(self.build / self.library),
                                self.variable: str(self.directory / f"fault-of-{i}-")}


class SlowDisk(Preloaded):
    """Each flush takes over half a second."""

    name = "slow-disk"
    alerts = {"QuorumFsyncSlow", "QuorumCommitsSlow"}
    library = "disk_faults_preload.so"
    variable = "DISK_FAULTS"

    def __init__(self, build: Path) -> None:
        super().__init__(build, 1)

    def provoke(self) -> None:
        (self.directory / f"fault-of-0-{self.nodes[0].pid}").write_text("600")
        super().provoke()


class Tiered(Preloaded):
    """The data takes nearly all of maxdata, and each cold read takes 150 ms."""

    name = "tiered"
    alerts = {"QuorumDataNearlyFull", "QuorumColdReadsSlow"}
    library = "disk_faults_preload.so"
    variable = "DISK_FAULTS"

    def __init__(self, build: Path) -> None:
        super().__init__(build, 1)
        self.options += ["--maxdata=1mb", "--debug-value-memory=1"]

    def provoke(self) -> None:
        (self.directory / f"fault-of-0-{self.nodes[0].pid}").write_text("READS 150")
        self.clients[0].text("SET", "key", "v" * 1000000, "NX")
        self.clients[0].text("SET", "small", "v" * 1000, "NX")
        self.clients[0].text("GET", "small")


class WrongClock(Preloaded):
    """The clock of one machine of three is half a minute ahead."""

    name = "wrong-clock"
    alerts = {"QuorumClockOff"}
    library = "wall_clock_preload.so"
    variable = "WALL_CLOCK_FILE"

    def __init__(self, build: Path) -> None:
        super().__init__(build, 3)
        (self.directory / "fault-of-2-").write_text("30")


class FullDisk(Watched):
    """There is room for some more log, and not for a snapshot with a large value in it."""

    name = "full-disk"
    alerts = {"QuorumDiskNearlyFull", "QuorumDiskFull", "QuorumLogNotShrinking", "QuorumNeedsAttention"}
    disk_bytes = 64 * MB

    def __init__(self, build: Path) -> None:
        nothing_kept_free = "--disk-reserve=0", "--disk-free-min=0"
        super().__init__(build, 1, "--snapshot-log-bytes=64kb", *nothing_kept_free)
        # The node has a mount namespace of its own, with a disk in memory that ends with it.
        node, = self.nodes
        node.data.mkdir()
        mount = f'mount -t tmpfs -o size={self.disk_bytes} tmpfs "$0" && exec "$@"'
        node.wrapper = ["unshare", "--mount", "sh", "-c", mount, str(node.data)]
        node.options.append(f"--data={node.data}/data")

    def provoke(self) -> None:
        ballast = Path(f"/proc/{self.nodes[0].pid}/root{self.nodes[0].data}/ballast")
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
            self.idle.append(socket.create_connection(("127.0.0.1", self.nodes[0].port)))
        for number in range(100):
            self.clients[0].text("SET", f"key-{number}", "v" * 100000)


class Sharded(Watched):
    """Shard 0 has all data, and shard 1 has no room for it. Shard 2 is down, and a fourth node cannot join."""

    name = "sharded"
    alerts = {"QuorumShardUnreachable", "QuorumMovesRollBack", "QuorumShardCannotJoin", "QuorumShardsUneven",
              "QuorumShardLabelWrong", "QuorumInsufficientMembers"}

    def __init__(self, build: Path) -> None:
        super().__init__(build, 1, "--cluster-enabled=yes")

    def __enter__(self) -> "Sharded":
        first = super().__enter__().running()
        first.ask("SETRANGE", "large", 16 * MB, "x")
        first.ask("CONFIG", "SET", "maxmemory", 12 * MB)
        self.add_shard(1, f"--maxmemory={12 * MB}")
        lost, = self.add_shard(1, f"--maxmemory={12 * MB}")
        lost.kill()
        self.prepare(1, f"--shard-of=127.0.0.1:{lost.raft}")[0].start()
        return self

    def ports_by_shard(self) -> dict[str, list[int]]:
        ports = {str(number): [nodes[0].http] for number, nodes in enumerate(self.shards)}
        return ports | {"wrong": ports["0"] + ports["1"]}

    def provoke(self) -> None:
        eventually("the last move has ended", lambda: self.running(0).ask("QUORUM", "MOVE-SLOTS", "0-16383", 1))
        time.sleep(0.1)
