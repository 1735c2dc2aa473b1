"""test_scripts_on_any_key.py -- scripts and commands work on any key, of any size, in any shard."""

import threading
import time

import pytest

from lib.cluster import Cluster, Error, eventually

# Runs the commands in its arguments, which are separated by ";", and returns the last reply.
CALLS = """local reply, first = nil, 1
for at = 1, #ARGV + 1 do
    if ARGV[at] == nil or ARGV[at] == ';' then
        reply, first = redis.call(unpack(ARGV, first, at - 1)), at + 1
    end
end
"""
MOVE_JOB = "return redis.call('RPUSH', ARGV[1], redis.call('LPOP', KEYS[1]))"
# Each key holds the name of the next one.
FOLLOW = "return redis.call('INCR', redis.call('GET', redis.call('GET', KEYS[1])))"
ENDLESS = ["--command-max-steps=100000000000", "--request-timeout=60000"]


def script(*commands, keys=(), ending="return reply"):
    words = [word for command in commands for word in (";", *command)][1:]
    return ("EVAL", CALLS + ending, len(keys), *keys, *words)


def elements(count, size=1000):
    return [b"%0*d" % (size, i) for i in range(count)]


def connect(node, *commands, protocol=2):
    client = node.client(protocol)
    for words in commands:
        client.ask(*words)
    return client


def keys_of(cluster):
    return [cluster.key_in(shard) for shard in range(3)]


@pytest.fixture
def keys(cluster):
    """One key of each shard."""
    return keys_of(cluster)


@pytest.fixture
def client(cluster):
    return connect(cluster.running(), ("FLUSHALL",))


# ---- Keys ----

@pytest.mark.parametrize("declared", [0, 1, 3])
def test_a_script_uses_keys_that_it_did_not_declare(client, keys, declared):
    names = [f"counter:{i}" for i in range(12)]
    for name in names:
        assert client(*script(("INCR", name), keys=keys[:declared])) == 1
    assert client("MGET", *names) == [b"1"] * len(names)


def test_a_job_is_filed_under_a_name_that_the_script_builds(client):
    client.ask("RPUSH", "queue", *range(12))
    for worker in range(12):
        client.ask("EVAL", "redis.call('SADD', 'taken:' .. ARGV[1], redis.call('LPOP', KEYS[1]))",
                   1, "queue", worker)
        assert client("SMEMBERS", f"taken:{worker}") == [b"%d" % worker]
    assert client("EXISTS", "queue") == 0


def test_a_script_lists_the_keys_of_a_tag_or_of_all_shards(client, keys):
    client.ask("MSET", "{app}:one", 1, *(word for key in keys for word in (key, 1)))
    assert client(*script(("KEYS", "{app}:*"), keys=["{app}"])) == [b"{app}:one"]
    listed = client(*script(("DEL", keys[0]), ("KEYS", "key*")))
    assert sorted(listed) == [key.encode() for key in keys[1:]]


def test_sort_follows_patterns(client):
    client.ask("RPUSH", "ids", *range(9))
    for i in range(9):
        client.ask("MSET", f"rank:{i}", -i, f"name:{i}", f"n{i}")
    assert client("SORT", "ids", "BY", "rank:*", "GET", "name:*") == [b"n%d" % (8 - i) for i in range(9)]


def test_the_locks_of_a_pipeline_do_not_stop_a_script_halfway(cluster, client, keys):
    target, other, is_done = cluster.key_in(2, "target"), cluster.client(), threading.Event()

    def look():
        while not is_done.is_set():
            other.pipeline([("INCR", keys[0]), ("LLEN", target)])

    client.ask("RPUSH", keys[2], *range(60))
    thread = threading.Thread(target=look)
    thread.start()
    try:
        lengths = [client("EVAL", MOVE_JOB, 1, keys[2], target) for _ in range(60)]
    finally:
        is_done.set()
        thread.join()
    assert lengths == list(range(1, 61))


# ---- Large values ----

def test_commands_combine_large_values(client, keys):
    members = elements(2000)
    client.ask("SADD", keys[0], *members)
    assert client(*script(("SMOVE", keys[0], keys[1], members[0]), keys=keys[:2])) == 1
    assert client("SUNIONSTORE", keys[2], keys[0], keys[1]) == len(members)
    assert client("RENAME", keys[2], keys[1]) == b"OK"
    assert sorted(client("SMEMBERS", keys[1])) == members
    assert client("EXISTS", keys[2]) == 0


def test_a_script_takes_jobs_from_a_long_queue(client, keys):
    jobs = elements(20000, 100)
    client.ask("LPUSH", keys[0], *jobs)
    for job in jobs[:3]:
        assert client(*script(("RPOPLPUSH", keys[0], keys[2]), keys=keys[::2])) == job
    assert client("LRANGE", keys[2], 0, -1) == jobs[2::-1]
    assert client("LLEN", keys[0]) == len(jobs) - 3


def test_a_transaction_loads_a_function_and_calls_it_on_large_values(client, keys):
    library = ("#!lua name=jobs\nredis.register_function('take', function(keys, names)\n"
               "local job = redis.call('ZPOPMIN', keys[1])[1]\n"
               "redis.call('HSET', names[1], job, 'taken') redis.call('RENAME', keys[1], names[2])\n"
               "return redis.call('HLEN', names[1]) end)")
    jobs = elements(400)
    client.ask("ZADD", keys[1], *(word for pair in enumerate(jobs) for word in pair))
    client.ask("HSET", keys[2], *elements(400, 999))
    replies = client.pipeline([("MULTI",), ("FUNCTION", "LOAD", library),
                               ("FCALL", "take", 1, keys[1], keys[2], keys[0]),
                               ("ZCARD", keys[0]), ("EXEC",)])
    assert replies[-1] == [b"jobs", 201, 399]
    assert client("HGET", keys[2], jobs[0]) == b"taken"
    assert client("FCALL", "take", 1, keys[0], keys[2], keys[1]) == 202
    assert client("ZRANGE", keys[1], 0, -1) == jobs[2:]


# ---- Time ----

def test_a_script_that_reads_idle_shards_sees_the_present(client, keys):
    client.ask("SET", keys[2], 1, "PX", 100000)
    deadline_ms = client.ask("PEXPIRETIME", keys[2])
    time.sleep(0.7)
    sent_ms = time.time() * 1000
    (seconds, micros), left_ms = client.ask(
        "EVAL_RO", "return {redis.call('TIME'), redis.call('PTTL', KEYS[3])}", 3, *keys)
    assert int(seconds) * 1000 + int(micros) / 1000 > sent_ms - 300
    assert left_ms < deadline_ms - sent_ms + 300


@pytest.mark.parametrize("by_script", [False, True], ids=["rename", "script"])
def test_a_slow_shard_shortens_no_lifetime(cluster, client, keys, by_script):
    deadline_ms, slow = int(time.time() * 1000) + 100000, cluster.running(2)
    client.ask("SET", keys[2], "holder", "PXAT", deadline_ms)
    slow.pause()
    client.send(*(script(("SET", keys[0], 1, "PXAT", deadline_ms), keys=keys[::-2]) if by_script
                  else ("RENAME", keys[2], keys[0])))
    time.sleep(0.4)
    slow.resume()
    assert client.read() == b"OK"
    assert client("PEXPIRETIME", keys[0]) >= deadline_ms


@pytest.mark.one_topology(3, "one shard has one clock")
def test_clocks_that_differ_shorten_no_lifetime(build):
    library, cluster = build / "wall_clock_preload.so", Cluster(build, 3)
    assert library.exists()
    for node, seconds in zip(cluster.nodes[1:], (-20, 20)):
        (offset := node.data.with_suffix(".offset")).write_text(str(seconds))
        node.environment = {"LD_PRELOAD": str(library), "WALL_CLOCK_FILE": str(offset)}
    with cluster:
        client, keys = cluster.client(), keys_of(cluster)
        for size in (1, 20000, 400000):
            begin = time.monotonic()
            client.ask("SET", keys[0], "x" * size, "EX", 1000)
            route = [keys[shard] for shard in (0, 1, 2, 0, 2, 1, 0)]
            for source, target in zip(route, route[1:]):
                client.ask("RENAME", source, target)
                left = client.ask("PTTL", target) / 1000
                passed = time.monotonic() - begin
                # Doubt about the clocks may add the time that the calls took.
                assert 1000 - passed - 0.01 <= left < 1010 + 2 * passed, (size, source, target)


# ---- What other clients see ----

def test_notifications_of_each_key_come_once_and_in_order(cluster, client, keys):
    small, source, target = keys
    client.ask("RPUSH", source, *elements(400))
    for node in cluster.nodes:
        node.ask("CONFIG", "SET", "notify-keyspace-events", "KAn")
    subscriber = connect(cluster.running(1), ("PSUBSCRIBE", "__keyspace@0__:*"))
    client.ask(*script(("SET", small, 1), ("LSET", source, 200, "x"), ("LPOP", source),
                       ("RENAME", source, target), ("INCR", small), ("RPUSH", target, "y"),
                       ("EXPIRE", target, 1000), ("DEL", small)))
    for key in keys:
        client.ask("SET", key, "end")
    expected = {small: "new set incrby del new set", source: "lset lpop rename_from new set",
                target: "new rename_to rpush expire set"}
    heard = {key: [] for key in keys}
    for _ in " ".join(expected.values()).split():
        _, _, channel, event = subscriber.read()
        heard[channel.decode().partition(":")[2]].append(event.decode())
    assert {key: " ".join(events) for key, events in heard.items()} == expected
    for node in cluster.nodes:
        node.ask("CONFIG", "SET", "notify-keyspace-events", "")


def test_the_change_feed_has_the_changed_keys_and_no_trials(cluster, client, keys):
    counter, source, target = keys
    unchanged, ends = cluster.key_in(1, "unchanged"), [cluster.key_in(i, "end") for i in range(3)]
    for key in (source, unchanged):
        client.ask("SADD", key, *elements(400))
    feed = connect(cluster.running(), ("QUORUM", "CHANGES"))
    # While it guesses that the set is empty, the script tries to add to it.
    client.ask(*script(("INCR", counter), ("RENAME", source, target), ("SCARD", unchanged),
                       ending=f"if reply == 0 then redis.call('SADD', '{unchanged}', 1) end"))
    for key in ends:
        client.ask("SET", key, 1)
    changed = []
    while not set(ends) <= set(changed):
        message = feed.read()
        assert message[0] != b"gap", message
        if message[0] == b"change" and message[2][2] is not None:
            changed.append(message[2][2].decode())
    assert sorted(changed) == sorted(keys + ends)


def test_undeclared_keys_are_tracked_and_invalidated(cluster, client, keys):
    client.ask("SET", keys[1], 1)
    client.ask("HSET", keys[2], *elements(40))
    cache = connect(cluster.running(), ("CLIENT", "TRACKING", "ON"), protocol=3)
    cache.ask(*script(("GET", keys[1]), ("HLEN", keys[2]), keys=keys[:1]))
    for words in (("INCR", keys[1]), ("HSET", keys[2], "f", "v")):
        client.ask(*script(("INCR", "other"), words, keys=keys[:1]))
        assert cache.read() == [b"invalidate", [words[1].encode()]]


def block(cluster, *words):
    waiter = cluster.client(1)
    waiter.send(*words)
    eventually("it blocks", lambda: cluster.running(1).info("clients")["blocked_clients"] == "1")
    return waiter


def test_a_script_wakes_a_blocked_client(cluster, client, keys):
    client.ask("RPUSH", keys[0], "job")
    waiter = block(cluster, "BLPOP", keys[2], 0)
    assert client("EVAL", MOVE_JOB, 1, keys[0], keys[2]) == 1
    assert waiter.read() == [keys[2].encode(), b"job"]


def test_renaming_a_large_list_or_stream_wakes_a_blocked_client(cluster, client, keys):
    jobs = elements(400)
    client.ask("RPUSH", keys[0], *jobs)
    waiter = block(cluster, "BLPOP", keys[2], 0)
    client.ask("RENAME", keys[0], keys[2])
    assert waiter.read() == [keys[2].encode(), jobs[0]]
    client.pipeline(("XADD", keys[0], i + 1, "job", job) for i, job in enumerate(jobs))
    waiter = block(cluster, "XREAD", "COUNT", 1, "BLOCK", 0, "STREAMS", keys[1], 0)
    client.ask("RENAME", keys[0], keys[1])
    assert waiter.read() == [[keys[1].encode(), [[b"1-0", [b"job", jobs[0]]]]]]


def test_monitor_shows_each_call_once(cluster, client, keys):
    client.ask("MSET", keys[0], keys[1], keys[1], keys[2])
    monitor = connect(cluster.running(), ("MONITOR",))
    assert client("EVAL", FOLLOW, 1, keys[0]) == 1
    client.ask("ECHO", "end")
    shown = []
    while b'"end"' not in (line := monitor.read()):
        shown.append(line.decode().split('"')[1::2])
    assert shown == [["EVAL", FOLLOW, "1", keys[0]], ["GET", keys[0]], ["GET", keys[1]], ["INCR", keys[2]]]


# ---- Limits ----

def test_a_user_needs_permission_for_undeclared_keys(cluster, client, keys):
    own, readable, secret = keys
    client.ask("ACL", "SETUSER", "app", "on", ">p", "+@all", f"~{own}", f"%R~{readable}")
    client.ask("MSET", own, readable, readable, secret, secret, 5)
    user = connect(cluster.running(), ("AUTH", "app", "p"))
    assert user(*script(("GET", readable), keys=[own])) == secret.encode()
    for words in (script(("DEL", readable)), script(("GET", secret), keys=[own]), ("EVAL", FOLLOW, 1, own)):
        reply = user(*words)
        assert isinstance(reply, Error) and "can't access" in reply, reply
    assert client("MGET", readable, secret) == [secret.encode(), b"5"]


def test_a_full_shard_lets_scripts_delete_and_refuses_growth_whole(new_cluster):
    cluster = new_cluster()
    client, (small, large, target) = cluster.client(), keys_of(cluster)
    ballast, spare = cluster.key_in(2, "ballast"), cluster.key_in(2, "spare")
    client.ask("RPUSH", large, *elements(400))
    client.ask("MSET", small, 1, spare, 1, target, "old", ballast, "x" * 3000000)
    cluster.running(2).ask("CONFIG", "SET", "maxmemory", "2mb")
    eventually("it is full", lambda: client.text("SET", spare, 1).startswith("OOM"))
    for declared in ([], [small], [small, target]):
        assert "OOM" in client.text(*script(("INCR", small), ("APPEND", target, "x"), keys=declared))
    for declared in ([], [target]):
        parts = [("INCR", small), script(("APPEND", target, "x"), keys=declared)]
        for first, second in (parts, parts[::-1]):
            for words in (("MULTI",), first, second):
                client(*words)
            assert client.text("EXEC").startswith("EXECABORT")
    assert client("MGET", small, target) == [b"1", b"old"]
    assert client("LLEN", large) == 400
    assert client(*script(("DEL", small), ("DEL", spare), keys=[small])) == 1
    assert client("EXISTS", small, spare) == 0
    assert client.text("RENAME", large, target) == "OK"  # as on one server, a value may still move


def test_script_kill_ends_a_long_script_and_frees_its_keys(new_cluster):
    cluster = new_cluster(1, ENDLESS)
    client, killer, keys = cluster.client(), cluster.client(), keys_of(cluster)
    client.ask("SET", keys[2], 1)
    client.send("EVAL_RO", CALLS + "while reply do end", 1, keys[1], "GET", keys[2])
    eventually("it is killed", lambda: killer.ask("SCRIPT", "KILL"))
    assert "killed" in client.read()
    assert client(*script(("INCR", keys[1]), ("INCR", keys[2]))) == 2


def size_of(path):
    return sum(file.stat().st_size for file in [path, *path.rglob("*")] if file.is_file())


@pytest.mark.one_topology(3, "only another shard gets a value in pieces")
def test_a_backup_with_the_pieces_of_an_unfinished_rename_restores_without_them(new_cluster, build):
    cluster = new_cluster([1, 1, 3], ENDLESS, first_leads=True)
    client, origin, first = cluster.client(), cluster.shards[2][2], cluster.running()
    source, target, jobs = cluster.key_in(1), "{%s}" % cluster.key_in(0), elements(2000)
    size, backup = sum(map(len, jobs)), cluster.directory / "backup.db"
    client.ask("RPUSH", source, *jobs)
    before = int(first.info("memory")["used_memory_dataset"])
    # KEYS runs on the target's shard, which needs the value for that. Then the script never ends.
    waiter = origin.client()
    waiter.send(*script(("RENAME", source, target), ("KEYS", target + "*"),
                        ending="while #reply > 0 do end"))
    eventually("the pieces have arrived",
               lambda: int(first.info("memory")["used_memory_dataset"]) > before + size)
    eventually("there is a backup", lambda: cluster.control("backup", backup).returncode == 0)
    assert size_of(backup) > 2 * size
    assert cluster.control("verify", backup).returncode == 0

    restored = Cluster(build)
    node = restored.nodes[0]
    done = cluster.control("restore", backup, node.data, "--id", node.name,
                           "--raft", f"127.0.0.1:{node.raft}")
    assert done.returncode == 0, done.stderr
    assert cluster.control("verify", node.data).returncode == 0
    assert size_of(node.data) < 1.5 * size
    with restored:
        assert node.ask("KEYS", "*") == [source.encode()]
        assert node.ask("LRANGE", source, 0, -1) == jobs
        assert node.ask("RENAME", source, target) == b"OK"
