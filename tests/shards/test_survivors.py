"""test_survivors.py -- quorumctl backup --exclude saves the other shards while one is lost."""

import contextlib
import random
import subprocess
from concurrent.futures import ThreadPoolExecutor
from threading import Event

import pytest

from lib.cluster import Cluster, environment, eventually, quorumctl

pytestmark = pytest.mark.one_topology(3, "one of several shards is lost")
MISSING = {0: "5461 slots 0-5460", 2: "5462 slots 10922-16383"}


def restored_values(build, file, keys):
    copy = Cluster(build)
    node = copy.nodes[0]
    done = quorumctl(build, "restore", file, node.data, "--id", node.name, "--raft", f"127.0.0.1:{node.raft}")
    with copy:
        assert done.returncode == 0 and "lacks all keys" in done.stderr, done
        assert "no keys of the missing slots" in done.stdout
        values = node.ask("MGET", *keys)
        node.ask("DEL", *keys)  # no lock was restored
    return values


@pytest.mark.parametrize("lost", [2, 0])
def test_the_survivors_are_saved_without_half_transactions(build, new_cluster, tmp_path, lost):
    cluster = new_cluster()
    survivors = [shard for shard in range(3) if shard != lost]
    accounts = [[cluster.key_in(shard, f"account-{i}-") for i in range(10)] for shard in survivors]
    lost_key = cluster.key_in(lost)
    node = cluster.running(survivors[0])
    node.ask("MSET", *(word for account in accounts[0] + accounts[1] for word in (account, 100)), lost_key, 0)
    is_over = Event()
    counts = [0] * 6

    def pay(number):
        # The loss leaves records of these transactions at shard 0, which never go away.
        involves_lost = number < 2 and lost != 0
        with cluster.client(survivors[number % 2]) as client:
            while not is_over.is_set():
                payer, payee = random.sample([random.choice(each) for each in accounts], 2)
                more = [["INCR", lost_key]] if involves_lost else []
                reply = client.pipeline([["MULTI"], ["DECRBY", payer, 7], ["INCRBY", payee, 7], *more, ["EXEC"]])[-1]
                if involves_lost and not cluster.shards[lost][0].is_running():
                    return
                counts[number] += isinstance(reply, list)

    def wait_for_transfers():
        least = sum(counts) + 20
        eventually("the transfers go on", lambda: sum(counts) >= least)

    def back_up(file):
        wait_for_transfers()
        return quorumctl(build, "backup", file, "--exclude", lost, "-p", node.port).returncode == 0

    files = [tmp_path / f"survivors {i}.db" for i in range(3)]
    with ThreadPoolExecutor(len(counts)) as pool, contextlib.ExitStack() as stack:
        stack.callback(is_over.set)
        if lost == 0:  # a transaction whose home is lost may stay half done
            eventually("MSET is finished", lambda: all(
                cluster.running(shard).info("cluster")["shard_locks"] == "0" for shard in survivors))
            cluster.running(lost).kill()
            eventually("it is no longer chosen as a home", lambda: all(
                cluster.running(shard).info("cluster")["shard_unreachable"] == "0" for shard in survivors))
        payers = [pool.submit(pay, number) for number in range(len(counts))]
        wait_for_transfers()
        cluster.shards[lost][0].kill()
        for file in files:  # on a loaded machine, a run may miss the second that a hold lasts
            eventually("the backup succeeds", lambda: back_up(file))
    for payer in payers:
        payer.result()
    assert sorted(tmp_path.iterdir()) == files
    for file in files:
        *balances, absent = restored_values(build, file, [*accounts[0], *accounts[1], lost_key])
        assert sum(map(int, balances)) == 2000 and len(set(balances)) > 1 and absent is None, balances
    piped = subprocess.run([build / "quorumctl", "backup", "-", "--exclude", str(lost), "-p", str(node.port)],
                           capture_output=True, env=environment(), check=True)
    verified = subprocess.run([build / "quorumctl", "verify", "-"], input=piped.stdout, capture_output=True,
                              env=environment(), check=True)
    assert MISSING[lost] in verified.stderr.decode() and b"is sound" in verified.stdout


def test_mistakes_are_explained(build, new_cluster, tmp_path):
    cluster = new_cluster()
    file = tmp_path / "backup.db"
    for arguments, status, text in (((file, "--exclude", 7), 1, "there is no shard 7"),
                                    ((file, "--exclude", "0-2"), 1, "leaves no shard"),
                                    (("--to", tmp_path, "--exclude", 1), 2, "needs a FILE")):
        done = cluster.control("backup", *arguments)
        assert done.returncode == status and text in done.stderr, done
    with Cluster(build) as unsharded:
        assert "has no shards" in unsharded.control("backup", file, "--exclude", 1).stderr
    assert list(tmp_path.iterdir()) == []
