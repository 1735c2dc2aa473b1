"""conftest.py -- runs each pytest test on one shard and on three.

    pytest-3 --build=build/release tests/clients [-k NAME]

A test takes 'cluster', which its module shares, or 'new_cluster' if it needs one of its own.
A module sets the arguments of its clusters as in CLUSTER = {"nodes": 3, "options": [...]}.
pytest.ini lists the markers. runner/ adds the tests that are programs.
"""

from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest

from lib.cluster import Cluster, release_ports

pytest_plugins = ["runner.selection", "runner.schedule", "runner.report", "runner.resume"]


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--build", default=Path(__file__).parents[1] / "bin", type=Path,
                     help="the directory with quorum and quorumctl (default: bin)")


@pytest.fixture(scope="session")
def build(pytestconfig: pytest.Config) -> Path:
    return pytestconfig.getoption("build").resolve()


@pytest.fixture(scope="module", autouse=True)
def ports() -> Iterator[None]:
    yield
    release_ports()


@pytest.fixture(scope="module", params=[1, 3], ids=["1-shard", "3-shards"])
def shards(request: pytest.FixtureRequest) -> int:
    return request.param


@pytest.fixture(scope="module")
def cluster(request: pytest.FixtureRequest, build: Path, shards: int) -> Iterator[Cluster]:
    """A test leaves its nodes running. Keys and settings remain for the module's next test."""
    with Cluster(build, shards, **getattr(request.module, "CLUSTER", {})) as shared:
        yield shared


@pytest.fixture
def new_cluster(build: Path, shards: int) -> Iterator[Callable[..., Cluster]]:
    """Starts a cluster for this test alone. It takes the arguments of Cluster after 'shards'."""
    with ExitStack() as stack:
        def start(*arguments: Any, **named: Any) -> Cluster:
            started = stack.enter_context(Cluster(build, shards, *arguments, **named))
            stack.callback(lambda: print(started.last_log_lines()))  # shown after a failure
            return started
        yield start


def topology(shards: int, reason: str) -> int:
    """Checks the arguments of the marker one_topology."""
    if not reason:
        raise pytest.UsageError("one_topology needs a reason")
    return shards


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(items: list[pytest.Function]) -> None:
    kept = []
    for item in items:
        shards = item.callspec.params.get("shards") if hasattr(item, "callspec") else None
        only = item.get_closest_marker("one_topology")
        if only is None and shards is None and "build" in getattr(item, "fixturenames", ()):
            raise pytest.UsageError(f"{item.nodeid} must use 'shards' or be marked one_topology")
        if (known := item.get_closest_marker("fails_on_shards")) and shards != 1:
            item.add_marker(pytest.mark.xfail(reason=known.args[0], strict=True))
        if only is None or shards in (topology(*only.args, **only.kwargs), None):
            kept.append(item)
    items[:] = kept


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item: pytest.Function) -> Iterator[None]:
    report = (yield).get_result()
    if report.failed and isinstance(cluster := getattr(item, "funcargs", {}).get("cluster"), Cluster):
        report.sections.append(("The nodes' logs", cluster.last_log_lines()))
