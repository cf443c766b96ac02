"""Counts the system calls and sleeps of a node and its workers for one call of a table plugin.

The node runs on one processor with fixed real-time priorities, and the log is in memory. So its
threads take the same steps in the same order for each call, even on a busy machine. A call that
coincides with a timer costs more, and is ignored.
"""
import os
import re
import subprocess
import sys
import tempfile
import time
from contextlib import contextmanager
from itertools import accumulate, repeat
from pathlib import Path

from cost_table import check_costs
from rig.table_cluster import BUILT, TableCluster, has_no_service_threads, support

RECORDED = Path(__file__).with_name('kernel_recorded.txt')
SAMPLES = 100
SKIPPED = 77
SETTINGS = ['log.segment_bytes=1MiB', 'log.disk_reserve_bytes=0']
TEST, WORKER, CORE, TRACER = 1, 2, 3, 4  # priorities
CALL = re.compile(r'^\d+ +\w+\(', re.M)
SETTLE_S = 0.02  # longer than a thread waits before its idle work


def confine(thread, priority):
    os.sched_setaffinity(thread, {min(os.sched_getaffinity(0))})
    os.sched_setscheduler(thread, os.SCHED_FIFO, os.sched_param(priority))


def threads_of(pids):
    return [each for pid in pids for each in Path(f'/proc/{pid}/task').iterdir()]


def confine_all(pids):
    for thread in threads_of(pids):
        confine(int(thread.name), CORE if (thread / 'comm').read_text() == 'rcs-core\n' else WORKER)
    confine(0, TEST)


def sleeps_of(threads):
    return sum(int(re.search(r'^voluntary_ctxt_switches:\s*(\d+)', (each / 'status').read_text(),
                             re.M)[1]) for each in threads)


def cost_of(call, count, samples=SAMPLES, settle_s=SETTLE_S):
    counts = [count()]
    for _ in range(samples):
        call()
        time.sleep(settle_s)
        counts.append(count())
    return min(after - before for before, after in zip(counts, counts[1:]))


@contextmanager
def system_call_counter(cluster, pids):
    trace = Path(cluster.folder, 'trace')
    command = ['strace', '-qq', '-f', '-o', trace, '-p', ','.join(map(str, pids))]
    with subprocess.Popen(command) as strace:
        try:
            confine(strace.pid, TRACER)
            cluster.wait('strace, which needs the permission to attach', lambda: all(
                'TracerPid:\t0\n' not in (each / 'status').read_text()
                for each in threads_of(pids)))
            with trace.open() as lines:
                totals = accumulate(len(CALL.findall(lines.read())) for _ in repeat(None))
                yield lambda: next(totals)
        finally:
            strace.terminate()


def measure(cluster):
    cluster.install(1, 'tally.so', (BUILT / 'tables_tally.so').read_bytes())
    cluster.found((1,))
    tally = cluster.connect().service('tally')
    tally.add('a', 1)
    node = cluster.servers[1].process.pid
    cluster.wait('an idle node', lambda: has_no_service_threads(node))
    pids = [node, *support.processes_of(node)]
    threads = threads_of(pids)
    confine_all(pids)

    def command():
        tally.add('a', 1)

    sleeps = cost_of(command, lambda: sleeps_of(threads))
    with system_call_counter(cluster, pids) as count:
        return {'command.sleeps': sleeps, 'command.system_calls': cost_of(command, count)}


def skip_without_priorities():
    if subprocess.run(['chrt', '--fifo', str(TRACER), 'true'], check=False).returncode != 0:
        print('skipped: exact counts need the permission to use real-time priorities')
        sys.exit(SKIPPED)


def main():
    skip_without_priorities()
    tempfile.tempdir = '/dev/shm'
    with TableCluster(1, SETTINGS) as cluster:
        found = measure(cluster)
    if not all(count > 0 for count in found.values()):
        sys.exit(f'kernel_costs.py: a counter has counted nothing: {found}')
    check_costs(RECORDED, found, decimals=0)


if __name__ == '__main__':
    main()
