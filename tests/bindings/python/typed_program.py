"""test_typing.py type-checks this program. It is never run."""
import asyncio

import raftcs
from raftcs import aio_sql, kv, queue, sql

settings = {"client.endpoints": ["127.0.0.1:7001", "127.0.0.1:7002"],
            "client.request.timeout_ms": 500, "client.name": "typed"}
addresses = {"client.endpoints": "127.0.0.1:7001"}
numbers = {"server.id": 1, "server.auto_services": True}


def blocking() -> None:
    for given in (None, "127.0.0.1:7001", ["127.0.0.1:7001"]):
        raftcs.Client(given).close()
    with raftcs.Client(settings) as client, raftcs.Client(addresses, wait_for_room=False):
        store = kv.Kv(client)
        store.put("colour", "blue", timeout=5)
        kv.Lock(settings, "door").acquire()
    raftcs.Client(raftcs.Config(settings))
    raftcs.Server({**numbers, "server.data": "data"})
    worker = queue.worker(settings, "mail")
    worker.work(lambda job: print(job.payload))


def take(db: sql.Connection) -> int:
    row = db.execute("update stock set n = n - 1 where item = ? returning n", ["tea"]).fetchone()
    return int(row[0])


def statements() -> None:
    with sql.connect(settings, "shop", isolation_level=None) as db:
        left: int = db.transaction(take)
        db.executemany("insert into stock values (:item, :n)", ({"item": "tea", "n": left},))
        db.row_factory = sql.Row
        print(*(row["n"] for row in db.execute("select n from stock")))


async def waiting() -> None:
    async with raftcs.AsyncClient(settings) as client, kv.AsyncLock(settings, "door"):
        await kv.AsyncKv(client).incr("visits")
    async with aio_sql.connect("127.0.0.1:7001", "shop") as db:
        async with db.execute("select n from stock") as cursor:
            print([row async for row in cursor], (await db.execute("select 1")).description)
    worker = await queue.async_worker(settings, "mail")

    async def handle(job: queue.Job) -> None:
        await asyncio.sleep(job.attempt)

    await worker.work(handle)
