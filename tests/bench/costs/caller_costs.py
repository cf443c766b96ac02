"""Counts the work of one read, and compares it with caller_recorded.txt (cost_table.py).

  log      log entries for a linearizable read after a pause, of a query that ignores the time
  gateway  the queries that the gateway sends for a typed query and for a typed command
  python   function calls in the Python client, for one row and for 100 dataclasses, with and
           without the C extension
  node     function calls in the Node.js client, for one row and for 100
  kernel   sleeps and system calls of a C client, and of the leader of three with its workers

Timers add work to some calls, so each count is the minimum or the median of several calls.
"""
import argparse
import importlib
import json
import re
import statistics
import subprocess
import sys
import tempfile
import time
from functools import partial
from pathlib import Path
from typing import Any, Callable, Iterator
from unittest import mock

import kernel_costs as kernel
from cost_table import check_costs
from rig.table_cluster import TableCluster, has_no_service_threads
from bench.caller import accounts
from bench.transactions.clusters import family
from rig.gateway import Gateway
from bench.caller.systems import Reader, compile_c, compile_reader

from raftcs import _extension

HERE = Path(__file__).resolve().parent
RECORDED = HERE / 'caller_recorded.txt'
SERVICES = {'c': 'accounts_c', 'python': 'accounts'}
SAMPLES, KERNEL_SAMPLES = 9, 60
PAUSE_S = 0.07  # longer than the time of a query may lag
# A read starts this timer. By default it would end within every sample on a slow machine.
SETTINGS = [*kernel.SETTINGS, 'raft.spare_interval_ms=100']
NEVER_FREE = re.compile(r'\.(query|row|page|client|leader)\.')
Counts = Iterator[tuple[str, int]]


class AccountsCluster(TableCluster):
    def __init__(self, count: int, programs: Path) -> None:
        super().__init__(count, SETTINGS)
        self.programs = programs  # not with the data, because /dev/shm may be mounted noexec

    def folder_of(self, node: int) -> Path:
        return self.programs / 'plugins'

    def start(self, has_python: bool) -> None:
        self.folder_of(1).mkdir()
        compile_c('accounts.c', self.folder_of(1) / 'accounts_c.so', '-shared', '-fPIC')
        if has_python:
            self.install(1, 'accounts.run', Path(accounts.__file__).read_bytes())
        self.found(tuple(self.client))
        self.session = self.connect()
        for name in SERVICES.values() if has_python else [SERVICES['c']]:
            self.wait(name, lambda: self.cli('service', 'describe', name).returncode == 0)
            self.session.service(name).fill(0, 100)

    def median_increase(self, field: Callable[[Any], int], call: Callable[[], object]) -> int:
        """How much a call adds to a field of the leader's status. Its metrics would lag."""
        values = [field(self.session.admin('status'))]
        for _ in range(SAMPLES):
            call()
            values.append(field(self.session.admin('status')))
        return int(statistics.median(after - before for before, after in zip(values, values[1:])))


def count_log_entries(cluster: AccountsCluster) -> Counts:
    def read_after_pause(row: Callable[[int], object]) -> None:
        time.sleep(PAUSE_S)
        row(7)

    for language, service in SERVICES.items():
        yield f'{language}_service.entries', cluster.median_increase(
            lambda status: status['last_index'],
            partial(read_after_pause, cluster.session.service(service).row))


def count_gateway_queries(cluster: AccountsCluster) -> Counts:
    def post(method: str, **arguments: int) -> None:
        answer = gateway.ask('POST', f'/v1/services/accounts/{method}', json.dumps(arguments))
        assert answer.status == 200, answer

    with Gateway(cluster.endpoints()) as gateway:
        for kind, call in (('query', partial(post, 'row', id=7)),
                           ('command', partial(post, 'fill', first=0, end=1))):
            yield f'{kind}.queries', cluster.median_increase(
                lambda status: status['counters']['queries'], call)


def count_python_calls(cluster: AccountsCluster) -> Counts:
    def calls_of(query: Callable[[], object]) -> int:
        events = []
        sys.setprofile(lambda _frame, event, _argument: events.append(event))
        query()
        sys.setprofile(None)
        return events.count('call') + events.count('c_call')

    def counts(prefix: str) -> Counts:
        service = cluster.session.service(importlib.reload(accounts).Accounts)  # with new codecs
        for kind, query in (('row', lambda: service.row(7)),
                            ('page', lambda: service.page(0, 100))):
            yield f'{prefix}{kind}.calls', min(calls_of(query) for _ in range(SAMPLES))

    with mock.patch.object(_extension, 'compiled', None):
        yield from counts('')
    if _extension.compiled is None:
        print(f'skipped: the C extension is {_extension.status}')
    else:
        yield from counts('compiled.')


def count_node_calls(cluster: AccountsCluster) -> Counts:
    output = subprocess.check_output(['node', HERE / 'node_calls.js', cluster.endpoints()])
    for kind, count in json.loads(output).items():
        yield f'{kind}.calls', count


def count_reads(reader: Reader, name: str, count: Callable[[], int]) -> Counts:
    """The test has the lowest priority, so all other threads are asleep whenever it counts."""
    def cost_of(line: str, samples: int) -> int:
        return kernel.cost_of(partial(reader.ask, line), count, samples, settle_s=0)

    overhead = cost_of('stale 0', SAMPLES)  # the reader's own input and output
    for kind in ('linearizable', 'stale'):
        yield f'{kind}.{name}', cost_of(f'{kind} 1', KERNEL_SAMPLES) - overhead


def count_kernel_work(cluster: AccountsCluster) -> Counts:
    program = compile_reader(cluster.programs)
    nodes = [server.process.pid for server in cluster.servers.values()]
    with Reader(program, cluster.client[cluster.leader()], SERVICES['c']) as reader:
        reader.ask('linearizable 1')
        cluster.wait('idle nodes', lambda: all(map(has_no_service_threads, nodes)))
        leader = cluster.servers[cluster.leader()].process.pid
        kernel.confine_all(family(reader.process.pid, *nodes))
        # A read asks both followers if they stored the last entry before the leader did. Only
        # the fixed priorities make that order certain.
        cluster.session.admin('log_timestamp')
        cluster.must('status', '--converged')
        for part, pids in (('client', [reader.process.pid]), ('leader', family(leader))):
            yield from count_reads(reader, f'{part}.sleeps',
                                   partial(kernel.sleeps_of, kernel.threads_of(pids)))
            with kernel.system_call_counter(cluster, pids) as count:
                yield from count_reads(reader, f'{part}.system_calls', count)


# The kernel's counts come last, because they leave this process with a real-time priority.
GROUPS = {'log': count_log_entries, 'gateway': count_gateway_queries, 'python': count_python_calls,
          'node': count_node_calls, 'kernel': count_kernel_work}


def measure(groups: list[str]) -> Counts:
    with tempfile.TemporaryDirectory() as programs:
        tempfile.tempdir = '/dev/shm'
        # Only the kernel's counts depend on a quorum.
        with AccountsCluster(3 if 'kernel' in groups else 1, Path(programs)) as cluster:
            cluster.start(has_python=groups != ['kernel'])
            for group in filter(groups.__contains__, GROUPS):
                yield from ((f'{group}.{name}', count) for name, count in GROUPS[group](cluster))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--only', nargs='+', choices=GROUPS, default=list(GROUPS), metavar='GROUP')
    parser.add_argument('--record', action='store_true', help=f'update {RECORDED.name}')
    parser.add_argument('--release', action='store_true', help='also its counts of the release')
    options = parser.parse_args()
    if 'kernel' in options.only:
        kernel.skip_without_priorities()
    found = dict(measure(options.only))
    if lost := [name for name, count in found.items() if count <= 0 and NEVER_FREE.search(name)]:
        sys.exit(f'caller_costs.py: nothing was counted for {", ".join(lost)}; fix the counter')
    check_costs(RECORDED, found, decimals=0)


if __name__ == '__main__':
    main()
