"""Records how each test of a suite ends, as JSON in the file that SUITE_OUTCOMES names."""
import json
import os
import pathlib
import re
import unittest
from typing import Any, Dict

PASSED, FAILED, SKIPPED = "passed", "failed", "skipped"


def name_of(test: Any) -> str:
    """A subtest counts as its test, and a failed setUpClass as its class."""
    name = getattr(test, "test_case", test).id()
    return re.sub(r"^\w+ \((.*)\)$", r"\1", name).removeprefix("test.test_sqlite3.")


class Result(unittest.TextTestResult):
    """Writes the file when the run ends."""

    def __init__(self, *arguments: Any, **options: Any) -> None:
        super().__init__(*arguments, **options)
        self.outcomes: Dict[str, str] = {}

    def startTest(self, test: Any) -> None:
        super().startTest(test)
        self.outcomes[name_of(test)] = PASSED

    def stopTestRun(self) -> None:
        super().stopTestRun()
        self.outcomes.update((name_of(test), SKIPPED) for test, _ in self.skipped)
        self.outcomes.update((name_of(test), FAILED) for test, _ in self.errors + self.failures)
        self.outcomes.update((name_of(test), FAILED) for test in self.unexpectedSuccesses)
        pathlib.Path(os.environ["SUITE_OUTCOMES"]).write_text(json.dumps(self.outcomes, indent=0))
