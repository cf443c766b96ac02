"""Runs CPython's test_sqlite3: on raftcs if RAFTCS_ENDPOINTS is set, else on SQLite.

The tests import raftcs.sql under the name sqlite3. The only adaptation is that a file name, or
":memory:", stands for a service.
"""
import itertools
import os
import pkgutil
import sqlite3
import sys
import types
import unittest
from test import test_sqlite3
from typing import Any, Dict, Optional

from outcomes import Result

import raftcs
from raftcs import sql

# The parameters of sqlite3.connect after the file name.
POSITIONAL = ("timeout", "detect_types", "isolation_level", "check_same_thread", "factory",
              "cached_statements", "uri")


class Services:
    """Those of the current test, by file name."""

    def __init__(self) -> None:
        self.client: Optional[raftcs.Client] = None
        self._numbers = itertools.count()
        self._names: Dict[object, str] = {}

    def name_of(self, database: Any) -> str:
        assert self.client is not None
        key = object() if database == ":memory:" else os.fsdecode(database)
        if key not in self._names:
            self._names[key] = f"db{next(self._numbers)}"
            self.client.admin("service_create",
                              {"name": self._names[key], "type": "org.raftcs.sql"})
        return self._names[key]

    def drop(self) -> None:
        while self.client is not None and self._names:
            self.client.admin("service_drop", {"name": self._names.popitem()[1]})


services = Services()


class Connection(sql.Connection):
    def __init__(self, database: Any, *arguments: Any, **options: Any) -> None:
        options.update(zip(POSITIONAL, arguments))
        options.pop("factory", None)
        super().__init__(services.client, services.name_of(database), **options)


def connect(database: Any, *arguments: Any, **options: Any) -> Any:
    factory = dict(zip(POSITIONAL, arguments), **options).get("factory", Connection)
    return factory(database, *arguments, **options)


class DroppingResult(Result):
    def stopTest(self, test: Any) -> None:
        super().stopTest(test)
        services.drop()


def main() -> None:
    if "RAFTCS_ENDPOINTS" in os.environ:
        services.client = raftcs.Client().wait_connected()
        driver = sys.modules["sqlite3"] = types.ModuleType("sqlite3")
        vars(driver).update(vars(sql), __name__="sqlite3",
                            connect=connect, Connection=Connection)
    names = sys.argv[1:] or [module.name for module in pkgutil.iter_modules(test_sqlite3.__path__)
                             if module.name.startswith("test_")]
    suite = unittest.defaultTestLoader.loadTestsFromNames(
        [f"test.test_sqlite3.{name}" for name in names])
    sys.modules["sqlite3"] = sqlite3
    unittest.TextTestRunner(resultclass=DroppingResult).run(suite)


if __name__ == "__main__":
    main()
