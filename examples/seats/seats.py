#!/usr/bin/env python3
"""Seat reservations: a hold expires unless it is confirmed, and its client is notified."""
from typing import Optional

import raftcs


@raftcs.service("org.example.seats")
class Seats:
    def __init__(self) -> None:
        self.held: dict[str, tuple[str, int]] = {}  # seat: who, session

    @raftcs.command
    def hold(self, ctx: raftcs.Context, seat: str, who: str, ms: int) -> int:
        if seat in self.held:
            raise raftcs.Refused(1, "taken")
        self.held[seat] = (who, ctx.session)
        ctx.after(ms, seat)
        return ctx.index

    @raftcs.command
    def confirm(self, ctx: raftcs.Context, seat: str) -> None:
        if seat not in self.held:
            raise raftcs.Refused(2, "not held")
        ctx.cancel(seat)

    @raftcs.query
    def owner(self, seat: str) -> Optional[str]:
        return self.held[seat][0] if seat in self.held else None

    def on_timer(self, ctx: raftcs.Context, seat: str) -> None:
        ctx.push(self.held.pop(seat)[1], "expired", seat)


if __name__ == "__main__":
    raftcs.serve(Seats)  # installed as seats.run
