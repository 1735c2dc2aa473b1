"""report.py -- the pytest plugin that prints the last lines of a run.

They show the time of each group of tests, what was skipped, the failures with the commands that repeat
them, and "N passed, N failed". A program counts with all its checks. An expected failure counts as skipped.
"""

import os
import shlex
import time
from collections import Counter, defaultdict
from collections.abc import Iterator

import pytest

from .running import LOGS, ProgramItem, first_seed

COLUMNS = ("passed", "failed", "skipped", "seconds", "CPU s")
# CI keeps only the end of the output, so the failures share so many lines there.
FAILURE_LINES = 12


def repeat_command(item: pytest.Item) -> str:
    program = item.program if isinstance(item, ProgramItem) else None
    mode = item.config.getoption("build").name
    return (f"make test T={shlex.quote(item.nodeid)}"
            + (f" SEED={first_seed()}" if program and "FIRST_SEED" in program.command else "")
            + (f" MODE={mode}" if mode not in ("release", "bin") else ""))


class Report:
    def __init__(self) -> None:
        self.began = time.monotonic()
        self.cpu_seconds = sum(os.times()[:4])
        self.tests: defaultdict[str, Counter[str]] = defaultdict(Counter)
        self.builds: Counter[str] = Counter()
        self.skips: defaultdict[str, list[str]] = defaultdict(list)
        self.failures: dict[str, tuple[str, list[str]]] = {}

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_makereport(self, item: pytest.Item) -> Iterator[None]:
        """Runs in the worker. A node's CPU time counts when the node ends."""
        report = (yield).get_result()
        before, self.cpu_seconds = self.cpu_seconds, sum(os.times()[:4])
        report.cpu_seconds = self.cpu_seconds - before
        report.is_build = isinstance(item, ProgramItem) and report.when == "setup"
        report.repeat = repeat_command(item) if report.failed else ""

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        figures, found = self.tests[report.nodeid], dict(report.user_properties)
        (self.builds if getattr(report, "is_build", False) else figures).update(
            {"seconds": report.duration, "CPU s": getattr(report, "cpu_seconds", 0)})
        if report.when == "call" and "counts" in found:
            figures.update(dict(zip(COLUMNS, found["counts"])))
            for reason in found["skips"] or ["its log says why"] * bool(figures["skipped"]):
                self.skips[reason].append(report.nodeid)
        elif report.when == "call" or not report.passed:
            figures[report.outcome] += 1
            if report.skipped and not hasattr(report, "wasxfail"):
                self.skips[report.longrepr[2].removeprefix("Skipped: ")].append(report.nodeid)
        if report.failed:
            lines = str(report.longrepr).splitlines()
            self.failures.setdefault(report.nodeid, (getattr(report, "repeat", report.nodeid),
                                                     [line for line in lines if line.startswith("E ")] or lines))

    def _print_table(self) -> None:
        groups: defaultdict[str, Counter[str]] = defaultdict(Counter, {"(builds)": self.builds})
        for name, figures in self.tests.items():
            groups[name.partition("/")[0]].update(figures)

        def table(rows: dict[str, Counter[str]]) -> str:
            return "".join(f"{title:>9}" for title in COLUMNS) + "\n" + "".join(
                "".join(f"{figures[title]:9.0f}" for title in COLUMNS) + f"  {name}\n"
                for name, figures in sorted(rows.items(), key=lambda row: -row[1]["CPU s"]))
        LOGS.mkdir(parents=True, exist_ok=True)
        (LOGS / "times.txt").write_text(table(self.tests))
        print(f"\n{table(groups)}The tests took {time.monotonic() - self.began:.0f} s, and "
              f"{sum(group['CPU s'] for group in groups.values()):.0f} CPU seconds. "
              "build/test-logs/times.txt has each test's share.")

    def print(self, config: pytest.Config, has_failed: bool) -> None:
        if config.getoption("tier") and not config.getoption("only") and self.tests:
            self._print_table()
        for reason, names in self.skips.items():
            print(f"Skipped in {names[0]}" + f" and {len(names) - 1} more" * (len(names) > 1) + f": {reason}")
        for repeat, lines in list(self.failures.values())[:FAILURE_LINES]:
            print(f"Failed: {repeat}", *(line[:200] for line in lines[:FAILURE_LINES // len(self.failures) - 1]),
                  sep="\n    ")
        passed, failed, skipped = (sum(test[title] for test in self.tests.values()) for title in COLUMNS[:3])
        print(f"{passed} passed, {max(failed, has_failed):d} failed" + f", {skipped} skipped" * bool(skipped))

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        self.status = session.exitstatus

    def pytest_unconfigure(self, config: pytest.Config) -> None:
        if hasattr(self, "status") and not (hasattr(config, "workerinput") or config.getoption("collectonly")):
            self.print(config, self.status != 0)


def pytest_configure(config: pytest.Config) -> None:
    config.pluginmanager.register(Report())
