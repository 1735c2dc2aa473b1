"""test_first_mistakes.py -- a newcomer's mistakes get a message with their cause and remedy."""

import os
import signal
import socket
import subprocess
from pathlib import Path

import pytest

from lib.cluster import Client, Cluster, environment, eventually, free_port, quorumctl, redis_server

pytestmark = pytest.mark.one_topology(0, "these mistakes come before any shards")


def failure(build: Path, *words: object) -> str:
    done = quorumctl(build, *words)
    assert done.returncode == 1, done.stdout + done.stderr
    return done.stderr


def test_redis_and_its_files_are_recognized(build, tmp_path):
    with redis_server("--dir", tmp_path) as port, Client(port) as redis:
        redis.ask("SAVE")
        assert "not a Quorum node" in failure(build, "status", "-p", port)
    assert "quorumctl import" in failure(build, "verify", tmp_path / "dump.rdb")
    assert "quorumctl import" in failure(build, "restore", tmp_path / "dump.rdb", tmp_path / "new", "--id", "a")


@pytest.mark.parametrize("options, status", [([], 4), (["--full"], 2)])
def test_verify_names_a_missing_path_and_exits_as_0_5_0_did(build, tmp_path, options, status):
    done = quorumctl(build, "verify", tmp_path / "missing", *options)
    assert done.returncode == status and "missing: No such file" in done.stderr


def test_a_wrong_port_or_a_missing_certificate_is_named(build, tmp_path):
    key, certificate, port = tmp_path / "key", tmp_path / "certificate", free_port()
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=a", "-addext",
                    "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate], check=True, capture_output=True)
    options = [f"--tls-port={port}", f"--tls-key-file={key}", f"--tls-cert-file={certificate}", f"--tls-ca-cert-file={certificate}"]
    with Cluster(build, options=options) as cluster:
        node = cluster.running()
        assert "HTTP port" in failure(build, "status", "-p", node.http)
        assert "Raft port" in failure(build, "status", "-p", node.raft)
        assert "--tls" in failure(build, "status", "-p", port)
        assert "certificate" in failure(build, "status", "-h", "127.0.0.1", "-p", port, "--tls", "--cacert", certificate)


@pytest.mark.parametrize("login", [[], ["-a", "secret"]], ids=["anonymous", "password"])
@pytest.mark.parametrize("command", ["status", "ping"])
def test_a_silent_port_may_be_a_raft_port(build, command, login):
    """quorumctl may time out before a Raft port closes the connection, so the timeout message also names that port."""
    with socket.create_server(("127.0.0.1", free_port())) as silent:
        message = failure(build, command, "-h", "127.0.0.1", "-p", silent.getsockname()[1], *login)
    assert "timed out waiting for a reply" in message and "Raft port" in message


@pytest.mark.parametrize(("name", "is_wrong"), [("node-1", True), ("A", True), ("a", False)])
def test_an_id_whose_address_has_another_name_in_peers_is_reported(build, name, is_wrong):
    done = subprocess.run([build / "quorum", "--check-config", f"--id={name}", "--port=1", "--peers=a=127.0.0.1:1,b=127.0.0.1:2"],
                          env=environment(), capture_output=True, text=True, check=True)
    assert ("set id to a" in done.stdout + done.stderr) == is_wrong


def test_the_local_cluster_does_not_start_a_part_of_its_shards(tmp_path):
    for number in range(1, 10):
        (tmp_path / f"data/node-{number}").mkdir(parents=True)
    done = subprocess.run([Path(__file__).parents[2] / "conf/local-cluster.sh", "false"], cwd=tmp_path,
                          env=environment(SHARDS=""), capture_output=True, text=True, check=False)
    assert done.returncode == 2 and "SHARDS=3" in done.stderr


@pytest.mark.skipif(os.geteuid() != 0, reason="it needs a network namespace for the default ports")
def test_a_node_without_options_says_that_it_waits_for_two_peers(build, tmp_path):
    script = f"""ip link set lo up; QUORUM_REQUEST_TIMEOUT=100 {build}/quorum >log 2>&1 &
        until redis-cli PING; do sleep 0.1; done; redis-cli SET a 1"""
    done = subprocess.run(["unshare", "--net", "--pid", "--fork", "--kill-child", "sh", "-c", script], cwd=tmp_path,
                          env=environment(), capture_output=True, text=True, timeout=60, check=True)
    assert "CLUSTERDOWN No Raft leader" in done.stdout
    for text in (done.stdout, (tmp_path / "log").read_text()):
        assert "waits for node-2 and node-3" in text and '--peers ""' in text


@pytest.mark.parametrize(("line", "remedy"), [
    ("quorumctl status -p 1", "start the node"), ("quorumctl -p 1 status", "the command comes before"),
    ("quorumctl status -h localhost:1", "give the port with -p"), ("quorumctl status -p localhost", "--port takes a number"),
    ("quorumctl status -s /no/socket", "/no/socket: No such file or directory; start the node"),
    ("quorumctl add node-4", "Usage: quorumctl add"), ("quorumctl shard add", "init add-shard"),
    ("quorumctl import localhost:1 -p 1", "redis://HOST:PORT"), ("quorum status", "quorumctl"), ("quorum -p 1", "--redis"),
    ("quorum --config a.conf", "first argument"), ("quorum --password a", "--requirepass"), ("quorum --shards 3", "quorumctl init"),
    ("quorum --maxmemory 1.5gb", "1500mb"), ("quorum --check-config --peers= --bind 192.0.2.1", "an address of this machine")])
def test_a_wrong_command_line_gets_a_remedy(build, tmp_path, line, remedy):
    program, *words = line.split()
    done = subprocess.run([build / program, *words], cwd=tmp_path, env=environment(), capture_output=True, text=True, check=False)
    assert done.returncode != 0 and remedy in done.stdout + done.stderr


def test_a_reload_ends_the_warning_about_a_removed_peer(build, tmp_path):
    cluster = Cluster(build, nodes=3)
    node = cluster.nodes[0]
    peers = node.options.pop().partition("=")[2]
    (tmp_path / "conf").write_text(f"peers {peers}\n")
    node.options.append(str(tmp_path / "conf"))
    with cluster:
        eventually("node-3 is removed", lambda: cluster.control("remove", "node-3").returncode == 0)
        eventually("the node warns", lambda: "node-1: peers lists node-3" in cluster.control("status").stdout)
        (tmp_path / "conf").write_text(f"peers {peers.rpartition(',')[0]}\n")
        node.signal(signal.SIGHUP)
        eventually("the warning ends", lambda: "node-1: peers lists" not in cluster.control("status").stdout)


def test_a_removed_node_that_still_runs_does_not_capture_the_empty_nodes_of_a_restore(build, tmp_path):
    with Cluster(build, nodes=3, options=["--bootstrap-needs-all=yes"]) as cluster:
        removed, first, second = cluster.nodes
        eventually("node-1 is removed", lambda: cluster.control("remove", "node-1", "-p", first.port).returncode == 0)
        removed.wait_for_log("this node was removed")
        assert cluster.control("backup", tmp_path / "backup", "-p", first.port).returncode == 0
        for node in (first, second):
            node.kill()
            node.data = tmp_path / node.name
            node.options = [f"--peers=node-2=127.0.0.1:{first.raft},node-3=127.0.0.1:{second.raft}"]
        assert cluster.control("restore", tmp_path / "backup", first.data, "--id", first.name, "--raft", f"127.0.0.1:{first.raft}").returncode == 0
        removed.stop()
        second.start()
        second.wait_for_log("bootstrap-needs-all)")  # by now it would listen to an unlisted caller
        removed.log_file.unlink()
        removed.start()
        removed.wait_for_log("node node-3")
        first.start()
        eventually("the empty node joins", lambda: second.name in cluster.control("members", "-p", first.port).stdout)
