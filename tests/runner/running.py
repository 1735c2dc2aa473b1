"""running.py -- builds what a test needs, and runs a program of programs.py as a pytest item."""

import fcntl
import os
import re
import signal
import subprocess
import zlib
from contextlib import suppress
from functools import cache
from pathlib import Path

import pytest

from .programs import ROOT, Lane, Program, committed_tree, cores

LOGS = ROOT / "build/test-logs"
COUNTS = re.compile(r"^(\d+) passed, (\d+) failed(?:, (\d+) skipped)?$", re.MULTILINE)
SKIPPED = re.compile(r"^\s*(?:skipped:|skip  +\S+:) (.*)", re.MULTILINE)


@cache
def _idle(tier: str) -> list[str]:
    """The kernel interrupts such a process whenever a test with deadlines needs the CPU."""
    if tier == "test":  # 'make test' must also finish on a machine that is never idle.
        return ["nice", "-n2"]
    command = ["chrt", "--idle", "0"]
    return command if subprocess.run([*command, "true"], check=False).returncode == 0 else ["nice", "-n19"]


@cache
def first_seed() -> int:
    return int(os.environ.get("SEED") or zlib.crc32(committed_tree().encode()) % 1_000_000_000 + 1)


def _environment() -> dict[str, str]:
    """Each program names its own shards. The variables of the outer make must not bind an inner one."""
    return {name: value for name, value in os.environ.items()
            if name not in ("SHARDS", "MAKEFLAGS", "MFLAGS", "MAKELEVEL", "T", "PYTEST_CURRENT_TEST")}


@cache
def _make(build: Path, targets: str, tier: str) -> str:
    """Returns the errors. Two makes must not work in one directory."""
    (ROOT / build).mkdir(parents=True, exist_ok=True)
    with open(ROOT / build / "make.lock", "wb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        done = subprocess.run([*_idle(tier), "make", f"-j{cores()}", f"MODE={build.name}", *targets.split()], cwd=ROOT,
                              env=_environment(), stdin=subprocess.DEVNULL, capture_output=True, text=True,
                              check=False)
    return "" if done.returncode == 0 else f"make {targets} failed:\n{done.stderr[-3000:]}"


@cache
def install_ci_packages() -> None:
    """'make test T=name' may select a test of another tier."""
    subprocess.run([ROOT / "deps/install.sh", "ci"], check=True)


def provide(config: pytest.Config, targets: str, mode: str = "") -> Path:
    """Builds the targets, and returns their directory, relative to the root."""
    build = Path("build") / (mode or config.getoption("build").name)
    is_built = not mode and config.getoption("prebuilt") and targets.endswith("-programs")
    targets = targets.replace("$BUILD", str(build))
    if targets and not is_built and (errors := _make(build, targets, config.getoption("tier"))):
        pytest.fail(errors, pytrace=False)
    return build


def _end(process: subprocess.Popen[bytes]) -> None:
    """Ends a program's process group. Scripts get time to remove their containers."""
    with suppress(ProcessLookupError):
        os.killpg(process.pid, signal.SIGTERM)
        with suppress(subprocess.TimeoutExpired):
            process.wait(30)
        os.killpg(process.pid, signal.SIGKILL)


def judge(output: str, status: int) -> tuple[tuple[int, int, int], str]:
    """Returns how many checks passed, failed and were skipped, and why the program fails, or ""."""
    lines = COUNTS.findall(output)
    passed, failed, skipped = (int(count or 0) for count in lines[-1]) if lines else (int(status == 0), 0, 0)
    problem = (f"{failed} of its checks failed" if failed else f"it ended with status {status}" if status
               else "" if passed + skipped else "it checked nothing")
    return (passed, max(failed, bool(problem)), skipped), problem


class ProgramItem(pytest.Item):
    def __init__(self, *, program: Program, **arguments) -> None:
        super().__init__(**arguments)
        self.program = program
        self.log = LOGS / (re.sub(r"[^\w.]+", "-", program.name).strip("-") + ".log")
        self.build = Path()
        self.add_marker(pytest.mark.timeout(60 * program.minutes, func_only=True))

    def setup(self) -> None:
        self.build = provide(self.config, self.program.needs, self.program.mode)

    def runtest(self) -> None:
        LOGS.mkdir(parents=True, exist_ok=True)
        priority = _idle(self.config.getoption("tier")) if self.program.lane is Lane.COMPUTE else []
        variables = {"BUILD": str(self.build), "MODE": self.build.name, "FIRST_SEED": str(first_seed()),
                     # Memory that ASan returns to the system costs page faults when it is used again.
                     "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "allocator_release_to_os_interval_ms=-1")}
        with self.log.open("wb") as log:
            process = subprocess.Popen([*priority, "sh", "-c", self.program.command], cwd=ROOT, process_group=0,
                                       env=_environment() | variables, stdin=subprocess.DEVNULL, stdout=log,
                                       stderr=log)
        try:
            status = self._follow(process) if len(self.session.items) == 1 else process.wait()
        finally:
            _end(process)
        output = self.log.read_text(errors="replace")
        counts, problem = judge(output, status)
        self.user_properties += [("counts", counts), ("skips", SKIPPED.findall(output) if counts[2] else [])]
        if problem:
            pytest.fail(problem)
        if counts[0] == 0:
            pytest.skip()

    def _follow(self, process: subprocess.Popen[bytes]) -> int:
        """Shows the output while the program runs."""
        capture = self.config.pluginmanager.getplugin("capturemanager")
        with self.log.open(errors="replace") as log, capture.global_and_fixture_disabled():
            while True:
                with suppress(subprocess.TimeoutExpired):
                    process.wait(0.1)
                print(log.read(), end="", flush=True)
                if process.returncode is not None:
                    return process.returncode

    def repr_failure(self, excinfo, style=None) -> str:
        if not excinfo.errisinstance(pytest.fail.Exception):
            return str(super().repr_failure(excinfo, style))
        checks = subprocess.run([ROOT / "tests/failures.sh", self.log, "60"], stdout=subprocess.PIPE, text=True,
                                errors="replace", check=False).stdout
        end = "\n".join(self.log.read_text(errors="replace").splitlines()[-30:])
        return f"{checks}-- {excinfo.value}. The end of {self.log.relative_to(ROOT)}:\n{end}"

    def reportinfo(self) -> tuple[Path, int, str]:
        return self.path, 0, self.name
