"""exceptions.py -- reads exceptions.txt, and says what is wrong with it."""
import collections
import os
import re

HERE = os.path.dirname(os.path.abspath(__file__))

# mode: "" for every run, else "debug", "own" or "shards": the test belongs to that one. command: the
# node needs it for the test to be begun; "": it is run.
TestException = collections.namedtuple("TestException", "mode command reason")

NEEDS = re.compile(r"-|(debug|own|shards)|(?:(debug|own|shards):)?([a-z]+)")

TEST = re.compile(r'^\s*test\s+(?:\{(.*?)\}|"(.*?)")\s', re.MULTILINE)
VARIABLE = re.compile(r"\\\$(?:\w|\\\{|\\\}|\\\(|\\\))+")


def rows():
    """The rows of the file, each a list of its columns, which bars separate."""
    with open(f"{HERE}/exceptions.txt", encoding="utf-8") as lines:
        return [[word.strip() for word in line.split("|", 3)]
                for line in lines if line.strip() and not line.startswith("#")]


def read_exceptions(*modes):
    """{(unit, test): TestException} of every run and of these modes. The test "*": all of the unit."""
    found = {}
    for unit, test, needs, reason in rows():
        only, mode, command = NEEDS.fullmatch(needs).groups()
        if (only or mode or "") in ("", *modes):
            found[unit, test] = TestException(only or mode or "", command or "", reason)
    return found


def names_of(tests, unit):
    """Patterns of the names of a unit's tests: a variable in one may be anything."""
    with open(f"{tests}/{unit}.tcl", encoding="utf-8", errors="replace") as file:
        found = [braced or quoted for braced, quoted in TEST.findall(file.read())]
    return [re.compile(VARIABLE.sub(".*", re.escape(name))) for name in found]


def complaints(units, tests):
    """What is wrong with the file. tests: where the suite has its tests; None: it is not at hand."""
    seen = set()
    for row in rows():
        if len(row) != 4 or not all(row):
            yield "unit | test | needs | reason is what a row has, not: " + " | ".join(row)
            continue
        unit, test, needs, reason = row
        if unit not in units:
            yield f"{unit}: no unit that is run"
        elif tests and test != "*" and not any(name.fullmatch(test) for name in names_of(tests, unit)):
            yield f"{unit}: has no test '{test}'"
        # A row for shards replaces an earlier one for all targets.
        if (unit, test, needs.startswith("shards")) in seen:
            yield f"{unit}: {test}: is there twice"
        if not NEEDS.fullmatch(needs) or not re.fullmatch(r"\S+ .*\.", reason):
            yield f"{unit}: {test}: needs a command, a mode or -, and a reason that is a sentence"
        seen.add((unit, test, needs.startswith("shards")))
