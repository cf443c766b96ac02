"""The pytest setup for SQLAlchemy's dialect test suite; see test_sql_sqlalchemy.py."""
import sqlite3

import pytest

pytest.register_assert_rewrite("sqlalchemy.testing.assertions")

from sqlalchemy import engine, event  # noqa: E402
from sqlalchemy.dialects import registry  # noqa: E402
from sqlalchemy.testing.plugin.pytestplugin import *  # noqa: E402,F401,F403

import raftcs.frameworks.sqlalchemy  # noqa: E402,F401

registry.register("raftcs.raftcs", "raftcs.frameworks.sqlalchemy", "Dialect")


@event.listens_for(engine.Engine, "connect")
def as_sqlite_has_it(connection, _):
    """Turns foreign keys off, because some of the suite's tables have mismatched references."""
    connection.execute("PRAGMA foreign_keys = OFF")
    if isinstance(connection, sqlite3.Connection):
        connection.execute("PRAGMA synchronous = OFF")


@pytest.fixture(autouse=True)
def missing_requirements(request):
    """Skips tests on both drivers where requirements.py cannot express the condition."""
    params = getattr(getattr(request.node, "callspec", None), "params", {})
    if params.get("use_schema") or params.get("use_schema_fixture"):
        pytest.skip("needs ATTACH")
    if request.node.name in ("test_dialect_user_setting_is_restored",
                             "test_non_default_isolation_level"):
        pytest.skip("needs a second isolation level")
