"""programs.py -- the tests that are not pytest functions: C programs, scripts and searches.

Each is one shell command, run from the root of the repository. It passes if it exits with 0, unless
a line "N passed, N failed" in its output reports a failure or no check at all. $BUILD is its build
directory. $FIRST_SEED derives from the commit, unless SEED is set.
"""

import os
import re
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from enum import Enum, IntEnum
from functools import cache
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
OLDER_RELEASES = {"0.1.0": "8cfcecd", "0.2.0": "85071259", "0.3.0": "01113e35", "0.4.0": "b946359b"}
# The unit tests of these directories start no thread and wait for no clock.
PURE = ("base", "raft", "kv", "wire", "script", "search", "command", "replica", "client", "archive", "linear")
# CI sanitizes the unit tests of these layers, which parse input and hold the data. The
# simulator and the fuzz corpora sanitize much of the layers above, but no cli and little storage.
SANITIZED = ("base", "raft", "kv", "wire", "script", "search", "command")


class Tier(IntEnum):
    """The tiers of 'make test', 'make test-ci' and 'make test-long'. features.txt moves tests from CI to TEST."""
    TEST = 1
    CI = 2
    LONG = 3


class Lane(Enum):
    PROCESSES = "has deadlines, and mostly waits"
    ALONE = "has deadlines that other tests' nodes would make it miss"
    COMPUTE = "has no deadline, so it gets the CPU time that the others leave"


@dataclass(frozen=True)
class Program:
    name: str
    command: str
    tier: Tier = Tier.CI
    lane: Lane = Lane.PROCESSES
    needs: str = "tested-programs"  # make targets; $BUILD is replaced
    mode: str = ""  # by default, that of make
    minutes: int = 15


def _idle_minutes(tier: Tier) -> int:
    """In the long tier, other tests may leave a program little CPU time for hours."""
    return 360 if tier is Tier.LONG else 60


def _computed(name: str, command: str, tier: Tier = Tier.CI, needs: str = "", mode: str = "") -> Program:
    return Program(name, command, tier, Lane.COMPUTE, needs, mode, _idle_minutes(tier))


def _scripts() -> Iterator[Program]:
    """The slowest come first, so that no worker ends long after the others."""
    [last_release] = re.findall(r"LAST_RELEASE := (\w+)", (ROOT / "tests/tests.mk").read_text())
    for name, command in {
        "compose": "PROGRAMS=$BUILD tests/compose/run.sh",
        "upgrade/0.5.0": f"RELEASES={last_release} tests/upgrade/run.sh $BUILD",
        "metrics": "OLDER_RELEASES=no tests/metrics/run.sh $BUILD build/prometheus",
        "docs/examples": "tests/docs/examples.py $BUILD",
        "redis/1-shard": "COUNT=14000 redis-tests/run.sh $BUILD",
        "redis/3-shards": "COUNT=5000 SEED=5 SHARDS=3 redis-tests/run.sh $BUILD",
        "programs/1-shard": "redis-tests/programs/programs.py $BUILD",
        "programs/3-shards": "redis-tests/programs/programs.py $BUILD --shards any",
        "console/1-shard": "tests/console/console.py $BUILD build/console",
        "console/3-shards": "tests/console/shards.py $BUILD build/console",
        "proxies": "tests/console/proxies.py $BUILD build/nginx",
        "contract": "tests/contract/contract.py check $BUILD",
        # An even seed selects five nodes. The upgrade tests have campaigns with three.
        "chaos/1-shard": "SECONDS=15 SEED=$((FIRST_SEED * 2)) $BUILD/chaos $BUILD/quorum",
        "chaos/3-shards": "SECONDS=12 SEED=$FIRST_SEED $BUILD/chaos $BUILD/quorum --shards",
        "finding": "redis-tests/finding/finding.py $BUILD",
        "finding/python": "KILLS=1 redis-tests/finding/finding.py $BUILD 'sentinel python' 'cluster python'",
        "redis-suite/sample": "redis-tests/suite/quick.sh $BUILD build/redis-suite",
        "cluster-clients": "redis-tests/shards/clients.py $BUILD",
        "export/migration": "tests/export/run.sh $BUILD",
        "docs/info-and-metrics": "tests/docs/reference.py $BUILD",
        "reload": "tests/reload/run.sh $BUILD",
        "tls/clients": "tests/tls/run.sh $BUILD",
        "tls/hardened": "tests/tls/hardened.sh $BUILD",
        "tls/beside-plain": "tests/tls/beside.sh $BUILD",
        "tls/check-config": "tests/tls/check_config.sh $BUILD",
        "tls/links": "OLDER_RELEASES=no tests/tls/links.sh $BUILD",
        "tls/secret": "OLDER_RELEASES=no tests/tls/secret.sh $BUILD",
        "install": "tests/package/install.sh $BUILD",
        "demo": "make --no-print-directory demo",
        "shell-helpers": "tests/tools/test_helpers.sh",
    }.items():
        yield Program(name, command)


def integration_tests() -> list[tuple[str, str]]:
    """The name and the flags of each row in the table of tests/integration/main.c."""
    return re.findall(r'\{"(.+)",\s+test_\w+,\s+\d+,\s+([A-Z |]+)\}',
                      (ROOT / "tests/integration/main.c").read_text())


def _integration() -> Iterator[Program]:
    for name, flags in integration_tests():
        for shards in (1, 3) if "SHARDS" in flags else (1,):
            yield Program(f"integration/{name}" + " [3-shards]" * (shards == 3),
                          f'SHARDS={shards} $BUILD/integration $BUILD/quorum "{name}"',
                          Tier.CI, Lane.ALONE if "ALONE" in flags else Lane.PROCESSES, "integration-programs")


def _unit(name: str, directory: str, selected: str, tier: Tier, mode: str = "") -> Program:
    layer = directory.partition("/")[0]
    return Program(name, f"$BUILD/unit-{layer} {selected}", tier,
                   Lane.COMPUTE if layer in PURE else Lane.PROCESSES, f"$BUILD/unit-{layer}", mode,
                   _idle_minutes(tier))


def _unit_files() -> Iterator[tuple[str, Path]]:
    """Yields each file of unit tests, after its directory below tests/unit."""
    for path in sorted((ROOT / "tests/unit").rglob("test_*.c")):
        yield str(path.parent.relative_to(ROOT / "tests/unit")), path


def unit_test(name: str) -> Program | None:
    """The program that runs only "SUITE" or "SUITE.TEST", if there is such a suite."""
    definition = re.compile(rf"TEST(?:_LARGE)?\(\s*{re.escape(name.partition('.')[0])},")
    return next((_unit(name, directory, name, Tier.TEST) for directory, path in _unit_files()
                 if definition.search(path.read_text())), None)


def _units() -> Iterator[Program]:
    """One program for each directory."""
    for directory in dict(_unit_files()):
        yield _unit(f"unit/{directory}", directory, f"tests/unit/{directory}", Tier.TEST)


def _sanitized_units() -> Iterator[Program]:
    """The two tiers together run each test once. tests/lib/unit_main.c describes the options."""
    with_large = dict(file for file in _unit_files() if "UNIT_TEST_LARGE(" in file[1].read_text())
    for directory in dict(_unit_files()):
        name, path = f"unit-asan/{directory}", f"tests/unit/{directory}"
        if directory.partition("/")[0] not in SANITIZED:
            yield _unit(name, directory, path, Tier.LONG, "asan")
            continue
        yield _unit(name, directory, f"--small {path}", Tier.CI, "asan")
        if directory in with_large:
            yield _unit(f"{name}/large", directory, f"--large {path}", Tier.LONG, "asan")


def _simulation(name: str, seeds: int, tier: Tier, mode: str = "sim", settings: str = "") -> Program:
    """'make test' has fixed seeds. In other tiers, the first seed depends on the commit and the build mode."""
    first = "1" if tier is Tier.TEST else "$FIRST_SEED" if mode == "sim" else "$((FIRST_SEED + 100000))"
    return _computed(f"sim/{name}", f"SEED={first} SEEDS={seeds} JOBS=$(nproc) {settings} $BUILD/simulator",
                     tier, "$BUILD/simulator", mode)


def _searches() -> Iterator[Program]:
    shards = "WITH_SHARDS=1"
    yield _simulation("quick", 300, Tier.TEST)
    yield _simulation("quick-shards", 50, Tier.TEST, settings=shards)
    yield _simulation("quick-cold", 20, Tier.TEST, settings="COLD=1")
    yield _simulation("quick-liveness", 14, Tier.TEST, settings="LIVENESS=1")
    yield _simulation("quick-liveness-shards", 16, Tier.TEST, settings=f"LIVENESS=1 {shards}")
    yield _simulation("1-shard", 1500, Tier.CI)
    yield _simulation("shards", 400, Tier.CI, settings=shards)
    yield _simulation("cold", 150, Tier.CI, settings="COLD=1")
    yield _simulation("cold-shards", 50, Tier.CI, settings=f"COLD=1 {shards}")
    yield _simulation("leases", 100, Tier.CI, settings="CLOCKS=wild")
    yield _simulation("asan", 30, Tier.CI, "asan")
    yield _simulation("asan-shards", 10, Tier.CI, "asan", shards)
    yield _simulation("long", 4000, Tier.LONG)
    yield _simulation("long-shards", 1000, Tier.LONG, settings=shards)
    yield _simulation("long-cold", 5000, Tier.LONG, settings="COLD=1")
    yield _simulation("long-cold-shards", 5000, Tier.LONG, settings=f"COLD=1 {shards}")
    yield _simulation("long-liveness", 1000, Tier.LONG, settings="LIVENESS=1")
    yield _simulation("long-liveness-shards", 1000, Tier.LONG, settings=f"LIVENESS=1 {shards}")
    yield _simulation("long-archives", 500, Tier.LONG, settings="ARCHIVES=20")
    yield _simulation("long-archives-shards", 500, Tier.LONG, settings=f"ARCHIVES=20 {shards}")
    yield _simulation("long-cold-asan", 100, Tier.LONG, "asan", "COLD=1")
    yield _simulation("long-asan", 300, Tier.LONG, "asan")
    settings = {"sim": "", "sim-shards": shards, "sim-leases": "CLOCKS=wild", "sim-cold": "COLD=1",
                "sim-cold-shards": f"COLD=1 {shards}", "sim-liveness": "LIVENESS=1",
                "sim-liveness-shards": f"LIVENESS=1 {shards}", "sim-archives": "ARCHIVES=20",
                "sim-archives-shards": f"ARCHIVES=20 {shards}"}
    regressions = (ROOT / "tests/sim/regressions.txt").read_text()
    for kind, seed in re.findall(r"^(sim(?!-storage)\S*) (\d+)", regressions, re.MULTILINE):
        yield _computed(f"sim/regression/{kind}-{seed}", f"SEED={seed} SEEDS=1 {settings[kind]} $BUILD/simulator",
                        Tier.TEST, "$BUILD/simulator", "sim")
    storage = "$BUILD/sim-storage"
    for seed in re.findall(r"^sim-storage (\d+)", regressions, re.MULTILINE):
        yield Program(f"sim/regression/sim-storage-{seed}", f"{storage} --seed {seed} --seeds 1 --exhaustive 0",
                      Tier.TEST, needs=storage)
    yield Program("sim/storage-quick", f"{storage} --seed 1 --seeds 20 --exhaustive 0", Tier.TEST, needs=storage)
    yield Program("sim/storage", f"{storage} --seed 1 --seeds 250 --exhaustive 71 --floors", Tier.LONG,
                  needs=storage)
    yield _computed("fuzz-corpora", "make --no-print-directory MODE=asan fuzz-replay", needs="fuzz-targets",
                    mode="asan")
    for path in sorted((ROOT / "tests/fuzz").glob("fuzz_*.c")):
        target = path.stem.removeprefix("fuzz_")
        yield _computed(f"fuzz/{target}", f"flock build/fuzz.lock make -j$(nproc) fuzz TARGET={target} SECONDS=10", Tier.LONG)


def _sanitized_programs() -> Iterator[Program]:
    """These tests also run on sanitized builds of quorum and quorumctl."""
    threaded = [features()["cold values"], "archive/test_restore.py::test_an_accident_is_undone[3-shards]"]
    others = ("HTTP API", "scripts", "JSON and sketches", "search", "vectors", "client-side caching", "ACL", "export",
              "import", "sharded backups", "deployments")
    for mode, chosen in {"asan": threaded + [features()[name] for name in others], "tsan": threaded}.items():
        names = "|".join(chosen)
        yield Program(f"sanitized/{mode}", "tests/runner/sanitized.sh pytest-3 tests -q --build=$BUILD --prebuilt "
                      f"--tier=test --only='{names}'", needs="$BUILD/quorum $BUILD/quorumctl", mode=mode)


def _sources() -> Iterator[Program]:
    yield _computed("tidy/rules", "tests/tidy/tidy.sh $BUILD", needs="$BUILD/simulator", mode="sim")
    yield _computed("tidy/clang", "make --no-print-directory CC=clang BUILD=build/syntax syntax")
    yield _computed("tidy/subdirectories", "tests/tidy/subdirectories.py")
    yield _computed("tidy/format", "tests/tidy/format.sh")
    yield _computed("lint/recent", "tests/tidy/lint.py --recent")
    yield _computed("docs/links", "tests/docs/links.py")
    yield _computed("docs/commands-and-options", "tests/docs/stale.sh $BUILD/reference/*.md", Tier.TEST,
                    "reference-pages")
    yield _computed("mutants/apply", "tests/mutants/run.py --check")


def _long() -> Iterator[Program]:
    make = "make --no-print-directory"
    for name, command in {
        "redis-suite/1-shard": f"{make} test-redis-suite",
        "redis-suite/3-shards": f"{make} test-redis-suite SHARDS=3",
        # A snapshot after each write would take hours on a disk.
        "redis-suite/cold": f"TMPDIR=/dev/shm {make} test-redis-suite COLD=1 TARGETS=one",
        "redis-suite/cold-3-shards": f"TMPDIR=/dev/shm {make} test-redis-suite COLD=1 SHARDS=3",
        "redis/cold": f"TMPDIR=/dev/shm {make} side-by-side COLD=1",
        "redis/cold-3-shards": f"TMPDIR=/dev/shm {make} side-by-side COLD=1 SHARDS=3",
        "redis-suite/cluster": f"{make} test-redis-cluster",
        **{f"upgrade/{version}": f"RELEASES={commit} tests/upgrade/run.sh $BUILD"
           for version, commit in OLDER_RELEASES.items()},
        "upgrade/0.2.0-to-shards": "tests/shards/upgrade.py $BUILD",
        "upgrade/0.3.0-of-shards": "tests/shards/upgrade_sharded.py $BUILD",
        "upgrade/metrics": "tests/metrics/run.sh $BUILD build/prometheus",
        "upgrade/tls-links": "tests/tls/links.sh $BUILD",
        "upgrade/tls-secret": "tests/tls/secret.sh $BUILD",
        "containers/dockerfile": "tests/compose/run.sh",
        "containers/compose-shards": "PROGRAMS=$BUILD tests/compose/shards.sh $BUILD",
        "containers/kubernetes": "PROGRAMS=$BUILD tests/kubernetes/run.sh $BUILD",
        "containers/helm": "PROGRAMS=$BUILD tests/kubernetes/helm.sh $BUILD",
        "containers/cgroup": f"PROGRAMS=$BUILD {make} test-cgroup",
        **{f"portable/{setup.replace(' ', '-')}": f"tests/portable/run.sh {setup}" for setup in
           ("bookworm gcc archive", "bookworm clang clone", "trixie gcc clone", "trixie clang archive")},
        "package": "tests/package/run.sh",
        "version": "tests/version/run.sh",
        "arm64": f"{make} test-arm64",
        "libraries/go-redis": f"{make} test-go-redis",
        "libraries/go-redis-shards": f"{make} test-go-redis SHARDS=3",
        "libraries/gocraft": f"{make} test-backlog",
        "libraries/queues-shards": "redis-tests/programs/programs.py $BUILD --shards",
        "libraries/cluster-clients": "redis-tests/shards/clients.py $BUILD --long",
    }.items():
        yield Program(name, command, Tier.LONG, minutes=90)
    yield _computed("lint/all", "tests/tidy/lint.py", Tier.LONG)
    # A mutant counts as noticed if it makes a test much slower, so these need a steady machine.
    for name, command in {"known": "run.py", "sample": "sample.py --seed $FIRST_SEED"}.items():
        yield Program(f"mutants/{name}", f"tests/mutants/{command}", Tier.LONG, Lane.ALONE, "", minutes=360)


@cache
def programs() -> dict[str, Program]:
    """Within a lane, the programs begin in this order. The last ones are short, or use all cores."""
    found = [*_scripts(), *_long(), *_sanitized_programs(), *_integration(), *_sanitized_units(), *_sources(),
             *_searches(), *_units(),
             Program("unit-tsan", "tests/runner/sanitized.sh tests/threaded.py $BUILD", Tier.LONG,
                     needs="threaded-units", mode="tsan", minutes=60)]
    return {program.name: program for program in found}


@cache
def features() -> dict[str, str]:
    """Maps each feature to the beginning of its tests' names."""
    return dict(re.findall(r"^(\w.*?)  +(.+)", Path(__file__).with_name("features.txt").read_text(), re.MULTILINE))


def is_among_first(name: str) -> bool:
    """Whether a program is slow enough to begin before the pytest functions."""
    return any(program.name == name for program in (*_scripts(), *_long()))


def committed_tree() -> str:
    """Names the committed files, so a rebase that changes no file keeps the seeds."""
    return subprocess.run("git rev-parse 'HEAD^{tree}' 2>/dev/null || src/base/version.sh", shell=True,
                          cwd=ROOT, stdout=subprocess.PIPE, text=True, check=True).stdout.strip()


def cores() -> int:
    return min(len(os.sched_getaffinity(0)), 8)
