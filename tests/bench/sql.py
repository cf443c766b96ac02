#!/usr/bin/env python3
"""sql.py: SQL on three nodes, raftcs beside PostgreSQL and dqlite, by turns; prints a table.

    scripts/bench.sh sql DIR [--rounds N] [--seconds S] [--sessions N,N,...] [--kinds K,K,...]

DIR is on a real disk. A row is inserted, read by its key, or both with an UPDATE, as pgbench does
it; each session has one statement or transaction at a time. All is durable: PostgreSQL answers when
one of two standbys has it, too. All systems talk TCP, as they must between machines. PostgreSQL is
also measured over Unix sockets, which are faster. The medians of the rounds are compared.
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
Result = tuple[float, float]  # a second, and the median in ms


def raftcs(folder: str, seconds: float, loads: list[str], settings: list[str]) -> list[Result]:
    """By raftcs-bench, which starts the servers."""
    shutil.rmtree(folder, ignore_errors=True)
    said = subprocess.run(
        [os.path.join(BUILD, 'bin', 'raftcs-bench'), '--start', '3', '--dir', folder, '--plugins',
         os.path.join(BUILD, 'plugins-out'), '--keys', '100000', '--seconds', str(seconds),
         '--repeat', '1', '-o', 'json', *(f'{load}:1' for load in loads), *settings],
        stdout=subprocess.PIPE, text=True, check=True).stdout
    return [(one['per_second'], one['p50_ms']) for one in json.loads(said)['results']]


def peer(name: str, folder: str, seconds: float, arguments: list[str]) -> list[Result]:
    """By the script of this name."""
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
    parser.add_argument('--sessions', default='1,64,1000')
    parser.add_argument('--kinds', default=','.join(KINDS))
    wanted = parser.parse_args()
    kinds = wanted.kinds.split(',')
    if not set(kinds) <= set(KINDS):
        parser.error('--kinds takes some of ' + ','.join(KINDS))
    loads = [f'{kind}:{sessions}' for sessions in wanted.sessions.split(',') for kind in kinds]
    rounds: dict[str, list[list[Result]]] = {system: [] for system in SYSTEMS}
    for _ in range(wanted.rounds):
        for system in SYSTEMS:
            rounds[system].append(measure(system, wanted.folder, wanted.seconds, loads))
    print('| transaction, sessions | ' + ' | '.join(SYSTEMS) + ' | to PostgreSQL (rounds) |')
    print('|---' * (len(SYSTEMS) + 2) + '|')
    for i, load in enumerate(loads):
        kind, sessions = load.split(':')
        middle = {system: [statistics.median(each[i][part] for each in results) for part in (0, 1)]
                  for system, results in rounds.items()}
        cells = [f'{rate:,.0f}/s, {p50:.1f} ms' for rate, p50 in middle.values()]
        ratios = [ours[i][0] / theirs[i][0]
                  for ours, theirs in zip(rounds['raftcs'], rounds['PostgreSQL'])]
        print(f'| {KINDS[kind]}, {sessions} | ' + ' | '.join(cells) +
              f" | {middle['raftcs'][0] / middle['PostgreSQL'][0]:.2f} x"
              f' ({min(ratios):.2f} to {max(ratios):.2f}) |')


if __name__ == '__main__':
    main()
