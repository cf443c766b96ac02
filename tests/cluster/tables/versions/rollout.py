"""rollout.py older|newer SETTING=VALUE...: rollout.c in Python, with typed and named calls."""
import asyncio
import signal
import sys
from dataclasses import astuple, dataclass
from datetime import UTC, datetime
from typing import Any, Callable

import raftcs

IS_NEWER = sys.argv[1] == 'newer'
MOMENT = datetime(2026, 1, 31, tzinfo=UTC)
SIGNALS = {signal.SIGTERM, signal.SIGUSR1, signal.SIGUSR2}
ADDED = (0,) if IS_NEWER else ()


@dataclass
class Grown:
    n: int
    if IS_NEWER:
        extra: int = 0


@dataclass
class Renamed:
    if IS_NEWER:
        count: int = raftcs.renamed('n')
    else:
        n: int


@dataclass
class Stamp:
    if IS_NEWER:
        when: datetime = raftcs.renamed('at')
    else:
        at: datetime


@raftcs.service('org.test.rolled')
class Rolled:
    applied = raftcs.Table(int, int)

    def add_row(self, result: Any) -> Any:
        self.applied[len(self.applied)] = 1
        return result

    if IS_NEWER:
        @raftcs.command
        def add_argument(self, ctx: raftcs.Context, n: int, extra: int = 0) -> int:
            return self.add_row(n)

        @raftcs.command
        def rename_argument(self, ctx: raftcs.Context, count: int) -> int:
            return self.add_row(count)

        @raftcs.command
        def append(self, ctx: raftcs.Context, n: int, extra: int = 0) -> int:
            return self.add_row(len(self.applied))

        @raftcs.command
        def add_method(self, ctx: raftcs.Context, n: int) -> int:
            return n
    else:
        @raftcs.command
        def add_argument(self, ctx: raftcs.Context, n: int) -> int:
            return self.add_row(n)

        @raftcs.command
        def rename_argument(self, ctx: raftcs.Context, n: int) -> int:
            return self.add_row(n)

        @raftcs.command
        def append(self, ctx: raftcs.Context, n: int) -> int:
            return self.add_row(len(self.applied))

    @raftcs.command
    def add_field(self, ctx: raftcs.Context, item: Grown) -> int:
        return self.add_row(item.n)

    @raftcs.command
    def rename_field(self, ctx: raftcs.Context, item: Renamed) -> int:
        return self.add_row(astuple(item)[0])

    @raftcs.command
    def add_result(self, ctx: raftcs.Context, n: int) -> Grown:
        return self.add_row(Grown(n))

    @raftcs.command
    def rename_result(self, ctx: raftcs.Context, n: int) -> Renamed:
        return self.add_row(Renamed(n))

    @raftcs.command
    def stamp(self, ctx: raftcs.Context) -> Stamp:
        return Stamp(MOMENT)

    @raftcs.query
    def q_stamp(self) -> Stamp:
        return Stamp(MOMENT)

    @raftcs.query
    def echo(self, grown: Grown, renamed: Renamed) -> tuple[Grown, Renamed]:
        return grown, renamed

    @raftcs.query
    def total(self) -> int:
        return len(self.applied)


def attempt(call: Callable[[], Any]) -> Any:
    try:
        return call()
    except (raftcs.RaftcsError, raftcs.Refused) as error:
        return error


async def submit_several(node: raftcs.Server) -> list[int]:
    async with node.async_client() as client:
        append = client.service(Rolled).append
        places = await asyncio.gather(*(append(1, *ADDED) for _ in range(4)))
    return [place - places[0] for place in places]


def call_all(node: raftcs.Server, typed: Any, by_name: Any) -> list[Any]:
    return [*map(attempt, (
        lambda: typed.add_argument(1, *ADDED),
        lambda: typed.rename_argument(**{'count' if IS_NEWER else 'n': 1}),
        lambda: typed.add_field(Grown(1)),
        lambda: typed.rename_field(Renamed(1)),
        lambda: sum(astuple(typed.add_result(1))),
        lambda: sum(astuple(typed.rename_result(1))),
        lambda: typed.echo(Grown(1), Renamed(1)) == (Grown(1), Renamed(1)),
        lambda: list(by_name.stamp().values()) == [MOMENT],
        lambda: by_name.q_stamp() == vars(Stamp(MOMENT)))), *asyncio.run(submit_several(node))]


def main() -> None:
    signal.pthread_sigmask(signal.SIG_BLOCK, SIGNALS)
    with raftcs.Server(dict(each.split('=', 1) for each in sys.argv[2:]), [Rolled]) as node:
        client = node.client()
        typed: Any = client.service(Rolled)
        by_name = client.service('rolled')
        print('ready language=python', flush=True)
        while (taken := signal.sigwait(SIGNALS)) != signal.SIGTERM:
            if taken == signal.SIGUSR1:
                results = call_all(node, typed, by_name)
            else:
                results = [attempt(each.total.options(stale=True)) for each in (typed, by_name)]
            print('results', *results, 'end', sep='|', flush=True)
        client.close(keep_session=True)  # ending the session would wait for a quorum


main()
