"""test_outages.py -- long uploads and retention continue after outages, and leave no pieces behind."""

import os
import re
import struct
import threading

import pytest

from archives import data_of, settle_sets
from lib import s3
from lib.cluster import PATIENCE_SECONDS, PATIENT, released_build, wait_until

MB = 1 << 20
ATTEMPTS = 7  # of a request, before the archiver reports an outage


@pytest.fixture
def filled(new_cluster, shards):
    """The snapshot of the last shard has two pieces."""
    cluster = new_cluster(1, PATIENT)
    cluster.running(2).ask("SET", cluster.key_in(2, "large"), os.urandom(5 * MB))
    return cluster


def last_shard(cluster):
    return f"shard-{len(cluster.shards) - 1:02}"


def interrupt(archive, cluster, fault=s3.slow_down):
    """Starts an archiver whose uploads fail after the first piece of the last shard."""
    outage = archive.s3.inject(fault, f"PUT .*/{last_shard(cluster)}.*/files/", s3.ALWAYS, skip=1)
    archiver = archive.follow(cluster)
    wait_until("the second piece fails", lambda: outage.hits)
    cluster.running(2).ask("INCR", cluster.key_in(2, "visits"))
    return archiver, outage


def assert_is_clean(archive, cluster):
    def are_all_named():
        manifests = b"".join(map(archive.contents, archive.names("/snapshots/")))
        pieces = (name.split("/")[-1].split("-") for name in archive.names("/files/"))
        return all(struct.pack("<QQ", int(detail), int(digest, 16)) in manifests for _, detail, digest, _ in pieces)
    wait_until("every piece belongs to a snapshot", are_all_named)
    archive.catch_up(cluster)
    assert archive.data() == data_of(cluster.running())
    archive.verify()


@pytest.mark.long
@pytest.mark.parametrize("fault", [s3.slow_down, s3.internal_error, s3.reset, s3.stall],
                         ids=["503", "500", "reset", "timeout"])
def test_a_snapshot_continues_after_an_outage(filled, in_s3, fault):
    archiver, outage = interrupt(in_s3, filled, fault)
    uploaded = set(in_s3.names("/files/"))
    archiver.wait_for_log("keeps trying")
    outage.times = 0
    archiver.wait_for_set()
    assert uploaded < set(in_s3.names("/files/"))
    assert_is_clean(in_s3, filled)


@pytest.mark.long
@pytest.mark.one_topology(3, "one shard's upload must hang while another's succeeds")
@pytest.mark.parametrize("hung", [0, 2])
def test_a_hung_upload_is_not_blamed_on_its_shard(new_cluster, in_s3, hung):
    cluster = new_cluster(1, PATIENT)
    archiver = in_s3.follow(cluster)
    archiver.wait_for_set()
    outage = in_s3.s3.inject(s3.stall, f"PUT .*/shard-{hung:02}.*/log/", s3.ALWAYS)
    cluster.running().ask("SET", cluster.key_in(hung), 1)
    wait_until("the upload hangs", lambda: outage.hits)
    cluster.running().ask("SET", cluster.key_in(1), 1)
    wait_until("the archiver reports it", lambda: re.search("waited for a point|keeps trying", archiver.log()))
    assert "holds it up" not in archiver.log()


@pytest.mark.long
def test_a_restart_of_the_node_leaves_no_pieces(filled, in_s3):
    # The archiver must need the node for a third piece.
    filled.running(2).ask("SET", filled.key_in(2, "more"), os.urandom(4 * MB))
    archiver, outage = interrupt(in_s3, filled, s3.slow_down)
    filled.running(2).restart()
    outage.times = 0
    archiver.wait_for_set()
    assert_is_clean(in_s3, filled)


@pytest.mark.long
def test_no_manifest_names_a_piece_that_was_deleted_during_the_upload(filled, in_s3):
    def tag_of(name):
        return int(name.split("-")[-3]) & 0xffff
    deleted_tags = set()

    def delete_pieces(exchange):
        reply = exchange.forward()
        for name in in_s3.names("/files/"):
            if last_shard(filled) in name:
                in_s3.write(name, None)
                deleted_tags.add(tag_of(name))
        exchange.answer(reply)
    in_s3.s3.inject(delete_pieces, f"PUT .*/{last_shard(filled)}.*/files/")
    in_s3.follow(filled).wait_for_set()
    assert_is_clean(in_s3, filled)
    assert deleted_tags.isdisjoint(map(tag_of, in_s3.names("/files/")))  # A late deletion would hit nothing.


@pytest.mark.long
def test_a_killed_archiver_leaves_no_pieces(filled, in_s3):
    first, outage = interrupt(in_s3, filled, s3.stall)
    first.kill()
    outage.times = 0
    in_s3.follow(filled).wait_for_set()
    assert_is_clean(in_s3, filled)
    in_s3.build = released_build("680aa60e") or pytest.skip("the history lacks version 0.5.0")
    in_s3.verify()  # That version knows neither tags nor the folder "abandoned".


@pytest.mark.long
def test_an_archiver_keeps_the_pieces_of_a_manifest_that_seemed_to_fail(filled, in_s3):
    pieces = set()

    def refuse(exchange):
        pieces.update(name for name in in_s3.names("/files/") if last_shard(filled) in name)
        s3.error(403, "AccessDenied")(exchange)
    in_s3.s3.inject(refuse, f"PUT .*/{last_shard(filled)}.*/snapshots/")
    archiver = in_s3.follow(filled)
    # A refusal stops the archiver only if it has not archived anything yet.
    wait_until("the archiver has reacted",
               lambda: archiver.process.poll() is not None or "set of snapshots is complete" in archiver.log())
    assert pieces and pieces <= set(in_s3.names("/files/"))


@pytest.mark.long
@pytest.mark.parametrize("last_piece", ["before the sweep", "during the sweep"])
def test_a_late_manifest_finds_all_its_pieces(filled, in_s3, last_piece):
    release, arrived = threading.Event(), threading.Event()

    def delay(exchange):
        release.wait(PATIENCE_SECONDS)
        exchange.forward()
        arrived.set()
    manifest = in_s3.s3.inject(delay, f"PUT .*/{last_shard(filled)}.*/snapshots/", s3.ALWAYS)
    first = in_s3.follow(filled)
    wait_until("the manifest is on its way", lambda: manifest.hits)
    first.kill()
    manifest.times = 0
    if last_piece == "during the sweep":
        last, = (name for name in in_s3.names("/files/") if last_shard(filled) in name and int(name.split("-")[-3]) % 2)
        stored = in_s3.read(last)
        in_s3.write(last, None)

        def complete_upload(exchange):
            in_s3.write(last, stored)
            exchange.answer(exchange.forward())
        in_s3.s3.inject(complete_upload, "PUT .*/abandoned/")
    in_s3.follow(filled).wait_for_set()
    release.set()
    wait_until("the manifest arrives", arrived.is_set)
    assert_is_clean(in_s3, filled)


@pytest.mark.long
def test_a_standby_that_shares_the_outage_does_not_take_over(filled, in_s3):
    active, outage = interrupt(in_s3, filled)
    standby = in_s3.follow(filled)
    standby.wait_for_log("on standby")
    in_s3.s3.is_down = True
    standby.wait_for_log("takes over only once")
    in_s3.s3.is_down, outage.times = False, 0
    active.wait_for_set()
    assert "on standby" not in active.log()
    active.kill()
    standby.wait_for_log("archiving cluster")
    assert_is_clean(in_s3, filled)


@pytest.mark.long
def test_a_large_entry_continues_with_its_next_part(filled, in_s3):
    in_s3.follow(filled).wait_for_set()
    outage = in_s3.s3.inject(s3.reset, "PUT .*partNumber=2", 2 * ATTEMPTS)
    filled.running(2).ask("SET", filled.key_in(2, "large"), os.urandom(9 * MB))
    assert_is_clean(in_s3, filled)
    assert outage.hits == outage.times and not in_s3.s3.uploads()
    assert sum("partNumber=1" in request for request in in_s3.s3.requests) == 1


@pytest.mark.long
def test_retention_continues_to_check_a_set_after_an_outage(filled, in_s3):
    archiver = in_s3.follow(filled, "--every", "1s")
    archiver.wait_for_set(2)
    archiver.stop()
    settle_sets(in_s3, filled)
    in_s3.s3.forget()
    download = f"GET [^?]*/{last_shard(filled)}[^?]*/files/"
    outage = in_s3.s3.inject(s3.slow_down, download, 3 * ATTEMPTS, skip=1)
    in_s3.follow(filled, "--keep", 1).wait_for_log("deleted the archive before")
    assert sum(bool(re.match(download, request)) for request in in_s3.s3.requests) == outage.times + 2
