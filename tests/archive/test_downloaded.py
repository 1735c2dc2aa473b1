"""test_downloaded.py -- uploaded backups that another tool has fetched from the bucket."""

import os
import shutil
import subprocess

import pytest

from archives import data_of, new_key, write
from lib.cluster import environment, quorumctl, released_build


def download(archive, cluster, uploader):
    """Uploads a backup, and makes a file with the object's name the archive's location."""
    done = quorumctl(uploader, "backup", "--to", archive.location, "-p", cluster.running().port,
                     *archive.options, **archive.variables)
    assert done.returncode == 0, done.stderr
    [name] = archive.names("/backups/")
    archive.location = archive.directory / "downloads" / os.path.basename(name)
    archive.location.parent.mkdir()
    archive.location.write_bytes(archive.read(name))
    return archive.location


@pytest.mark.parametrize("is_encrypted", [False, True], ids=["plain", "encrypted"])
@pytest.mark.parametrize("release", ["", "680aa60e", pytest.param("b946359b", marks=pytest.mark.long)])
def test_a_download_is_a_backup(build, new_cluster, in_s3, release, is_encrypted):
    archive, is_0_4 = in_s3, release == "b946359b"
    uploader = (released_build(release) or pytest.skip("the history lacks that release")) if release else build
    cluster = new_cluster(options=[f"--max-feature-level={5 if is_0_4 else 6}"] if release else [])
    archive.options = new_key(archive.directory / "key") if is_encrypted else []
    value = write(cluster)
    cluster.running().ask("SET", "several chunks", os.urandom(200000))
    file = download(archive, cluster, uploader)
    assert archive.data() == data_of(cluster.running())
    archive.location = file = file.rename(file.with_name("2 days ago.db"))
    if is_0_4:
        assert ("needs the name" if is_encrypted else "is sound") in archive.verify(status=int(is_encrypted))
        return

    stored, touched = file.read_bytes(), file.parent.stat().st_mtime_ns
    assert f"{file} is sound" in archive.verify()
    assert archive.export().count(value) == 3
    archive.run("restore", file, archive.directory / "half", "--id", "a", "--shard", "1/2")
    subprocess.run([build / "quorumctl", "verify", "-", *archive.options], input=stored, env=environment(), check=True)
    assert "use quorumctl restore" in cluster.control("import", file).stderr
    assert (file.read_bytes(), file.parent.stat().st_mtime_ns) == (stored, touched)  # so both may be read-only
    if is_encrypted:
        assert "give its key" in quorumctl(build, "verify", file).stderr
        assert "another key" in quorumctl(build, "verify", file, *new_key(archive.directory / "other")).stderr

    wrong_tag = [stored[:-1] + bytes([stored[-1] ^ 1])] * is_encrypted
    for damaged in (*(stored[:size] for size in (3, 6, 76, len(stored) // 2, -1)), stored + b"x", *wrong_tag):
        file.write_bytes(damaged)
        assert f"{file} is truncated or damaged; download it again" in archive.refusal(status=1)
    file.write_bytes(archive.read("quorum-archive"))
    assert "not a backup" in archive.verify(status=4)
    assert not list(archive.directory.glob("quorumctl-*"))


@pytest.mark.one_topology(1, "--log takes only an unsharded node")
def test_a_download_serves_in_a_series_and_with_a_log(build, new_cluster, in_s3):
    archive, cluster, series = in_s3, new_cluster(), in_s3.directory / "series"
    assert cluster.control("backup", "--to", series).returncode == 0
    saved = write(cluster)
    file = download(archive, cluster, build)
    later, node = write(cluster), cluster.running()
    index = node.info("raft")["raft_commit_index"]
    write(cluster)
    node.stop()
    shutil.copy(file, series / f"quorum-2999-01-01T00-00-00Z-{int(file.name.split('-')[1])}.db")
    for archive.location in (file, series):
        assert archive.export().count(saved) == 3
        assert archive.export("--log", node.data, "--until", index).count(later) == 3
    assert "2 of 2 backups" in archive.verify()
