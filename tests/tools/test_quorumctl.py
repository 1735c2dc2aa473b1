"""test_quorumctl.py -- what only a process of quorumctl shows: terminals, signals, other programs.

The node is a thread with fixed replies.
"""

import contextlib
import os
import re
import select
import shutil
import signal
import socket
import subprocess
import tempfile
import termios
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from lib.cluster import PATIENCE_SECONDS, environment, free_port, quorumctl as run

pytestmark = pytest.mark.one_topology(0, "no real node runs")
TAKE_WINDOW = "\033[?1049h"
GIVE_WINDOW = "\033[?1049l"
FRAME = r"\033\[H(.*?)\033\[J"
INFO = (b"raft_node_id:a\r\nraft_role:leader\r\nraft_leader_id:a\r\nraft_term:1\r\n"
        b"node0:id=a,role=voter\r\n")
REPLIES = {
    b"INFO": b"$%d\r\n%s\r\n" % (len(INFO), INFO),
    b"GET": b"$-1\r\n",
    b"QUORUM BACKUP BEGIN": b"*8\r\n$5\r\nindex\r\n:1\r\n$4\r\nterm\r\n:1\r\n$5\r\nbytes\r\n:4\r\n"
                            b"$4\r\nhash\r\n$16\r\n0000000000000001\r\n",
    b"QUORUM BACKUP READ": b"$2\r\nab\r\n",
}


def answer(client: socket.socket) -> None:
    with contextlib.suppress(OSError), client, client.makefile("rb") as stream:
        while head := stream.readline():
            lines = [stream.readline().strip() for _ in range(2 * int(head[1:]))]
            command = b" ".join(lines[1::2])
            replies = [reply for start, reply in REPLIES.items() if command.startswith(start)]
            client.sendall(replies[0] if replies else b"-ERR unknown\r\n")


def serve(listener: socket.socket) -> None:
    with contextlib.suppress(OSError):
        while True:
            threading.Thread(target=answer, args=(listener.accept()[0],), daemon=True).start()


@contextlib.contextmanager
def node(is_up: bool = True) -> Iterator[list[str]]:
    """Gives the options that name the node. One that is not up refuses connections."""
    with socket.socket() as listener:
        listener.bind(("127.0.0.1", free_port()))
        if is_up:
            listener.listen()
            threading.Thread(target=serve, args=(listener,), daemon=True).start()
        yield ["-h", "127.0.0.1", "-p", str(listener.getsockname()[1])]


class Terminal(contextlib.AbstractContextManager["Terminal"]):
    """A quorumctl whose output goes to a pseudo-terminal."""

    def __init__(self, build: Path, words: list[str], kind: str | None = "xterm",
                 size: tuple[int, int] = (24, 200)) -> None:
        self.outer, self.inner = os.openpty()
        self.unread = ""
        termios.tcsetwinsize(self.inner, size)
        variables = environment(TERM=kind or "")
        if kind is None:
            del variables["TERM"]
        self.process = subprocess.Popen([build / "quorumctl", *words], stdout=self.inner,
                                        stderr=self.inner, env=variables)

    def __exit__(self, *unused: Any) -> None:
        self.process.kill()
        self.process.wait()
        os.close(self.outer)
        os.close(self.inner)

    def read_until(self, pattern: str) -> str:
        """Returns the output up to the end of the next match."""
        while not (found := re.search(pattern, self.unread, re.DOTALL)):
            assert select.select([self.outer], [], [], PATIENCE_SECONDS)[0], self.unread
            self.unread += os.read(self.outer, 65536).decode()
        text, self.unread = self.unread[:found.end()], self.unread[found.end():]
        return text

    def echoes(self) -> bool:
        return termios.tcgetattr(self.inner)[3] & termios.ECHO != 0


def test_help_goes_to_standard_output_and_mistakes_do_not(build):
    overview = run(build, "--help").stdout
    manual = run(build, "verify", "--help").stdout
    assert "restore" in overview and "verify" in manual and manual != overview
    for words, status, out in (
            (["help"], 0, overview), (["--help", "verify"], 0, overview),
            (["help", "verify"], 0, manual), ([], 2, ""), (["nothing"], 2, ""),
            (["help", "nothing"], 2, ""), (["verify"], 2, "")):
        done = run(build, *words)
        assert (done.returncode, done.stdout, bool(done.stderr)) == (status, out, status != 0), done
    assert re.fullmatch(r"quorumctl \d\S+ sha=\S*\n", run(build, "--version").stdout)


def test_doctor_checks_a_file_with_the_server_beside_it_or_on_the_path(build):
    def install(directory: Path, script: str) -> None:
        (directory / "quorum").write_text(f"#!/bin/sh\n{script}\n")
        (directory / "quorum").chmod(0o700)

    with tempfile.TemporaryDirectory() as name, node(is_up=False) as address:
        home, other = Path(name), Path(name) / "other"
        other.mkdir()
        shutil.copy(build / "quorumctl", home)

        def doctor(*more: object) -> tuple[int, str]:
            done = run(home, "doctor", *address, "--conf", "my.conf", *more, PATH=str(other))
            return done.returncode, done.stdout + done.stderr

        status, said = doctor()
        assert status == 4 and "No such file" in said and "kernel" in said, said
        install(other, "exit 0")
        status, said = doctor()
        assert status == 1 and re.search(r"^ok +my.conf", said, re.MULTILINE), said
        assert doctor("--data", other)[0] == 1
        assert doctor("--data", home / "missing")[0] == 4
        install(home, 'echo "warning: got $*"; echo "bad line" >&2; exit 1')
        said = doctor()[1]
        assert re.search(r"\nwarning +my.conf: got --check-config my.conf\n"
                         r"problem +my.conf: bad line\n", said), said


def test_top_gives_the_terminal_back_however_it_ends(build):
    with node() as address:
        for number in (signal.SIGQUIT, signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
            with Terminal(build, ["top", *address]) as top:
                assert top.read_until(FRAME).startswith(TAKE_WINDOW)
                assert not top.echoes()
                assert termios.tcgetattr(top.inner)[6][termios.VQUIT] == b"q"
                top.process.send_signal(number)
                status = top.process.wait(PATIENCE_SECONDS)
                assert status == (0 if number == signal.SIGQUIT else -number), status
                assert top.echoes()
                top.read_until(re.escape(GIVE_WINDOW))


def test_top_follows_the_size_of_the_window(build):
    def width(frame: str) -> int:
        return max(map(len, re.sub(r"\033\[[?\d]*[A-Za-z]", "", frame).splitlines()))

    with node() as address:
        for size in ((0, 200), (24, 0)):  # An unknown size counts as 24 rows of 80 columns.
            with Terminal(build, ["top", *address], size=size) as top:
                assert 60 < width(top.read_until(FRAME)) <= 80
        with Terminal(build, ["top", *address, "--every", "1h"]) as top:
            assert width(top.read_until(FRAME)) > 80
            top.read_until(FRAME)  # The second look comes soon, the third in an hour.
            termios.tcsetwinsize(top.inner, (24, 40))
            for _ in range(PATIENCE_SECONDS):
                top.process.send_signal(signal.SIGWINCH)
                if select.select([top.outer], [], [], 1)[0]:
                    break
            assert width(top.read_until(FRAME)) <= 40


def test_top_prints_tables_where_a_window_is_not_wanted(build):
    with node() as address, contextlib.ExitStack() as stack:
        tops = [stack.enter_context(Terminal(build, ["top", *address, *more], kind))
                for more, kind in (([], "dumb"), ([], None), (["--json"], "xterm"),
                                   (["-n", "1"], "xterm"))]
        with open("/dev/full", "wb") as full:
            for prefix in ([], ["stdbuf", "-oL"]):
                subprocess.run([*prefix, build / "quorumctl", "top", *address], stdout=full, check=True,
                               env=environment(ASAN_OPTIONS="verify_asan_link_order=0"), timeout=PATIENCE_SECONDS)
        for top in tops:
            assert "\033" not in top.read_until("leader")
            assert top.echoes()


def test_backup_shows_progress_on_a_terminal_and_sends_no_data_there(build):
    with node() as address, tempfile.TemporaryDirectory() as directory:
        with Terminal(build, ["backup", "-", *address]) as backup:
            assert backup.process.wait(PATIENCE_SECONDS) == 2
            assert "terminal" in backup.read_until("\n")
        with Terminal(build, ["backup", f"{directory}/file", *address]) as backup:
            assert re.search(r" 50%.* 100%", backup.read_until("\n"))
        assert "%" not in run(build, "backup", f"{directory}/file", *address).stderr


def test_a_series_of_backups_tries_again_after_a_failure(build):
    with node(is_up=False) as address, tempfile.TemporaryDirectory() as directory:
        with Terminal(build, ["backup", "--to", directory, "--every", "1s", *address]) as backup:
            backup.read_until("refused")
            assert "next attempt" in backup.read_until("refused")
