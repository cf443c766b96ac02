"""Unit tests of the auction. They need no cluster: run `python3 -m unittest`."""
from __future__ import annotations

import unittest
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import datetime, timedelta, timezone
from decimal import Decimal
from typing import Iterator
from uuid import UUID, uuid4

import raftcs
from auction import Auction, Bid, Ending, Refusal, State

HOUR = timedelta(hours=1)
SESSIONS = {"ann": 1, "bob": 2, "cy": 3, "moderator": 4, "": 5}


@dataclass
class FirstLot:
    title: str
    ends: datetime
    owner: str
    state: State = State.OPEN
    best: Bid | None = None


@raftcs.service("org.example.auction")
class FirstRelease:
    """The part of the first release that writes lots: no index, no reserve price, and `owner`."""

    lots = raftcs.Table(UUID, FirstLot)

    @raftcs.command
    def offer(self, ctx: raftcs.Context, title: str, ends: datetime) -> UUID:
        lot = uuid4()
        self.lots[lot] = FirstLot(title, ends, ctx.user)
        ctx.schedule(ends, self.close, lot, name=str(lot))
        return lot

    @raftcs.command
    def retitle(self, ctx: raftcs.Context, lot: UUID, title: str) -> None:
        self.lots[lot].title = title

    @raftcs.task
    def close(self, ctx: raftcs.Context, lot: UUID) -> None:
        raise AssertionError("no lot ends while this release runs")


class AuctionTest(unittest.TestCase):
    def setUp(self) -> None:
        self.now = datetime.now(timezone.utc)  # first, so that the harness's clock is not behind
        self.harness = raftcs.Harness(Auction)
        self.addCleanup(self.harness.close)

    def user(self, name: str) -> Auction:
        self.harness.use_session(SESSIONS[name], caller=name)
        return self.harness.service(Auction)

    def advance(self, hours: int) -> None:
        self.harness.advance(hours * HOUR + timedelta(seconds=1))

    @contextmanager
    def refused(self, code: Refusal) -> Iterator[None]:
        with self.assertRaises(raftcs.Refused) as caught:
            yield
        self.assertEqual(caught.exception.code, code)

    def test_the_best_bid_wins(self) -> None:
        lot = self.user("ann").offer("lamp", self.now + HOUR)
        self.user("bob").bid(lot, Decimal("9.50"))
        with self.refused(Refusal.TOO_LOW):
            self.user("cy").bid(lot, Decimal("9.5"))
        self.user("cy").bid(lot, Decimal("10"))
        self.advance(hours=1)
        listing = self.user("bob").show(lot)
        self.assertEqual((listing.state, listing.best and listing.best.bidder), (State.SOLD, "cy"))
        self.assertEqual([bid.bidder for bid in self.user("ann").history(lot)], ["cy", "bob"])
        with self.refused(Refusal.CLOSED):
            self.user("bob").bid(lot, Decimal("11"))
        with self.refused(Refusal.NO_SUCH_LOT):
            self.user("bob").show(uuid4())

    def test_the_index_has_the_open_lots_in_order(self) -> None:
        ann = self.user("ann")
        late, early, middle = (ann.offer("lamp", self.now + n * HOUR) for n in (3, 1, 2))
        page = ann.ending_soon(limit=2)
        self.assertEqual([each.id for each in page], [early, middle])
        self.assertEqual(ann.ending_soon(Ending(page[-1].ends, middle)), [ann.show(late)])
        ann.withdraw(late)
        self.advance(hours=1)
        self.assertEqual(ann.ending_soon(), [ann.show(middle)])
        self.advance(hours=2)
        self.assertEqual([ann.show(each).state for each in (middle, late)],
                         [State.UNSOLD, State.WITHDRAWN])

    def test_watchers_see_bids_and_the_end(self) -> None:
        lot = self.user("ann").offer("lamp", self.now + HOUR)
        shown, listed = self.user("cy").show.watch(lot), self.user("cy").ending_soon.watch()
        self.assertEqual(next(listed), [next(shown)])
        self.assertRaises(raftcs.errors.TimedOut, shown.next)  # nothing has changed
        self.user("bob").bid(lot, Decimal("5.00"))
        best = next(shown).best
        self.assertEqual(best and best.bidder, "bob")
        self.advance(hours=1)
        self.assertEqual((next(shown).state, next(listed)), (State.SOLD, []))

    def test_a_page_can_end_among_equal_times(self) -> None:
        ann, ends = self.user("ann"), self.now + HOUR
        first, *rest = sorted(ann.offer("lamp", ends) for _ in range(3))
        self.assertEqual([each.id for each in ann.ending_soon(Ending(ends, first))], rest)

    def test_authorization(self) -> None:
        lot = self.user("ann").offer("lamp", self.now + HOUR)
        for name in ("", "ann"):
            with self.refused(Refusal.FORBIDDEN):
                self.user(name).bid(lot, Decimal(1))
        with self.refused(Refusal.FORBIDDEN):
            self.user("bob").withdraw(lot)
        with self.refused(Refusal.FORBIDDEN):
            self.user("bob").history(lot)
        self.user("bob").bid(lot, Decimal(1))
        with self.refused(Refusal.HAS_BIDS):
            self.user("ann").withdraw(lot)
        self.user("moderator").withdraw(lot)

    def test_the_users_of_a_gateway_are_distinct(self) -> None:
        auction = self.harness.service(Auction)
        self.harness.use_session(1, caller="gateway")
        self.harness.use_user("ann")
        lot = auction.offer("lamp", self.now + HOUR)
        self.harness.use_user("bob")
        with self.refused(Refusal.FORBIDDEN):
            auction.withdraw(lot)
        auction.bid(lot, Decimal(1))
        self.assertEqual([bid.bidder for bid in self.user("ann").history(lot)], ["bob"])

    def test_a_lot_ends_even_if_its_timer_is_late(self) -> None:
        lot = self.user("ann").offer("lamp", self.now - HOUR)  # only advance() runs timers
        with self.refused(Refusal.CLOSED):
            self.user("bob").bid(lot, Decimal(1))
        self.advance(hours=0)
        self.assertEqual(self.user("bob").show(lot).state, State.UNSOLD)

    def test_a_deployment_and_its_rollback_keep_all_data(self) -> None:
        self.harness = raftcs.Harness(FirstRelease)
        self.harness.use_session(SESSIONS["ann"], caller="ann")
        first = self.harness.service(FirstRelease)
        old = first.offer("lamp", self.now + HOUR)

        self.harness.deploy(Auction)
        new = self.user("ann").offer("vase", self.now + HOUR, reserve=Decimal(100))
        with self.refused(Refusal.FORBIDDEN):  # the owner is now the seller
            self.user("ann").bid(old, Decimal(1))

        self.harness.deploy(FirstRelease)
        first.retitle(new, "blue vase")  # keeps the reserve price, which this code does not know
        late = first.offer("rug", self.now + 2 * HOUR)  # nor does it know the index

        self.harness.deploy(Auction)
        bob = self.user("bob")
        bob.bid(old, Decimal(1))
        bob.bid(new, Decimal(99))
        self.advance(hours=1)
        self.assertEqual([(each.title, each.state) for each in map(bob.show, (old, new))],
                         [("lamp", State.SOLD), ("blue vase", State.UNSOLD)])
        self.assertEqual(bob.ending_soon(), [bob.show(late)])
