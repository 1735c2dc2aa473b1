"""test_large_pipelines.py -- a client gets every reply of a pipeline that is larger than the node's buffers."""

import os

CLUSTER = {"options": ["--client-output-buffer-limit=normal 32mb 0 0"]}
MB = 1 << 20


def test_a_client_may_send_a_whole_pipeline_before_it_reads(cluster):
    key, value = cluster.key_in(1, "ahead"), os.urandom(MB)
    with cluster.client() as client:
        client.ask("SET", key, value)
        replies = client.pipeline([("GET", key), ("ECHO", value)] * 40)
    assert replies.count(value) == 80


def test_a_client_gets_all_large_elements_that_it_pops(cluster):
    key, value = cluster.key_in(1, "jobs"), os.urandom(MB)
    with cluster.client() as client:
        client.pipeline([("RPUSH", key, value)] * 48)
        replies = client.pipeline([("LPOP", key)] * 24 + [("LMPOP", 1, key, "LEFT", "COUNT", 2)] * 12)
    assert replies == [value] * 24 + [[key.encode(), [value] * 2]] * 12
