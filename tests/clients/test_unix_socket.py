"""test_unix_socket.py -- unixsocket and unixsocketperm, beside redis-server where it has the same behavior."""

import json
import re
import socket
import subprocess
from pathlib import Path

import pytest

from lib.cluster import Cluster, environment, eventually, quorumctl, redis_server

no_shards = pytest.mark.one_topology(0, "it concerns the start of one node")


def cli(path: Path, *words: str) -> str:
    return subprocess.check_output(["redis-cli", "-s", path, *words], text=True, env=environment())


def observe(path: Path) -> list[object]:
    with socket.socket(socket.AF_UNIX) as monitor:
        monitor.connect(str(path))
        monitor.sendall(b"MONITOR\r\n")
        lines = monitor.makefile()
        lines.readline()
        cli(path, "ECHO", "x")
        shown = lines.readline().split(" ", 1)[1]
    texts = [shown, *re.findall(r"\b(?:l?addr|flags)=\S+", cli(path, "CLIENT", "INFO")),
             cli(path, "CONFIG", "GET", "unixsocket"), cli(path, "CONFIG", "GET", "unixsocketperm"), cli(path, "MSET", "a", "1", "b", "2"),
             cli(path, "MGET", "a", "b"), cli(path, "CONFIG", "SET", "unixsocket", "x")]
    return [path.stat().st_mode, *(text.replace(str(path), "PATH") for text in texts)]


def test_clients_see_what_they_see_in_redis(build, new_cluster, tmp_path_factory):
    ours, theirs = (tmp_path_factory.mktemp("s") / "s" for _ in range(2))
    cluster = new_cluster()
    node = cluster.running(1)
    node.restart(f"--unixsocket={ours}", "--unixsocketperm=0770")
    with redis_server("--unixsocket", theirs, "--unixsocketperm", "0770"):
        assert observe(ours) == observe(theirs)
    assert cli(ours, "DEBUG", "SLEEP", "0") == "OK\n"
    for words in (["ping", "--ready"], ["status"], ["backup", ours.with_name("backup")]):
        done = quorumctl(build, *words, "-s", ours)
        assert done.returncode == 0, done.stderr
    cli(ours, "CONFIG", "SET", "requirepass", "secret")
    assert "NOAUTH" in cli(ours, "GET", "a")


@no_shards
def test_only_a_stale_socket_is_replaced(build, tmp_path_factory):
    path = tmp_path_factory.mktemp("s") / "s"
    with Cluster(build, options=[f"--unixsocket={path}"]) as cluster:
        node = cluster.running()
        [second] = cluster.prepare(joins=False)
        second.start()
        second.wait_for_log("a unixsocket of its own")
        assert second.process.wait() != 0 and cli(path, "PING") == "PONG\n"
        node.kill()
        node.restart()
        assert cli(path, "PING") == "PONG\n"
        node.stop()
        assert not path.exists()
        path.write_text("mine")
        node.start()
        node.wait_for_log("it is not a socket")
        assert node.process.wait() != 0 and path.read_text() == "mine"


@no_shards
@pytest.mark.parametrize(("text", "status", "shown"), [
    ("unixsocketperm 99", 0, "unixsocketperm 99"), ("unixsocketperm 700\nport 7000", 0, "redis 7000"),
    ("unixsocket s\nport 0", 0, "redis 0"), ("unixsocket s\nunixsocketperm 99", 1, "octal"), ("unixsocketperm rw", 1, "octal"),
    ("unixsocket " + "s" * 108, 1, "107 bytes")])
def test_configurations(build, text, status, shown):
    done = subprocess.run([build / "quorum", "-", "--print-config"], input=text, capture_output=True, text=True, env=environment(), check=False)
    assert done.returncode == status and shown in done.stdout + done.stderr


def test_a_node_without_a_redis_port_is_healthy_but_not_advertised(build, new_cluster, tmp_path_factory):
    cluster = new_cluster(3, ["--cluster-enabled=yes"])
    asked, follower = cluster.shards[0][0], cluster.shards[-1][2]
    port, path = follower.port, tmp_path_factory.mktemp("s") / "s"
    follower.stop()
    follower.start(f"--unixsocket={path}", "--redis=0")

    def health() -> list[str]:
        return [shard["health"] for shard in json.loads(quorumctl(build, "shards", "--json", "-p", asked.port).stdout)["shards"]]
    eventually("the node serves", lambda: path.exists() and cli(path, "PING") == "PONG\n")
    eventually("its address is gone", lambda: str(port) not in quorumctl(build, "shards", "--json", "-p", asked.port).stdout)
    eventually("all shards are healthy", lambda: set(health()) == {"ok"})
    assert all(node[1] not in (0, port) for slots in asked.ask("CLUSTER", "SLOTS") for node in slots[2:])
    follower.kill()
    eventually("its shard is degraded", lambda: health()[-1] == "degraded")
