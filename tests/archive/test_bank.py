"""test_bank.py -- bank transfers under faults, restored to random times.

    BANK_FAULTS=40 BANK_RESTORES=500 BANK_SEED=7 pytest-3 tests/archive/test_bank.py

Each transfer adds itself to a ledger in the same transaction, so the ledgers of a restored cluster
determine every balance.
"""

import itertools
import os
import random
import re
import threading
import time
from contextlib import contextmanager

import pytest

from archives import TIME, Clock, choices_of, ranges, seconds_of, time_text
from lib.cluster import Cluster, Error, ReplyError, wait_until

FAULTS = int(os.environ.get("BANK_FAULTS", "8"))
RESTORES = int(os.environ.get("BANK_RESTORES", "50"))
SEED = int(os.environ.get("BANK_SEED", random.SystemRandom().randrange(1 << 32)))
ACCOUNTS = [f"account-{i}" for i in range(12)]
LEDGERS = [f"ledger-{i}" for i in range(3)]
BALANCE = 1000
SCRIPT = """redis.call('DECRBY', KEYS[1], ARGV[1]) redis.call('INCRBY', KEYS[2], ARGV[1])
            return redis.call('RPUSH', KEYS[3], ARGV[2])"""


class Teller(threading.Thread):
    def __init__(self, cluster, ledger):
        super().__init__()
        self.cluster, self.ledger, self.random = cluster, ledger, random.Random(f"{SEED}{ledger}")
        self.begun, self.acknowledged = {}, {}  # times by transfer
        self.is_stopping = False

    def transfer(self, client, number):
        source, target = self.random.sample(ACCOUNTS, 2)
        amount = self.random.randint(1, 50)
        line = f"{self.ledger}:{number} {source} {target} {amount}"
        self.begun[line] = time.time()
        if number % 2:
            reply = client("EVAL", SCRIPT, 3, source, target, self.ledger, amount, line)
        else:
            reply = client.pipeline([["MULTI"], ["DECRBY", source, amount], ["INCRBY", target, amount],
                                     ["RPUSH", self.ledger, line], ["EXEC"]])[-1]
        if reply is not None and not isinstance(reply, Error):
            self.acknowledged[line] = time.time()

    def run(self):
        numbers = itertools.count()
        while not self.is_stopping:
            try:
                with self.random.choice(self.cluster.nodes).client() as client:
                    for _ in range(20):
                        self.transfer(client, next(numbers))
                        time.sleep(0.02)
            except (OSError, ReplyError):
                time.sleep(0.02)


@contextmanager
def working(cluster):
    tellers = [Teller(cluster, ledger) for ledger in LEDGERS]
    try:
        for teller in tellers:
            teller.start()
        wait_until("all tellers work", lambda: all(teller.acknowledged for teller in tellers))
        yield tellers
    finally:
        for teller in tellers:
            teller.is_stopping = True
        for teller in tellers:
            teller.join()


def longest_stall(tellers, begin, end):
    """Returns the longest time between two replies to one teller, of those that touch this period."""
    return max(later - earlier for teller in tellers
               for earlier, later in itertools.pairwise(teller.acknowledged.values())
               if later >= begin and earlier <= end)


def cause_faults(cluster, archive, archiver, choices):
    for number in range(FAULTS):
        if number % 4 == 0:
            node = choices.choice([cluster.leader(choices.randrange(3)), choices.choice(cluster.nodes)])
            node.kill()
            time.sleep(choices.random())
            node.start()
            node.wait_ready()
        elif number % 4 == 1:
            rows = cluster.running().shards()["shards"]
            source = choices.choice([row for row in rows if row["slots"]])
            first, last = (int(end) for end in (source["slots"].split(",")[0].split("-") * 2)[:2])
            cluster.move(f"{first}-{(first + last) // 2}", (source["shard"] + choices.randint(1, 2)) % 3)
        elif number % 4 == 2:
            archiver.kill()
            archiver = archive.follow(cluster)
            archiver.wait_for_log("archiving cluster")
        else:
            archive.s3.is_down = True
            time.sleep(2 * choices.random())
            archive.s3.is_down = False
        time.sleep(choices.random())
    return archiver


def read_beginnings(archive):
    """Returns the time of the first mark with each number, in any shard."""
    beginnings = {}
    pattern = r"(\d{4}-\S+ \S+Z).*shard step mark (\d+)"
    for stamp, number in re.findall(pattern, archive.run("log", archive.location), re.IGNORECASE):
        beginnings[int(number)] = min(seconds_of(stamp), beginnings.get(int(number), float("inf")))
    return beginnings


def restore_ledgers(archive, until):
    """Checks that the transfers are whole, and returns them and the output of the restore."""
    with archive.restored("--until", until) as (node, output), node.client() as client:
        balances = [int(value) for value in client.ask("MGET", *ACCOUNTS)]
        lines = [line.decode() for ledger in LEDGERS for line in client.ask("LRANGE", ledger, 0, -1)]
    expected = dict.fromkeys(ACCOUNTS, BALANCE)
    for _, source, target, amount in map(str.split, lines):
        expected[source] -= int(amount)
        expected[target] += int(amount)
    assert sum(balances) == BALANCE * len(ACCOUNTS) and balances == list(expected.values())
    assert len(set(lines)) == len(lines)
    return set(lines), output


def check_restore(archive, until, tellers, beginnings):
    """Returns the time of the restored point."""
    lines, output = restore_ledgers(archive, time_text(until))
    point, number = re.search(rf"point of ({TIME}) \(number (\d+)", output).groups()
    assert seconds_of(point) <= until
    # The log's clock may be a few milliseconds ahead.
    began = min(at for mark, at in beginnings.items() if mark >= int(number)) - 0.02
    for teller in tellers:
        assert {line for line, at in teller.acknowledged.items() if at < began} <= lines
    return seconds_of(point)


@pytest.mark.one_topology(3, "transfers span shards, and slots move")
@pytest.mark.long
def test_every_restore_has_whole_transfers(new_cluster, in_s3, in_directory):
    print(f"BANK_SEED={SEED}")
    archive, cluster, choices = in_s3, new_cluster(nodes=3), random.Random(SEED)
    cluster.running().ask("MSET", *(word for account in ACCOUNTS for word in (account, BALANCE)))
    archiver = archive.follow(cluster, "--every", "8s")
    archiver.wait_for_set()
    begin = time.time()
    with working(cluster) as tellers:
        calm = time.time()
        time.sleep(3)
        counts = [len(teller.acknowledged) for teller in tellers]
        wait_until("all tellers go on", lambda: all(
            len(teller.acknowledged) > count for teller, count in zip(tellers, counts)))
        archiver = cause_faults(cluster, archive, archiver, choices)
        end = time.time()
    archive.catch_up(cluster)
    archiver.stop()
    for node in cluster.nodes:
        node.kill()

    output = archive.verify()
    assert "lost" not in output
    beginnings = read_beginnings(archive)
    for until in (calm + 1.5, calm + 2, calm + 2.5):
        point = check_restore(archive, until, tellers, beginnings)
        # Marks are half a second apart, and take longer only where the machine has stalled.
        assert until - point < max(1, 0.5 + 3 * longest_stall(tellers, point, until))
    restorable = [(seconds_of(first), seconds_of(last)) for first, last in ranges(output)]
    times = (choices.uniform(begin, end) for _ in itertools.count())
    inside = (at for at in times if any(first <= at <= last for first, last in restorable))
    # Most restores read a copy, because each takes hundreds of requests.
    for name in archive.names():
        in_directory.write(name, archive.read(name))
    for number, until in enumerate(itertools.islice(inside, RESTORES)):
        check_restore(in_directory if number % 10 else archive, until, tellers, beginnings)


def is_state_of(lines, at, tellers):
    """Whether a restore may give these transfers for that true time. A gap begins after 5 s."""
    return all({line for line, when in teller.acknowledged.items() if when < at - 6} <= lines
               and not lines & {line for line, when in teller.begun.items() if when > at + 0.5}
               for teller in tellers)


@pytest.mark.one_topology(3, "transfers span shards")
@pytest.mark.long
def test_clock_steps_give_the_asked_state_or_a_choice(build, in_directory, tmp_path):
    print(f"BANK_SEED={SEED}")
    archive, cluster, choices = in_directory, Cluster(build, 3, [3, 1, 1]), random.Random(SEED)
    clocks, own = {node: Clock(build, tmp_path).drive([node]) for node in cluster.nodes}, Clock(build, tmp_path)
    shown = []  # what a node's clock showed, and the true time
    with cluster:
        cluster.running().ask("MSET", *(word for account in ACCOUNTS for word in (account, BALANCE)))
        archiver = archive.follow(cluster, "--every", "4s", "--keep", 1000, clock=own)
        archiver.wait_for_set()
        steps = [(nodes, sign * choices.choice([600, 3600, 365 * 86400])) for sign in (1, -1)
                 for nodes in ([cluster.leader()], cluster.shards[choices.randint(1, 2)], cluster.nodes)]
        choices.shuffle(steps)
        with working(cluster) as tellers:
            for nodes, seconds in steps:
                for offset in (seconds, 0):
                    own.set(-offset)
                    for node in nodes:
                        clocks[node].set(offset)
                    time.sleep(1 + choices.random() / 2)
                    shown.append((time.time() + offset, time.time()))
                    time.sleep(0.3)
            wait_until("all shards have the true time again", lambda: all(
                abs(int(node.info("raft")["raft_clock_error_ms"])) < 500 for node in cluster.nodes))
            archive.catch_up(cluster)
            archiver.wait_for_set(archiver.log().count("is complete") + 1)
            calm = time.time()
            archive.catch_up(cluster)
        archiver.stop()

    assert "clock step" in archive.verify()
    assert is_state_of(restore_ledgers(archive, time_text(calm))[0], calm, tellers)
    offsets = {0, *(seconds for _, seconds in steps)}
    for until in {at for pair in shown for at in pair}:
        output = archive.run("export", tmp_path / "rdb", "--force", "--from", archive.location,
                             "--until", time_text(until), status=None)
        if "Using the point" in output:
            lines, _ = restore_ledgers(archive, time_text(until))
            assert any(is_state_of(lines, until - offset, tellers) for offset in offsets), output
        elif "is ambiguous" in output:
            restore_ledgers(archive, choices.choice(choices_of(output)))
        else:
            assert re.search("in a gap|begins after|the archive ends", output), output
