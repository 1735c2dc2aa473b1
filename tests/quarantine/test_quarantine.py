"""test_quarantine.py -- real nodes die in a command, are quarantined, and recover.

The build must have quorum-fatal (fatal_commands.c). RELEASED_PROGRAMS names a directory with the
programs of 0.2.0; without it they are built from the repository's history.
"""

import json
import os
import re
import urllib.error
from pathlib import Path
from typing import Callable

import pytest

from lib import cluster as harness
from lib.cluster import released_build, wait_until

pytestmark = pytest.mark.one_topology(1, "quarantine and QUORUM SKIP concern the log of one Raft group")
FILLS_MEMORY = "while true do redis.call('RPUSH', KEYS[1], ARGV[1]) end"


class Cluster(harness.Cluster):
    """Nodes that each run a program of their own, and are restarted as a service manager would."""

    def __init__(self, build: Path, programs: list[Path], *options: str, memory: object = "unlimited"):
        super().__init__(build, 1, len(programs), options)
        self.present = range(len(programs))
        self.deaths = [0] * len(programs)
        for node, program in zip(self.nodes, programs):
            node.binary, node.wrapper = program, ["prlimit", "--core=0", f"--data={memory}"]

    def restart(self, node: int) -> None:
        self.nodes[node].kill()
        self.nodes[node].start()

    def ask(self, node: int, *lines: str | list[str]) -> str:
        """Sends the commands at once and returns the last reply; "" if the node does not answer."""
        commands = [line.split() if isinstance(line, str) else line for line in lines]
        try:
            with self.nodes[node].client() as client:
                return client.pipeline(commands, raw=True)[-1].decode()
        except OSError:
            return ""

    def field(self, node: int, name: str) -> str:
        found = re.search(rf"(?m)^{name}:(.*)\r$", self.ask(node, "INFO raft"))
        return found[1] if found else ""

    def get(self, node: int, path: str) -> tuple[int, str]:
        try:
            with self.nodes[node].open(path) as answer:
                return answer.status, answer.read().decode()
        except urllib.error.HTTPError as error:
            return error.code, error.read().decode()

    def control_at(self, node: int, *arguments: str) -> tuple[int, str]:
        done = self.control(*arguments, "-p", self.nodes[node].port)
        return done.returncode, done.stdout + done.stderr

    def supervise_until(self, what: str, is_so: Callable[[], bool]) -> None:
        def step() -> bool:
            for i, node in enumerate(self.nodes):
                if not node.is_running():
                    self.deaths[i] += 1
                    node.start()
            return is_so()

        wait_until(what, step)

    def await_quarantine(self, *members: int) -> str:
        def index_of(node: int) -> str:
            return self.field(node, "raft_quarantined_index")

        self.supervise_until(
            f"nodes {members} are quarantined",
            lambda: all(index_of(node) not in ("", "0") for node in members),
        )
        return index_of(members[0])

    def await_everywhere(self, line: str, reply: str) -> None:
        """Waits until every node gives this reply, and checks that none dies meanwhile."""
        before = list(self.deaths)
        self.supervise_until(
            f"every node answers {line} with {reply!r}",
            lambda: all(self.ask(node, line) == reply for node in self.present),
        )
        assert self.deaths == before, f"nodes died: {before}, then {self.deaths}"

    def record_commit_index(self, node: int) -> None:
        """A log records its commit index with every large entry."""
        for _ in range(2):
            wait_until("a write succeeds", lambda: "+OK" in self.ask(node, "SET pad " + "x" * 40000))

    def await_level(self, level: int) -> None:
        wait_until(
            f"the level is {level}",
            lambda: all(int(self.field(node, "raft_level") or 0) >= level for node in self.present),
        )


def check_what_operators_see(cluster: Cluster, index: str) -> None:
    assert "+PONG" in cluster.ask(0, "PING")
    assert "-CLUSTERDOWN This node is quarantined" in cluster.ask(0, "GET n")
    assert "-CLUSTERDOWN This node is quarantined" in cluster.ask(0, "CONFIG SET maxmemory 1gb")
    named = json.loads(cluster.get(0, "/status")[1])["quarantine"]
    assert named == {"index": int(index), "command": "append", "user": "app"}, str(named)
    status, text = cluster.get(0, "/readyz")
    assert status == 503 and "quarantined" in text, f"/readyz: {status} {text}"
    assert cluster.get(0, "/livez")[0] == 200, "/livez fails"
    assert f"\nquorum_raft_quarantined_index {index}\n" in cluster.get(0, "/metrics")[1]
    assert f"quorumctl skip {index}" in cluster.nodes[0].log()
    for command in ("status", "doctor"):
        status, text = cluster.control_at(0, command)
        assert status == 1 and f"quorumctl skip {index}" in text, f"exit status {status}: {text}"


def restore(cluster: Cluster, backup: str, index: str) -> tuple[Cluster, int, str]:
    """Restores with the log of node 0, which is stopped. The new cluster is not started."""
    restored = Cluster(cluster.build, [cluster.nodes[0].binary])
    done = cluster.control(
        *("restore", backup, str(restored.nodes[0].data), "--id", "node-1"),
        *("--raft", f"localhost:{restored.nodes[0].raft}", "--until", index),
        *("--log", str(cluster.nodes[0].data)),
    )
    return restored, done.returncode, done.stderr


def check_restore(cluster: Cluster, backup: str, index: str, line: str, reply: str) -> str:
    """Returns the warnings of quorumctl."""
    restored, status, text = restore(cluster, backup, index)
    assert status == 0, text
    with restored:
        restored.await_everywhere(line, reply)
    return text


def test_a_command_that_aborts(build: Path) -> None:
    with Cluster(build, [build / "quorum-fatal"] * 3) as cluster:
        assert "+OK" in cluster.ask(0, "ACL SETUSER app on >secret ~* +@all -@admin")
        assert "+OK" in cluster.ask(0, "ACL SETUSER operator on >key +@all")
        backup = str(cluster.directory / "backup")
        assert cluster.control_at(0, "backup", backup)[0] == 0, "no backup"
        cluster.ask(0, "AUTH app secret", "INCR n", "APPEND bad abort", "INCR n")
        index = cluster.await_quarantine(0, 1, 2)
        assert cluster.deaths == [2, 2, 2], f"deaths: {cluster.deaths}"
        assert cluster.nodes[0].stop() == 0, "a quarantined node does not stop in order"
        cluster.nodes[0].start()
        cluster.restart(1)
        assert cluster.await_quarantine(0, 1, 2) == index, "another entry"
        check_what_operators_see(cluster, index)
        assert "-NOPERM" in cluster.ask(1, "AUTH app secret", f"QUORUM SKIP {index}")
        assert cluster.control_at(1, "skip", "last")[0] == 2, "a word is taken for an index"
        as_app = ("--user", "app", "-a", "secret")
        assert "NOPERM" in cluster.control_at(1, "skip", index, *as_app)[1]
        assert cluster.control_at(1, "skip", index, "--user", "app")[0] == 2, "no password needed"
        table = cluster.control_at(1, "status", "--user", "operator", "-a", "key")[1]
        assert table.count("is quarantined") == 3, table
        wait_until("the skip is done", lambda: cluster.control_at(1, "skip", index)[0] == 0)
        cluster.await_everywhere("MGET n bad", "*2\r\n$1\r\n2\r\n$-1\r\n")
        for node in cluster.present:
            cluster.restart(node)
        cluster.await_everywhere("MGET n bad", "*2\r\n$1\r\n2\r\n$-1\r\n")
        assert cluster.deaths == [2, 2, 2], f"deaths: {cluster.deaths}"
        cluster.record_commit_index(0)
        cluster.nodes[0].stop()
        check_restore(cluster, backup, index, "MGET n bad", "*2\r\n$1\r\n2\r\n$-1\r\n")


def test_a_command_that_exhausts_the_memory_of_one_node(build: Path) -> None:
    programs = [build / "quorum-fatal", build / "quorum", build / "quorum"]
    with Cluster(build, programs) as cluster:
        cluster.ask(1, "APPEND bad exhaust")
        index = cluster.await_quarantine(0)
        assert "out of memory" in cluster.nodes[0].log()
        wait_until("a write succeeds", lambda: cluster.ask(1, "SET later 1") == "+OK\r\n")
        wait_until("SKIP is refused", lambda: "-APPLIED" in cluster.ask(0, f"QUORUM SKIP {index}"))
        assert "exhaust" in cluster.ask(2, "GET bad")
        wait_until("it is forced", lambda: cluster.control_at(2, "skip", index, "-f")[0] == 0)
        cluster.await_everywhere("MGET later bad", "*2\r\n$1\r\n1\r\n$-1\r\n")
        assert "discards its state" in cluster.nodes[1].log()


def test_backups_that_contain_a_skipped_command(build: Path) -> None:
    programs = [build / "quorum-fatal", build / "quorum", build / "quorum"]
    with Cluster(build, programs, "--keep-log=1") as cluster:
        series, single = str(cluster.directory / "series"), str(cluster.directory / "single")
        assert cluster.control_at(1, "backup", "--to", series)[0] == 0, "no backup"
        cluster.ask(1, "APPEND bad abort")
        index = cluster.await_quarantine(0)
        wait_until("a write succeeds", lambda: cluster.ask(1, "SET before 1") == "+OK\r\n")
        for arguments in (("--to", series), (single,)):
            assert cluster.control_at(1, "backup", *arguments)[0] == 0, "no backup"
        before = cluster.field(1, "raft_applied_index")
        wait_until("it is forced", lambda: cluster.control_at(2, "skip", index, "-f")[0] == 0)
        cluster.await_everywhere("EXISTS before bad", ":1\r\n")
        after = cluster.field(0, "raft_applied_index")
        cluster.record_commit_index(0)
        cluster.nodes[0].stop()

        _, status, text = restore(cluster, single, after)
        assert status == 4 and "use an older backup" in text, f"exit status {status}: {text}"
        check_restore(cluster, series, after, "EXISTS before bad", ":1\r\n")
        text = check_restore(cluster, single, before, "EXISTS before bad", ":2\r\n")
        assert f"includes a command of entry {index}" in text


def test_the_only_state_is_lost_after_a_forced_skip(build: Path) -> None:
    programs = [build / "quorum-fatal", build / "quorum", build / "quorum"]
    with Cluster(build, programs) as cluster:
        cluster.ask(1, "APPEND bad abort")
        index = cluster.await_quarantine(0)
        # Node 0 dies in the second command, before it can provide a snapshot.
        wait_until("a write succeeds", lambda: cluster.ask(1, "APPEND worse abort")[:1] == ":")
        assert "+OK" in cluster.ask(1, "SAVE")
        wait_until("it is forced", lambda: cluster.control_at(2, "skip", index, "-f")[0] == 0)
        wait_until("node 0 dies", lambda: not cluster.nodes[0].is_running())
        wait_until("status names it", lambda: "quorumctl recover" in cluster.control_at(1, "status")[1])
        status, table = cluster.control_at(1, "status")
        assert status == 1 and table.count("no state") == 2, f"exit status {status}: {table}"


def test_stops_and_kills_in_a_harmless_command(build: Path) -> None:
    with Cluster(build, [build / "quorum-fatal"]) as cluster:
        gate = cluster.directory / "gate"
        assert ":4" in cluster.ask(0, ["APPEND", str(gate), "wait"])
        cluster.record_commit_index(0)

        def interrupt_replay_twice(end: Callable[[], object]) -> None:
            cluster.nodes[0].kill()
            for _ in range(2):
                gate.write_text("")
                cluster.nodes[0].start()
                wait_until("the command is replayed", lambda: gate.read_text() != "")
                end()
            gate.unlink()
            cluster.nodes[0].start()

        interrupt_replay_twice(cluster.nodes[0].stop)
        cluster.await_everywhere(f"STRLEN {gate}", ":4\r\n")
        interrupt_replay_twice(cluster.nodes[0].kill)
        assert "+OK" in cluster.ask(0, f"QUORUM RETRY {cluster.await_quarantine(0)}")
        cluster.await_everywhere(f"STRLEN {gate}", ":4\r\n")


@pytest.mark.long
def test_a_log_of_release_0_2_0_with_an_endless_script(build: Path) -> None:
    if not (released := os.environ.get("RELEASED_PROGRAMS") or released_build("85071259")):
        pytest.skip("this clone lacks the history")
    programs = [Path(released) / "quorum"] * 3
    with Cluster(build, programs, "--maxmemory=100mb", memory=256 << 20) as cluster:
        cluster.await_level(3)
        assert "+OK" in cluster.ask(0, "SET precious data")
        cluster.ask(0, ["EVAL", FILLS_MEMORY, "1", "queue", "x" * 16384])
        wait_until("a node dies", lambda: not all(node.is_running() for node in cluster.nodes))
        for node in cluster.nodes:
            node.kill()
        for node in cluster.nodes:
            node.binary = build / "quorum"
            node.start()
        index = cluster.await_quarantine(0, 1, 2)
        assert cluster.field(0, "raft_quarantined_command") == "eval", "another command"
        assert cluster.field(0, "raft_level") == "3", "the level has risen"
        wait_until("the skip is done", lambda: cluster.control_at(0, "skip", index)[0] == 0)
        cluster.await_everywhere("EXISTS precious queue", ":1\r\n")
        cluster.await_level(4)
