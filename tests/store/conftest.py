"""conftest.py -- the fixtures that the tests of the store share."""

import itertools
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest

from lib.s3 import BUCKET, S3
from store_driver import Opener, Store, noise

_numbers = itertools.count()


@pytest.fixture(scope="session")
def server(build: Path) -> Iterator[S3]:
    with S3(build) as started:
        yield started


@pytest.fixture
def s3(server: S3) -> S3:
    server.forget()
    return server


@pytest.fixture
def prefix() -> str:
    return f"test-{next(_numbers)}/"


@pytest.fixture
def open_store(build: Path, s3: S3, prefix: str, tmp_path: Path) -> Iterator[Opener]:
    """Opens the test's prefix in the bucket, or another location. Keywords set variables."""
    with ExitStack() as stack:
        def start(location: Any = f"s3://{BUCKET}/{prefix}", key: Any = None, wrapper: Any = (),
                  **variables: Any) -> Store:
            merged = {**s3.variables, "HOME": tmp_path, **variables}
            assert merged["AWS_ENDPOINT_URL"].strip(), "the store would contact Amazon"
            command = [*wrapper, build / "store-driver", location, *([key] if key else [])]
            store = Store(command, {name: str(value) for name, value in merged.items()}, tmp_path)
            stack.callback(store.close)
            return store
        yield start


@pytest.fixture
def key(tmp_path: Path) -> Path:
    path = tmp_path / "key"
    path.write_text(noise(32).hex() + "\n")
    return path
