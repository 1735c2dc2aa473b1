"""killers.py -- the tests that can notice a mutant: unit tests, simulators and pytest functions.

A stage is one program run in one way. The unit tests of a directory are run in one go, without
their simulations; a simulation is run seed by seed, so that the first seed that fails is the number
of seeds that a mutant needs. To add a simulator, add a row to stages().

A killer is a name in stages(), or a path that selects fewer tests:

    tests/unit/command/json                          the unit tests of a directory, not of those below
    tests/unit/command/test_plays.c                  the unit suites of a file
    tests/store/test_s3.py                           a pytest file
    tests/store/test_s3.py::test_conditional_puts    a pytest function, with all its parameters
"""

import collections
import glob
import os
import re
import select
import signal
import subprocess
import time

# make exports these for mutants-sample, but tests give them another meaning.
OWN_SETTINGS = ("SEED", "COUNT")
SLOWER = 6  # a mutant may take this many times as long as the code before it counts as endless
SECONDS_MIN = 20
SECONDS_MAX = 600.0  # as long as nobody has measured it
SLOW_SUITES = ["replica_give_up"]  # with values of hundreds of megabytes: asked last
PYTEST = "pytest-3 -x -q -rf"
# The programs that the pytest files of a directory start.
PYTEST_PROGRAMS = {"store": ["store-driver"]}
NODE_PROGRAMS = ["quorum", "quorumctl", "wall_clock_preload.so"]

TEST_DEFINITION = re.compile(r"^([A-Z]+_TEST\w*)\(\s*(?:\d+,\s*)?(\w+),\s*(\w+)(.*?)^}", re.MULTILINE | re.DOTALL)


class Finding:
    """What failed: a test, or a simulation at its how-many-th seed; hint runs that alone again."""

    def __init__(self, name, hint, seeds=None):
        self.name = name
        self.hint = hint
        self.seeds = seeds


def _lines_of(process, deadline, silence_max=float("inf")):
    """The lines of a program's output until it ends; None as the last if the deadline passed, or
    nothing came for so many seconds."""
    pending = b""
    descriptor = process.stdout.fileno()
    while True:
        left = min(deadline - time.monotonic(), silence_max)
        if left <= 0 or not select.select([descriptor], [], [], min(left, SECONDS_MAX))[0]:
            if pending:  # the name of a unit test that does not end
                yield pending.decode("utf-8", "replace")
            yield None
            return
        piece = os.read(descriptor, 65536)
        if not piece:
            if pending:
                yield pending.decode("utf-8", "replace")
            return
        *lines, pending = (pending + piece).split(b"\n")
        for line in lines:
            yield line.decode("utf-8", "replace")


def _end(process):
    """Ends a program and what it started, all in one group, and returns its status."""
    try:
        os.killpg(process.pid, signal.SIGKILL)
    except ProcessLookupError:
        pass
    return process.wait()


def _await(process):
    """Waits for a program that has closed its output, and returns its status."""
    os.waitid(os.P_PID, process.pid, os.WEXITED | os.WNOWAIT)  # its number stays its own
    return _end(process)


class Stage:
    """One way to run one program. run() takes the hint of an earlier finding, or runs everything."""

    def __init__(self, killer, kind, program):
        self.killer = killer
        self.kind = kind
        self.name = f"{killer}-{kind}"
        self.program = program
        self.targets = [program]  # for make
        self.seconds_max = SECONDS_MAX
        self.silence_max = float("inf")  # of one unit test
        self.wrapper = []  # a command that runs the program

    def guesses(self, mutant):
        """Hints that will probably notice the mutant much sooner than a whole run."""
        return []

    def took(self, seconds):
        self.seconds_max = max(SECONDS_MIN, SLOWER * seconds)

    def start(self, directory, command, environment):
        # stdbuf loads a library in front of the sanitizer's, which would end the program at once.
        inherited = {name: value for name, value in os.environ.items() if name not in OWN_SETTINGS}
        environment = {**inherited, "ASAN_OPTIONS": "verify_asan_link_order=0", **environment}
        return subprocess.Popen(self.wrapper + ["stdbuf", "-o0"] + command, cwd=directory,
                                env=environment, stdin=subprocess.DEVNULL,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                start_new_session=True)


def _tests_of(root, directory):
    """Yields the file, the suite, the name and the text of each unit test in a directory."""
    for path in sorted(glob.glob(os.path.join(root, "tests", "unit", directory, "**", "*.c"),
                                 recursive=True)):
        with open(path, encoding="utf-8") as file:
            for macro, suite, *rest in TEST_DEFINITION.findall(file.read()):
                yield path, suite, *rest
                if macro == "BLOCKED_TEST":
                    yield path, suite + "_shards", *rest


def suites_of(root, directory):
    """The suites of a directory of unit tests, each with the files that define it."""
    suites = {}
    for path, suite in dict.fromkeys(test[:2] for test in _tests_of(root, directory)):
        suites.setdefault(suite, []).append(path)
    return suites


def _stems(text):
    return {word[:5] for word in re.findall(r"[a-z]{3,}", text.lower())}


class UnitTests(Stage):
    """The unit tests of a directory, but for some suites or only these, up to the first that
    fails."""

    def __init__(self, killer, program, root, without, only=()):
        super().__init__(killer, "tests", program)
        self.suites = sorted(only or set(suites_of(root, killer)) - set(without))
        self.root = root

    def guesses(self, mutant):
        """The tests that share the rarest words with the mutant. Words in names count most."""
        directory = self.program.rpartition("unit-")[2]
        tests = {f"{suite}.{name}": (_stems(f"{os.path.basename(path)} {suite} {name}"), _stems(text))
                 for path, suite, name, text in _tests_of(self.root, directory) if suite in self.suites}
        counts = collections.Counter(stem for named, used in tests.values() for stem in named | used)
        wanted = _stems(" ".join([mutant.name, mutant.says, *mutant.files()]))
        ranked = sorted(tests, key=lambda test: -sum(
            weight / counts[stem] ** 0.5 for weight, stems in zip((3, 1), tests[test]) for stem in stems & wanted))
        return [" ".join(ranked[first:end]) for first, end in ((0, 10), (10, 40), (40, 160)) if len(ranked) > end]

    def run(self, directory, hint=None):
        chosen = hint.split() if hint else self.suites
        process = self.start(directory, [self.program] + chosen, {"UNIT_VERBOSE": "1"})
        suite = test = ""
        is_open = False  # a test has begun and not ended
        try:
            for line in _lines_of(process, time.monotonic() + self.seconds_max, self.silence_max):
                if line is None:
                    return Finding(f"{suite}.{test} (endless)", f"{suite}.{test}")
                if line.startswith("Suite: "):
                    suite = line[len("Suite: "):].strip()
                elif line.startswith("  Test: "):
                    test = line[len("  Test: "):].split(" ")[0]
                    is_open = True
                if is_open and line.endswith("FAILED"):
                    return Finding(f"{suite}.{test}", f"{suite}.{test}")
                if line.endswith("passed"):
                    is_open = False
            status = _await(process)
        finally:
            if process.returncode is None:
                _end(process)
        if status == 0 or (hint and not test):  # a test of that name is no more
            return None
        return Finding(f"{suite}.{test} (crash)", f"{suite}.{test}")


class Seeds(Stage):
    """A simulation in a unit test, seed by seed. A line that matches says that a seed failed."""

    def __init__(self, killer, program, *, suite, variable, failure, count):
        super().__init__(killer, "seeds", program)
        self.suite = suite
        self.variable = variable
        self.failure = re.compile(failure)
        self.count = count

    def run(self, directory, hint=None):
        begin = time.monotonic()
        for seed in [int(hint)] if hint else range(1, self.count + 1):
            if self._fails(directory, seed) or time.monotonic() - begin > self.seconds_max:
                return Finding(f"{self.killer} simulation", str(seed), seed)
        return None

    def _fails(self, directory, seed):
        process = self.start(directory, [self.program, self.suite], {self.variable: str(seed)})
        try:
            for line in _lines_of(process, time.monotonic() + SECONDS_MIN):
                if line is None or self.failure.search(line):
                    return True
            return _await(process) < 0
        finally:
            if process.returncode is None:
                _end(process)


class Simulator(Stage):
    """The simulator, whose seeds follow each other in one run that ends at the first that fails."""

    def __init__(self, killer, program, *, count, has_shards=False):
        super().__init__(killer, "seeds", program)
        self.count = count
        self.has_shards = has_shards

    def run(self, directory, hint=None):
        environment = {"SEED": hint or "1", "SEEDS": "1" if hint else str(self.count),
                       "WITH_SHARDS": str(int(self.has_shards))}
        process = self.start(directory, [self.program], environment)
        seed = int(hint) if hint else self.count
        try:
            for line in _lines_of(process, time.monotonic() + self.seconds_max):
                if line is None:
                    return Finding("simulator (endless)", str(seed), seed)
                named = re.search(r"replay: make sim(?:-shards)? SEED=(\d+)", line)
                seed = int(named.group(1)) if named else seed
            return Finding("simulator", str(seed), seed) if _await(process) != 0 else None
        finally:
            if process.returncode is None:
                _end(process)


class Program(Stage):
    """A test program or script that reports through its exit status."""

    def __init__(self, killer, command, targets=()):
        super().__init__(killer, "tests", command[0])
        self.command = command
        self.targets = list(targets)

    def run(self, directory, hint=None):
        process = self.start(directory, self.command, {"COLUMNS": "240"})  # of pytest's summary
        try:
            for line in _lines_of(process, time.monotonic() + self.seconds_max):
                if line is None:
                    return Finding(f"{self.killer} (endless)", ".")
                if line.lstrip().startswith("FAILED"):
                    return Finding(line.strip() if self.killer in line
                                   else f"{self.killer}: {line.strip()}", ".")
            return Finding(self.killer, ".") if _await(process) != 0 else None
        finally:
            if process.returncode is None:
                _end(process)


def _stage_of_path(root, mode, killer):
    """The stage of a killer that is a path, or None if the path selects no test."""
    if unit := re.fullmatch(r"tests/unit/(\w+)(/.*)?", killer):
        path = os.path.join(root, killer)
        suites = [suite for suite, files in suites_of(root, unit[1]).items()
                  if any(path in (file, os.path.dirname(file)) for file in files)]
        program = f"build/{mode}/unit-{unit[1]}"
        return UnitTests(killer, program, root, [], suites) if suites else None
    named = re.fullmatch(r"(tests/(\w+)/test_\w+\.py)(?:::(test_\w+))?", killer)
    if not named or not os.path.isfile(os.path.join(root, named[1])):
        return None
    with open(os.path.join(root, named[1]), encoding="utf-8") as file:
        if named[3] and f"\ndef {named[3]}(" not in file.read():
            return None
    return Program(killer, [*PYTEST.split(), f"--build=build/{mode}", killer],
                   [f"build/{mode}/{name}" for name in PYTEST_PROGRAMS.get(named[2], NODE_PROGRAMS)])


def stages(root, mode, needed):
    """The stages of those killers that exist, the cheap ones first."""

    def unit(name):
        return f"build/{mode}/unit-{name}"

    paths = sorted(needed, key=lambda killer: (".py" in killer, killer))
    found = [
        *(_stage_of_path(root, mode, killer) for killer in paths),
        UnitTests("base", unit("base"), root, []),
        UnitTests("wire", unit("wire"), root, []),
        UnitTests("raft", unit("raft"), root, ["raft_simulation"]),
        Seeds("raft", unit("raft"), suite="raft_simulation", variable="RAFT_SEED",
              failure=r"RAFT_SEED=\d+: ", count=400),
        UnitTests("kv", unit("kv"), root, []),
        UnitTests("script", unit("script"), root, []),
        UnitTests("command", unit("command"), root, []),
        UnitTests("storage", unit("storage"), root, []),
        UnitTests("tls", unit("tls"), root, []),
        UnitTests("cli", unit("cli"), root, []),
        UnitTests("net", unit("net"), root, []),
        UnitTests("client", unit("client"), root, []),
        UnitTests("server", unit("server"), root, []),
        Simulator("sim", f"build/{mode}/simulator", count=400),  # below 500 it asks for no floors
        Simulator("shards", f"build/{mode}/simulator", count=149, has_shards=True),  # no floors
        UnitTests("replica", unit("replica"), root, SLOW_SUITES),
        UnitTests("replica", unit("replica"), root, [], SLOW_SUITES),
    ]
    return [stage for stage in found if stage is not None and stage.killer in needed]
