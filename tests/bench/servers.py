"""servers.py -- the servers that are measured: started, asked, stopped.

All listen on loopback, at ports that were free, with their data under one directory. A server dies
with the process that started it. Nothing is killed but what was started here.
"""
import contextlib
import functools
import json
import os
import pathlib
import re
import shutil
import socket
import statistics
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request
from typing import Iterator, NamedTuple, Optional, Sequence

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from lib.cluster import DIES_WITH_PARENT, Client, Cluster, Node, free_port  # noqa: E402

PATIENCE_S = 60
STOP_S = 10
POLL_S = 0.002
QUIET_S = 0.3
NANOSECONDS = 1000000000
ROUND_TRIP_MS = 20
# Dozens of nodes share a few cores, and an election would be measured as a pause.
CALM = ("--election-timeout-min=1000", "--election-timeout-max=2000")
NOISE = {"stdin": subprocess.DEVNULL, "stderr": subprocess.STDOUT}


class ServerError(Exception):
    """A server does not do what it must; the bench ends."""


class Usage(NamedTuple):
    processor_s: float
    written: int  # bytes, to the disk
    resident: int


class Process:
    """One server process; its output goes to a file beside its data."""

    def __init__(self, directory, arguments):
        os.makedirs(directory, exist_ok=True)
        self.arguments = arguments
        self.log = os.path.join(directory, "output.log")
        self.process = None
        self.start()

    def start(self):
        environment = {k: v for k, v in os.environ.items() if not k.startswith(("QUORUM_", "ETCD_"))}
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen([*DIES_WITH_PARENT, *self.arguments], stdout=log,
                                            env=environment, **NOISE)

    def check(self):
        if self.process.poll() is not None:
            with open(self.log, errors="replace") as log:
                tail = "".join(log.readlines()[-5:])
            raise ServerError(f"{self.arguments[0]} has ended by itself:\n{tail}")

    def kill(self):
        self.process.kill()
        self.process.wait()

    def stop(self):
        """SIGTERM, and kill -9 when that is not enough."""
        self.process.terminate()
        try:
            self.process.wait(STOP_S)
        except subprocess.TimeoutExpired:
            self.kill()

    def resident_bytes(self):
        with open(f"/proc/{self.process.pid}/status") as status:
            for line in status:
                if line.startswith("VmRSS:"):
                    return int(line.split()[1]) * 1024
        raise ServerError("a process without VmRSS")

    def threads(self) -> dict[str, Usage]:
        """What its threads have used, by their names; the first one is the "loop". Memory is
        nobody's alone."""
        used = {}
        for thread in os.listdir(f"/proc/{self.process.pid}/task"):
            place = pathlib.Path(f"/proc/{self.process.pid}/task/{thread}")
            name = "loop" if int(thread) == self.process.pid else (place / "comm").read_text().strip()
            io = dict(line.split(": ") for line in (place / "io").read_text().splitlines())
            seconds = int((place / "schedstat").read_text().split()[0]) / NANOSECONDS
            before = used.get(name, Usage(0, 0, 0))
            used[name] = Usage(before.processor_s + seconds,
                               before.written + int(io["write_bytes"]), 0)
        return used

    def usage(self) -> Usage:
        seconds = sum(thread.processor_s for thread in self.threads().values())
        with open(f"/proc/{self.process.pid}/io", encoding="utf-8") as numbers:
            io = dict(line.split(": ") for line in numbers)
        return Usage(seconds, int(io["write_bytes"]), self.resident_bytes())


class Peak:
    """While it is entered: the most bytes that measure has told of."""

    PERIOD_S = 0.1

    def __init__(self, measure):
        self.measure = measure
        self.peak_bytes = 0
        self.is_over = threading.Event()
        self.thread = threading.Thread(target=self.watch, daemon=True)

    def watch(self):
        while not self.is_over.wait(self.PERIOD_S):
            self.look()

    def look(self):
        self.peak_bytes = max(self.peak_bytes, self.measure())

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.is_over.set()
        self.thread.join()
        self.look()


# ---- Talking to them ----


def redis_call(port, *arguments):
    """Sends one command; returns its reply's text, or None for nil. OSError: nobody answers."""
    with socket.create_connection(("127.0.0.1", port), PATIENCE_S) as client:
        request = f"*{len(arguments)}\r\n" + "".join(f"${len(a)}\r\n{a}\r\n" for a in arguments)
        client.sendall(request.encode())
        reply = client.makefile("rb")
        line = reply.readline().decode().rstrip("\r\n")
        if not line:
            raise ConnectionError("closed")
        if line[0] == "$":
            size = int(line[1:])
            return None if size < 0 else reply.read(size).decode(errors="replace")
        return line


def redis_info(port):
    with Client(port) as client:
        return client.info("everything")


def ping_ms(port: int, count: int) -> float:
    """The median time of a PING. The first one, which waits for the connection, is left out."""
    times_ms = []
    with socket.create_connection(("127.0.0.1", port), PATIENCE_S) as client:
        for _ in range(count + 1):
            began = time.perf_counter()
            client.sendall(b"PING\r\n")
            if client.recv(16) != b"+PONG\r\n":
                raise ServerError("PING is not answered with PONG")
            times_ms.append((time.perf_counter() - began) * 1000)
    return statistics.median(times_ms[1:])


def post_json(port, path, body):
    request = urllib.request.Request(f"http://127.0.0.1:{port}{path}", json.dumps(body).encode(),
                                     {"Content-Type": "application/json"})
    with urllib.request.urlopen(request, timeout=PATIENCE_S) as reply:
        return json.load(reply)


def wait_until(question, what, processes, patience_s=PATIENCE_S):
    """Asks until the answer is true, and returns it; OSError counts as no."""
    end = time.monotonic() + patience_s
    while True:
        try:
            answer = question()
            if answer:
                return answer
        except (OSError, ValueError):
            pass
        for process in processes:
            process.check()
        if time.monotonic() > end:
            raise ServerError(f"waited {patience_s} s until {what}")
        time.sleep(POLL_S)


def load_script(port: int, text: str, processes: Sequence[Process]) -> None:
    """A new cluster refuses scripts until it has raised its feature level."""
    wait_until(lambda: redis_call(port, "SCRIPT", "LOAD", text)[0] != "-",
               "the server takes scripts", processes)


# ---- The servers ----


class Delay(NamedTuple):
    """The latency of the links between nodes, made by delay_proxy.c."""
    binary: str
    round_trip_ms: float

    def start(self, directory: str, targets: Sequence[int]) -> tuple[Process, list[int]]:
        """Returns the proxy, and its port for each target."""
        ports = [free_port() for _ in targets]
        proxy = Process(f"{directory}/proxy", [self.binary, str(self.round_trip_ms),
                                               *map("{}:{}".format, ports, targets)])
        wait_listening(ports[-1], proxy)
        return proxy, ports


def wait_listening(port: int, process: Process) -> None:
    def is_listening() -> bool:
        with socket.create_connection(("127.0.0.1", port), PATIENCE_S):
            return True
    wait_until(is_listening, f"{process.arguments[0]} listens", [process])


class Certificates:
    """For servers on this machine, and for clients who want to see one; all of them take the same
    options."""

    def __init__(self, directory):
        script = f"{os.path.dirname(os.path.abspath(__file__))}/../tls/certificates.sh"
        subprocess.run(["bash", "-c", '. "$0" && make_authority ca && make_certificate server ca 2',
                        script], cwd=directory, check=True)
        self.of_server = ("--tls-ca-cert-file", f"{directory}/ca.crt", "--tls-auth-clients", "no",
                          "--tls-cert-file", f"{directory}/server.crt",
                          "--tls-key-file", f"{directory}/server.key")
        self.of_client = ("--tls", "--cacert", f"{directory}/ca.crt")


def baseline_program() -> str:
    """The server program in the environment variable BASELINE, or else redis-server."""
    name = os.environ.get("BASELINE") or "redis-server"
    path = shutil.which(name)
    if path is None:
        sys.exit(f"the baseline {name} is not a program; set BASELINE to a Redis or Valkey server")
    return os.path.abspath(path)


@functools.cache
def baseline_name() -> str:
    """A name such as "Valkey 9.1.2"."""
    version = subprocess.run([baseline_program(), "--version"], capture_output=True, text=True, check=False).stdout
    found = re.match(r"(\w+) server v=(\S+)", version)
    return " ".join(found.groups()) if found else os.path.basename(baseline_program())


def name_baseline(text: str) -> str:
    """Puts the baseline's name in place of "Redis" in a label."""
    return text.replace("Redis", baseline_name().split()[0])


class Redis:
    """The baseline; durable: every write is in its log, on disk, when it is answered."""

    def __init__(self, directory, is_durable, options=(), certificates=None):
        self.port = free_port()
        self.directory = directory
        if certificates is not None:
            self.tls_port = free_port()
            options = (*options, "--tls-port", str(self.tls_port), *certificates.of_server)
        self.process = Process(directory, [
            baseline_program(), "--port", str(self.port), "--bind", "127.0.0.1",
            "--dir", directory, "--save", "", "--appendonly", "yes" if is_durable else "no",
            "--appendfsync", "always", *options])
        self.wait_served()

    def wait_served(self, key="any"):
        def is_served():
            answer = redis_call(self.port, "GET", key)
            return answer is None or not answer.startswith("-LOADING")
        wait_until(is_served, "redis-server answers", [self.process])

    def rewrite_log(self):
        """Has all of its data stand at the head of its log, as in a dump.rdb."""
        def is_at_rest():
            info = redis_info(self.port)
            return info["aof_rewrite_in_progress"] == info["aof_rewrite_scheduled"] == "0"
        wait_until(is_at_rest, "redis-server rewrites nothing", [self.process])
        redis_call(self.port, "BGREWRITEAOF")
        wait_until(is_at_rest, "redis-server has rewritten its log", [self.process])

    def kill(self):
        self.process.kill()


class ReplicatedRedis:
    """A durable redis-server with two durable replicas. It answers a write without waiting for them."""

    def __init__(self, directory: str, options: Sequence[str] = ()) -> None:
        # With the default limit, a replica that lags is disconnected and no longer does its work.
        self.primary = Redis(f"{directory}/primary", True, (
            "--repl-diskless-sync-delay", "0", "--client-output-buffer-limit", "replica 0 0 0", *options))
        self.port = self.primary.port
        self.replicas = [Redis(f"{directory}/replica-{i}", True, ("--replicaof", "127.0.0.1", str(self.port), *options))
                         for i in range(2)]
        self.wait_replicated()

    def wait_replicated(self) -> None:
        """Waits until both replicas have applied all writes so far."""
        offset = int(redis_info(self.port)["master_repl_offset"])

        def is_replicated() -> bool:
            infos = [redis_info(replica.port) for replica in self.replicas]
            return all(info["master_link_status"] == "up" and int(info["slave_repl_offset"]) >= offset
                       for info in infos)
        wait_until(is_replicated, "the replicas of redis-server have caught up",
                   [server.process for server in (self.primary, *self.replicas)])

    def kill(self) -> None:
        for server in (*self.replicas, self.primary):
            server.kill()


class NodeProcess(Process):
    """A node of the harness, to be measured."""

    def __init__(self, node: Node) -> None:
        self.node, self.arguments, self.log = node, node.command(), node.log_file
        self.process = node.process

    def start(self):
        self.node.start()
        self.process = self.node.process


class Shard:
    """The running nodes of one Raft group."""

    proxy: Optional[Process] = None

    def __init__(self, nodes: Sequence[Node]) -> None:
        self.http, self.redis = [node.http for node in nodes], [node.port for node in nodes]
        self.data = [str(node.data) for node in nodes]
        self.processes = [NodeProcess(node) for node in nodes]
        self.leader()

    def leader(self):
        """The number of the node that all call the leader."""
        def agreed():
            names = {redis_info(port).get("raft_leader_id") for port in self.redis}
            return len(names) == 1 and names.pop()
        return int(wait_until(agreed, "the nodes agree on a leader", self.processes)[5:]) - 1

    def follower(self):
        return (self.leader() + 1) % len(self.redis)

    def wait_served(self, node, key="any"):
        """Until a node answers a read that it confirmed, so from all that was committed."""
        def is_served():
            answer = redis_call(self.redis[node], "GET", key)
            return answer is None or not answer.startswith("-")
        wait_until(is_served, "a node answers a read", self.processes)

    def usage_at_rest(self) -> Usage:
        """Of all nodes, once what they write behind an answer is written."""
        def total() -> Usage:
            return Usage(*map(sum, zip(*(process.usage() for process in self.processes))))

        now = total()
        while True:
            time.sleep(QUIET_S)
            before, now = now, total()
            if now.written == before.written and now.processor_s - before.processor_s < QUIET_S / 4:
                return now

    def kill(self):
        for process in filter(None, [*self.processes, self.proxy]):
            process.kill()


class Quorum(Shard):
    """An unsharded cluster."""

    def __init__(self, directory, binary, nodes_count=3, certificates=None, options=(),
                 delay: Optional[Delay] = None):
        """options: of each node, in the order of the nodes."""
        cluster = Cluster(os.path.dirname(binary), 1, nodes_count, directory=directory)
        nodes = cluster.nodes
        self.tls = [free_port() for _ in nodes] if certificates is not None else []
        self.proxy, announced = delay.start(directory, [node.raft for node in nodes]) if delay else (None, [])
        peers = ",".join(f"{node.name}=127.0.0.1:{port}" for node, port in zip(nodes, announced))
        for i, node in enumerate(nodes):
            node.binary = binary
            if delay:
                node.options += [f"--peers={peers}", f"--announce-raft=127.0.0.1:{announced[i]}"]
            if self.tls:
                node.options += ["--tls-port", str(self.tls[i]), *certificates.of_server]
            node.options += options[i] if options else ()
        super().__init__(cluster.start(nodes))


@contextlib.contextmanager
def running(build: str, directory: str, shards: int = 3, is_delayed: bool = False, *, nodes: int = 3,
            options: Sequence[str] = ()) -> Iterator[Cluster]:
    """Runs shards for plain clients. Delayed links have a round trip of ROUND_TRIP_MS."""
    with contextlib.ExitStack() as stack:
        place = stack.enter_context(tempfile.TemporaryDirectory(dir=directory))
        cluster = Cluster(build, shards, nodes, (*CALM, *options), directory=place)
        if is_delayed:
            delay = Delay(f"{build}/delay-proxy", ROUND_TRIP_MS)
            proxy, ports = delay.start(place, [node.raft for node in cluster.nodes])
            stack.callback(proxy.kill)
            announced = dict(zip(cluster.nodes, ports))
            for node, port in announced.items():
                peers = ",".join(f"{peer.name}=127.0.0.1:{announced[peer]}" for peer in cluster.shards[node.shard])
                node.options += [f"--peers={peers}", f"--announce-raft=127.0.0.1:{port}"]
        yield stack.enter_context(cluster)


class Etcd:
    """Three etcd nodes."""

    def __init__(self, directory, delay: Optional[Delay] = None):
        clients = [free_port() for _ in range(3)]
        peers = [free_port() for _ in range(3)]
        self.proxy, announced = delay.start(directory, peers) if delay else (None, peers)
        cluster = ",".join(f"etcd-{i}=http://127.0.0.1:{port}" for i, port in enumerate(announced))
        # As etcd's tuning guide advises; 100 ms is the default.
        heartbeat_ms = max(100, int(delay.round_trip_ms) if delay else 0)
        self.processes = [Process(f"{directory}/etcd-{i}", [
            shutil.which("etcd"), "--name", f"etcd-{i}", "--data-dir", f"{directory}/etcd-{i}/data",
            "--listen-client-urls", f"http://127.0.0.1:{clients[i]}",
            "--advertise-client-urls", f"http://127.0.0.1:{clients[i]}",
            "--listen-peer-urls", f"http://127.0.0.1:{peers[i]}",
            "--initial-advertise-peer-urls", f"http://127.0.0.1:{announced[i]}",
            f"--heartbeat-interval={heartbeat_ms}", f"--election-timeout={10 * heartbeat_ms}",
            "--initial-cluster", cluster, "--logger", "zap", "--log-level", "error"])
            for i in range(3)]
        self.clients = clients

    def leader_port(self):
        def led():
            for port in self.clients:
                status = post_json(port, "/v3/maintenance/status", {})
                if status.get("leader") == status["header"]["member_id"]:
                    return port
            return None
        return wait_until(led, "etcd has a leader", self.processes)

    def kill(self):
        for process in filter(None, [*self.processes, self.proxy]):
            process.kill()


class Bare:
    """A program that does nothing but what a server cannot do without: BINARY PORT ARGUMENT..."""

    def __init__(self, directory, binary, *arguments):
        self.port = free_port()
        self.process = Process(directory, [binary, str(self.port), *arguments])
        wait_listening(self.port, self.process)

    def kill(self):
        self.process.kill()
