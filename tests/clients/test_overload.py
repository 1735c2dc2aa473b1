"""A bulk load over RESP and HTTP is slowed down, fails nobody, and is reported."""

import re
import socket
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager
from http.client import HTTPConnection

import pytest

from lib.cluster import PATIENT, Cluster, eventually, slot_of, wait_until
from lib.resp import encode

WRITERS, VALUE = 40, bytes(200_000)


def test_a_bulk_load_is_slowed_and_reported(build, shards, tmp_path):
    cluster, stop = Cluster(build, shards, 1, PATIENT), threading.Event()
    slow, origin = cluster.nodes[0], cluster.nodes[-1]
    slow.environment = {"LD_PRELOAD": f"{build}/disk_faults_preload.so", "DISK_FAULTS": f"{tmp_path}/"}

    def write(number):
        with origin.client() as client:
            while not stop.is_set():
                if number % 2:
                    assert client.pipeline([("SET", key, VALUE)] * 2) == [b"OK"] * 2
                else:
                    origin.open("/cmd", b'["SET", "%s", "%s"]' % (key.encode(), b"x" * len(VALUE))).read()

    with cluster, ThreadPoolExecutor(WRITERS) as pool:
        key, cause = cluster.key_in(0), "disk" if shards == 1 else "shard"
        assert origin.info()["backpressure_cause"] == "none"
        (tmp_path / str(slow.pid)).write_text("100")
        writers = [pool.submit(write, number) for number in range(WRITERS)]
        try:
            wait_until("INFO names the cause", lambda: origin.info()["backpressure_cause"] == cause)
            wait_until("connections wait", lambda: origin.info()["backpressure_clients"] != "0")
            wait_until("the metrics name it", lambda: re.search(
                rf'quorum_backpressure{{cause="{cause}"}} 1', origin.open("/metrics").read().decode()))
            wait_until("doctor names it", lambda: "being slowed by its disk" in cluster.control("doctor").stdout)
            assert origin.ask("INCR", f"{{{key}}}visits") == 1
            with origin.client() as client:  # It closes without reading, so its first reply causes a reset.
                client.socket.sendall(encode("RPUSH", f"{{{key}}}list", VALUE[:1000]) * 50)
            wait_until("a closed client's writes have run", lambda: origin.ask("LLEN", f"{{{key}}}list") == 50)
        finally:
            stop.set()
            (tmp_path / str(slow.pid)).unlink()
        for writer in writers:
            writer.result()
        assert int(origin.info()["backpressure_wait_ms"]) > 0


@pytest.mark.long
@pytest.mark.one_topology(1, "each leader watches its own disk")
def test_overload_does_not_keep_a_leader_whose_disk_lags(build, tmp_path):
    cluster, stop = Cluster(build, 1, 3, [*PATIENT, "--request-timeout=200000"]), threading.Event()
    for node in cluster.nodes:
        node.environment = {"LD_PRELOAD": f"{build}/disk_faults_preload.so", "DISK_FAULTS": f"{tmp_path}/"}

    def write():
        with leader.client() as client:
            while not stop.is_set():
                client.pipeline([("SET", "key", VALUE)] * 2)

    with cluster, ThreadPoolExecutor(WRITERS) as pool:
        leader = cluster.leader()
        for node in cluster.nodes:
            (tmp_path / str(node.pid)).write_text("100")
        for _ in range(WRITERS):
            pool.submit(write)
        try:
            wait_until("connections wait", lambda: leader.info()["backpressure_clients"] != "0")
            leader.ask("CONFIG", "SET", "slow-disk-ms", 300)
            (tmp_path / str(leader.pid)).write_text("1000")
            leader.wait_for_log("(slow-disk-ms is 300)")
        finally:
            stop.set()
            for node in cluster.nodes:
                (tmp_path / str(node.pid)).unlink()


@contextmanager
def overloaded_move(cluster):
    """Yields the number of a move from shard 0, and the set of the replies that the writers get."""
    stop, replies, tags = threading.Event(), set(), [cluster.key_in(0), cluster.key_in(1)]

    def write(number):
        with cluster.nodes[number // 2 % len(cluster.nodes)].client() as client:
            while not stop.is_set():
                replies.add(client("SET", f"{{{tags[number % 2]}}}{number % 20}", VALUE[:100_000]))

    with ThreadPoolExecutor(120) as pool:
        writers = [pool.submit(write, number) for number in range(120)]
        try:
            wait_until("the slot has data", lambda: cluster.running().ask("DBSIZE") == 20)
            yield cluster.running().ask("QUORUM", "MOVE-SLOTS", slot_of(tags[0]), 1), replies
        finally:
            stop.set()
        for writer in writers:
            writer.result()


@pytest.mark.long
@pytest.mark.one_topology(3, "a move needs several shards")
@pytest.mark.parametrize("fault", ["2000", "HANG"])
def test_neither_a_move_nor_one_slow_follower_keeps_a_slow_leader(build, tmp_path, fault):
    cluster = Cluster(build, 2, [5, 1], [*PATIENT, "--request-timeout=200000"])
    for node in cluster.nodes:
        node.environment = {"LD_PRELOAD": f"{build}/disk_faults_preload.so {build}/disk_rate_preload.so",
                            "DISK_FAULTS": f"{tmp_path}/", "DISK_RATE": "3"}
    with cluster, overloaded_move(cluster) as (move, _):
        leader = cluster.leader()
        follower = next(node for node in cluster.shards[0] if node is not leader)
        wait_until("the source exports", lambda: "copying" in leader.info().get("shard_move", ""))
        faults = {cluster.leader(1): "HANG", follower: fault, leader: fault}  # The move cannot end.
        try:
            for node, text in faults.items():
                (tmp_path / str(node.pid)).write_text(text)
            leader.ask("CONFIG", "SET", "slow-disk-ms", 1000)
            leader.wait_for_log("(slow-disk-ms is 1000)")
            assert f"move {move} of" not in leader.log().partition("(slow-disk-ms is")[0], "the move ended first"
        finally:
            for node in faults:
                (tmp_path / str(node.pid)).unlink()


@pytest.mark.long
@pytest.mark.one_topology(3, "a move needs several shards")
def test_a_move_on_equally_slow_disks_fails_no_write(build):
    cluster = Cluster(build, 2, 3, ["--request-timeout=2000", "--snapshot-log-bytes=4gb"])
    for node in cluster.nodes:
        node.environment = {"LD_PRELOAD": f"{build}/disk_rate_preload.so", "DISK_RATE": "1"}
    with cluster, overloaded_move(cluster) as (move, replies):
        assert cluster.await_move(move) == "done"
    assert replies == {b"OK"}


def fill_maxclients(node, stack, count):
    first = stack.enter_context(node.client())
    wait_until("earlier clients are gone", lambda: first.info()["connected_clients"] == "1")
    return [first] + [stack.enter_context(node.client()) for _ in range(count - 1)]


@pytest.mark.parametrize("files", [4096, 250], ids=["spare-descriptors", "no-spare-descriptors"])
def test_half_closed_clients_get_their_replies_at_maxclients(build, shards, tmp_path, files):
    cluster = Cluster(build, shards, 1, [*PATIENT, "--maxclients=10"])
    slow, origin = cluster.nodes[0], cluster.nodes[-1]
    slow.environment = {"LD_PRELOAD": f"{build}/disk_faults_preload.so", "DISK_FAULTS": f"{tmp_path}/"}
    origin.wrapper = ["prlimit", f"--nofile={files}"]
    with cluster, ExitStack() as stack:
        key = cluster.key_in(0)
        admin, first, *waiting = fill_maxclients(origin, stack, 10)
        (tmp_path / str(slow.pid)).write_text("HANG")
        first.send("SET", key, bytes(8_000_000))
        wait_until("that write fills the window", lambda: int(admin.info()["total_net_input_bytes"]) > 8_000_000)
        for client in waiting:
            client.send("SET", key, VALUE[:30_000])
            client.socket.shutdown(socket.SHUT_WR)
        wait_until("the writes wait", lambda: int(admin.info()["backpressure_clients"]) >= len(waiting) - 1)
        with origin.client() as newcomer:
            assert newcomer("PING") == b"PONG" if files == 4096 else "max number" in newcomer.read()
        (tmp_path / str(slow.pid)).unlink()
        assert [client.read() for client in waiting] == [b"OK"] * len(waiting)


@pytest.mark.long
def test_overdue_writes_of_clients_that_hung_up_make_room_with_an_error(build, shards):
    cluster = Cluster(build, shards, 1, ["--maxclients=60", "--request-timeout=2000"])
    slow, origin = cluster.nodes[0], cluster.nodes[-1]
    slow.environment = {"LD_PRELOAD": f"{build}/disk_rate_preload.so", "DISK_RATE": "1"}
    origin.wrapper = ["prlimit", "--nofile=260"]
    with cluster, ExitStack() as stack:
        key = cluster.key_in(0)
        clients = fill_maxclients(origin, stack, 60)
        for client in clients:
            client.socket.sendall(encode("RPUSH", key, VALUE[:60_000]) * 3)
            client.socket.shutdown(socket.SHUT_WR)
        with ThreadPoolExecutor(1) as pool:
            replies = pool.submit(lambda: [c.socket.makefile("rb").read().splitlines() for c in clients])
            while not replies.done():  # Newcomers keep the node at maxclients.
                stack.enter_context(origin.client())
                time.sleep(0.05)
        stack.close()
        cut = [lines for lines in replies.result() if sum(line.startswith(b":") for line in lines) < 3]
        assert any(b"max number" in lines[-1] for lines in cut)
        assert all(len(lines) >= 3 or b"max number" in lines[-1] for lines in cut)
        unknown = sum(line.startswith(b"-UNKNOWN") for lines in cut for line in lines)
        pushed = sum(line.startswith(b":") for lines in replies.result() for line in lines)
        assert pushed <= eventually("the node accepts a client", lambda: origin.ask("LLEN", key)) <= pushed + unknown


@pytest.mark.long
@pytest.mark.one_topology(3, "only a forwarding node reads the end of a waiting client's input")
def test_a_long_wait_for_a_turn_fails_no_half_closed_or_http_client(build, tmp_path):
    cluster = Cluster(build, 3, 1, ["--request-timeout=200000", "--slow-disk-ms=0"])
    slow, origin = cluster.nodes[0], cluster.nodes[-1]
    slow.environment = {"LD_PRELOAD": f"{build}/disk_faults_preload.so", "DISK_FAULTS": f"{tmp_path}/"}
    with cluster, origin.client() as first, ExitStack() as stack, origin.client() as client, \
            closing(HTTPConnection("127.0.0.1", origin.http, timeout=60)) as http:
        key = cluster.key_in(0)
        (tmp_path / str(slow.pid)).write_text("HANG")
        first.send("SET", key, bytes(8_000_000))
        wait_until("that write fills the window", lambda: int(origin.info()["total_net_input_bytes"]) > 8_000_000)
        for _ in range(20):  # Retries let a few writes leave the queue, so these stay ahead.
            stack.enter_context(origin.client()).send("SET", key, VALUE[:25_000])
        wait_until("they wait", lambda: int(origin.info()["backpressure_clients"]) >= 15)
        client.send("SET", key, VALUE[:30_000])
        client.socket.shutdown(socket.SHUT_WR)
        http.request("POST", "/cmd", f'["SET", "{key}", "{"x" * 30_000}"]', {"Content-Type": "application/json"})
        time.sleep(63)  # This exceeds RESP_HALF_CLOSED_MS and HTTP_ANSWER_MS_MAX.
        (tmp_path / str(slow.pid)).unlink()
        assert (http.getresponse().status, client.read()) == (200, b"OK")


def test_clients_that_hang_up_while_they_wait_do_not_fill_maxclients(build, shards, tmp_path):
    cluster = Cluster(build, shards, 1, [*PATIENT, "--maxclients=50"])
    slow, origin = cluster.nodes[0], cluster.nodes[-1]
    slow.environment = {"LD_PRELOAD": f"{build}/disk_faults_preload.so", "DISK_FAULTS": f"{tmp_path}/"}

    def write_and_hang_up():
        with origin.client() as client:
            client.ask("PING")
            client.send("SET", key, VALUE[:30_000])
        return True

    with cluster, origin.client() as patient:
        key = cluster.key_in(0)
        (tmp_path / str(slow.pid)).write_text("HANG")
        patient.send("SET", key, bytes(8_000_000))
        wait_until("that write fills the window", lambda: int(origin.info()["total_net_input_bytes"]) > 8_000_000)
        for _ in range(120):
            eventually("the node accepts a client", write_and_hang_up)
        (tmp_path / str(slow.pid)).unlink()
        assert patient.read() == b"OK"


@pytest.mark.long
@pytest.mark.parametrize("protocol", ["resp", "resp-arguments", "http"])
def test_waiting_writes_may_exceed_the_memory_of_the_node(build, shards, protocol):
    cluster, value, start = Cluster(build, shards, 1, PATIENT), b"x" * 1_000_000, threading.Barrier(300)
    slow, origin = cluster.nodes[0], cluster.nodes[-1]
    slow.environment = {"LD_PRELOAD": f"{build}/disk_rate_preload.so", "DISK_RATE": "40"}
    origin.wrapper = ["prlimit", f"--data={256 << 20}"]

    def write(_):
        start.wait()
        if protocol == "resp-arguments":
            return origin.ask("MSET", *[key, value[:10_000]] * 100)
        return origin.ask("SET", key, value) if protocol == "resp" else origin.open("/cmd", body).read()

    with cluster, ThreadPoolExecutor(start.parties) as pool:
        key = cluster.key_in(0)
        body = b'["SET", "%s", "%s"]' % (key.encode(), value)
        writes, visits = [pool.submit(write, number) for number in range(start.parties)], 0
        while sum(write.done() for write in writes) < 250:
            origin.ask("INCR", f"{{{key}}}visits")
            visits += sum(write.done() for write in writes) > 50
        assert visits >= 5, "small writes must pass the queue"
        assert all(b"OK" in write.result() for write in writes)


@pytest.mark.long
def test_snapshots_on_a_slow_disk_fail_no_write(build, shards):
    cluster = Cluster(build, shards, [3, 1, 1], ["--maxmemory=100mb", "--maxdata=5gb"])
    for node in cluster.shards[0]:
        node.environment = {"LD_PRELOAD": f"{build}/disk_rate_preload.so", "DISK_RATE": "8"}

    def write(number):
        with cluster.nodes[number % len(cluster.nodes)].client() as client:
            return {reply for lap in range(5) for reply in client.pipeline(
                ("SET", f"{{{tag}}}{number}:{lap}:{i}", VALUE) for i in range(2))}

    with cluster, ThreadPoolExecutor(100) as pool:
        tag = cluster.key_in(0)
        assert set().union(*pool.map(write, range(100))) == {b"OK"}
        assert not any("has made no progress" in node.log() for node in cluster.nodes)


@pytest.mark.long
def test_leader_changes_under_a_bulk_load_fail_no_write(build, shards):
    """The clients keep twice as much outstanding as the disks store within request-timeout.

    Only the first leader saves a snapshot, so the others could leave its log far behind.
    """
    cluster, stop = Cluster(build, shards, [3, 1, 1], ["--snapshot-log-bytes=4gb"]), threading.Event()
    value, laps, killed = b"x" * 100_000, [0] * 250, []
    origins = [cluster.nodes[number % len(cluster.nodes)] for number in range(len(laps))]
    for node in cluster.shards[0]:
        node.environment = {"LD_PRELOAD": f"{build}/disk_rate_preload.so", "DISK_RATE": "10"}

    def write(number, origin):
        depth = (0, 1, 10)[number // len(cluster.nodes) % 3]
        try:
            with origin.client() as client:
                while not stop.is_set():
                    if depth:
                        assert client.pipeline([("SET", key, value)] * depth) == [b"OK"] * depth
                    else:
                        origin.open("/cmd", b'["SET", "%s", "%s"]' % (key.encode(), value)).read()
                    laps[number] += 1
        except OSError:
            if origin not in killed:
                raise

    def await_progress():
        before = sum(laps)
        wait_until("the load advances", lambda: sum(laps) > before + len(laps)
                   or any(writer.result() for writer in writers if writer.done()))

    with cluster, ThreadPoolExecutor(len(laps)) as pool:
        key = cluster.key_in(0)
        for number in range(200):
            cluster.running().ask("SETRANGE", f"{{{key}}}{number}", 1_000_000, "x")
        writers = [pool.submit(write, *pair) for pair in enumerate(origins)]
        try:
            await_progress()
            cluster.leader().ask("BGSAVE")
            for _ in range(5):
                await_progress()
            wait_until("the leader hands over", lambda: cluster.control("transfer").returncode == 0)
            await_progress()
            killed.append(cluster.leader())
            killed[0].kill()
            await_progress()
        finally:
            stop.set()
        for writer in writers:
            writer.result()
