"""test_daily.py -- runs daily.py. It is a program, because the browser needs a network namespace of its own."""

import subprocess
from pathlib import Path

import pytest

HERE = Path(__file__).parent


def run(build: Path, shards: int, part: str) -> None:
    subprocess.run([HERE / "daily.py", build, HERE.parents[1] / "build/console", str(shards), part], check=True)


@pytest.mark.one_topology(3, "CI has time for one run, and the long tier has the other")
def test_each_function(build, shards):
    run(build, shards, "quick")


@pytest.mark.long
@pytest.mark.one_topology(1, "test_each_function has three shards")
def test_each_function_without_shards(build, shards):
    run(build, shards, "quick")


@pytest.mark.long
def test_large_data_and_faults(build, shards):
    run(build, shards, "long")
