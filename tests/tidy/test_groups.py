"""test_groups.py -- src/groups.awk joins two files unless that would change their meaning."""

import subprocess
from pathlib import Path

import pytest

SCRIPT = Path(__file__).parents[2] / "src/groups.awk"


def are_joined(root: Path, first: str, second: str) -> bool:
    (root / "src/x").mkdir(parents=True, exist_ok=True)
    for name, text in {"a.c": first, "b.c": second, "outer.h": '#include "x/inner.h"', "inner.h": "void name(void);"}.items():
        (root / "src/x" / name).write_text(text + "\n")
    return "GROUP_src/x/b.c" in subprocess.check_output(
        ["awk", "-f", SCRIPT, "-v", "build=build", "src/x/a.c", "src/x/b.c"], cwd=root, text=True)


@pytest.mark.parametrize("text", [
    "static int name;", "static int other = f(1, 2), *name[3];", "static struct {\n    int a;\n} name;",
    "static void (*name)(int);", "static _Atomic(int) name;", "static int name __attribute__((unused));",
    "static void\nname(void)\n{\n}", "enum { A = 1, name };", "typedef int name;", "#define name 1",
    'static char *s = "/*{";\nstatic int name;', '#include "x/outer.h"', "#define X\n#include <stdio.h>",
])
def test_rivals_stay_apart(tmp_path, text):
    assert not are_joined(tmp_path, "static int name;", text)
    assert not are_joined(tmp_path, text, "static int name;")


@pytest.mark.parametrize("text", [
    "struct name {\n    int name;\n};", "static void f(int name)\n{\n    static int name;\n}", "/*\nstatic int name;\n*/",
])
def test_names_of_other_scopes_are_no_rivals(tmp_path, text):
    assert are_joined(tmp_path, "static int name;", text)


def test_a_macro_ends_with_its_file_and_an_unchanged_group_is_not_written(tmp_path):
    assert are_joined(tmp_path, "#define A(x) x", "")
    group = tmp_path / "build/src/x/a.group.c"
    assert group.read_text() == '#include "x/a.c"\n#undef A\n#include "x/b.c"\n'
    written = group.stat().st_mtime_ns
    assert are_joined(tmp_path, "#define A(x) x", "static int more;")
    assert group.stat().st_mtime_ns == written
