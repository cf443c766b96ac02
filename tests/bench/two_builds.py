#!/usr/bin/env python3
"""two_builds.py: runs budget.py with this build and another in turn; prints medians and ratios.

    tests/bench/two_builds.py OTHER_BUILD [--rounds N] [OPTION OF budget.py ...]

OTHER_BUILD is the build directory of another commit. A machine's speed changes from hour to hour,
so only such ratios tell what a change has gained.
"""
from __future__ import annotations

import argparse
import os
import pathlib
import re
import statistics
import subprocess
import sys

HERE = pathlib.Path(__file__).resolve().parent
BUILD = HERE.parents[1] / 'build' / 'release'
Figures = dict[tuple[str, str], float]  # by workload and unit


def measure(build: pathlib.Path, options: list[str]) -> Figures:
    """One run, on a new cluster."""
    said = subprocess.run([sys.executable, HERE / 'budget.py', *options],
                          env=os.environ | {'RAFTCS_BUILD_DIR': str(build)},
                          stdout=subprocess.PIPE, text=True, check=True).stdout
    figures: Figures = {}
    workload = ''
    for line in said.splitlines():
        if found := re.fullmatch(r'(\S+): ([\d,]+)/s', line):
            workload = found[1]
            figures[workload, 'commands a second'] = float(found[2].replace(',', ''))
        elif found := re.fullmatch(r'(.+) of the three servers for a command: (\S+)', line):
            figures[workload, found[1]] = float(found[2])
    return figures


def cell(values: list[float]) -> str:
    """The median, and the lowest and highest."""
    digits = 0 if max(values) >= 100 else 1
    return '{:,.{n}f} ({:,.{n}f} to {:,.{n}f})'.format(
        statistics.median(values), min(values), max(values), n=digits)


def main() -> None:
    """Prints the table."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument('other', metavar='OTHER_BUILD', type=pathlib.Path)
    parser.add_argument('--rounds', type=int, default=5)
    wanted, options = parser.parse_known_args()
    rounds = [[measure(build, options) for build in (BUILD, wanted.other.resolve())]
              for _ in range(wanted.rounds)]
    print('| workload | | this build | the other | ratio |\n' + '|---' * 5 + '|')
    for row in rounds[0][0]:
        ours, theirs = ([each[side][row] for each in rounds] for side in (0, 1))
        print(f'| {row[0]} | {row[1]} | {cell(ours)} | {cell(theirs)} | '
              f'{statistics.median(ours) / statistics.median(theirs):.2f} |')


if __name__ == '__main__':
    main()
