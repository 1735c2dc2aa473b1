"""test_build.py -- tests the Makefile and deps/install.sh on a tiny source tree with a space in its path."""

import os
import shutil
import subprocess
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
PROGRAM = "build/release/quorum"


class Tree:
    """A source tree whose program exits with the result of answer()."""

    def __init__(self, root: Path) -> None:
        self.root = root
        self.environment = {"PATH": f"{root}/tools:{os.environ['PATH']}", "LC_ALL": "C"}
        for name in ("Makefile", "deps/install.sh", "src/groups.awk", "src/script/*.syms"):
            for path in ROOT.glob(name):
                self.write(str(path.relative_to(ROOT)), path.read_text())
        self.write("deps/packages.txt", "")
        self.write("src/server/main.c", "int answer(void);\nint main(void)\n{\nreturn answer();\n}")
        self.define("base/other.c", "other", "0")

    def write(self, name: str, text: str) -> None:
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text.rstrip() + "\n")
        path.chmod(0o755)

    def define(self, file: str, function: str, result: str, before: str = "") -> None:
        self.write(f"src/{file}", f"{before}\nint {function}(void)\n{{\nreturn {result};\n}}")

    def run(self, *command: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(command, cwd=self.root, env=self.environment, capture_output=True, text=True,
                              process_group=0, check=False)

    def make(self, *arguments: str) -> subprocess.CompletedProcess[str]:
        return self.run("make", "WARN=", "LDLIBS=-lm", *arguments, PROGRAM)

    def answer(self, *arguments: str) -> int:
        made = self.make(*arguments)
        assert made.returncode == 0, made.stderr
        return self.run(PROGRAM).returncode


@pytest.fixture
def tree(tmp_path: Path) -> Tree:
    return Tree(tmp_path / "a tree")


def test_gcc_inlines_across_the_layers_of_the_core(tree):
    tree.define("base/small.c", "small_function", "7")
    tree.define("kv/a.c", "answer", "small_function()", "int small_function(void);")
    assert tree.answer("CC=gcc") == 7
    assert "small_function" not in tree.run("nm", PROGRAM).stdout


@pytest.mark.parametrize("lto", ["LTO=1", "LTO=0"])
def test_the_program_follows_added_renamed_and_deleted_files(tree, lto):
    folder = tree.root / "src/kv"
    tree.define("kv/b.c", "answer", "1")
    assert tree.answer(lto) == 1
    assert "link" not in tree.make(lto).stdout
    (folder / "b.c").rename(tree.root / "b.c")
    assert "undefined reference to `answer'" in tree.make(lto).stderr
    (tree.root / "b.c").rename(folder / "c.c")
    assert tree.answer(lto) == 1
    tree.define("kv/d.c", "added", "value", "static int value = 2;")
    tree.define("kv/c.c", "answer", "added()", "int added(void);")
    assert tree.answer(lto) == 2
    tree.define("kv/c.c", "answer", "added() + value + 1", "int added(void);\nstatic int value;")
    assert tree.answer(lto) == 3


def test_quorumctl_does_not_need_the_libraries_of_the_network_layer(tree):
    tree.write("src/cli/main.c", (tree.root / "src/server/main.c").read_text())
    tree.define("base/assert.c", "assert_failed", "0")
    tree.define("kv/a.c", "answer", "1")
    tree.define("net/a.c", "serve", "event_del(0) + io_uring_submit(0)", "int event_del(void *), io_uring_submit(void *);")
    tree.run("make", "bin/quorumctl").check_returncode()
    libraries = tree.run("ldd", "bin/quorumctl").stdout
    assert "libc." in libraries and "libevent" not in libraries and "liburing" not in libraries


def test_ctrl_c_leaves_no_incomplete_archive(tree):
    tree.define("kv/a.c", "answer", "1")
    tree.write("tools/ar", '#!/bin/sh\necho incomplete >"$2"; rm "$0"; kill -INT 0; exit 1')
    assert tree.make().returncode != 0
    assert tree.answer() == 1


def test_a_library_in_another_prefix_is_found_also_at_run_time(tree, tmp_path):
    tree.write("deps/packages.txt", "libfar-dev pkg:far 1 build")
    tree.write("../far.pc", f"includedir={tmp_path}\nlibdir={tmp_path}\nName: far\nDescription:\nVersion: 1")
    tree.write("../far.h", "int far(void);")
    tree.write("../far.c", "int far(void) { return 5; }")
    tree.run("cc", "-shared", "../far.c", "-o", "../libfar.so").check_returncode()
    tree.define("kv/a.c", "answer", "far()", "#include <far.h>")
    tree.write("tools/apt-get", "#!/bin/sh\nexit 1")
    tree.environment["PKG_CONFIG_PATH"] = str(tmp_path)
    assert tree.answer("LDLIBS=-lfar -lm") == 5


def test_without_apt_and_dpkg_only_missing_packages_are_named(tree):
    tree.write("deps/packages.txt", (ROOT / "deps/packages.txt").read_text() + "absent py:absent - test")
    for tool in ("pkg-config", "redis-cli", "curl", "python3", "pytest-3", "redis-server", "openssl", "sqlite3"):
        tree.write(f"tools/{tool}", "#!/bin/sh")
    shutil.copy(shutil.which("dirname"), tree.root / "tools")
    tree.environment["PATH"] = f"{tree.root}/tools"
    assert tree.run("deps/install.sh", "test").stderr.splitlines()[0].endswith(": zstd absent")


def test_another_system_is_referred_to_docker(tree):
    tree.write("tools/uname", "#!/bin/sh\necho Darwin")
    assert "docker-compose up" in tree.make().stderr
