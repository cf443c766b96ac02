#!/usr/bin/env python3
"""An auction house: sellers offer lots, others bid, and a task closes each lot."""
from __future__ import annotations

import enum
from dataclasses import dataclass
from datetime import datetime, timezone
from decimal import Decimal
from itertools import islice
from typing import NamedTuple
from uuid import UUID, uuid4

import raftcs

MODERATORS = frozenset({"moderator"})  # names of users
PAGE_MAX = 100


class Refusal(enum.IntEnum):
    FORBIDDEN = 1
    NO_SUCH_LOT = 2
    CLOSED = 3
    TOO_LOW = 4
    HAS_BIDS = 5


class State(enum.Enum):
    OPEN = "open"
    SOLD = "sold"
    UNSOLD = "unsold"
    WITHDRAWN = "withdrawn"


@dataclass
class Bid:
    bidder: str
    amount: Decimal
    placed: datetime


@dataclass
class Lot:
    title: str
    ends: datetime
    seller: str = raftcs.renamed("owner")  # its name in the first release
    state: State = State.OPEN
    best: Bid | None = None
    reserve: Decimal = Decimal(0)  # lots of the first release have none, and get this default


class Listing(NamedTuple):
    """A lot as anyone may see it: without its reserve price."""

    id: UUID
    title: str
    ends: datetime
    state: State
    best: Bid | None


class BidKey(NamedTuple):
    lot: UUID
    amount: Decimal


class Ending(NamedTuple):
    ends: datetime
    lot: UUID


@raftcs.service("org.example.auction")
class Auction:
    """An auction house. A user is the name of a key, or of a token of the HTTP gateway."""

    lots = raftcs.Table(UUID, Lot)
    bids = raftcs.Table(BidKey, Bid)
    by_end = raftcs.Index(lots, "state", "ends")

    @raftcs.command
    def offer(self, ctx: raftcs.Context, title: str, ends: datetime,
              reserve: Decimal = Decimal(0)) -> UUID:
        """Opens a lot. At its end it is sold if the best bid has reached the reserve price."""
        lot = uuid4()
        self.lots[lot] = Lot(title, ends, user_of(ctx), reserve=reserve)
        ctx.schedule(ends, self.close, lot, name=str(lot))
        return lot

    @raftcs.command
    def bid(self, ctx: raftcs.Context, lot: UUID, amount: Decimal) -> None:
        """Bids more than the best bid so far. A seller may not bid."""
        row = self._open_lot(lot)
        if user_of(ctx) == row.seller:
            raise raftcs.Refused(Refusal.FORBIDDEN, "you cannot bid on your own lot")
        to_beat = row.best.amount if row.best else Decimal(0)
        if amount <= to_beat:
            raise raftcs.Refused(Refusal.TOO_LOW, f"bid more than {to_beat}")
        row.best = Bid(ctx.user, amount, datetime.now(timezone.utc))
        self.bids[BidKey(lot, amount)] = row.best

    @raftcs.command
    def withdraw(self, ctx: raftcs.Context, lot: UUID) -> None:
        """A moderator may withdraw any open lot, and its seller one that has no bids."""
        row = self._open_lot(lot)
        if user_of(ctx) not in MODERATORS:
            if ctx.user != row.seller:
                raise raftcs.Refused(Refusal.FORBIDDEN, "only its seller may withdraw a lot")
            if row.best:
                raise raftcs.Refused(Refusal.HAS_BIDS, "the lot has bids; ask a moderator")
        ctx.cancel(str(lot))
        row.state = State.WITHDRAWN

    @raftcs.query
    def show(self, lot: UUID) -> Listing:
        """One lot, open or closed. Watch this to follow its best bid."""
        return listing_of(lot, self._lot(lot))

    @raftcs.query
    def ending_soon(self, after: Ending | None = None, limit: int = 20) -> list[Listing]:
        """The open lots by their end. For the next page, pass the end and id of the last one."""
        rows = self.by_end.scan((State.OPEN, *after) if after else None, prefix=State.OPEN)
        listings = (listing_of(lot, row) for lot, row in rows if (row.ends, lot) != after)
        return list(islice(listings, max(0, min(limit, PAGE_MAX))))

    @raftcs.query
    def history(self, ctx: raftcs.Context, lot: UUID) -> list[Bid]:
        """The highest bids first, for the seller and for moderators."""
        if user_of(ctx) not in {self._lot(lot).seller, *MODERATORS}:
            raise raftcs.Refused(Refusal.FORBIDDEN, "only its seller may see the bids on a lot")
        return [bid for _, bid in islice(self.bids.scan(prefix=lot, reverse=True), PAGE_MAX)]

    @raftcs.task
    def close(self, ctx: raftcs.Context, lot: UUID) -> None:
        row = self.lots[lot]
        is_sold = row.best is not None and row.best.amount >= row.reserve
        row.state = State.SOLD if is_sold else State.UNSOLD

    def _lot(self, lot: UUID) -> Lot:
        if lot not in self.lots:
            raise raftcs.Refused(Refusal.NO_SUCH_LOT, f"there is no lot {lot}")
        return self.lots[lot]

    def _open_lot(self, lot: UUID) -> Lot:
        row = self._lot(lot)
        if row.state is not State.OPEN:
            raise raftcs.Refused(Refusal.CLOSED, f"the lot is {row.state.value}")
        # The task can be late, for example after a failover.
        if datetime.now(timezone.utc) >= row.ends:
            raise raftcs.Refused(Refusal.CLOSED, "the lot has ended")
        return row


def listing_of(lot: UUID, row: Lot) -> Listing:
    return Listing(lot, row.title, row.ends, row.state, row.best)


def user_of(ctx: raftcs.Context) -> str:
    if not ctx.user:
        raise raftcs.Refused(Refusal.FORBIDDEN, "this call needs a key, and a cluster with keys")
    return ctx.user


if __name__ == "__main__":
    raftcs.serve(Auction)
