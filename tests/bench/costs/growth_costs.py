#!/usr/bin/env python3
"""growth_costs.py PROGRAM: checks that idle engines and pending barriers slow down no others.

callgrind counts the instructions of each load of growth_costs.cpp at two sizes.
"""
import subprocess
import sys
import tempfile

from costs import PARTS, entered

# Searches in trees grow with the logarithm, so each has a small allowance.
# The load, its two sizes, the components, and the highest ratio of their instructions.
LOADS = (('engines', 4, 44, (PARTS['core'], PARTS['apply']), 1.15),
         ('barriers', 100, 1600, ('raftcs::server::ReadBarriers::',), 1.5))


def instructions(program: str, load: str, size: int, parts: tuple[str, ...]) -> list[int]:
    with tempfile.NamedTemporaryFile('r') as out:
        subprocess.run(['valgrind', '-q', '--tool=callgrind', '--callgrind-out-file=' + out.name,
                        '--zero-before=costs_begin', program, load, str(size)], check=True)
        with open(out.name, encoding='utf-8') as profile:
            lines = profile.read().splitlines()
    return [entered(lines, part) for part in parts]


def main() -> None:
    has_grown = False
    for load, few, many, parts, ratio_max in LOADS:
        counts = (instructions(sys.argv[1], load, size, parts) for size in (few, many))
        for part, small, large in zip(parts, *counts):
            print(f'{part} {small:,} instructions beside {few} {load}, {large:,} beside {many}')
            has_grown |= large / small > ratio_max
    sys.exit('growth_costs.py: a cost grows with the size' if has_grown else 0)


if __name__ == '__main__':
    main()
