"""resume.py -- the pytest plugin that lets 'make test-long' continue where it stopped.

Each test that passes is recorded under a hash of the sources, the mode and the seed. A run without T=
skips the recorded tests. T=name always runs its tests, and records them too.
"""

import hashlib
import signal
import threading

import pytest

from .programs import ROOT
from .running import first_seed

SOURCES = ("Makefile", "README.md", "docker-compose.yml", "conf", "deps", "docs", "redis-tests", "src", "tests")


def _hash_sources() -> str:
    digest = hashlib.sha256()
    for top in SOURCES:
        for path in sorted([ROOT / top, *(ROOT / top).rglob("*")]):
            if path.is_file() and "__pycache__" not in path.parts:
                digest.update(f"\0{path.relative_to(ROOT)}\0".encode() + path.read_bytes())
    return digest.hexdigest()[:12]


class Resume:
    def __init__(self, config: pytest.Config) -> None:
        self.path = ROOT / f"build/test-long/{_hash_sources()}-{config.getoption('build').name}-{first_seed()}"
        self.path.parent.mkdir(parents=True, exist_ok=True)
        self.path.touch()
        self.earlier = set() if config.getoption("only") else set(self.path.read_text().splitlines())
        self.is_worker = hasattr(config, "workerinput")
        self.incomplete: set[str] = set()

    def pytest_collection_modifyitems(self, items: list[pytest.Item]) -> None:
        items[:] = [item for item in items if item.nodeid not in self.earlier]

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if not report.passed:
            self.incomplete.add(report.nodeid)
        if report.when == "teardown" and report.nodeid not in self.incomplete and not self.is_worker:
            with self.path.open("a") as record:
                print(report.nodeid, file=record)

    @pytest.hookimpl(tryfirst=True)
    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        if self.earlier and not self.is_worker:
            print(f"\nEarlier runs have passed {len(self.earlier)} more tests. "
                  f"To repeat them, delete {self.path.relative_to(ROOT)}.")
            if session.exitstatus == pytest.ExitCode.NO_TESTS_COLLECTED:
                session.exitstatus = pytest.ExitCode.OK


def pytest_configure(config: pytest.Config) -> None:
    # A closed terminal ends the programs as Ctrl-C does. On a busy machine, xdist may start a worker in
    # another thread, where Python allows no signal handler.
    if signal.getsignal(signal.SIGHUP) == signal.SIG_DFL and threading.current_thread() is threading.main_thread():
        signal.signal(signal.SIGHUP, signal.default_int_handler)
    if config.getoption("tier") == "long" and not config.getoption("collectonly"):
        config.pluginmanager.register(Resume(config))
