"""quorumctl backs up a node whose disk has no space for another snapshot."""

from concurrent.futures import ThreadPoolExecutor
from urllib.error import HTTPError

import pytest

from files.test_disk_space import (COLD, KINDS, MB, SMALL, assert_restores, assert_values, back_up, errors_of, is_low,
                                   long, store)
from lib.cluster import Cluster, eventually, quorumctl, wait_until
from lib.disks import Disk

OPTIONS = [*SMALL, "--disk-reserve=0", "--snapshot-log-bytes=64mb"]
KIND = KINDS["medium"]
EXPIRY = 4_000_000_000


@pytest.mark.parametrize(("options", "has_saved"), [([], True), long([], False), long(COLD, True), long(COLD, False)])
def test_a_backup_has_the_changes_that_a_node_cannot_save(build, shards, tmp_path, options, has_saved):
    cluster, path, keys = Cluster(build, shards, 1, OPTIONS + options), tmp_path / "backup.db", range(300)
    node = cluster.nodes[0]
    disk = Disk(node, 100)
    with cluster, cluster.client() as client:
        store(node, KIND, keys)
        if has_saved:
            node.ask("SAVE")
        large = cluster.key_in(0, "large")
        client.ask("SET", large, KINDS["large"].noise)  # This entry takes several replies.
        assert not errors_of(client, (("EXPIREAT", key, EXPIRY + key) for key in keys))
        client.ask("DEL", *keys[:10])
        client.ask("SETRANGE", cluster.key_in(0, "padding"), 12 * MB, "x")
        disk.fill(7 * MB)  # This has room for the log entries of a cut, but not for the snapshot.
        assert "Raft log is replayed" in back_up(cluster, path)
        assert node.info("persistence")["backup_last_time"] != "0"
        if shards == 1:
            with pytest.raises(HTTPError) as refusal:
                node.open("/backup")
            assert b"quorumctl backup" in refusal.value.read()
        done = cluster.control("export", tmp_path / "live.rdb")
        assert done.returncode == 0, done.stderr
    assert quorumctl(build, "verify", path).returncode == 0
    assert quorumctl(build, "export", tmp_path / "backup.rdb", "--from", path).returncode == 0
    for name in "backup.rdb", "live.rdb":
        with Cluster(build) as target, target.client() as client:
            assert target.control("import", tmp_path / name).returncode == 0
            assert_values(target.running(), KIND, keys[10:], 0)
            assert client.pipeline(("EXPIRETIME", key) for key in keys) == [-2] * 10 + [EXPIRY + key for key in keys[10:]]
            assert client.ask("GET", large) == KINDS["large"].noise


@pytest.mark.long
@pytest.mark.parametrize(("size", "full"), [(1, [0]), (3, [0, 1, 2]), (3, [1, 2])])
def test_a_backup_is_whole_while_a_shard_cannot_write_its_log(build, shards, tmp_path, size, full):
    # Without a threshold, nothing is refused before the log is full. Without a cache, the log is read from the disk.
    options = [*OPTIONS, "--disk-free-min=0", "--log-memory-bytes=64kb"]
    cluster, path = Cluster(build, shards, [1] * (shards - 1) + [size], options), tmp_path / "backup.db"
    disks = {node: Disk(node, 100) for node in cluster.shards[-1]}
    with ThreadPoolExecutor(8) as pool, cluster:
        store(cluster.running(), KIND, range(300))
        groups = [[cluster.key_in(shard, f"count{i}-{shard}-") for shard in range(3)] for i in range(8)]
        counts = [0] * len(groups)

        def count_until_refused(i):
            script = "for _, key in ipairs(KEYS) do redis.call('SET', key, ARGV[1]) end"
            with cluster.client(i % 3) as client:
                while True:
                    value = KIND.value(counts[i] + 1, 0)
                    pairs = [word for key in groups[i] for word in (key, value)]
                    if errors_of(client, [("EVAL", script, 3, *groups[i], value) if i % 2 else ("MSET", *pairs)]):
                        return
                    counts[i] += 1
        writers = [pool.submit(count_until_refused, i) for i in range(len(groups))]
        leader = cluster.leader(shards - 1)
        nodes = [sorted(disks, key=lambda it: it is not leader)[i] for i in full]
        if leader in nodes:  # It must know that its followers have no space for an election.
            for node in nodes[1:]:
                node.ask("CONFIG", "SET", "disk-free-min", "1mb")

        def are_full():
            for node in nodes:
                disks[node].take_all()
            return all(writer.done() for writer in writers)
        wait_until("all writers have begun", lambda: all(counts))
        wait_until("the logs are full", are_full)
        assert not any(writer.exception() for writer in writers)
        back_up(cluster, path)
        for _ in range(2):
            done = cluster.control("backup", "--to", tmp_path / "series")
            assert done.returncode == 0 and "another cluster" not in done.stderr, done.stderr
        for node in nodes:
            (disks[node].path / "filler").unlink()
        eventually("writes resume", lambda: cluster.running().ask("DEL", *groups[0]) >= 0)
    assert quorumctl(build, "verify", tmp_path / "series").returncode == 0
    assert quorumctl(build, "export", tmp_path / "backup.rdb", "--from", path).returncode == 0
    with Cluster(build) as target:
        assert target.control("import", tmp_path / "backup.rdb").returncode == 0
        assert_values(target.running(), KIND, range(300), 0)
        for keys, count in zip(groups, counts):
            assert {int(it.split()[0]) for it in target.running().ask("MGET", *keys)} in ({count}, {count + 1})


@pytest.mark.long
@pytest.mark.one_topology(1, "a backup of several shards reads only leaders")
def test_a_follower_that_cannot_write_its_log_refuses_snapshots_but_serves_backups(build, tmp_path):
    cluster, path = Cluster(build, 1, 3, OPTIONS), tmp_path / "backup.db"
    disks = {node: Disk(node, 100) for node in cluster.nodes}
    with cluster:
        # A former leader could not store the next term, and would receive no more entries.
        follower = next(node for node in cluster.nodes if node is not cluster.leader())
        disk = disks[follower]
        store(cluster.leader(), KIND, range(100))
        follower.ask("SAVE")
        store(cluster.leader(), KIND, range(100, 200))
        disk.fill(0)
        eventually("another node leads", lambda: is_low(follower) and cluster.leader() is not follower)
        store(cluster.leader(), KIND, range(200, 400))
        done = cluster.control("backup", path, "-p", follower.port)
        assert done.returncode == 0, done.stderr
        assert_restores(cluster, path, KIND, range(400))
        assert "use another node" in follower.text("SAVE")
        for step in "FILES", "MERGED-FILES":
            assert "use another node" in follower.text("QUORUM", "BACKUP", step)
        with pytest.raises(HTTPError) as refusal:
            follower.open("/backup")
        assert b"use another node" in refusal.value.read()
        (disk.path / "filler").unlink()
        eventually("the follower saves again", lambda: follower.ask("SAVE"))
