#!/usr/bin/env python3
"""large_database.py: one server with an SQL service of so many GiB, with default settings.

  large_database.py [--gib N] [--snapshots N] [--behind N]

Prints the memory that the server takes while the database grows. Then how long single writes of
100 KB take, without and with the snapshots that they make due. Then how long a start takes after
kill -9, until the first answer. Needs the space and 2 GiB more in the folder for temporary files,
on a real disk.
"""
from __future__ import annotations

import argparse
import os
import random
import shutil
import time
from typing import Any

from rig import suite, support

BLOB_BYTES = 100_000
ROWS = 640  # in a command: 64 MB
LOOK_EVERY = 20  # writes
QUIET_S = 5
GROW = f"""insert into big(v) with recursive c(i) as
           (select 1 union all select i + 1 from c where i < {ROWS})
           select randomblob({BLOB_BYTES}) from c"""


def ask(client: Any, what: str, sql: str, *values: Any) -> Any:
    """Runs one statement and returns its rows."""
    payload = suite.msgpack.pack(['run', [[sql, list(values)]], None, 1, time.time_ns() >> 10])
    reply = getattr(client, what)('big', payload, timeout=600)
    if reply.app_code != 0:
        raise SystemExit(f'{sql}: {reply}')
    return suite.msgpack.unpack(reply.data)[0][1]


def memory_mib(server: int) -> int:
    """Returns the memory that the server and its services' processes have allocated."""
    total = 0
    for pid in [server, *support.processes_of(server)]:
        with open(f'/proc/{pid}/status', encoding='ascii') as file:
            total += next(int(line.split()[1]) for line in file if line.startswith('RssAnon'))
    return total >> 10


def files_of(client: Any) -> Any:
    """Returns the status of the service's state files."""
    return next(each['files'] for each in client.admin('status')['services']
                if each['name'] == 'big')


def rewrite(client: Any, rows: int) -> list[float]:
    """Rewrites rows one at a time until a snapshot starts, and returns each write's milliseconds.
    The snapshot started during the last LOOK_EVERY writes."""
    found = []
    before = changed = 0
    while changed >= before:
        for _ in range(LOOK_EVERY):
            begin = time.monotonic()
            ask(client, 'submit', f'update big set v = randomblob({BLOB_BYTES}) where id = ?',
                random.randint(1, rows))
            found.append((time.monotonic() - begin) * 1e3)
        before, changed = changed, files_of(client)['changed_bytes']
    return found


def wait_until_quiet(client: Any) -> None:
    """Waits until no checkpoint or merge is in progress and all data is on disk."""
    time.sleep(QUIET_S)
    while files_of(client).get('merge'):
        time.sleep(QUIET_S)
    os.sync()


def show(name: str, found: list[float]) -> None:
    """Prints the median, the 99th percentile and the maximum."""
    found = sorted(found)
    print(f'{name:32} median {found[len(found) // 2]:.1f} ms, 99 % '
          f'{found[len(found) * 99 // 100]:.1f} ms, longest {found[-1]:.1f} ms', flush=True)


def main() -> None:
    """Grows the database and runs the measurements."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument('--gib', type=float, default=5)
    parser.add_argument('--snapshots', type=int, default=5)
    parser.add_argument('--behind', type=int, default=2000, help='commands before the kill')
    wanted = parser.parse_args()
    with support.Cluster(1, (), plugins=('kv.so', 'sql.so')) as cluster:
        server = cluster.servers[1]
        cluster.cli('service', 'create', 'big', 'org.raftcs.sql')
        with suite.raftcs.Client({'client.endpoints': cluster.endpoints}) as client:
            ask(client, 'submit', 'create table big(id integer primary key, v)')
            ask(client, 'submit', 'create table small(k integer primary key, n)')
            ask(client, 'submit', 'insert into small with recursive c(i) as (select 0 union all'
                ' select i + 1 from c where i < 99) select i, 0 from c')
            commands = int(wanted.gib * (1 << 30) / (ROWS * BLOB_BYTES))
            begin, used = time.monotonic(), shutil.disk_usage(cluster.folder).used
            for done in range(1, commands + 1):
                ask(client, 'submit', GROW)
                if done % max(1, commands // 10) == 0:
                    print(f'{done * ROWS * BLOB_BYTES / (1 << 30):6.1f} GiB  '
                          f'{memory_mib(server.process.pid)} MiB of memory  '
                          f"{shutil.disk_usage(cluster.folder).used - used >> 20} MiB of disk  "
                          f'{time.monotonic() - begin:.0f} s', flush=True)
            rewrite(client, commands * ROWS)
            wait_until_quiet(client)
            runs, pauses = [], []
            for _ in range(1 + wanted.snapshots):
                runs.append(rewrite(client, commands * ROWS))
                pauses.append(files_of(client)['pause_us'] / 1e3)
            show('the pause as a snapshot begins', pauses)
            show('writes without a snapshot', runs[0][:-LOOK_EVERY])
            show('while they are saved and merged', [ms for each in runs[1:] for ms in each])
            for _ in range(wanted.behind):
                ask(client, 'submit', 'update small set n = n + 1 where k = 1')
            print(f"{files_of(client)['changed_bytes'] >> 20} MiB have changed since the last one")
        server.kill()
        begin = time.monotonic()
        server.start(600)
        with suite.raftcs.Client({'client.endpoints': cluster.endpoints}) as client:
            count = ask(client, 'query', 'select max(id) from big')
            print(f'start after kill -9, first answer {time.monotonic() - begin:.2f} s')
        if count != [[commands * ROWS]]:
            raise SystemExit(f'rows are missing: {count}')


if __name__ == '__main__':
    main()
