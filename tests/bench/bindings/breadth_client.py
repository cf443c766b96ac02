"""The Python client of ../breadth.py: blocking for one call in flight, and asyncio for more."""
import asyncio
import os
import sys
from functools import partial
from typing import Any, Callable

from breadth_service import BYTES, RECORDS, SCALARS, Breadth

import raftcs
from raftcs import kv

CONFIG = {'client.endpoints': os.environ['RAFTCS_ENDPOINTS'], 'client.request.timeout_ms': 60_000}
SENT = {'put_one': [1], 'put_scalars': [list(SCALARS)], 'put_records': [list(RECORDS)],
        'put_bytes': [BYTES]}


def function_of(name: str, client: Any, store: Any) -> Callable[[], Any]:
    if name == 'kv_put':
        return partial(store(client).put, b'key', b'v' * 256)
    return partial(getattr(client.service(Breadth), name), *SENT.get(name, ()))


def items_in(name: str, result: Any) -> int:
    return 1 if name == 'kv_put' else result if type(result) is int else len(result)


async def main() -> None:
    async def repeat(name: str, call: Callable[[], Any], count: int) -> int:
        return sum([items_in(name, await call()) for _ in range(count)])

    with raftcs.Client(CONFIG) as blocking:
        async with raftcs.AsyncClient(CONFIG) as client:
            for name, in_flight, count in (
                    (name, int(n), int(count)) for name, n, count in map(str.split, sys.stdin)):
                if in_flight == 1:
                    call = function_of(name, blocking, kv.Kv)
                    totals = [items_in(name, call()) for _ in range(count)]
                else:
                    call = function_of(name, client, kv.AsyncKv)
                    totals = await asyncio.gather(
                        *(repeat(name, call, count // in_flight) for _ in range(in_flight)))
                print(sum(totals), flush=True)


asyncio.run(main())
