"""SQLAlchemy on raftcs.sql passes the same of its own tests as on Python's sqlite3."""
import asyncio
import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor

from rig.cluster import Cluster
from sql_service import OneServer
from sqlalchemy import Column, Integer, create_engine, exc, orm, text
from sqlalchemy.ext.asyncio import create_async_engine

import raftcs.frameworks.sqlalchemy  # noqa: F401  (makes the dialect known)
from raftcs import sql

SUITE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "sqlalchemy_suite")


class Item(orm.declarative_base()):
    __tablename__ = "item"
    id = Column(Integer, primary_key=True)
    owner = Column(Integer)


class Suite(OneServer, unittest.TestCase):
    def passed(self, url):
        place = tempfile.TemporaryDirectory()  # they leave files
        self.addCleanup(place.cleanup)
        folder = shutil.copytree(SUITE, os.path.join(place.name, "suite"))
        done = subprocess.run(
            [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", "--tb=short",
             "--dburi", url, "test_dialect.py"],
            cwd=folder, env={**os.environ, "PYTHONPATH": folder + ":" + os.environ["PYTHONPATH"]},
            capture_output=True, text=True, timeout=200, check=False)
        self.assertEqual(done.returncode, 0, done.stdout[-5000:] + done.stderr)
        return int(re.search(r"(\d+) passed", done.stdout)[1])

    def address(self):
        return f"raftcs://{self.cluster.endpoints.replace('tcp://', '')}/{self.create()}"

    def test_the_dialect_suite_passes_as_on_sqlite3(self):
        on_sqlite3, here = self.passed("sqlite:///plain.db"), self.passed(self.address())
        print(f"SQLAlchemy's tests: {on_sqlite3} passed on sqlite3, {here} on raftcs")
        self.assertGreaterEqual(here, on_sqlite3)

    def test_what_is_read_is_part_of_the_transaction(self):
        engine = create_engine(self.address())
        with engine.begin() as one:
            one.execute(text("create table stock(item text, n int)"))
            one.execute(text("insert into stock values (:item, :n)"), {"item": "tea", "n": 1})
        with self.assertRaises(exc.OperationalError) as raised, engine.begin() as one:
            n = one.execute(text("select n from stock")).scalar()
            with engine.begin() as two:
                two.execute(text("update stock set n = 5"))
            one.execute(text("update stock set n = :n"), {"n": n + 1})
        self.assertIsInstance(raised.exception.orig, sql.Conflict)
        engine.dispose()

    def test_plain_calls_never_conflict(self) -> None:
        engine = create_engine(self.address() + "?timeout=60")
        self.addCleanup(engine.dispose)
        Item.metadata.create_all(engine)

        def work(number: int) -> int:
            deleted = 0
            with orm.Session(engine) as session:
                for step in range(12):
                    session.add(Item(owner=number))
                    session.commit()
                    if step % 2:  # a read that stays true
                        session.query(Item).filter_by(owner=-1).all()
                    deleted += session.query(Item).delete()
                    session.commit()
            return deleted

        with ThreadPoolExecutor(4) as pool:
            self.assertEqual(sum(pool.map(work, range(4))), 48)

    def test_the_first_write_takes_the_lock_unless_optimistic(self) -> None:
        address = self.address()
        other = self.connect(address.rsplit("/", 1)[1], lock_timeout=0, isolation_level=None)
        other.execute("create table t(x)")
        for options in ({}, {"isolation_level": "OPTIMISTIC"}):
            engine = create_engine(address, **options)
            self.addCleanup(engine.dispose)
            with engine.begin() as one:
                one.execute(text("select 1"))
                other.execute("insert into t values (1)")
                one.execute(text("insert into t values (2)"))
                if options:
                    other.execute("insert into t values (3)")
                else:
                    self.assertRaisesRegex(sql.OperationalError, "locked", other.execute,
                                           "insert into t values (3)")
        self.assertEqual(other.execute("select count(*) from t").fetchone(), (5,))

    def test_a_pool_continues_after_a_restore(self) -> None:
        with Cluster(1) as cluster:
            engine = create_engine(f"raftcs://{cluster.endpoints[len('tcp://'):]}/sql?timeout=60")
            Item.metadata.create_all(engine)
            cluster.restore(cluster.back_up())
            with orm.Session(engine) as session:
                self.assertEqual(session.query(Item).count(), 0)
            engine.dispose()

    def test_asyncio(self):
        async def main():
            engine = create_async_engine(self.address().replace("raftcs:", "raftcs+aio:"))
            async with engine.begin() as one:
                await one.execute(text("create table stock(item text, n int)"))
                await one.execute(text("insert into stock values (:item, 1)"),
                                  [{"item": "tea"}, {"item": "milk"}])
            async with engine.connect() as one:
                rows = await one.stream(text("select item from stock order by item"))
                self.assertEqual([item async for item, in rows], ["milk", "tea"])
            with self.assertRaises(exc.OperationalError) as raised:
                async with engine.begin() as one:
                    n = (await one.execute(text("select n from stock"))).scalar()
                    async with engine.begin() as two:
                        await two.execute(text("update stock set n = 5"))
                    await one.execute(text("update stock set n = :n"), {"n": n + 1})
            self.assertIsInstance(raised.exception.orig, sql.Conflict)
            await engine.dispose()

        asyncio.run(main())


if __name__ == "__main__":
    unittest.main()
