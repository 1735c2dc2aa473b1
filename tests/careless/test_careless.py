"""test_careless.py -- clients make expensive mistakes on three nodes that differ in all that is local.

SEED=1 and ROUNDS=2 in the environment choose the rounds. In half of them the three nodes are the first
of three shards, and the clients use the nodes of all shards.

The nodes differ in options, memory limit, clients, access history and restart history. A round makes
each kind of mistake once, in a random order. After each, every request must have an answer, no node
may have exited, and all must have the same state. At the end of a round all nodes restart.
The seed decides the requests and the restarts, but not their timing.
"""

import contextlib
import os
import threading
from random import Random

import pytest

from lib.cluster import Cluster, eventually, slot_of
from lib.resp import encode
from mistakes import EMPTY_TEXT_DUMP, FILLS, Mistakes, words

SEED, ROUNDS = int(os.environ.get("SEED") or 1), int(os.environ.get("ROUNDS") or 2)
MB = 1024 * 1024
MEMORY_LIMITS = [900 * MB, 700 * MB, 800 * MB]
OWN_OPTIONS = [
    ["--notify-keyspace-events=KEA", "--client-output-buffer-limit=normal 32mb 0 0"],
    ["--snapshot-log-bytes=1mb", "--client-output-buffer-limit=normal 200kb 0 0"],
    ["--changes-log-bytes=0", "--client-output-buffer-limit=normal 8mb 0 0", "--reads=lease"],
]
LISTENERS = [["SUBSCRIBE news", "PSUBSCRIBE __key*"], ["HELLO 3", "CLIENT TRACKING ON BCAST"],
             ["MONITOR"], ["BLPOP never 0"], ["QUORUM CHANGES"]]
# A low budget of steps keeps the test quick, but would hide that these have limits of their own.
NEED_ALL_STEPS = ["mistake_endless_growth", "mistake_cyclic_result"]
SCRIPTED_KEYS = ["tmp", "runs", "seen", *(f"big:{name}" for name in FILLS)]
PRELUDES = [[], [], ["HELLO 3"], ["READONLY"], ["CLIENT SESSION careless"], ["CLIENT NO-TOUCH ON"]]


def check_states(cluster):
    def level_states():
        infos = [node.info("raft") for node in cluster.shards[0]]
        return (len({info["raft_applied_index"] for info in infos}) == 1
                and {info["raft_state_hash"] for info in infos})

    for node in cluster.nodes:
        node.wait_ready()
    insist(cluster, "DBSIZE")
    states = eventually("all nodes have applied the same entries", level_states)
    assert len(states) == 1, "the nodes have diverged"


def insist(cluster, *command):
    """Sends a command that can be repeated until it succeeds."""
    eventually(f"{command[0]} succeeds", lambda: [cluster.nodes[0].ask(*command)])


def listen(node, commands):
    """Reads whatever comes until the node closes the connection."""
    with contextlib.suppress(OSError), node.client() as listener:
        listener.socket.settimeout(None)
        listener.socket.sendall(b"".join(encode(*text.split()) for text in commands))
        while listener.socket.recv(MB):
            pass


def make_mistake(cluster, mistakes, kind):
    random = mistakes.random
    if random.random() < 0.25:
        node = random.choice(cluster.nodes)
        node.text(random.choice(["SAVE", "PING"]))
        node.kill()
        node.start()
        check_states(cluster)
    listener = (random.choice(cluster.nodes), random.choice(LISTENERS))
    threading.Thread(target=listen, args=listener, daemon=True).start()
    random.choice(cluster.nodes).text("TOUCH", "big:" + random.choice(list(FILLS)))
    prelude = [words(text) for text in random.choice(PRELUDES)]
    # The node may close a client whose reply is too large.
    with random.choice(cluster.nodes).client() as client, contextlib.suppress(ConnectionError):
        client.pipeline(prelude + getattr(mistakes, kind)(), raw=True)
    check_states(cluster)
    insist(cluster, "DEL", "tmp", *(f"tmp{i}" for i in range(9)))


@pytest.mark.parametrize("shards, seed", [(3 if seed % 4 < 2 else 1, seed)
                                          for seed in range(SEED, SEED + ROUNDS)])
def test_a_round_of_mistakes(build, shards, seed):
    mistakes = Mistakes(Random(seed))
    # Without maxmemory the smallest node's limit has to stop the growth.
    options = ["--disk-reserve=0", *(["--maxmemory=40mb"] if seed % 2 else [])]
    cluster = Cluster(build, shards, (3, 1, 1), options)
    for i, node in enumerate(cluster.nodes):
        node.wrapper = ["prlimit", f"--data={MEMORY_LIMITS[i % 3]}", "--core=0"]
        node.options += OWN_OPTIONS[i % 3]
    with cluster:
        for shard in range(1, shards):  # the scripts use these keys without declaring them
            slots = [slot for slot in map(slot_of, SCRIPTED_KEYS) if slot * shards // 16384 == shard]
            cluster.move(",".join(map(str, slots)), 0)
        cluster.nodes[0].ask("RESTORE", "idle", "0", EMPTY_TEXT_DUMP)
        insist(cluster, "CONFIG", "SET", "command-max-steps", "5900000")
        for name, fill in FILLS.items():
            insist(cluster, "EVAL", f"redis.call('DEL', KEYS[1]) {fill}", "1", f"big:{name}")
        for kind in mistakes.random.sample(mistakes.kinds, len(mistakes.kinds)):
            print(kind)
            # These allow 500 and 20 million steps (docs/limits.md).
            steps = "50900000" if kind in NEED_ALL_STEPS else "2900000"
            insist(cluster, "CONFIG", "SET", "command-max-steps", steps)
            make_mistake(cluster, mistakes, kind)
        for node in cluster.nodes:
            node.kill()
        for node in cluster.nodes:
            node.start()
        check_states(cluster)
        assert not any("diverged" in node.log() for node in cluster.nodes)
