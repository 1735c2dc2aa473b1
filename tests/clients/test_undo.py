"""test_undo.py -- nobody sees the writes of a script that Quorum ends and undoes."""

import pytest

from lib.cluster import Client, eventually, redis_server

CLUSTER = {"options": ["--request-timeout=30000", "--command-max-steps=2000000"]}
# With three shards, the last one has this tag, so a client of the first one is forwarded.
TAG = "{a}"
CALL_ALL = "for _, words in ipairs(cjson.decode(ARGV[1])) do redis.call(unpack(words)) end "


def key(name):
    return TAG + name


def run(client, commands, ending):
    words = ",".join("[" + ",".join(f'"{word}"' for word in command) + "]" for command in commands)
    return client.text("EVAL", CALL_ALL + ending, 1, TAG, f"[{words}]")


def undone(client, *commands):
    reply = run(client, commands, "while true do end")
    assert "Its writes were undone" in reply, reply


def kept(client, *commands):
    assert run(client, commands, "return 'kept'") == "kept"


def connect(node, *commands, protocol=2):
    client = node.client(protocol)
    for words in commands:
        client.ask(*words)
    return client


def fill(client):
    client.ask("FLUSHALL")
    client.ask("SET", key("string"), "x" * 1000, "EX", 10000)
    client.ask("RPUSH", key("list"), *range(3000))
    client.ask("HSET", key("hash"), *range(6000))
    client.ask("SADD", key("set"), *(f"m{i}" for i in range(3000)))
    client.ask("ZADD", key("zset"), *range(6000))
    client.pipeline(("XADD", key("stream"), i + 1, "f", i) for i in range(3000))
    client.ask("XGROUP", "CREATE", key("stream"), "g", 0)
    client.ask("XREADGROUP", "GROUP", "g", "c", "COUNT", 500, "STREAMS", key("stream"), ">")


NAMES = ("string", "list", "hash", "set", "zset", "stream", "new")
WRITES = (("SETRANGE", key("string"), 990, "y" * 20), ("PERSIST", key("string")),
          ("LTRIM", key("list"), 200, -200), ("HDEL", key("hash"), 0, 100), ("SPOP", key("set"), 9),
          ("ZPOPMIN", key("zset"), 9), ("XADD", key("stream"), "MAXLEN", 2500, "*", "f", "v"),
          ("XGROUP", "DESTROY", key("stream"), "g"), ("RENAME", key("list"), key("new")))


def dump(client):
    return [(client.ask("DUMP", key(name)), client.ask("PEXPIRETIME", key(name))) for name in NAMES]


@pytest.fixture(params=[0, 2], ids=["first-node", "owner"])
def node(request, cluster):
    cluster.client().ask("FLUSHALL")
    return cluster.running(request.param)


def test_only_an_error_of_the_script_itself_keeps_its_writes(node):
    client = node.client()
    fill(client)
    before = dump(client)
    undone(client, *WRITES)
    assert dump(client) == before
    assert "mine" in run(client, WRITES, "error('mine')")
    assert all(now != then for now, then in zip(dump(client), before))


def test_subscribers_hear_only_of_kept_scripts(cluster, node):
    subscribers = [connect(other, ("CONFIG", "SET", "notify-keyspace-events", "EA"),
                           ("PSUBSCRIBE", "__keyevent*"), ("SUBSCRIBE", "news"))
                   for other in cluster.nodes]
    client = node.client()
    undone(client, ("SET", key("undone"), 1), ("PUBLISH", "news", "undone"))
    kept(client, ("SET", key("kept"), 1), ("PUBLISH", "news", "kept"))
    for subscriber in subscribers:
        assert {subscriber.read()[-1] for _ in range(2)} == {key("kept").encode(), b"kept"}
        assert subscriber.ask("PING") == [b"pong", b""]


@pytest.mark.parametrize("mode", [(), ("BCAST",)], ids=["default", "broadcast"])
def test_caches_are_invalidated_only_by_kept_scripts(cluster, node, mode):
    caches = [connect(other, ("CLIENT", "TRACKING", "ON", *mode), ("GET", key("first")),
                      ("GET", key("second")), protocol=3) for other in cluster.nodes]
    client = node.client()
    undone(client, ("SET", key("first"), 1), ("SET", key("second"), 1))
    for name in ("second", "first"):
        kept(client, ("SET", key(name), 1))
        for cache in caches:
            assert cache.read() == [b"invalidate", [key(name).encode()]]


@pytest.mark.one_topology(1, "with several shards, such a key is invalidated at once")
def test_a_script_that_reads_its_own_write_keeps_the_key_tracked(cluster):
    owner = cluster.running()
    cache = connect(owner, ("CLIENT", "TRACKING", "ON"), protocol=3)
    kept(cache, ("SET", key("own"), 1), ("GET", key("own")))
    assert cache.ask("PING") == b"PONG"
    owner.ask("SET", key("own"), 2)
    assert cache.read() == [b"invalidate", [key("own").encode()]]


@pytest.mark.parametrize("name", ["present", "absent"])
def test_watch_notices_only_kept_scripts(node, name):
    client = connect(node, ("SET", key("present"), 1))
    for script, result in ((undone, [b"OK"]), (kept, None)):
        watcher = connect(node, ("WATCH", key(name)))
        script(client, ("SET", key(name), 2), ("DEL", key(name)))
        assert watcher.pipeline([("MULTI",), ("SET", key("other"), 1), ("EXEC",)])[-1] == result


def test_a_blocked_client_gets_only_a_kept_element(node):
    waiter = node.client()
    waiter.send("BLPOP", key("queue"), 0)
    eventually("it blocks", lambda: node.info("clients")["blocked_clients"] == "1")
    undone(node.client(), ("RPUSH", key("queue"), "undone"))
    kept(node.client(), ("RPUSH", key("queue"), "kept"))
    assert waiter.read() == [key("queue").encode(), b"kept"]


def test_the_change_feed_has_only_kept_changes(node):
    feed = connect(node, ("QUORUM", "CHANGES"))
    undone(node.client(), ("SET", key("undone"), 1))
    kept(node.client(), ("SET", key("kept"), 1))
    while (message := feed.read())[0] != b"change" or message[2][2] is None:
        assert message[0] != b"gap", message
    assert message[2][2] == key("kept").encode()


@pytest.mark.one_topology(1, "only a single shard has Redis replicas")
def test_a_redis_replica_gets_only_kept_writes(cluster):
    client = cluster.client()
    fill(client)
    with redis_server("--replicaof", "127.0.0.1", cluster.running().port) as port:
        replica = Client(port)
        eventually("it is in sync", lambda: replica.info()["master_link_status"] == "up")
        subscriber = Client(port)
        subscriber.ask("SUBSCRIBE", "news")
        changes = replica.info("persistence")["rdb_changes_since_last_save"]
        client.ask("MULTI")
        client.ask("SADD", key("around"), "before")
        run(client, (*WRITES, ("PUBLISH", "news", "undone"), ("SELECT", 3), ("SET", key("new"), 1),
                     ("FLUSHALL",)), "while true do end")
        assert "Its writes were undone" in client.ask("EXEC")[1]
        client.ask("SADD", key("around"), "after")
        client.ask("PUBLISH", "news", "kept")
        assert subscriber.read()[2] == b"kept"
        info = replica.info()
        assert int(info["rdb_changes_since_last_save"]) == int(changes) + 2
        assert replica.ask("SCARD", key("around")) == 2
        assert replica.ask("DBSIZE") == client.ask("DBSIZE") == 7


def test_snapshots_before_and_after_an_undo_restore_the_same_data(new_cluster):
    node = new_cluster(**CLUSTER).running(2)
    client = node.client()
    fill(client)
    before = dump(client)
    for _ in range(2):
        client.ask("SAVE")
        undone(client, *WRITES)
    client.ask("SAVE")
    node.restart()
    assert eventually("it answers", lambda: dump(node.client())) == before


@pytest.mark.parametrize("ending, error", [
    ("redis.call('info')", "cannot both write and call"),
    ("local texts = {} for i = 1, 9 do texts[i] = string.rep(i, 1e8) end", "not enough memory"),
], ids=["fact", "memory"])
def test_another_refusal_of_quorum_undoes_a_script_too(node, ending, error):
    client = connect(node, ("DEL", key("new")), ("CONFIG", "SET", "command-max-steps", 500000000))
    try:
        assert error in run(client, [("SET", key("new"), 1)], ending)
        assert client.ask("EXISTS", key("new")) == 0
        caught = f"pcall(function() {ending} end) redis.call('hget', '{key('new')}', 'f')"
        assert "WRONGTYPE" in run(client, [("SET", key("new"), 1)], caught)
        assert client.ask("EXISTS", key("new")) == 1
    finally:
        client.ask("CONFIG", "SET", "command-max-steps", 2000000)


def test_script_kill_spares_the_next_script_of_a_transaction(new_cluster):
    cluster = new_cluster(nodes=(2, 1, 1), options=["--request-timeout=30000", "--busy-reply-threshold=100"])
    client = cluster.client()
    for node in cluster.nodes[:2]:
        client.send("MULTI")
        for loop in ("while true do end", "for i = 1, 2.5e7 do end return 1"):
            client.send("EVAL", "redis.call('incr', KEYS[1]) " + loop, 1, key("count"))
        client.send("EXEC")
        eventually("the script is killed", lambda at=node: at.text("SCRIPT", "KILL") == "OK")
        error, second = [client.read() for _ in range(4)][-1]
        assert "Script killed by user" in str(error) and second == 1


def test_script_kill_is_repeated_until_a_leader_has_it(new_cluster):
    cluster = new_cluster(nodes=(2, 1, 1), first_leads=True, options=[
        "--request-timeout=30000", "--busy-reply-threshold=100", "--command-max-steps=100000000000"])
    (leader, learner), name = cluster.shards[0], cluster.key_in(0)
    leader.ask("QUORUM", "DEMOTE", learner.name)
    client, killer = leader.client(), learner.client()
    client.send("EVAL", "redis.call('incr', KEYS[1]) while true do end", 1, name)
    eventually("the script runs", lambda: killer.text("PING").startswith("BUSY"))
    leader.kill()
    killer.send("SCRIPT", "KILL")
    leader.start()
    assert killer.read() == b"OK"
    assert eventually("it answers", lambda: killer.ask("MGET", name)) == [None]


@pytest.mark.parametrize("is_across", [False, True], ids=["one-tag", "any-shard"])
def test_script_kill_undoes_a_script_on_every_node_and_in_a_replay(new_cluster, is_across):
    cluster = new_cluster(nodes=(1, 1, 2) if is_across else (2, 1, 1),
                          options=["--request-timeout=30000", "--busy-reply-threshold=100"])
    client, killer = cluster.client(), cluster.client(1)
    names = [key("kept"), cluster.key_in(1) if is_across else key("other")]
    client.ask("MSET", names[0], 1, names[1], 2)
    script = "redis.call('del', KEYS[1]) redis.call('incr', KEYS[2]) while true do end"
    for words in (["MULTI"], ["INCR", names[0]], ["EVAL", script, 2, *names], ["INCR", names[1]], ["EXEC"]):
        client.send(*words)
    eventually("the script is killed", lambda: killer.text("SCRIPT", "KILL") == "OK")
    first, error, last = [client.read() for _ in range(5)][-1]
    assert (first, last) == (2, 3) and "Script killed by user" in str(error)
    for node in cluster.nodes:
        node.kill()
    for node in cluster.nodes:
        node.start()
    for node in cluster.nodes:
        node.wait_ready()
        assert eventually("it answers", lambda at=node: at.ask("MGET", *names)) == [b"2", b"3"]


@pytest.mark.one_topology(1, "each shard has its own log")
def test_quorumctl_log_shows_that_a_killed_script_was_undone(new_cluster):
    cluster = new_cluster(1, ["--request-timeout=30000", "--busy-reply-threshold=100"])
    node, client = cluster.running(), cluster.client()
    client.ask("SET", "earlier", 1)
    client.send("EVAL", "redis.call('incr', KEYS[1]) while true do end", 1, "count")
    eventually("the script is killed", lambda: node.text("SCRIPT", "KILL") == "OK")
    assert "killed" in client.read()
    node.stop()
    lines = cluster.control("log", node.data, "--key", "count").stdout.splitlines()
    script, remark = next(line for line in lines if '"EVAL"' in line), lines[-1]
    index = script.split()[0]
    assert f"a script that still runs in entry {index}, and undoes" in remark
    assert f"the script in entry {index} ends after part" in cluster.control("log", node.data).stdout
    assert "script" not in cluster.control("log", node.data, "--key", "earlier").stdout
