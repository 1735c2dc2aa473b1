"""test_store.py -- what both backends promise, and what only a directory does."""

import os
import re
import signal
import subprocess
from pathlib import Path

import pytest

from store_driver import MIB, NO_CLUSTER, PART, Opener, noise

pytestmark = NO_CLUSTER


@pytest.fixture(params=["directory", "encrypted-directory", "s3", "encrypted-s3"])
def connect(request, open_store: Opener, tmp_path: Path, key: Path):
    location = [f"{tmp_path}/my archive//new/"] if "directory" in request.param else []
    return lambda: open_store(*location, key=key if "encrypted" in request.param else None)


def test_objects_of_every_size_return(connect):
    store = connect()
    for size in 0, 1, 75, 76, 77, 65535, 65536, 65537, 2 * 65536, PART + 1:
        data = noise(size)
        assert store.put(f"a/{size}", data) == "OK"
        assert store.get(f"a/{size}") == data
    assert re.match(r"MISSING .*a/2 does not exist; check", store.get("a/2"))


def test_an_object_never_changes(connect):
    store, data = connect(), noise(200_000)
    assert store.put("a", data) == "OK"
    assert store.put("a", data) == "OK"
    for other in data[:-1], data + b"x", data[:-1] + b"?", b"":
        assert store.put("a", other).startswith("DIFFERENT")
    assert store.get("a") == data
    assert store.put("empty", b"") == store.put("empty", b"") == "OK"
    assert store.put("empty", b"x").startswith("DIFFERENT")


def test_one_of_several_writers_wins(connect):
    stores = [connect() for _ in range(3)]
    for name in "abcde":
        for number, store in enumerate(stores):
            store.begin_put(f"{name}/x", noise(100_000, number))
        outcomes = [store.result().split()[0] for store in stores]
        assert sorted(outcomes) == ["DIFFERENT", "DIFFERENT", "OK"]
        assert stores[0].get(f"{name}/x") == noise(100_000, outcomes.index("OK"))


def test_listing_and_deleting(connect):
    store = connect()
    assert store.list() == store.list("none/") == []
    names = ["f/a0", "f/a/2", "f/a/1", "f/a.b", "f/B", "f/a-", "f/z/y/x", "f0", "f.g/h"]
    for name in names:
        assert store.put(name, b"x") == "OK"
    assert store.list() == ["f.g/", "f/", "f0"]
    children = ["B", "a-", "a.b", "a/", "a0", "z/"]
    assert store.list("f/") == children
    for after in *children, "a", "zz":
        assert store.list("f/", after) == [child for child in children if child > after]
    assert store.call("purge", "f/a/") == store.call("delete") == "OK"
    assert store.call("delete", "f/z/y/x", "f/missing", "no/such/folder") == "OK"
    assert store.list("f/") == ["B", "a-", "a.b", "a0"]
    assert store.call("delete", *names) == "OK"
    assert store.list() == []


def test_callbacks_and_signals_stop_a_call(connect):
    store = connect()
    assert store.put("a/b", noise(MIB), MIB - 1).startswith("STOPPED")
    assert store.list() == []
    assert store.put("c", noise(MIB)) == "OK"
    assert store.get("c", 1000).startswith("STOPPED")
    assert store.call("get-bytes", "c", MIB) == "OK" and store.lines == [str(MIB)]
    assert store.call("get-bytes", "c", MIB - 1).startswith("DAMAGED") and store.lines == ["0"]
    store.process.send_signal(signal.SIGUSR1)
    for result in store.put("d", b"x"), store.get("c"), store.list():
        assert result.startswith("STOPPED")


def test_invalid_names_are_refused(open_store: Opener):
    store = open_store("archive")
    assert store.put("kept", b"x") == "OK"
    for name in "", "/a", "a/", "a//b", "../a", "a/./b", "a/..", "a b", "ä", "a?b":
        for result in store.put(name, b"x"), store.get(name), store.call("delete", "kept", name):
            assert re.match("REFUSED .* is no valid name", result), name
    assert store.list("a").startswith("REFUSED") and store.call("abort", "../", 0).startswith("REFUSED")
    assert store.list() == ["kept"]


def test_files_are_private_and_foreign_files_are_left_alone(open_store: Opener, tmp_path: Path):
    store, root = open_store("new/archive"), tmp_path / "new/archive"
    assert store.list() == [] and not root.parent.exists()
    assert store.put("a/b", b"x") == "OK"
    assert [path.stat().st_mode & 0o777 for path in (root, root / "a", root / "a/b")] == [0o700, 0o700, 0o600]
    (root / "lost+found").mkdir()
    (root / "my notes").touch()
    assert store.list() == ["a/"]
    assert store.call("abort", "", 0) == store.call("delete", "a/b") == "OK"
    assert sorted(os.listdir(root)) == ["lost+found", "my notes"]


def traced(tmp_path: Path, *options: str) -> list[str]:
    return ["strace", "-qq", "-y", "-o", str(tmp_path / "trace"), *options]


def test_changes_are_flushed_in_order(open_store: Opener, tmp_path: Path):
    store = open_store("r", wrapper=traced(tmp_path, "-z", "-e", "fsync,renameat2,unlink,unlinkat"))
    assert store.put("a/b", b"x") == store.call("delete", "a/b") == "OK"
    store.close()
    trace = (tmp_path / "trace").read_text().replace(str(tmp_path), "HOME")
    calls = ["".join(groups) for groups in re.findall(r"^fsync\(\d+<([^~>]*)|^(rename|unlink)", trace, re.M)]
    assert calls == ["HOME", "HOME/r/a/.upload", "rename", "HOME/r/a", "HOME/r", "unlink", "HOME/r"]


def test_a_crashed_put_is_invisible_and_is_removed(open_store: Opener, tmp_path: Path):
    crashing = open_store("r", wrapper=traced(tmp_path, "-e", "inject=renameat2:signal=KILL"))
    crashing.begin_put("a/b/c", b"x")
    crashing.process.wait()
    store = open_store("r")
    assert store.list("a/b/") == [] and store.get("a/b/c").startswith("MISSING")
    assert store.call("abort", "", 3600) == store.call("abort", "other/", 0) == "OK"
    (temporary,) = (tmp_path / "r/a/b").iterdir()
    os.utime(temporary, (0, 0))
    assert store.call("abort", "", 3600) == "OK"
    assert os.listdir(tmp_path / "r") == []


@pytest.mark.parametrize("fault, expected", [
    ("fsync:error=ENOSPC", "UNAVAILABLE .*No space left on device; free some"),
    ("fsync:error=EIO", "UNAVAILABLE .*check the disk"),
    ("renameat2,link,linkat:error=EACCES", "REFUSED .*Permission denied; run as the owner"),
])
def test_a_failed_put_leaves_nothing(open_store: Opener, tmp_path: Path, fault: str, expected: str):
    (tmp_path / "r").mkdir()
    store = open_store("r", wrapper=traced(tmp_path, "-e", f"inject={fault}"))
    assert re.match(expected, store.put("a/b", b"x"))
    assert os.listdir(tmp_path / "r") == []


def test_a_full_disk_is_temporary(open_store: Opener, tmp_path: Path):
    (tmp_path / "r").mkdir()
    mount = ["unshare", "-rm", "sh", "-c", 'mount -t tmpfs -o size=1m none r && exec "$@"', "sh"]
    if subprocess.run([*mount, "true"], cwd=tmp_path, check=False).returncode != 0:
        pytest.skip("a small disk cannot be mounted; run as root, and give a container --privileged")
    store = open_store("r", wrapper=mount)
    assert re.match("UNAVAILABLE cannot write r/a: No space left", store.put("a", noise(2 * MIB)))
    assert store.put("a", noise(MIB // 2)) == "OK"


@pytest.mark.parametrize("missing", [["renameat2:error=EINVAL"],
                                     ["renameat2:error=EINVAL", "link,linkat:error=EPERM"]])
def test_file_systems_without_exclusive_renames(open_store: Opener, tmp_path: Path, missing: list[str]):
    store = open_store("r", wrapper=traced(tmp_path, *(f"--inject={fault}" for fault in missing)))
    assert store.put("a", b"x") == "OK"
    assert os.listdir(tmp_path / "r") == ["a"] and store.get("a") == b"x"


def test_a_file_is_no_archive(open_store: Opener, key: Path):
    store = open_store(key)
    for result in store.put("a", b"x"), store.get("a"), store.list():
        assert re.match("REFUSED .*Not a directory; check the path", result)
    assert open_store("").opened.startswith("REFUSED the location is empty")


def test_a_large_folder_is_listed_in_order(open_store: Opener, tmp_path: Path):
    names = [f"{number * 7919 % 70_000}" for number in range(70_000)]
    (tmp_path / "r").mkdir()
    folder = os.open(tmp_path / "r", os.O_RDONLY)
    for number, name in enumerate(names):  # links are much cheaper than files
        if number % 10_000 == 0:
            (tmp_path / "r" / (first := name)).touch()
        else:
            os.link(first, name, src_dir_fd=folder, dst_dir_fd=folder)
    os.close(folder)
    assert open_store("r").list() == sorted(names)
    subprocess.run(["rm", "-r", tmp_path / "r"], check=True)
