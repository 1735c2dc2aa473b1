"""test_restore.py -- what an archive restores, and how it reports damage and mistakes."""

import os
import re
import signal
import subprocess
import time
from pathlib import Path

import pytest

from archives import (DOWNLOADS, TIME, WRITERS, Archive, Clock, choices_of, data_of, ranges, release_0_4,
                      seconds_of, time_text, write)
from lib import s3
from lib.cluster import PATIENCE_SECONDS, Cluster, environment, quorumctl, wait_until
from lib.module_values import define_index, json_option, write_module_values

SAME_ON_SHARDS = pytest.mark.one_topology(1, "the store does not depend on the shards")


def now():
    """Returns a time that differs by a millisecond from all before and after it."""
    time.sleep(0.002)
    text = time_text(time.time())
    time.sleep(0.002)
    return text


def test_an_accident_is_undone(new_cluster, shards, in_directory, in_s3, tmp_path):
    archive = in_directory if shards == 1 else in_s3
    cluster = new_cluster()
    node = cluster.running()
    archive.write("notes.txt", b"unrelated")
    write(cluster, "early")
    too_early = now()
    archiver = archive.follow(cluster)
    archiver.wait_for_set()
    node.ask("MSET", "a", 1, "b", 2, "c", 3)
    archive.catch_up(cluster)
    before, good = now(), data_of(node)
    node.ask("DEL", "a")
    write(cluster, "late")
    archive.catch_up(cluster)
    archiver.stop(signal.SIGINT)
    assert "quorumctl:" not in archiver.log()

    assert archive.data() == data_of(node)
    assert archive.data("--until", before) == good
    log = archive.run("log", archive.location, "--key", "a")
    section = next(part for part in log.split("# shard ") if '"DEL"' in part)
    shard, index = int(section.split(",")[0]), int(re.search(r'(?m)^(\d+) .*"DEL"', section)[1])
    assert archive.data("--until", f"{shard}:{index - 1}") == good
    assert f"--until {shard}:{index - 1}\n{index} " in section
    assert archive.data("--until", f"{re.search('group ([0-9a-f]+)', section)[1]}:{index - 1}") == good
    if shards == 1:  # any entry is a point
        assert archive.data("--until", index) == {key: good[key] for key in good if key != b"a"}
        assert "stops at entry" in archive.refusal("--until", index + 1000, status=4)
    else:
        assert "SHARD:INDEX" in archive.refusal("--until", index, status=4)

    [(first, last)] = ranges(output := archive.verify("--full"))
    assert output.count("replayed") == 2 and "is sound" in output
    assert f"--until {first}" in archive.refusal("--until", too_early, status=4)
    late = time_text(seconds_of(last) + 60)
    assert f"--until {last}" in archive.refusal("--until", late, status=4)
    assert "precedes the first point" in archive.refusal("--until", "0:1", status=4)
    assert "no recent log of shard 17" in archive.refusal("--until", "17:30", status=4)
    assert "--until takes" in archive.refusal("--until", "yesterday", status=2)
    folder = archive.names("/sets/")[0].split("/")[0]
    parent = archive.location.rstrip("/") + "/"
    assert f"{parent} --cluster {folder[8:]}" in archive.run(
        "restore", f"{parent}{folder}/", tmp_path / "new", "--id", "a", status=4)
    assert "has no cluster" in archive.refusal("--cluster", "x", status=4)

    archive.run("export", tmp_path / "dump.rdb", "--from", archive.location, "--until", before)
    assert b"early" in (rdb := (tmp_path / "dump.rdb").read_bytes()) and b"late" not in rdb
    assert not list(archive.directory.glob("quorumctl-*"))


def test_shards_are_restored_from_one_point_while_the_archive_grows(new_cluster, archive, build):
    cluster = new_cluster()
    client = cluster.client()
    client.ask("CONFIG", "SET", "json-and-search", "no")
    archive.follow(cluster).wait_for_set()
    for option in ("no", "yes", "no"):  # the replay must refuse the same commands
        client.ask("CONFIG", "SET", "json-and-search", option)
        for keys in ([cluster.key_in(1, option)], [cluster.key_in(shard, option) for shard in (0, 2)]):
            client.ask("EVAL", "for _, key in ipairs(KEYS) do redis.pcall('JSON.SET', key, '$', 1) end",
                       len(keys), *keys)
        if option == "yes":
            write_module_values(client, "")
            define_index(client)
    archive.catch_up(cluster)
    expected = data_of(cluster.running())
    assert {key.split(b"-")[0] for key in expected} & {b"yes", b"no"} == {b"yes"}
    with Cluster(build, 0) as copy:
        [first], [second] = copy.prepare(), copy.prepare()
        output = archive.restore_into(first, "--shard", "0/2")
        same_point = output.splitlines()[-1].split()
        archive.catch_up(cluster)
        archive.restore_into(second, "--shard", "1/2", *same_point)
        first.start()
        copy.start([second])
        assert data_of(second) == expected and json_option(second.client()) == "no"
        second.ask("CONFIG", "SET", "json-and-search", "yes")
        assert second.ask("FT.SEARCH", "alias", "*") == [0]
        archive.follow(copy).wait_for_set()
        archive.verify("--cluster", re.findall(r"will have the ID (\w+)", output)[0])


def test_damage_is_named_and_never_skipped(new_cluster, archive):
    cluster = new_cluster()
    archiver = archive.follow(cluster)
    archiver.wait_for_set()
    for _ in range(2):
        archive.catch_up(cluster)
    archiver.stop()
    expected = data_of(cluster.running())
    shard = f"shard-{len(cluster.shards) - 1:02}"
    log = [name for name in archive.names("/log/") if shard in name]
    points = archive.names("/points/")
    for name, restore_needs in ((log[-2], True), (log[-1], True), (archive.names("/files/")[-1], True),
                                (archive.names("/snapshots/")[-1], True), (points[-2], False)):
        original = archive.read(name)
        for contents in (None, original[:-1], archive.read(log[0] if name != log[0] else log[-1])):
            archive.write(name, contents)
            named = name if contents else re.match(r".*/(log|files|snapshots|points)/", name)[0]
            assert named in archive.verify(status=1)
            if restore_needs:
                assert named in archive.refusal(status=1)
            else:
                until = time_text(int(name.split("/")[-1].split("-")[0]) / 1000)
                assert named in archive.refusal("--until", until, status=1)
        archive.write(name, original)

    # A damaged newest point is not replaced by an older one.
    original = archive.read(points[-1])
    archive.write(points[-1], original[:10])
    assert points[-1] in archive.refusal(status=1)
    [(first, _)] = ranges(archive.verify(status=1))
    archive.data("--until", first)
    archive.write(points[-1], original)

    # A sound object of another log has the right hash in its name, and the wrong place.
    last, first, *_ = log[-2].split("/")[-1].split("-")
    foreign = f"{log[-2].rsplit('/', 1)[0]}/{last}-{first}-{log[-1].split('/')[-1].split('-', 2)[-1]}"
    original = archive.read(log[-2])
    archive.write(log[-2], None)
    archive.write(foreign, archive.read(log[-1]))
    assert foreign in archive.verify(status=1) and foreign in archive.refusal(status=1)
    archive.write(foreign, None)
    archive.write(log[-2], original)

    archive.write(log[-1] + ".bak", b"unrelated")
    assert "is sound" in archive.verify() and archive.data() == expected


@SAME_ON_SHARDS
def test_an_interrupted_restore_cannot_start_and_can_be_repeated(new_cluster, in_s3, build):
    cluster = new_cluster()
    archiver = in_s3.follow(cluster)
    in_s3.catch_up(cluster)
    archiver.stop()
    with Cluster(build, 0) as copy:
        [node] = copy.prepare()
        for number in (signal.SIGINT, signal.SIGKILL):
            stall = in_s3.s3.inject(s3.stall, "GET [^?]*/log/")
            with subprocess.Popen([build / "quorumctl", "restore", in_s3.location, node.data, "--id", "a"],
                                  env=environment(**in_s3.variables), stdout=subprocess.DEVNULL,
                                  preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL)) as restore:
                wait_until("the restore downloads the log", lambda hit=stall: hit.hits)
                assert "another restore" in in_s3.restore_into(node, status=3)
                restore.send_signal(number)
            assert (set(os.listdir(node.data)) == {"lock", DOWNLOADS}) == (number == signal.SIGINT)
        node.start()
        assert node.process.wait(PATIENCE_SECONDS) != 0 and "did not finish" in node.log()
        in_s3.restore_into(node)
        copy.start([node])
        assert data_of(node) == data_of(cluster.running())
        node.stop()
        assert "is not empty" in in_s3.restore_into(node, status=4)


@SAME_ON_SHARDS
def test_mistakes_end_the_start_with_a_remedy(cluster, in_s3, in_directory, tmp_path):
    port = ("-p", cluster.running().port)
    for follow in ((), ("--follow",)):
        start = ("backup", "--to", in_s3.location, *follow, *port)
        assert "AWS_SECRET_ACCESS_KEY" in in_s3.run(*start, status=4, AWS_SECRET_ACCESS_KEY="wrong")
        assert "bucket" in in_s3.run("backup", "--to", "s3://absent/x", *follow, *port, status=4)
        denial = in_s3.s3.inject(s3.access_denied, "PUT", s3.ALWAYS)
        assert "s3:PutObject" in in_s3.run(*start, status=4)
        denial.times = 0
    assert not in_s3.names() and cluster.running().info("persistence")["archives"] == "0"
    assert "holds no archived cluster" in in_s3.verify(status=4)
    assert "holds no archived cluster" in in_s3.refusal(status=4)

    for words in ((tmp_path / "file", "--follow"), (in_s3.location,), ("--forget", "--to", tmp_path / "series")):
        in_s3.run("backup", *words, *port, status=2)
    assert not (tmp_path / "file").exists() and not (tmp_path / "series").exists()
    in_directory.run("backup", "--to", tmp_path / "series", *port)
    assert "holds a series" in in_directory.run("backup", "--to", tmp_path / "series", "--follow", *port, status=2)
    assert not (tmp_path / "series/quorum-archive").exists()
    in_directory.write("quorum-archive", b"")
    assert "--follow" in in_directory.run("backup", "--to", in_directory.location, *port, status=2)


@SAME_ON_SHARDS
def test_the_times_command_fails_for_a_damaged_manifest_and_for_an_unreadable_archive(new_cluster, in_directory):
    archive, cluster = in_directory, new_cluster()
    archiver = archive.follow(cluster)
    archiver.wait_for_set()
    archiver.stop()
    listed = quorumctl(archive.build, "times", archive.location)
    assert listed.returncode == 0 and "restorable" in listed.stdout, listed
    assert "verify" in listed.stderr and "verify" not in listed.stdout, listed
    for manifest in (manifests := archive.names("/points/")):
        archive.damage(manifest, is_truncated=True)
    output = archive.run("times", archive.location, status=1)
    assert any(manifest in output for manifest in manifests), output
    (file := archive.directory / "file").write_text("not a directory")
    assert str(file) in archive.run("times", file / "archive", status=4)


def test_backups_without_follow(new_cluster, in_s3):
    cluster = new_cluster()
    states = []
    for _ in range(3):
        write(cluster)
        output = in_s3.run("backup", "--to", in_s3.location, "--keep", 2, "-p", cluster.running().port)
        states.append((re.search(TIME, output)[0], data_of(cluster.running())))
    assert all(node.info("persistence")["archives"] == "0" for node in cluster.nodes)
    assert re.findall(rf"restorable ({TIME})", in_s3.verify("--full")) == [states[1][0], states[2][0]]
    assert in_s3.data() == states[2][1]
    assert "has no log" in in_s3.run("log", in_s3.location, status=4)
    assert in_s3.data("--until", time_text(seconds_of(states[2][0]) - 0.002)) == states[1][1]
    assert f"--until {states[1][0]}" in in_s3.refusal("--until", states[0][0], status=4)
    with in_s3.restored("--until", time_text(time.time() + 3600)) as (_, output):
        assert "has no log for" in output
    newest = in_s3.names("/backups/")[-1]
    in_s3.damage(newest, is_truncated=True)
    assert newest in in_s3.verify(status=1) and newest in in_s3.refusal(status=1)
    assert not list(in_s3.directory.glob("quorumctl-*"))


@SAME_ON_SHARDS
def test_older_backups_stay_if_the_newest_cannot_be_read_back(new_cluster, in_s3):
    cluster = new_cluster()
    backup = ("backup", "--to", in_s3.location, "--keep", 1, "-p", cluster.running().port)
    in_s3.run(*backup)
    [older] = in_s3.names("/backups/")
    write(cluster)
    in_s3.s3.inject(s3.rewrite(b"QARC", b"qarc"), "GET [^?]*/backups/", s3.ALWAYS)
    assert "old objects are kept for now" in in_s3.run(*backup, status=1)
    assert older in in_s3.names("/backups/")


def test_encryption_tls_only_and_no_default_user(new_cluster, archive: Archive, tmp_path):
    subprocess.run(["bash", "-c", '. "$0" && make_authority ca && make_certificate node ca 90',
                    Path(__file__).parents[1] / "tls/certificates.sh"], cwd=tmp_path, check=True)
    cluster = new_cluster()
    node = cluster.running()
    value = write(cluster, "secret")
    expected = data_of(node)
    node.ask("ACL", "SETUSER", "archiver", "on", ">hush-hush", "+info", "+quorum|shards", "+quorum|backup")
    node.ask("ACL", "SETUSER", "weak", "on", ">hush-hush", "+info", "+quorum|shards")
    node.ask("ACL", "SETUSER", "admin", "on", ">admin", "~*", "&*", "+@all")
    node.ask("ACL", "SETUSER", "default", "off")
    cluster.login = ("admin", "admin")
    for other in cluster.nodes:
        wait_until("the users are known", lambda n=other: "off" in n.text("ACL", "GETUSER", "default"), Exception)
        other.stop()
        other.start("--redis=0", f"--tls-port={other.port}", f"--tls-cert-file={tmp_path}/node.crt",
                    f"--tls-key-file={tmp_path}/node.key", f"--tls-ca-cert-file={tmp_path}/ca.crt")
    tls = ("--tls", "--cacert", tmp_path / "ca.crt", "--cert", tmp_path / "node.crt", "--key", tmp_path / "node.key")
    keys = [tmp_path / "key", tmp_path / "other-key"]
    for key in keys:
        key.write_text(os.urandom(32).hex())
    archive.variables["REDISCLI_AUTH"] = "hush-hush"
    wait_until("the node serves", lambda: "PONG" in archive.run(
        "ping", "--ready", "-h", "127.0.0.1", "-p", node.port, *tls, "--user", "admin", status=None,
        REDISCLI_AUTH="admin"))

    def refusal(*arguments):
        archiver = archive.follow(cluster, *tls, *arguments)
        assert archiver.wait() == 1
        return archiver.log()

    archive.options = ["--encryption-key", keys[0]]
    assert "REDISCLI_AUTH" in refusal("--user", "archiver", "-a", "wrong")
    assert "+quorum|backup" in refusal("--user", "weak")
    archiver = archive.follow(cluster, *tls, "--user", "archiver")
    archiver.wait_for_set()
    archiver.stop()
    assert all(secret not in archiver.log() for secret in ("hush-hush", s3.SECRET, keys[0].read_text()))
    names = archive.names()
    assert not any(value in archive.read(name) or b"QARC" in archive.read(name) for name in names)
    with Cluster(archive.build, 0, login=cluster.login) as copy:
        [restored] = copy.prepare()
        archive.restore_into(restored)
        copy.start([restored])
        assert data_of(restored) == expected

    for archive.options, error in (([], "is encrypted"), (["--encryption-key", keys[1]], "another key")):
        assert error in refusal("--user", "archiver")
        assert error in archive.verify(status=1) and error in archive.refusal(status=1)
    assert archive.names() == names


# ---- Clocks ----


def find_write(output, value):
    """Returns the time that quorumctl log prints for the command with that value."""
    line = next(line for line in output.splitlines() if value.decode() in line)
    return seconds_of("T".join(line.split()[1:3]))


@WRITERS
def test_clock_steps_give_the_right_state_or_a_choice(build, shards, in_directory, tmp_path, is_old):
    archive, writer = in_directory, release_0_4() if is_old else build
    cluster = Cluster(writer, shards)
    clock = Clock(build, tmp_path, 20).drive(cluster.nodes)
    with cluster:
        write(cluster)
        clock.set(0)  # The log's clock stays 20 s ahead.
        archiver = archive.follow(cluster, build=writer)
        archiver.wait_for_set()
        states = []
        for seconds in (0, 3600, 0, 0, 0):
            clock.set(seconds)
            states.append((archive.catch_up(cluster), clock.now()))
        skipped = time_text(seconds_of(states[0][1]) - 1800)
        clock.set(round(seconds_of(states[3][1]) - time.time()) - 1)
        repeated = archive.catch_up(cluster)
        archive.catch_up(cluster)
        clock.set(7200)
        last, last_time = archive.catch_up(cluster), clock.now()
        archiver.stop()
        key = cluster.key_in(2, "caught-up")

    for value, at in (states[0], (last, last_time)):
        assert value in archive.export("--until", at)
    assert last in archive.export() and states[1][0] in archive.export("--until", states[1][1])
    assert "begins after" in archive.refusal("--until", skipped, status=4)
    offers = choices_of(archive.refusal("--until", time_text(seconds_of(last_time) - 3000), status=4))
    assert last not in archive.export("--until", offers[0]) and last in archive.export("--until", offers[-1])
    offers = choices_of(archive.refusal("--until", states[3][1], status=4))
    assert states[3][0] in archive.export("--until", offers[0]) and len(offers) == 2
    assert states[3][0] not in archive.export("--until", offers[1])

    output = archive.verify()
    assert re.findall(r"clock was set (\w+)", output) == ["forward", "back", "back", "forward"]
    assert any(first <= states[2][1] <= time_text(seconds_of(end) + 1) for first, end in ranges(output))
    log = archive.run("log", archive.location, "--key", key)
    assert all(0 < seconds_of(at) - find_write(log, value) < 60 for value, at in states)
    assert "# the clock was set forward by 3" in log
    point = re.search(rf"--until (\S+)\n.*{repeated.decode()}", log)[1]
    assert states[4][0] in archive.export("--until", point)


@WRITERS
def test_times_after_a_brief_clock_error_are_restored(build, shards, in_directory, tmp_path, is_old):
    archive, writer = in_directory, release_0_4() if is_old else build
    cluster = Cluster(writer, shards)
    clock = Clock(build, tmp_path).drive(cluster.shards[-1])
    with cluster:
        archiver = archive.follow(cluster, build=writer)
        archive.catch_up(cluster)
        clock.set(365 * 86400)
        archive.catch_up(cluster)
        meanwhile = archive.catch_up(cluster), clock.now(is_true=True)
        archive.catch_up(cluster)
        clock.set(0)
        archive.catch_up(cluster)
        states = [(archive.catch_up(cluster), clock.now())]
        archiver.stop()
        archive.follow(cluster)  # The present version continues the archive.
        states += [(archive.catch_up(cluster), clock.now()) for _ in range(2)]
        log = archive.run("log", archive.location, "--key", cluster.key_in(0, "caught-up"))
    for value, at in states:
        assert archive.export("--until", at).count(value) == 3
    offers = choices_of(archive.refusal("--until", meanwhile[1], status=4))
    assert any(archive.export("--until", point).count(meanwhile[0]) == 3 for point in offers)
    before = archive.export("--until", time_text(find_write(log, states[2][0]) - 0.005))
    assert states[1][0] in before and states[2][0] not in before
    assert abs(seconds_of(ranges(archive.verify())[-1][1]) - seconds_of(states[2][1])) < 60


def test_times_after_a_start_with_a_wrong_clock_are_restored(build, shards, in_directory, tmp_path):
    archive, cluster = in_directory, Cluster(build, shards)
    clock = Clock(build, tmp_path).drive(nodes := cluster.shards[-1])
    with cluster:
        archive.follow(cluster)
        archive.catch_up(cluster)
        nodes[0].kill()
        clock.set(365 * 86400)  # The log's clock jumps too, so the log shows no step forward.
        cluster.start(nodes)
        archive.catch_up(cluster)
        meanwhile = archive.catch_up(cluster), clock.now(is_true=True)
        archive.catch_up(cluster)
        clock.set(0)
        archive.catch_up(cluster)
        value, at = archive.catch_up(cluster), clock.now(is_true=True)
        archive.catch_up(cluster)
    assert archive.export("--until", at).count(value) == 3
    offers = choices_of(archive.refusal("--until", meanwhile[1], status=4))
    assert any(archive.export("--until", point).count(meanwhile[0]) == 3 for point in offers)


@pytest.mark.one_topology(3, "the shards have different clocks")
@pytest.mark.parametrize("has_old_nodes, has_old_archiver",
                         [(False, False), *(pytest.param(old, True, marks=pytest.mark.long) for old in (False, True))],
                         ids=["current", "archiver-0.4.0", "0.4.0"])
def test_a_time_that_one_shard_showed_twice_is_a_choice(build, in_directory, tmp_path, has_old_nodes, has_old_archiver):
    archive, cluster = in_directory, Cluster(release_0_4() if has_old_nodes else build, 2)
    clock = Clock(build, tmp_path).drive(cluster.shards[1])
    with cluster:
        archive.follow(cluster, build=release_0_4() if has_old_archiver else build)
        archive.catch_up(cluster)
        first = time.time()
        while time.time() < first + 3:
            archive.catch_up(cluster)
        clock.set(round(first - time.time()) - 1)
        archive.catch_up(cluster)
        value, at = archive.catch_up(cluster), clock.now()
        archive.catch_up(cluster)
        clock.set(0)
        archive.catch_up(cluster)
        last = archive.catch_up(cluster), clock.now(is_true=True)
    offers = choices_of(archive.refusal("--until", at, status=4))
    assert [value in archive.export("--until", point) for point in offers] == [False, True]
    assert last[0] in archive.export("--until", last[1])


@pytest.mark.one_topology(3, "the shards have different clocks")
@WRITERS
@pytest.mark.parametrize("seconds", [-3, 1])
def test_the_logged_time_of_a_write_to_a_lagging_shard_is_a_choice(build, in_directory, tmp_path, is_old, seconds):
    archive, writer = in_directory, release_0_4() if is_old else build
    cluster, lagging = Cluster(writer, 2), int(seconds < 0)
    Clock(build, tmp_path, seconds).drive(cluster.shards[1])
    with cluster:
        archive.follow(cluster, build=writer)
        archive.catch_up(cluster)
        first = time.time()
        while time.time() < first + abs(seconds):
            archive.catch_up(cluster)
        value = write(cluster, shards=[lagging])
        archive.catch_up(cluster)
        key = cluster.key_in(lagging, "key")
    at = time_text(find_write(archive.run("log", archive.location, "--key", key), value))
    offers = choices_of(output := archive.refusal("--until", at, status=4))
    assert "clocks of the shards" in output
    assert [value in archive.export("--until", point) for point in offers] == [False, True]


@pytest.mark.one_topology(3, "one shard is restored to the exact time")
@WRITERS
def test_late_marks_are_no_clock_error_and_omitted_writes_are_reported(build, in_directory, is_old):
    archive, writer = in_directory, release_0_4() if is_old else build
    with Cluster(writer, 2) as cluster:
        archive.follow(cluster, build=writer)
        archive.catch_up(cluster)
        values = []
        for _ in range(2):
            cluster.shards[1][0].pause()
            for _ in range(3):
                values.append((write(cluster, name := f"key-{len(values)}", shards=[0]), cluster.key_in(0, name)))
                time.sleep(0.4)
            cluster.shards[1][0].resume()
            time.sleep(0.1)
        archive.catch_up(cluster)
    for value, key in values:
        file, log = archive.directory / f"{key}.rdb", archive.run("log", archive.location, "--key", key)
        output = archive.run("export", file, "--from", archive.location, "--until", time_text(find_write(log, value)))
        assert value in file.read_bytes() or value in archive.export(
            "--until", re.search(r"lacks the last writes.*--until (\S+)", output)[1])


@SAME_ON_SHARDS
@WRITERS
def test_a_wrong_clock_on_the_leader_alone(build, in_directory, tmp_path, is_old):
    archive, writer = in_directory, release_0_4() if is_old else build
    cluster = Cluster(writer, 1, 3)
    clocks = {node: Clock(build, tmp_path).drive([node]) for node in cluster.nodes}
    with cluster:
        clock = clocks[cluster.leader()]
        clock.set(-3600)
        archive.follow(cluster, build=writer)
        value, true_time, shown_time = archive.catch_up(cluster), clock.now(is_true=True), clock.now()
        archive.catch_up(cluster)
    if is_old:  # Its marks have only the leader's time.
        for at, cause in ((shown_time, "s behind the cluster's"), (true_time, "dated by the leader's clock")):
            output = archive.refusal("--until", at, status=4)
            assert cause in output and value in archive.export("--until", re.findall(r"--until (\S+)", output)[-1])
    else:
        assert value in archive.export("--until", true_time)


@pytest.mark.one_topology(3, "the shards have different clocks")
def test_shards_whose_clocks_differ_offer_both_readings(build, in_directory, tmp_path):
    archive, cluster = in_directory, Cluster(build, 2)
    clock = Clock(build, tmp_path, -7).drive(cluster.shards[1])
    with cluster:
        archiver = archive.follow(cluster)
        archive.catch_up(cluster)
        value, at = archive.catch_up(cluster), clock.now(is_true=True)
        while clock.now() < at:
            archive.catch_up(cluster)
        archive.catch_up(cluster)
    assert archiver.log().count("clocks of the shards are") == 1 and "has a gap" not in archiver.log()
    offers = choices_of(output := archive.refusal("--until", at, status=4))
    assert "clocks of the shards" in output
    assert [value in archive.export("--until", point) for point in offers] == [True, False]


@pytest.mark.one_topology(1, "only an unsharded cluster is restored from a node's log")
def test_a_retained_log_and_a_series_use_the_times_of_the_archive(build, in_directory, tmp_path):
    options = ["--keep-log=1", "--wal-max-bytes=64kb", "--snapshot-log-bytes=256kb", "--log-memory-bytes=64kb"]
    cluster, series = Cluster(build, 1, options=options), tmp_path / "series"
    clock, [node] = Clock(build, tmp_path, 100).drive(cluster.nodes), cluster.nodes
    with cluster, Cluster(build, 0) as copy:
        write(cluster)
        clock.set(0)
        in_directory.follow(cluster).wait_for_set()
        write(cluster)
        assert cluster.control("backup", "--to", series, **Clock(build, tmp_path, 86400).variables).returncode == 0
        wait_until("old log files are kept", lambda: node.ask("SET", "pad", os.urandom(100000)) and len(
            list(node.data.glob("kept-log/raft.db.?"))) > 2)
        states = []
        for seconds in (0, 0, 365 * 86400, 50):
            clock.set(seconds)
            node.ask("CONFIG", "SET", "keep-log", 2 + len(states))  # The node then looks for old files.
            states += [(write(cluster, shards=[0]), clock.now())]
            in_directory.catch_up(cluster)
        node.stop()

        def restore(until, status=0):
            [new] = copy.prepare(joins=False)
            output = in_directory.run("restore", series, new.data, "--id", new.name, "--raft",
                                      f"127.0.0.1:{new.raft}", "--log", node.data, "--until", until, status=status)
            return output if status else copy.start([new])[0].ask("GET", "key-0-0")

        own, archived = (in_directory.run("log", source, "--key", "key-0-0")
                         for source in (node.data, in_directory.location))
        for value, at in states:
            assert 0 < seconds_of(at) - find_write(own, value) < 20
            assert find_write(own, value) == find_write(archived, value)
        assert restore(time_text(find_write(own, states[1][0]) - 0.002)) == states[0][0]
        offers = choices_of(restore(states[2][1], status=4))
        assert restore(offers[0]) == states[2][0]


@SAME_ON_SHARDS
@WRITERS
def test_backups_are_ordered_by_the_log(new_cluster, build, in_s3, tmp_path, is_old):
    cluster, writer = new_cluster(nodes=3, options=["--request-timeout=1000"]), release_0_4() if is_old else build
    leader = cluster.leader()
    stale = next(node for node in cluster.nodes if node is not leader)

    def upload(node, *words, **variables):
        done = quorumctl(writer, "backup", "--to", in_s3.location, "-p", node.port, *words,
                         **in_s3.variables, **variables)
        assert done.returncode == 0, done.stderr

    leader.ask("SET", "balance", "older")
    upload(leader, **Clock(build, tmp_path, 600).variables)
    wait_until("the node has the write", lambda: stale.ask("GET", "balance") == b"older")
    others = [node for node in cluster.nodes if node is not stale]
    for node in others:
        node.kill()
    stale.pause()
    leader = cluster.start(others)[0]
    leader.ask("SET", "balance", "newer")
    upload(leader)
    assert b"newer" in in_s3.export()
    assert cluster.control("backup", "--to", tmp_path / "series", "-p", leader.port).returncode == 0
    archiver = in_s3.follow(cluster, "-p", leader.port)
    archiver.wait_for_set()
    leader.ask("SET", "balance", "newest")
    in_s3.wait_for(b"newest", 1)
    archiver.stop()
    for node in others:
        node.kill()
    stale.resume()
    upload(stale, *(() if is_old else ("--keep", 1)))
    assert b"newest" in in_s3.export() and len(in_s3.names("/backups/")) >= 2
    assert "the archive ends" in in_s3.refusal("--until", time_text(time.time() + 3600), status=4)
    assert "has older data" in in_s3.run("backup", "--to", tmp_path / "series", "-p", stale.port, status=1)


@SAME_ON_SHARDS
def test_backups_that_are_dated_ahead_do_not_hold_up_later_times(build, in_s3, tmp_path):
    cluster, states = Cluster(build, 1), []
    clock = Clock(build, tmp_path).drive(cluster.nodes)
    with cluster:
        for seconds in (0, 3600, 3600, 0, 0):
            clock.set(seconds)
            wait_until("the node follows its clock", lambda: write(cluster) and abs(
                int(cluster.running().info("raft")["raft_clock_error_ms"])) < 500)
            value = write(cluster)
            in_s3.run("backup", "--to", in_s3.location, "-p", cluster.running().port)
            states.append((value, clock.now()))
    for value, at in (states[0], *states[3:]):
        assert value in in_s3.export("--until", at)
    output = in_s3.run("export", tmp_path / "rdb", "--from", in_s3.location, "--until", states[3][1])
    assert states[0][0] in in_s3.export("--until", re.search(r"older data is dated.*--until (\S+)", output)[1])
