"""test_import_live.py -- quorumctl import from a running redis-server: one situation in each test."""

import itertools
import re
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

import mirrored
from lib.cluster import PATIENCE_SECONDS, Client, Cluster, free_port, redis_server, wait_until
from rig import Import, ask, assert_equal_data, info, source_server

RIGHTS = "~* +psync +replconf +ping +info +client +select +@read"  # as the manual lists them
LARGE = """for i = 1, 3000 do
    redis.call('RPUSH', 'list', i) redis.call('SADD', 'set', 'm' .. i) redis.call('ZADD', 'zset', i, i)
    redis.call('HSET', 'hash', i, i) redis.call('XADD', 'stream', i .. '-1', 'f', i)
end redis.call('SETRANGE', 'string', 1200000, 'a')"""


@pytest.fixture(scope="module")
def cluster(build, shards):
    proxied = Cluster(build, shards)
    for node in proxied.nodes if shards > 1 else ():
        node.options.append(f"--announce-redis=127.0.0.1:{free_port()}")
    with proxied:
        yield proxied


@pytest.fixture
def source(cluster):
    """Also empties the cluster."""
    ask(cluster.nodes[0].port, "FLUSHALL", "FUNCTION FLUSH", "QUORUM PAUSE-EXPIRY 0")
    with source_server() as port:
        yield port


def library(result: int) -> list[str]:
    return ["FUNCTION", "LOAD", "REPLACE",
            f"#!lua name=library\nredis.register_function('f', function() return {result} end)"]


def assert_not_paused(run: Import) -> None:
    assert "no longer paused" in run.output() and b"UNPAUSE" in run.to_source.requests
    ask(run.source, "SET after failure")


def test_an_outstanding_full_sync_is_done_first(cluster, source):
    def lose_writes() -> None:
        with run.to_source.gate:
            run.overrun_backlog()
            ask(source, "SET order paid", "DEL filled:0")
        wait_until("the import has come back", lambda: info(source, "sync_full") == "2")

    assert mirrored.fill(source, 100)
    with Import(cluster, source) as run:
        run.to_cluster.when(b"ABSTTL", lose_writes)
        run.start("--cut-over").expect(0, "A new full sync")
        assert_equal_data(source, run.node)


def test_offsets_of_another_history_prove_nothing(cluster, source):
    """The address leads to another server now, whose offset is lower. The old link stays up."""
    with source_server() as other, Import(cluster, source) as run:
        ask(source, "SET key old")
        ask(other, "SET key new")
        run.start().await_load()
        ask(source, "SET key older", "WAIT 1 20000")
        run.to_source.server_port = other
        run.press_enter()
        wait_until("the import asks again and again",
                   lambda: run.to_source.requests.count(b"INFO") > 7 or run.process.poll())
        assert b"PAUSE" not in run.to_source.requests
        run.to_source.cut()
        run.expect(0, "A new full sync")
        assert ask(run.node, "GET key") == b"new"


def test_a_source_that_restarts_empty_removes_nothing(cluster, source):
    """A FLUSHALL on the source is followed. After a restart, the cluster has the only copy."""
    ask(source, "SET flushed v")
    with source_server() as restarted, Import(cluster, source) as run:
        run.start().await_load()
        with run.to_source.gate:
            run.overrun_backlog()
            ask(source, "FLUSHALL")
        run.await_output("All data is in: 0 keys")
        ask(source, "SET key v", "WAIT 1 20000")
        run.to_source.server_port = restarted
        run.to_source.cut()
        run.press_enter()
        run.expect(1, "may have restarted without its data")
        assert ask(run.node, "KEYS *") == [b"key"]


def test_verify_all_finds_every_difference(cluster, source):
    tampering = {
        "list": ["LSET list -1 x"],
        "set": ["SREM set m7", "SADD set x"],
        "zset": ["ZADD zset 3000.5 3000"],
        "hash": ["HSET hash 7 x"],
        "stream": ["XDEL stream 3000-1", "XSETID stream 2999-1 MAXDELETEDID 0 MAXDELETEDID 0",
                   "XADD stream 3000-1 f x"],
        "string": ["SETRANGE string 1200000 b"],
        "missing": ["DEL missing"],
        "type": ["DEL type", "RPUSH type v"],
        "expiry": ["PEXPIREAT expiry 9000000000001"],
        "persistent": ["EXPIRE persistent 100000"],
        "more": ["SADD more b"],
        "last": ["XSETID last 9-9"],
        "groups": ["XGROUP SETID groups g $"],
        "extra": ["SET extra v"],
        "later": ["SET later v EX 100000"],
        "library": [library(2)],
        "elsewhere": ["SELECT 5", "SET elsewhere v"],
    }
    ask(source, ["EVAL", LARGE, "0"], "MSET missing v type v persistent v same v", "SADD more a",
        "SET expiry v PXAT 9000000000000", "XADD last 1-1 f v", "XADD groups 1-1 f v",
        "XGROUP CREATE groups g 0", library(1))
    with Import(cluster, source) as run:
        run.start("--verify", "all").await_load()
        for lines in tampering.values():
            ask(run.node, *lines)
        run.press_enter()
        run.expect(1, f"{len(tampering)} differ", "do not move the clients")
        assert set(re.findall(r'not taken: "(\w+)"', run.output())) == set(tampering), run.output()
        assert_not_paused(run)


def test_a_sample_notices_an_extra_key(cluster, source):
    ask(source, "SET key v")
    with Import(cluster, source) as run:
        run.start().await_load()
        ask(run.node, "SET extra v")
        run.press_enter()
        run.expect(1, "different numbers of keys", '"extra"')


def test_eviction_leads_to_a_full_comparison(cluster, source):
    """A later change creates the evicted key again, so the numbers of keys are equal."""
    ask(source, "SET counter 5 EX 100000")
    ask(cluster.nodes[0].port, "CONFIG SET maxmemory 64mb maxmemory-policy volatile-lru")
    try:
        with Import(cluster, source) as run:
            run.start().await_load()
            ask(run.node, "CONFIG SET maxmemory 1")
            wait_until("the key is evicted", lambda: ask(run.node, "EXISTS counter") == 0)
            ask(run.node, "CONFIG SET maxmemory 64mb")
            ask(source, "INCR counter")
            run.press_enter()
            run.expect(1, "may have evicted keys", "Compared all 1 keys: 1 differ")
    finally:
        ask(cluster.nodes[0].port, "CONFIG SET maxmemory 0 maxmemory-policy noeviction")


def test_a_source_without_pexpiretime_is_compared(cluster, source):
    with source_server("--rename-command", "PEXPIRETIME", "") as source, \
            Import(cluster, source) as run:
        ask(source, *(f"SET {key} v EX 100000" for key in ("same", "sooner", "later", "never")))
        run.start().await_load()
        ask(run.node, "EXPIRE sooner 90000", "EXPIRE later 110000", "PERSIST never")
        run.press_enter()
        run.expect(1, "3 differ", '"sooner"', '"later"', '"never"')


def test_the_source_gets_only_bounded_commands(cluster, source):
    """Database 1 holds only an expired key, on which RANDOMKEY would loop for ever."""
    ask(source, ["EVAL", LARGE, "0"], f"ACL SETUSER mover on >secret {RIGHTS}",
        "DEBUG SET-ACTIVE-EXPIRE 0", "SELECT 1", "SET lock me PX 1", "CONFIG RESETSTAT")
    for extent in ("sample", "all"):
        with Import(cluster, source) as run:
            run.start("--cut-over", "--verify", extent, user="mover:secret@").expect(0, " 0 differ")
            requests = bytes(run.to_source.requests)
        *short, long = map(int, re.findall(rb"PAUSE\r\n\$\d+\r\n(\d+)", requests))
        assert max(short) <= 10000 and long == 3600000
        assert requests.rindex(b"SCAN") < requests.index(b"3600000")
        pages = re.findall(rb"[LZ]RANGE\r\n\S+\r\n\w+\r\n\S+\r\n(\S+)\r\n\S+\r\n(\S+)", requests)
        assert pages and all(0 <= int(last) - int(first) < 1000 for first, last in pages)
    used = set(re.findall(r"cmdstat_(\w+)", ask(source, "INFO commandstats").decode()))
    assert used <= set("""auth client config exists function getrange hlen hscan info llen lrange
        pexpiretime psync pubsub replconf scan scard select sscan strlen type xinfo xlen xrange zcard
        zrange""".split()), used


def test_keys_may_expire_during_the_comparison(cluster, source):
    """A key expires before each step of the comparison."""
    steps = [b"TYPE\r\n$", b"PEXPIRETIME\r\n$", b"XLEN", b"XRANGE", b"XINFO"]

    def fill() -> None:
        for i in range(len(steps)):
            ask(source, f"XADD short:{i} 1-1 f v", f"PEXPIRE short:{i} {400 + 200 * i}")

    ask(source, "XADD stays 1-1 f v")
    with Import(cluster, source) as run:
        run.to_source.when(b"PAUSE", fill)
        for i, step in enumerate(steps):
            run.to_source.when(step, lambda i=i: wait_until(
                "a key expires", lambda: ask(source, f"EXISTS short:{i}") == 0))
        run.start("--cut-over", "--verify", "all").expect(0, " 0 differ")
        assert ask(run.node, "KEYS *") == [b"stays"]


def test_a_write_during_the_cut_over_fails_it(cluster, source):
    ask(source, "SET key v")
    for moment in (b"SCAN", b"3600000"):
        with Import(cluster, source) as run:
            run.to_source.when(moment, lambda: ask(source, "CLIENT UNPAUSE", "SELECT 3", "INCR n"))
            run.start("--cut-over").expect(1, "written to during the cut-over")
            assert_not_paused(run)


def test_an_interrupted_cut_over_ends_the_pause(cluster, source):
    ask(source, "SET key v")
    with Import(cluster, source) as run:
        run.to_source.when(b"SCAN", lambda: run.process.send_signal(signal.SIGINT))
        run.start("--cut-over").expect(1)
        assert_not_paused(run)


def test_an_interrupted_load_lets_keys_expire_again(cluster, source):
    ask(source, "DEBUG POPULATE 30000")
    with Import(cluster, source) as run:
        run.to_cluster.when(b"ABSTTL", lambda: run.process.send_signal(signal.SIGINT))
        run.start("--cut-over").expect(1, "only a part of the data")
        assert info(run.node, "expiry_paused_ms") == "0" and ask(run.node, "DBSIZE") < 30000
    path = cluster.directory / "interrupted.aof"
    path.write_bytes(b"*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n" * 30000)
    with Import(cluster, source) as run:
        run.to_cluster.when(b"EXEC\r\n", lambda: run.process.send_signal(signal.SIGTERM))
        run.start(direct=path).expect(1, "only a part of the data")
        assert info(run.node, "expiry_paused_ms") == "0" and ask(run.node, "KEYS *") == [b"n"]


def test_a_lapsed_expiry_pause_fails_the_cut_over(cluster, source):
    ask(source, "SET key v")
    with Import(cluster, source) as run:
        run.start().await_load()
        assert ask(run.node, "QUORUM PAUSE-EXPIRY 0") == 1
        run.press_enter()
        run.expect(1, "may have expired in the cluster")
        assert_not_paused(run)


def test_sentinel_must_be_removed_first(cluster, source):
    ask(source, "SET key v", f"ACL SETUSER mover on >secret {RIGHTS}")
    ask(cluster.nodes[0].port, "SET mine v")
    with redis_server("--sentinel", config=f"sentinel monitor old 127.0.0.1 {source} 1") as sentinel:
        wait_until("Sentinel subscribes", lambda: ask(source, "PUBSUB CHANNELS") != [])
        for port, user, part in ((source, "", "SENTINEL REMOVE"), (sentinel, "", "it is a Sentinel"),
                                 (source, "mover:secret@", "SENTINEL REMOVE")):
            with Import(cluster, port) as run:
                run.start("--cut-over", user=user).expect(1, part)
        assert ask(cluster.nodes[0].port, "GET mine") == b"v"
        with Import(cluster, source) as run:
            run.start().await_load()
            run.press_enter()
            run.await_output("The import continues")
            assert b"PAUSE" not in run.to_source.requests
            ask(sentinel, "SENTINEL REMOVE old")
            wait_until("Sentinel has left", lambda: ask(source, "PUBSUB CHANNELS") == [])
            run.press_enter()
            run.expect(0)


def test_a_busy_source_is_asked_again(cluster, source):
    with Import(cluster, source) as run:
        run.start().await_load()
        requests = bytes(run.to_source.requests)
        assert requests.index(b"version\r\n$5\r\n9.0.0") < requests.index(b"PSYNC")  # for Valkey 9
        run.to_source.impostors = [
            [b"-BUSY Redis is busy running a script."], [b"-ERR max number of clients reached"],
            [b"+OK", b"-LOADING Redis is loading"], [b"+OK", b"+OK", b"-NOMASTERLINK Can't SYNC"],
            [b"+OK", b"+OK", b"-BUSY Redis is busy running a script."]]
        run.to_source.cut()
        ask(source, "SET later yes")
        run.await_output("Reconnected to the source")
        run.to_source.impostors = [[b"-BUSY Redis is busy running a script."]]
        run.press_enter()
        run.expect(0)
        assert ask(run.node, "GET later") == b"yes" and info(source, "sync_full") == "1"


def test_a_source_that_hangs_up_is_reported_at_once(cluster, source):
    """A TLS port does that to a client without TLS, or without a certificate."""
    with Import(cluster, source) as run:
        run.to_source.impostors = [[] for _ in range(10)]
        run.start().expect(1, "rediss://")
        assert run.to_source.impostors


def test_full_syncs_are_limited(cluster, source):
    with Import(cluster, source) as run:
        broken_transfer = [b"+OK", b"+OK", b"+FULLRESYNC history 1\r\n$100"]
        run.to_source.impostors = [[b"+no INFO"] * (2 + len(cluster.shards)), *[broken_transfer] * 11]
        run.start().expect(1, "too many full syncs")
        assert len(run.to_source.impostors) == 1


def test_a_cluster_is_not_imported_into_itself(cluster, source):
    ask(cluster.nodes[0].port, "SET key v")
    with Import(cluster, cluster.nodes[0].port) as run:
        run.start().expect(1, "it is a node of the target cluster")
        assert ask(run.node, "GET key") == b"v"


def test_search_indexes_follow_the_source(cluster, source, build):
    """The source is another Quorum, which sends what a Redis replica with RediSearch gets."""
    with Cluster(build) as origin, Import(cluster, origin.nodes[0].port) as run:
        ask(run.source, "FT.CREATE first SCHEMA a TAG", "FT.CREATE gone SCHEMA a TAG",
            "FT.ALIASADD alias first", "HSET doc a x b y")
        run.start("--verify", "all").await_load()
        ask(run.source, "FT.ALTER first SCHEMA ADD b TAG", "FT.DROPINDEX gone",
            "FT.CREATE later SCHEMA a TAG")
        wait_until("the changes arrive", lambda: ask(run.node, "FT._LIST") == ask(run.source, "FT._LIST"))
        assert ask(run.node, "FT.SEARCH alias @b:{y} NOCONTENT") == [1, b"doc"]
        run.process.send_signal(signal.SIGINT)  # so that it releases its lock on the shards
        assert run.process.wait(PATIENCE_SECONDS) == 0 and "not taken: 0" in run.output()


@pytest.mark.one_topology(3, "the cut-over waits ten seconds for a source that cannot be paused")
def test_all_samples_of_a_series_are_compared(cluster, source, build):
    """The source is another Quorum, which sends what a Redis replica with RedisTimeSeries gets."""
    samples = [str(word) for time in range(2500) for word in ("{k}raw", time, time / 7)]
    with Cluster(build) as origin, Import(cluster, origin.nodes[0].port) as run:
        ask(run.source, "TS.CREATE {k}raw", "TS.CREATE {k}twa",
            "TS.CREATERULE {k}raw {k}twa AGGREGATION twa 900", ["TS.MADD", *samples])
        run.start("--verify", "all").await_load()
        ask(run.source, "TS.ADD {k}raw 3000 1", "TS.DEL {k}raw 5 7")
        ask(run.node, "TS.ADD {k}raw 2400 0 ON_DUPLICATE LAST")
        run.press_enter()
        run.expect(1, '"{k}raw" of database 0: its samples differ')


def test_a_missing_search_index_fails_the_cut_over(cluster, source):
    """The two numbers of TIME stand for the names of indexes."""
    with source_server("--rename-command", "TIME", "FT._LIST") as port, Import(cluster, port) as run:
        run.start("--cut-over", "--verify", "all").expect(1, "the search index is missing in the cluster")


def test_lost_replies_lead_to_a_full_comparison(cluster, source):
    with Import(cluster, source) as run:
        run.start().await_load()
        run.to_cluster.when(b":4711\r\n", run.to_cluster.cut)
        ask(source, "INCRBY counter 4711")
        run.press_enter()
        run.expect(0, "replies from the cluster were lost", "Compared all 1 keys")


def test_a_refused_change_is_reported(cluster, source):
    with Import(cluster, source) as run:
        run.start().await_load()
        ask(run.node, "SET key v")
        ask(source, "RPUSH key v")
        run.press_enter()
        run.expect(1, '"key" of database 0: RPUSH: WRONGTYPE', "The cluster lacks")


def test_a_key_is_renewed_just_in_time(cluster, source):
    """The source renews a key in time, but the cluster hears of that only after the old deadline."""
    with Import(cluster, source) as run:
        run.start().await_load()
        for life_ms in (500, 2000, 8000, 32000):  # A busy machine can miss the deadline.
            ask(source, f"SET session here PX {life_ms}", "WAIT 1 20000")
            run.process.send_signal(signal.SIGSTOP)
            if ask(source, "EXPIRE session 1000"):
                break
            run.process.send_signal(signal.SIGCONT)
        if len(cluster.shards) == 1:  # An import into shards stops at SWAPDB.
            ask(source, "SWAPDB 0 1")
        time.sleep(life_ms / 1000 + 0.1)
        run.process.send_signal(signal.SIGCONT)
        assert ask(source, "SELECT 2", "INCR last", "WAIT 1 20000") == 1
        run.process.send_signal(signal.SIGINT)
        assert run.process.wait(PATIENCE_SECONDS) == 0, run.output()
        assert ask(run.node, "QUORUM PAUSE-EXPIRY 0") == 0
        assert ask(run.node, f"SELECT {int(len(cluster.shards) == 1)}", "KEYS *") == [b"session"]


def test_scores_that_read_differently_are_equal(cluster, source):
    """The source gives this score as -0, and the cluster as 0."""
    long = "m" * 99
    ask(source, f"ZADD scores 1 {long}", "ZADD scores -0 m", f"ZREM scores {long}", "DEBUG POPULATE 20000")
    ask(source, ["EVAL", "for i = 1, 1000 do redis.call('COPY', 'scores', 'scores:' .. i) end", "0"])
    with Import(cluster, source) as run:
        run.start("--cut-over").expect(0, "random keys: 0 differ")
        assert ask(run.node, "DBSIZE") == 21001


def test_a_refused_start_changes_nothing(cluster, source):
    ask(source, "SET key v", "ACL SETUSER weak on >secret +ping +replconf")
    for user, part in (("weak:wrong@", "WRONGPASS"), ("weak:secret@", "+psync"), ("", "--force")):
        if not user:
            ask(cluster.nodes[0].port, "SET mine 1")
        with Import(cluster, source) as run:
            run.start(user=user, force=False).expect(1, part)
    assert ask(cluster.nodes[0].port, "MGET mine key") == [b"1", None]


def write_counters(port: int, is_over: threading.Event) -> None:
    """A write that is lost or repeated changes the result."""
    with Client(port) as client:
        for step in itertools.takewhile(lambda _: not is_over.wait(0.002), itertools.count()):
            lines = f"""SELECT {step % 3}; MULTI; INCR t:N; RPUSH l:N t; EXEC; INCR n:N; RPUSH l:N a b c; LPOP l:N;
                SADD s:N {step} x{step}; SPOP s:N; HINCRBY h:N f 3; ZINCRBY z:N 1.5 m; XADD x:N * f v;
                APPEND a:N xyz; SET e:N v EX 100000; DEL n:{step % 7};
                EVAL redis.call('INCR','n:N')redis.call('RPUSH','l:1','v') 0"""
            client.pipeline(line.split() for line in lines.replace(":N", f":{step % 100}").split(";"))


@pytest.mark.one_topology(1, "tests/shards/test_shard_import.py has the faults of shards")
def test_a_killed_node_and_broken_links_lose_and_repeat_nothing(new_cluster):
    cluster, is_over = new_cluster(3), threading.Event()
    node = cluster.nodes[0]
    with source_server("--repl-backlog-size", "1mb") as source, Import(cluster, source) as run, \
            ThreadPoolExecutor(1) as pool:
        writer = pool.submit(write_counters, source, is_over)
        try:
            run.start("-p", str(node.port)).await_load()
            for _ in range(3):
                ask(source, "CLIENT KILL TYPE replica")
                node.kill()
                node.restart()
        finally:
            is_over.set()
        writer.result()
        assert ask(source, "INCR last", "WAIT 1 50000") == 1
        run.process.send_signal(signal.SIGINT)
        assert run.process.wait(PATIENCE_SECONDS) == 0, run.output()
        for each in cluster.nodes:
            assert assert_equal_data(source, each.port) > 10


def test_redirects_are_followed(build, shards, source):
    assert mirrored.fill(source, 100)
    with Cluster(build, shards, (3, 1, 1), ["--cluster-redirect=yes"], cluster_enabled=True,
                 first_leads=True) as cluster:
        assert cluster.nodes[1].text("GET", "b").startswith("MOVED")
        ask(source, "SAVE")
        dump = ask(source, "CONFIG GET dir")[1].decode() + "/dump.rdb"
        result = cluster.control("import", dump, "-p", str(cluster.nodes[1].port))
        assert result.returncode == 0 and "taken: 100 keys" in result.stdout, result
        with Import(cluster, source) as run:
            run.start("--verify", "all").await_load()
            ask(source, "INCR counter", "WAIT 1 20000")
            ask(run.node, "QUORUM TRANSFER node-3")
            wait_until("node-1 redirects",
                       lambda: cluster.nodes[0].text("GET", "b").startswith("MOVED"))
            ask(source, "INCR counter", "SET late v")
            run.press_enter()
            run.expect(0)
        assert assert_equal_data(source, cluster.nodes[2].plain) == 102
