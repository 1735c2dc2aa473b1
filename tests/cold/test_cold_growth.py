"""test_cold_growth.py -- cached values give their memory to a large write while it runs."""

import pytest

from lib.cluster import Error, wait_until
from test_cold_limits import MB, transact, with_large_values
from test_cold_transactions import read_status

FILL = "for i = ARGV[1], ARGV[2] do redis.call('SET', KEYS[1] .. ':' .. i, ARGV[3]) end"
WRITES = {
    "filters": lambda key: [("BF.RESERVE", f"{key}.{i}", 0.01, 60_000) for i in range(1200)],
    "sketch": lambda key: [("CMS.INITBYDIM", f"{key}.0", 2_500_000, 10)],
    "strings": lambda key: [("EVAL", FILL, 1, key, 0, 3999, b"y" * 25_000)],
}


@pytest.mark.long
@pytest.mark.parametrize("size, write", [(50_000, "filters"), (50_000, "sketch"), (50_000, "strings"),
                                         (2000, "filters")])
def test_a_large_write_takes_the_memory_of_cached_values(new_cluster, size, write):
    cluster, (key, *_) = with_large_values(new_cluster, 1, "--maxmemory=100mb")
    node = cluster.shards[-1][0]
    step = MB // size
    with cluster.client() as client:
        for first in range(0, 130 * step, step):
            fill = ("EVAL", FILL, 1, key, first, first + step - 1, b"x" * size)
            wait_until("the values are stored", lambda fill=fill: client.pipeline([fill]) == [None])
        node.ask("SAVE")
        before = read_status(node, "VmData")
        replies = transact(client, WRITES[write](key))
        assert isinstance(replies, list) and not any(isinstance(reply, Error) for reply in replies), replies
        assert read_status(node, "VmHWM") < before + 50 * MB
        assert read_status(node, "VmData") < before + 50 * MB
        assert client.ask("GET", key) == b"v" * MB
