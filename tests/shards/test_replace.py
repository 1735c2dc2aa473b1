"""test_replace.py -- quorumctl shard replace with real nodes.

The simulator and tests/unit/client/shard/test_shard_replace.c have the transactions, the moves and
the crashes. Each test here waits seven seconds until the lost shard counts as silent.
"""

import json
import re
import resource
import shutil
import ssl
import subprocess
import time
from contextlib import ExitStack

import pytest

from lib.cluster import (DIES_WITH_PARENT, PATIENT, Client, Cluster, environment, eventually, free_port,
                         quorumctl, released_build, slot_of, wait_until)
from lib.module_values import (HOLD_LEVEL, define_index, finish_upgrade, found_keys, json_option,
                               write_indexed, write_module_values)

pytestmark = pytest.mark.one_topology(0, "each test builds the shards that it loses")

OPTIONS = [*PATIENT, "--disk-reserve=0"]


def await_clean_doctor(run, *words):
    """Any other program on this machine can cause the warning about slow flushes, so only that may remain."""
    def is_clean():
        done = run("doctor", "--json", *words)
        faults = [row["text"] for row in json.loads(done.stdout)["findings"] if row["grade"] not in ("ok", "hint")]
        assert all(text.endswith("ms to flush the log") for text in faults), faults
        return done.returncode == bool(faults)
    wait_until("doctor finds no problem", is_clean, ignore=(AssertionError, ValueError))


def control(cluster, *words, status=0):
    done = cluster.control(*words)
    assert done.returncode == status, done.stdout + done.stderr
    return done.stdout + done.stderr


def replace(cluster, shard, node, *words, status=0):
    return control(cluster, "shard", "replace", shard, "--with", f"127.0.0.1:{node.port}", *words,
                   status=status)


def interrupt_after_the_fence(cluster, shard, node, *words):
    """A limit on the size of its output kills the command when it announces the next stage."""
    output = cluster.directory / "interrupted"
    with output.open("wb") as file, subprocess.Popen(
            [*DIES_WITH_PARENT, cluster.build / "quorumctl", "shard", "replace", str(shard), "-h", "127.0.0.1",
             "--with", f"127.0.0.1:{node.port}", *map(str, words)],
            stdin=subprocess.PIPE, stdout=file, stderr=file, env=environment()) as command:
        eventually("the command asks", lambda: "Type 'replace'" in output.read_text())
        size = output.stat().st_size + len("Shutting out the former nodes.\n")
        resource.prlimit(command.pid, resource.RLIMIT_CORE, (0, 0))
        resource.prlimit(command.pid, resource.RLIMIT_FSIZE, (size, size))
        command.communicate(b"replace\n")
    assert command.returncode < 0, output.read_text()


def write_all_types(client, tag):
    client.ask("SET", f"{tag}text", "x" * 700000, "PX", 3600000)
    client.ask("HSET", f"{tag}small", "kept", 1, "timed", 2)
    client.ask("HPEXPIRE", f"{tag}small", 3600000, "FIELDS", 1, "timed")
    client.ask("HSET", f"{tag}hash", *(f"{i:020}" for i in range(20000)))
    client.ask("HPEXPIRE", f"{tag}hash", 3600000, "FIELDS", 1, f"{4:020}")
    client.ask("PEXPIRE", f"{tag}hash", 7200000)
    client.ask("RPUSH", f"{tag}list", *range(30000))
    client.ask("ZADD", f"{tag}zset", *(i // 2 for i in range(20000)))
    client.ask("SADD", f"{tag}set", *(f"m{i}" for i in range(10000)))
    client.pipeline([("XADD", f"{tag}stream", "*", "n", i) for i in range(3000)])
    client.ask("XGROUP", "CREATE", f"{tag}stream", "group", 0)
    client.ask("XREADGROUP", "GROUP", "group", "me", "COUNT", 5, "STREAMS", f"{tag}stream", ">")
    for database in reversed(range(16)):
        client.ask("SELECT", database)
        client.ask("MSET", *(word for i in range(300) for word in (f"key{i}", database)))


def count_keys(client):
    """INFO uses the last report of a shard that is slow to answer, whereas DBSIZE waits."""
    sizes = client.pipeline(words for i in reversed(range(16)) for words in (("SELECT", i), ("DBSIZE",)))[::-2]

    def find_current():
        text = client.text("INFO", "keyspace")
        return list(map(int, re.findall(r"keys=(\d+)", text))) == sizes and text
    return eventually("INFO counts all keys", find_current)


def describe(client, tag):
    names = [tag + name for name in ("text", "small", "hash", "list", "zset", "set", "stream")]
    return [client.ask("DEBUG", "DIGEST-VALUE", *names), count_keys(client),
            [client.ask("PEXPIRETIME", name) for name in names],
            client.ask("HPEXPIRETIME", f"{tag}small", "FIELDS", 2, "kept", "timed"),
            client.ask("HPEXPIRETIME", f"{tag}hash", "FIELDS", 1, f"{4:020}"),
            client.ask("XPENDING", f"{tag}stream", "group")]


def dump(client, keys):
    return [client.ask("DUMP", key) for key in keys]


def test_a_backup_replaces_a_shard_whose_slots_have_moved_since(build, tmp_path):
    backup, foreign = tmp_path / "a backup", tmp_path / "foreign"
    with Cluster(build, 1, options=OPTIONS) as other:
        control(other, "backup", foreign)
    with Cluster(build, 3, options=[*OPTIONS, "--enable-debug-command=yes"]) as cluster:
        client, (old,) = cluster.client(), cluster.shards[1]
        tag, gone, come = (f"{{{cluster.key_in(shard, name)}}}"
                           for shard, name in ((1, "stays"), (1, "leaves"), (2, "comes")))
        modules = write_module_values(client, tag) + write_module_values(client, come)
        write_all_types(client, tag)
        client.ask("MSET", gone, "old", come, "saved")
        numbered = [("CLIENT", "SESSION", "writer", 1), ("INCR", f"{tag}count")]
        assert cluster.client().pipeline(numbered)[-1] == 1
        control(cluster, "backup", backup)
        cluster.move(slot_of(gone), 2)
        cluster.move(slot_of(come), 1)
        client.ask("DEL", gone)
        client.ask("FUNCTION", "LOAD", "#!lua name=late\nredis.register_function('f', function() return 7 end)")
        before, payloads = describe(client, tag), dump(client, modules)
        client.ask("SET", f"{tag}late", 1)
        token = client.ask("CLIENT", "INDEX")

        new = cluster.start_replacement(cluster.running(), 3)
        eventually("the new nodes register", lambda: new[0].shards()["standing"] == "member")
        assert "has a leader" in replace(cluster, 1, new[0], "--empty", "--yes", status=1)
        client.ask("CONFIG", "SET", "maxmemory", "1mb")
        source = ("--from", backup, "--ignore-memory")
        old.kill()
        assert "no shard 7" in replace(cluster, 7, new[0], "--empty", "--yes", status=1)
        assert "shard 2 has a leader" in replace(cluster, 2, new[0], "--empty", "--yes", status=1)
        text = replace(cluster, 1, new[1], *source, "--dry-run")
        assert f"1 slot ({slot_of(come)}): the data of" in text and "when shard 2 had them" in text, text
        assert cluster.running().shards()["shards"][1]["silent-ms"] > 3000
        text = control(cluster, "doctor", status=1)
        assert "to replace the offline shard" in text and "rebalance, or" not in text, text
        assert "Raise the cluster's maxmemory" in replace(cluster, 1, new[1], "--from", backup, "-y", status=1)
        assert "another cluster" in replace(cluster, 1, new[1], "--from", foreign, "--yes", status=1)
        assert "not confirmed" in replace(cluster, 1, new[1], *source, status=1)
        assert "have keys or slots" in replace(cluster, 1, cluster.running(2), "--empty", "-y", status=1)
        assert len(cluster.running().shards()["shards"]) == 4

        assert "generation 2" in replace(cluster, 1, new[2], *source, "--yes")
        eventually("all shards lift the limit", lambda: client.ask("CONFIG", "SET", "maxmemory", 0))
        assert describe(client, tag) == describe(new[0].client(), tag) == before
        assert dump(client, modules) == payloads
        assert client.ask("MGET", gone, come, f"{tag}late") == [None, b"saved", None]
        assert cluster.client().pipeline(numbered)[-1] == 1
        assert new[0].ask("FCALL", "f", 1, tag) == 7
        client.ask("SET", f"{tag}late", 2)
        assert client.ask("CLIENT", "INDEX") > token + 2**39
        text = replace(cluster, 1, new[0], "--empty", "--yes")
        assert "already replaced" in text and "loads nothing" in text, text

        for node in new:
            node.kill()
        for node in (old, *new):
            node.start()
        eventually("the old node is rejected", lambda: "replaced" in old.text("GET", f"{tag}late"))
        assert "never" in control(cluster, "shard", "admit", "--force", "-y", "-p", old.port, status=1)
        old.kill()
        eventually("the new nodes serve", lambda: client.ask("GET", f"{tag}late") == b"2")
        control(cluster, "rebalance")
        control(cluster, "backup", tmp_path / "later")
        await_clean_doctor(cluster.control)


def test_an_encrypted_backup_replaces_a_shard_only_with_its_key(build, tmp_path):
    backup, right, wrong = (tmp_path / name for name in ("backup", "right", "wrong"))
    for file, digit in ((right, "e"), (wrong, "f")):
        file.write_text(f"0123456789abcde{digit}" * 4)
        file.chmod(0o600)
    with Cluster(build, 2, options=OPTIONS) as cluster:
        client, keys = cluster.client(), [cluster.key_in(shard, "key") for shard in (0, 1)]
        client.ask("MSET", keys[0], "saved value", keys[1], "saved value")
        control(cluster, "backup", backup, "--encryption-key", right)
        assert b"saved value" not in backup.read_bytes()
        client.ask("MSET", keys[0], "later", keys[1], "later")
        [old], [new] = cluster.shards[1], cluster.start_replacement(cluster.running())
        eventually("the new node registers", lambda: new.shards()["standing"] == "member")
        old.kill()
        source = ("--from", backup, "--yes")
        assert "give its key" in replace(cluster, 1, new, *source, status=4)
        assert "another key" in replace(cluster, 1, new, *source, "--encryption-key", wrong, status=4)
        assert "generation 2" in replace(cluster, 1, new, *source, "--encryption-key", right)
        assert client.ask("MGET", *keys) == [b"later", b"saved value"]


def test_an_archive_replaces_shards_while_its_archiver_runs(build, tmp_path):
    archive, secret = tmp_path / "archive", tmp_path / "secret"
    secret.write_text("0123456789abcdef" * 4)
    secret.chmod(0o600)
    keyed = ("--encryption-key", secret)

    def is_archived(value):
        """Whether the newest point of any of the archive's clusters has it in every shard."""
        for folder in archive.glob("cluster-*"):
            done = quorumctl(build, "export", tmp_path / "rdb", "--force", "--from", archive, *keyed,
                             "--cluster", folder.name.removeprefix("cluster-"))
            if done.returncode == 0 and (tmp_path / "rdb").read_bytes().count(value) == 2:
                return True
        return False

    def write(value):
        eventually("the write succeeds", lambda: nodes[1].ask("MSET", keys[0], value, keys[1], value))
        eventually("the archive has it", lambda: is_archived(value))

    def lose(shard):
        """Returns a function that replaces the shard from the archive."""
        survivor = nodes[1 - shard]
        nodes[shard].kill()
        (nodes[shard],) = cluster.start_replacement(survivor)
        return lambda *words, status=0: replace(cluster, shard, nodes[shard], "--from", archive, *keyed,
                                                "-p", survivor.port, *words, status=status)

    with Cluster(build, 2, options=OPTIONS) as cluster, ExitStack() as stack:
        keys, nodes = [cluster.key_in(shard) for shard in range(2)], [s[0] for s in cluster.shards]
        archiver = stack.enter_context(subprocess.Popen(
            [*DIES_WITH_PARENT, build / "quorumctl", "backup", "--to", archive, "--follow", *keyed,
             "-h", "127.0.0.1", "-p", str(nodes[0].port)], env=environment()))
        stack.callback(archiver.kill)
        write(b"the first value")
        between = int(time.time()) + 2  # the logs' clocks may be a little off the time of day
        eventually("that time has passed", lambda: time.time() > between + 1)
        modules = [name for key in keys for name in write_module_values(nodes[0].client(), f"{{{key}}}")]
        payloads = dump(nodes[0], modules)
        define_index(nodes[0])
        indexed = write_indexed(nodes[0])
        write(b"the second value")
        assert "--until" not in lose(1)("-y")
        assert nodes[0].ask("MGET", *keys) == [b"the second value"] * 2
        write(b"the third value")
        lose(0)("-y")
        assert nodes[1].ask("MGET", *keys) == [b"the third value"] * 2
        assert dump(nodes[1], modules) == payloads
        assert [found_keys(node.client(), "alias") for node in nodes] == [indexed] * 2
        assert [json_option(node.client()) for node in nodes] == ["yes", "yes"]
        write(b"the last")

        # The archive now has two clusters, and two groups of each shard.
        token = nodes[1].client().pipeline([("SET", keys[1], "lost"), ("CLIENT", "INDEX")])[1]
        run = lose(1)
        (end,) = re.findall(r"earlier nodes of shard 1.*--until (\S+Z)", run("--dry-run"))
        run("--until", end, "-y")
        assert nodes[0].ask("MGET", *keys) == [b"the last", b"the second value"]
        assert nodes[1].client().pipeline([("SET", keys[1], "new"), ("CLIENT", "INDEX")])[1] > token
        eventually("all shards take the limit", lambda: nodes[1].ask("CONFIG", "SET", "maxmemory", 1))
        run = lose(0)
        text = run("--until", f"@{between}", "-y", status=1)
        assert "cannot change until shard 0 serves" in text and "Raise the" not in text, text
        run("--until", f"@{between}", "-y", "--ignore-memory")
        assert nodes[1].ask("MGET", *keys) == [b"the first value", b"new"]


def test_neither_a_twin_nor_a_clock_step_leads_to_other_data(build, tmp_path):
    archive, origin, offset = tmp_path / "archive", tmp_path / "origin", tmp_path / "offset"
    with Cluster(build, 1, options=OPTIONS) as cluster:
        control(cluster, "backup", origin)

    def write(cluster, value):
        eventually("the write succeeds", lambda: cluster.running().ask("SET", "a", value))  # in shard 1
        eventually("the archive has it", lambda: all(
            node.info("persistence")["archives"] == "1" and node.info("persistence")["archive_lag_ms"] == "0"
            for node in cluster.nodes))

    def restore(stack, name):
        cluster = stack.enter_context(Cluster(build, 0, options=OPTIONS))
        for shard in range(2):
            [node] = cluster.prepare()
            node.environment = {"LD_PRELOAD": f"{build}/wall_clock_preload.so", "WALL_CLOCK_FILE": str(offset)}
            control(cluster, "restore", origin, node.data, "--shard", f"{shard}/2", "--id", node.name,
                    "--raft", f"127.0.0.1:{node.raft}", "--redis", f"127.0.0.1:{node.port}")
            node.start()
        node.wait_ready()
        archiver = stack.enter_context(subprocess.Popen(
            [*DIES_WITH_PARENT, build / "quorumctl", "backup", "--to", archive, "--follow", "-h", "127.0.0.1",
             "-p", str(cluster.nodes[0].port)], env=environment()))
        stack.callback(archiver.kill)
        write(cluster, name)
        control(cluster, "backup", tmp_path / name)
        return cluster

    with ExitStack() as stack:
        cluster = restore(stack, "production")
        times = []
        for seconds, value in ((3600, "ahead"), (0, "corrected")):
            offset.write_text(str(seconds))
            write(cluster, value)
            times.append(time.time() + seconds)
            write(cluster, value)
        cluster.nodes[1].kill()
        write(restore(stack, "staging"), "staging")
        [new] = cluster.start_replacement(cluster.running())

        def run(*words, status=0):
            return replace(cluster, 1, new, "--from", *words, status=status)
        assert "another cluster" in run(tmp_path / "staging", "-y", status=1)
        assert "earlier nodes" not in run(archive, "--dry-run")
        frame = subprocess.check_output(["zstd", "-c", origin])
        (downloaded := tmp_path / "downloaded").write_bytes(b"QARC\2z" + frame)
        for source in (tmp_path / "production", origin, downloaded):
            run(source, "--dry-run")
        offers = re.findall(r"--until (\S+)", run(archive, "--until", f"@{times[0]}", "-y", status=4))
        assert len(offers) == 2 and "the data of" in run(archive, "--until", offers[0], "--dry-run")
        run(archive, "--until", f"@{time.time()}", "-y")
        assert cluster.running().ask("GET", "a") == b"corrected"


def test_empty_nodes_at_the_addresses_of_shard_0_with_tls_and_no_default_user(build, tmp_path):
    key, certificate = (str(tmp_path / name) for name in ("node.key", "node.crt"))
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
                    "-nodes", "-days", "365", "-subj", "/CN=localhost", "-keyout", key, "-out", certificate, "-addext",
                    "subjectAltName=DNS:localhost,IP:127.0.0.1"], check=True, capture_output=True)
    options = [*OPTIONS, f"--tls-cert-file={certificate}", f"--tls-key-file={key}",
               f"--tls-ca-cert-file={certificate}", "--tls-auth-clients=no", "--tls-replication=required",
               "--cluster-secret=long-enough-for-the-secret-of-a-cluster", "--cluster-auth=required"]
    secure, login = ssl.create_default_context(cafile=certificate), ("admin", "password")
    with Cluster(build, 2, [3, 1], [*options, HOLD_LEVEL]) as cluster:
        finish_upgrade(cluster)
        lost, (survivor,) = cluster.shards
        kept, saved = cluster.key_in(1), cluster.key_in(0)
        survivor.ask("MSET", kept, 1, saved, 2)
        survivor.ask("ACL", "SETUSER", "admin", "on", ">password", "~*", "&*", "+@all")
        control(cluster, "backup", "--to", tmp_path / "series")
        digest = survivor.ask("SCRIPT", "LOAD", "return 5")
        survivor.ask("CONFIG", "SET", "maxmemory", 123456789)
        Client(survivor.port, login=login).ask("ACL", "SETUSER", "default", "off")
        ports = {node: free_port() for node in cluster.nodes}
        for node in cluster.nodes:
            node.kill()
            node.options += ["--redis=0", f"--tls-port={ports[node]}"]
        for node in lost:
            shutil.rmtree(node.data)
        for node in cluster.nodes:
            node.start()

        def connect(node, *, login=login):
            return Client(ports[node], login=login, tls=secure)

        def run(*words):
            return quorumctl(build, *words, "--tls", "--cacert", certificate, "--user", "admin",
                             "-p", ports[survivor], REDISCLI_AUTH="password")

        client = eventually("the survivor serves", lambda: connect(survivor))
        eventually("the empty nodes are rejected",
                   lambda: "shard replace" in connect(lost[0], login=()).text("GET", "a"))
        for words in (["JSON.GET"], ["MODULE", "LIST"]):  # as a new cluster, they have JSON
            assert "shard replace" in connect(lost[0], login=()).text(*words)
        (tmp_path / "series" / "quorum-2999-01-01T00-00-00Z-9.db").write_text("too late to be read")
        done = run("shard", "replace", 0, "--with", f"127.0.0.1:{ports[lost[1]]}", "--from",
                   f"{tmp_path}/series/", "--until", "2998-01-01T00:00:00Z", "--yes")
        assert done.returncode == 0, done.stdout + done.stderr
        assert client.ask("MGET", kept, saved) == [b"1", b"2"]
        for node in lost:
            node.kill()
        for node in lost:
            node.start()
        first = eventually("shard 0 serves", lambda: connect(lost[2]))
        assert eventually("it has the keys", lambda: first.ask("MGET", kept, saved)) == [b"1", b"2"]
        assert connect(lost[2], login=()).text("GET", saved).startswith("NOAUTH")
        assert first.ask("EVALSHA", digest, 1, saved) == client.ask("EVALSHA", digest, 1, kept) == 5
        assert first.ask("CONFIG", "GET", "maxmemory")[1] == b"123456789"
        for node in cluster.nodes:
            assert eventually("it answers", lambda n=node: json_option(connect(n))) == "unset"
        client.ask("ACL", "SETUSER", "reader", "on", ">other", "~*", "+get")
        assert connect(survivor, login=("reader", "other")).ask("GET", saved) == b"2"
        await_clean_doctor(run)


def test_two_lost_shards_are_replaced_one_after_the_other(build):
    with Cluster(build, 3, [1, 1, 2], options=OPTIONS) as cluster:
        keys, (survivor,) = [cluster.key_in(shard) for shard in range(3)], cluster.shards[1]
        survivor.ask("MSET", keys[0], 0, keys[1], 1, keys[2], 2)
        survivor.ask("CONFIG", "SET", "json-and-search", "no")
        cluster.shards[0][0].kill()
        cluster.shards[2][0].kill()
        remnant = cluster.shards[2][1]
        eventually("shard 2 has no leader", lambda: remnant.info("raft")["raft_role"] != "leader")
        (first,), (third,) = (cluster.start_replacement(survivor) for _ in range(2))
        there = ("--empty", "--yes", "-p", survivor.port)
        assert "replace it first, with --exclude 2" in replace(cluster, 2, third, *there, status=1)
        assert "empty. All their keys are lost" in replace(cluster, 0, first, "--exclude", 2, *there)
        text = replace(cluster, 2, third, *there, status=1)
        assert f":{remnant.port} still runs" in text and "quorumctl recover" in text, text
        remnant.kill()
        assert "replacement of shard" not in control(cluster, "doctor", "-p", survivor.port, status=1)
        interrupt_after_the_fence(cluster, 2, third, "--empty", "-p", survivor.port)
        text = control(cluster, "doctor", "-p", survivor.port, status=1)
        assert "the replacement of shard 2 is unfinished" in text and "same command again" in text, text
        assert "start its nodes" not in text, text
        assert "run it again" in control(cluster, "doctor", "-p", third.port, status=1)
        replace(cluster, 2, third, *there)
        for node in (first, survivor, third):
            assert node.ask("MGET", *keys) == [None, b"1", None]
            assert json_option(node.client()) == "no"
        assert [shard["shard"] for shard in third.shards()["shards"]] == [0, 1, 2]
        await_clean_doctor(cluster.control, "-p", third.port)

        # The former shard 0 still has "no", and is its own majority.
        survivor.ask("CONFIG", "SET", "json-and-search", "yes")
        (old,) = cluster.shards[0]
        old.start()
        eventually("it is rejected", lambda: "have replaced this shard" in old.text("JSON.GET"))


def test_a_new_shard_0_knows_which_shards_were_drained(build):
    with Cluster(build, 2, 1, options=OPTIONS) as cluster:
        (survivor,), (spare,) = cluster.shards[1], cluster.add_shard()
        eventually("shard 2 is listed", lambda: len(survivor.shards()["shards"]) == 3)
        control(cluster, "shard", "drain", 2, "--yes")
        for node in (survivor, spare):
            eventually("the drain is known", lambda: node.shards()["shards"][2].get("drained"))
        cluster.shards[0][0].kill()
        (first,) = cluster.start_replacement(survivor)
        replace(cluster, 0, first, "--empty", "--yes", "-p", survivor.port)
        assert first.shards()["shards"][2].get("drained")


@pytest.mark.parametrize("words, mistake", [
    ("replace --with a:1 --empty", "number of the lost shard"),
    ("replace 64 --with a:1 --empty", "number of the lost shard"),
    ("replace 1 --empty", "needs --with"),
    ("replace 1 --with a:1", "either --from"),
    ("replace 1 --with a:1 --empty --from file", "either --from"),
    ("replace 1 --with a:1 --from file --cluster 1", "takes no --cluster"),
    ("replace 1 --with a:1 --from file --until @5", "an archive or a series"),
    ("replace 1 --with a:1 --empty --until @5", "an archive or a series"),
    ("replace 1 --with a:1 --from . --until 5", "--until takes a time"),
    ("replace 1 --with a:1 --from -", "add --dry-run or --yes"),
    ("replace 1 --with a:1 --empty --exclude 0", "replace it first"),
    ("drain 1 --empty", "only replace takes")])
def test_a_mistaken_command_line_is_explained(build, words, mistake):
    done = quorumctl(build, "shard", *words.split())
    assert done.returncode == 2 and mistake in done.stderr, done.stderr


def test_the_documented_rights_suffice_and_shard_0_needs_them_in_its_aclfile(build, tmp_path):
    rights = ["on", ">secret", "+info", "+quorum|shards", "+quorum|replace-shard"]
    users = tmp_path / "users.acl"
    users.write_text("user default off\nuser admin on >password ~* &* +@all\n")
    with Cluster(build, 2, options=[*OPTIONS, f"--aclfile={users}"], login=("admin", "password")) as cluster:
        survivor, key = cluster.running(1), cluster.key_in(0)
        survivor.ask("ACL", "SETUSER", "operator", *rights)

        def replace_first(node):
            return cluster.control("shard", "replace", 0, "--with", f"127.0.0.1:{node.port}", "--empty", "--yes",
                                   "-p", survivor.port, "--user", "operator", REDISCLI_AUTH="secret")

        cluster.shards[0][0].kill()
        (node,) = cluster.start_replacement(survivor)
        assert "NOAUTH" in replace_first(node).stderr
        node.kill()
        users.write_text(f"{users.read_text()}user operator {' '.join(rights)}\n")
        (node,) = cluster.start_replacement(survivor)
        done = replace_first(node)
        assert done.returncode == 0, done.stdout + done.stderr
        assert node.ask("SET", key, 1) == b"OK"


@pytest.mark.long
def test_a_backup_of_version_0_4_replaces_a_shard(build, tmp_path):
    released = released_build("b946359b") or pytest.skip("the history lacks version 0.4.0")
    with Cluster(released, 2, options=OPTIONS) as cluster:
        key, (old,) = cluster.key_in(1, "kept"), cluster.shards[1]
        cluster.client().ask("SET", key, "saved")
        control(cluster, "backup", tmp_path / "backup")
        old.kill()
        (new,) = cluster.start_replacement(cluster.running())
        done = quorumctl(build, "shard", "replace", 1, "-p", cluster.running().port, "--yes",
                         "--with", f"127.0.0.1:{new.port}", "--from", tmp_path / "backup")
        assert done.returncode == 0 and "warning" not in done.stderr, done.stdout + done.stderr
        assert cluster.running().text("GET", key) == "saved"
