"""test_frozen_slot.py -- replaces a shard as of a time at which it had frozen a slot for a move."""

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

    def start_node(self):
        return self.cluster.start_replacement(self.first)[0]

    def replace(self, shard, node, *words):
        return self.archive.run("shard", "replace", shard, "--with", f"127.0.0.1:{node.port}", "-p", self.first.port,
                                "--from", self.archive.location, *words)

    def expect_all_writes(self, output):
        assert self.first.ask("MGET", self.moved, self.kept) == [b"in the target", b"while frozen"]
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


@pytest.mark.parametrize("first", ["source", "target"])
def test_both_shards_of_the_move_are_lost(story, first):
    story.archiver.kill()
    story.source.kill()
    story.target.kill()
    if first == "target":
        story.replace(2, story.start_node(), "--exclude", 1, "--yes")
    words = ("--until", story.accepted) if first == "target" else ("--exclude", 2)
    story.expect_all_writes(story.replace(1, story.start_node(), *words, "--yes"))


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
    story.archiver.kill()
    story.source.kill()
    story.target.kill()
    for name in set(archive.names()) - {*earlier_files, *archive.names("shard-02")}:
        archive.write(name, None)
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
