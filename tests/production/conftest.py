"""conftest.py -- the Debian package for the machines. PACKAGE=FILE takes that one instead of building one."""

import os
import shutil
import subprocess
from pathlib import Path

import pytest

from machines import ROOT


@pytest.fixture(scope="session")
def package() -> Path:
    if shutil.which("docker") is None or subprocess.run(["docker", "info"], capture_output=True, check=False).returncode != 0:
        pytest.skip("no Docker engine runs here; deps/install.sh tool installs one")
    if "PACKAGE" in os.environ:
        return Path(os.environ["PACKAGE"])
    place = ROOT / f"build/deb-production-{os.environ.get('PYTEST_XDIST_WORKER', 'main')}"
    subprocess.run([ROOT / "deps/install.sh", "build", "package"], check=True)
    subprocess.run([ROOT / "conf/debian/build.sh", place], check=True)
    return next(place.glob("quorum-server_*.deb"))
