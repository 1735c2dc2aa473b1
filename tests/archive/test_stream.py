"""test_stream.py -- the node's side of a continuous archive: QUORUM BACKUP LOG and FILES, the
retention of the log, and what monitoring shows. The test itself plays the archiver."""

import ctypes
import json
import os
import shlex
import sqlite3
import subprocess
import time
from contextlib import closing
from pathlib import Path

import pytest

from lib.cluster import Cluster, Error, eventually, fields, quorumctl, wait_until

MB = 1 << 20
# Log files of 256 KB, and little of the log in memory.
SMALL = ["--wal-max-bytes=64kb", "--snapshot-log-bytes=256kb", "--log-memory-bytes=64kb"]
CLUSTER = {"options": SMALL}
ONE_NODE = pytest.mark.one_topology(1, "a node's files do not depend on other shards")

XXHASH = ctypes.CDLL("libxxhash.so.0")
XXHASH.XXH3_64bits.restype = ctypes.c_uint64


def xxh3(data):
    return f"{XXHASH.XXH3_64bits(data, ctypes.c_size_t(len(data))):016x}"


def as_map(reply):
    return {name.decode(): value for name, value in zip(reply[::2], reply[1::2])}


def varint(data, at):
    value = shift = 0
    while True:
        value, shift, at = value | (data[at] & 127) << shift, shift + 7, at + 1
        if data[at - 1] < 128:
            return value, at


def split(run):
    """Returns (index, term, payload) for each entry of a run (src/wire/entry_run.h)."""
    entries, at = [], 0
    while at < len(run):
        index, at = varint(run, at)
        term, at = varint(run, at)
        size, at = varint(run, at + 1)
        entries.append((index, term, run[at:at + size]))
        at += size
    assert at == len(run)
    return entries


def ask_log(client, *arguments):
    reply = as_map(client.ask("QUORUM", "BACKUP", "LOG", *arguments))
    assert len(reply["entries"]) <= MB and reply["hash"].decode() == xxh3(reply["entries"])
    return reply


def read_log(node, index):
    """Returns all committed entries from index on."""
    entries = []
    with node.client() as client:
        while (reply := ask_log(client, index))["entries"]:
            run = bytearray(reply["entries"])
            while reply["more"]:
                run += (reply := ask_log(client, index, len(run)))["entries"]
            for entry in split(bytes(run)):
                assert entry[0] == index <= reply["commit"]
                entries.append(entry)
                index += 1
    assert index > reply["commit"]
    return entries


def commit_index(node):
    with node.client() as client:
        return ask_log(client, 1 << 60)["commit"]


def write(node, count, size=20000):
    """Writes values that identify themselves, one entry each, and returns them."""
    key, values = node.cluster.key_in(node.shard), [os.urandom(size) for _ in range(count)]
    with node.client() as client:
        for value in values:
            client.ask("SET", key, value)
    return values


def assert_has(entries, values):
    payloads = (payload for _, _, payload in entries)
    assert all(any(value in payload for payload in payloads) for value in values)


def report(node, index, point=0):
    """Reports as an archiver does. The leader logs a report only every two seconds."""
    return node.ask("QUORUM", "BACKUP", "ARCHIVED", 7, 1, index, point, int(time.time() * 1000))


def register(cluster, shard=0):
    """Registers an archive that needs the log from now on, and returns that index."""
    leader = cluster.leader(shard)
    index = commit_index(leader)
    eventually("the archive is known", lambda: report(leader, index) and all(
        node.info("persistence")["archives"] == "1" for node in cluster.shards[leader.shard]))
    return index + 1


def kept_files(node):
    return sorted(path.name for path in node.data.glob("kept-log/*"))


def log_files(node):
    return list(node.data.glob("raft.db.*[0-9]"))


def wait_for_kept(node):
    node.ask("SAVE")
    wait_until("old files have left the log", lambda: len(log_files(node)) <= 4)
    assert kept_files(node)


def read_files(client, described):
    """Reads and checks what FILES has described, and returns the files."""
    data = b""
    while piece := client.ask("QUORUM", "BACKUP", "READ", len(data), MB):
        data += piece
    assert (len(data), xxh3(data)) == (described["bytes"], described["hash"].decode())
    files = []
    for file in map(fields, described["files"]):
        files.append(data[:file["bytes"]])
        assert files[-1].startswith(b"SQLite format 3") and xxh3(files[-1]) == file["hash"]
        data = data[file["bytes"]:]
    assert not data
    return files


def ask_files(client):
    return as_map(client.ask("QUORUM", "BACKUP", "FILES"))


def metric(node, name):
    lines = node.open("/metrics").read().decode().splitlines()
    return next(float(line.split()[1]) for line in lines if line.startswith(name + " "))


def test_careless_arguments(cluster):
    node = cluster.running(2)
    with node.client() as client:
        for words in ("LOG", "LOG 0", "LOG -1", "LOG x", "LOG 1.5", "LOG 1 -1", "LOG 1 x",
                      "LOG 1 0 0", f"LOG {1 << 64}", f"LOG {commit_index(node)} 99999999",
                      "FILES 1", "READ 0 10", "ARCHIVED 1 1 1 1", "ARCHIVED 0 1 1 1 1",
                      "ARCHIVED 1 1 x 1 1", "ARCHIVED 1 1 1 1 -1", "MARK 1", "FORGET all",
                      "RELEASE 1", "RELEASE 1 x"):
            assert client.text("QUORUM", "BACKUP", *words.split()).startswith("ERR "), words
        for index in (commit_index(node) + 1000, (1 << 64) - 1):
            reply = ask_log(client, index)
            assert (reply["entries"], reply["more"]) == (b"", 0)
        assert reply["group"].decode() == node.info("raft")["raft_cluster_id"]
        ask_files(client)
        assert client("QUORUM", "BACKUP", "READ", (1 << 63) - 1, MB) == b""
        assert client.text("QUORUM", "BACKUP", "READ", 0, MB + 1).startswith("ERR ")
        assert client("quorum", "backup", "end") == b"OK"
        assert client.text("QUORUM", "BACKUP", "READ", 0, 1).startswith("ERR ")


def test_transactions_scripts_and_users(cluster):
    node = cluster.running(1)
    steps = (["LOG", 1], ["FILES"], ["ARCHIVED", 1, 1, 1, 0, 0], ["MARK"], ["FORGET"])
    node.ask("ACL", "SETUSER", "app", "on", ">secret", "~*", "+@all", "-@admin")
    node.ask("ACL", "SETUSER", "archiver", "on", ">secret", "+quorum|backup")
    with node.client() as client:
        for step in steps:
            client.ask("MULTI")
            client.ask("SET", cluster.key_in(1), 1)
            queued = client("QUORUM", "BACKUP", *step)
            replies = client("EXEC")
            assert isinstance(queued, Error) or isinstance(replies[1], Error), step
            script = "return redis.call('QUORUM', 'BACKUP', unpack(ARGV))"
            assert "not allowed from script" in client.text("EVAL", script, 0, *step)
        eventually("the user exists", lambda: client.ask("AUTH", "app", "secret"))
        assert all(client.text("QUORUM", "BACKUP", *step).startswith("NOPERM") for step in steps)
        eventually("the user exists", lambda: client.ask("AUTH", "archiver", "secret"))
        read_files(client, ask_files(client))
    assert node.info("persistence")["archives"] == "0"


def test_a_pipeline_is_answered_in_order(cluster):
    node = cluster.running(1)
    index = commit_index(node) + 1
    write(node, 5)
    with node.client() as client:
        replies = client.pipeline([("SET", cluster.key_in(1), 1), ("QUORUM", "BACKUP", "LOG", index),
                                   ("QUORUM", "BACKUP", "FILES"),
                                   ("QUORUM", "BACKUP", "READ", 0, 6), ("PING",)])
    assert split(as_map(replies[1])["entries"])[0][0] == index
    assert replies[3:] == [b"SQLite", b"PONG"]


def test_files_outlast_merges_and_leave_the_backup_free(cluster, tmp_path):
    node = cluster.running(2)
    tag = cluster.key_in(2)
    with node.client() as slow, node.client() as other:
        other.pipeline(("SET", f"{{{tag}}}{i}", os.urandom(1000)) for i in range(2000))
        before = ask_files(slow)
        assert before["group"].decode() == node.info("raft")["raft_cluster_id"]

        def is_increment():
            base = read_files(other, ask_files(other))[0]
            other.ask("SET", tag, os.urandom(8))
            index = commit_index(node)
            after = ask_files(other)
            assert after["index"] >= index
            files = read_files(other, after)
            return len(files) > 1 and files[0] == base
        wait_until("a snapshot adds a file to an unchanged base", is_increment)

        assert node.info("persistence")["backup_last_time"] == "0"
        backup = cluster.control("backup", tmp_path / "backup")  # merges the files
        assert backup.returncode == 0, backup.stderr
        assert abs(metric(node, "quorum_backup_last_time_seconds") - time.time()) < 600
        read_files(slow, before)
    wait_until("the links are removed", lambda: not list(node.data.glob("archive.*")))


@ONE_NODE
def test_files_have_a_limit_and_no_link_survives_a_crash(new_cluster):
    node = new_cluster().running()
    node.ask("SET", "key", "precious" * 100)
    clients = [node.client() for _ in range(5)]
    for client in clients[:4]:
        ask_files(client)
    assert clients[4].text("QUORUM", "BACKUP", "FILES").startswith("TRYAGAIN")
    clients[0].ask("QUORUM", "BACKUP", "BEGIN")  # gives up its files
    eventually("there is room", lambda: ask_files(clients[4]))
    node.kill()
    node.restart()
    assert not list(node.data.glob("archive.*"))

    damaged = next(path for path in node.data.glob("state.db*") if b"precious" in path.read_bytes())
    with damaged.open("r+b") as file:
        file.seek(damaged.read_bytes().index(b"precious"))
        file.write(b"spurious")
    assert node.text("QUORUM", "BACKUP", "FILES").startswith("ERR this node cannot read")
    wait_until("the node repairs the file", lambda: not node.text("QUORUM", "BACKUP", "FILES").startswith("ERR"))
    assert node.text("PING") == "PONG"


def test_the_log_is_kept_until_it_is_archived(new_cluster):
    cluster = new_cluster(options=SMALL)
    node = cluster.running(1)
    write(node, 60)
    node.ask("SAVE")
    assert eventually("unneeded log is gone", lambda: node.text(
        "QUORUM", "BACKUP", "LOG", 2).startswith("NOLOG")) and not kept_files(node)
    first = register(cluster, 1)
    values = write(node, 150)
    assert_has(entries := read_log(node, first), values)  # files that wait in the log
    node.kill()
    node.restart()
    wait_for_kept(node)
    node.restart()
    assert read_log(node, first)[:len(entries)] == entries
    assert metric(node, "quorum_log_kept_bytes") > MB

    middle, count = entries[len(entries) // 2][0], len(kept_files(node))
    eventually("archived files go", lambda: report(node, middle) and len(kept_files(node)) < count)
    assert_has(read_log(node, middle + 1), values[-60:])
    node.ask("QUORUM", "BACKUP", "FORGET")
    wait_until("all files go", lambda: not kept_files(node))
    wait_until("INFO shows it", lambda: node.info("persistence")["kept_log_bytes"] == "0")
    assert "gap" not in node.log()


@ONE_NODE
def test_a_damaged_kept_file_is_reported(new_cluster):
    cluster = new_cluster(options=SMALL)
    node, first = cluster.running(), register(cluster)
    write(node, 100)
    wait_for_kept(node)
    entries = read_log(node, first)
    node.stop()
    with closing(sqlite3.connect(node.data / "kept-log/raft.db.2")) as file, file:
        index = file.execute("SELECT min(idx) + 2 FROM log").fetchone()[0]
        file.execute("UPDATE log SET payload = x'00' WHERE idx = ?", [index])
    node.restart()
    assert node.text("QUORUM", "BACKUP", "LOG", index).startswith("NOLOG")
    assert "kept-log/raft.db.2 is damaged" in node.log()
    assert read_log(node, index + 1)[:20] == entries[index + 1 - first:][:20]


@ONE_NODE
def test_writes_win_on_a_small_disk(new_cluster):
    if subprocess.run(["unshare", "-rm", "true"], check=False).returncode != 0:
        pytest.skip("a small disk cannot be mounted; run as root, and give a container --privileged")
    cluster = new_cluster(options=[*SMALL, "--disk-reserve=0", "--disk-free-min=1mb"])
    node = cluster.running()
    node.stop()
    mount = f'mount -t tmpfs -o size=12m,mode=700 disk {shlex.quote(str(node.data))} && exec "$@"'
    node.wrapper = ["unshare", "-rm", "sh", "-c", mount, "sh"]
    node.restart()
    first = register(cluster)
    for _ in range(40):  # Without pauses, the log that waits for a slow snapshot could fill the disk.
        index = commit_index(node)
        values = write(node, 10, 100000)
        wait_until("a snapshot is saved", lambda least=index: int(node.info()["snapshot_index"]) > least)
    node.wait_for_log("the archive will have a gap")
    assert node.text("QUORUM", "BACKUP", "LOG", first).startswith("NOLOG")
    assert_has(read_log(node, commit_index(node) - 5), values[-1:])
    assert Path(f"/proc/{node.pid}/root{node.data}/kept-log").is_dir()
    assert node.log().count("will have a gap") == 1


@ONE_NODE
def test_a_node_that_installs_a_snapshot_serves_no_stale_entry(new_cluster):
    cluster = new_cluster(3, SMALL)
    first, old = register(cluster), cluster.leader()
    others = [node for node in cluster.nodes if node is not old]
    values = write(old, 20)
    for node in others:
        node.kill()
    last_index = int(old.info("raft")["raft_last_index"])
    with old.client() as client:  # these fill files, and are never committed
        for _ in range(30):
            client.send("SET", "stale", b"stale" * 8000)
        wait_until("the leader has appended some",
                   lambda: int(old.info("raft")["raft_last_index"]) > last_index)
        assert not any(b"stale" in entry[2] for entry in read_log(old, first))
        old.kill()
    for node in others:
        node.start()
    leader = cluster.leader()
    values += write(leader, 150)
    leader.ask("SAVE")
    old.restart()
    wait_until("it has a snapshot", lambda: old.info("persistence")["snapshots_installed"] != "0")
    later = write(leader, 1)
    truth = read_log(leader, first)
    assert_has(truth, values + later)
    wait_until("it has caught up", lambda: commit_index(old) >= truth[-1][0])
    missing = 0
    with old.client() as client:
        for entry in truth:
            if isinstance(reply := client("QUORUM", "BACKUP", "LOG", entry[0]), Error):
                assert reply.startswith("NOLOG")
                missing += 1
            else:
                served = [it for it in split(as_map(reply)["entries"]) if it[0] <= truth[-1][0]]
                assert served and served == truth[entry[0] - first:][:len(served)]
        assert read_files(client, ask_files(client))
    assert 0 < missing < len(truth)
    assert all(read_log(node, first)[:len(truth)] == truth for node in others)


@ONE_NODE
def test_a_log_in_one_file_is_served_but_takes_no_archive(build):
    with Cluster(build, options=[*SMALL, "--max-feature-level=2"]) as cluster:
        node = cluster.running()
        values = write(node, 60)
        node.ask("SAVE")
        assert not log_files(node)
        assert_has(read_log(node, 1), values)
        wait_until("it names the cause", lambda: "feature level 5" in node.text(
            "QUORUM", "BACKUP", "ARCHIVED", 1, 1, 1, 0, 0))


@ONE_NODE
def test_a_large_entry_comes_in_pieces(new_cluster):
    cluster = new_cluster(options=["--client-output-buffer-limit=normal 3mb 0 0"])
    node, first = cluster.running(), register(cluster)
    values = [value for size in (10, MB - 40, MB + 1, 20 * MB) for value in write(node, 1, size)]
    assert_has(entries := read_log(node, first), values)
    write(node, 3, 3 * MB)  # the large entries leave the memory, and their file is full
    assert read_log(node, first)[:len(entries)] == entries
    index = next(index for index, _, payload in entries if len(payload) > 20 * MB)
    with node.client() as client:
        start = ask_log(client, index)
        assert start["more"] > 19 * MB
        assert ask_log(client, index, 2)["entries"][:-2] == start["entries"][2:]
        assert ask_log(client, index, MB + start["more"] - 1)["entries"] == entries[
            index - first][2][-1:]


def test_an_archive_that_lags_is_reported(new_cluster, build, tmp_path):
    cluster = new_cluster()
    node, offset = cluster.running(2), tmp_path / "offset"
    node.environment = {"LD_PRELOAD": f"{build}/wall_clock_preload.so",
                        "WALL_CLOCK_FILE": str(offset)}
    node.restart()
    assert "archive" not in cluster.control("status").stdout
    register(cluster, 2)
    findings = quorumctl(build, "doctor", "-p", node.port).stdout
    assert "you have backups" not in findings and "less than a minute behind" in findings
    write(node, 1)
    wait_until("the lag grows", lambda: metric(node, "quorum_archive_lag_seconds") > 0)
    assert metric(node, "quorum_archives") == 1
    offset.write_text("600")
    for command in ("status", "doctor"):
        eventually(f"{command} reports it", lambda command=command:
                   "quorumctl backup --forget" in cluster.control(command).stdout)
    node.ask("QUORUM", "BACKUP", "ARCHIVED", 99, 99, 0, 0, 0)
    wait_until("status counts the archives", lambda: "one of 2 continuous" in cluster.control("status").stdout)
    status = cluster.control("status", "--json")
    view = json.loads(status.stdout)
    assert status.returncode == 0 and view.get("shards", [view])[-1]["archive_lag_ms"] > 600000
    node.ask("QUORUM", "BACKUP", "FORGET")
    eventually("the warning ends", lambda: "archive" not in cluster.control("status").stdout)
    node.stop()
    assert "shard step MARK 1\n" in cluster.control("log", node.data).stdout
