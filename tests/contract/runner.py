"""runner.py -- runs test functions that take the directory of a build, and counts them."""

import sys
import traceback
from collections.abc import Callable
from pathlib import Path


def run_tests(tests: list[Callable[[Path], None]]) -> int:
    """Takes "BUILD [TEST]..." from the command line, and returns the exit status."""
    chosen = [test for test in tests if test.__name__ in sys.argv[2:] or len(sys.argv) == 2]
    failed = 0
    for test in chosen:
        try:
            test(Path(sys.argv[1]).resolve())
            print(f"  ok: {test.__name__}", flush=True)
        except Exception:
            failed += 1
            print(f"  FAILED: {test.__name__}\n{traceback.format_exc()}", flush=True)
    print(f"{len(chosen) - failed} passed, {failed} failed")
    return 1 if failed > 0 or not chosen else 0
