"""test_later_servers.py -- the numbers, scripts, users and files of current Redis and Valkey."""

import json
import random
import shlex
import struct
import subprocess

import pytest

from lib.cluster import environment, eventually
from lib.resp import Error

STORE = "redis.call('SET', KEYS[1], tonumber(ARGV[1])) return redis.call('GET', KEYS[1])"
# What Redis 8.0 and Valkey 9.1 print. The last three are not the fewest digits.
DIGITS = ["19.99", "0.1", "-4.7", "1e-7", "1767225600000000000", "4611686018427387904",
          "9223372036854776000", "1e+22", "5e-324", "1.7976931348623157e+308", "inf", "-inf",
          "99999999999999990000000", "0.40890374713405653", "0.052663104568671217"]


def follow(cluster, version):
    cluster.running().ask("CONFIG", "SET", "redis-compat", version)
    for node in cluster.nodes:
        eventually("every shard has the option",
                   lambda n=node: n.ask("CONFIG", "GET", "redis-compat")[1] == version.encode())


@pytest.fixture
def client(cluster):
    follow(cluster, "7.0")
    with cluster.client() as connection:
        connection.ask("FLUSHALL")
        yield connection


def test_numbers_have_17_digits_by_default(client):
    assert client.ask("EVAL", STORE, 1, "k", "19.99") == b"19.989999999999998"
    assert client.ask("EVAL", STORE, 1, "k", "-0.0") == b"-0"
    assert client.ask("ZINCRBY", "z", "4.7", "m") == b"4.7000000000000002"
    assert client.ask("ZSCAN", "z", 0)[1] == [b"m", b"4.7000000000000002"]


def test_numbers_have_the_digits_of_redis_7_4(cluster, client):
    follow(cluster, "7.4")
    for text in DIGITS:
        assert client.ask("EVAL", STORE, 1, text, text) == text.encode()
        assert client.ask("EVAL", "return {double = tonumber(ARGV[1])}", 0, text) == text.encode()
        assert client.ask("ZINCRBY", "z" + text, text, "m") == text.encode()
        assert client.ask("ZSCAN", "z" + text, 0)[1] == [b"m", text.encode()]
    assert client.ask("EVAL", STORE, 1, "k", "-0.0") == b"0"
    with cluster.client(protocol=3) as newer:
        newer.send("ZSCORE", "z0.1", "m")
        assert newer.read_raw() == b",0.1\r\n"
    assert json.load(cluster.running().open("/cmd", b'["ZSCORE", "z0.1", "m"]'), parse_float=str)["reply"] == "0.1"


def test_short_digits_read_back_as_the_same_number(cluster, client):
    follow(cluster, "7.4")
    chance = random.Random(1)
    scores = {str(i).encode(): struct.unpack("d", struct.pack("Q", chance.randrange(0x7FF << 52)))[0] for i in range(5000)}
    client.ask("ZADD", "z", *(word for member, score in scores.items() for word in (repr(score), member)))
    reply = client.ask("ZRANGE", "z", 0, -1, "WITHSCORES")
    assert dict(zip(reply[::2], map(float, reply[1::2]))) == scores


def test_numbers_are_short_across_shards(cluster, client, shards):
    follow(cluster, "7.4")
    first, last = cluster.key_in(0, "a"), cluster.key_in(shards - 1, "b")
    client.ask("ZADD", first, "0.1", "x")
    client.ask("ZADD", last, "4.7", "y")
    assert client.ask("ZUNION", 2, first, last, "WITHSCORES") == [b"x", b"0.1", b"y", b"4.7"]
    assert client.pipeline([["MULTI"], ["ZSCORE", first, "x"], ["ZINCRBY", last, 0, "y"], ["EXEC"]])[-1] == [b"0.1", b"4.7"]
    assert client.ask("BZPOPMIN", "absent", last, first, 0) == [last.encode(), b"y", b"4.7"]
    assert client.ask("ZMPOP", 2, last, first, "MIN") == [first.encode(), [[b"x", b"0.1"]]]
    client.ask("EVAL", "redis.call('SET', KEYS[1], 19.99) redis.call('SET', KEYS[2], 0.1)", 2, first, last)
    assert client.ask("MGET", first, last) == [b"19.99", b"0.1"]


def test_coordinates_are_short_only_with_8(cluster, client):
    client.ask("GEOADD", "g", "13.361389", "38.115556", "a")
    follow(cluster, "7.4")
    assert client.ask("GEOPOS", "g", "a") == [[b"13.36138933897018433", b"38.11555639549629859"]]
    follow(cluster, "8")
    assert client.ask("GEOPOS", "g", "a") == [[b"13.361389338970184", b"38.1155563954963"]]


def test_the_file_decides_only_for_a_new_cluster(new_cluster):
    cluster = new_cluster(options=["--redis-compat=7.4"])
    keys = [cluster.key_in(shard) for shard in range(len(cluster.shards))]
    for key in keys:
        assert cluster.running().ask("EVAL", STORE, 1, key, "19.99") == b"19.99"
    for node in cluster.nodes:
        node.restart("--redis-compat=7.0")
    for node, key in zip(cluster.nodes, keys):
        assert eventually("the node serves", lambda n=node, k=key: n.ask("GET", k)) == b"19.99"
        assert node.ask("CONFIG", "GET", "redis-compat")[1] == b"7.4"


def test_everything_waits_for_the_feature_level(new_cluster):
    cluster = new_cluster(options=["--max-feature-level=6", "--redis-compat=8"])
    node = cluster.running()
    assert "needs feature level 7" in node.text("CONFIG", "SET", "redis-compat", "7.4")
    assert "nonexistent global variable 'server'" in node.text("EVAL", "return server.call('PING')", 0)
    assert node.text("ACL", "SETUSER", "u", "alldbs").endswith("Syntax error")
    assert "Unknown command" in node.text("ACL", "SETUSER", "u", "-zmove")
    assert node.text("JSON.SET", "j", "$", 1, "FPHA", "FP16") == "ERR syntax error"
    assert node.text("EVAL", "return redis.pcall('VADD')", 0) == "ERR Unknown Redis command called from script"
    for each in cluster.nodes:
        each.ask("CONFIG", "SET", "max-feature-level", 0)
    eventually("the level rises", lambda: node.text("EVAL", "return server.call('PING')", 0) == "PONG")
    assert node.ask("CONFIG", "GET", "redis-compat")[1] == b"7.0"


@pytest.mark.parametrize(("script", "result"), [
    ("return server.call('ECHO', 'a')", b"a"),
    ("local s = server return s['ca' .. 'll']('ECHO', 'a')", b"a"),
    ("return _G['ser' .. 'ver'].SERVER_NAME", b"valkey"),
    ("return {server.VALKEY_VERSION, server.VALKEY_VERSION_NUM}", [b"8.0.0", 0x080000]),
    ("return type(redis.VALKEY_VERSION)", b"nil"),
    ("local server = 'mine' return server", b"mine"),
    ("local server = redis return server.call('ECHO', 'a')", b"a"),
    ("return {pcall(function() server.call = 1 end) and 1 or 0}", [0]),
    ("server.setresp(3) return redis.call('HGETALL', 'absent').map and 1", 1),
])
def test_scripts_have_valkeys_table(client, script, result):
    assert client.ask("EVAL", script, 0) == result


def test_libraries_have_valkeys_table(client):
    client.ask("FUNCTION", "LOAD", "REPLACE", """#!lua name=seats
        local name = server.SERVER_NAME
        server.register_function('take', function(keys) return {name, server.call('DECR', keys[1]), type(server.debug)} end)""")
    assert client.ask("FCALL", "take", 1, "seats") == [b"valkey", -1, b"nil"]
    assert "nonexistent global variable 'call'" in client.text("FUNCTION", "LOAD", "#!lua name=early\nserver.call('PING')")


def test_script_show_and_client_capa(cluster, client, shards):
    text = "return redis.sha1hex(ARGV[1])"
    digest = client.ask("EVAL", text, 1, cluster.key_in(shards - 1), text)
    for node in cluster.nodes:
        assert node.ask("SCRIPT", "SHOW", digest.upper()) == text.encode()
    assert client.text("SCRIPT", "SHOW", "0" * 40) == client.text("SCRIPT", "SHOW", "x") == "NOSCRIPT No matching script."
    assert client.text("CLIENT", "CAPA", "redirect", "other") == "OK"


def test_rules_of_valkey_are_taken_or_refused_by_name(client):
    client.ask("ACL", "SETUSER", "u", "reset", "alldbs", "+@all", "-zmove", "-bless|set", "-@pathhash", "(~a alldbs +get)")
    rules = client.ask("ACL", "GETUSER", "u")
    assert b"+@all -zmove -bless|set -@pathhash" in rules
    for rule, name in [("db=1", "db="), ("RESETDBS", "resetdbs"), ("(db=0,1 +get)", "db="), ("role=reader", "ACL roles")]:
        assert name in client.text("ACL", "SETUSER", "u", "on", rule).partition("Quorum lacks")[2]
    assert "Unknown command" in client.text("ACL", "SETUSER", "u", "-zmov")
    assert client.ask("ACL", "GETUSER", "u") == rules


@pytest.mark.parametrize(("command", "beginning", "note"), [
    ("VADD k", "ERR unknown command 'VADD', with args beginning with: 'k' (", "FT.SEARCH"),
    ("bless set k", "ERR unknown command 'bless'", "volatile"),
    ("CLUSTER MIGRATION STATUS", "ERR unknown subcommand 'MIGRATION'. Try CLUSTER HELP. (", "quorumctl rebalance"),
    ("JSON.SET k $ 1 FPHA FP16", "ERR syntax error (", "FPHA"),
    ("JSON.GET j '$[?(@.a + 1 > 2)]'", "Error occurred on position", "arithmetic"),
    ("CMS.INITBYDIM k 1 1 CELL_SIZE 1", "ERR wrong number of arguments", "CELL_SIZE"),
    ("GEOSEARCH k BYPOLYGON 3 0 0 0 1 1 1", "ERR syntax error (", "BYBOX"),
    ("CLIENT KILL NOT-ID 1", "ERR syntax error (", "CLIENT LIST"),
    ("CLIENT LIST USER default", "ERR syntax error (", "filter"),
    ("CONFIG SET notify-keyspace-events Sh", "ERR CONFIG SET failed", "hash fields"),
    ("EVAL return(redis.pcall(ARGV[1])) 0 ZMOVE", "ERR Unknown Redis command called from script (", "ZADD"),
])
def test_what_is_left_out_is_refused_by_name(client, command, beginning, note):
    client.ask("JSON.SET", "j", "$", "[]")
    error = client.text(*shlex.split(command))
    assert error.startswith(beginning)
    assert note in error.partition("(Quorum lacks ")[2]


@pytest.mark.parametrize("command", ["VAD k", "SET", "ADD", "JSON.SET k $ 1 X", "CLIENT KILL X 1", "JSON.GET j $.[", "x" * 99])
def test_other_errors_have_no_note(client, command):
    client.ask("JSON.SET", "j", "$", "[]")
    error = client(*command.split())
    assert isinstance(error, Error)
    assert "Quorum lacks" not in error


def check_file(build, place, flag="--check-config"):
    return subprocess.run([build / "quorum", flag, place / "server.conf", "--id", "a", "--peers", ""], cwd=place,
                          env=environment(), text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)


@pytest.mark.one_topology(1, reason="no node runs")
@pytest.mark.parametrize(("line", "refusal"), [
    ("hide-user-data-from-log yes\ndual-channel-replication-enabled no\nrdb-version-check strict", None),
    ("commandlog-execution-slower-than 10000\ncommandlog-request-larger-than -1\narray-slice-size 4096", None),
    ("loadmodule ./modules/rejson.so\nserver-cpulist 0-7\nuser app on nopass ~* alldbs +@all -clusterscan", None),
    ("loadmodule ./modules/redisearch.so TIMEOUT 1", "does not support modules"),
    ("loadmodule ./modules/redistimeseries.so", None),
    ("loadmodule ./redistimeseries.so RETENTION_POLICY 20", "'RETENTION_POLICY'; remove the line"),
    ("ts-compaction-policy max:1m:1h", "use TS.CREATERULE"),
    ("user app on nopass ~* db=1 +@all", "Quorum lacks db="),
    ("role reader ~* +@read", "Quorum lacks ACL roles"),
    ("unixsocketgroup wheel", "unixsocketgroup cannot be changed"),
])
def test_lines_of_their_files(build, tmp_path, line, refusal):
    (tmp_path / "server.conf").write_text(f"dbfilename dump.rdb\n{line}\n")
    check = check_file(build, tmp_path)
    assert (check.returncode == 0) == (refusal is None), check.stdout
    assert (refusal or "") in check.stdout


@pytest.mark.one_topology(1, reason="no node runs")
def test_include_takes_wildcards(build, tmp_path):
    place = tmp_path / "a[1]"
    (place / "post.d").mkdir(parents=True)
    (place / "server.conf").write_text("include pre.d/*.conf\ninclude post.d/*.conf\n")
    for name, text in {"2.conf": "timeout 2", "1.conf": "timeout 1\nmaxclients 77", "3.old": "timeout 3"}.items():
        (place / "post.d" / name).write_text(text)
    assert {"timeout 2", "maxclients 77"} <= set(check_file(build, place, "--print-config").stdout.splitlines())


@pytest.mark.one_topology(1, "the test adds the second shard")
def test_a_library_of_valkey_waits_for_all_shards(new_cluster):
    cluster = new_cluster(1)
    cluster.add_shard(1, "--max-feature-level=6")
    cluster.settle()
    library = "#!lua name=a\n%s server.register_function('f', function() return 1 end)"
    with cluster.client() as client:
        eventually("the library is refused",
                   lambda: "finish the upgrade" in client.text("FUNCTION", "LOAD", "REPLACE", library % ""))
        assert client.ask("FUNCTION", "LOAD", "REPLACE", library % "local server = redis") == b"a"


def test_a_stream_with_many_idempotent_ids_changes_its_shard_whole(cluster):
    source, copy, target = (cluster.key_in(shard, "receipts") for shard in range(3))
    fill = "for i = 1, 20000 do redis.call('XADD', KEYS[1], 'IDMP', 'p' .. i % 200, i, '*', 'f', i) end"
    with cluster.client() as client:
        client.ask("EVAL", fill, 1, source)
        dump = client.ask("DUMP", source)
        client.ask("COPY", source, copy)
        client.ask("RENAME", copy, target)
        assert client.ask("DUMP", target) == dump
        client.ask("DEL", source, target)
