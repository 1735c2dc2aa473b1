"""test_cold_growth.py -- cached values give their memory to a large write while it runs."""

import pytest

from cold_data import read_status
from lib.cluster import Error, eventually, wait_until
from test_cold_limits import MB, transact, with_large_values

FILL = "for i = ARGV[1], ARGV[2] do redis.call('SET', KEYS[1] .. ':' .. i, ARGV[3]) end"
WRITES = {
    "filters": lambda key: [("BF.RESERVE", f"{key}.{i}", 0.01, 60_000) for i in range(1200)],
    "sketch": lambda key: [("CMS.INITBYDIM", f"{key}.0", 2_500_000, 10)],
    "strings": lambda key: [("EVAL", FILL, 1, key, 0, 3999, b"y" * 25_000)],
    "sort": lambda key: [("RPUSH", f"{key}.0", *[b"z" * 1000] * 2000),
                         ("SORT", f"{key}.0", "ALPHA", *["GET", "#"] * 45, "STORE", f"{key}.1")],
}


def fill_cache(client, key: str, size: int, megabytes: int) -> None:
    step = MB // size
    for first in range(0, megabytes * step, step):
        fill = ("EVAL", FILL, 1, key, first, first + step - 1, b"x" * size)
        wait_until("the values are stored", lambda fill=fill: client.pipeline([fill]) == [None])


@pytest.mark.long
@pytest.mark.parametrize("size, write", [(50_000, "filters"), (50_000, "sketch"), (50_000, "strings"),
                                         (50_000, "sort"), (2000, "filters")])
def test_a_large_write_takes_the_memory_of_cached_values(new_cluster, size, write):
    cluster, (key, *_) = with_large_values(new_cluster, 1, "--maxmemory=100mb")
    node = cluster.shards[-1][0]
    with cluster.client() as client:
        fill_cache(client, key, size, 130)
        node.ask("SAVE")
        before = read_status(node, "VmData")
        replies = transact(client, WRITES[write](key))
        assert isinstance(replies, list) and not any(isinstance(reply, Error) for reply in replies), replies
        assert read_status(node, "VmHWM") < before + 50 * MB
        assert read_status(node, "VmData") < before + 50 * MB
        assert client.ask("GET", key) == b"v" * MB


@pytest.mark.long
@pytest.mark.parametrize("is_one_transaction", [False, True])
def test_unsaved_values_do_not_keep_the_slabs_of_dropped_ones(new_cluster, is_one_transaction):
    cluster, (key, *_) = with_large_values(new_cluster, 1, "--maxmemory=100mb")
    node = cluster.shards[-1][0]
    targets = [f"{key}.{i}" for i in range(190)]
    with node.client() as client:
        for target in targets:
            eventually("the value is stored", lambda target=target: client.ask("SETRANGE", target, MB - 1, "x"))
        fill_cache(client, key, 2000, 130)
        node.ask("SAVE")
        changes = [("SETRANGE", f"{key}:{i}", 0, "y") for i in range(0, 130 * (MB // 2000), 20)]
        if not is_one_transaction:
            client.pipeline(changes)
            changes = []
        copies = [("COPY", key, target, "REPLACE") for target in targets]
        assert "OOM" in transact(client, changes + copies)
        assert client.ask("GET", f"{key}:20") == (b"x" if is_one_transaction else b"y") + b"x" * 1999
        wait_until("the memory of the refused transaction is free again",
                   lambda: transact(client, changes + copies[:90]) == [2000] * len(changes) + [1] * 90)
        assert client.pipeline([("SAVE",), ("GETRANGE", targets[0], -1, -1)]) == [b"OK", b"v"]
