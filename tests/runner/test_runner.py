"""test_runner.py -- the runner fails when a test does, and leaves no test out."""

import re
import shutil
import subprocess
from pathlib import Path

import pytest

from lib.cluster import environment
from runner.programs import ROOT, Lane, features, programs

TABLE = '''
def programs():
    return {row[0]: Program(*row, needs="") for row in ROWS}
def is_among_first(name):
    return False
'''


def run(directory: Path, rows: str, *arguments: str) -> tuple[int, list[str]]:
    """Runs a copy of the runner whose programs are these rows. Returns its status and its lines."""
    tests = directory / "tests"
    shutil.copytree(ROOT / "tests/runner", tests / "runner", ignore=shutil.ignore_patterns("test_*"))
    for name in ("conftest.py", "pytest.ini", "failures.sh", "lib"):
        (shutil.copy if name != "lib" else lambda old, new: new.symlink_to(old))(ROOT / "tests" / name, tests / name)
    with open(tests / "runner/programs.py", "a", encoding="utf-8") as file:
        file.write(f"ROWS = [{rows}]{TABLE}")
    for name in ("src", "deps"):
        (directory / name).symlink_to(ROOT / name)
    return run_again(directory, *arguments)


def run_again(directory: Path, *arguments: str) -> tuple[int, list[str]]:
    done = subprocess.run(["pytest-3", "tests", "-q", "--ignore=tests/lib", *arguments], cwd=directory,
                          env=environment(SEED="7"), capture_output=True, text=True, check=False)
    return done.returncode, (done.stdout + done.stderr).strip().splitlines()


@pytest.mark.parametrize("command, last_line", [
    ("true", "1 passed, 0 failed"),
    ("echo 3 passed, 0 failed", "3 passed, 0 failed"),
    ("false", "0 passed, 1 failed"),
    ("echo 3 passed, 2 failed", "3 passed, 2 failed"),
    ("echo 3 passed, 0 failed; kill -9 $$", "3 passed, 1 failed"),
    ("echo 0 passed, 0 failed", "0 passed, 1 failed"),
], ids=["status-0", "counts", "status-1", "failed-checks", "crash", "no-checks"])
def test_a_program_fails_by_its_status_or_its_counts(tmp_path, command, last_line):
    status, lines = run(tmp_path, f"('a', {command!r})", "--tier=ci")
    assert lines[-1] == last_line
    assert (status == 0) == last_line.endswith(" 0 failed")


def test_the_last_lines_name_skips_and_repeat_failures(tmp_path):
    status, lines = run(tmp_path, """("a b", "echo FAILED: seed $FIRST_SEED; false"),
        ("c", "echo 'skipped: install x'; echo 1 passed, 0 failed, 1 skipped")""", "--tier=ci", "-n2")
    assert status == 1
    assert lines[-1] == "1 passed, 1 failed, 1 skipped"
    at = lines.index("Skipped in c: install x")
    assert lines[at + 1:at + 3] == ["Failed: make test T='a b' SEED=7", "    FAILED: seed 7"]


@pytest.mark.parametrize("tier, only, last_line", [
    ("test", "", "1 passed"), ("ci", "", "10 passed"), ("long", "", "100 passed"), ("test", "a", "1 passed"),
    ("test", "b", "10 passed"), ("test", "c", "100 passed"), ("long", "b", "100 passed"), ("test", "a|c", "101 passed"),
])
def test_tiers_and_names_select(tmp_path, tier, only, last_line):
    rows = ", ".join(f"('{name}', 'echo {count} passed, 0 failed', Tier.{own})"
                     for name, count, own in (("a", 1, "TEST"), ("ab", 10, "CI"), ("abc", 100, "LONG")))
    status, lines = run(tmp_path, rows, f"--tier={tier}", f"--only={only}")
    assert (status, lines[-1]) == (0, last_line + ", 0 failed")


def test_the_long_tier_continues_until_a_source_changes(tmp_path):
    rows = "('a', 'echo >>runs', Tier.LONG), ('b', 'test -e repaired', Tier.LONG)"
    assert run(tmp_path, rows, "--tier=long", "-n2")[1][-1] == "1 passed, 1 failed"
    (tmp_path / "repaired").touch()
    for last_line in ("1 passed, 0 failed", "0 passed, 0 failed"):
        status, lines = run_again(tmp_path, "--tier=long", "-n2")
        assert (status, lines[-1]) == (0, last_line)
    assert (tmp_path / "runs").read_text() == "\n"
    (tmp_path / "Makefile").touch()
    assert run_again(tmp_path, "--tier=long")[1][-1] == "2 passed, 0 failed"


def test_every_feature_has_a_test():
    _, names = run_again(ROOT, "--tier=test", "--collect-only")
    assert [start for start in features().values() if not any(name.startswith(start) for name in names)] == []


@pytest.mark.parametrize("fault", ["", "count += 2147483647;", "words = __builtin_malloc(1); words[count] = 0;"])
def test_the_report_of_a_sanitizer_fails_a_test_that_ignores_it(tmp_path, fault):
    subprocess.run(["gcc", "-xc", "-", "-fsanitize=address,undefined", "-static-libasan", "-static-libubsan"], cwd=tmp_path,
                   input=f"int main(int count, char **words) {{ {fault} return count; }}", text=True, check=True)
    done = subprocess.run([ROOT / "tests/runner/sanitized.sh", "sh", "-c", "./a.out; true"], cwd=tmp_path, check=False)
    assert done.returncode == bool(fault)


def test_an_unknown_name_fails(tmp_path):
    status, lines = run(tmp_path, "('a', 'true')", "--tier=ci", "--only=b")
    assert status != 0 and any("no test has 'b' in its name" in line for line in lines)


def test_no_other_test_with_deadlines_runs_beside_one_that_must_be_alone(tmp_path):
    rows = "".join(f"('p{i}', 'test -e ended')," for i in range(8))
    rows += "('alone', 'sleep 1; touch ended', Tier.CI, Lane.ALONE), ('c', 'true', Tier.CI, Lane.COMPUTE)"
    assert run(tmp_path, rows, "--tier=ci", "-n4")[1][-1] == "10 passed, 0 failed"


def test_every_unit_and_integration_test_is_listed():
    for path in (ROOT / "tests/unit").rglob("*.c"):
        if re.search(r"^\w*TEST\w*\(", path.read_text(), re.MULTILINE):
            assert str(path.parent.relative_to(ROOT / "tests")) in programs(), path
    listed = [program for name, program in programs().items() if re.match(r"integration/(?!.*\[3-shards)", name)]
    assert len(listed) == (ROOT / "tests/integration/suite.h").read_text().count("void test_")
    assert sum(program.lane is Lane.ALONE for program in listed) == 1


def test_make_check_runs():
    done = subprocess.run(["make", "-s", "check", "T=docs/commands-and-options"], cwd=ROOT, env=environment(MAKEFLAGS=""),
                          capture_output=True, text=True, check=False)
    assert re.search(r"^[1-9]\d* passed, 0 failed\n\Z", done.stdout, re.MULTILINE), done
