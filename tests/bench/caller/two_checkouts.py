#!/usr/bin/python3
"""Compares this checkout with another, whose release build must exist; 0.7 is the oldest.

Each runs its own cluster, bindings and load generators. The machine's speed changes within
seconds, so both clusters stay up and take short turns.
"""
import argparse
import os
import statistics
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path
from typing import Callable

ROOT = Path(__file__).resolve().parents[3]
FIRST_PORT = int(os.environ.get('PORT', 25400))
PORTS_PER_CHECKOUT = 30
MEASURES = {
    'read_c': 'a linearizable read, C service, µs',
    'read_python': 'a linearizable read, Python service, µs',
    'row': 'Python client, one row, CPU µs',
    'rows': 'Python client, 100 rows, CPU µs',
    'page': 'pages a second, 64 in flight',
    'sum': 'sums a second, 1 in flight',
    'transfer': 'transfers a second, 64 in flight',
    'new_order': 'new-orders a second, 64 in flight',
}


def serve(checkout: Path, folder: Path) -> None:
    """Answers each measure's name on the standard input with one figure."""
    sys.path[0] = str(checkout / 'tests/bench/caller')
    from systems import HERE, Reader, Systems

    sys.path.append(str(checkout / 'tests/bench/transactions'))
    from clusters import PATIENCE, cpu

    def latency_us(reader: Reader) -> float:
        return reader.ask('linearizable 300')['p50us']

    def cpu_us(kind: str, calls: int) -> float:
        before = cpu(python.process.pid)
        python.ask(f'{kind} {calls}')
        return 1e6 * (cpu(python.process.pid) - before) / calls

    def rate(method: str, in_flight: int) -> float:
        found = systems.cluster.load.ask(f'run {method} {in_flight} 0.3 {PATIENCE}')
        systems.cluster.settle()
        return found['ops'] / found['seconds']

    with Systems(folder) as systems:
        for table in ('stock', 'district'):
            systems.cluster.load.ask(f'fill {table}')
        of_c, of_python = (
            systems.enter_context(Reader(systems.raftcs_reader, systems.endpoint, service))
            for service in ('accounts_c', 'accounts'))
        python = systems.enter_context(Reader(sys.executable, HERE / 'reader.py', systems.endpoint))
        runs: dict[str, Callable[[], float]] = {
            'read_c': lambda: latency_us(of_c), 'read_python': lambda: latency_us(of_python),
            'row': lambda: cpu_us('row', 300), 'rows': lambda: cpu_us('page', 150),
            'page': lambda: rate('page', 64), 'sum': lambda: rate('total', 1),
            'transfer': lambda: rate('transfer', 64), 'new_order': lambda: rate('new_order', 64)}
        for line in sys.stdin:
            figure = runs[line.strip()]()
            systems.cluster.check_leader()
            print(figure, flush=True)


def start(checkout: Path, folder: Path, port: int) -> 'subprocess.Popen[str]':
    return subprocess.Popen(
        [sys.executable, __file__, '--serve', checkout, folder], text=True, bufsize=1,
        stdin=subprocess.PIPE, stdout=subprocess.PIPE,
        env=os.environ | {'RAFTCS_BUILD_DIR': str(checkout / 'build/release'), 'PORT': str(port),
                          'PYTHONPATH': str(checkout / 'tests')})


def ask(side: 'subprocess.Popen[str]', measure: str) -> float:
    assert side.stdin and side.stdout
    print(measure, file=side.stdin)
    return float(side.stdout.readline() or sys.exit(f'a checkout failed at the measure {measure}'))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('checkout', metavar='OTHER_CHECKOUT', type=Path)
    parser.add_argument('folder', metavar='DIR', type=Path, help='a folder on a real disk')
    parser.add_argument('--rounds', type=int, default=25, help='default: 25')
    parser.add_argument('--serve', action='store_true', help=argparse.SUPPRESS)
    options = parser.parse_args()
    other, folder = options.checkout.resolve(), options.folder.resolve()
    if options.serve:
        return serve(other, folder)
    with ExitStack() as stack:
        sides = [stack.enter_context(start(checkout, folder / f'checkout-{n}',
                                           FIRST_PORT + n * PORTS_PER_CHECKOUT))
                 for n, checkout in enumerate((ROOT, other))]
        print('| measure | this checkout | the other | ratio |\n' + '|---' * 4 + '|')
        for measure, title in MEASURES.items():
            _warm_up, *rounds = [[ask(side, measure) for side in sides]
                                 for _ in range(options.rounds + 1)]
            ours, theirs = map(statistics.median, zip(*rounds))
            print(f'| {title} | {ours:,.1f} | {theirs:,.1f} | {ours / theirs:.2f} |', flush=True)


if __name__ == '__main__':
    main()
