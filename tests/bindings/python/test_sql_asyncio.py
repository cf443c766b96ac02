"""raftcs.aio_sql on a real server, as programs use aiosqlite."""
import asyncio
import unittest

import raftcs
from raftcs import aio_sql, sql
from sql_service import OneServer


class Asyncio(OneServer, unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        self.service = self.create()
        self.db = await self.open()
        await self.db.executescript("create table stock(item text primary key, n int);"
                                    "insert into stock values ('tea', 5), ('milk', 7)")

    async def open(self, **options):
        db = await aio_sql.connect(self.cluster.endpoints, self.service, **options)
        self.addAsyncCleanup(db.close)
        return db

    async def test_statements(self):
        async with self.db.execute("select item, n from stock where n < ?", [10]) as cursor:
            self.assertEqual([column[0] for column in cursor.description], ["item", "n"])
            self.assertEqual([row async for row in cursor], [("tea", 5), ("milk", 7)])
        self.assertEqual(await self.db.execute_fetchall("select count(*) from stock"), [(2,)])
        cursor = await self.db.cursor()
        await cursor.execute("select n from stock")
        self.assertEqual((await cursor.fetchone(), await cursor.fetchmany(5)), ((5,), [(7,)]))
        await cursor.executemany("insert into stock values (?, 1)", [["rice"], ["salt"]])
        self.assertEqual(cursor.rowcount, 2)
        await self.db.rollback()
        with self.assertRaises(sql.IntegrityError):
            await self.db.execute("insert into stock values ('tea', 1)")

    async def test_a_row_factory_may_return_none(self) -> None:
        self.db.row_factory = lambda cursor, row: row[0]
        async with self.db.execute("values (1), (null), (3)") as cursor:
            self.assertEqual([row async for row in cursor], [1, None, 3])

    async def test_a_statement_with_an_idempotency_key_runs_once(self):
        for db in (self.db, await self.open()):
            await db.execute("insert into stock values (?, 1)", ["rice"], name="rice-1")
            await db.executemany("update stock set n = n + ?", [[1], [2]], name="more-1")
            await db.executescript("update stock set n = n + 1; update stock set n = n", name="s-1")
        self.assertEqual(await self.db.execute_fetchall("select sum(n) from stock"), [(25,)])

    async def test_what_is_not_committed_is_gone(self):
        async with aio_sql.connect(self.cluster.endpoints, self.service) as db:
            await db.execute("update stock set n = 0 where item = 'tea'")
            await db.commit()
            await db.execute("update stock set n = 0 where item = 'milk'")
            self.assertTrue(db.in_transaction)
        with self.assertRaises(sql.ProgrammingError):
            await db.execute("select 1")
        self.assertEqual(await self.db.execute_fetchall("select n from stock"), [(0,), (7,)])

    async def test_tasks_share_a_transaction(self):
        await self.db.execute("begin")
        await asyncio.gather(*(self.db.execute("update stock set n = n + 1") for _ in range(20)))
        await self.db.commit()
        self.assertEqual(await self.db.execute_fetchall("select n from stock"), [(25,), (27,)])

    async def test_conflicts_are_tried_again(self):
        async def take(db):
            (n,), = await db.execute_fetchall("select n from stock where item = 'tea'")
            await db.execute("update stock set n = ? where item = 'tea'", [n + 1])
            return n

        async def work(db):
            return [await db.transaction(take) for _ in range(10)]

        async with raftcs.AsyncClient(self.cluster.endpoints) as client:
            connections = [await aio_sql.connect(client, self.service) for _ in range(4)]
            found = await asyncio.gather(*map(work, connections))
        self.assertEqual(sorted(sum(found, [])), list(range(5, 45)))

    async def test_a_task_that_is_cancelled_leaves_the_connection_usable(self):
        task = asyncio.ensure_future(self.db.execute_fetchall(
            "with recursive r(i) as (select 1 union all select i + 1 from r where i < 2000000) "
            "select count(*) from r"))
        await asyncio.sleep(0)
        task.cancel()
        with self.assertRaises(asyncio.CancelledError):
            await task
        self.assertEqual(await self.db.execute_fetchall("select 1"), [(1,)])


if __name__ == "__main__":
    unittest.main()
