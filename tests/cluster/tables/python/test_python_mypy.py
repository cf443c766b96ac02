"""`mypy --strict` accepts typed services and their clients, and reports each wrong call."""
import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[4]
CLIENT = '''
from datetime import timedelta
from decimal import Decimal
from typing import Any, Optional
from uuid import UUID

import raftcs
from auction import Auction
from bank import Bank
from seats import Seats


@raftcs.service("org.test.base")
class Base:
    pairs: raftcs.Table[tuple[str, int], Optional[int]] = raftcs.Table(
        tuple[str, int], Optional[int])

    @raftcs.command(since=1)
    def add(self, ctx: raftcs.Context, n: int = 1) -> int:
        self.pairs["a", "b"] = 1  # wrong
        return n

    @raftcs.query(since=1)
    def find(self, pattern: Any) -> raftcs.Float32:
        return 0.5

    @raftcs.task(every=timedelta(hours=1))
    def prune(self, ctx: raftcs.Context, prefix: str = "", limit: int = 1) -> None:
        ctx.schedule(timedelta(0), self.prune)
        ctx.schedule(timedelta(0), self.prune, ctx.capabilities["zone"], 2, name="next")
        ctx.schedule(timedelta(0), self.prune, 2)  # wrong
        ctx.schedule(timedelta(0), self.prune, "a", 2, 3)  # wrong
        ctx.schedule(timedelta(0), "prune")  # wrong
        ctx.schedule(5, self.prune)  # wrong


class Derived(Base):
    @raftcs.command
    def add(self, ctx: raftcs.Context, n: int = 1) -> int:
        self.add(ctx, "1")  # wrong
        return super().add(ctx, n) + Base.add(self, ctx, n)


def blocking(client: raftcs.Client, lot: UUID) -> str:
    auction = client.service(Auction)
    auction.bid(lot, amount=Decimal(1))
    auction.bid.options(name="order-1")(lot, Decimal(1))
    auction.history(lot)[0].amount.sqrt()
    client.service(Base, "other").find({"a": 1}).hex()
    client.service(Seats).hold("A1", "ann", 5000)
    client.service("auction").anything(1)
    auction.bid(lot, 1.5)  # wrong
    auction.bid(lot)  # wrong
    auction.close(lot)  # wrong
    auction.bid.options(name="order-1")("lot", Decimal(1))  # wrong
    auction.ending_soon(count=1)  # wrong
    auction.bit(lot, Decimal(1))  # wrong
    auction.show(lot).reserve  # wrong
    client.service(Seats).owner(1)  # wrong
    client.service(Bank).transfer("ann", "bob", "5")  # wrong
    Auction.lots["lot"]  # wrong
    _, index = auction.bid.with_index(lot, Decimal(1))
    for listing in auction.show.options(min_index=index).watch(lot):
        listing.reserve  # wrong
    titles: raftcs.Watch[str] = auction.show.watch(lot)  # wrong
    auction.show.watch("lot")  # wrong
    auction.bid.watch(lot, Decimal(1))  # wrong
    auction.show.with_index(lot)[0].reserve  # wrong
    next(Auction.by_end.scan())[1].owner  # wrong
    return auction.show(lot).title


async def awaited(client: raftcs.AsyncClient, lot: UUID) -> str:
    auction: type[Auction] = client.service(Auction)
    await auction.bid.options(timeout=1)(lot, Decimal(1))
    await auction.bid(lot, "1")  # wrong
    auction.bid(lot, Decimal(1))  # wrong
    (await auction.show.with_index(lot))[1].bit_length()
    async for listing in auction.show.options(stale=True).watch(lot):
        listing.reserve  # wrong
    list(auction.show.watch(lot))  # wrong
    return (await auction.show(lot)).title
'''


class Mypy(unittest.TestCase):
    def test_only_the_wrong_lines_are_reported(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / 'client.py').write_text(CLIENT)
        tutorial = (ROOT / 'docs/extend/table-services.md').read_text()
        (folder / 'bank.py').write_text(re.search('```python\n(.*?)```', tutorial, re.S)[1])
        path = ':'.join(str(ROOT / each)
                        for each in ('bindings/python', 'examples/auction', 'examples/seats'))
        report = subprocess.run(
            ['mypy', '--strict', '--cache-dir=/dev/null', 'client.py',
             ROOT / 'examples/auction/web.py',
             ROOT / 'examples/auction/test_auction.py'], cwd=folder, text=True, check=False,
            env={**os.environ, 'MYPYPATH': path}, stdout=subprocess.PIPE).stdout
        self.assertEqual(set(re.findall(r'^(\S+): error', report, re.M)),
                         {f'client.py:{number}' for number, line in enumerate(CLIENT.split('\n'), 1)
                          if line.endswith('# wrong')}, report)


if __name__ == '__main__':
    if shutil.which('mypy') is None:
        print('needs mypy; run scripts/deps.sh full')
        sys.exit(77)
    unittest.main()
