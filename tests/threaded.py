#!/usr/bin/env python3
"""threaded.py -- finds the unit test suites that can start a thread, for ThreadSanitizer.

    tests/threaded.py          from the root; prints the directories that have such suites
    tests/threaded.py BUILD    runs these suites; start it with tests/runner/sanitized.sh

A suite is listed if a chain of names leads from one of its tests to pthread_create. Every mention of
a function, table or macro counts as a call, so callbacks are followed too. The list can therefore
hold a suite that starts no thread. The sources must be formatted: definitions begin in column 1.
"""

import re
import subprocess
import sys
from collections import defaultdict
from pathlib import Path

STARTERS = ("pthread_create", "thrd_create")
NOT_CODE = re.compile(r'/\*.*?\*/|"(?:\\.|[^"\\\n])*"|\'(?:\\.|[^\'\\\n])*\'', re.DOTALL)
# A definition lasts until the next line that begins with a letter or a directive in column 1.
BOUNDARY = re.compile(r"^(?=[A-Za-z_#])(?!\w+:$)", re.MULTILINE)
TEST = re.compile(r"UNIT_TEST(?:_LARGE)?\(\s*(\w+),\s*(\w+)\)")
MACRO = re.compile(r"#define (\w+)")
FUNCTION_OR_TABLE = re.compile(r"(\w+)\s*(?:\([^;{]*\)\s*\{|(?:\[[^\]]*\])*\s*=)")
# Members of structs are not names of definitions.
NAME = re.compile(r"(?<![\w.])(?<!->)[A-Za-z_]\w*")


def definitions(path):
    """Yields (name, is private to the file, names it mentions). A test is named "SUITE.NAME"."""
    for text in BOUNDARY.split(NOT_CODE.sub("", path.read_text(encoding="utf-8"))):
        found = TEST.match(text) or MACRO.match(text) or FUNCTION_OR_TABLE.search(text)
        if found and not re.match(r"enum[\w ]*\{", text):
            is_private = path.suffix == ".c" and text.startswith(("static ", "#define "))
            yield ".".join(found.groups()), is_private, set(NAME.findall(text))


def users_in(*directories):
    """Maps each definition to those that mention it. A private one is a pair (file, name)."""
    users = defaultdict(set)
    for path in (path for directory in directories for path in Path(directory).rglob("*.[ch]")):
        found = list(definitions(path))
        private = {name: (path, name) for name, is_private, _ in found if is_private}
        for name, _, mentioned in found:
            for other in mentioned:
                users[private.get(other, other)].add(private.get(name, name))
    return users


def threaded_suites(*graphs):
    reached = set(STARTERS)
    pending = list(STARTERS)
    while pending:
        name = pending.pop()
        new = set().union(*(graph.get(name, ()) for graph in graphs)) - reached
        reached |= new
        pending += new
    return sorted({name.split(".")[0] for name in reached if isinstance(name, str) and "." in name})


def main():
    product = users_in("src")
    found = {directory.name: suites for directory in sorted(Path("tests/unit").iterdir())
             if (suites := threaded_suites(product, users_in(directory)))}
    if not found:
        sys.exit("threaded.py: found no suite that starts a thread; run it from the root")
    if len(sys.argv) == 1:
        print(*found)
        return
    failed = [name for name, suites in found.items()
              if subprocess.run([f"{sys.argv[1]}/unit-{name}", *suites], check=False).returncode != 0]
    print(f"{len(found) - len(failed)} passed, {len(failed)} failed")
    sys.exit(bool(failed))


if __name__ == "__main__":
    main()
