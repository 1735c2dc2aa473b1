"""test_cold_overload.py -- more cold reads than the disk can serve within request-timeout."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import pytest

from cold_data import KEYS, figure, filled, value_of
from lib.cluster import PATIENT, wait_until

CLIENTS, DEPTH = 200, 30


@pytest.mark.long
@pytest.mark.parametrize("command", ["GET", "MGET"])
def test_a_queue_for_the_disk_fails_no_read_and_lets_single_reads_pass(new_cluster, build, tmp_path, command):
    cluster = filled(new_cluster, 1, *PATIENT)
    for node in cluster.nodes:
        node.ask("SAVE")
        node.environment = {"LD_PRELOAD": f"{build}/disk_faults_preload.so", "DISK_FAULTS": f"{tmp_path}/"}
        node.restart("--debug-value-memory=1000000", "--request-timeout=4000")
        (tmp_path / str(node.pid)).write_text(f"READS {12 * len(cluster.shards)}")
    leader = cluster.leader()
    wait_until("all shards answer", lambda: leader.client()("DBSIZE") == KEYS)

    def loads():
        return figure(leader, "cold_reads") * len(cluster.shards)

    def read(client, first):
        numbers = range(first, first + DEPTH)
        keys = [f"key:{i}" for i in numbers]
        replies = client.ask("MGET", *keys) if command == "MGET" else client.pipeline(("GET", key) for key in keys)
        return {reply for reply, i in zip(replies, numbers) if reply != value_of(i)}

    with ExitStack() as stack, ThreadPoolExecutor(CLIENTS) as pool:
        single, *clients = (stack.enter_context(leader.client()) for _ in range(CLIENTS + 1))
        results = [pool.submit(read, client, i * DEPTH) for i, client in enumerate(clients)]
        wait_until("the disks are busy", lambda: loads() > 500)
        before = loads()
        for i in range(CLIENTS * DEPTH, CLIENTS * DEPTH + 12):
            assert single.ask("GET", f"key:{i}") == value_of(i)
            single.ask("INCR", f"visits:{i}")
        passed_by = loads() - before
        assert not set().union(*(result.result() for result in results))
    print(f"{passed_by} loads during 12 single reads, {loads()} in all, {figure(leader, 'cold_pauses')} pauses")
    assert passed_by < 12 * CLIENTS
    assert loads() < 2 * CLIENTS * DEPTH
