"""A bulk load over RESP and HTTP is slowed down, fails nobody, and is reported."""

import re
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib.cluster import PATIENT, Cluster, eventually, wait_until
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
