"""test_profiles.py -- quorumctl without flags, and where it sends the credentials that it finds."""

import os
import socket
import subprocess
from pathlib import Path

import pytest

from lib.cluster import Cluster, environment, eventually, free_port, quorumctl

PASSWORD = "the-password"
CLUSTER = {"options": [f"--requirepass={PASSWORD}"], "login": [PASSWORD]}


def write_profile(path: Path, *ports: int) -> Path:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(f"\ufeff# mine\r\nnodes {' '.join(f'127.0.0.1:{port}' for port in ports)}\r\npassword \"{PASSWORD}\"\r\n")
    return path


def on_own_machine(build: Path, etc: Path, script: str) -> subprocess.CompletedProcess[str]:
    """Runs a script with its own network and /etc, so that default addresses reach only its own nodes."""
    (etc / "hosts").write_text("127.0.0.1 localhost\n")
    script = f"ip link set lo up; mount -t tmpfs none /usr/local/etc; mount --bind {etc} /etc; cd /etc\n{script}"
    done = subprocess.run(["unshare", "--net", "--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-exc", script],
                          env=environment(PATH=f"{build}:{os.environ['PATH']}", HOME="/etc", XDG_CONFIG_HOME=""),
                          capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done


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


@pytest.mark.one_topology(0, "it starts no node")
def test_an_offline_command_ignores_an_invalid_profile(build, tmp_path):
    (tmp_path / "profile").write_text("nodes a")
    variables = {"QUORUMCTL_PROFILE": str(tmp_path / "profile")}
    assert "HOST:PORT" in quorumctl(build, "ping", **variables).stderr
    done = quorumctl(build, "verify", tmp_path / "missing.db", **variables)
    assert "missing.db" in done.stdout + done.stderr and "HOST:PORT" not in done.stderr


@pytest.mark.skipif(os.geteuid() != 0, reason="it needs namespaces")
@pytest.mark.one_topology(0, "it concerns the first connection")
@pytest.mark.parametrize("ports", ["redis 6379", "redis 7000", "redis 0\nunixsocket /etc/quorum/socket",
                                   "redis 0\ntls-port 7000\ntls-cert-file /etc/quorum/crt\ntls-key-file /etc/quorum/key\ntls-ca-cert-file /etc/quorum/crt"],
                         ids=["default", "port", "socket", "tls"])
def test_the_configuration_of_this_machines_node_is_used(build, tmp_path, ports):
    (tmp_path / "quorum").mkdir()
    (tmp_path / "quorum/a-stopped.conf").write_text('peers ""\nredis 7001\nrequirepass wrong\n')
    (tmp_path / "quorum/login").write_text('requirepass "two words"\n')
    (tmp_path / "quorum/quorum.conf").write_text(f'peers ""\ndata /etc/data\ndisk-reserve 0\ninclude login\n{ports}\n')
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=localhost", "-keyout", "key", "-out", "crt"],
                   cwd=tmp_path / "quorum", check=True, capture_output=True)
    assert "voter" in on_own_machine(build, tmp_path, """quorum quorum/quorum.conf &
        until quorumctl ping --ready; do sleep 0.1; done
        quorumctl members""").stdout


@pytest.mark.skipif(os.geteuid() != 0, reason="it needs namespaces")
@pytest.mark.one_topology(0, "it concerns the first connection")
def test_no_other_node_of_the_machine_replaces_the_expected_one(build, tmp_path):
    on_own_machine(build, tmp_path, r"""mkdir quorum
        fails() { # status, arguments... Without these capabilities, root obeys the modes of files.
            expected=$1 status=0 && shift
            setpriv --bounding-set=-dac_override,-dac_read_search quorumctl "$@" || status=$?
            [ $status = $expected ]
        }
        all_fail() { for line in ping 'backup file' 'import rdb'; do fails 1 $line "$@"; done; }
        printf 'peers ""\ndata /etc/data\ndisk-reserve 0\nbind 127.0.0.2\nredis 7000\n' >quorum/other.conf
        quorum quorum/other.conf &
        until quorumctl ping --ready -p 7000; do sleep 0.1; done
        cli='redis-cli -e -h 127.0.0.2 -p 7000'
        $cli SET key old; quorumctl export rdb -p 7000; $cli SET key new

        echo 'redis 7001' >quorum/second.conf
        quorumctl ping; quorumctl ping -h 127.0.0.2; fails 1 import rdb
        mv quorum/second.conf quorum/first.conf; all_fail; rm quorum/first.conf
        for line in 'redis 6379' 'redis 7001' 'mistyped 1'; do echo "$line" >quorum/quorum.conf; all_fail; done
        all_fail -h 127.0.0.2
        all_fail -p 7000
        printf 'bind 127.0.0.3\nredis 7000\n' >quorum/quorum.conf
        all_fail -p 7000

        mv quorum/other.conf quorum/quorum.conf
        for line in 'bind 127.0.0.3' 'mistyped 1'; do echo "$line" >quorum/own.conf; all_fail; done
        echo 'redis 6379' >quorum/own.conf; chmod 0 quorum/own.conf; all_fail
        ln -sf missing quorum/own.conf; all_fail
        rm quorum/own.conf
        for folder in /usr/local/etc/quorum quorum-deployment; do mkdir -m 0 $folder; all_fail; rmdir $folder; done
        mkdir -p .config/quorum; ln -s missing .config/quorum/profile; fails 2 ping
        chmod 0 .config/quorum; fails 2 ping
        rm -r .config

        quorumctl ping; fails 1 import rdb; fails 1 import rdb --force
        [ $($cli GET key) = new ]
        $cli DEL key; quorumctl import rdb; quorumctl import rdb -p 7000
        [ $($cli GET key) = old ]""")


@pytest.mark.one_topology(0, "it needs two shards, one with several nodes")
def test_a_profile_leads_to_no_other_shard(build, tmp_path):
    def run(command, other):
        (tmp_path / "profile").write_text(f"nodes 127.0.0.1:{down.port} localhost:{other.port}\n")
        return quorumctl(build, command, "--profile", tmp_path / "profile")

    with Cluster(build, 2, [3, 1], spread=False, first_leads=True) as cluster:
        (down := cluster.shards[0][2]).kill()
        assert run("shards", cluster.running(1)).returncode == 0
        assert run("members", cluster.running(0)).returncode == 0
        assert f"{down.port}: Connection refused" in run("members", cluster.running(1)).stderr
        assert f"{down.port}: Connection refused" in run("ping", cluster.running(0)).stderr


@pytest.mark.one_topology(0, "it needs two sharded clusters")
def test_another_cluster_at_the_address_of_a_stopped_node_is_left_alone(build, tmp_path):
    with Cluster(build, 2) as own, Cluster(build, 2) as other:
        key, down, foreign = own.key_in(1), own.running(1), other.running(1)
        down.ask("SET", key, "own")
        foreign.ask("SET", key, "other")
        assert own.control("export", tmp_path / "rdb").returncode == 0
        down.kill()
        foreign.port = foreign.plain = down.port
        foreign.restart()
        done = own.control("import", tmp_path / "rdb")
        assert eventually("the node serves", lambda: foreign.ask("GET", key)) == b"other"
        assert done.returncode == 1 and "not part of this shard" in done.stderr, done.stderr
