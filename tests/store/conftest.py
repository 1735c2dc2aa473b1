"""conftest.py -- the fixtures that the tests of the store share."""

import itertools
import os
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest

from lib.s3 import BUCKET, S3
from store_driver import Opener, Store, noise

METADATA = "AWS_EC2_METADATA_SERVICE_ENDPOINT"
_numbers = itertools.count()


@pytest.fixture(scope="session")
def server(build: Path) -> Iterator[S3]:
    with S3(build) as started:
        yield started


@pytest.fixture(autouse=True)
def no_foreign_settings(monkeypatch: pytest.MonkeyPatch) -> None:
    """The variables of a machine with a role would lead the store to that machine's services."""
    for name in list(os.environ):
        if name.startswith("AWS_") or name.lower().endswith("_proxy"):
            monkeypatch.delenv(name)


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
            merged = {**s3.variables, "HOME": tmp_path, METADATA: s3.variables["AWS_ENDPOINT_URL"], **variables}
            assert merged["AWS_ENDPOINT_URL"].strip() and merged[METADATA], "the store would contact Amazon"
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
