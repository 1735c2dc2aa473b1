"""test_dead_shard.py -- a shard that dies fails only the commands that need it."""

import time

import pytest


@pytest.mark.one_topology(3, "one shard has no healthy keys while it is down")
@pytest.mark.parametrize("command, reply", [("GET", b"1"), ("INCR", 2)])
def test_a_short_timeout_is_not_spent_on_the_shard_of_a_later_command(new_cluster, command, reply):
    cluster = new_cluster(1, ["--request-timeout=1000"])
    client, keys = cluster.client(), [cluster.key_in(shard) for shard in (0, 2, 1)]
    client.ask("MSET", *(word for key in keys for word in (key, 1)))
    cluster.running(2).kill()
    time.sleep(2)  # the link becomes idle, so the next call has to discover the loss
    first, dead, last = client.pipeline((command, key) for key in keys)
    assert (first, last) == (reply, reply)
    assert "CLUSTERDOWN" in dead
