"""conftest.py -- the fixtures of the archive's tests."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from archives import Archive
from lib.s3 import S3


@pytest.fixture
def in_directory(build: Path, tmp_path: Path) -> Iterator[Archive]:
    (tmp_path / "a place").mkdir()
    with Archive(build, tmp_path / "a place") as made:
        yield made


@pytest.fixture
def in_s3(build: Path, tmp_path: Path) -> Iterator[Archive]:
    """Each test has its own server, because every listing walks through all objects."""
    with S3(build) as server, Archive(build, tmp_path, server) as made:
        yield made


@pytest.fixture
def archive(request: pytest.FixtureRequest, shards: int) -> Archive:
    """One shard is archived to S3, and three to a directory."""
    return request.getfixturevalue("in_s3" if shards == 1 else "in_directory")
