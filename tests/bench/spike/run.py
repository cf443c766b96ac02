#!/usr/bin/env python3
"""Offers a service more calls than it can run, and measures what its callers and others get.

    scripts/bench.sh spike DIR [--seconds S] [--ms N...] [--factors N...]
                               [--ways W...] [--kinds K...]
    scripts/bench.sh spike DIR --shared [--seconds S]

Three nodes with default settings. Four clients call a method that sleeps, with a timeout of 1 s and
two retries: at 40 % of its capacity, then at a multiple of it, then at 40 % again. Meanwhile one
client calls it at 5 %, and one calls another service. Those two connect directly and never retry.

With --shared, one client calls two table services and kv in turn, on slow disks.
"""
import argparse
import itertools
import resource
import subprocess
import sys
import tempfile
import time

from rig.table_cluster import BUILD, TableCluster, program

import shared
from rig.gateway import Gateway

BEFORE_S, AFTER_S, SETTLING_S = 2, 5, 1
SERVICE = '''
    @raftcs.service('org.bench.%s')
    class Service:
        %s

        @raftcs.command
        def work(self, ctx: raftcs.Context, ms: int) -> None:
            if ms:
                time.sleep(ms / 1000)
            self.rows[0] = ms

        @raftcs.query
        def look(self, ms: int) -> None:
            time.sleep(ms / 1000)
'''
TABLE = 'rows = raftcs.Table(int, int)'
STATES = {'tables': TABLE, 'other': TABLE, 'plain': 'def __init__(self): self.rows = {}'}
# The service, the method, and how many calls run at once.
KINDS = {'command': ('tables', 'work', 1), 'query': ('tables', 'look', 4),
         'deterministic-command': ('plain', 'work', 1), 'deterministic-query': ('plain', 'look', 1)}


def start_load(*arguments):
    return subprocess.Popen([BUILD / 'tests/bench/bench_spike', *map(str, arguments)],
                            stdout=subprocess.PIPE, text=True)


def rows_of(load):
    """Each has a tenth of a second, and its attempts that succeeded, failed and timed out."""
    output = load.communicate()[0]
    if load.returncode != 0:
        sys.exit('the load has failed')
    return [tuple(map(int, line.split())) for line in output.splitlines()]


def sleep_seconds(ms):
    count, begun = max(200 // ms, 1), time.monotonic()
    for _ in range(count):
        time.sleep(ms / 1000)
    return (time.monotonic() - begun) / count


def measure(endpoints, target, kind, ms, factor, seconds):
    service, method, workers = KINDS[kind]
    capacity, end_s = workers / sleep_seconds(ms), BEFORE_S + seconds
    crowd, modest, other = map(rows_of, [
        start_load(target, service, method, ms, 4, 3, BEFORE_S, 0.4 * capacity,
                   seconds, factor * capacity, AFTER_S, 0.4 * capacity),
        start_load(endpoints, service, method, ms, 1, 1, end_s, 0.05 * capacity),
        start_load(endpoints, 'other', method, 0, 1, 1, end_s, 20)])
    during = [row for row in crowd + modest if BEFORE_S + SETTLING_S <= row[0] / 10 < end_s]
    _, done, refused, unknown = map(sum, zip(*during))
    last_failure_s = max((row[0] + 1) / 10 for row in crowd if any(row[2:]))
    return (f'{done / capacity / (seconds - SETTLING_S):.0%}',
            f'{unknown / (done + refused + unknown):.1%}',
            f'{max(last_failure_s - end_s, 0):.1f} s',
            *(sum(sum(row[2:]) for row in rows) for rows in (modest, other)))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('directory')
    parser.add_argument('--seconds', type=int, default=20)
    parser.add_argument('--ms', type=int, nargs='+', default=(1, 10, 100), choices=range(1, 128),
                        metavar='N')
    parser.add_argument('--factors', type=int, nargs='+', default=(2, 10))
    parser.add_argument('--ways', nargs='+', default=('direct', 'http'), choices=('direct', 'http'))
    parser.add_argument('--kinds', nargs='+', default=('command', 'query'), choices=KINDS)
    parser.add_argument('--shared', action='store_true')
    options = parser.parse_args()
    tempfile.tempdir = options.directory
    resource.setrlimit(resource.RLIMIT_NOFILE, resource.getrlimit(resource.RLIMIT_NOFILE)[1:] * 2)
    with (shared.SlowDisks if options.shared else TableCluster)(3) as cluster:
        for node, (name, state) in itertools.product((1, 2, 3), STATES.items()):
            cluster.install(node, f'{name}.run', program(SERVICE % (name, state)))
        cluster.found((1, 2, 3))
        for name in STATES:
            cluster.connect().service(name).work(0)
        if options.shared:
            return shared.report(cluster, options.seconds)
        print('| kind | way | ms | load | goodput | timed out | last failure after '
              '| failures within a share | of another service |\n' + '|---' * 9 + '|')
        with Gateway(cluster.endpoints(), '--timeout', 1000) as gateway:
            for case in itertools.product(options.kinds, options.ways, options.ms, options.factors):
                kind, way, ms, factor = case
                target = gateway.port if way == 'http' else cluster.endpoints()
                figures = measure(cluster.endpoints(), target, kind, ms, factor, options.seconds)
                print('|', ' | '.join(map(str, case + figures)), '|', flush=True)


if __name__ == '__main__':
    main()
