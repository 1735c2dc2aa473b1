"""test_repair.py -- the archiver notices damage to what its newest point needs, and repairs it."""

import re
import shutil
import signal
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from archives import Archive, data_of, ranges, time_text, write
from lib import s3
from lib.cluster import Cluster, eventually, wait_until

ALARM = "THE ARCHIVE IS DAMAGED"
ON_SHARDS = pytest.mark.one_topology(3, "the check does not depend on the shards")
IN_S3 = pytest.mark.one_topology(1, "each shard is checked alike")


def wait_until_idle(cluster):
    wait_until("the archive has everything", lambda: all(
        node.info("persistence")["archive_lag_ms"] == "0" for node in cluster.nodes))


def wait_for_repair(archive, archiver, cluster, count=1):
    archiver.wait_for_log("the archive is repaired", count)
    with archive.restored() as (node, output):
        assert data_of(node) == data_of(cluster.running()) and "warning" not in output


def truncate_newest_until_alarm(archive, archiver, kind, count):
    """A point can still follow a snapshot, and then does not need the manifest before it."""
    names = set()

    def is_noticed():
        newest = archive.names(kind)[-1]  # listed first, so that it is never of the repair
        if archiver.log().count(ALARM) >= count:
            return True
        if newest not in names:
            names.add(newest)
            archive.damage(newest, is_truncated=True)
        return False
    wait_until("the archiver notices the damage", is_noticed)
    return names


def segment_with(archive, value):
    return archive.holders(value, "/log/")[-1]


@ON_SHARDS
def test_an_idle_archiver_repairs_damage(new_cluster, archive):
    cluster = new_cluster()
    archiver = archive.follow(cluster)
    archiver.wait_for_set()
    archive.wait_for(value := write(cluster), 3)
    archive.catch_up(cluster)
    archive.damage(segment_with(archive, value), is_truncated=False)
    wait_for_repair(archive, archiver, cluster)
    assert "is missing the segments with the entries" in archiver.log()
    output = archive.verify(status=1)
    assert ranges(output, "damaged")[-1][1] == ranges(output)[-1][0]

    for count, kind in enumerate(("/files/", "/points/"), 2):
        wait_until_idle(cluster)
        names = truncate_newest_until_alarm(archive, archiver, kind, count)
        wait_for_repair(archive, archiver, cluster, count)
        assert any(f"{name} is truncated" in archiver.log() for name in names)
    assert archiver.log().count(ALARM) == 3


@IN_S3
def test_repairs_pause_and_do_not_shorten_the_history(new_cluster, in_directory):
    archive, cluster = in_directory, new_cluster()
    archiver = archive.follow(cluster, "--keep", 2)
    archiver.wait_for_set()
    archive.catch_up(cluster)
    early, expected = time_text(time.time()), data_of(cluster.running())
    time.sleep(0.1)  # A write in the same millisecond of the log's clock would be restored too.
    archive.catch_up(cluster)
    archive.catch_up(cluster)  # The segments that the early time needs are complete.
    for count in (1, 2):
        archive.wait_for(value := write(cluster, shards=[0]), 1)
        archive.damage(segment_with(archive, value), is_truncated=False)
        archiver.wait_for_log("the archive is repaired", count)
    archiver.stop()
    assert archive.data("--until", early) == expected
    assert archiver.log().count("waits 1 s") == 1


@IN_S3
def test_a_damaged_id_object_has_a_remedy(new_cluster, in_directory):
    archive, cluster = in_directory, new_cluster()
    key = archive.directory / "key"
    key.write_text("0123456789abcdef" * 4)
    key.chmod(0o600)
    archive.options = encrypted = ["--encryption-key", key]
    archiver = archive.follow(cluster)
    archiver.wait_for_set()
    archiver.stop()
    archive.damage("quorum-archive", is_truncated=True)
    archiver = archive.follow(cluster)
    assert archiver.wait() == 1
    for output in (archiver.log(), archive.verify(status=1), archive.refusal(status=1)):
        assert "delete it" in output and "use a time" not in output

    archive.damage("quorum-archive", is_truncated=False)
    assert "writes it again" in archive.verify(status=1)
    archive.options = []
    archiver = archive.follow(cluster)
    assert archiver.wait() != 0 and "is encrypted" in archiver.log()
    assert "quorum-archive" not in archive.names()
    archive.options = encrypted
    archive.follow(cluster).wait_for_log("--forget")
    archive.catch_up(cluster)
    archive.verify()


@ON_SHARDS
def test_an_emptied_archive_is_begun_afresh(new_cluster, archive):
    cluster = new_cluster()
    archiver = archive.follow(cluster)
    archiver.wait_for_set()
    archive.catch_up(cluster)
    identity = archive.read("quorum-archive")
    wait_until_idle(cluster)
    archiver.process.send_signal(signal.SIGSTOP)
    shutil.rmtree(archive.location)
    archiver.process.send_signal(signal.SIGCONT)
    wait_for_repair(archive, archiver, cluster)
    assert "lost" not in archive.verify()
    assert archive.read("quorum-archive") == identity and archiver.log().count(ALARM) == 1


@IN_S3
def test_a_restarted_archiver_repairs_damage(new_cluster, archive):
    key = archive.directory / "key"
    key.write_text("0123456789abcdef" * 4)
    key.chmod(0o600)
    archive.options = ["--encryption-key", key]
    cluster = new_cluster()
    archiver = archive.follow(cluster)
    archiver.wait_for_set()
    for kind, is_truncated in (("/log/", True), ("/points/", True), ("/snapshots/", False)):
        archive.catch_up(cluster)
        archiver.stop()
        assert archiver.log().count(ALARM) == (kind != "/log/")
        archive.damage(archive.names(kind)[-1], is_truncated)
        archiver = archive.follow(cluster)
        wait_for_repair(archive, archiver, cluster)
        assert "before it was archived" not in archiver.log() and "standby" not in archiver.log()


@IN_S3
def test_a_restarted_archiver_names_the_damaged_snapshot_that_it_replaces(new_cluster, archive):
    cluster = new_cluster()
    archiver = archive.follow(cluster)
    archiver.wait_for_set()
    archive.catch_up(cluster)
    archiver.stop()
    assert "takes a new snapshot" not in archiver.log()
    manifest = archive.names("/snapshots/")[-1]
    archive.damage(manifest, is_truncated=True)
    archiver = archive.follow(cluster)
    # The thread that follows the shard and the one that checks the newest point both read the manifest.
    warning = rf"{re.escape(manifest)}.*The archiver (takes a new snapshot|starts afresh with a full set)"
    wait_until("the archiver names the manifest", lambda: re.search(warning, archiver.log()))
    archiver.wait_for_set()
    archive.catch_up(cluster)
    with archive.restored() as (node, _):
        assert data_of(node) == data_of(cluster.running())


@IN_S3
def test_a_failed_listing_and_the_retention_of_another_archiver_are_no_damage(new_cluster, archive):
    cluster = new_cluster()
    first = archive.follow(cluster)
    first.wait_for_set()
    fault = archive.s3.inject(s3.access_denied, "GET .*prefix=[^&]*%2Flog%2F", s3.ALWAYS)
    first.wait_for_log("cannot check the archive")
    fault.times = 0

    # The first archiver reaches no node, so it goes on checking a point that has expired.
    first.process.send_signal(signal.SIGSTOP)
    second = archive.follow(cluster, "--every", "1s", "--keep", 1)
    second.wait_for_log("deleted the archive before")
    second.kill()
    cluster.running().kill()
    first.process.send_signal(signal.SIGCONT)
    first.wait_for_log("can be checked again")
    assert ALARM not in first.log() + second.log()
    cluster.nodes[0].start()
    archive.catch_up(cluster)
    assert archive.data() == data_of(cluster.running())


# ---- Copies ----


def lag_of(node):
    return int(node.info("persistence")["archive_lag_ms"])


@pytest.mark.one_topology(1, "the copy of a shard serves nothing")
@pytest.mark.parametrize("is_idle", [True, False], ids=["idle", "written"])
def test_the_archiver_of_a_cloned_machine_is_noticed(new_cluster, build, in_directory, is_idle):
    archive, cluster = in_directory, new_cluster()
    archiver, node = archive.follow(cluster), cluster.running()
    shared = archive.catch_up(cluster)
    wait_until_idle(cluster)
    archiver.process.send_signal(signal.SIGSTOP)
    with Cluster(build, 0) as copy:
        [clone] = copy.prepare()
        node.pause()
        shutil.copytree(node.data, clone.data)
        node.resume()
        copy.start([clone])
        other = archive.follow(copy)
        archive.catch_up(copy)
        other.stop()
    names = archive.names()
    time.sleep(0 if is_idle else 2.5)  # A busy archiver does not look before each upload.
    for _ in range(0 if is_idle else 10):
        write(cluster)
    archiver.process.send_signal(signal.SIGCONT)
    archiver.wait_for_log("a copy of this cluster has written")
    wait_until("the lag grows", lambda: lag_of(node) > 1000)
    wait_until("the archive has the note", lambda: archive.names("/forks/"))
    archiver.kill()
    archiver = archive.follow(cluster)
    wait_until("a new archiver complains", lambda: "rolled back" in archiver.log())
    assert lag_of(node) > 1000 and sorted({*archive.names()} - {*archive.names("/forks/")}) == names
    assert "two copies of the cluster" in archive.verify(status=None)
    output = archive.run("export", archive.directory / "forked.rdb", "--from", archive.location)
    common = re.search(r"two copies of the cluster.*--until (\S+)", output)[1]
    output = archive.run("export", archive.directory / "common.rdb", "--from", archive.location, "--until", common)
    assert "warning" not in output and shared in (archive.directory / "common.rdb").read_bytes()


@pytest.mark.one_topology(1, "the copy of a shard serves nothing")
@pytest.mark.parametrize("writes", [0, 60], ids=["idle", "written"])
def test_an_archiver_that_returns_after_a_clone_leaves_a_warning(new_cluster, build, in_directory, writes):
    archive, cluster = in_directory, new_cluster()
    archiver, node = archive.follow(cluster), cluster.running()
    shared = archive.catch_up(cluster)
    wait_until_idle(cluster)
    archiver.stop()
    with Cluster(build, 0) as copy:
        [clone] = copy.prepare()
        node.pause()
        shutil.copytree(node.data, clone.data)
        node.resume()
        copy.start([clone])
        other = archive.follow(copy)
        cloned = [archive.catch_up(copy) for _ in range(3)][-1]
        other.stop()
    for _ in range(writes):
        write(cluster)
    archive.follow(cluster)
    wait_until("the archive has the note", lambda: archive.names("/forks/"))
    warning = rf"two copies of the cluster.*127.0.0.1:{node.port}.*--until (\S+)"
    assert re.search(warning, archive.verify())
    with archive.restored() as (restored, output):
        assert cloned in data_of(restored).values()
    output = archive.run("export", file := archive.directory / "common.rdb", "--from", archive.location,
                         "--until", re.search(warning, output)[1])
    assert "warning" not in output and file.read_bytes().count(shared) == 3


@pytest.mark.one_topology(3, "the note of one shard counts for all")
def test_replacing_a_shard_warns_of_two_histories(build, in_directory):
    archive = in_directory
    with Cluster(build, 2) as cluster:
        archiver = archive.follow(cluster)
        shared = archive.catch_up(cluster)
        archiver.stop()
        for node in cluster.nodes:
            node.stop()
            shutil.copytree(node.data, archive.directory / str(node.port))
        cluster.start(cluster.nodes)  # These disks play the clone.
        archiver = archive.follow(cluster)
        archive.catch_up(cluster)
        archiver.stop()
        for node in cluster.nodes:
            node.stop()
            shutil.rmtree(node.data)
            shutil.move(archive.directory / str(node.port), node.data)
        cluster.start(cluster.nodes)
        archiver = archive.follow(cluster)
        wait_until("the archive has a note", lambda: archive.names("/forks/"))
        archiver.kill()
        [survivor], [lost] = cluster.shards[::-1 if "shard-01" in archive.names("/forks/")[0] else 1]
        number = cluster.shards.index([lost])
        for name in archive.names(f"shard-{number:02}"):  # An archiver may exit after its first note.
            if "/forks/" in name:
                archive.write(name, None)
        lost.kill()
        [new] = cluster.start_replacement(survivor)
        output = archive.run("shard", "replace", number, "--with", f"127.0.0.1:{new.port}",
                             "--from", archive.location, "-p", survivor.port, "--dry-run")
    common = re.search(r"two copies of the cluster.*--until (\S+)", output)[1]
    assert archive.export("--until", common).count(shared) == 3


@pytest.mark.one_topology(3, "only shards are admitted and replaced")
def test_an_admitted_clone_neither_changes_the_archive_nor_replaces_a_shard(build, in_directory, tmp_path):
    archive = in_directory
    with Cluster(build, 2) as cluster, Cluster(build, 0) as clone, Archive(build, tmp_path) as copy:
        archiver = archive.follow(cluster)
        archive.catch_up(cluster)
        archive.run("backup", tmp_path / "shared", "-p", cluster.running().port)
        archiver.stop()
        shutil.copytree(archive.location, copy.location)
        [first] = clone.prepare()
        [second] = clone.prepare(1, f"--shard-of=127.0.0.1:{first.raft}", joins=False)
        for node, cloned in zip(cluster.nodes, (first, second)):
            node.stop()
            shutil.copytree(node.data, cloned.data)
        for node in (first, second):
            node.start()
        for node in (first, second):
            eventually("the clone is rejected", lambda: "new addresses" in node.text("GET", "a"))
        with ThreadPoolExecutor() as pool:
            list(pool.map(lambda node: copy.run("shard", "admit", "-y", "-p", node.port), (first, second)))
        eventually("the clone serves", lambda: first.ask("MSET", "a", "the clone's", "b", "the clone's"))
        active = copy.follow(clone, "-p", first.port)
        copy.wait_for(b"the clone's", 2)
        copy.run("backup", tmp_path / "cloned", "-p", first.port)

        # One archiver starts before the original has continued its archive, and the others after that.
        early = archive.follow(clone, "-p", first.port)
        early.wait_for_log("on standby")
        early.process.send_signal(signal.SIGSTOP)
        cluster.start(cluster.nodes)
        archiver = archive.follow(cluster, "--every", "1s")
        archive.catch_up(cluster)
        archiver.wait_for_set()
        archiver.stop()

        def contents():
            return {name: archive.read(name) for name in archive.names() if "/forks/" not in name}

        def assert_refused(refused):
            assert refused.wait() == 1 and "its log differs" in refused.log()
            assert contents() == before
        before = contents()
        assert_refused(archive.follow(clone, "-p", first.port))
        early.process.send_signal(signal.SIGCONT)
        assert_refused(early)
        active.kill()
        archive.write("quorum-archive", None)
        del before["quorum-archive"]
        assert_refused(archive.follow(clone, "-p", first.port, "--keep", 1, "--every", "1s"))

        def lose(owner, survivor, lost):
            lost.kill()
            [new] = owner.start_replacement(survivor)
            return lambda source, *words, status=0: archive.run(
                "shard", "replace", 1, "--with", f"127.0.0.1:{new.port}", "-p", survivor.port,
                "--from", source, *words, status=status)
        in_original, in_clone = lose(cluster, *cluster.nodes), lose(clone, first, second)
        for source in (copy.location, tmp_path / "cloned"):
            assert "from a copy of this cluster" in in_original(source, "--yes", status=1)
            assert "warning" not in in_clone(source, "--dry-run")
        assert "warning" not in in_original(tmp_path / "shared", "--dry-run")
        for source in (archive.location, tmp_path / "shared"):
            assert "before the copy was made" in in_clone(source, "--dry-run")


@IN_S3
def test_a_changed_id_object_has_a_remedy(new_cluster, in_directory):
    archive, cluster = in_directory, new_cluster()
    archiver, node = archive.follow(cluster), cluster.running()
    archiver.wait_for_set()
    changed = archive.directory / "changed"
    changed.write_bytes(archive.read("quorum-archive")[:-8] + bytes([1] * 8))
    changed.replace(f"{archive.location}/quorum-archive")
    archiver.wait_for_log("archive_lag_ms grows until you run quorumctl backup --forget")
    archive.run("backup", "--forget", "-p", node.port)
    archive.catch_up(cluster)
    wait_until_idle(cluster)
    assert node.info("persistence")["archives"] == "1"


@pytest.mark.one_topology(1, "the copy of a shard serves nothing")
def test_the_backup_of_a_cloned_machine_does_not_pass_for_the_newest(new_cluster, build, in_s3):
    cluster, key = new_cluster(), in_s3.directory / "key"
    key.write_text("0123456789abcdef" * 4)
    in_s3.options, node = ["--encryption-key", key], cluster.running()
    write(cluster)
    node.stop()
    with Cluster(build, 0) as copy:
        [clone] = copy.prepare()
        shutil.copytree(node.data, clone.data)
        copy.start([clone])
        for _ in range(30):
            write(copy)
        for _ in range(3):  # The same data gives the same object.
            in_s3.run("backup", "--to", in_s3.location, "-p", clone.port)
    time.sleep(0.6)  # A smaller difference counts as noise of the clocks.
    cluster.start([node])
    write(cluster)
    assert "is a copy" in in_s3.run("backup", "--to", in_s3.location, "-p", node.port, status=1)
    in_s3.follow(cluster).wait_for_set()
    assert "comes from a copy" in in_s3.refusal(status=1)


def test_a_copied_archive_continues_by_itself(new_cluster, build, in_directory, tmp_path):
    cluster = new_cluster()
    in_directory.follow(cluster)
    early, at = in_directory.catch_up(cluster), time_text(time.time() + 0.05)
    wait_until_idle(cluster)
    with Archive(build, tmp_path) as copy, Archive(build, tmp_path) as alias:
        shutil.copytree(in_directory.location, copy.location)
        (tmp_path / alias.prefix).symlink_to(in_directory.location)
        standby = alias.follow(cluster)
        copy.follow(cluster).wait_for_log("is a copy")
        in_directory.wait_for(copy.catch_up(cluster), 3)
        wait_until_idle(cluster)
        assert all(node.info("persistence")["archives"] == "2" for node in cluster.nodes)
        assert early in copy.export("--until", at) and "on standby" in standby.log()
        assert "is a copy" not in standby.log()


@IN_S3
def test_no_lag_means_that_the_newest_write_is_restored(new_cluster, in_directory, tmp_path):
    archive, cluster = in_directory, new_cluster()
    archiver, node = archive.follow(cluster), cluster.running()
    archiver.wait_for_set()
    wait_until_idle(cluster)
    shutil.copytree(archive.location, tmp_path / "earlier")
    value = write(cluster)
    wait_until_idle(cluster)
    assert archive.export().count(value) == 3

    archiver.process.send_signal(signal.SIGSTOP)
    shutil.rmtree(archive.location)
    (tmp_path / "earlier").rename(archive.location)
    archiver.process.send_signal(signal.SIGCONT)
    wait_for_repair(archive, archiver, cluster)
    wait_until_idle(cluster)
    archive.damage("quorum-archive", is_truncated=True)
    wait_until("an archive that cannot be opened lags", lambda: lag_of(node) > 0)


@IN_S3
def test_an_archiver_does_not_continue_without_knowing_the_snapshots(new_cluster, in_s3):
    cluster = new_cluster()
    archiver = in_s3.follow(cluster)
    archiver.wait_for_set()
    archiver.stop()
    names = in_s3.names()
    in_s3.s3.inject(s3.access_denied, "GET .*prefix=[^&]*snapshots", s3.ALWAYS)
    archiver = in_s3.follow(cluster)
    assert archiver.wait() != 0 and "AccessDenied" in archiver.log()
    assert in_s3.names() == names
