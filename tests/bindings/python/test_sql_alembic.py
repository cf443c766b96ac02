"""Alembic's migrations leave the same rows on raftcs as on an SQLite file."""
import contextlib
import io
import pathlib
import sqlite3
import tempfile
import unittest
from typing import Any, Callable, List

from alembic import autogenerate, command, config, migration
from sql_service import OneServer
from sqlalchemy import MetaData, create_engine, engine, event, text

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
USUAL = """
import sqlalchemy as sa
from alembic import op
revision, down_revision = "one", None
def upgrade():
    item = op.create_table("item", sa.Column("id", sa.Integer, primary_key=True),
                           sa.Column("name", sa.String(20)), sa.Column("price", sa.String(9)))
    op.bulk_insert(item, [dict(name="tea", price="3"), dict(name="milk", price="2")])
    op.add_column("item", sa.Column("stock", sa.Integer, nullable=False, server_default="0"))
    op.add_column("item", sa.Column("note", sa.Text))
    op.drop_column("item", "note")
    op.alter_column("item", "name", new_column_name="title")
    op.create_index("by_title", "item", ["title"], unique=True)
    op.execute("update item set stock = id * 10")
    with op.batch_alter_table("item") as batch:
        batch.alter_column("price", type_=sa.Integer, nullable=False)
        batch.add_column(sa.Column("owner", sa.Integer))
        batch.create_foreign_key("to_parent", "parent", ["owner"], ["id"])
        batch.create_unique_constraint("one_price", ["price"])
        batch.create_check_constraint("in_stock", "stock >= 0")
    with op.get_context().autocommit_block():
        op.execute("update item set owner = 1")
    op.rename_table("item", "article")
def downgrade():
    with op.batch_alter_table("article") as batch:
        batch.drop_constraint("one_price", type_="unique")
        batch.drop_constraint("to_parent", type_="foreignkey")
        batch.drop_index("by_title")
    op.drop_table("article")
"""
OFF = "PRAGMA foreign_keys = OFF"


def turn_keys_on(connection: Any, _: Any) -> None:
    connection.execute("PRAGMA foreign_keys = ON")


class Migrations(OneServer, unittest.TestCase):
    def address(self, service: str) -> str:
        return f"raftcs://{self.cluster.endpoints.replace('tcp://', '')}/{service}"

    def migrate(self, first_line: str, rows: str = "") -> List[Any]:
        return self.compare(REVISION.format(first_line), rows, lambda db, _: [
            db.execute(f"select * from {table}").fetchall()
            for table in ("child", "parent", "plain", "alembic_version")])

    def compare(self, revision: str, rows: str,
                look: Callable[[Any, config.Config], List[Any]]) -> List[Any]:
        """Upgrades, and returns what `look` finds then, which must be the same on both."""
        found = []
        with tempfile.TemporaryDirectory() as folder:
            settings = config.Config(f"{folder}/alembic.ini")
            with contextlib.redirect_stdout(io.StringIO()):
                command.init(settings, f"{folder}/migrations")
            pathlib.Path(folder, "migrations/versions/one.py").write_text(revision)
            ours = self.connect()
            for db, url in ((sqlite3.connect(f"{folder}/db"), f"sqlite:///{folder}/db"),
                            (ours, self.address(ours.service))):
                with contextlib.closing(db):
                    db.executescript(TABLES + rows)
                    settings = config.Config(f"{folder}/alembic.ini")
                    settings.set_main_option("sqlalchemy.url", url)
                    command.upgrade(settings, "head")
                    found.append(look(db, settings))
        self.assertEqual(found[1], found[0])
        return found[1]

    def test_the_usual_operations(self) -> None:
        def look(db: Any, settings: config.Config) -> List[Any]:
            found = [db.execute("select * from article").fetchall(), sorted(db.iterdump())]
            reflecting = create_engine(settings.get_main_option("sqlalchemy.url"))
            with reflecting.connect() as connection:
                context = migration.MigrationContext.configure(connection)
                changes = autogenerate.compare_metadata(context, MetaData())
                found.append(sorted((kind, subject.name) for kind, subject in changes))
            reflecting.dispose()
            command.downgrade(settings, "base")
            command.stamp(settings, "head")
            # Alembic writes a table's constraints in the order of a set.
            found[1] = [sorted(line.strip(", \t") for line in statement.splitlines())
                        for statement in found[1]]
            return [*found, list(db.iterdump())]

        self.assertEqual(self.compare(USUAL, "", look)[0],
                         [(1, "tea", 3, 10, 1), (2, "milk", 2, 20, 1)])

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
