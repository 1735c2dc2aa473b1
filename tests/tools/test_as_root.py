"""test_as_root.py -- root runs the offline commands on another user's data directory, as with sudo."""

import os
import subprocess
from pathlib import Path

import pytest

from lib.cluster import PATIENT, quorumctl

NOBODY = 65534
pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="only root can act as another user")


def owners(path: Path) -> set[tuple[int, int]]:
    return {(file.stat().st_uid, file.stat().st_gid) for file in (path, *path.rglob("*"))}


@pytest.mark.one_topology(1, "a data directory holds one shard")
def test_the_files_stay_with_the_user_of_the_node(build, new_cluster, tmp_path):
    cluster = new_cluster(1, PATIENT)
    node, backup, restored = cluster.running(), tmp_path / "backup", tmp_path / "restored"
    assert cluster.control("backup", backup).returncode == 0
    node.ask("SET", "order", "is-paid")
    log = "--log", node.data, "--until", node.info()["raft_commit_index"]
    restored.mkdir()
    (restored / "lost+found").mkdir()
    subprocess.run(["chown", "-R", f"{NOBODY}:{NOBODY}", node.data, restored], check=True)
    assert quorumctl(build, "recover", node.data, "--yes", "--force").returncode == 3
    node.stop()
    subprocess.run(["chown", "-R", f"{NOBODY}:{NOBODY}", node.data], check=True)

    for words in (["verify", node.data], ["log", node.data], ["log", node.data, "--key", "order"],
                  ["export", tmp_path / "keys.rdb", "--from", backup, *log],
                  ["restore", backup, restored, "--id", "a", *log],
                  ["restore", backup, tmp_path / "own", "--id", "a", *log],
                  ["recover", node.data, "--yes", "--force"]):
        (node.data / "lock").unlink()
        done = quorumctl(build, *words)
        assert done.returncode == 0, (words, done.stderr)
        assert owners(node.data) == owners(restored) == {(NOBODY, NOBODY)}, words
    assert b"is-paid" in (tmp_path / "keys.rdb").read_bytes()
    assert owners(tmp_path / "keys.rdb") == owners(tmp_path / "own") == {(0, 0)}
