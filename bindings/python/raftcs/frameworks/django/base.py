"""The connection to the database, in the place where Django looks for it."""
from __future__ import annotations

import traceback
from typing import Any, Dict, Iterable, Optional

from django.core.exceptions import ImproperlyConfigured  # type: ignore[import]
from django.db.backends.sqlite3 import base  # type: ignore[import]

from ... import sql
from .client import DatabaseClient
from .creation import DatabaseCreation
from .features import DatabaseFeatures
from .operations import DatabaseOperations
from .schema import DatabaseSchemaEditor

# These begin transactions of their own, for calls such as delete() and update_or_create().
ORM_MODULES = ("django.db.models.", "django.contrib.contenttypes.fields",
               "django.contrib.sessions.backends.", "django.core.cache.backends.")


class DatabaseWrapper(base.DatabaseWrapper):  # type: ignore[misc]
    """A database of Django, which is a service."""

    display_name = "raftcs"
    Database = sql
    SchemaEditorClass = DatabaseSchemaEditor
    client_class = DatabaseClient
    creation_class = DatabaseCreation
    features_class = DatabaseFeatures
    ops_class = DatabaseOperations
    transaction_mode: Optional[str] = None

    def get_connection_params(self) -> Dict[str, Any]:
        """Those of raftcs.sql.connect()."""
        settings = self.settings_dict
        if not settings["NAME"]:
            raise ImproperlyConfigured("settings.DATABASES needs the NAME of a service.")
        options = dict(settings["OPTIONS"])
        options.pop("init_command", None)
        self.transaction_mode = (options.pop("transaction_mode", None) or "").upper() or None
        if self.transaction_mode not in (None, "DEFERRED", "IMMEDIATE", "EXCLUSIVE"):
            raise ImproperlyConfigured(f"Unknown transaction_mode {self.transaction_mode!r}: use "
                                       "DEFERRED, IMMEDIATE, EXCLUSIVE or None.")
        return {"config": settings["HOST"] or None, "service": str(settings["NAME"]),
                "detect_types": sql.PARSE_DECLTYPES | sql.PARSE_COLNAMES,
                "check_same_thread": False, **options}

    def get_new_connection(self, conn_params: Dict[str, Any]) -> sql.Connection:
        """Functions are the service's own."""
        connection = sql.connect(**conn_params)
        # Django expects transactions to ignore this PRAGMA. They do once it has been set.
        connection.execute("PRAGMA foreign_keys = ON")
        connection.executescript(self.settings_dict["OPTIONS"].get("init_command", ""))
        return connection

    def _start_transaction_under_autocommit(self) -> None:
        """Nothing would retry an ORM call after a conflict, so it takes the write lock."""
        mode = self.transaction_mode or ("IMMEDIATE" if _is_in_orm_call() else "")
        self.cursor().execute(f"BEGIN {mode}".rstrip())

    def create_cursor(self, name: Optional[str] = None) -> "Cursor":
        """Takes Django's placeholders."""
        return self.connection.cursor(factory=Cursor)  # type: ignore[no-any-return]

    def is_usable(self) -> bool:
        """Not in a forked process, which then makes one of its own."""
        try:
            self.connection.execute("SELECT 1")
        except sql.Error:
            return False
        return True

    def is_in_memory_db(self) -> bool:
        """Never."""
        return False


class Cursor(sql.Cursor):
    """Django writes %s where SQLite has ?."""

    def execute(self, sql: str, parameters: Any = None, *,
                name: Optional[str] = None) -> sql.Cursor:
        """Runs one statement."""
        if parameters is None:
            return super().execute(sql, name=name)
        return super().execute(_with_marks(sql, parameters), parameters, name=name)

    def executemany(self, sql: str, parameters: Iterable[Any], *,
                    name: Optional[str] = None) -> sql.Cursor:
        """Runs one statement with each of the parameters."""
        many = list(parameters)
        return super().executemany(_with_marks(sql, many[0] if many else ()), many, name=name)


def _is_in_orm_call() -> bool:
    """Django does not tell a backend whether an atomic block is its own or the program's."""
    return any(frame.f_globals.get("__name__", "").startswith(ORM_MODULES)
               for frame, _ in traceback.walk_stack(None))


def _with_marks(statement: str, parameters: Any) -> str:
    if isinstance(parameters, dict):
        return statement % {name: f":{name}" for name in parameters}
    return base.FORMAT_QMARK_REGEX.sub("?", statement).replace("%%", "%")  # type: ignore
