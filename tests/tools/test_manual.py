"""test_manual.py -- make-manual, which fills in the templates of the manual pages."""

import os
import re
import subprocess
from pathlib import Path
from typing import Any

import pytest

pytestmark = pytest.mark.one_topology(0, "no node runs")
ROOT = Path(__file__).resolve().parents[2]
CONFIG = ROOT / "conf" / "quorum.conf"


def run(build: Path, *arguments: object, **streams: Any) -> subprocess.CompletedProcess[str]:
    return subprocess.run([build / "make-manual", *map(str, arguments)], text=True, check=False,
                          stderr=subprocess.PIPE, timeout=60,
                          **{"stdout": subprocess.PIPE, **streams})


def filled(build: Path, template: str) -> str:
    done = run(build, CONFIG, input=template)
    assert (done.returncode, done.stderr) == (0, ""), done
    return done.stdout


def test_only_known_words_are_replaced(build):
    version = re.findall(r'define QUORUM_VERSION "(.*)"',
                         (ROOT / "src" / "base" / "version.h").read_text())[0]
    assert filled(build, "v@version@\n@version@@version@") == f"v{version}\n{version}{version}"
    for kept in ("", "@", "@@", "a@b", "@bindir@/x\n", "@version", "@version x@", "xversion@",
                 "@Version@", "long " * 2000):
        assert filled(build, kept) == kept, kept[:40]


def test_a_part_of_whole_lines_replaces_its_line(build):
    names = filled(build, "@complete-commands@")
    assert "\nrestore\n" in names and names.endswith("\n"), names
    assert filled(build, "a\n@complete-commands@\n\nb") == f"a\n{names}\nb"
    assert filled(build, "@complete-commands@b") == f"{names}b"
    assert ".It Ic maxmemory " in filled(build, "@explained-options@")


def test_a_failure_gives_status_1_and_no_page(build):
    directory = os.open(ROOT, os.O_RDONLY)
    failures = [
        run(build, input="a"),
        run(build, CONFIG, CONFIG, input="a"),
        run(build, ROOT / "missing", input="a"),
        run(build, ROOT, input="a"),
        run(build, CONFIG, stdin=directory),
        run(build, os.devnull, input="a @explained-options@"),
        run(build, os.devnull, input="a @option-reference@"),
        run(build, CONFIG, input="a @quorum-none@"),
    ]
    os.close(directory)
    for done in failures:
        assert (done.returncode, done.stdout) == (1, "") and done.stderr, done
    with open("/dev/full", "w", encoding="ascii") as full:
        for template in ("short", "long" * 4096):
            assert run(build, CONFIG, input=template, stdout=full).returncode == 1


def test_the_reference_has_every_command(build):
    page = filled(build, (ROOT / "src" / "manual" / "commands.md.in").read_text())
    table = "".join(path.read_text() for path in (ROOT / "src" / "command" / "table").iterdir())
    rows = re.findall(r'(?m)^(?:SUB)?COMMAND\(\w+,\s+"([^"]+)",\s+(?:"([^"]+)")?', table)
    assert len(rows) > 300, len(rows)
    for row in rows:
        name = " ".join(row).strip().upper()
        assert re.search(f"`{name}[ `]", page), f"{name} is missing"
        if name.startswith("QUORUM "):
            assert f"\n### {name}\n" in page, f"describe {name} in src/manual/commands.md.in"
