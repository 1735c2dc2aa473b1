"""test_terminal.py -- status, doctor and the help texts, as a person sees them."""

import os
import pty
import re
import subprocess
from contextlib import suppress
from pathlib import Path

import pytest

from lib.cluster import environment, eventually, quorumctl


def on_terminal(build: Path, *words: object) -> tuple[int, str]:
    ours, theirs = pty.openpty()
    with subprocess.Popen([build / "quorumctl", *map(str, words)], stdout=theirs, env=environment()) as tool, open(ours, "rb", 0) as screen:
        os.close(theirs)
        text = b""
        with suppress(OSError):  # the end of a terminal's output
            while piece := screen.read(4096):
                text += piece
    lines = text.decode().splitlines()
    assert "--full" in words or max(map(len, lines), default=0) <= 80, lines
    return tool.returncode, "\n".join(lines)


def test_status_and_doctor_begin_with_what_matters(build, new_cluster, shards):
    cluster = new_cluster(3, ["--availability-zone=" + "z" * 60])
    node, *others = cluster.shards[0]

    def await_verdict(verdict: str, status: int) -> str:
        def read() -> str | None:
            result, text = on_terminal(build, "status", "-p", node.port)
            return text if text.startswith(verdict) and result == status else None
        return eventually(f"status says {verdict}", read)
    assert len(re.findall(r"node-\d +(leader|follower) +ok", await_verdict(f"healthy: {3 * shards} of {3 * shards} nodes", 0))) == 3 * shards
    assert "SNAPSHOT" in on_terminal(build, "status", "--full", "-p", node.port)[1]
    assert "SNAPSHOT" in quorumctl(build, "status", "-p", node.port).stdout
    others[0].kill()
    eventually("the leader misses it too", lambda: re.search(r"(?s)no failure.*node-2 does not respond.*-> check its log", await_verdict("degraded", 0)))
    status, text = on_terminal(build, "doctor", "-p", node.port)
    assert status == 1 and re.match("warning|problem", text) and not re.search(r"(?m)^ok", text) and re.search(r"warnings, .* [1-9]\d* ok", text)
    assert re.search(r"(?m)^ok ", quorumctl(build, "doctor", "-p", node.port).stdout)
    others[1].kill()
    await_verdict("unavailable", 1)


@pytest.mark.one_topology(0, "it starts no node")
def test_the_help_texts_begin_with_what_most_people_need(build):
    assert re.search(r"Set up:\n  init .*Inspect:\n  status ", on_terminal(build, "--help")[1], re.S)
    text = subprocess.check_output([build / "quorum", "--help"], text=True)
    options = re.findall(r"(?m)^  --(\S+)", text)
    assert options[:4] == ["id", "data", "peers", "join"] and len(options) == len(set(options))


@pytest.mark.one_topology(0, "it starts no node")
def test_the_help_of_each_command_fits_the_terminal(build):
    commands = re.findall(r"(?m)^  ([a-z-]+)  ", on_terminal(build, "--help")[1])
    assert len(commands) > 20
    for command in commands:
        assert on_terminal(build, command, "--help")[1].startswith(f"Usage: quorumctl {command}")
