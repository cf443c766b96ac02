"""Services that count calls, with and without a session hook."""
import raftcs


@raftcs.service('org.test.visits', timeout_ms=60_000)
class Visits:
    counts = raftcs.Table(str, int)

    @raftcs.command
    def add(self, ctx: raftcs.Context, name: str) -> int:
        self.counts[name] = self.counts.get(name, 0) + 1
        return self.counts[name]

    @raftcs.command
    def greet(self, ctx: raftcs.Context) -> None:
        ctx.push(ctx.session, 'hello')

    @raftcs.command(subscription=True)
    def follow(self, ctx: raftcs.Context) -> None:
        pass

    @raftcs.query
    def get(self, name: str) -> int:
        return self.counts.get(name, 0)


@raftcs.service('org.test.starts', timeout_ms=60_000)
class Starts(Visits):
    def on_session_start(self, ctx: raftcs.Context) -> None:
        pass


@raftcs.service('org.test.ends', timeout_ms=60_000)
class Ends(Visits):
    def on_session_end(self, ctx: raftcs.Context) -> None:
        pass


def plugin(*services: type) -> bytes:
    with open(__file__) as source:
        names = ', '.join(each.__name__ for each in services)
        return f'#!/usr/bin/env python3\n{source.read()}raftcs.serve({names})\n'.encode()
