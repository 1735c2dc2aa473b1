"""test_backup.py -- backups of all shards, restores into other numbers of shards, and recovery."""

import random
import struct
import subprocess
import threading
import time
import urllib.error

import pytest

from lib.cluster import Client, Cluster, Error, Follower, Node, environment, eventually
from lib.module_values import define_index, found_keys, write_indexed
from lib.resp import ReplyError, fields

pytestmark = pytest.mark.one_topology(0, "each test builds the shards that it backs up or restores")
LATER_MS = int(time.time() + 86400) * 1000
# Hash tags of slots that the three shards of the original cluster own.
TAGS = {"b": 3300, "c": 7365, "a": 15495}
CHAIN = [f"{{{tag}}}chain{i}" for i in range(3) for tag in TAGS]


def empty_cluster(build, *options, cluster_enabled=True):
    return Cluster(build, 0, options=["--disk-reserve=0", *options], cluster_enabled=cluster_enabled)


def control(node, *arguments, status=0, stdin=None):
    """Runs the quorumctl of the node's build. Its input and output are bytes."""
    done = subprocess.run([node.cluster.build / "quorumctl", *map(str, arguments)], input=stdin,
                          capture_output=True, env=environment(), check=False)
    assert status in (None, done.returncode), (arguments, done.returncode, done.stderr)
    return done


def says(done, text):
    assert text.encode() in done.stdout + done.stderr, (text, done.stdout, done.stderr)


def back_up(node, *arguments):
    """On a loaded machine, all attempts of one run may miss the second that a hold lasts."""
    for _ in range(5):
        done = control(node, "backup", "-p", node.port, *arguments, status=None)
        if b"did not hold its log" not in done.stderr:
            break
    assert done.returncode == 0, done.stderr
    return done


def restore_node(node, backup, *more, status=0):
    return control(node, "restore", backup, node.data, "--id", node.name,
                   "--raft", f"127.0.0.1:{node.raft}", "--http", f"127.0.0.1:{node.http}",
                   "--redis", f"127.0.0.1:{node.port}", *more, status=status)


def start_restored(shards, backup, place):
    node, = shards.prepare(1)
    restore_node(node, backup, *(["--shard", place] if place else []))
    node.start()
    # DBSIZE would be refused until all restored shards have joined.
    eventually("the restored node leads", lambda: b"raft_role:leader" in node.ask("INFO", "raft"))
    return node


def restore(shards, backup, count):
    for i in range(count):
        start_restored(shards, backup, f"{i}/{count}" if count > 1 else None)
    shards.settle()
    return Follower(shards.running(0).port)


def fill(ask):
    for tag in TAGS:
        def key(name):
            return f"{{{tag}}}{name}"
        ask("SET", key("text"), tag * 40000, "PXAT", LATER_MS)
        ask("SET", key("number"), 7)
        for size in (3, 1500):  # the large ones are stored in parts
            names = [f"{tag}{i}" for i in range(size)]
            ask("RPUSH", key(f"list{size}"), *names)
            ask("SADD", key(f"set{size}"), *names)
            ask("ZADD", key(f"zset{size}"), *(word for pair in enumerate(names) for word in pair))
            ask("HSET", key(f"hash{size}"), *(word for name in names for word in (name, tag)))
            ask("HPEXPIREAT", key(f"hash{size}"), LATER_MS + size, "FIELDS", 1, names[1])
            ask("EVAL", "for i = 1, ARGV[1] do redis.call('XADD', KEYS[1], i, 'f', i) end", 1,
                key(f"stream{size}"), size)
            ask("XGROUP", "CREATE", key(f"stream{size}"), "readers", 0)
            ask("XREADGROUP", "GROUP", "readers", "one", "COUNT", 2, "STREAMS",
                key(f"stream{size}"), ">")
            ask("XNACK", key(f"stream{size}"), "readers", "FAIL", "IDS", 1, "1-0")
            ask("XCFGSET", key(f"stream{size}"), "IDMP-DURATION", 86400)
            ask("XADD", key(f"stream{size}"), "IDMP", "producer", "first", "*", "f", "v")
    for i in range(100):
        ask("SET", f"key{i}", i)


def read_key(node, key):
    kind = node.ask("TYPE", key).decode()
    words = {"string": ["GET", key], "list": ["LRANGE", key, 0, -1], "set": ["SMEMBERS", key],
             "zset": ["ZRANGE", key, 0, -1, "WITHSCORES"], "hash": ["HGETALL", key],
             "stream": ["XRANGE", key, "-", "+"]}[kind]
    value = node.ask(*words)
    times = [node.ask("PEXPIRETIME", key)]
    if kind == "set":
        value = sorted(value)
    elif kind == "hash":
        names = sorted(value[::2])
        value = dict(zip(value[::2], value[1::2]))
        times += node.ask("HPEXPIRETIME", key, "FIELDS", len(names), *names)
    elif kind == "stream":
        receipts = fields(node.ask("XINFO", "STREAM", key)).get("iids-tracked")
        value = (value, node.ask("XPENDING", key, "readers"), receipts)
    return kind, value, times


def contents(shards):
    """All keys but those of the chain. No key may be on two shards."""
    found = {}
    for node in map(shards.running, range(len(shards.shards))):
        for key in node.ask("KEYS", "*"):
            assert key not in found, key
            if key.decode() not in CHAIN:
                found[key] = read_key(node, key)
    return found


def check_moved(shards, data):
    """A slow move shifts expiry times by its delay."""
    def rounded(keys):
        return {key: (kind, value, [round((at - LATER_MS) / 600000) for at in times])
                for key, (kind, value, times) in keys.items()}
    assert rounded(contents(shards)) == rounded(data)


def check_chain(client):
    """The writer counts each key up in turn, so a state that existed falls by one at most once."""
    counts = [int(client.ask("GET", key) or 0) for key in CHAIN]
    assert counts == sorted(counts, reverse=True) and counts[0] - counts[-1] <= 1, counts
    return counts[-1]


def token(node, key):
    return Client(node.port).pipeline([("INCRBY", key, 0), ("CLIENT", "INDEX")])[1]


def numbered(node, key, number):
    client = Client(node.port)
    client.ask("CLIENT", "SESSION", "worker", number)
    return client.ask("INCR", key)


class Original:
    """Three shards with data of all types, and a backup of them."""

    def __init__(self, shards):
        self.shards = shards
        self.first = shards.add_shard()[0]
        self.client = Follower(self.first.port)
        self.file = shards.directory / "all.db"
        self.unsharded = shards.directory / "series"
        fill(self.client.ask)
        self.first.ask("ACL", "SETUSER", "reader", "on", ">secret", "+get", "~*")
        self.first.ask("CONFIG", "SET", "retry-max-memory", "9000000")
        self.first.ask("CONFIG", "SET", "maxmemory", "100000000", "maxmemory-policy", "allkeys-lru")
        self.first.ask("FUNCTION", "LOAD", "#!lua name=library\n"
                       "redis.register_function('answer', function() return 42 end)")
        self.script = self.first.ask("SCRIPT", "LOAD", "return 43")
        self.unsharded_data = contents(shards)
        back_up(self.first, "--to", self.unsharded)
        self.client.ask("SET", "key0", "changed")
        back_up(self.first, "--to", self.unsharded)
        numbered(self.first, "{b}once", 1)  # the moves tell the other shards of the session
        for number, slots in ((1, "5000-9999"), (2, "10000-16383")):
            shards.add_shard()[0].ask("FLUSHALL")  # so that its databases are stored under other numbers
            shards.move(slots, number)
        numbered(shards.running(1), "{c}once", 2)
        numbered(shards.running(2), "{a}once", 3)
        for _ in range(50):  # shard 0's log gets ahead of the others
            self.first.ask("SET", "{b}number", 7)
        define_index(self.first)
        self.indexed = write_indexed(self.client)
        self.token = max(token(shards.running(number), f"{{{tag}}}number")
                         for number, tag in enumerate(TAGS))
        self.data = contents(shards)
        says(back_up(shards.running(2), self.file), "3 shards at one instant")

    def check_restored(self, shards):
        assert contents(shards) == self.data
        client = Follower(shards.running(0).port)
        for number, tag in enumerate(TAGS):
            client.ask("GET", f"{{{tag}}}number")
            node = next(node for node in shards.nodes if node.port == client.port)
            assert token(node, f"{{{tag}}}number") > self.token
            assert numbered(node, f"{{{tag}}}once", number + 1) == 1
        for node in shards.nodes:
            assert b"reader" in node.ask("ACL", "USERS")
            assert node.ask("CONFIG", "GET", "retry-max-memory")[1] == b"9000000"
            assert node.ask("FCALL", "answer", 0) == 42
            assert node.ask("EVALSHA", self.script, 0) == 43
            assert found_keys(node.client(), "alias") == self.indexed


@pytest.fixture(scope="module")
def original(build):
    """The tests change it in the order of this file."""
    with empty_cluster(build, "--keep-log=1") as shards:
        yield Original(shards)


def test_three_shards_are_restored_into_an_unsharded_cluster(build, original):
    with empty_cluster(build) as shards:
        restore(shards, original.file, 1)
        assert shards.running(0).shards()["standing"] == "alone"
        assert shards.running(0).ask("CONFIG", "GET", "maxmemory")[1] == b"300000000"
        original.check_restored(shards)


def test_three_shards_are_restored_into_two_which_move_slots(build, original):
    with empty_cluster(build) as shards:
        restore(shards, original.file, 2)
        view = shards.running(1).shards()
        assert [shard["slots"] for shard in view["shards"]] == ["0-8191", "8192-16383"], view
        original.check_restored(shards)
        reader = Client(shards.running(1).port, login=("reader", "secret"))
        shards.running(0).ask("ACL", "SETUSER", "reader", "+strlen")
        assert reader.ask("STRLEN", "{a}number") == 1
        shards.move("7000-8191", 1)
        shards.move("15000-16383", 0)
        check_moved(shards, original.data)

        for place, problem in (("1/2", "restored twice"), ("1/3", "another cluster")):
            node = start_restored(shards, original.file, place)
            eventually(f"shard {place} is refused",
                       lambda: problem in (node.shards()["problem"] or ""))
        assert shards.running(0).shards()["shards"][1]["nodes"][0]["redis"].endswith(
            f":{shards.running(1).port}")


def test_a_restored_shard_is_refused_by_the_original_cluster(build, original):
    with empty_cluster(build) as shards:
        node, = shards.prepare(1, f"--shard-of=127.0.0.1:{original.first.raft}")
        done = restore_node(node, original.file, "--shard", "1/3")
        says(done, "--shard-of SHARD-0-ADDRESS")
        says(done, "maxmemory is 95.4 MiB, as in the backup")
        says(done, "maxmemory-policy is allkeys-lru")
        node.start()
        eventually("it is refused", lambda: "another cluster" in (node.shards()["problem"] or ""))


def test_an_unsharded_delta_is_restored_into_three_shards(build, original):
    delta, whole = sorted(original.unsharded.glob("*.db"))
    assert delta.stat().st_size < whole.stat().st_size / 2
    with empty_cluster(build) as shards:
        restore(shards, delta, 3)
        assert contents(shards) == original.unsharded_data
        shards.move("15000-16383", 1)
        check_moved(shards, original.unsharded_data)


def test_damaged_and_mixed_up_files_are_refused(original):
    good = original.file.read_bytes()
    says(control(original.first, "verify", "-", stdin=good), "shard 2, 6384 slots")
    sizes = [struct.unpack_from("<Q", good, 40 + 32 * i)[0] for i in range(3)]
    begins = [len(good) - sum(sizes[i:]) for i in range(3)]
    parts = [good[begin:begin + size] for begin, size in zip(begins, sizes)]
    flipped = bytearray(good)
    flipped[begins[1] + sizes[1] // 2] ^= 1
    bad = original.shards.directory / "bad.db"
    target = Node(original.shards, 0, "refused")
    for content, text in ((good[:begins[2]], "is incomplete"),
                          (flipped, "the part of shard 1 does not match"),
                          (good[:begins[1]] + parts[2] + parts[1], "shard 1 does not match"),
                          (good[:24] + b"\7" + good[25:], "list of shards"),
                          (parts[0], "only 5000 of the 16384 slots")):
        bad.write_bytes(content)
        says(control(original.first, "verify", bad, status=1), text)
        says(restore_node(target, bad, "--shard", "0/2", status=1), text)
        assert not target.data.exists()
    for place in ("2/2", "0/0", "0/65", "1"):
        says(restore_node(target, original.file, "--shard", place, status=2), "--shard takes")


def test_one_shard_is_not_handed_out_as_a_backup(original):
    assert "run quorumctl backup" in original.first.text("QUORUM", "BACKUP", "BEGIN")
    with pytest.raises(urllib.error.HTTPError) as refusal:
        original.first.open("/backup")
    assert refusal.value.code == 400 and b"run quorumctl backup" in refusal.value.read()


def test_the_documented_permissions_suffice(original):
    original.first.ask("ACL", "SETUSER", "saver", "on", ">secret", "+quorum|backup",
                       "+quorum|shards", "+info")
    done = back_up(original.first, "-", "--user", "saver", "-a", "secret")
    assert b"may lack" not in done.stderr, done.stderr


def test_a_series_continues_after_sharding(original):
    for value in range(2):
        original.client.ask("SET", "key0", value)
        back_up(original.first, "--to", original.unsharded, "--keep", 3)
    files = sorted(original.unsharded.glob("*.db"))
    assert [b"shard 2" in control(original.first, "verify", file).stdout for file in files] == [False, True, True]


def test_a_series_keeps_the_backups_of_other_clusters(build, original):
    series = original.shards.directory / "shared-series"

    def files():
        return {file: file.read_bytes() for file in series.glob("*.db")}

    def begins_its_own_series(node):
        before = files()
        for value in range(2):
            says(back_up(node, "--to", series, "--keep", 1), "another cluster")
            node.ask("SET", "b", value)
        assert before.items() <= files().items() and len(files()) == len(before) + 1

    def recover(node):
        node.kill()
        control(node, "recover", node.data, "--yes", "--force")
        node.start()
        eventually("the node serves", lambda: node.ask("DBSIZE") >= 0)

    back_up(original.first, "--to", series)
    with empty_cluster(build, "--keep-log=1") as shards:
        node = start_restored(shards, original.file, None)
        begins_its_own_series(node)
        recover(node)
        begins_its_own_series(node)
        newest, index = max(files()), token(node, "b")
        node.ask("SAVE")
        node.kill()
        log = node.data.rename(shards.directory / "earlier")
        node.start()
        eventually("the wiped node serves", lambda: node.ask("DBSIZE") == 0)
        begins_its_own_series(node)
        says(control(node, "restore", series, shards.directory / "past", "--id", "a", "--until", index,
                     "--log", log), f"Restored {newest}")
        second, = shards.add_shard()
        shards.move("8192-16383", 1)
        back_up(node, "--to", series, "--keep", 1)
        recover(second)
        shards.settle()
        begins_its_own_series(node)


def test_backups_during_writes_and_moves_are_consistent(build, original):
    shards = original.shards
    data = contents(shards)
    is_over = threading.Event()
    failures = []
    rounds = [0, 0]

    def write():
        for key in CHAIN:
            writer.ask("INCR", key)

    def move():
        number = original.first.ask("QUORUM", "MOVE-SLOTS", "7000-7999", 2 - rounds[1] % 2)
        return shards.await_move(number) != "done"

    def repeat(step, at):
        try:
            while not is_over.is_set():
                rounds[at] += not step()
        except Exception as error:
            failures.append(error)

    writer = Follower(original.first.port)
    threads = [threading.Thread(target=repeat, args=(step, at))
               for at, step in enumerate((write, move))]
    backups = []
    for thread in threads:
        thread.start()
    try:
        for _ in range(3):
            least = rounds[0] + 1
            eventually("the writer goes on", lambda: failures or rounds[0] >= least)
            backups.append((least, back_up(original.first, "-").stdout))
        eventually("a move ends", lambda: failures or rounds[1] > 0)
    finally:
        is_over.set()
        for thread in threads:
            thread.join()
    assert not failures, failures
    shards.settle()
    for least, content in backups:
        with empty_cluster(build) as restored:
            file = restored.directory / "backup.db"
            file.write_bytes(content)
            assert check_chain(restore(restored, file, 1)) >= least
            check_moved(restored, data)


def transfer(client, chance, accounts):
    """Moves money by MULTI, which each shard runs in part, or by a script on lent values."""
    payer, payee = chance.sample(accounts, 2)
    if chance.random() < 0.5:
        return client.pipeline([["MULTI"], ["DECRBY", payer, 7], ["INCRBY", payee, 7], ["EXEC"]])[-1]
    return client("EVAL", "redis.call('DECRBY', KEYS[1], 3) redis.call('INCRBY', KEYS[2], 3)",
                  2, payer, payee)


def test_backups_have_no_half_transactions(build):
    accounts = [f"account{i}" for i in range(60)]
    is_over = threading.Event()
    failures = []
    counts = [0] * 6

    def pay(number, port):
        client, chance = Client(port), random.Random(number)
        try:
            while not is_over.is_set():
                reply = transfer(client, chance, accounts)
                errors = [part for part in (reply if isinstance(reply, list) else [reply])
                          if isinstance(part, Error)]
                # A slow backup may hold a transfer back for too long.
                assert all("TRYAGAIN" in error for error in errors), errors
                counts[number] += not errors
        except Exception as error:
            failures.append(error)

    backups = []
    with empty_cluster(build, cluster_enabled=False) as shards:
        first, = shards.add_shard()
        for number, slots in ((1, "5000-9999"), (2, "10000-16383")):
            shards.add_shard()
            shards.move(slots, number)
        first.ask("MSET", *(word for account in accounts for word in (account, 100)))
        threads = [threading.Thread(target=pay, args=(number, shards.running(number % 3).port))
                   for number in range(len(counts))]
        for thread in threads:
            thread.start()
        try:
            for _ in range(4):
                least = sum(counts) + 20
                eventually("the transfers go on", lambda: failures or sum(counts) >= least)
                backups.append(back_up(first, "-").stdout)
        finally:
            is_over.set()
            for thread in threads:
                thread.join()
        assert not failures, failures
    for number, content in enumerate(backups):
        with empty_cluster(build, cluster_enabled=False) as restored:
            file = restored.directory / "backup.db"
            file.write_bytes(content)
            client = restore(restored, file, 2 if number == 0 else 1)
            balances = list(map(int, client.ask("MGET", *accounts)))
            assert sum(balances) == 100 * len(accounts) and len(set(balances)) > 1, balances
            assert client.ask("DEL", *accounts) == len(accounts)  # no lock was restored


def test_expiry_times_are_kept_between_different_log_clocks(build):
    with empty_cluster(build) as shards, empty_cluster(build) as restored:
        offset = shards.directory / "offset"
        offset.write_text("-3600")
        shards.add_shard()
        late, = shards.prepare(1)
        late.environment = {"LD_PRELOAD": f"{build}/wall_clock_preload.so", "WALL_CLOCK_FILE": str(offset)}
        shards.start([late])
        shards.move("7000-16383", 1)
        offset.write_text("0")  # its log clock stays an hour behind
        eventually("the shard has a new epoch", lambda: late.ask("SET", "a", 1) and
                   "the wall clock has moved by 3" in late.log())
        fill(Follower(late.port).ask)
        data = contents(shards)
        back_up(late, restored.directory / "backup.db")
        restore(restored, restored.directory / "backup.db", 1)
        assert contents(restored) == data


def test_a_write_whose_record_one_shard_dropped_does_not_run_again_after_a_restore(build):
    with empty_cluster(build) as shards, empty_cluster(build) as restored:
        first, second = shards.add_shard() + shards.add_shard()
        shards.move("7000-16383", 1)
        assert numbered(first, "b", 1) == numbered(second, "a", 2) == 1
        second.ask("QUORUM", "FORGET-SESSIONS")
        back_up(first, restored.directory / "backup.db")
        restore(restored, restored.directory / "backup.db", 1)
        with pytest.raises(ReplyError, match="FORGOTTEN"):
            numbered(restored.running(0), "a", 2)


def test_a_stopped_shard_refuses_point_in_time_recovery(original):
    shards = original.shards
    target = Node(shards, 0, "refused")
    original.first.kill()
    for backup, text in ((original.file, "shards are backed up in"),
                         (min(original.unsharded.glob("*.db")), "the cluster became sharded")):
        done = restore_node(target, backup, "--until", "2100-01-01T00:00:00Z",
                            "--log", original.first.data, status=4)
        says(done, text)


def second_half(node):
    """The keys with the tag a that a scan reaches in its second half. The hash seed decides that."""
    return sorted(node.ask("SCAN", 1, "MATCH", "{a}*", "COUNT", 10000)[1])


def test_recovered_shards_stay_in_their_cluster(build):
    """No snapshot exists, so the nodes apply the registration again under their new Raft IDs."""
    with empty_cluster(build) as shards:
        shards.add_shard()
        shards.add_shard()
        client = Follower(shards.running(0).port)
        for tag in TAGS:
            client.ask("SET", tag, tag)
        for i in range(64):
            client.ask("SET", f"{{a}}{i}", i)
        half = second_half(shards.running(0))
        assert 0 < len(half) < 64
        shards.move("7000-16383", 1)
        data = contents(shards)
        for number, slots in ((1, "15495"), (0, "7365")):
            node = shards.running(number)
            node.kill()
            control(node, "recover", node.data, "--yes", "--force")
            node.start()
            shards.settle()
            assert node.shards()["shard"] == number and len(node.shards()["shards"]) == 2
            assert second_half(node) == half
            shards.move(slots, 0)
            assert contents(shards) == data
