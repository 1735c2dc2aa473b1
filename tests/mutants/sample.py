#!/usr/bin/env python3
"""sample.py -- measures how many small mechanical changes of new code the tests notice.

    tests/mutants/sample.py --seed N [--count N]      a random sample of the mutants of mechanical.py
    tests/mutants/sample.py --only PATTERN...         those whose names match, as src/kv/dict.c:12:*
    tests/mutants/sample.py --survey [--only ...]     which mutants no test can notice; builds none

Each test (areas.py) first runs once on a copy of the tree with probes (probe.h). That shows that it
passes, how long it takes, and which mutants would change one of its decisions; build/mutants.reach
keeps this until src or the test changes. Each mutant is then built in a second copy and shown to
those tests only, the cheapest first.

A mutant is noticed when a test fails with it, passes without it, and fails with it again. A timeout
counts only if the run without the mutant was several times faster than the limit. A mutant that does
not build is not noticed. Mutants can send signals and open connections by mistake, so tests run in
namespaces with their own processes, network, /tmp and /dev/shm (unshare and ip must work).

Prints a row for each mutant and then the rate. Exits with 1 if a sample's rate is below --percent.
"""

import argparse
import collections
import fnmatch
import glob
import hashlib
import json
import os
import random
import signal
import sys
import tempfile
import time

sys.dont_write_bytecode = True  # before the next four: the sources stay as they are

import areas
import killers
import mechanical
import run

FIRST_RELEASE = "8cfcecd"
PROBES_MAX = 1 << 17  # as in probe.h
DATA_BYTES_MAX = 6 << 30  # a mutant that allocates in an endless loop must not exhaust the machine
FILE_BYTES_MAX = 8 << 30
# Runs a command in the copy of the tree that is the current directory; its parent becomes /tmp.
ISOLATED = ('tree=${PWD##*/} && ip link set lo up && mount --bind .. /tmp && cd "/tmp/$tree" && '
            'mount -t tmpfs tmpfs /dev/shm && MUTANT_PROBES=/tmp/probes TMPDIR=/tmp "$@"; exit')


def isolation(stage):
    """The command that runs a stage. Real nodes get no memory limit, because they would adapt their
    own limits to it."""
    data = [] if isinstance(stage, killers.Program) else [f"--data={DATA_BYTES_MAX}:"]
    user = [] if os.geteuid() == 0 else ["--map-root-user"]
    return ["prlimit", *data, f"--fsize={FILE_BYTES_MAX}:", "--core=0:",
            "unshare", *user, "--net", "--pid", "--fork", "--kill-child", "--mount-proc",
            "sh", "-c", ISOLATED, "sh"]


def digest(paths):
    summed = hashlib.sha256()
    for path in paths:
        with open(path, "rb") as file:
            summed.update(file.read())
    return summed.hexdigest()


class Original:
    """The copy of the tree with probes, and what each test did in it."""

    def __init__(self, tree, population):
        self.tree = tree
        self.probes = os.path.join(os.path.dirname(tree.directory), "probes")
        self.path = os.path.join(run.ROOT, "build", "mutants.reach")
        sources = sorted(glob.glob(tree.path("src/*/*.[ch]")))
        names = "".join(mutant.name for mutant in population).encode()
        self.version = tree.mode + digest(sources) + hashlib.sha256(names).hexdigest()
        self.rows = {}
        self.reaches = {}
        if os.path.exists(self.path):
            with open(self.path, encoding="utf-8") as file:
                self.rows = json.load(file)
        by_file = collections.defaultdict(list)
        for mutant in population:
            by_file[mutant.file].append(mutant)
        for name, mutants in by_file.items():
            with open(tree.path(name), "r+", encoding="utf-8") as file:
                text = mechanical.with_probes(file.read(), mutants)
                file.seek(0)
                file.write(text)

    def try_out(self, check, hint=None):
        """Runs a test without a mutant; returns its finding and the seconds that it took."""
        output = run.build(self.tree.directory, self.tree.mode, check.targets, quiet_warnings=True)
        if output is not None:
            sys.exit(output + "without any mutant, the tests do not build")
        with open(self.probes, "wb") as file:
            file.truncate(PROBES_MAX)
        os.chmod(self.probes, 0o666)  # some tests start nodes as another user
        begin = time.monotonic()
        return check.stage.run(self.tree.directory, hint), time.monotonic() - begin

    def _measure(self, check):
        finding, seconds = self.try_out(check)
        if finding is not None:
            print(f"{check.name} is left out: without any mutant, {finding.name} fails", flush=True)
            return {"version": None, "seconds": seconds, "reach": []}
        with open(self.probes, "rb") as file:
            reach = [number for number, is_set in enumerate(file.read()) if is_set]
        return {"version": self.version + digest(check.sources), "seconds": seconds, "reach": reach}

    def is_measured(self, check):
        return self.rows.get(check.name, {}).get("version") == self.version + digest(check.sources)

    def reach(self, check):
        """The numbers of the mutants that would change a decision in this test."""
        if check.name not in self.reaches:
            if not self.is_measured(check):
                self.rows[check.name] = self._measure(check)
                with open(f"{self.path}.{os.getpid()}", "w", encoding="utf-8") as file:
                    file.write(json.dumps(self.rows))
                os.replace(file.name, self.path)
            self.reaches[check.name] = set(self.rows[check.name]["reach"])
            check.stage.took(self.seconds(check))
        return self.reaches[check.name]

    def seconds(self, check):
        return self.rows[check.name]["seconds"]


class Bench:
    """Two copies of the tree, and the tests."""

    def __init__(self, scratch, mode, population):
        build = f"build/{mode}"
        self.tree = run.Tree(os.path.join(scratch, "mutated"), mode, [])
        self.original = Original(run.Tree(os.path.join(scratch, "probed"), mode, []), population)
        self.units = list(areas.unit_checks(self.tree.directory, build))
        self.others = list(areas.area_checks(self.tree.directory, build))
        for check in self.units + self.others:
            check.stage.wrapper = isolation(check.stage)

    def checks_for(self, mutant):
        """The tests that can notice a mutant. Those of an area are measured only when needed."""
        stem = os.path.basename(mutant.file)[:-len(".c")]
        units = [check for check in self.units if mutant.number in self.original.reach(check)]
        yield from sorted(units, key=lambda check: (stem not in check.name,
                                                    self.original.seconds(check)))
        for check in self.others:
            if check.covers(mutant.file) and mutant.number in self.original.reach(check):
                yield check

    def _is_confirmed(self, check, finding):
        """Whether the mutant caused a failure, and not the machine's load or an unsteady test."""
        hint = None if finding.hint == "." else finding.hint
        without, seconds = self.original.try_out(check, hint)
        if without is not None:
            return False
        check.stage.seconds_max = max(check.stage.seconds_max, killers.SLOWER * seconds)
        return check.stage.run(self.tree.directory, hint) is not None

    def _judge(self, mutant):
        tried = 0
        built = []
        for check in self.checks_for(mutant):
            if check.targets not in built:
                output = run.build(self.tree.directory, self.tree.mode, check.targets,
                                   quiet_warnings=True)
                if output is not None:
                    return run.Verdict(mutant, "DOES NOT BUILD", details=output)
                built.append(check.targets)
            finding = check.stage.run(self.tree.directory)
            if finding is not None and self._is_confirmed(check, finding):
                return run.Verdict(mutant, "noticed by " + finding.name, is_killed=True)
            tried += 1
        return run.Verdict(mutant, f"SURVIVED {tried} tests in which it changes a decision")

    def judge(self, mutant):
        kept = self.tree.apply(mutant)
        try:
            return self._judge(mutant)
        finally:
            self.tree.undo(kept)


def measure(bench, chosen):
    """Tries each mutant, and returns the percentage that was noticed."""
    noticed = 0
    for mutant in chosen:
        verdict = bench.judge(mutant)
        noticed += verdict.is_killed
        print(f"{mutant.name}  {verdict.by}\n    {mutant.says()}", flush=True)
        if verdict.details:
            print(verdict.details, flush=True)
    percent = 100 * noticed / len(chosen)
    print(f"{noticed} of {len(chosen)} mutants noticed: {percent:.0f} %")
    return percent


def survey(bench, chosen):
    """Lists the mutants that change no decision in a unit test, or in another test that an earlier
    run has measured."""
    measured = bench.units + [check for check in bench.others if bench.original.is_measured(check)]
    reached = set().union(*(bench.original.reach(check) for check in measured))
    missed = [mutant for mutant in chosen if mutant.number not in reached]
    for mutant in missed:
        print(f"{mutant.name}  {mutant.says()}")
    totals = collections.Counter(mutant.file for mutant in chosen)
    for file, count in reversed(collections.Counter(each.file for each in missed).most_common()):
        print(f"{count:5} of {totals[file]:4}  {file}")
    print(f"{len(missed)} of {len(chosen)} mutants change no decision in {len(measured)} tests")


def choose(population, options):
    if options.only:
        return [mutant for mutant in population
                if any(fnmatch.fnmatch(mutant.name, pattern) for pattern in options.only)]
    if options.survey:
        return population
    seed = run.newest_commit() if options.seed is None else options.seed
    count = min(options.count, len(population))
    print(f"{count} of {len(population)} mutants, by seed '{seed}'", flush=True)
    return random.Random(seed).sample(population, count)


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--seed", help="of the sample; by default the newest commit")
    parser.add_argument("--count", type=int, default=30, help="size of the sample")
    parser.add_argument("--percent", type=int, default=85, help="of mutants that must be noticed")
    parser.add_argument("--only", nargs="+", metavar="PATTERN", help="names of mutants")
    parser.add_argument("--survey", action="store_true", help="list mutants that no test reaches")
    parser.add_argument("--since", default=FIRST_RELEASE, help="only lines newer than this commit")
    parser.add_argument("--mode", default="release", help="of the build, as in the Makefile")
    options = parser.parse_args()
    population = mechanical.find(run.ROOT, options.since)
    chosen = choose(population, options)
    if not chosen or len(population) > PROBES_MAX:
        sys.exit(f"{len(chosen)} of {len(population)} mutants: nothing to try, or too many to probe")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # removes the copies
    build = f"build/{options.mode}"
    checks = [*areas.unit_checks(run.ROOT, build), *areas.area_checks(run.ROOT, build)]
    targets = {target for check in checks for target in check.targets}
    output = run.build(run.ROOT, options.mode, sorted(targets), quiet_warnings=False)
    if output is not None:
        sys.exit(output + "without any mutant, the tests do not build")
    with tempfile.TemporaryDirectory(prefix="quorum-mutants-") as scratch:
        os.chmod(scratch, 0o1777)  # it becomes the tests' /tmp
        bench = Bench(scratch, options.mode, population)
        if options.survey:
            survey(bench, chosen)
            return 0
        return 0 if measure(bench, chosen) >= options.percent else 1


if __name__ == "__main__":
    sys.exit(main())
