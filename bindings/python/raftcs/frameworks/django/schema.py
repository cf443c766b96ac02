"""Migrations, which may rewrite tables of gigabytes."""
from __future__ import annotations

from typing import Any

from django.db.backends.sqlite3 import schema  # type: ignore[import]

MIGRATION_TIMEOUT_S = 600.0


class DatabaseSchemaEditor(schema.DatabaseSchemaEditor):  # type: ignore[misc]
    """Waits longer for each statement and for COMMIT than an ordinary request may."""

    def __enter__(self) -> Any:
        editor = super().__enter__()
        self._db = self.connection.connection
        self._timeout = self._db.timeout
        if self._timeout is None or 0 < self._timeout < MIGRATION_TIMEOUT_S:
            self._db.timeout = MIGRATION_TIMEOUT_S
        return editor

    def __exit__(self, *exception: Any) -> None:
        try:
            super().__exit__(*exception)
        finally:
            self._db.timeout = self._timeout
