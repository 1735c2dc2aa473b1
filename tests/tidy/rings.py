#!/usr/bin/env python3
"""rings.py -- limits the include cycles among the modules of each layer. tidy.sh runs it from the root.

A module is NAME.h with NAME.c. Where there is a NAME_internal.h, all NAME_* share it and are one
module. Prints each cycle that is larger than its layer's limit.
"""

import re
from collections.abc import Iterator
from pathlib import Path

# The most modules in one cycle. Other layers have no cycles. Lower these limits; never raise them.
CYCLE_MODULES_MAX = {"base": 7, "cli": 3, "client": 20, "command": 2, "net": 3, "replica": 20, "storage": 7,
                     "wire": 2}

INCLUDE = re.compile(r'^#include "(\w+)/(?:\w+/)*(\w+)\.h"', re.MULTILINE)


def prefixes(name: str) -> Iterator[str]:
    """a_b_c, a_b, a."""
    words = name.split("_")
    for count in range(len(words), 0, -1):
        yield "_".join(words[:count])


def module_of(name: str, headers: set[str]) -> str:
    """The module of a file, by its name without .c or .h."""
    for prefix in reversed(list(prefixes(name))):
        if f"{prefix}_internal" in headers:
            return prefix
    return name


def included_by_module(room: Path) -> dict[str, set[str]]:
    """The other modules of the room that each module includes."""
    headers = {path.stem for path in room.rglob("*.h")}
    included: dict[str, set[str]] = {}
    for path in sorted(room.rglob("*.[ch]")):
        module = module_of(path.stem, headers)
        names = [name for where, name in INCLUDE.findall(path.read_text(encoding="utf-8")) if where == room.name]
        included.setdefault(module, set()).update(module_of(name, headers) for name in names)
    return {module: others - {module} for module, others in included.items()}


def reachable(start: str, included: dict[str, set[str]]) -> set[str]:
    """What a module includes, directly or by way of others."""
    found: set[str] = set()
    waiting = [start]
    while waiting:
        new = included.get(waiting.pop(), set()) - found
        found |= new
        waiting += new
    return found


def rings(room: Path) -> set[tuple[str, ...]]:
    """Each ring as the modules in it."""
    included = included_by_module(room)
    reached = {module: reachable(module, included) for module in included}
    return {
        tuple(sorted(other for other in reached[module] if module in reached.get(other, set())))
        for module in included
        if module in reached[module]
    }


def main() -> None:
    for room in sorted(path for path in Path("src").iterdir() if path.is_dir()):
        limit = CYCLE_MODULES_MAX.get(room.name, 1)
        for ring in sorted(ring for ring in rings(room) if len(ring) > limit):
            print(f"{room}: {len(ring)} modules include each other, and the limit is {limit}: {', '.join(ring)}")


if __name__ == "__main__":
    main()
