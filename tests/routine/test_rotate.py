"""test_rotate.py -- quorumctl rotate secret."""

import fcntl
import os
import signal
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from lib.cluster import Cluster, Node, environment, eventually

OLD, NEW, OTHER = "the-old-secret-0123", "the-new-secret-4567", "another-secret-8901"


def file_of(node: Node) -> Path:
    return node.data.with_suffix(".conf")


def secrets(cluster: Cluster) -> set[str]:
    return {node.ask("CONFIG", "GET", "cluster-secret")[1].decode()
            for node in cluster.nodes if node.is_running()}


def rotate(cluster: Cluster, text: str = NEW + "\n") -> subprocess.CompletedProcess[str]:
    (file := cluster.directory / "secret").write_text(text)
    done = cluster.control("rotate", "secret", file, "-p", cluster.nodes[-1].port)
    assert not any(secret in done.stdout + done.stderr for secret in (OLD, NEW, OTHER))
    return done


def assert_serves(cluster: Cluster) -> None:
    words = [word for shard in range(3) for word in (cluster.key_in(shard), "value")]
    for node in cluster.nodes:
        eventually("the node writes to all shards", lambda: node.ask("MSET", *words))


@pytest.fixture
def guarded(build: Path, shards: int) -> Iterator[Cluster]:
    cluster = Cluster(build, shards, [3, 1, 1], [
        "--cluster-auth=required", "--loglevel=debug", "--slowlog-log-slower-than=0", "--disk-reserve=0"])
    for node in cluster.nodes:
        file_of(node).write_text(f"cluster-secret {OLD}\n")
        node.options += [f"--audit-log={node.data}.audit", str(file_of(node))]
    with cluster:
        yield cluster


def test_an_interrupted_rotation_is_finished_and_survives_a_restart(guarded):
    first, second, third = guarded.shards[0]
    for text in ("", "short", f"{NEW} {OTHER}", f"{NEW}\n{OTHER}\n", "x" * 129, f'"{NEW}"'):
        done = rotate(guarded, text)
        assert done.returncode == 2 and "16 to 128 printable ASCII characters without spaces" in done.stderr
    done = guarded.control("rotate", "secret", NEW)
    assert done.returncode == 4 and NEW not in done.stderr
    first.stop()
    done = rotate(guarded)
    assert done.returncode == 1 and "node-1 of shard 0" in done.stderr
    assert secrets(guarded) == {OLD}
    first.restart()

    first.ask("CONFIG", "SET", "cluster-secret", f"{OLD} {NEW}")  # interrupted in phase 1
    second.ask("CONFIG", "SET", "cluster-secret", f"{OTHER} {OLD}")  # an abandoned rotation
    assert (done := rotate(guarded)).returncode == 0, done.stderr
    assert secrets(guarded) == {NEW}
    third.ask("CONFIG", "SET", "cluster-secret", f"{OLD} {NEW}")  # interrupted in phase 2
    assert (done := rotate(guarded, f"\ufeff{NEW}\r\n")).returncode == 0, done.stderr
    assert secrets(guarded) == {NEW}

    for node in guarded.nodes:
        assert file_of(node).read_text() == f"cluster-secret {NEW}\n"
        records = node.log() + Path(f"{node.data}.audit").read_text() + str(node.ask("SLOWLOG", "GET", -1))
        assert OLD not in records and NEW not in records
    guarded.nodes[-1].restart()
    assert_serves(guarded)


def test_links_that_need_no_secret_are_reported_as_unchecked(guarded):
    assert (done := rotate(guarded)).returncode == 0 and "not checked" not in done.stdout
    for node in guarded.nodes:
        node.ask("CONFIG", "SET", "cluster-auth", "no")
    assert (done := rotate(guarded, OTHER)).returncode == 0, done.stderr
    assert f"the links were not checked, because some nodes ({len(guarded.nodes)}) have" in done.stdout
    assert secrets(guarded) == {OTHER}


@pytest.mark.one_topology(1, "only quorumctl is concerned")
def test_ctrl_c_asks_for_another_run(guarded):
    (file := guarded.directory / "secret").write_text(NEW)
    reader, writer = os.pipe()  # a full pipe stops the command when it reports phase 1
    os.write(writer, bytes(fcntl.fcntl(writer, fcntl.F_GETPIPE_SZ)))
    with subprocess.Popen([guarded.build / "quorumctl", "rotate", "secret", file, "-p", str(guarded.nodes[0].port)],
                          stdout=writer, stderr=subprocess.PIPE, text=True,
                          env=environment()) as process, open(reader, "rb") as output:
        os.close(writer)
        eventually("phase 1 has run", lambda: secrets(guarded) == {f"{OLD} {NEW}"})
        process.send_signal(signal.SIGINT)
        output.read()
        assert "it was interrupted, so run the command again" in process.communicate()[1]
    assert process.returncode == 1


@pytest.mark.one_topology(3, "the nodes are in different shards")
def test_nodes_that_cannot_save_the_secret_are_named(guarded):
    by_flag, without_file, by_variable = *guarded.shards[0][:2], guarded.nodes[-1]
    by_flag.restart(f"--cluster-secret={OLD}")
    by_variable.environment["QUORUM_CLUSTER_SECRET"] = OLD
    by_variable.restart()
    file_of(without_file).unlink()
    file_of(without_file).mkdir()
    done = rotate(guarded)
    assert done.returncode == 4 and done.stderr.count("may lose") == 3, done.stderr
    for node, cause in ((by_flag, "its command line"), (without_file, "ERR Rewriting"),
                        (by_variable, "its environment")):
        assert f"{node.name} of shard {node.shard} may lose the secret in a restart: {cause}" in done.stderr
    assert secrets(guarded) == {NEW}
    assert_serves(guarded)

    by_flag.stop()
    by_flag.start(f"--cluster-secret={OLD}")
    eventually("the node is locked out", lambda: secrets(guarded) == {OLD, NEW})
    eventually("doctor names the cause", lambda: "has another cluster-secret" in
               guarded.control("doctor", "-p", guarded.nodes[-1].port).stdout)
    assert rotate(guarded).returncode == 4
    assert secrets(guarded) == {NEW}
    assert_serves(guarded)
