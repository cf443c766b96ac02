"""What Django may expect of the database."""
from __future__ import annotations

from django.db.backends.sqlite3 import features  # type: ignore[import]


class DatabaseFeatures(features.DatabaseFeatures):  # type: ignore[misc]
    """Those of SQLite, for all that connect."""

    test_db_allows_multiple_connections = True
    can_clone_databases = False
    max_query_params = 999  # as before Django 6: keeps a batch within the size of a message
