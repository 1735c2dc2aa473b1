#!/usr/bin/env python3
"""sample.py -- measures how many small mechanical changes of new code the tests notice.

    tests/mutants/sample.py --seed N [--count N]      a random sample of the mutants of mechanical.py
    tests/mutants/sample.py --folders FOLDER...       draws only from these folders of src, as cli/store
    tests/mutants/sample.py --only PATTERN...         those whose names match, as src/kv/keyspace/dict.c:12:*
    tests/mutants/sample.py --survey [--only ...]     which mutants no test can notice

All mutants are compiled into one copy of the tree (probed.py). Each test (areas.py) first runs once
without a mutant. That shows that it passes, how long it takes, and which mutants would change one
of its decisions; build/mutants.reach keeps this until src or the test changes. Each mutant is then
switched on for those tests only, the cheapest first.

A mutant is noticed when a test fails with it, passes without it, and fails with it again. A timeout
counts only if the run without the mutant was several times faster than the limit.

Prints a row for each mutant and then the rate. Exits with 1 if a sample's rate is below --percent.

The rate is a lower bound: some mutants change no behaviour, and process tests run only for their
areas. A first run of 60 mutants takes about 50 CPU minutes. MUTANTS_MAKE="make CC='ccache gcc'"
builds with another make command.
"""

import argparse
import collections
import fnmatch
import json
import os
import random
import signal
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

sys.dont_write_bytecode = True  # before the next five: the sources stay as they are

import areas
import killers
import mechanical
import probed
import run

FIRST_RELEASE = "8cfcecd"
REACH_FILE = os.path.join(run.ROOT, "build", "mutants.reach")


class Bench:
    """The tests, and what each did without a mutant."""

    def __init__(self, population):
        self.tree = probed.ProbedTree(population)
        self.units = list(areas.unit_checks(self.tree.directory))
        self.others = list(areas.area_checks(self.tree.directory))
        self.tree.build({target for check in self.units + self.others for target in check.targets})
        self.tree.build_s3_server(areas.BUILD)
        self.locks = {check.name: threading.Lock() for check in self.units + self.others}
        self.saving = threading.Lock()
        self.reaches = {}
        self.rows = {}
        if os.path.exists(REACH_FILE):
            with open(REACH_FILE, encoding="utf-8") as file:
                self.rows = json.load(file)

    def _version(self, check):
        return self.tree.version + probed.digest(check.sources)

    def is_measured(self, check):
        return self.rows.get(check.name, {}).get("version") == self._version(check)

    def _measure(self, check):
        outcome = self.tree.run(check.stage)
        row = {"version": self._version(check), "seconds": outcome.seconds, "reach": outcome.reach}
        if outcome.finding is not None:
            print(f"{check.name} is left out: without any mutant, {outcome.finding.name} fails",
                  flush=True)
            row.update(version=None, reach=[])
        with self.saving:
            self.rows[check.name] = row
            with open(f"{REACH_FILE}.{os.getpid()}", "w", encoding="utf-8") as file:
                file.write(json.dumps(self.rows))
            os.replace(file.name, REACH_FILE)

    def reach(self, check):
        """The numbers of the mutants that would change a decision in this test."""
        with self.locks[check.name]:
            if check.name not in self.reaches:
                if not self.is_measured(check):
                    self._measure(check)
                self.reaches[check.name] = set(self.rows[check.name]["reach"])
                check.stage.took(self.rows[check.name]["seconds"])
            return self.reaches[check.name]

    def checks_for(self, mutant):
        """The tests that can notice a mutant. Those of an area are measured only when needed."""
        stem = os.path.basename(mutant.file)[:-len(".c")]
        units = [check for check in self.units if mutant.number in self.reach(check)]
        yield from sorted(units, key=lambda check: (stem not in check.name,
                                                    self.rows[check.name]["seconds"]))
        for check in self.others:
            if check.covers(mutant.file) and mutant.number in self.reach(check):
                yield check

    def _is_confirmed(self, mutant, stage, finding):
        """Whether the mutant caused a failure, and not the machine's load or an unsteady test."""
        hint = None if finding.hint == "." else finding.hint
        without = self.tree.run(stage, hint=hint)
        if without.finding is not None:
            return False
        stage.seconds_max = max(stage.seconds_max, killers.SLOWER * without.seconds)
        return self.tree.run(stage, mutant, hint).finding is not None

    def judge(self, mutant):
        tried = 0
        for check in self.checks_for(mutant):
            finding = self.tree.run(check.stage, mutant).finding
            if finding is not None and self._is_confirmed(mutant, check.stage, finding):
                return run.Verdict(mutant, "noticed by " + finding.name, is_killed=True)
            tried += 1
        return run.Verdict(mutant, f"SURVIVED {tried} tests in which it changes a decision")


def measure(bench, chosen, workers):
    """Tries each mutant, and returns the percentage that was noticed."""
    noticed = 0
    for verdict in workers.map(bench.judge, chosen):
        noticed += verdict.is_killed
        print(f"{verdict.mutant.name}  {verdict.by}\n    {verdict.mutant.says()}", flush=True)
    percent = 100 * noticed / len(chosen)
    print(f"{noticed} of {len(chosen)} mutants noticed: {percent:.0f} %")
    return percent


def survey(bench, chosen):
    """Lists the mutants that change no decision in a unit test, or in another test that an earlier
    run has measured."""
    measured = bench.units + [check for check in bench.others if bench.is_measured(check)]
    reached = set().union(*(bench.reach(check) for check in measured))
    missed = [mutant for mutant in chosen if mutant.number not in reached]
    for mutant in missed:
        print(f"{mutant.name}  {mutant.says()}")
    totals = collections.Counter(mutant.file for mutant in chosen)
    for file, count in reversed(collections.Counter(each.file for each in missed).most_common()):
        print(f"{count:5} of {totals[file]:4}  {file}")
    print(f"{len(missed)} of {len(chosen)} mutants change no decision in {len(measured)} tests")


def within(population, folders):
    """The mutants of these folders of src. Only they get probes, which shortens the build."""
    prefixes = tuple(f"src/{folder.removeprefix('src/').strip('/')}/" for folder in folders)
    for prefix in prefixes:
        if not any(mutant.file.startswith(prefix) for mutant in population):
            sys.exit(f"{prefix} has no mutants; name folders of src, such as cli/store")
    return [mutant for mutant in population if mutant.file.startswith(prefixes)]


def choose(population, options):
    if options.only:
        return [mutant for mutant in population
                if any(fnmatch.fnmatch(mutant.name, pattern) for pattern in options.only)]
    if options.survey:
        return population
    seed = run.committed_tree() if options.seed is None else options.seed
    count = min(options.count, len(population))
    print(f"{count} of {len(population)} mutants, by seed '{seed}'", flush=True)
    return random.Random(seed).sample(population, count)


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--seed", help="of the sample; by default the newest commit")
    parser.add_argument("--count", type=int, default=30, help="size of the sample")
    parser.add_argument("--percent", type=int, default=85, help="of mutants that must be noticed")
    parser.add_argument("--only", nargs="+", metavar="PATTERN", help="names of mutants")
    parser.add_argument("--folders", nargs="+", metavar="FOLDER", help="of src; by default all")
    parser.add_argument("--survey", action="store_true", help="list mutants that no test reaches")
    parser.add_argument("--since", default=FIRST_RELEASE, help="only lines newer than this commit")
    options = parser.parse_args()
    population = mechanical.find(run.ROOT, options.since)
    if options.folders:
        population = within(population, options.folders)
    chosen = choose(population, options)
    if not chosen or population[-1].number >= probed.PROBES_MAX:
        sys.exit(f"{len(chosen)} of {len(population)} mutants: nothing to try, or too many to probe")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # waits for the tests that are running
    bench = Bench(population)
    with ThreadPoolExecutor(run.WORKERS_MAX) as workers:
        list(workers.map(bench.reach, bench.units))
        if options.survey:
            survey(bench, chosen)
            return 0
        return 0 if measure(bench, chosen, workers) >= options.percent else 1


if __name__ == "__main__":
    sys.exit(main())
