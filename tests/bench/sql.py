#!/usr/bin/env python3
"""sql.py: compares SQL on three nodes of raftcs, PostgreSQL and dqlite; prints a table.

    scripts/bench.sh sql DIR [--rounds N] [--seconds S] [--sessions N,N,...] [--kinds K,K,...]

DIR is on a real disk. A row is inserted, read by its key, or both with an UPDATE, as pgbench does
it; each session has one statement or transaction at a time. All is durable: PostgreSQL answers when
one of two standbys has it, too. All systems talk TCP, as they must between machines. PostgreSQL is
also measured over Unix sockets, which are faster. The medians of the rounds are compared.

Each session is a client process with one connection, in every system. dqlite's load
generator is a single process, so dqlite appears only in the rows with one session.
"""
from __future__ import annotations

import argparse
import json
import os
import re
import shutil
import statistics
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
BUILD = os.path.join(ROOT, 'build', 'release')
KINDS = {'sqlinsert': 'insert', 'sqlselect': 'read', 'sqlupdate': 'update, read, insert'}
SYSTEMS = ('raftcs', 'raftcs in the node', 'PostgreSQL', 'PostgreSQL, Unix sockets', 'dqlite')
Result = tuple[float, float]  # operations per second, and the median latency in ms


def raftcs(folder: str, seconds: float, loads: list[str], settings: list[str]) -> list[Result]:
    """Measures raftcs with raftcs-bench, which starts the servers."""
    shutil.rmtree(folder, ignore_errors=True)
    shapes = [f"{load}:1:procs={load.split(':')[1]}" for load in loads]
    said = subprocess.run(
        [os.path.join(BUILD, 'bin', 'raftcs-bench'), '--start', '3', '--dir', folder, '--plugins',
         os.path.join(BUILD, 'plugins-out'), '--keys', '100000', '--seconds', str(seconds),
         '--repeat', '1', '-o', 'json', *shapes, *settings],
        stdout=subprocess.PIPE, text=True, check=True).stdout
    return [(one['per_second'], one['p50_ms']) for one in json.loads(said)['results']]


def peer(name: str, folder: str, seconds: float, arguments: list[str]) -> list[Result]:
    """Measures another system with the script of this name."""
    said = subprocess.run(
        [os.path.join(HERE, 'peers', f'{name}.sh'), '-d', folder, '-s', str(round(seconds)),
         *arguments],
        stdout=subprocess.PIPE, text=True, check=True).stdout
    results = []
    for line in said.splitlines():
        values = dict(re.findall(r'(\S+)=([0-9.]+)', line))
        results.append((float(values['ops/s']), float(values['p50us']) / 1000))
    return results


def measure(system: str, folder: str, seconds: float, loads: list[str]) -> list[Result]:
    """One round of one system, on fresh data."""
    print(system, file=sys.stderr, flush=True)
    data = os.path.join(folder, 'data')
    try:
        if system.startswith('raftcs'):
            in_node = ['--server-set', 'plugins.in_node=*'] if 'node' in system else []
            return raftcs(data, seconds, loads, in_node)
        if 'Unix' in system:
            return peer('postgresql', data, seconds, ['-u', *loads])
        return peer(system.lower(), data, seconds, loads)
    finally:
        shutil.rmtree(data, ignore_errors=True)


def main() -> None:
    """Prints the table."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument('folder', metavar='DIR')
    parser.add_argument('--rounds', type=int, default=3)
    parser.add_argument('--seconds', type=float, default=4)
    parser.add_argument('--sessions', default='1,8,64')
    parser.add_argument('--kinds', default=','.join(KINDS))
    wanted = parser.parse_args()
    kinds = wanted.kinds.split(',')
    if not set(kinds) <= set(KINDS):
        parser.error('--kinds takes some of ' + ','.join(KINDS))
    loads = [f'{kind}:{sessions}' for sessions in wanted.sessions.split(',') for kind in kinds]
    rounds: dict[str, list[dict[str, Result]]] = {system: [] for system in SYSTEMS}
    for _ in range(wanted.rounds):
        for system in SYSTEMS:
            its = [load for load in loads if system != 'dqlite' or load.endswith(':1')]
            measured = measure(system, wanted.folder, wanted.seconds, its) if its else []
            rounds[system].append(dict(zip(its, measured)))
    print('| transaction, processes | ' + ' | '.join(SYSTEMS) + ' | to PostgreSQL (rounds) |')
    print('|---' * (len(SYSTEMS) + 2) + '|')
    for load in loads:
        kind, sessions = load.split(':')
        middle = {system: [statistics.median(each[load][i] for each in results) for i in (0, 1)]
                  for system, results in rounds.items() if load in results[0]}
        cells = ['{:,.0f}/s, {:.1f} ms'.format(*middle[system]) if system in middle
                 else 'not measured' for system in SYSTEMS]
        ratios = [ours[load][0] / theirs[load][0]
                  for ours, theirs in zip(rounds['raftcs'], rounds['PostgreSQL'])]
        print(f'| {KINDS[kind]}, {sessions} | ' + ' | '.join(cells) +
              f" | {middle['raftcs'][0] / middle['PostgreSQL'][0]:.2f} x"
              f' ({min(ratios):.2f} to {max(ratios):.2f}) |')


if __name__ == '__main__':
    main()
