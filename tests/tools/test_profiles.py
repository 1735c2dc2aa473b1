"""test_profiles.py -- quorumctl without flags, and where it sends the credentials that it finds."""

import os
import socket
import subprocess
from pathlib import Path

import pytest

from lib.cluster import environment, free_port, quorumctl

PASSWORD = "the-password"
CLUSTER = {"options": [f"--requirepass={PASSWORD}"], "login": [PASSWORD]}


def write_profile(path: Path, *ports: int) -> Path:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(f"\ufeff# mine\r\nnodes {' '.join(f'127.0.0.1:{port}' for port in ports)}\r\npassword \"{PASSWORD}\"\r\n")
    return path


def test_a_profile_is_found_and_flags_and_variables_win(build, cluster, tmp_path):
    profile = write_profile(tmp_path / ".config/quorum/profile", cluster.running().port)
    assert quorumctl(build, "status", "--profile", profile).returncode == 0
    assert quorumctl(build, "shards", QUORUMCTL_PROFILE=str(profile)).returncode == 0
    home = {"HOME": str(tmp_path), "XDG_CONFIG_HOME": ""}
    assert quorumctl(build, "status", f"127.0.0.1:{cluster.running().port}", **home).returncode == 0
    assert "WRONGPASS" in quorumctl(build, "status", "-a", "other", **home).stderr
    assert "WRONGPASS" in quorumctl(build, "status", REDISCLI_AUTH="other", **home).stderr


@pytest.mark.parametrize("line", ["ping -h 127.0.0.1 -p {0}", "ping -p {0}", "status 127.0.0.1:{0}", "import redis://127.0.0.1:{0}",
                                  pytest.param("shard replace 1 --empty --yes --with 127.0.0.1:{0}",
                                               marks=pytest.mark.one_topology(3, "it names a shard"))])
def test_the_password_goes_to_no_other_address(build, cluster, tmp_path, line):
    profile = write_profile(tmp_path / "profile", cluster.running().port)
    port = free_port()
    with socket.create_server(("127.0.0.1", port)) as other, subprocess.Popen(
            [build / "quorumctl", *line.format(port).split()], env=environment(QUORUMCTL_PROFILE=str(profile))) as tool:
        other.settimeout(60)
        with other.accept()[0] as connection:
            received = connection.recv(4096)
        tool.kill()
    assert received and PASSWORD.encode() not in received and b"AUTH" not in received


@pytest.mark.one_topology(0, "it starts no node")
@pytest.mark.parametrize(("text", "remedy"), [("nodes a", "line 1: write each node as HOST:PORT"), ("\npasword x", "line 2: expected"),
                                              ("password x", "nodes HOST:PORT"), ("nodes a:1\ncert c", "both cert and key"),
                                              ("nodes 127.0.0.1:1", "does not list this address")])
def test_a_wrong_profile_is_explained(build, tmp_path, text, remedy):
    (tmp_path / "profile").write_text(text)
    done = quorumctl(build, "ping", "--profile", tmp_path / "profile", "-p", 2)
    assert done.returncode == 2 and remedy in done.stderr


@pytest.mark.skipif(os.geteuid() != 0, reason="it needs namespaces")
@pytest.mark.one_topology(0, "it concerns the first connection")
@pytest.mark.parametrize("ports", ["redis 6379", "redis 7000", "redis 0\nunixsocket /etc/quorum/socket",
                                   "redis 0\ntls-port 7000\ntls-cert-file /etc/quorum/crt\ntls-key-file /etc/quorum/key\ntls-ca-cert-file /etc/quorum/crt"],
                         ids=["default", "port", "socket", "tls"])
def test_the_configuration_of_this_machines_node_is_used(build, tmp_path, ports):
    (tmp_path / "quorum").mkdir()
    (tmp_path / "hosts").write_text("127.0.0.1 localhost\n")
    (tmp_path / "quorum/a-stopped.conf").write_text('peers ""\nredis 7001\nrequirepass wrong\n')
    (tmp_path / "quorum/login").write_text('requirepass "two words"\n')
    (tmp_path / "quorum/quorum.conf").write_text(f'peers ""\ndata /etc/data\ndisk-reserve 0\ninclude login\n{ports}\n')
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=localhost", "-keyout", "key", "-out", "crt"],
                   cwd=tmp_path / "quorum", check=True, capture_output=True)
    script = f"""ip link set lo up && mount --bind {tmp_path} /etc || exit
        {build}/quorum /etc/quorum/quorum.conf &
        until {build}/quorumctl ping --ready; do sleep 0.1; done
        {build}/quorumctl members"""
    done = subprocess.run(["unshare", "--net", "--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-c", script],
                          env=environment(), capture_output=True, text=True, timeout=60, check=False)
    assert done.returncode == 0 and "voter" in done.stdout, done.stdout + done.stderr
