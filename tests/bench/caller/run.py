"""Measures what one caller sees, and prints a table of medians and their ratios.

  syncs    the leader's log syncs during 60 reads at 10 a second, linearizable and stale
  read     the latency of one row in a C client, compared with PostgreSQL and etcd
  python   the client's CPU time for one row and for 100, compared with psycopg2
  node     the client's CPU time for one row and for 100, compared with pg
  gateway  the gateway's CPU time for a typed query, compared with a raw one
  memory   the memory in which a C client reads a reply of 4.4 MB
  page     pages of 100 rows from a Python service with 64 in flight, compared with PostgreSQL

RAFTCS_BUILD_DIR selects an existing build. The bindings and headers are those of this checkout.
PORT is the first of the 30 ports that it uses on loopback.
"""
import argparse
import http.client
import signal
import statistics
import sys
import time
from contextlib import ExitStack, closing
from functools import partial
from pathlib import Path
from typing import Callable, Iterator, NamedTuple

import msgpack
from systems import HERE, ROWS, Reader, Systems, raftcs

from bench.transactions.clusters import PATIENCE, Cluster, Failed, counter, cpu
from rig.gateway import Gateway

SERVICES = {'C': 'accounts_c', 'Python': 'accounts'}
SPACED_READS, SPACING_S = 60, 0.1
METRICS_LAG_S = 0.25  # a node refreshes its metrics every 200 ms


class Row(NamedTuple):
    measure: str
    ours: float
    peer: str
    theirs: float


def alternate(options: argparse.Namespace, *runs: Callable[[], float]) -> list[float]:
    rounds = [[run() for run in runs] for _ in range(options.rounds)]
    return [statistics.median(each) for each in zip(*rounds)]


def measure_syncs(systems: Systems, _: argparse.Namespace) -> Iterator[Row]:
    def syncs() -> float:
        time.sleep(METRICS_LAG_S)
        return systems.cluster.log_syncs()

    def count(reader: Reader, kind: str) -> float:
        reader.ask(f'{kind} 1')
        before = syncs()
        for _ in range(SPACED_READS):
            time.sleep(SPACING_S)
            reader.ask(f'{kind} 1')
        return syncs() - before

    for language, service in SERVICES.items():
        with Reader(systems.raftcs_reader, systems.endpoint, service) as reader:
            yield Row(f'log syncs in {SPACED_READS} linearizable reads, {language} service',
                      count(reader, 'linearizable'), 'stale reads', count(reader, 'stale'))


def measure_read(systems: Systems, options: argparse.Namespace) -> Iterator[Row]:
    def latency_us(reader: Reader, kind: str) -> float:
        return reader.ask(f'{kind} {options.calls}')['p50us']

    with ExitStack() as stack:
        peer = stack.enter_context(Reader(systems.postgres_reader, systems.postgres_url))
        runs = {}
        for language, service in SERVICES.items():
            reader = stack.enter_context(Reader(systems.raftcs_reader, systems.endpoint, service))
            for kind in ('linearizable', 'stale'):
                runs[language, kind] = partial(latency_us, reader, kind)
        *ours, postgres, etcd = alternate(options, *runs.values(), partial(latency_us, peer, 'row'),
                                          systems.etcd_read_us)
    for (language, kind), median in zip(runs, ours):
        measure = f'{kind} read, {language} service, µs'
        yield Row(measure, median, 'PostgreSQL', postgres)
        if kind == 'linearizable':
            yield Row(measure, median, 'etcd', etcd)


def compare_clients(systems: Systems, options: argparse.Namespace, language: str, driver: str,
                    *program: object) -> Iterator[Row]:
    def cpu_us(reader: Reader, kind: str, calls: int) -> float:
        before = cpu(reader.process.pid)
        reader.ask(f'{kind} {calls}')
        return 1e6 * (cpu(reader.process.pid) - before) / calls

    with Reader(*program, systems.endpoint) as own, Reader(*program, systems.postgres_url) as peer:
        for kind, rows, calls in (('row', 'one row', options.calls),
                                  ('page', '100 rows', options.calls // 4)):
            for reader in (own, peer):
                reader.ask(f'{kind} {2 * calls}')  # Node.js compiles its hot functions meanwhile
            ours, theirs = alternate(options, *(partial(cpu_us, each, kind, calls)
                                                for each in (own, peer)))
            yield Row(f'{language} client, {rows}, CPU µs', ours, driver, theirs)


def measure_python(systems: Systems, options: argparse.Namespace) -> Iterator[Row]:
    return compare_clients(systems, options, 'Python', 'psycopg2', sys.executable,
                           HERE / 'reader.py')


def measure_node(systems: Systems, options: argparse.Namespace) -> Iterator[Row]:
    systems.prepare_node()
    return compare_clients(systems, options, 'Node.js', 'pg', 'node', HERE / 'reader.js')


def measure_gateway(systems: Systems, options: argparse.Namespace) -> Iterator[Row]:
    def post(path: str, body: bytes) -> None:
        connection.request('POST', path, body)
        response = connection.getresponse()
        reply = response.read()
        if response.status != 200 or b'owner' not in reply:
            raise Failed(f'{path} returned {response.status} {reply!r}')

    def cpu_us(path: str, body: bytes) -> float:
        post(path, body)
        calls, before = options.calls // 4, cpu(gateway.process.pid)
        for _ in range(calls):
            post(path, body)
        return 1e6 * (cpu(gateway.process.pid) - before) / calls

    with Gateway(systems.endpoint) as gateway, \
            closing(http.client.HTTPConnection('127.0.0.1', gateway.port)) as connection:
        for methods, service in ((8, 'accounts_c'), (58, 'wide')):
            typed, raw = alternate(
                options, partial(cpu_us, f'/v1/services/{service}/row', b'{"id": 7}'),
                partial(cpu_us, f'/v1/query/{service}', msgpack.packb(['row', 7])))
            yield Row(f'gateway, typed call, {methods} methods, CPU µs', typed, 'a raw call', raw)


def measure_memory(systems: Systems, options: argparse.Namespace) -> Iterator[Row]:
    def growth_mib() -> float:
        with Reader(systems.raftcs_reader, systems.endpoint, 'accounts') as reader:
            reader.ask('linearizable 1')
            before_kib = counter('status', 'VmRSS', reader.process.pid)
            reader.ask('all 1')
            return (counter('status', 'VmHWM', reader.process.pid) - before_kib) / 1024

    with raftcs.Client({'client.endpoints': systems.endpoint}) as client:
        reply = client.query('accounts', msgpack.packb(['page', 0, ROWS['accounts']]))
    yield Row('C client, memory for a large reply, MiB', alternate(options, growth_mib)[0],
              'the reply', len(reply.data) / 2**20)


def measure_page(systems: Systems, options: argparse.Namespace) -> Iterator[Row]:
    def rate(cluster: Cluster) -> float:
        cluster.load.ask(f'run page 64 0.1 {PATIENCE}')
        found = cluster.load.ask(f'run page 64 1 {PATIENCE}')
        return found['ops'] / found['seconds']

    ours, peer = alternate(options, partial(rate, systems.cluster), partial(rate, systems.postgres))
    yield Row('pages a second, Python service, 64 in flight', ours, 'PostgreSQL', peer)


MEASURES = {'syncs': measure_syncs, 'read': measure_read, 'python': measure_python,
            'node': measure_node, 'gateway': measure_gateway, 'memory': measure_memory,
            'page': measure_page}


def format_row(row: Row) -> str:
    ours, theirs = (f'{x:,.0f}' if x >= 100 else f'{x:.3g}' for x in (row.ours, row.theirs))
    ratio = f'{row.ours / row.theirs:.2f}' if row.theirs else '-'
    return f'| {row.measure} | {ours} | {row.peer} | {theirs} | {ratio} |'


def main() -> None:
    parser = argparse.ArgumentParser(prog='scripts/bench.sh caller', description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('folder', metavar='DIR', type=Path,
                        help='a folder on a real disk that the user postgres can reach')
    parser.add_argument('--only', nargs='+', choices=MEASURES, default=MEASURES, metavar='MEASURE')
    parser.add_argument('--rounds', type=int, default=3, help='default: 3')
    parser.add_argument('--calls', type=int, default=2000,
                        help='reads of one row in a round, by default 2000; pages and gateway '
                             'calls are a quarter of that')
    options = parser.parse_args()
    if options.rounds < 1 or options.calls < 4:
        parser.error('--rounds must be at least 1, and --calls at least 4')
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(2))
    with Systems(options.folder.resolve() / 'caller') as systems:
        print('| measure | raftcs | compared with | its figure | ratio |\n' + '|---' * 5 + '|')
        for name in options.only:
            for row in MEASURES[name](systems, options):
                systems.cluster.check_leader()
                print(format_row(row), flush=True)


if __name__ == '__main__':
    main()
