#!/usr/bin/env python3
"""Shows the longest iteration of the leader's event loop under what clients and admins can do.

    scripts/bench.sh loop DIR [--only CASE...] [--gib N]

The metric is a maximum over a minute or two, so each line includes the steps before it.
"""
import argparse
import asyncio
import contextlib
import os
import re
import resource
import socket
import tempfile
import time
import urllib.request
from pathlib import Path

from rig.table_cluster import TableCluster, program, raftcs, support

ROW_BYTES, FILL_ROWS = 4096, 1000
SERVICE = f'''
    @raftcs.service('org.bench.rows', timeout_ms=30_000)
    class Service:
        rows = raftcs.Table(int, str)

        @raftcs.command
        def put(self, ctx: raftcs.Context, key: int, value: str) -> None:
            self.rows[key] = value

        @raftcs.command
        def fill(self, ctx: raftcs.Context, first: int) -> None:
            for key in range(first, first + {FILL_ROWS}):
                self.rows[key] = 'x' * {ROW_BYTES}

        @raftcs.query
        def view(self, number: int, count: int) -> str:
            for key in range(number * count, (number + 1) * count):
                self.rows.get(key)
            return self.rows.get(-1, '')
'''
# A ZMTP 3.1 greeting, the handshake of a DEALER, and a topology request.
OPENING = ((b'\xff' + bytes(8) + b'\x7f\x03\x01NULL').ljust(64, b'\0')
           + b'\x04\x1c\x05READY\x0bSocket-Type\0\0\0\x06DEALER\0\x0a\x94\xceRCS1\x01\x0a\x91\x90')
ADMIN = ('status', 'explain', 'service list', 'session list', 'service keys rows', 'table quota',
         'table list rows', 'table get rows rows 5', 'table scan rows rows --limit 1000',
         'timer list rows', 'timer pause rows', 'timer resume rows', 'deployment list rows',
         'snapshot', 'backup {}/backup', 'service export rows {}/export',
         'table export rows rows {}/rows.jsonl', 'service rename rows old',
         'service drop old --yes', 'service import rows {}/export')


class Monitored(TableCluster):
    def server(self, node, *more):
        http = f'127.0.0.1:{support.free_ports(1)[0]}'
        server = super().server(node, *more, '--set', f'server.http_listen={http}')
        server.metrics_url = f'http://{http}/metrics'
        return server


@contextlib.contextmanager
def started(count):
    with Monitored(count) as cluster:
        for node in range(1, count + 1):
            cluster.install(node, 'rows.run', program(SERVICE))
        cluster.found(range(1, count + 1))
        cluster.connect().service('rows').put(-1, 'first')
        yield cluster


def report(cluster, step):
    time.sleep(0.5)  # until the metrics are published
    with urllib.request.urlopen(cluster.servers[cluster.leader()].metrics_url) as response:
        text = response.read().decode()
    longest, term = (float(re.search(rf'^raftcs_{name} (\S+)', text, re.M)[1])
                     for name in ('longest_iteration_seconds', 'term'))
    print(f'| {step} | {longest * 1000:.0f} ms | term {term:.0f} |', flush=True)


async def watch(count, rows, fails_over):
    async with contextlib.AsyncExitStack() as stack:
        cluster = stack.enter_context(started(3))
        services = [(await stack.enter_async_context(raftcs.AsyncClient(
            {'client.endpoints': cluster.endpoints()}))).service('rows') for _ in range(10)]
        watches = [aiter(services[each % 10].view.watch(each, rows)) for each in range(count)]
        for each in watches[:10]:  # fetches the description once for each client
            await anext(each)
        await asyncio.gather(*map(anext, watches[10:]))
        report(cluster, f'{count} watchers of {rows} rows begin')
        changed = asyncio.gather(*map(anext, watches))
        await asyncio.sleep(1)
        if fails_over:
            cluster.servers[cluster.leader()].kill()
            await asyncio.sleep(8)
            report(cluster, 'they return to a new leader')
        await services[0].put(-1, 'second')
        await changed
        report(cluster, 'a row that all have read changes')


def idle(_):
    with started(1) as cluster, contextlib.ExitStack() as stack:
        stat, opened = Path(f'/proc/{cluster.servers[1].process.pid}/stat'), 0
        for count in 500, 2000, 5000:
            for opened in range(opened + 1, count + 1):
                stack.enter_context(socket.create_connection(
                    ('127.0.0.1', int(cluster.client[1].rsplit(':', 1)[1])))).sendall(OPENING)
            ticks = []
            for seconds in 1, 5:
                time.sleep(seconds)
                ticks.append(sum(map(int, stat.read_text().split()[13:15])))
            share = (ticks[1] - ticks[0]) / os.sysconf('SC_CLK_TCK') / seconds
            report(cluster, f'{count} idle connections take {share:.1%} of a core')


def admin(options):
    with started(1) as cluster:
        for first in range(0, int(options.gib * 2**30 / ROW_BYTES), FILL_ROWS):
            cluster.clients[0].service('rows').fill(first)
        report(cluster, f'{options.gib} GiB are written')
        for command in ADMIN:
            cluster.must(*command.format(cluster.folder).split(), timeout_ms=900_000)
            report(cluster, command.format('DIR'))


def main():
    cases = {'wide': lambda _: asyncio.run(watch(2000, 250, False)),
             'many': lambda _: asyncio.run(watch(50_000, 1, True)), 'idle': idle, 'admin': admin}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('directory')
    parser.add_argument('--only', nargs='+', choices=cases, default=cases)
    parser.add_argument('--gib', type=float, default=2)
    options = parser.parse_args()
    tempfile.tempdir = options.directory
    resource.setrlimit(resource.RLIMIT_NOFILE, resource.getrlimit(resource.RLIMIT_NOFILE)[1:] * 2)
    for case in options.only:
        cases[case](options)


if __name__ == '__main__':
    main()
