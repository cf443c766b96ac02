#!/usr/bin/env python3
"""costs.py: compares the cost of a command, in reproducible counts, with the recorded cost.

  costs.py PROGRAM            compares with recorded.txt; cost_table.py has the limits
  costs.py PROGRAM --record   records the current counts, for a change that is worth it
  costs.py PROGRAM --release  also records them as those of the release

callgrind counts instructions from the entry into a component until it returns, which excludes the
test harness. DHAT counts the bytes that memcpy and its kin copy in the same components.
The counts are per command, summed over the three nodes.
"""
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile

from cost_table import CostTable, check_costs

RECORDED = pathlib.Path(__file__).with_name('recorded.txt')
# The C library's choice of memcpy must not depend on the processor, so select a baseline one.
PLAIN = {'GLIBC_TUNABLES': 'glibc.cpu.hwcaps=-AVX2,-AVX_Fast_Unaligned_Load,-AVX512F,-AVX512VL,'
                           '-AVX512BW,-ERMS,-FSRM'}
# As in costs.cpp.
COMMANDS = {'one': 1600, 'many': 6400, 'decoupled': 6400, 'kv': 6400, 'isolated': 6400,
            'table_one': 200, 'table_many': 6400, 'table_reads': 6400, 'table_idle': 200}
# The components that are counted for each load, and the prefixes of their function names.
PARTS = {'client': 'raftcs::client::Engine::', 'core': 'raftcs::server::Node::',
         'apply': 'raftcs::server::ApplyLane::run', 'kv': 'raftcs::rsm::Machine::apply',
         'executor': 'raftcs::server::ServiceExecutor::run',
         'worker': 'raftcs::tables::WorkerSlot::run'}
LOADS = {'one': ('client', 'core', 'apply'), 'many': ('client', 'core', 'apply'), 'kv': ('kv',),
         'decoupled': ('core', 'apply', 'executor'), 'isolated': ('kv',),
         'table_one': ('core', 'apply', 'worker'), 'table_many': ('core', 'apply', 'worker'),
         'table_reads': ('client', 'core', 'worker'), 'table_idle': ('core', 'apply')}


def entered(lines, prefix):
    """Instructions of all calls into a part from outside of it."""
    names, caller, callee, total, is_call = {}, '', '', 0, False

    def name_of(text):
        number, name = re.match(r'\((\d+)\)(?: (.*))?', text).groups()
        return names.setdefault(number, name)

    for line in lines:
        if is_call:
            is_call = False
            if callee.startswith(prefix) and not caller.startswith(prefix):
                total += int(line.split()[-1])
        elif line.startswith('fn='):
            caller = name_of(line[3:])
        elif line.startswith('cfn='):
            callee = name_of(line[4:])
        elif line.startswith('calls='):
            is_call = True
    return total


def copied_bytes(program, load, folder):
    out = os.path.join(folder, load + '.copies')
    subprocess.run(['valgrind', '-q', '--tool=dhat', '--mode=copy', '--num-callers=100',
                    '--dhat-out-file=' + out, program, load], check=True, stdout=subprocess.DEVNULL)
    with open(out, encoding='utf-8') as f:
        profile = json.load(f)
    total = 0
    for point in profile['pps']:
        stack = ' '.join(profile['ftbl'][frame] for frame in point['fs'])
        is_product = any(part in stack for part in PARTS.values()) and 'sim::' not in stack
        if is_product and 'count_load' in stack:
            total += point['tb']
    if total == 0:
        sys.exit(f'costs.py: found no copies in {load}; has a function been renamed?')
    return total / COMMANDS[load]


def measure(program):
    """{'one.core': instructions, 'one.syncs': ...}"""
    found = {}
    with tempfile.TemporaryDirectory() as folder:
        running = {}
        for load in LOADS:
            out = os.path.join(folder, load)
            running[load] = subprocess.Popen(
                ['valgrind', '-q', '--tool=callgrind', '--callgrind-out-file=' + out,
                 '--zero-before=costs_begin', program, load],
                stdout=subprocess.PIPE, text=True, env=os.environ | PLAIN)
        for load, parts in LOADS.items():
            told, _ = running[load].communicate(timeout=280)
            if running[load].returncode != 0:
                sys.exit(f'costs.py: {program} {load} ended with {running[load].returncode}')
            for line in told.splitlines():
                name, value = line.split()
                found[f'{load}.{name}'] = float(value)
            with open(os.path.join(folder, load), encoding='utf-8') as f:
                lines = f.read().splitlines()
            for part in parts:
                found[f'{load}.{part}'] = entered(lines, PARTS[part]) / COMMANDS[load]
        for load in ('table_one', 'table_many', 'table_reads'):
            found[f'{load}.copied_bytes'] = copied_bytes(program, load, folder)
    return found


def main():
    """The command line."""
    found = measure(sys.argv[1])
    if lost := CostTable(RECORDED, decimals=2).lines.keys() - found.keys():
        sys.exit(f'costs.py: nothing was counted for {", ".join(sorted(lost))}')
    check_costs(RECORDED, found, decimals=2)


if __name__ == '__main__':
    main()
