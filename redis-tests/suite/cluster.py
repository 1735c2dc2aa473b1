#!/usr/bin/python3
"""cluster.py -- units of Redis 7.0's tests/cluster against a sharded Quorum.

    redis-tests/suite/cluster.py BUILD SUITE [UNIT]...      all units, or those that begin so

BUILD is the directory with quorum, SUITE that of fetch.sh. cluster_setup.tcl replaces the set-up.
Every test must pass, except those in cluster_exceptions.txt, which are not run. Lists each test, and
ends in "N passed, N failed, N skipped".
"""
import shutil
import sys
from pathlib import Path

sys.dont_write_bytecode = True
HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parents[1] / "tests"))
from lib.cluster import free_port  # noqa: E402
from suite import Outcome, copy_suite, run_once  # noqa: E402

UNITS = """00-base 02-failover 03-failover-loop 04-resharding 09-pubsub 16-transactions-on-replica
18-info 25-pubsubshard-slot-migration 26-pubsubshard""".split()
PORTS_MAX = 45  # three for each node of five shards

# Each write of this unit waits for an fsync here, so it gets a tenth of the keys and writes.
SMALLER = {"set numkeys 50000": "set numkeys 5000", "set numops 200000": "set numops 20000",
           "($j % 10000) == 0": "($j % 1000) == 0"}


def read_exceptions() -> dict[tuple[str, str], str]:
    lines = (HERE / "cluster_exceptions.txt").read_text().splitlines()
    rows = [line.split(" | ") for line in lines if line and not line.startswith("#")]
    return {(unit, test): reason for unit, test, reason in rows}


def prepare(suite: str) -> Path:
    """A copy of the suite without its set-up; returns its tests/cluster."""
    root = Path(copy_suite(suite, "cluster"))
    (root / "src/redis-cli").symlink_to(HERE / "cluster_reshard.py")
    (root / "tests/cluster/tests/includes/init-tests.tcl").write_text("")
    resharding = root / "tests/cluster/tests/04-resharding.tcl"
    text = resharding.read_text()
    for old, new in SMALLER.items():
        if text.count(old) != 1:
            raise RuntimeError(f"{resharding} is not the one of Redis 7.0")
        text = text.replace(old, new)
    resharding.write_text(text)
    return root / "tests/cluster"


def run_unit(unit: str, quorum: Path, directory: Path, reasons: dict[str, str]) -> list[int]:
    """Prints its tests, and returns how many passed, failed and were skipped."""
    shutil.rmtree(directory / "tmp", ignore_errors=True)
    (directory / "tmp").mkdir()
    text = run_once(["tclsh", str(HERE / "cluster_setup.tcl"), unit, str(quorum),
                     " ".join(str(free_port()) for _ in range(PORTS_MAX)),
                     " ".join(f"{{{test}}}" for test in reasons)], directory)
    outcome = Outcome(text)
    print(unit)
    for test, count in outcome.tests["ok"].items():
        print(f"  ok: {test}" + (f" ({count} times)" if count > 1 else ""))
    for test in outcome.tests["ignore"]:
        print(f"  skipped: {test}: {reasons[test]}")
    problems = list(outcome.tests["err"].elements())
    problems += [f"the exception '{test}' names no test" for test in reasons
                 if test not in outcome.tests["ignore"]]
    problems += [] if "\n[end]\n" in text else ["the unit did not reach its end"]
    for problem in problems:
        print(f"  FAILED: {problem}")
    if problems:
        print(*(line for line in text.splitlines() if line and not line.startswith("[ok]")), sep="\n")
    sys.stdout.flush()
    return [outcome.count("ok"), len(problems), outcome.count("ignore")]


def main() -> int:
    quorum = Path(sys.argv[1]).resolve() / "quorum"
    directory = prepare(str(Path(sys.argv[2]).resolve()))
    exceptions = read_exceptions()
    totals = [0, 0, 0]
    for unit in UNITS:
        if unit.startswith(tuple(sys.argv[3:] or [""])):
            reasons = {test: reason for (of, test), reason in exceptions.items() if of == unit}
            totals = [a + b for a, b in zip(totals, run_unit(unit, quorum, directory, reasons))]
    print("{} passed, {} failed, {} skipped".format(*totals))
    return 1 if totals[1] or not totals[0] else 0


if __name__ == "__main__":
    sys.exit(main())
