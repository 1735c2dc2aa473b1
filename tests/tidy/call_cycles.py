#!/usr/bin/env python3
"""call_cycles.py -- fails when too many files of src/client call each other in one cycle.

    tests/tidy/call_cycles.py build/sim [--list]      from the repository root

A file calls another when its object file uses a symbol that the other one defines. Calls to the
functions that src/client/reentry.h declares are left out. --list prints every cycle.
"""

import re
import subprocess
import sys
from pathlib import Path

CYCLE_FILES_MAX = 12
REENTRY_FUNCTIONS_MAX = 6
REENTRY_HEADER = Path("src/client/reentry.h")

Calls = dict[str, dict[str, set[str]]]  # caller -> callee -> symbols


def reentry_functions() -> set[str]:
    code = re.sub(r"/\*.*?\*/", "", REENTRY_HEADER.read_text(encoding="utf-8"), flags=re.DOTALL)
    return set(re.findall(r"(\w+)\(", code))


def symbols(path: Path) -> tuple[set[str], set[str]]:
    """The global symbols that an object file defines, and those that it uses."""
    # nm would show the LTO symbol table of a release object; readelf shows that of its code.
    table = subprocess.run(["readelf", "-sW", path], check=True, capture_output=True, text=True)
    rows = [line.split() for line in table.stdout.splitlines()]
    rows = [row for row in rows if len(row) == 8 and row[4] == "GLOBAL"]
    return {row[7] for row in rows if row[6] != "UND"}, {row[7] for row in rows if row[6] == "UND"}


def call_graph(build: Path) -> Calls:
    tables = {
        str(source.relative_to("src/client")): symbols(build / source.with_suffix(".o"))
        for source in sorted(Path("src/client").rglob("*.c"))
    }
    owners = {symbol: name for name, (defined, _) in tables.items() for symbol in defined}
    reentry = reentry_functions()
    if not reentry or not reentry <= owners.keys():
        sys.exit(f"the objects in {build} do not define every function of {REENTRY_HEADER}")
    if len(reentry) > REENTRY_FUNCTIONS_MAX:
        sys.exit(f"{REENTRY_HEADER} declares more than {REENTRY_FUNCTIONS_MAX} functions")
    calls: Calls = {name: {} for name in tables}
    for name, (_, used) in tables.items():
        for symbol in (used & owners.keys()) - reentry:
            calls[name].setdefault(owners[symbol], set()).add(symbol)
    return calls


def reachable(start: str, calls: Calls) -> set[str]:
    found: set[str] = set()
    waiting = [start]
    while waiting:
        new = calls[waiting.pop()].keys() - found
        found |= new
        waiting += new
    return found


def cycles(calls: Calls) -> set[tuple[str, ...]]:
    """The strongly connected components that have more than one file."""
    reached = {name: reachable(name, calls) for name in calls}
    return {
        tuple(sorted(other for other in reached[name] if name in reached[other]))
        for name in calls
        if name in reached[name]
    }


def main() -> int:
    if len(sys.argv) < 2 or sys.argv[2:] not in ([], ["--list"]):
        sys.exit(__doc__)
    calls = call_graph(Path(sys.argv[1]))
    found = sorted(cycles(calls))
    too_large = [cycle for cycle in found if len(cycle) > CYCLE_FILES_MAX]
    for cycle in found if sys.argv[2:] else too_large:
        print(f"{len(cycle)} files of src/client form a call cycle; the limit is {CYCLE_FILES_MAX}:")
        for caller in cycle:
            for callee in sorted(calls[caller].keys() & set(cycle)):
                print(f"  {caller} -> {callee}: {' '.join(sorted(calls[caller][callee]))}")
    return 1 if too_large else 0


if __name__ == "__main__":
    sys.exit(main())
