"""What Django does with values and statements."""
from __future__ import annotations

import sqlite3
from contextlib import closing
from typing import Any, Sequence, Tuple

from django.db.backends.sqlite3 import operations  # type: ignore[import]

from .zones import table_of


class DatabaseOperations(operations.DatabaseOperations):  # type: ignore[misc]
    """Those of SQLite."""

    def _convert_tznames_to_sql(self, tzname: Any) -> Tuple[Any, ...]:
        """Tables of zones in the place of their names. Older Django wants them in quotes."""
        return tuple(f"'{table_of(name[1:-1])}'" if str(name).startswith("'") else
                     name if name in (None, "NULL") else table_of(name)
                     for name in super()._convert_tznames_to_sql(tzname))

    def _quote_params_for_last_executed_query(self, params: Sequence[Any]) -> Any:
        """For the log of statements: asked here, as the service need not know."""
        with closing(sqlite3.connect(":memory:")) as database:
            return tuple(database.execute("SELECT QUOTE(?)", [value]).fetchone()[0]
                         for value in params)
