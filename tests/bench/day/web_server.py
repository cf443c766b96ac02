"""Two web servers. Each calls the shop, a second table service and kv through one client."""
import asyncio
from collections.abc import Awaitable, Callable
from functools import partial
from typing import Any

import raftcs
from customers import TIMEOUT_S, Customers
from raftcs.errors import OutcomeUnknown, RaftcsError
from raftcs.kv import Kv
from raftcs.msgpack import pack

VISITS = '''
    @raftcs.service('org.bench.visits')
    class Service:
        counts = raftcs.Table(str, int)

        @raftcs.command
        def incr(self, ctx: raftcs.Context, key: str, by: int) -> int:
            self.counts[key] = self.counts.get(key, 0) + by
            return self.counts[key]
'''


async def serve(customers: Customers, way: str, submit: Callable[..., Awaitable[Any]]) -> None:
    async def index_of(service: str, *words: object) -> int | str:
        try:
            return (await submit(service, pack(list(words)), timeout=TIMEOUT_S)).index
        except RaftcsError as error:
            return 'unknown' if isinstance(error, OutcomeUnknown) else 'not applied'

    while customers.journal.now_s() < customers.plan.day_s:
        indexes = await asyncio.gather(index_of('visits', 'incr', way, 1),
                                       index_of('shop', 'archive', []),
                                       index_of('kv', 'incr', way, 1))
        customers.journal.write('page', way=way, indexes=indexes)
        await asyncio.sleep(0.5)


async def serve_pages(customers: Customers) -> None:
    with raftcs.Client({'client.endpoints': customers.endpoints,
                        'client.expiry': 'renew'}) as blocking:
        async with customers.connect() as client:
            ways = {'asyncio': client.submit,
                    'threads': partial(asyncio.to_thread, blocking.submit)}
            await asyncio.gather(*(serve(customers, *each) for each in ways.items()))
        for way in ways:
            customers.journal.write('pages', way=way,
                                    visits=blocking.service('visits').incr(way, 0),
                                    kv=Kv(blocking).incr(way, 0))
