"""test_level_7.py -- time series stay unknown below level 7, and the rise gives no user their writes unasked."""

import pytest

from lib.cluster import Error, eventually, slot_of

WRITES = ["TS.ADD k 1 1", "TS.MADD k 1 1", "TS.INCRBY k 1", "TS.DECRBY k 1", "TS.DEL k 0 1", "TS.CREATE k", "TS.ALTER k",
          "TS.CREATERULE k k AGGREGATION avg 1", "TS.DELETERULE k k"]
# The rules of each user, and the writes that it has after an upgrade from level 5.
USERS = {
    "lost": ("+@timeseries", []),  # Version 0.4.0 stores "+@timeseries -@write" like this.
    "selector": ("+ping (~* +get +@timeseries)", []),
    "reserved": ("+increx +@timeseries", []),
    "kept": ("+@timeseries -@write", []),
    "reader": ("+@read", []),
    "named": ("+ts.add +@timeseries", WRITES[:1]),
    "writer": ("+set +@timeseries", WRITES),  # The level would have stored a later -@write.
    "confirmed": ("+@timeseries +@write", WRITES),
    "admin": ("+@all", WRITES),
}


def set_level(nodes, level):
    for node in nodes:
        node.ask("CONFIG", "SET", "max-feature-level", level)
    eventually(f"the level is {level}", lambda: {node.info("raft")["raft_level"] for node in nodes} == {str(level)})


def writes_of(node, user):
    assert node.ask("ACL", "DRYRUN", user, "TS.GET", "k") == b"OK", user
    return [line for line in WRITES if node.ask("ACL", "DRYRUN", user, *line.split()) == b"OK"]


def modules(node):
    return [module[1] for module in node.ask("MODULE", "LIST")]


@pytest.mark.parametrize("levels", [(7,), (6, 7)], ids=["directly", "through-6"])
def test_users_that_may_have_lost_a_denial_gain_no_writes(new_cluster, levels):
    cluster = new_cluster(1, ["--max-feature-level=5"])
    for name, (rules, _) in USERS.items():
        cluster.running().ask("ACL", "SETUSER", name, "~*", *rules.split())
    for level in levels:
        set_level(cluster.nodes, level)
    for node in cluster.nodes:
        eventually("the shard has the users", lambda n=node: b"-ts.add" in b" ".join(n.ask("ACL", "LIST")))
        assert {name: writes_of(node, name) for name in USERS} == {name: writes for name, (_, writes) in USERS.items()}
    doctor = cluster.control("doctor").stdout
    assert [name for name in USERS if f"the user '{name}'" in doctor] == ["lost", "selector", "reserved", "named"]

    first = cluster.running()
    first.ask("ACL", "SETUSER", "lost", "+@timeseries")
    first.restart("--max-feature-level=7")
    eventually("a later grant survives a restart", lambda: writes_of(first, "lost") == WRITES)
    assert writes_of(first, "selector") == []


@pytest.mark.one_topology(3, "the shards rise at different times")
def test_shards_withhold_the_writes_in_any_order_of_upgrade(new_cluster):
    cluster = new_cluster(1, ["--max-feature-level=5"])
    first, early, late = cluster.nodes
    first.ask("ACL", "SETUSER", "before", "~*", "+@timeseries")
    set_level([early], 7)
    first.ask("ACL", "SETUSER", "after", "~*", "+@timeseries")
    eventually("the shard has the user", lambda: early.ask("ACL", "GETUSER", "after"))
    assert writes_of(early, "before") == writes_of(early, "after") == []
    set_level([first], 7)
    first.ask("ACL", "SETUSER", "before", "+@timeseries")
    eventually("the shard has the grant", lambda: late.ask("ACL", "LIST") == first.ask("ACL", "LIST"))
    set_level([late], 7)
    for node in cluster.nodes:
        eventually("the grant holds", lambda n=node: (writes_of(n, "before"), writes_of(n, "after")) == (WRITES, []))


def test_level_6_does_not_know_time_series_and_its_users_keep_their_rules(new_cluster):
    cluster = new_cluster(1, ["--max-feature-level=6"])
    node = cluster.nodes[-1]
    node.ask("ACL", "SETUSER", "writer", "~*", "+@timeseries")
    node.ask("ACL", "SETUSER", "reader", "~*", "+@timeseries", "-@write")
    users = node.ask("ACL", "LIST")
    assert "not supported by all nodes yet" in node.text("TS.ADD", "k", 1, 1)
    assert "Unknown Redis command" in node.text("EVAL", "return redis.call('TS.ADD', 'k', 1, 1)", 0)
    assert node.ask("ACL", "CAT", "timeseries") == [] and node.ask("COMMAND", "INFO", "TS.ADD") == [None]
    assert not [name for name in node.ask("COMMAND", "LIST") + node.ask("ACL", "CAT", "write") if name.startswith(b"ts.")]
    assert node.ask("FT.SUGADD", "words", "word", 1) == 1

    set_level(cluster.nodes, 7)
    eventually("all shards have the level", lambda: node.ask("TS.ADD", "k", 1, 1) == 1)
    assert node.ask("ACL", "LIST") == users and len(node.ask("ACL", "CAT", "timeseries")) == 18
    assert (writes_of(node, "writer"), writes_of(node, "reader")) == (WRITES, [])
    assert modules(node) == [b"ReJSON", b"search", b"bf"]
    node.ask("CONFIG", "SET", "redis-compat", 8)
    eventually("the module is listed", lambda: modules(node) == [b"ReJSON", b"search", b"bf", b"timeseries"])


@pytest.mark.one_topology(1, "it adds the second shard")
def test_no_series_reaches_a_shard_of_level_6(new_cluster):
    cluster = new_cluster(1)
    first, key, there = cluster.running(), "{b}series", "{a}series"
    first.ask("TS.ADD", key, 1, 1)
    [old] = cluster.add_shard(1, "--max-feature-level=6")
    cluster.move(slot_of(there), 1)
    with first.client() as client:
        assert "finish the upgrade" in client.text("TS.ADD", there, 1, 1)
        for words in (("RENAME", key, there), ("COPY", key, there), ("RESTORE", there, 0, client.ask("DUMP", key)),
                      ("EVAL", "return redis.call('TS.ADD', KEYS[2], 1, 1)", 2, key, there),
                      ("EVAL", "return redis.call('TS.ADD', ARGV[1], 1, 1)", 1, key, there),
                      ("EVAL", "return redis.call('RENAME', KEYS[1], KEYS[2])", 2, key, there)):
            assert isinstance(client(*words), Error), words
            assert (client.ask("EXISTS", key), old.ask("EXISTS", there)) == (1, 0), words
        assert cluster.await_move(client.ask("QUORUM", "MOVE-SLOTS", slot_of(key), 1)) != "done"
    set_level([old], 7)
    eventually("the series can move", lambda: first.ask("RENAME", key, there))
    assert eventually("all shards have the level", lambda: old.ask("TS.GET", there)) == [1, b"1"]
