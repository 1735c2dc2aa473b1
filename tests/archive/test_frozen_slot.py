"""test_frozen_slot.py -- replaces a shard from an archive while its slots move."""

import re
import time

import pytest

from archives import Clock
from lib.cluster import PATIENT, Cluster, eventually, slot_of, wait_until

pytestmark = [pytest.mark.long, pytest.mark.one_topology(0, "each test builds the shards that it loses")]


def count_slots(node, kind):
    return int(node.info()[f"shard_slots_{kind}"])


def stop_when_frozen(cluster, slots):
    """Begins to move the slots from shard 1 to shard 2, and leaves shard 2 paused before it accepts."""
    source, target = cluster.running(1), cluster.running(2)
    other_key = cluster.key_in(1, "other")
    target.pause()
    number = cluster.running(0).ask("QUORUM", "MOVE-SLOTS", slots, 2)
    for _ in range(30):  # The two take turns, so that the move advances one step at a time.
        time.sleep(0.3)
        source.ask("DEL", other_key)  # This write waits for a step that a slow disk has delayed.
        if count_slots(source, "frozen"):
            return number
        source.pause()
        target.resume()
        time.sleep(0.3)
        target.pause()
        source.resume()
    pytest.fail("the slot was not frozen")


class Story:
    """Shard 2 has accepted a slot and written to it, while shard 1 is paused with its frozen copy."""

    def __init__(self, cluster, archive, more_slots=0):
        self.cluster, self.archive, self.first = cluster, archive, cluster.running(0)
        self.source, self.target = cluster.running(1), cluster.running(2)
        self.moved, self.kept = cluster.key_in(1, "moved"), cluster.key_in(1, "kept")
        self.archiver = archive.follow(cluster)
        self.clock = Clock(archive.build, archive.directory)
        self.first.ask("MSET", self.moved, "before the move", self.kept, "before the move")
        archive.catch_up(cluster)
        self.unmoved_files = archive.names()
        self.move = stop_when_frozen(cluster, f"{slot_of(self.moved)}-{slot_of(self.moved) + more_slots}")
        self.write(self.source, self.kept, b"while frozen")
        self.unaccepted = self.clock.now()
        self.earlier_files = archive.names("shard-02")
        self.source.pause()
        self.target.resume()
        eventually("the target accepts", lambda: count_slots(self.target, "importing") == 0)
        self.write(self.target, self.moved, b"in the target")
        self.accepted = self.clock.now()

    def write(self, node, key, value):
        node.ask("SET", key, value)
        wait_until("the log is archived", lambda: self.archive.holders(value, "/log/"))

    def return_slot(self):
        assert self.cluster.await_move(self.move) == "done"
        self.cluster.move(slot_of(self.moved), 1)

    def await_second_group(self, shard):
        wait_until("the new nodes have a snapshot", lambda: len({
            name.split("/snapshots/")[0] for name in self.archive.names(f"shard-0{shard}")
            if "/snapshots/" in name}) == 2)

    def lose_both_shards(self, kept_files):
        """Also deletes what the archive has got since those files, except for the target's."""
        self.archiver.kill()
        self.source.kill()
        self.target.kill()
        for name in set(self.archive.names()) - {*kept_files, *self.archive.names("shard-02")}:
            self.archive.write(name, None)

    def start_node(self):
        return self.cluster.start_replacement(self.first)[0]

    def replace(self, shard, node, *words):
        return self.archive.run("shard", "replace", shard, "--with", f"127.0.0.1:{node.port}", "-p", self.first.port,
                                "--from", self.archive.location, *words)

    def expect_all_writes(self, output, kept=b"while frozen"):
        assert self.first.ask("MGET", self.moved, self.kept) == [b"in the target", kept]
        assert re.search(rf"1 slot \({slot_of(self.moved)}\): .* when shard 2 had them", output), output


@pytest.fixture
def story(build, in_directory, request):
    with Cluster(build, 3, options=PATIENT) as cluster:
        yield Story(cluster, in_directory, getattr(request, "param", 0))


def test_a_slot_that_came_back_has_the_writes_of_the_move_target(story):
    cluster, archive = story.cluster, story.archive
    story.source.resume()
    story.return_slot()
    story.first.ask("MSET", story.moved, "later", story.kept, "later")
    archive.catch_up(cluster)
    story.archiver.stop()
    story.source.kill()
    new = story.start_node()
    assert not re.search("shard 2 had them|warning", story.replace(1, new, "--until", story.unaccepted, "--dry-run"))

    files = {name: archive.read(name) for name in archive.names("shard-02")}
    for names, is_truncated in ((files.keys() - story.earlier_files, False),
                                ([name for name in files if "/snapshots/" in name], True)):
        for name in names:
            archive.damage(name, is_truncated)
        assert "these writes will be lost" in story.replace(1, new, "--until", story.accepted, "--dry-run")
        for name in names:
            archive.write(name, files[name])

    story.expect_all_writes(story.replace(1, new, "--until", story.accepted, "--yes"))


@pytest.mark.parametrize("is_archived", [True, False], ids=["archived", "unarchived"])
@pytest.mark.parametrize("first", ["source", "target", "target-and-until"])
def test_both_shards_of_the_move_are_lost(story, first, is_archived):
    story.lose_both_shards(story.archive.names() if is_archived else story.unmoved_files)
    words = ("--exclude", 2) if first == "source" else ()
    if first != "source":
        story.replace(2, story.start_node(), "--exclude", 1, "--yes")
    if first == "target-and-until":
        words = ("--until", story.accepted)
    story.expect_all_writes(story.replace(1, story.start_node(), *words, "--yes"),
                            b"while frozen" if is_archived else b"before the move")


def test_a_time_after_the_replacement_of_the_target_has_its_former_writes(story):
    story.source.kill()
    story.target.kill()
    story.replace(2, new := story.start_node(), "--exclude", 1, "--yes")
    story.await_second_group(2)
    until = story.clock.now()
    story.write(new, story.cluster.key_in(2), b"after the time")
    story.expect_all_writes(story.replace(1, story.start_node(), "--until", until, "--yes"))


def test_a_shard_that_is_lost_again_keeps_its_writes_since_the_move_was_rolled_back(story):
    story.source.kill()
    story.target.kill()
    story.replace(1, new := story.start_node(), "--exclude", 2, "--yes")
    story.write(new, story.moved, b"after the rollback")
    story.await_second_group(1)
    story.archiver.kill()
    new.kill()
    story.replace(1, story.start_node(), "--exclude", 2, "--yes")
    assert story.first.ask("GET", story.moved) == b"after the rollback"


@pytest.mark.parametrize(("story", "has_until"), [(0, False), (1, False), (0, True)], indirect=["story"],
                         ids=["all-slots", "one-of-two-slots", "until"])
def test_the_slot_came_back_after_the_archived_log_of_the_source_ends(story, has_until):
    cluster, archive = story.cluster, story.archive
    story.source.kill()  # It loses the target's reply, so the slot stays frozen.
    story.target.pause()
    story.source.restart()
    story.write(story.source, cluster.key_in(1, "restart"), b"after the restart")
    earlier_files = archive.names()
    story.target.resume()
    story.return_slot()
    story.write(story.target, cluster.key_in(2), b"after the return")
    words = ("--until", story.clock.now()) if has_until else ()
    story.write(story.target, cluster.key_in(2), b"at the end")
    story.lose_both_shards(earlier_files)
    story.expect_all_writes(story.replace(1, story.start_node(), *words, "--exclude", 2, "--yes"))


def test_a_time_that_the_clock_of_the_target_repeats_ends_in_a_warning(build, in_directory):
    with Cluster(build, 3, options=PATIENT) as cluster:
        clock = Clock(build, in_directory.directory).drive(cluster.shards[2])
        cluster.running(2).restart()
        cluster.settle()
        story = Story(cluster, in_directory)
        story.source.resume()
        story.return_slot()
        clock.set(-600)
        story.write(story.target, cluster.key_in(2), b"after the step")
        story.source.kill()
        output = story.replace(1, story.start_node(), "--until", story.accepted, "--yes")
        assert "is ambiguous" in output and "these writes will be lost" in output, output
        assert story.first.ask("MGET", story.moved, story.kept) == [b"before the move", b"while frozen"]


def test_a_slot_that_came_later_has_no_writes_after_the_wanted_time(build, in_directory):
    """Shard 2 marks a point late, so that point has a write of shard 2 from after the time."""
    with Cluster(build, 3, options=PATIENT) as cluster:
        key, donor = cluster.key_in(2), cluster.running(2)
        in_directory.follow(cluster)
        donor.ask("SET", key, "good")
        in_directory.catch_up(cluster)
        with donor.client() as client:
            client.ask("PING")
            donor.pause()
            time.sleep(2.5)
            until = Clock(build, in_directory.directory).now()
            client.send("SET", key, "bad")
            donor.resume()
            assert client.read() == b"OK"
        cluster.move(slot_of(key), 1)
        in_directory.catch_up(cluster)
        cluster.running(1).kill()
        [new] = cluster.start_replacement(cluster.running())
        output = in_directory.run("shard", "replace", 1, "--with", f"127.0.0.1:{new.port}", "-p", donor.port,
                                  "--from", in_directory.location, "--until", until, "--yes")
        assert donor.ask("GET", key) == b"good", output
        assert all(shown.replace(" ", "T") <= until for shown in re.findall(r"the data of (.*?Z)", output)), output


def test_a_target_that_serves_keeps_the_slot_although_it_is_excluded(story):
    story.source.kill()
    output = story.replace(1, story.start_node(), "--exclude", 2, "--yes")
    assert "--exclude 2 is ignored" in output and "to shard 2 is completed" in output, output
    assert story.first.ask("MGET", story.moved, story.kept) == [b"in the target", b"while frozen"]
