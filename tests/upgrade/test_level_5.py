"""test_level_5.py -- a cluster of version 0.4.0 with documents, sketches, indexes and an archive."""

import json
import time

import pytest

from archives import Archive, data_of, time_text
from lib.cluster import LATEST_LEVEL, Cluster, Error, eventually, quorumctl, released_build
from lib.module_values import define_index, found_keys, write_indexed, write_module_values
from rolling_load import Load, change_version, crash_and_compare, levels

ROWS = json.dumps({"rows": [{"id": 2**63 + i, "n": i, "tags": ["a", "b"][:i % 3]} for i in range(600)]})
# Feature level 6 gives each of these another result, or stores it differently.
CORRECTED = [
    ("JSON.NUMINCRBY", "$..[?(@==7)]", 100),
    ("JSON.DEL", f"$.rows[?(@.id=={2**63 + 2})].id"),
    ("JSON.SET", '$.rows[?(@.tags[*]=="a")].n', -1),
    ("JSON.DEL", "$.rows[?(@.n>300)]"),
    ("JSON.ARRAPPEND", "$.rows[*,0].tags", '"c"'),
]


@pytest.fixture(scope="module")
def old():
    return released_build("b946359b") or pytest.skip("this clone has no history")


def write_corrected(cluster, prefix):
    """Returns the replies, and then the documents."""
    keys = [cluster.key_in(shard, prefix) for shard in range(3)]
    with cluster.client() as client:
        replies = [client.ask("JSON.SET", key, "$", ROWS) for key in keys]
        replies += [client(name, key, *more) for key in keys for name, *more in CORRECTED]
        replies.append(client("JSON.MSET", keys[0], "$.first", 1, keys[0], "$.absent.second", 2))
        # Level 6 erases the name "first", which changes the state hash of the third entry.
        stream = f"{prefix}-stream"
        replies += client.pipeline([["XADD", stream, 1, "first", 1], ["XADD", stream, 2, "second", 2],
                                    ["XDEL", stream, 1], ["XADD", stream, 3, "first", 3]])
        return replies + [client.ask("JSON.GET", key) for key in keys]


def old_data(node):
    return {key: value for key, value in data_of(node).items() if not key.startswith((b"load-", b"caught-up"))}


@pytest.mark.long
def test_it_is_upgraded_node_by_node_under_load_and_its_files_open(build, old, shards, tmp_path):
    with Cluster(old, shards, 3, ["--disk-reserve=0"]) as cluster, Archive(old, tmp_path) as archive:
        first = cluster.running()
        eventually("all shards have JSON", lambda: first.ask("JSON.MGET", "a", "b", "c", "$"))
        archiver = archive.follow(cluster)
        archiver.wait_for_set()
        with first.client() as client:
            write_module_values(client, "value-", has_series=False)
            define_index(client)
            indexed = write_indexed(client)
        old_results = write_corrected(cluster, "old")
        assert not any(isinstance(reply, Error) for reply in old_results), old_results
        before = old_data(first)
        backup = tmp_path / "backup.db"
        assert cluster.control("backup", backup).returncode == 0
        archive.catch_up(cluster)
        moment = time_text(time.time())
        for node in cluster.nodes:
            eventually("the node has its index", lambda n=node: n.ask("FT.SEARCH", "alias", "*"))
        loads = {node: Load(cluster, node) for node in cluster.nodes}

        # Each node replays its whole log, because none has saved a snapshot since these writes.
        for node in sorted(cluster.nodes, key=lambda node: (node.name, -node.shard)):
            assert levels(cluster.shards[node.shard]) == {"5"}
            if node is cluster.shards[-1][-1]:  # the first shard is about to reach level 6
                assert write_corrected(cluster, "mixed") == old_results
                before = old_data(first)
            change_version(node, build, loads)
        eventually("the level rises", lambda: levels(cluster.nodes) == {str(LATEST_LEVEL)})
        assert write_corrected(cluster, "load-new") != old_results
        archive.build = cluster.build = build
        archive.catch_up(cluster)  # the old archiver still runs
        archiver.stop()
        archive.follow(cluster)
        for load in loads.values():
            load.await_progress()
            load.pause.acquire()
        archive.catch_up(cluster)
        after = data_of(first)
        assert old_data(first) == before

        crash_and_compare(cluster)
        assert data_of(first) == after

        at_first = {key: value for key, value in before.items() if not key.startswith(b"mixed")}
        archive.verify("--full")
        assert archive.data() == after
        with archive.restored("--until", moment) as (node, _), node.client() as client:
            assert old_data(node) == at_first
            assert found_keys(client, "alias") == indexed
        with Cluster(build, 0) as restored:
            [node] = restored.prepare()
            done = quorumctl(build, "restore", backup, node.data, "--id", node.name, "--raft", f"127.0.0.1:{node.raft}")
            assert done.returncode == 0, done
            restored.start([node])
            assert old_data(node) == at_first
            with node.client() as client:
                assert found_keys(client, "alias") == indexed
