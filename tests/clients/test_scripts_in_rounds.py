"""test_scripts_in_rounds.py -- scripts behave as on one shard although they need many rounds."""

import hashlib

import pytest

from lib.cluster import Error, eventually
from lib.resp import encode

# Walks the keys that match ARGV[1] from the cursor ARGV[2], and stops after ARGV[3] calls.
WALK = """local cursor, seen = ARGV[2], {}
for _ = 1, tonumber(ARGV[3]) do
    local reply = redis.call('SCAN', tonumber(cursor), 'MATCH', ARGV[1])
    cursor = reply[1]
    assert(#reply[2] < 100, 'far more keys than COUNT')
    for _, key in ipairs(reply[2]) do
        seen[#seen + 1] = key
        %s
    end
    if cursor == '0' then break end
end
return {cursor, seen}"""
DRAIN = """local count = 0
while redis.call('LLEN', KEYS[1]) > 0 do
    local job = redis.call('RPOP', KEYS[1])
    count = count + redis.call('DEL', job, job .. ':log')
end
return count"""
# Its second branch names more keys than one round locks.
CLEAN = """redis.call('INCR', KEYS[1])
for _ = 1, 2000000 do end -- A pass may guess for as long as it has run.
if redis.call('EXISTS', redis.call('GET', ARGV[1]) or ARGV[1]) == 1 then return 'kept' end
local keys = {}
for i = 1, 7000 do keys[i] = ARGV[2] .. i end
for database = 1, 5 do
    redis.call('SELECT', database)
    redis.call('DEL', unpack(keys))
end"""
CACHE = """redis.call('INCR', KEYS[1])
return redis.call('GET', ARGV[1]) or redis.call('GET', ARGV[2])"""


@pytest.fixture
def client(cluster):
    client = cluster.running().client()
    client.ask("FLUSHALL")
    return client


def fill(client, prefix, count):
    names = [f"{prefix}{i}".encode() for i in range(count)]
    client.ask("MSET", *(word for name in names for word in (name, 1)))
    return names


def rounds_of(node):
    return int(node.info().get("shard_script_rounds", 0))


def test_a_scan_loop_deletes_by_pattern_in_few_rounds(cluster, client):
    node = cluster.running()
    before = rounds_of(node)
    doomed, kept = fill(client, "tmp:", 4000), fill(client, "kept:", 4000)
    cursor, seen = client.ask("EVAL", WALK % "redis.call('DEL', key)", 0, "tmp:*", 0, 100000)
    assert (cursor, sorted(seen)) == (b"0", sorted(doomed))
    assert sorted(client.ask("KEYS", "*")) == sorted(kept)
    assert rounds_of(node) - before < 30


def test_a_script_empties_a_long_queue(client):
    client.ask("RPUSH", "queue", *fill(client, "job:", 20000))
    assert client.ask("EVAL", DRAIN, 1, "queue") == 20000
    assert client.ask("DBSIZE") == 0


def test_a_client_continues_at_the_cursor_of_a_script(client):
    names = fill(client, "key:", 2000)
    cursor, seen = client.ask("EVAL", WALK % "", 0, "key:*", 0, 7)
    assert cursor != b"0"
    while cursor != b"0":
        cursor, more = client.ask("SCAN", cursor, "COUNT", 300)
        seen += more
    assert set(seen) == set(names)


def test_a_scan_loop_does_not_see_keys_that_it_has_deleted(client):
    client.ask("MSET", *(word for i in range(600) for word in (f"key:{i}", f"key:{i ^ 1}")))
    with_partner = "redis.call('DEL', key, redis.call('GET', key) or key)"
    _, seen = client.ask("EVAL", WALK % with_partner, 0, "key:*", 0, 100000)
    assert client.ask("DBSIZE") == 0
    assert 300 <= len(seen) < 400  # both keys of a pair can be in one reply


@pytest.mark.one_topology(3, "one shard fails as a whole")
@pytest.mark.parametrize("fault", ["full", "dead"])
def test_a_branch_that_is_not_taken_needs_no_shard(new_cluster, fault):
    cluster = new_cluster()
    client, (own, hit, spare) = cluster.client(), (cluster.key_in(shard) for shard in range(3))
    client.ask("MSET", hit, "cached", spare, "x" * 3000000)
    if fault == "full":
        cluster.running(2).ask("CONFIG", "SET", "maxmemory", "2mb")
        eventually("it is full", lambda: client.text("SET", "{%s}" % spare, 1).startswith("OOM"))
    else:
        for node in cluster.shards[2]:
            node.kill()
    assert client("EVAL_RO", CACHE.replace("INCR", "GET"), 1, own, hit, spare) == b"cached"
    assert client("EVAL", CACHE, 1, own, hit, spare) == b"cached"
    assert client("GET", own) == b"1"
    client.ask("SET", hit, hit)
    assert client("EVAL", CLEAN, 1, own, hit, "{%s}" % spare) == b"kept"


@pytest.mark.one_topology(3, "one shard has no rounds")
@pytest.mark.parametrize("killers_shard", [0, 2])
def test_script_kill_ends_a_script_between_its_rounds(new_cluster, killers_shard):
    cluster = new_cluster(1, ["--command-max-steps=100000000000"])
    node, length = cluster.running(), 20000
    client, killer = node.client(), cluster.client(killers_shard)
    client.ask("MSET", *(word for i in range(length) for word in (f"k{i}", f"k{i + 1}")))
    client.send("EVAL", "local key = 'k0' while key do key = redis.call('GETDEL', key) end", 0)
    eventually("it has had some rounds", lambda: rounds_of(node) > 300)
    assert isinstance(killer("FUNCTION", "KILL"), Error)
    eventually("it is killed", lambda: killer.ask("SCRIPT", "KILL"))
    assert "killed" in client.read()
    assert client("DBSIZE") == length


ENDLESS = "redis.call('INCR', KEYS[1]) redis.call('INCR', KEYS[2]) redis.log(3, 'looping') while true do end"


@pytest.mark.one_topology(3, "one shard has no locks")
def test_a_long_script_of_a_followers_client_keeps_its_locks(new_cluster):
    cluster = new_cluster((2, 1, 1), ["--command-max-steps=100000000000"], first_leads=True)
    follower, keys = cluster.shards[0][1], [cluster.key_in(0), cluster.key_in(1)]
    client, killer, watcher = follower.client(), follower.client(), cluster.client()
    client.send("EVAL", ENDLESS, 2, *keys)
    # A leader ends a transaction when it has not heard from the client's node for a second.
    eventually("the lock is old, or was ended", lambda: (
        (info := watcher.info())["shard_recovered_transactions"] != "0"
        or int(info["shard_oldest_lock_ms"]) > 2500))
    assert killer("SCRIPT", "KILL") == b"OK"
    assert watcher.info()["shard_recovered_transactions"] == "0"
    assert "killed" in client.read()
    assert client("MGET", *keys) == [None, None]


@pytest.mark.one_topology(3, "one shard has no locks")
@pytest.mark.parametrize("in_multi", [False, True])
def test_a_killed_script_does_not_run_again_when_its_locks_were_lost(new_cluster, in_multi):
    cluster = new_cluster(1, ["--command-max-steps=100000000000", "--request-timeout=30000"])
    node, keys = cluster.running(2), [cluster.key_in(0), cluster.key_in(1)]
    client, killer = node.client(), node.client()
    script = ["EVAL", ENDLESS, 2, *keys]
    commands = [["MULTI"], script, ["INCR", keys[1]], ["EXEC"]] if in_multi else [script]
    for words in commands:
        client.send(*words)
    node.wait_for_log("script: looping", 2)  # the first run only looks for keys
    node.pause()
    for shard in (0, 1):
        eventually("the lock is ended", lambda at=cluster.running(shard):
                   at.info()["shard_recovered_transactions"] != "0")
    node.resume()
    assert killer("SCRIPT", "KILL") == b"OK"
    assert "killed" in str([client.read() for _ in commands][-1])
    assert client("MGET", *keys) == [None, b"1" if in_multi else None]


# Loops if it has an argument. It logs only after the short run that looks for keys.
MAY_LOOP = """local count = redis.call('INCR', KEYS[1]) redis.call('INCR', KEYS[2])
if ARGV[1] then for _ = 1, 1e6 do end redis.log(3, 'looping') while true do end end
return count"""
PATIENT = ["--command-max-steps=100000000000", "--request-timeout=30000"]


def send(client, commands):
    client.socket.sendall(b"".join(encode(*words) for words in commands))


@pytest.mark.one_topology(3, "one shard has no locks")
@pytest.mark.parametrize("in_multi", [False, True])
@pytest.mark.parametrize("is_early", [False, True], ids=["after-the-kill", "before-the-kill"])
def test_a_resent_script_does_not_run_again(new_cluster, in_multi, is_early):
    cluster = new_cluster(1, [*PATIENT, "--busy-reply-threshold=60000"])
    node, other, keys = cluster.running(2), cluster.running(0), [cluster.key_in(1), cluster.key_in(0)]
    first, second, killer = node.client(), other.client(), node.client()
    script = ["EVAL", MAY_LOOP, 2, *keys, "loop"]
    commands = [["MULTI"], script, ["INCR", keys[1]], ["EXEC"]] if in_multi else [script]
    for client in (first, second):
        client.ask("CLIENT", "SESSION", "worker", 1)
    send(first, commands)
    node.wait_for_log("script: looping")
    if is_early:
        send(second, commands)
        eventually("it waits for the locks", lambda: other.info()["shard_queued_locks"] != "0")
    assert killer("SCRIPT", "KILL") == b"OK"
    replies = [first.read() for _ in commands]
    assert "killed" in str(replies[-1])
    if not is_early:
        send(second, commands)
    assert [second.read() for _ in commands] == replies
    assert "looping" not in other.log()
    assert second("EVAL", MAY_LOOP, 2, *keys) == 1
    assert second("MGET", *keys) == [b"1", b"2" if in_multi else b"1"]
    assert cluster.running(1).info()["shard_recovered_transactions"] == "0"


@pytest.mark.one_topology(3, "one shard does not split pipelines")
@pytest.mark.parametrize("form", ["across", "one-shard", "multi"])
def test_a_kill_stays_with_its_script_when_a_pipeline_is_split(new_cluster, form):
    cluster = new_cluster(1, PATIENT)
    node, keys = cluster.running(), [cluster.key_in(0), cluster.key_in(1)]
    client, killer = node.client(), node.client()
    short = ["EVAL", MAY_LOOP, 2, *keys]
    endless = ["EVAL", MAY_LOOP, 2, keys[0], keys[form != "one-shard"], "loop"]
    middle = [["MULTI"], short, endless, short, ["EXEC"]] if form == "multi" else [short, endless, short]
    # DBSIZE needs wider locks than a pipeline takes.
    commands = [short, *middle, ["EVAL", "return redis.call('DBSIZE')", 2, *keys], short]
    send(client, commands)
    node.wait_for_log("script: looping")
    assert killer("SCRIPT", "KILL") == b"OK"
    replies = [client.read() for _ in commands]
    if form == "multi":
        replies[1:6] = replies[5]
    assert "killed" in replies.pop(2)
    assert replies == [1, 2, 3, 2, 4]
    assert node.log().count("script: looping") == 1


@pytest.mark.one_topology(3, "one shard has no rounds")
def test_a_kill_between_rounds_ends_only_the_waiting_script_of_a_pipeline(new_cluster):
    cluster = new_cluster(1, PATIENT)
    node, length, keys = cluster.running(), 20000, [cluster.key_in(0, "a"), cluster.key_in(1, "a")]
    client, killer = node.client(), node.client()
    client.ask("MSET", *(word for i in range(length) for word in (f"k{i}", f"k{i + 1}")))
    walk = "local key = ARGV[1] while key do key = redis.call('GET', key) end return redis.call('INCR', KEYS[1])"
    send(client, [["EVAL", walk, 2, *keys, f"k{start}"] for start in (length - 20, 0, length - 40)])
    eventually("the short walks are over", lambda: rounds_of(node) > 200)
    eventually("it is killed", lambda: killer.ask("SCRIPT", "KILL"))
    assert client.read() == 1
    assert "killed" in client.read()
    assert client.read() == 2


@pytest.mark.one_topology(3, "one shard has no rounds")
@pytest.mark.parametrize("kind, is_pipelined, loops", [
    ("SCRIPT", False, 0), ("FUNCTION", True, 0), ("SCRIPT", True, 5000000)],
    ids=["in-a-round", "function-in-a-round", "while-an-earlier-one-repeats"])
def test_a_kill_ends_only_the_waiting_script_of_a_transaction(new_cluster, kind, is_pipelined, loops):
    cluster = new_cluster(1, PATIENT)
    node, length, keys = cluster.running(), 20000, [cluster.key_in(0, "a"), cluster.key_in(1, "a")]
    client, killer = node.client(), node.client()
    client.ask("MSET", *(word for i in range(length) for word in (f"k{i}", f"k{i + 1}")))
    walk = """local count, key = redis.call('INCR', KEYS[1]), ARGV[1]
        for _ = 1, ARGV[2] do end
        while key do key = redis.call('GETDEL', key) end return count"""
    client.ask("FUNCTION", "LOAD", f"#!lua name=w\nredis.register_function('walk', function(KEYS, ARGV) {walk} end)")
    call = ["EVAL", walk, 2, *keys] if kind == "SCRIPT" else ["FCALL", "walk", 2, *keys]
    scripts = [[*call, f"k{length - 2}", loops], [*call, "k0", 0], [*call, f"k{length - 4}", 0]]
    commands = [["EVAL", MAY_LOOP, 2, *keys]] * is_pipelined + [["MULTI"], *scripts, ["INCR", keys[1]], ["EXEC"]]
    send(client, commands)
    eventually("the first walk is over", lambda: rounds_of(node) > 10)
    eventually("it is killed", lambda: killer.ask(kind, "KILL"))
    replies = [client.read() for _ in commands][-1]
    assert isinstance(replies, list) and "killed" in str(replies.pop(1))
    assert replies == [count + is_pipelined for count in (1, 2, 1)]
    assert client("DBSIZE") == length - 4 + len(keys)


@pytest.mark.one_topology(3, "one shard has no rounds")
@pytest.mark.parametrize("kind, other_kind", [("SCRIPT", "FUNCTION"), ("FUNCTION", "SCRIPT")])
def test_the_waiting_script_decides_which_kill_works(new_cluster, kind, other_kind):
    cluster = new_cluster(1, PATIENT)
    node, keys = cluster.running(), [cluster.key_in(0, "a"), cluster.key_in(1, "a")]
    client, killer = node.client(), node.client()
    client.ask("MSET", *(word for i in range(20000) for word in (f"k{i}", f"k{i + 1}")))
    walk = "for _ = 1, ARGV[2] do end local key = ARGV[1] while key do key = redis.call('GETDEL', key) end return 1"
    client.ask("FUNCTION", "LOAD", f"#!lua name=w\nredis.register_function('walk', function(KEYS, ARGV) {walk} end)")
    calls = {"SCRIPT": ["EVAL", walk, 2, *keys], "FUNCTION": ["FCALL", "walk", 2, *keys]}
    send(client, [["MULTI"], [*calls[other_kind], keys[0], 10000000], [*calls[kind], "k0", 0], ["EXEC"]])
    eventually("the first script is over", lambda: rounds_of(node) > 3)
    for _ in range(5):
        assert killer(other_kind, "KILL") != b"OK"
    assert eventually("it can be killed", lambda: "NOTBUSY" not in str(reply := killer(kind, "KILL")) and reply) == b"OK"
    first, second = [client.read() for _ in range(4)][-1]
    assert first == 1 and "killed" in second


@pytest.mark.parametrize("ending", ["discard", "conflict", "exec"])
def test_script_load_in_a_transaction_loads_only_if_it_runs(cluster, client, ending):
    text = f"return '{ending}'"
    digest = hashlib.sha1(text.encode()).hexdigest()
    client.ask("WATCH", "loading")
    if ending == "conflict":
        client.ask("INCR", "loading")
    client.pipeline([("MULTI",), ("SCRIPT", "LOAD", text),
                     ("DISCARD" if ending == "discard" else "EXEC",)])
    for shard in range(3):
        reply = client("EVALSHA", digest, 1, cluster.key_in(shard))
        assert reply == b"exec" if ending == "exec" else "NOSCRIPT" in reply


def test_the_change_feed_has_each_command_of_a_script(cluster, client):
    feed = cluster.running().client(3)
    own, brief, stored = (cluster.key_in(shard) for shard in range(3))
    feed.ask("QUORUM", "CHANGES")
    client.ask("EVAL", """local brief, stored = unpack(ARGV)
        redis.call('SET', brief, 1) redis.call('INCR', brief) redis.call('DEL', brief)
        redis.call('SADD', KEYS[1], 1) redis.call('SUNIONSTORE', stored, KEYS[1])
        redis.call('SADD', stored, 2) redis.call('EXPIRE', stored, 100)""", 1, own, brief, stored)
    events = {}
    while sum(map(len, events.values())) < 7:
        if isinstance(change := feed.read()[-1], list):
            events.setdefault(change[2].decode(), []).append(change[0])
    assert events == {own: [b"sadd"], brief: [b"set", b"incr", b"del"],
                      stored: [b"sunionstore", b"sadd", b"expire"]}
    assert sorted(client.ask("SMEMBERS", stored)) == [b"1", b"2"]


def test_a_pipeline_flushes_a_script_and_brings_it_back(cluster, client):
    text = "return 7"
    replies = client.pipeline([("SCRIPT", "LOAD", text), ("SCRIPT", "FLUSH"),
                               ("EVAL", text, 1, cluster.key_in(1)),
                               ("EVALSHA", hashlib.sha1(text.encode()).hexdigest(), 1, cluster.key_in(2))])
    assert replies[2:] == [7, 7]
