"""checks.py -- counts the checks of a test program, and prints the last line that the runner reads."""

import sys
import unittest


class Checks:
    """A failed check does not end the program."""

    def __init__(self) -> None:
        self.passed = self.failed = self.skipped = 0

    def count(self, is_good: object, failure: str, success: str = "") -> None:
        """Counts one check, and prints the text that applies, if there is one."""
        if is_good:
            self.passed += 1
        else:
            self.failed += 1
        if success or not is_good:
            print(f"  ok: {success}" if is_good else f"  FAILED: {failure}", flush=True)

    def end(self) -> int:
        """Prints the counts, and returns the exit status. A program that checks nothing fails."""
        print(f"{self.passed} passed, {self.failed} failed" + f", {self.skipped} skipped" * bool(self.skipped))
        return int(self.failed > 0 or self.passed == 0)


def run_unittests() -> int:
    """Runs each test case of the main module as one check, and returns the exit status."""
    result, checks = unittest.main(argv=sys.argv[:1], exit=False, verbosity=0).result, Checks()
    checks.failed = len(result.failures) + len(result.errors)
    checks.passed = result.testsRun - checks.failed
    return checks.end()
