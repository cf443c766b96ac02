"""One client that calls two table services and kv in turn, with threads and with asyncio."""
import asyncio
import itertools
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import AsyncExitStack, ExitStack
from pathlib import Path
from statistics import median

from rig.table_cluster import TableCluster, raftcs

from cluster.nemesis import shim
from raftcs.msgpack import pack

IN_FLIGHT, THREADS_MAX, TIMEOUT_S = 32, 1024, 1
ROUNDS, ROUND_S, SETTLING_S, AFTER_S = 5, 2, 1, 5


class SlowDisks(TableCluster):
    def __init__(self, count):
        super().__init__(count)
        self.disks = {node: shim.Control(Path(self.folder, f'disk-{node}')) for node in self.client}

    def server(self, node, *more):
        server = super().server(node, *more)
        server.arguments[:0] = self.disks[node].environment()
        return server

    def delay_syncs(self, ms):
        for disk in self.disks.values():
            disk[shim.SYNC_DELAY_US] = ms * 1000


def calls_with(ms):
    return (('tables', pack(['work', ms])), ('other', pack(['work', 0])),
            ('kv', pack(['incr', 'n', 1])))


def outcome_of(error):
    if error is not None and not isinstance(error, raftcs.errors.RaftcsError):
        raise error
    is_unknown = isinstance(error, raftcs.errors.OutcomeUnknown)
    return 'done' if error is None else 'unknown' if is_unknown else 'refused'


def rate_of_threads(endpoints, count):
    with ExitStack() as stack, ThreadPoolExecutor(IN_FLIGHT) as pool:
        clients = [stack.enter_context(raftcs.Client(endpoints)).wait_connected(30)
                   for _ in range(count)]
        turns, calls, begun = itertools.count(), calls_with(0), time.monotonic()

        def work(_):
            while time.monotonic() < begun + ROUND_S:
                turn = next(turns)
                clients[turn % count].submit(*calls[turn % 3])
        list(pool.map(work, range(IN_FLIGHT)))
        return next(turns) / (time.monotonic() - begun)


async def rate_of_tasks(endpoints, count):
    async with AsyncExitStack() as stack:
        clients = [await stack.enter_async_context(raftcs.AsyncClient(endpoints))
                   for _ in range(count)]
        await asyncio.gather(*(client.wait_connected(30) for client in clients))
        turns, calls, begun = itertools.count(), calls_with(0), time.monotonic()

        async def work():
            while time.monotonic() < begun + ROUND_S:
                turn = next(turns)
                await clients[turn % count].submit(*calls[turn % 3])
        await asyncio.gather(*(work() for _ in range(IN_FLIGHT)))
        return next(turns) / (time.monotonic() - begun)


def offer_by_threads(endpoints, schedule):
    with raftcs.Client(endpoints).wait_connected(30) as client, \
            ThreadPoolExecutor(THREADS_MAX) as pool:
        begun, results = time.monotonic(), []
        for at_s, call in schedule:
            time.sleep(max(begun + at_s - time.monotonic(), 0))
            results.append(pool.submit(client.submit, *call, timeout=TIMEOUT_S))
        return [outcome_of(each.exception()) for each in results]


async def offer_by_tasks(endpoints, schedule):
    async with raftcs.AsyncClient(endpoints) as client:
        await client.wait_connected(30)
        begun, results = time.monotonic(), []
        for at_s, call in schedule:
            await asyncio.sleep(begun + at_s - time.monotonic())
            results.append(asyncio.ensure_future(client.submit(*call, timeout=TIMEOUT_S)))
        await asyncio.wait(results)
        return [outcome_of(each.exception()) for each in results]


def run(function, *arguments):
    result = function(*arguments)
    return asyncio.run(result) if asyncio.iscoroutinefunction(function) else result


def spike(offer, endpoints, ms, seconds):
    """The slow method gets three times its capacity, and then 40 %."""
    at_s, schedule, calls = 0, [], itertools.cycle(calls_with(ms))
    while at_s < seconds + AFTER_S:
        schedule.append((at_s, next(calls)))
        at_s += ms / 3000 / (3 if at_s < seconds else 0.4)
    rows = [(at_s, service, outcome) for (at_s, (service, _)), outcome
            in zip(schedule, run(offer, endpoints, schedule))]
    during = [row[1:] for row in rows if SETTLING_S <= row[0] < seconds]
    last_failure_s = max(at_s for at_s, _, outcome in rows if outcome != 'done')
    return (f'{during.count(("tables", "done")) * ms / 1000 / (seconds - SETTLING_S):.0%}',
            f'{sum(outcome == "unknown" for _, outcome in during) / len(during):.1%}',
            f'{max(last_failure_s - seconds, 0):.1f} s')


def report(cluster, seconds):
    ways = {'threads': (rate_of_threads, offer_by_threads),
            'asyncio': (rate_of_tasks, offer_by_tasks)}
    print('| callers | sync | one client | three clients | ratio |\n' + '|---' * 5 + '|')
    for (way, (rate, _)), sync_ms in itertools.product(ways.items(), (2, 10)):
        cluster.delay_syncs(sync_ms)
        one, three = map(median, zip(*([run(rate, cluster.endpoints(), count) for count in (1, 3)]
                                       for _ in range(ROUNDS))))
        print(f'| {way} | {sync_ms} ms | {one:,.0f} | {three:,.0f} | {one / three:.2f} |',
              flush=True)
    print('\n| callers | method | goodput | unknown | last failure after |\n' + '|---' * 5 + '|')
    for (way, (_, offer)), ms in itertools.product(ways.items(), (10, 100)):
        figures = spike(offer, cluster.endpoints(), ms, seconds)
        print(f'| {way} | {ms} ms |', ' | '.join(figures), '|', flush=True)
