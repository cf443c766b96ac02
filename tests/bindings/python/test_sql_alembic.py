"""Alembic's migrations leave the same rows on raftcs as on an SQLite file."""
import contextlib
import io
import pathlib
import sqlite3
import tempfile
import unittest
from typing import Any, List

from alembic import command, config
from sql_service import OneServer
from sqlalchemy import create_engine, engine, event, text

import raftcs.frameworks.sqlalchemy  # noqa: F401  (makes the dialect known)

TABLES = """
    create table parent(id integer primary key, up references parent(id) on delete cascade, old);
    create table child(p references parent(id) on delete cascade);
    create table plain(p references parent(id));
    insert into parent values (1, null, 0), (2, 1, 0); insert into child values (1), (2);"""
REVISION = """
from alembic import op
revision, down_revision = "one", None
def upgrade():
    {}
    with op.batch_alter_table("parent") as batch:
        batch.drop_column("old")
"""
OFF = "PRAGMA foreign_keys = OFF"


def turn_keys_on(connection: Any, _: Any) -> None:
    connection.execute("PRAGMA foreign_keys = ON")


class Migrations(OneServer, unittest.TestCase):
    def address(self, service: str) -> str:
        return f"raftcs://{self.cluster.endpoints.replace('tcp://', '')}/{service}"

    def migrate(self, first_line: str, rows: str = "") -> List[Any]:
        """Returns the rows afterwards, which must be the same on both."""
        found = []
        with tempfile.TemporaryDirectory() as folder:
            settings = config.Config(f"{folder}/alembic.ini")
            with contextlib.redirect_stdout(io.StringIO()):
                command.init(settings, f"{folder}/migrations")
            pathlib.Path(folder, "migrations/versions/one.py").write_text(
                REVISION.format(first_line))
            ours = self.connect()
            for db, url in ((sqlite3.connect(f"{folder}/db"), f"sqlite:///{folder}/db"),
                            (ours, self.address(ours.service))):
                with contextlib.closing(db):
                    db.executescript(TABLES + rows)
                    settings = config.Config(f"{folder}/alembic.ini")
                    settings.set_main_option("sqlalchemy.url", url)
                    command.upgrade(settings, "head")
                    found.append([db.execute(f"select * from {table}").fetchall()
                                  for table in ("child", "parent", "plain", "alembic_version")])
        self.assertEqual(found[1], found[0])
        return found[1]

    def test_a_batch_keeps_the_children(self) -> None:
        for rows in ("", "insert into plain values (1)"):
            with self.subTest(rows):
                self.assertEqual(self.migrate("", rows)[0], [(1,), (2,)])

    def test_a_migration_turns_off_what_the_program_has_turned_on(self) -> None:
        event.listen(engine.Engine, "connect", turn_keys_on)
        self.addCleanup(event.remove, engine.Engine, "connect", turn_keys_on)
        self.assertEqual(self.migrate(f"op.execute({OFF!r})")[0], [(1,), (2,)])

    def test_the_pragma_outlasts_a_transaction_without_changes(self) -> None:
        db = self.connect()
        db.executescript(TABLES)
        ours = create_engine(self.address(db.service))
        self.addCleanup(ours.dispose)
        with ours.connect() as connection:
            for statement in (OFF, "delete from parent"):
                with connection.begin():
                    connection.execute(text(statement))
        self.assertEqual(db.execute("select * from child").fetchall(), [(1,), (2,)])


if __name__ == "__main__":
    unittest.main()
