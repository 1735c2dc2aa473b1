"""runner.py -- runs the test functions that the command line names, and counts them."""

import sys
import traceback
from collections.abc import Callable
from pathlib import Path
from typing import Any


def run_with_build(test: Callable[[Path], None]) -> None:
    test(Path(sys.argv[1]).resolve())


def run_tests(tests: list[Any], run: Callable[[Any], None] = run_with_build) -> int:
    """Takes "BUILD [TEST]..." from the command line, and returns the exit status.

    run calls one test. By default a test gets the directory of the build.
    """
    chosen = [test for test in tests if test.__name__ in sys.argv[2:] or len(sys.argv) == 2]
    failed = 0
    for test in chosen:
        try:
            run(test)
            print(f"  ok: {test.__name__}", flush=True)
        except Exception:
            failed += 1
            print(f"  FAILED: {test.__name__}\n{traceback.format_exc()}", flush=True)
    print(f"{len(chosen) - failed} passed, {failed} failed")
    return 1 if failed > 0 or not chosen else 0
