"""archives.py -- archives, archivers and restored clusters for the tests of this directory."""

import os
import re
import signal
import subprocess
import time
import uuid
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from datetime import datetime, timezone
from pathlib import Path
from typing import Any

import pytest

from lib.cluster import (DIES_WITH_PARENT, PATIENCE_SECONDS, Cluster, Node, environment, eventually,
                         quorumctl, released_build, wait_until)
from lib.s3 import BUCKET, S3

TIME = r"\d{4}-\S+Z"
COMPRESSED = b"QARC\2z"
DOWNLOADS = "quorumctl-downloads"


def zstd(data: bytes, *options: str) -> bytes:
    return subprocess.run(["zstd", "-c", *options], input=data, capture_output=True, check=True).stdout


def time_text(seconds: float) -> str:
    return datetime.fromtimestamp(seconds, timezone.utc).isoformat(timespec="milliseconds")[:-6] + "Z"


def seconds_of(text: str) -> float:
    return datetime.fromisoformat(text).timestamp()


def data_of(node: Node) -> dict[bytes, bytes]:
    """Returns all keys with their strings, or with the DUMP of any other value."""
    with node.client() as client:
        keys = client.ask("KEYS", "*")
        values = client.pipeline(("GET", key) for key in keys)
        return {key: client.ask("DUMP", key) if str(value).startswith("WRONGTYPE") else value
                for key, value in zip(keys, values)}


def write(cluster: Cluster, name: str = "key", shards: Any = range(3)) -> bytes:
    """Sets keys in these shards to a value that no other call uses."""
    value = uuid.uuid4().hex[:20].encode()  # RDB files do not compress so short a value
    for shard in shards:
        eventually("the write succeeds",
                   lambda i=shard: cluster.running(i).ask("SET", cluster.key_in(i, name), value))
    return value


def choices_of(output: str) -> list[str]:
    """Returns the points that a refusal offers for an ambiguous time."""
    assert "is ambiguous" in output, output
    return re.findall(r"--until (\S+)", output)


WRITERS = pytest.mark.parametrize("is_old", [False, pytest.param(True, marks=pytest.mark.long)],
                                  ids=["current", "0.4.0"])


def release_0_4() -> Path:
    return released_build("b946359b") or pytest.skip("the history lacks version 0.4.0")


class Clock:
    """The wall clock of the processes that start with its variables."""

    def __init__(self, build: Path, directory: Path, seconds: int = 0) -> None:
        self.file = directory / f"clock-{uuid.uuid4().hex}"
        self.variables = {"LD_PRELOAD": f"{build}/wall_clock_preload.so", "WALL_CLOCK_FILE": str(self.file)}
        self.set(seconds)

    def set(self, seconds: int) -> None:
        self.seconds = seconds
        self.file.with_suffix(".new").write_text(str(seconds))
        self.file.with_suffix(".new").replace(self.file)

    def now(self, *, is_true: bool = False) -> str:
        """Returns a time that is well apart from what happens before and after it. The marks of
        0.4.0 give the error of a wrong clock only to within a few milliseconds."""
        time.sleep(0.05)
        text = time_text(time.time() + (0 if is_true else self.seconds))
        time.sleep(0.05)
        return text

    def drive(self, nodes: list[Node]) -> "Clock":
        for node in nodes:
            node.environment = self.variables
        return self


def new_key(path: Path) -> list[Any]:
    path.write_text(os.urandom(32).hex())
    path.chmod(0o600)
    return ["--encryption-key", path]


class Archiver:
    def __init__(self, archive: "Archive", build: Path, variables: dict[str, str], *arguments: Any) -> None:
        self.log_file = archive.directory / f"archiver-{uuid.uuid4().hex}.log"
        with self.log_file.open("wb") as log:
            self.process = subprocess.Popen(
                [*DIES_WITH_PARENT, build / "quorumctl", "backup", "--to", archive.location,
                 "--follow", *map(str, (*archive.options, *arguments))],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=environment(**archive.variables, **variables))

    def log(self) -> str:
        return self.log_file.read_text()

    def wait_for_log(self, text: str, count: int = 1) -> None:
        def has_logged() -> bool:
            has_ended = self.process.poll() is not None
            is_there = self.log().count(text) >= count
            assert is_there or not has_ended, self.log()
            return is_there
        wait_until(f"the archiver logs '{text}'", has_logged)

    def wait_for_set(self, count: int = 1) -> None:
        self.wait_for_log("set of snapshots is complete", count)

    def stop(self, number: int = signal.SIGTERM) -> None:
        self.process.send_signal(number)
        assert self.wait() == 0, self.log()

    def wait(self) -> int:
        return self.process.wait(PATIENCE_SECONDS)

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def peak_bytes(self) -> int:
        status = Path(f"/proc/{self.process.pid}/status").read_text()
        return int(re.search(r"VmHWM:\s*(\d+)", status)[1]) * 1024


class Archive(ExitStack):
    """A location in a directory, or in S3. Every command gets its options and variables."""

    def __init__(self, build: Path, directory: Path, s3: S3 | None = None) -> None:
        super().__init__()
        self.build, self.directory, self.s3 = build, directory, s3
        self.prefix = f"archive-{uuid.uuid4().hex[:8]}/"
        self.location = f"s3://{BUCKET}/{self.prefix}" if s3 else str(directory / self.prefix)
        self.variables = {**(s3.variables if s3 else {}), "TMPDIR": str(directory)}
        self.options: list[Any] = []

    # ---- Objects ----

    def names(self, part: str = "") -> list[str]:
        if self.s3:
            names = [key.removeprefix(self.prefix) for key in self.s3.keys(self.prefix)]
        else:
            names = [f"{folder}/{file}"[len(self.location) + 1:] for folder, _, files in os.walk(self.location)
                     for file in files if not file.startswith(".upload~")]
        return sorted(name for name in names if part in name)

    def read(self, name: str) -> bytes:
        return self.s3.read(self.prefix + name) if self.s3 else Path(self.location, name).read_bytes()

    def contents(self, name: str) -> bytes:
        """Returns the object without its compression."""
        stored = self.read(name)
        return zstd(stored.removeprefix(COMPRESSED), "-d") if stored.startswith(COMPRESSED) else stored

    def holders(self, value: bytes, part: str = "") -> list[str]:
        return [name for name in self.names(part) if value in self.contents(name)]

    def write(self, name: str, contents: bytes | None) -> None:
        """None deletes the object."""
        path = Path(self.location, name)
        if self.s3 and contents is None:
            self.s3.delete(self.prefix + name)
        elif self.s3:
            self.s3.write(self.prefix + name, contents)
        elif contents is None:
            path.unlink()
        else:
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(contents)

    def damage(self, name: str, is_truncated: bool) -> None:
        """Removes the last byte of the object, or else deletes the object."""
        self.write(name, self.read(name)[:-1] if is_truncated else None)

    # ---- Commands ----

    def run(self, *words: Any, status: int | None = 0, **variables: str) -> str:
        """Runs quorumctl, and returns its output and its errors."""
        done = quorumctl(self.build, *words, *self.options, **{**self.variables, **variables})
        assert status in (None, done.returncode), (done.returncode, done.stdout, done.stderr)
        return done.stdout + done.stderr

    def follow(self, cluster: Cluster, *arguments: Any, build: Path | None = None,
               clock: Clock | None = None) -> Archiver:
        port = () if "-p" in arguments else ("-p", cluster.running().port)
        archiver = Archiver(self, build or self.build, clock.variables if clock else {},
                            "-h", "127.0.0.1", *port, *arguments)
        self.callback(lambda: print(archiver.log()))  # shown after a failure
        self.callback(archiver.kill)
        return archiver

    def verify(self, *arguments: Any, status: int | None = 0) -> str:
        return self.run("verify", self.location, *arguments, status=status)

    def wait_for(self, value: bytes, count: int, *arguments: Any) -> None:
        """Waits until the newest point has the value that many times."""
        seen, file = [], self.directory / "newest.rdb"

        def has_value() -> bool:
            if (points := self.names("/points/")) == seen:
                return False
            seen[:] = points
            file.write_bytes(b"")
            self.run("export", file, "--force", "--from", self.location, *arguments, status=None)
            return file.read_bytes().count(value) >= count
        wait_until("the archive has the newest writes", has_value)

    def catch_up(self, cluster: Cluster, *arguments: Any) -> bytes:
        """Waits until the newest point has all that the cluster has acknowledged, and returns a
        value that only the points from here to the next call have."""
        self.wait_for(value := write(cluster, "caught-up"), 3, *arguments)
        return value

    def export(self, *arguments: Any) -> bytes:
        self.run("export", self.directory / "point.rdb", "--force", "--from", self.location, *arguments)
        return (self.directory / "point.rdb").read_bytes()

    def restore_arguments(self, node: Node) -> list[Any]:
        return ["restore", self.location, node.data, "--id", node.name, "--raft", f"127.0.0.1:{node.raft}",
                "--http", f"127.0.0.1:{node.http}", "--redis", f"127.0.0.1:{node.port}"]

    def restore_into(self, node: Node, *arguments: Any, status: int | None = 0) -> str:
        return self.run(*self.restore_arguments(node), *arguments, status=status)

    def refusal(self, *arguments: Any, status: int) -> str:
        """Runs a restore that fails, and checks that it leaves nothing but downloads behind."""
        with Cluster(self.build, 0) as cluster:
            [node] = cluster.prepare()
            output = self.restore_into(node, *arguments, status=status)
            assert {path.name for path in node.data.glob("*")} <= {"lock", *[DOWNLOADS] * (status == 4)}
        if refused := re.search(rf"({TIME}) is ambiguous", output):
            listing = self.run("times", self.location)
            is_listed, is_flagged = (any(first <= refused[1] <= last for first, last in ranges(listing, kind))
                                     for kind in ("restorable", "(?:ambiguous|unchecked)"))
            assert is_flagged or not is_listed, (output, listing)
        return output

    @contextmanager
    def restored(self, *arguments: Any) -> Iterator[tuple[Node, str]]:
        """Yields a running node with the restored data, and the output of the restore."""
        with Cluster(self.build, 0) as cluster:
            [node] = cluster.prepare()
            output = self.restore_into(node, *arguments)
            assert {path.name for path in node.data.iterdir()} == {"lock", "raft.db", "state.db"}
            cluster.start([node])
            yield node, output

    def data(self, *arguments: Any) -> dict[bytes, bytes]:
        with self.restored(*arguments) as (node, _):
            return data_of(node)


def ranges(output: str, kind: str = "restorable") -> list[tuple[str, str]]:
    """Reads the lines of one kind from the output of verify."""
    return re.findall(rf"{kind} +({TIME}) to ({TIME})", output)


def settle_sets(archive: Archive, cluster: Cluster) -> str:
    """Completes or removes the set that a stopped archiver has begun, and returns the newest set."""
    def sets_of(kind: str, field: int = 0) -> dict[str, str]:
        return {name: name.split("/")[-1].split("-")[field] for name in archive.names(f"/{kind}/")}
    if max(sets_of("snapshots", 1).values()) > max(sets_of("sets").values()):
        archiver = archive.follow(cluster)
        archiver.wait_for_set()
        archiver.stop()
    newest = max(sets_of("sets").values())
    for name, its_set in sets_of("files").items():
        if its_set > newest:
            archive.write(name, None)
    return newest
