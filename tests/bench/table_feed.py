"""Measures the change feed and `raftcs table copy`, for tables.py."""
import collections
import concurrent.futures
import contextlib
import re
import sqlite3
import statistics
import subprocess
import sys
import time
from pathlib import Path

from rig.table_cluster import TableCluster, support

from raftcs.msgpack import pack

CHANGES_PER_SECOND = 5000


@contextlib.contextmanager
def followed_copy(cluster):
    """Yields the process and its file once that has a whole state."""
    file = Path(cluster.folder, 'copy.db')
    command = [support.CLI, '-e', cluster.endpoints(), 'table', 'copy', 'kv', file, '--follow']
    with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as process:
        try:
            if not any('following from' in line for line in process.stderr):
                sys.exit('the copy has failed')
            yield process, file
        finally:
            process.terminate()


def compare_rates(cluster, puts, rounds):
    rates = {'off': [], 'on': []}
    for _ in range(rounds):
        for state, words in ('off', ['--off']), ('on', ['--keep', '8MiB']):
            cluster.must('table', 'feed', 'kv', *words)
            rates[state].append([each['per_second'] for each in puts()])
    off, on = (list(map(statistics.median, zip(*runs))) for runs in rates.values())
    print('\n| change feed | 1 in flight | 64 | 1,024 |\n|---|---|---|---|')
    print('| off |', *(f'{rate:,.0f} |' for rate in off))
    print('| on |', *(f'{rate:,.0f} ({rate / base:.2f}) |' for rate, base in zip(on, off)))


def put_steadily(client, seconds):
    """Returns the rate that it has reached."""
    pending, count, begun = collections.deque(), 0, time.monotonic()
    while (elapsed := time.monotonic() - begun) < seconds:
        while count < elapsed * CHANGES_PER_SECOND:
            count += 1
            pending.append(client.start_submit('kv', pack(['put', str(count % 10_000), 'v' * 100])))
            if len(pending) > 500:
                pending.popleft().result()
        time.sleep(0.005)
    for each in pending:
        each.result()
    return count / (time.monotonic() - begun)


def measure_lag(cluster, seconds):
    """From the reply to a command until a reader of the file sees its row."""
    service = cluster.connect().service('kv')
    lags = []
    with followed_copy(cluster) as (_, file), contextlib.closing(sqlite3.connect(file)) as db, \
            concurrent.futures.ThreadPoolExecutor() as threads:
        load = threads.submit(put_steadily, cluster.connect(), seconds)
        while not load.done():
            mark = str(len(lags))
            service.put('mark', mark)
            begun = time.monotonic()
            while db.execute("select value from rows where key = 'mark'").fetchall() != [(mark,)]:
                time.sleep(0.002)
            lags.append(time.monotonic() - begun)
            time.sleep(0.07)
    print(f'\nAt {load.result():,.0f} changes a second, a followed copy lags by '
          f'{statistics.median(lags) * 1000:.0f} ms (median), at most {max(lags) * 1000:.0f} ms.')


def measure_feed(start, puts, options):
    with TableCluster(3) as cluster:
        start(cluster)
        puts(cluster, 10_000, 0.1, [1])
        compare_rates(cluster, lambda: puts(cluster, 10_000, options.seconds, (1, 64, 1024)),
                      options.feed_rounds)
        measure_lag(cluster, 5 * options.seconds)
    print('\n| rows | time to copy | memory of the tool |\n|---|---|---|')
    for rows in 100_000, 1_000_000:
        with TableCluster(3) as cluster:
            start(cluster)
            puts(cluster, rows, 0.1, [1])
            cluster.must('table', 'feed', 'kv', '--keep', '8MiB')
            begun = time.monotonic()
            with followed_copy(cluster) as (process, _):
                status = Path(f'/proc/{process.pid}/status').read_text()
                peak_kib = int(re.search(r'VmHWM:\s*(\d+)', status)[1])
                print(f'| {rows:,} | {time.monotonic() - begun:.1f} s | {peak_kib >> 10} MiB |')
