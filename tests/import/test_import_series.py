"""test_import_series.py -- time series in RDB files, payloads and replication streams.

The encodings are written by hand, as RedisTimeSeries's source describes them. It is not run here.
"""

import socketserver
import struct
import subprocess
import sys
import threading
from contextlib import contextmanager

import pytest

from inputs import YEAR_2100_MS, aof, key, module, payload, rdb
from lib.cluster import Client, environment, wait_until
from lib.resp import encode
from test_import_files import Rig

AGGREGATORS = "min max sum avg count first last range std.p std.s var.p var.s twa countnan countall".split()
OPEN = [(100, 3.0), (120, 5.0)]


def bits_of(value):
    return struct.unpack("<Q", struct.pack("<d", value))[0]


def compressed(samples):
    """Gives each changed value a new window of all 64 bits."""
    text, interval = [], 0

    def put(number, width):
        text.append(f"{number % (1 << width):0{width}b}"[::-1])

    for (before, old), (time, value) in zip(samples, samples[1:]):
        change, interval = time - before - interval, time - before
        ones, width = next((ones, width) for ones, width in enumerate((0, 5, 8, 11, 15, 32, 64))
                           if -(1 << width) <= 2 * change < 1 << width)
        text.append(("1" * ones + "0")[:6])
        if width:
            put(change, width)
        text.append("0" if bits_of(old) == bits_of(value) else "11" + "0" * 5 + "1" * 6)
        if bits_of(old) != bits_of(value):
            put(bits_of(old) ^ bits_of(value), 64)
    text = "".join(text)
    data = int("0" + text[::-1], 2).to_bytes(len(text) // 64 * 8 + 8, "little")
    first, last = (samples[0], samples[-1]) if samples else ((0, 0.0), (0, 0.0))
    return [len(data), len(samples), len(text), bits_of(first[1]), first[0], last[0], interval,
            bits_of(last[1]), 32, 32, data]


def uncompressed(samples):
    data = b"".join(struct.pack("<Qd", *sample) for sample in samples) + bytes(16)
    return [samples[0][0] if samples else 0, len(samples), len(data), data]


def series(chunks, version=8, name=b"", rules=(), source=None, labels=(), encoding=compressed):
    samples = [sample for chunk in chunks for sample in chunk]
    return module("TSDB-TYPE", version, name, 0, 4096, 2 if encoding is compressed else 1,
                  *(samples[-1] if samples else (0, 0.0)), len(samples), *[1] * (version >= 3),
                  *([0] if source is None else [1, source]), *[0, 0.0] * (version >= 8),
                  len(labels) // 2, *labels, len(rules), *(field for each in rules for field in each),
                  len(chunks), *(field for chunk in chunks for field in encoding(chunk)))


def rule(destination, aggregator, version):
    """A rule of 1,000 ms whose open bucket has the samples OPEN."""
    spare, text = [0] * (3 <= version <= 6), [b"\0"] * (version < 6)
    state = {"min": [-sys.float_info.max, 3.0, *text], "max": [5.0, sys.float_info.max, *text],
             "range": [5.0, 3.0, *text], "sum": [8.0, *spare], "count": [2.0, *spare],
             "last": [5.0, *spare], "countall": [2.0], "countnan": [0.0],
             "avg": [8.0, 2.0, *[0] * (version >= 4)], "first": [3.0, *[0] * (version >= 3)],
             "twa": [80.0, 120, 5.0, 0, 1000, 100, 120, 1, 2, 0]}.get(aggregator, [8.0, 34.0, 2])
    return [destination, 1000, *[0] * (version >= 6), AGGREGATORS.index(aggregator) + 1, 0,
            *[int(aggregator != "countnan")] * (version >= 9), *state]


@pytest.fixture
def rig(cluster, tmp_path):
    return Rig(cluster, tmp_path)


def samples_of(ask, name, *options):
    return [(time, float(value)) for time, value in ask("TS.RANGE", name, "-", "+", *options)]


def info(ask, name):
    reply = ask("TS.INFO", name)
    return {field.decode(): value for field, value in zip(reply[::2], reply[1::2])
            if field not in (b"memoryUsage", b"chunkCount")}


def link(ask, source, aggregators):
    """Creates a series with a rule for each aggregator, and returns all keys."""
    ask("TS.CREATE", source)
    for aggregator in aggregators:
        ask("TS.CREATE", source + aggregator)
        ask("TS.CREATERULE", source, source + aggregator, "AGGREGATION", aggregator, 1000, 10)
    return [source, *(source + aggregator for aggregator in aggregators)]


def describe(ask, names):
    return [(info(ask, name), ask("TS.RANGE", name, "-", "+", "LATEST")) for name in names]


@pytest.mark.parametrize("version", range(2, 10))
def test_open_buckets_of_each_version_go_on(rig, version):
    aggregators = AGGREGATORS[:12 if version < 6 else 13 if version < 9 else 15]
    rules = [rule(b"{k}" + name.encode(), name, version) for name in aggregators]
    rig.load(rdb(key(7, b"{k}", series([OPEN], version, b"{k}", rules)),
                 *(key(7, each[0], series([[]], version, each[0], source=b"{k}")) for each in rules)))
    rig("TS.MADD", "{k}", 500, 4, "{k}", 1500, 100)
    for name in aggregators:
        wanted = samples_of(rig, "{k}", "AGGREGATION", name, 1000)[:1] if name != "countnan" else []
        assert samples_of(rig, "{k}" + name) == wanted, name
    assert samples_of(rig, "{k}avg") == [(0, 4)] and samples_of(rig, "{k}range") == [(0, 2)]


@pytest.mark.parametrize("encoding", [compressed, uncompressed])
def test_chunks_of_any_size_are_read(rig, encoding):
    times = [sum(4 ** (i % 22) for i in range(count)) for count in range(50)]
    samples = [(time, float(i // 3)) for i, time in enumerate(times)]
    samples += [(times[-1] + i, i / 7) for i in range(1, 2000)]
    body = series([samples[:1], [], samples[1:-5], samples[-5:]], labels=[b"a", b"b"], encoding=encoding)
    rig("RESTORE", "k", 0, payload(b"\7" + body, 11))
    rig("RESTORE", "copy", 0, rig("DUMP", "k"))
    for name in ("k", "copy"):
        assert samples_of(rig, name) == samples and info(rig, name)["labels"] == [[b"a", b"b"]]
        assert info(rig, name)["chunkType"] == encoding.__name__.encode()


def test_dump_has_the_fields_of_redis_and_omits_links(rig):
    link(rig, "{k}", ["countall"])
    assert rig("DUMP", "{k}countall") == payload(b"\7" + series([[]]), 10)
    rig("TS.MADD", "{k}", 5, 2, "{k}", 6, 2, "{k}", 900, 2)
    assert rig("DUMP", "{k}") == payload(b"\7" + series([[(5, 2.0), (6, 2.0), (900, 2.0)]]), 10)
    rig("TS.ADD", "nan", 5, "nan")
    assert rig("DUMP", "nan") == payload(b"\7" + series([[(5, float("nan"))]], 9), 10)


def test_dump_and_restore_pay_for_each_sample(rig):
    dense = payload(b"\7" + series([[(time, 1.0) for time in range(400_000)]]), 11)
    rig("RESTORE", "k", 0, dense)
    rig("CONFIG", "SET", "command-max-steps", 1_000_000)
    assert len(dense) < 110_000 and "command-max-steps" in rig.client.text("RESTORE", "more", 0, dense)
    assert "command-max-steps" in rig.client.text("DUMP", "k") and rig.keys() == "k"
    rig("CONFIG", "SET", "command-max-steps", 500_000_000)


def test_a_large_series_arrives_with_its_rule_and_long_labels_are_named(rig):
    rig("CONFIG", "SET", "command-max-steps", 3_200_000)
    samples = [(time, 1.0) for time in range(100_000)]
    rules = [[b"{k}sum", 10**6, 0, 3, 0, 100_000.0]]
    rig.load(rdb(b"\xfc" + struct.pack("<Q", YEAR_2100_MS),
                 key(7, b"{k}", series([samples], rules=rules, encoding=uncompressed)),
                 key(7, b"{k}sum", series([[]], source=b"{k}")),
                 key(7, b"wordy", series([OPEN], labels=[b"a", b"b" * 29000]))),
             1, '"wordy" of database 0: TSDB-TYPE version 8: its labels and rules exceed 28 KB')
    assert rig.keys() == "{k} {k}sum" and abs(rig("PEXPIRETIME", "{k}") - YEAR_2100_MS) < 1000
    assert any("cmdstat_append" in node.info("commandstats") for node in rig.cluster.nodes), "it came in parts"
    rig("TS.ADD", "{k}", 10**6, 0)
    assert info(rig, "{k}")["totalSamples"] == 100_001 and samples_of(rig, "{k}sum") == [(0, 100_000)]


def test_a_large_series_without_rules_arrives_in_parts_with_its_options(rig):
    rig("TS.CREATE", "k", "ENCODING", "UNCOMPRESSED", "DUPLICATE_POLICY", "LAST", "LABELS", "a", "b")
    values = [1 / 3, -0.0, "nan", 1e300, 7]
    rig("TS.MADD", *(word for time in range(80_000) for word in ("k", time, values[time % 5])))
    rig("TS.ALTER", "k", "RETENTION", 79_000, "IGNORE", 5, 1e301)
    wanted = rig("DUMP", "k")
    assert rig.cluster.control("export", rig.directory / "dump.rdb").returncode == 0
    rig.empty()
    rig("CONFIG", "SET", "command-max-steps", 3_200_000)
    rig.run("import dump.rdb")
    assert rig.keys() == "k" and rig("DUMP", "k") == wanted
    assert any(int(node.info("commandstats").get("cmdstat_ts.madd", "calls=0").split(",")[0][6:]) > 100
               for node in rig.cluster.nodes), "it came in parts"


def test_an_export_keeps_rules_and_open_buckets(rig):
    names = link(rig, "{a}", AGGREGATORS) + link(rig, "{b}", ["twa", "min"]) + link(rig, "{c}", ["twa"])
    rig("TS.MADD", *(word for time in range(0, 4500, 3) for word in ("{a}", time, time / 7)))
    rig("TS.ADD", "{a}", 4600, "nan")
    rig("TS.MADD", "{b}", 5, 1, "{b}", 4600, "nan")
    rig("TS.ALTER", "{a}", "RETENTION", 4000, "IGNORE", 1, 0.5, "DUPLICATE_POLICY", "MAX", "LABELS", "a", "b")

    def go_on(ask):
        before = describe(ask, names)
        for name in ("{a}", "{b}", "{c}"):
            assert ask("TS.MADD", name, 4700, -2, name, 6000, 3) == [4700, 6000]
        return before, describe(ask, names)

    assert rig.cluster.control("export", rig.directory / "dump.rdb").returncode == 0
    assert (rig.directory / "dump.rdb").read_bytes().count(b"\5\3{c}") == 2, "its own name, and as a source"
    wanted = go_on(rig)
    rig.empty()
    rig.run("import dump.rdb")
    assert go_on(rig) == wanted


def test_migrate_omits_links_as_redis_does(rig, new_cluster):
    names, other = link(rig, "{k}", ["sum"]), new_cluster().running()
    rig("TS.MADD", "{k}", 10, 1, "{k}", 2000, 2)
    rig("MIGRATE", "127.0.0.1", other.port, "", 0, 60000, "KEYS", *names)
    assert samples_of(other.ask, "{k}sum") == [(10, 1)] and info(other.ask, "{k}")["rules"] == []


def test_commands_are_replayed_and_linked_series_are_renamed(rig):
    lines = ["TS.CREATE {k}a", "TS.CREATE {k}sum", "TS.CREATE {k}late", "SET {k}text 1", "TS.CREATE b", "TS.CREATE c",
             "TS.CREATERULE {k}a {k}sum AGGREGATION sum 100 10", "TS.ADD {k}a 10 1", "TS.ADD {k}a 20 2",
             "RENAMENX {k}sum {k}total", "TS.CREATERULE {k}a {k}late AGGREGATION std.p 100", "RENAME {k}a {k}b",
             "RENAME {k}text {k}word", "RENAME {k}b {k}b", "TS.MADD b 1 1 {k}b 30 4 c 1 1 b 2 2 {k}b 200 8",
             "TS.INCRBY b 5 TIMESTAMP 3", "TS.DECRBY b 1 TIMESTAMP 3", "TS.DEL b 1 1", "TS.ALTER b LABELS x y"]
    rig.load(aof(*lines))
    assert rig.keys() == "b c {k}b {k}late {k}total {k}word"
    assert samples_of(rig, "{k}total") == [(10, 7)] and samples_of(rig, "{k}late") == [(0, 0)]
    assert samples_of(rig, "b") == [(2, 2), (3, 6)] and info(rig, "b")["labels"] == [[b"x", b"y"]]
    rig.empty()
    rig.load(aof(*lines, "MOVE {k}total 1", "TS.DELETERULE {k}b {k}late", "TS.INCRBY c 1"), 0,
             "samples without their timestamps")
    assert info(rig, "{k}b")["rules"] == [] and rig("EXISTS", "{k}total") == 0


def test_a_rename_keeps_the_open_buckets(rig):
    lines = ["TS.CREATE {k}a", "TS.CREATE {k}sum", "TS.CREATE {k}late", "TS.CREATERULE {k}a {k}sum AGGREGATION sum 100",
             "TS.ADD {k}a 10 1", "TS.CREATERULE {k}a {k}late AGGREGATION count 100"]
    rig.load(aof(*lines, "RENAME {k}sum {k}total", "TS.ADD {k}a 110 2", "TS.ADD {k}a 210 4"))
    assert samples_of(rig, "{k}total") == [(0, 1), (100, 2)] and samples_of(rig, "{k}late") == [(100, 1)]
    rig.empty()
    rig.load(aof(*lines, "TS.ADD {k}a 20 2", "RENAME {k}sum {k}total", "RENAME {k}a b", "TS.ADD b 110 2"))
    assert samples_of(rig, "{k}total") == [(0, 3)] and samples_of(rig, "{k}late") == [(0, 1)]


class Source(socketserver.StreamRequestHandler):
    """Plays a server with RedisTimeSeries that sends the server's data and has its options."""

    def handle(self) -> None:
        dump, commands = self.server.data
        while line := self.rfile.readline():
            words = [self.rfile.read(int(self.rfile.readline()[1:]) + 2)[:-2] for _ in range(int(line[1:]))]
            if words[0] == b"PSYNC":
                self.wfile.write(b"+FULLRESYNC %s 0\r\n$%d\r\n%s%s" % (b"1" * 40, len(dump), dump, commands))
            elif words[0] == b"CONFIG" and words[2] == b"ts-*":
                self.wfile.write(encode("ts-duplicate-policy", "last", "ts-retention-policy", 0))
            elif words[0] == b"MODULE":
                self.wfile.write(b"*1\r\n*4\r\n+name\r\n+timeseries\r\n+args\r\n" + encode("COMPACTION_POLICY", "max:1m:1h"))
            elif words[:2] != [b"REPLCONF", b"ACK"]:
                self.wfile.write(encode("role:master\r\n")[4:] if words[0] == b"INFO" else b"+OK\r\n")


@contextmanager
def following(rig, dump, commands):
    """Runs a live import, and yields its process and a function that returns its output."""
    log = rig.directory / "log"
    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Source) as server, log.open("wb") as output:
        server.data, server.daemon_threads = (dump, commands), True
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        process = subprocess.Popen(
            [rig.cluster.build / "quorumctl", "import", f"redis://127.0.0.1:{server.server_address[1]}",
             "-p", str(rig.cluster.nodes[-1].port)], stdin=subprocess.DEVNULL, stdout=output, stderr=output,
            env=environment())
        try:
            yield process, log.read_text
        finally:
            process.terminate()
            process.wait()
            server.shutdown()


def linked(source, destination):
    return rdb(key(7, source, series([OPEN], rules=[rule(destination, "avg", 8)])),
               key(7, destination, series([[]], source=source)))


def test_a_running_source_is_followed_and_its_options_are_named(rig):
    with following(rig, linked(b"{k}a", b"{k}avg"), aof("RENAME {k}a {k}b", "TS.ADD {k}b 1500 100")) as (_, output):
        wait_until("the bucket closes", lambda: rig.client("TS.GET", "{k}avg") == [0, b"4"])
        assert "ts-duplicate-policy last" in output() and "ts-compaction-policy max:1m:1h" in output()
        assert "ts-retention-policy" not in output()


@pytest.mark.one_topology(3, "a rule spans shards")
def test_changes_follow_a_rule_across_shards(rig):
    source, destination, renamed = (rig.cluster.key_in(shard).encode() for shard in (1, 2, 0))
    with following(rig, linked(source, destination), aof([b"TS.ADD", source, b"1500", b"100"])):
        wait_until("the bucket closes", lambda: rig.client("TS.GET", destination) == [0, b"4"])
    rig.empty()
    # These are several batches, and each has commands before and after the first one that crosses.
    times = range(0, 30000, 10)
    samples = [line for time in times for line in ([b"INCR", b"n%d" % (time % 3)], [b"TS.ADD", source, b"%d" % time, b"1"])]
    rig.load(aof([b"TS.CREATE", source], [b"TS.CREATE", destination],
                 [b"TS.CREATERULE", source, destination, b"AGGREGATION", b"sum", b"100"], *samples,
                 [b"RENAME", source, renamed], [b"TS.ADD", renamed, b"30000", b"1"]))
    assert samples_of(rig, destination) == [(time, 10) for time in times[::10]]
    assert rig("MGET", "n0", "n1", "n2") == [b"1000"] * 3 and rig("DBSIZE") == 5


@pytest.mark.one_topology(1, "only a cluster without shards has Redis replicas")
def test_a_redis_replica_gets_the_rules_and_then_only_the_commands_of_the_source(rig):
    link(rig, "k", ["sum"])
    rig("TS.ADD", "k", 10, 1)
    with Client(rig.cluster.leader().port) as replica:
        replica.send("PSYNC", "?", -1)
        lines = (line for line in iter(replica._input.readline, b"") if line != b"\n")
        assert next(lines).startswith(b"+FULLRESYNC")
        dump = replica._input.read(int(next(lines)[1:]))
        assert series([[(10, 1.0)]], name=b"k", rules=[[b"ksum", 1000, 10, 3, 10, 1.0]]) in dump
        rig("TS.MADD", "k", 2000, 2, "absent", 1, 1)
        rig("TS.DEL", "k", 0, 10)
        now = rig("TS.ADD", "k", "*", 3)
        later = rig("TS.INCRBY", "k", 1)
        rig("TS.DELETERULE", "k", "ksum")
        rig("TS.CREATERULE", "k", "ksum", "AGGREGATION", "max", 5)
        rig("RENAME", "ksum", "kmax")
        rig("DEL", "kmax")
        rig("RENAME", "k", "l")
        rig("SET", "end", 1)
        found = []
        while (command := b" ".join(replica.read()).decode().lower()) != "set end 1":
            found += [command] * (command.split()[0] not in ("select", "ping", "multi", "exec"))
    assert found == ["ts.add k 2000 2", "ts.del k 0 10", f"ts.add k {now} 3", f"ts.incrby k 1 timestamp {later}",
                     "ts.deleterule k ksum", "ts.createrule k ksum aggregation max 5", "rename ksum kmax", "unlink kmax",
                     "rename k l"]


def test_a_transaction_follows_the_rule_that_it_restores(cluster, rig):
    source, destination = (cluster.key_in(shard).encode() for shard in (1, 2))
    dumps = [series([OPEN], name=source, rules=[rule(destination, "sum", 8)]),
             series([[]], name=destination, source=source)]
    rig("RESTORE", destination, 0, payload(b"\7" + dumps[1], 11))
    replies = cluster.client().pipeline([
        ["MULTI"], ("INCR", cluster.key_in(0)), ("RESTORE", source, 0, payload(b"\7" + dumps[0], 11)),
        ("TS.ADD", source, 1000, 1), ["EXEC"]])
    assert replies[-1] == [1, b"OK", 1000] and samples_of(rig, destination) == [(0, 8.0)]
