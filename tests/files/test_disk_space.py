"""A disk of the recommended size never fills, and a full one recovers when keys are deleted."""

import itertools
import os
import random
import re
import signal
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from lib.cluster import PATIENT, Cluster, Error, eventually, quorumctl, released_build, wait_until
from lib.disks import Disk

MB = 1 << 20
# With these, 50 MB take the place of the manual's 400 MB.
SMALL = ["--snapshot-log-bytes=8mb", "--wal-max-bytes=512kb", "--disk-reserve=8mb", "--disk-free-min=8mb"]
COLD = ["--maxmemory=64mb", "--maxdata=10gb"]
TIGHT = [*SMALL, "--disk-reserve=0", "--maxmemory=12mb", "--maxdata=10gb"]
SHORT_LOG = [*SMALL, "--disk-reserve=0", "--snapshot-log-bytes=1mb"]


def long(*values):
    return pytest.param(*values, marks=pytest.mark.long)


class Strings:
    def __init__(self, size):
        self.size = size + 40  # on disk
        self.noise = os.urandom(size)

    def value(self, key, lap):
        return (b"%d %d " % (key, lap) + self.noise)[:len(self.noise)]

    def write(self, key, lap):
        return "SET", key, self.value(key, lap)

    def read(self, key):
        return "GET", key


class Hashes(Strings):
    def __init__(self, fields):
        super().__init__(200)
        self.size, self.fields = fields * 210, fields

    def write(self, key, lap):
        value = self.value(key, lap)
        return "HSET", key, *(word for field in range(self.fields) for word in (field, value))

    def read(self, key):
        return "HGET", key, self.fields - 1


KINDS = {"small": Strings(150), "medium": Strings(8000), "large": Strings(3 * MB),
         "hashes": Hashes(20), "large-hashes": Hashes(3000)}


def batches(kind, keys):
    keys = iter(keys)
    while batch := list(itertools.islice(keys, MB // kind.size + 1)):
        yield batch


def errors_of(client, commands):
    return [reply for reply in client.pipeline(commands) if isinstance(reply, Error)]


def assert_values(node, kind, keys, lap):
    with node.client() as client:
        for batch in batches(kind, keys):
            assert client.pipeline(map(kind.read, batch)) == [kind.value(key, lap) for key in batch]


def back_up(cluster, path):
    done = cluster.control("backup", path, "--force")
    assert done.returncode == 0, done.stderr
    return done.stderr


def assert_restores(cluster, path, kind, keys):
    with Cluster(cluster.build) as target:
        done = quorumctl(cluster.build, "export", path.with_suffix(".rdb"), "--from", path, "--force")
        assert done.returncode == 0, done.stderr
        done = target.control("import", path.with_suffix(".rdb"))
        assert done.returncode == 0, done.stderr
        assert_values(target.running(), kind, keys, 0)


def is_low(node):
    return node.info("persistence")["disk_is_low"] == "1"


def fill(cluster, kind):
    """Writes new keys until all disks of a shard stay full, and returns the keys."""
    written, new = [], batches(kind, itertools.count())

    def write_until_refused():
        with cluster.leader().client() as client:
            for batch in new:
                replies = client.pipeline(kind.write(key, 0) for key in batch)
                written.extend(key for key, reply in zip(batch, replies) if not isinstance(reply, Error))
                if errors := [reply for reply in replies if isinstance(reply, Error)]:
                    assert errors[0].startswith("DISKFULL"), errors[0]
                    break
        for node in cluster.nodes:
            eventually("a snapshot fits", lambda it=node: it.ask("SAVE"))
        # With maxdata, a full majority already stops the writes, so the other disks may never fill.
        has_maxdata = cluster.leader().ask("CONFIG", "GET", "maxdata")[1] != b"0"
        return any(sum(map(is_low, shard)) > (len(shard) // 2 if has_maxdata else len(shard) - 1)
                   for shard in cluster.shards)
    wait_until("the disks are full", write_until_refused, seconds=200)
    return written


def await_writes(cluster):
    wait_until("no disk is low", lambda: not any(map(is_low, cluster.nodes)), seconds=120)
    for shard in range(len(cluster.shards)):
        eventually("writes resume", lambda at=shard: cluster.running().ask("SET", cluster.key_in(at), 1))


@pytest.mark.one_topology(1, "the cases name their topology")
@pytest.mark.parametrize(("sizes", "name", "megabytes", "laps", "options"), [
    ([1], "medium", 30, 9, SMALL),
    long([1], "medium", 100, 50, []),
    long([1], "medium", 100, 50, COLD),
    long([1], "medium", 600, 10, COLD),
    long([1], "small", 30, 10, SMALL),
    long([1], "large", 100, 15, SMALL),
    long([1], "hashes", 40, 10, SMALL + COLD),
    long([1], "large-hashes", 40, 10, SMALL),
    long([3], "medium", 50, 15, SMALL),
    long([1, 1, 1], "medium", 40, 12, SMALL + COLD),
])
def test_overwrites_never_fill_a_disk_of_the_recommended_size(build, tmp_path, sizes, name, megabytes, laps, options):
    kind = KINDS[name]
    cluster = Cluster(build, len(sizes), sizes, options)
    for node in cluster.nodes:
        Disk(node, 5 * megabytes + (50 if SMALL[0] in options else 400))
    keys = list(range(len(sizes) * megabytes * MB // kind.size))
    with cluster, cluster.client() as client, ThreadPoolExecutor(1) as pool:
        backups = []
        for lap in range(laps):
            random.Random(lap).shuffle(keys)
            for batch in batches(kind, keys):
                assert not errors_of(client, (kind.write(key, lap) for key in batch))
            if lap % 8 == 1:  # Each backup merges, so frequent ones would hide a lack of merges.
                backups.append(pool.submit(back_up, cluster, tmp_path / "backup.db"))
        for backup in backups:
            backup.result()
        assert not any("disk space is low" in node.log() for node in cluster.nodes)
        cluster.running().restart()
        assert_values(cluster.running(), kind, keys, laps - 1)


@pytest.mark.long
@pytest.mark.one_topology(1, "the cases name their topology")
@pytest.mark.parametrize(("sizes", "options"), [([3], SMALL), ([3, 1, 1], [*SMALL, *COLD, "--maxmemory=24mb"])])
def test_the_log_for_a_slow_follower_never_fills_a_disk_of_the_recommended_size(build, sizes, options):
    kind, megabytes = KINDS["medium"], 40
    cluster = Cluster(build, len(sizes), sizes, [*PATIENT, *options])
    for node in cluster.nodes:
        Disk(node, 5 * megabytes + 50)
    keys = [f"{{b}}{key}" for key in range(megabytes * MB // kind.size)]  # in the first shard
    with cluster, cluster.leader().client() as client:
        leader = cluster.leader()
        follower = next(node for node in cluster.shards[0] if node is not leader)
        follower.stop()
        for lap in range(7):
            if lap == 2:
                follower.start()
                follower.wait_for_log("fetching the snapshot")
            for number, batch in enumerate(batches(kind, keys)):
                if lap >= 2:
                    (follower.pause if number % 20 < 19 else follower.resume)()
                assert not errors_of(client, (("SET", key, kind.value(0, lap)) for key in batch))
        follower.resume()
        eventually("the follower has caught up", lambda: follower.ask("GET", keys[-1]) == kind.value(0, lap))
        assert not any("disk space is low" in node.log() for node in cluster.nodes if node is not follower)


@pytest.mark.one_topology(1, "the cases name their topology")
@pytest.mark.parametrize(("sizes", "name", "megabytes", "options"), [
    ([1], "medium", 100, SMALL + COLD),
    long([1, 1, 1], "medium", 100, SMALL),
    long([3], "medium", 120, SMALL),
    long([3], "medium", 500, COLD),
    long([1], "medium", 1500, []),
    long([1], "small", 150, SMALL),
    long([1], "large", 600, COLD),
    long([1], "hashes", 150, SMALL + COLD),
    long([1], "large-hashes", 150, SMALL),
])
def test_a_full_disk_serves_a_backup_and_recovers_after_deletions(build, tmp_path, sizes, name, megabytes, options):
    kind = KINDS[name]
    cluster = Cluster(build, len(sizes), sizes, options)
    disks = [Disk(node, megabytes) for node in cluster.nodes]
    with cluster, cluster.client() as client:
        keys = fill(cluster, kind)
        assert "no disk space to merge" in back_up(cluster, tmp_path / "backup.db")
        if megabytes <= 100:  # Restoring the larger ones would take most of the time.
            assert_restores(cluster, tmp_path / "backup.db", kind, keys)
        for batch in batches(kind, keys[::3]):  # Too few for a merge of all files to fit.
            assert not errors_of(client, (("DEL", key) for key in batch))
        await_writes(cluster)
        deleted_bytes = len(keys[::3]) * kind.size // len(sizes)
        # The last third may wait, because it is no more than half of the space that is free by then.
        wait_until("the space is back", lambda: all(disk.free_bytes() > 0.6 * deleted_bytes for disk in disks),
                   seconds=120)
        for node in cluster.nodes:
            node.kill()
            node.restart()
        assert_values(cluster.running(), kind, keys[1::3] + keys[2::3], 0)
        assert cluster.running().ask("DBSIZE") == len(keys) - len(keys[::3]) + len(sizes)


@pytest.mark.one_topology(1, "each node watches its own disk")
def test_a_node_warns_early_and_names_the_missing_space(build):
    cluster, kind = Cluster(build, options=SMALL), KINDS["medium"]
    node = cluster.nodes[0]
    disk = Disk(node, 200)
    with cluster, cluster.client() as client:
        assert not errors_of(client, (kind.write(key, 0) for key in range(2500)))
        client.ask("SAVE")
        assert node.info()["disk_shortfall_bytes"] == "0"
        disk.fill(35 * MB)
        node.wait_for_log("is running out. Add at least")
        assert int(node.info()["disk_shortfall_bytes"]) > 0 and not is_low(node)
        assert "enlarge the file system by at least" in cluster.control("doctor").stdout
        filler = disk.fill(2 * MB)
        node.wait_for_log("To resume writes, add")
        assert int(node.info()["disk_missing_bytes"]) > 0
        assert "Run quorumctl backup" in node.text("QUORUM", "BACKUP", "BEGIN")
        named = int(re.findall(r"To resume writes, add (\d+) MB", node.log())[-1])
        os.truncate(filler, filler.stat().st_size - (named + 1) * MB)
        await_writes(cluster)


@pytest.mark.one_topology(1, "each node frees its own disk")
@pytest.mark.parametrize(("size", "megabytes", "disk", "options"), [
    (1, 30, 150, SMALL), long(1, 100, 900, []), long(1, 300, 1900, COLD), long(3, 40, 250, SMALL + COLD)])
def test_a_disk_that_version_0_5_has_filled_recovers_after_the_upgrade(build, size, megabytes, disk, options):
    if (old := released_build("680aa60e")) is None:
        pytest.skip("the release is not in this clone's history")
    cluster, kind = Cluster(old, 1, size, options), KINDS["medium"]
    disks = [Disk(node, disk) for node in cluster.nodes]
    keys = range(megabytes * MB // kind.size)
    with cluster:
        with cluster.client() as client:
            # A failed merge frees its output again, so the first refusal may not last.
            assert any(errors_of(client, (kind.write(key, 0) for key in batch)) and any(map(is_low, cluster.nodes))
                       for batch in batches(kind, list(keys) * 30))
        for node, its_disk in zip(cluster.nodes, disks):
            node.kill()
            # Under a faster load, the log takes the reserve and the last byte.
            (its_disk.path / "reserve").unlink(missing_ok=True)
            its_disk.fill(0)
            node.binary = build / "quorum"
            node.start()
        for node in cluster.nodes:
            node.wait_ready()
        await_writes(cluster)
        assert_values(cluster.running(), kind, keys, 0)


@pytest.mark.long
@pytest.mark.one_topology(1, "each node frees its own disk")
def test_a_disk_that_scripts_of_version_0_5_have_filled_needs_only_the_named_space(build):
    old = released_build("680aa60e") or pytest.skip("the release is not in this clone's history")
    cluster, kind = Cluster(old, options=SMALL), KINDS["medium"]
    node, script = cluster.nodes[0], "redis.call('DEL', KEYS[1]) redis.call('SET', KEYS[1], ARGV[1])"
    disk = Disk(node, 100)
    filler = disk.fill(70 * MB)
    with cluster:
        with cluster.client() as client:
            refused = next(batch for batch in batches(kind, itertools.count())
                           if errors_of(client, (("EVAL", script, 1, key, kind.value(key, 0)) for key in batch)))
        node.kill()
        disk.take_all()
        node.binary = build / "quorum"
        node.start()
        node.wait_for_log("if the node does not start")
        node.kill()
        named = int(re.findall(r"does not start, add (\d+) MB", node.log())[-1])
        os.truncate(filler, filler.stat().st_size - named * MB)
        node.restart()
        assert_values(node, kind, range(refused[0]), 0)
        node.ask("DEL", *range(100, refused[-1]))
        await_writes(cluster)
        assert_values(node, kind, range(100), 0)


def store(node, kind, keys, lap=0):
    with node.client() as client:
        for batch in batches(kind, keys):
            assert not errors_of(client, (kind.write(key, lap) for key in batch))


@pytest.mark.one_topology(1, "each node waits for its own disk")
@pytest.mark.parametrize("is_new", [False, True], ids=["restarted", "new"])
def test_a_node_that_lacks_the_space_to_start_waits_for_it(build, is_new):
    cluster, kind, keys = Cluster(build, options=["--disk-reserve=0", "--disk-free-min=1mb"]), KINDS["medium"], range(100)
    node = cluster.nodes[0]
    disk = Disk(node, 100)
    with cluster:
        store(node, kind, keys)
        node.kill()
        if is_new:
            for file in disk.path.iterdir():
                file.unlink()
        else:
            # The unused end of the WAL would give the node enough space.
            os.link(disk.path / "raft.db-wal", disk.path / "second-name")
        disk.take_all()
        node.start()
        node.wait_for_log("waiting for free disk space")
        assert node.open("/livez").status == 200
        (disk.path / "filler").unlink()
        node.wait_ready()
        await_writes(cluster)
        if not is_new:
            assert_values(node, kind, keys, 0)


@pytest.mark.one_topology(1, "each node waits for its own disk")
def test_process_1_can_be_stopped_while_it_waits_for_space(build):
    """The kernel drops the signals for which the first process of a container has no handler."""
    cluster = Cluster(build, options=["--disk-reserve=0", "--disk-free-min=1mb"])
    node = cluster.nodes[0]
    disk = Disk(node, 100)
    with cluster:
        node.kill()
        for file in disk.path.iterdir():
            file.unlink()
        disk.take_all()
        node.wrapper = [*node.wrapper, "unshare", "--pid", "--fork", "--kill-child"]
        node.start()
        node.wait_for_log("waiting for free disk space")
        os.kill(int(Path(f"/proc/{node.pid}/task/{node.pid}/children").read_text()), signal.SIGTERM)
        eventually("the node has ended", lambda: not node.is_running())


@pytest.mark.one_topology(1, "the shards do not matter to threads")
def test_the_thread_that_delayed_writes_wait_for_has_the_priority_of_the_node(new_cluster):
    node = new_cluster(1).running()
    node.ask("SAVE")
    [thread] = [it for it in Path(f"/proc/{node.pid}/task").iterdir() if (it / "comm").read_text() == "state-db\n"]
    assert os.getpriority(os.PRIO_PROCESS, int(thread.name)) == os.getpriority(os.PRIO_PROCESS, node.pid)


@pytest.mark.long
@pytest.mark.one_topology(1, "each node frees its own disk")
def test_deletions_free_space_just_above_the_threshold_and_no_write_is_refused(build):
    cluster, kind = Cluster(build, options=[*SMALL, "--snapshot-log-bytes=64mb"]), KINDS["large-hashes"]
    node = cluster.nodes[0]
    disk = Disk(node, 300)
    with cluster:
        for first in range(0, 72, 18):
            store(node, kind, range(first, first + 18))
            node.ask("SAVE")
        node.restart()  # The deletions must also count against a snapshot of an earlier process.
        disk.fill(11 * MB)
        node.ask("DEL", *range(0, 72, 3))
        wait_until("the space is back", lambda: node.ask("SET", "x", 1) and disk.free_bytes() > 22 * MB
                   and node.info()["disk_has_reserve"] == "1")
        assert "disk space is low" not in node.log()
        node.restart()
        assert_values(node, kind, range(1, 72, 3), 0)


@pytest.mark.one_topology(1, "a sharded cluster has no download")
def test_a_full_disk_serves_a_download(build, tmp_path):
    cluster, kind, path = Cluster(build, options=SMALL), KINDS["medium"], tmp_path / "backup.db"
    node = cluster.nodes[0]
    disk = Disk(node, 100)
    with cluster:
        for keys in range(400), range(400, 800):
            store(node, kind, keys)
            node.ask("SAVE")
        disk.fill(MB)
        content = node.open("/backup").read()
    assert not content.startswith(b"SQLite")  # Other programs would read only the oldest file.
    path.write_bytes(content)
    assert quorumctl(build, "verify", path).returncode == 0
    assert_restores(cluster, path, kind, range(800))
    last = content.rindex(b"SQLite format 3")
    for damaged in content[:10], content[:last], content[:-1], content[:last] + b"?" + content[last + 1:]:
        path.write_bytes(damaged)
        assert quorumctl(build, "verify", path).returncode == 1


@pytest.mark.parametrize("size", [1, long(3)])
def test_scripts_and_messages_leave_the_last_space_to_deletions(build, shards, size):
    cluster, value = Cluster(build, shards, [size] + [1] * (shards - 1), SMALL), KINDS["medium"].noise
    for node in cluster.shards[0]:
        Disk(node, 70)
    script = "for _, key in ipairs(KEYS) do redis.call('DEL', key) redis.call('SET', key, ARGV[1]) end"
    with cluster, cluster.client(2) as client:
        tag, far, keys = cluster.key_in(0), cluster.key_in(2, "far"), []

        def is_refused():
            keys.extend(f"{{{tag}}}{i}" for i in range(len(keys), len(keys) + 30))
            errors = errors_of(client, (("EVAL", script, 1, key, value) for key in keys[-30:]))
            assert all(error.startswith("DISKFULL") for error in errors), errors[0]
            return errors
        while not is_refused():
            pass
        for command in ("EVAL", script, 2, far, tag, value), ("SPUBLISH", tag, value), ("PUBLISH", tag, value):
            for _ in range(50):  # This is more than the space that is left.
                assert all(error.startswith("DISKFULL") for error in errors_of(client, [command] * 30))
                is_refused()
        assert client.ask("DEL", far, *keys) > 2000
        await_writes(cluster)
        assert not is_refused()


@pytest.mark.parametrize(("options", "laps"), [(SMALL, 20), long([], 200), (SHORT_LOG, 40)])
def test_scripts_and_messages_that_add_no_data_keep_working_on_a_low_disk(build, shards, options, laps):
    cluster, value = Cluster(build, shards, 1, options), os.urandom(MB // 16)
    node = cluster.nodes[0]
    disk = Disk(node, 600)
    with cluster, cluster.client(2) as client:
        tag = cluster.key_in(0)
        disk.fill((24 if options is SHORT_LOG else 50) * MB)
        node.ask("CONFIG", "SET", "disk-free-min", "1gb")
        wait_until("the disk is low", lambda: is_low(node))
        for _ in range(laps):
            assert not errors_of(client, [("SPUBLISH", tag, value), ("EVAL", "redis.call('DEL', KEYS[1])", 1, tag, value)] * 8)


def test_below_level_7_a_full_disk_refuses_changes_of_cold_values(build, shards):
    cluster = Cluster(build, shards, 1, [*TIGHT, "--max-feature-level=6"])
    node, kind = cluster.nodes[0], KINDS["medium"]
    disk = Disk(node, 200)
    with cluster, cluster.client(2) as client:
        tag, far = cluster.key_in(0), cluster.key_in(2, "far")
        keys = [f"{{{tag}}}{i}" for i in range(2000)]
        for batch in batches(kind, keys):
            assert not errors_of(client, (("SET", key, kind.noise) for key in batch))
        client.ask("SET", tag, 1)
        node.ask("SAVE")
        disk.fill(4 * MB)
        wait_until("the disk is low", lambda: is_low(node))
        for command in ("EXPIRE", keys[0], 1000), ("GETEX", keys[0], "EX", 1000), ("RENAME", keys[0], tag):
            assert client.text(*command).startswith("DISKFULL") and node.text(*command).startswith("DISKFULL")
        assert "DISKFULL" in client.pipeline([("MULTI",), ("DEL", tag), ("EXPIRE", keys[0], 1000), ("EXEC",)])[-1]
        assert client.pipeline([("EXPIRE", tag, 1000), ("DEL", far, keys.pop())]) == [1, 1]
        assert client.ask("EVAL", "return redis.call('DEL', KEYS[1])", 1, keys.pop()) == 1

        # Nobody knows beforehand what a script changes, so scripts run until the memory is used up.
        def is_refused(key):
            disk.fill(2 * MB)  # Pruning may have freed the space of the old values.
            return client.text("EVAL", "redis.call('EXPIRE', ARGV[1], 1000)", 1, tag, key).startswith("DISKFULL")
        wait_until("scripts are refused", lambda: any(map(is_refused, keys)))
        assert client.ask("DEL", *keys) == len(keys)
        (disk.path / "filler").unlink()
        await_writes(cluster)


@pytest.mark.long
@pytest.mark.one_topology(1, "the shards do not matter to a follower")
@pytest.mark.parametrize("was_down", [False, True])
def test_deletions_bring_back_a_follower_with_a_full_disk(build, was_down):
    cluster, kind = Cluster(build, 1, 3, SMALL if was_down else TIGHT), KINDS["medium"]
    follower = cluster.nodes[2]
    disk = Disk(follower, 200)
    with cluster:
        store(cluster.leader(), kind, range(4000))
        follower.ask("DBSIZE")
        follower.ask("SAVE")
        disk.fill(3 * MB)
        eventually("another node leads", lambda: is_low(follower) and cluster.leader() is not follower)
        leader = cluster.leader()
        if was_down:
            follower.stop()
        store(leader, kind, range(4000, 11000))
        if was_down:
            follower.start()
        follower.wait_for_log("has no disk space for the snapshot")
        assert re.match(r"DISKFULL .* add [1-9]\d* MB .* through another node", follower.text("DEL", "x"))
        wait_until("INFO has the amount", lambda: int(follower.info()["disk_missing_bytes"]) > MB)
        assert "deletes its state files" not in follower.log()
        if disk.free_bytes() > 4 * MB:  # The restart has freed spare log files.
            disk.fill(3 * MB)
            wait_until("the follower sees it", lambda: int(follower.info()["disk_free_bytes"]) < 4 * MB)
        leader.ask("DEL", *range(9500))
        follower.wait_for_log("deletes its state files")
        if was_down:
            wait_until("the files are gone", lambda: not (disk.path / "state.db").exists()
                       or "installed the snapshot" in follower.log())
            follower.kill()
            follower.restart()
        await_writes(cluster)
        eventually("the follower takes writes", lambda: follower.ask("SET", "x", 1))
        assert_values(follower, kind, range(9500, 11000), 0)
        assert "add 0 MB" not in follower.log() and not list(disk.path.glob("damaged*"))


@pytest.mark.long
@pytest.mark.one_topology(1, "the shards do not matter to a follower")
@pytest.mark.parametrize("free_megabytes", [0, 7])
def test_deletions_bring_back_a_full_follower_within_reach_of_the_log(build, free_megabytes):
    cluster, kind = Cluster(build, 1, 3, [*SMALL, "--disk-reserve=0"]), KINDS["medium"]
    follower = cluster.nodes[2]
    disk = Disk(follower, 300)
    with cluster:
        store(cluster.leader(), kind, range(9000))
        follower.ask("DBSIZE")
        follower.ask("SAVE")
        disk.fill(7 * MB)
        eventually("another node leads", lambda: is_low(follower) and cluster.leader() is not follower)
        follower.restart()  # This frees the spare log files.
        disk.fill(free_megabytes * MB)
        store(cluster.leader(), kind, range(9000, 9700))
        cluster.leader().ask("DEL", *range(7500))
        await_writes(cluster)
        eventually("the follower takes writes", lambda: follower.ask("SET", "x", 1))
        assert_values(follower, kind, range(7500, 9700), 0)


@pytest.mark.long
@pytest.mark.one_topology(1, "the shards do not matter to a follower")
@pytest.mark.parametrize("source", ["log", "error"])
def test_the_space_that_a_full_follower_asks_for_is_enough(build, source):
    cluster, kind = Cluster(build, 1, 3, SMALL), KINDS["medium"]
    follower = cluster.nodes[2]
    disk = Disk(follower, 200)
    with cluster:
        follower.stop()
        store(cluster.leader(), kind, range(9000))
        cluster.leader().ask("SAVE")
        filler = disk.fill(3 * MB)
        follower.start()
        follower.wait_for_log("has no disk space for the snapshot")

        def find_advice():
            text = follower.log() if source == "log" else follower.text("DEL", "x")
            return [int(number) for number in re.findall(r"add (\d+) MB", text) if int(number) > 30]
        wait_until("the advice covers the snapshot", find_advice)
        os.truncate(filler, filler.stat().st_size - find_advice()[-1] * MB)
        eventually("the follower has caught up", lambda: follower.ask("DBSIZE") == 9000)
        await_writes(cluster)


def has_pruned_file(disk):
    """A pruned file has a user_version in its SQLite header. A merge can cause FileNotFoundError."""
    return any(any(it.read_bytes()[60:64]) for it in disk.path.iterdir() if re.fullmatch(r"state\.db[-.\d]*", it.name))


@pytest.mark.long
@pytest.mark.one_topology(1, "each node reads its own files")
@pytest.mark.parametrize(("name", "options"), [("medium", SMALL + COLD), ("large-hashes", SMALL)])
def test_version_0_5_reads_and_merges_pruned_files(build, tmp_path, name, options):
    old = released_build("680aa60e") or pytest.skip("the release is not in this clone's history")
    cluster, kind = Cluster(build, options=[*options, "--max-feature-level=6"]), KINDS[name]
    node = cluster.nodes[0]
    disk = Disk(node, 400)
    filler = disk.fill(100 * MB)
    with cluster:
        keys = fill(cluster, kind)
        node.ask("DEL", *keys[::3])
        del keys[::3]
        await_writes(cluster)
        eventually("a file is pruned", lambda: has_pruned_file(disk))
        node.stop()
        assert has_pruned_file(disk)  # The disk has no space for a merge of all files.
        filler.unlink()
        for lap, version in enumerate([old, build, old, build]):
            node.binary, cluster.build = version / "quorum", version
            node.restart()
            assert node.ask("DBSIZE") == len(keys) + 1
            assert_values(node, kind, keys[:5], lap)
            assert_values(node, kind, keys[5:], 0)
            store(node, kind, keys[:5], lap + 1)
            node.ask("SAVE")
            if lap == 2:  # The backup merges all files.
                back_up(cluster, tmp_path / "backup.db")
