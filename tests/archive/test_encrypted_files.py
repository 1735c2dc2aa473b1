"""test_encrypted_files.py -- backup files and series with --encryption-key."""

import os
import re
import shutil
import subprocess

import pytest

from archives import data_of, new_key, write
from lib.cluster import environment, quorumctl


@pytest.fixture
def saved(in_directory):
    """Its location is an empty destination, and its commands get a key."""
    in_directory.options = new_key(in_directory.directory / "key")
    in_directory.location = in_directory.directory / "destination"
    in_directory.location.mkdir()
    yield in_directory
    assert not list(in_directory.directory.glob("quorumctl-*"))


def flip(data, at):
    return data[:at] + bytes([data[at] ^ 1]) + data[at + 1:]


def test_a_file_needs_its_key_and_every_byte(build, cluster, saved):
    value, port, first = write(cluster), ("-p", cluster.running().port), saved.location / "first"
    cluster.client().ask("SET", "several chunks", os.urandom(200000))
    assert "cannot read the key file" in cluster.control("backup", first, "--encryption-key", first).stderr
    saved.run("backup", first, *port)
    assert list(first.parent.iterdir()) == [first] and first.stat().st_mode & 0o077 == 0
    saved.location = file = first.rename(first.with_name("renamed"))
    stored = file.read_bytes()
    assert value not in stored and f"{file} is sound" in saved.verify()
    assert saved.data() == data_of(cluster.running())
    assert "give its key" in quorumctl(build, "verify", file).stderr
    assert "another key" in quorumctl(build, "verify", file, *new_key(saved.directory / "other")).stderr
    for damaged in (*(stored[:size] for size in (0, 76, 76 + 65552, -1)), stored + b"x",
                    *(flip(stored, at) for at in (0, 30, 80, 95, 100000))):
        file.write_bytes(damaged)
        assert f"{file} is truncated or damaged" in saved.refusal(status=1)


@pytest.mark.long
def test_pipes_and_partial_backups_are_encrypted(build, cluster, shards, saved):
    value, port = write(cluster), ("-p", cluster.running().port)
    saved.location = file = saved.location / "file"
    for count, excluded in [(3, ())] + [(2, ("--exclude", "2"))] * (shards > 1):
        saved.run("backup", file, "--force", *excluded, *port)
        assert value not in file.read_bytes() and saved.export().count(value) == count
        file.write_bytes(subprocess.check_output(
            [build / "quorumctl", "backup", "-", *map(str, port), *excluded, *saved.options], env=environment()))
        assert value not in file.read_bytes() and saved.export().count(value) == count


@pytest.mark.long
def test_a_series_is_pruned_and_searched(build, cluster, new_cluster, saved):
    series, values = saved.location, []
    add = ("backup", "--to", series, "--keep", 2, "-p", cluster.running().port)
    for _ in range(3):
        values.append(write(cluster))
        saved.run(*add)
    older, newer = sorted(series.glob("*.db"))
    assert values[2] not in newer.read_bytes() and saved.export().count(values[2]) == 3
    listing = saved.verify()
    assert "2 of 2 backups" in listing
    oldest = re.search(r"oldest is --until (\S+)", saved.verify("--until", "@1", status=1))[1]
    assert saved.export("--until", oldest).count(values[1]) == 3

    for key, error in (([], "give its key"), (new_key(saved.directory / "other"), "another key")):
        for words in (add, ("verify", series), ("export", saved.directory / "rdb", "--from", series)):
            done = quorumctl(build, *words, *key)
            assert done.returncode == 4 and error in done.stderr, done
    plain = saved.directory / "plain"
    assert cluster.control("backup", "--to", plain).returncode == 0
    assert "is not encrypted" in saved.run("backup", "--to", plain, *add[-2:], status=4)

    assert "another cluster" in saved.run(*add[:-1], new_cluster().running().port)
    original = ("--cluster", re.search(r"of cluster (\w+)", listing)[1])
    assert older.exists() and saved.export(*original).count(values[2]) == 3
    newer.write_bytes(flip(newer.read_bytes(), 200))
    assert "2 of 3 backups" in saved.verify(status=1)
    assert "is truncated or damaged" in saved.refusal(*original, status=1)
    shutil.copy(next(plain.glob("*.db")), newer)
    assert "takes no --encryption-key" in saved.refusal(*original, status=2)


@pytest.mark.long
def test_an_interrupted_backup_leaves_no_plaintext(build, cluster, saved):
    """The limit on the size of files is reached while fetching, and then while encrypting."""
    value, file, port = write(cluster), saved.location / "file", ("-p", str(cluster.running().port))
    size = int(re.search(r"(\d+) bytes", saved.run("backup", file, *port))[1])
    stored, temporary = file.read_bytes(), saved.directory / "temporary"
    temporary.mkdir()
    for limit in (size // 2, size + 100):
        for words in ((file, "--force"), ("--to", saved.location)):
            done = subprocess.run(["prlimit", f"--fsize={limit}", "--core=0", build / "quorumctl", "backup",
                                   *words, *port, *saved.options], env=environment(TMPDIR=str(temporary)), check=False)
            assert done.returncode != 0 and file.read_bytes() == stored
            for left in set(saved.location.iterdir()) - {saved.location / "lock"}:
                assert left.read_bytes().startswith(b"Quorum encrypted") and value not in left.read_bytes()


@pytest.mark.one_topology(1, "--log takes only an unsharded node")
def test_a_log_is_replayed_on_a_series(new_cluster, saved):
    cluster = new_cluster()
    node = cluster.running()
    saved.run("backup", "--to", saved.location, "-p", node.port)
    value, index = write(cluster), node.info("raft")["raft_commit_index"]
    write(cluster)
    saved.run("backup", "--to", saved.location, "-p", node.port)
    node.stop()
    for saved.location in (saved.location, min(saved.location.glob("*.db"))):
        assert saved.export("--log", node.data, "--until", index).count(value) == 3
