"""selection.py -- the pytest plugin behind 'make test', 'make test-ci' and 'make test-long'.

With --tier, pytest also collects programs.py, and builds what each test needs. --only selects tests
as T= does: by their whole name, or else by a part of it. Only 'make test-long' prefers long tests.
"""

from collections.abc import Iterator
from pathlib import Path

import pytest

from . import programs
from .programs import Tier
from .running import ProgramItem, install_ci_packages, provide


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--tier", choices=[tier.name.lower() for tier in Tier], help="also run programs.py")
    parser.addoption("--only", default="", help="names of tests, or parts of them, separated by |")
    parser.addoption("--prebuilt", action="store_true", help="'make tested-programs' has run")


def _names(config: pytest.Config) -> list[str]:
    return [name.strip().removeprefix("tests/") for name in config.getoption("only").split("|") if name.strip()]


class ProgramList(pytest.File):
    def collect(self) -> Iterator[ProgramItem]:
        listed = programs.programs()
        single = [programs.unit_test(name) for name in _names(self.config) if name not in listed]
        for program in (*listed.values(), *filter(None, single)):
            yield ProgramItem.from_parent(self, name=program.name, nodeid=program.name, program=program)


def pytest_collect_file(file_path: Path, parent: pytest.Collector) -> ProgramList | None:
    is_wanted = parent.config.getoption("tier") and file_path.samefile(programs.__file__)
    return ProgramList.from_parent(parent, path=file_path) if is_wanted else None


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """'make test' starts sooner without the files of other tiers."""
    if config.getoption("tier") != "test" or _names(config) or not collection_path.match("test_*.py"):
        return None
    file = f"{collection_path.relative_to(config.rootpath)}::"
    return not any(name.startswith(file) for name in programs.features().values()) or None


def _is_in(item: pytest.Item, tier: Tier) -> bool:
    own = (item.program.tier if isinstance(item, ProgramItem)
           else Tier.LONG if item.get_closest_marker("long") else Tier.CI)
    is_feature = own is Tier.CI and item.nodeid.startswith(tuple(programs.features().values()))
    return tier is (Tier.TEST if is_feature else own)


def _find(items: list[pytest.Item], name: str, tier: Tier) -> list[pytest.Item]:
    partly = [item for item in items if name in item.nodeid]
    found = [item for item in partly if item.nodeid == name] or [
        item for item in partly if _is_in(item, Tier.LONG) == (tier is Tier.LONG)]
    if not (found or partly):
        raise pytest.UsageError(f"no test has '{name}' in its name; 'make test-list' prints all names")
    return found or partly


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    if not config.getoption("tier"):
        return
    tier = Tier[config.getoption("tier").upper()]
    chosen = {item for name in _names(config) for item in _find(items, name, tier)}
    items[:] = [item for item in items if (item in chosen if chosen else _is_in(item, tier))]
    # The sort is stable: slow programs, then the pytest functions, then the short programs.
    items.sort(key=lambda item: 1 if not isinstance(item, ProgramItem)
               else 0 if programs.is_among_first(item.name) else 2)


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    if item.config.getoption("tier") == "test" and not _is_in(item, Tier.TEST):
        install_ci_packages()
    if item.config.getoption("tier") and "build" in getattr(item, "fixturenames", ()):
        provide(item.config, "tested-programs")
