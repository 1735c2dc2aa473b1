#!/usr/bin/env python3
"""run.py -- users and permissions on real nodes.

    tests/users/run.py BUILD [TEST]...        BUILD: the directory with quorum and quorumctl
"""

import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "contract"))
import operation  # noqa: E402
import permissions  # noqa: E402
from runner import run_tests  # noqa: E402

if __name__ == "__main__":
    sys.exit(run_tests(permissions.TESTS + operation.TESTS))
