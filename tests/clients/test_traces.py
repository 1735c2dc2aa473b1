"""test_traces.py -- the client's node sees what a command calls and reads, wherever the command runs."""

import json

import pytest

from lib.cluster import eventually

SCRIPT = "redis.call('incr', KEYS[1]) return redis.call('del', KEYS[1])"
RENEWAL = "redis.call('pexpire', KEYS[1], 60000) return redis.call('get', KEYS[1])"


@pytest.mark.parametrize("owners", [[0], [2], [1, 2]], ids=["own", "other", "two"])
@pytest.mark.parametrize("in_multi", [False, True], ids=["alone", "multi"])
def test_calls_are_shown_counted_and_audited(cluster, tmp_path, owners, in_multi):
    admin, monitor, client = cluster.client(), cluster.client(), cluster.client()
    keys, log = [cluster.key_in(shard) for shard in owners], tmp_path / "audit.log"
    admin.ask("ACL", "SETUSER", "app", "on", ">p", "~*", "+@all", "-del")
    client.ask("AUTH", "app", "p")
    admin.ask("CONFIG", "SET", "audit-log", log, "audit-log-events", "denied writes")
    admin.ask("ACL", "LOG", "RESET")
    admin.ask("CONFIG", "RESETSTAT")
    monitor.ask("MONITOR")
    script = ("EVAL", SCRIPT, len(keys), *keys)
    for words in [("MULTI",), script, ("GET", keys[0]), ("EXEC",)] if in_multi else [script]:
        client(*words)
    client("ECHO", "end")

    shown = []
    while b'"end"' not in (line := monitor.read()):
        shown.append(line.split(b'"')[1].decode().lower())
    assert shown == (["multi", "eval", "incr", "get", "exec"] if in_multi else ["eval", "incr"])
    assert [(entry[1], entry[5], entry[7]) for entry in admin.ask("ACL", "LOG")] == [(1, b"lua", b"del")]
    stats = admin.info("all")
    assert stats["cmdstat_incr"].startswith("calls=1,") and "rejected_calls=1" in stats["cmdstat_del"]
    assert stats["total_error_replies"] == "1"

    def audited():
        records = [json.loads(line) for line in log.read_text().splitlines()]
        return [(record["command"], record["arguments"], record["user"], record["outcome"])
                for record in records if record.get("via") == "script"]
    eventually("both calls are audited", lambda: len(audited()) >= 2)
    assert audited() == [("incr", keys[:1], "app", "done"), ("del", keys[:1], "app", "denied")]


def tracker(cluster, *options):
    client = cluster.client(protocol=3)
    client.ask("CLIENT", "TRACKING", "ON", *options)
    return client


@pytest.mark.parametrize("owner", [0, 2])
def test_noloop_hides_only_the_changes_of_its_own_scripts(cluster, owner):
    key, mark = cluster.key_in(owner, "lock"), cluster.key_in(owner, "mark")
    other = cluster.client()
    other.ask("SET", key, "mine")
    client = tracker(cluster, "NOLOOP")
    for _ in range(20):
        assert client("EVAL", RENEWAL, 1, key) == b"mine"
    assert client("GET", mark) is None
    other.ask("SET", mark, 1)  # its event follows those of the renewals
    assert client.read() == [b"invalidate", [mark.encode()]]
    other.ask("DEL", key)
    assert client.read() == [b"invalidate", [key.encode()]]


def test_keys_that_a_script_reads_are_tracked_without_being_declared(cluster):
    tag = cluster.key_in(2)
    client = tracker(cluster)
    client.ask("EVAL_RO", "return redis.call('get', KEYS[1] .. 'more')", 1, f"{{{tag}}}")
    cluster.client().ask("SET", f"{{{tag}}}more", 1)
    assert client.read() == [b"invalidate", [f"{{{tag}}}more".encode()]]


def test_a_script_with_more_calls_than_a_trace_holds_is_counted(cluster):
    client = cluster.client()
    client.ask("CONFIG", "RESETSTAT")
    client.ask("EVAL", "for i = 1, 60000 do redis.call('incr', KEYS[1]) end", 1, cluster.key_in(2, "many"))
    assert int(client.info("stats")["total_commands_processed"]) >= 60000


def test_a_read_that_blocks_in_vain_is_tracked(cluster):
    key, client = cluster.key_in(2, "stream"), tracker(cluster)
    assert client("XREAD", "BLOCK", 10, "STREAMS", key, "0") is None
    cluster.client().ask("XADD", key, "*", "f", "v")
    assert client.read() == [b"invalidate", [key.encode()]]


def test_the_reply_of_sort_does_not_outlive_the_keys_of_its_pattern(cluster):
    tag, other, client = f"{{{cluster.key_in(2, 'sorted')}}}", cluster.client(), tracker(cluster)
    other.pipeline([("RPUSH", tag, 1), ("SET", f"{tag}1", "old")])
    assert client("SORT_RO", tag, "GET", f"{tag}*") == [b"old"]
    other.ask("SET", f"{tag}1", "new")
    assert client.read() in ([b"invalidate", [key.encode()]] for key in (tag, f"{tag}1"))


def test_the_debugger_has_copies_of_the_keys_of_all_shards(cluster):
    admin, author = cluster.client(), cluster.client()
    own, large, absent = (cluster.key_in(shard, f"debugged{shard}") for shard in range(3))
    admin.ask("SET", own, "own")
    admin.ask("SET", large, "x" * 2**21, "EX", 1000)
    author.ask("SCRIPT", "DEBUG", "YES")
    author.ask("EVAL", """return {redis.call('getdel', KEYS[1]), redis.call('append', KEYS[2], 'x'),
        redis.call('ttl', KEYS[2]) > 0, redis.call('incr', KEYS[3])}""", 3, own, large, absent)
    author.ask("continue")
    assert author.read() == [b"own", 2**21 + 1, 1, 1]
    assert [admin.ask("STRLEN", key) for key in (own, large, absent)] == [3, 2**21, 0]


def test_the_debugger_has_the_undeclared_keys_of_a_script(cluster):
    admin, author = cluster.client(), cluster.client()
    first, second, third = (cluster.key_in(shard, f"followed{shard}") for shard in (1, 2, 0))
    admin.pipeline([("SET", first, second), ("SELECT", 3), ("RPUSH", second, third, "kept")])
    author.ask("SCRIPT", "DEBUG", "YES")
    author.ask("EVAL", """local list = redis.call('getdel', ARGV[1]) redis.call('select', 3)
        return {list, redis.call('incr', redis.call('lpop', list))}""", 0, first)
    author.ask("continue")
    assert author.read() == [second.encode(), 1]
    assert admin.pipeline([("LLEN", second), ("EXISTS", third), ("SELECT", 0),
                           ("EXISTS", first)]) == [2, 0, b"OK", 1]


@pytest.mark.one_topology(3, "one shard has all keys")
@pytest.mark.parametrize("owner", [0, 1])
def test_the_debugger_says_which_keys_it_lacks_and_goes_on(cluster, owner):
    author = cluster.client()
    author.ask("SCRIPT", "DEBUG", "YES")
    author.ask("EVAL", "return {redis.pcall('dbsize').err, redis.call('incr', KEYS[1])}",
               1, cluster.key_in(owner, "declared"))
    author.ask("continue")
    error, count = author.read()
    assert b"Declare each key" in error and count == 1


def test_a_script_and_its_calls_have_their_own_durations(cluster):
    """Compares the node's durations with each other, so that the machine's speed does not matter."""
    client = cluster.client()
    keys = [cluster.key_in(1, "timed"), cluster.key_in(2, "timed")]
    client.ask("CONFIG", "SET", "slowlog-log-slower-than", 0)
    client.ask("CONFIG", "RESETSTAT")
    client.ask("EVAL", "redis.call('incr', KEYS[1]) return redis.call('decr', KEYS[2])", 2, *keys)
    slow = {entry[3][0]: entry[2] for entry in client.ask("SLOWLOG", "GET", 3)}
    client.ask("CONFIG", "SET", "slowlog-log-slower-than", 10000)
    assert f",usec={slow[b'EVAL']}," in client.info("commandstats")["cmdstat_eval"]
    assert max(slow[b"incr"], slow[b"decr"]) <= slow[b"EVAL"]
