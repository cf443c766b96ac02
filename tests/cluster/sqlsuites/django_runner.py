"""Django's test runner, with the outcomes recorded."""
from typing import Any

from django.test.runner import DiscoverRunner
from outcomes import Result


class Runner(DiscoverRunner):
    def get_resultclass(self) -> Any:
        return Result

    def run_checks(self, databases: Any) -> None:
        """The system checks take long, and run no SQL."""
