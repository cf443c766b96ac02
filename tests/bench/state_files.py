#!/usr/bin/env python3
"""state_files.py: an SQL service of 1 and 20 times its memory budget, compared with kv.

  state_files.py [--memory-mib N] [--seconds N]

One server in the folder for temporary files, which must be on a real disk. Rows of 1,000 bytes are
changed and read at random, 64 at a time. Then a snapshot is taken under this load, and the server
is killed and started again.
"""
from __future__ import annotations

import argparse
import collections
import concurrent.futures
import random
import time
from typing import Any, Callable

from rig import suite, support

VALUE = b'x' * 1000
IN_FLIGHT = 64
Begin = Callable[[Any, int], Any]


def sql(client: Any, what: str, statement: str, values: list[Any]) -> Any:
    """Begins one statement."""
    payload = suite.msgpack.pack(['run', [[statement, values]]])
    if what == 'query':
        return Reader(client, 'sql', payload)
    return client.start_submit('sql', payload, timeout=600)


def put_sql(client: Any, key: int) -> Any:
    """Changes a row, or adds it."""
    return sql(client, 'submit', 'insert or replace into t values (?, ?)', [key, VALUE])


def get_sql(client: Any, key: int) -> Any:
    """Reads a row."""
    return sql(client, 'query', 'select v from t where k = ?', [key])


def put_kv(client: Any, key: int) -> Any:
    """The same in kv."""
    return client.start_submit('kv', suite.kv.put(f'{key:08}', VALUE).payload, timeout=600)


def get_kv(client: Any, key: int) -> Any:
    """The same in kv."""
    return Reader(client, 'kv', suite.kv.get(f'{key:08}').payload)


class Reader:
    """Runs a query in a thread, with the interface of a pending call."""
    pool = concurrent.futures.ThreadPoolExecutor(IN_FLIGHT)

    def __init__(self, client: Any, service: str, payload: bytes) -> None:
        self.future = self.pool.submit(client.query, service, payload, timeout=600)

    def result(self) -> Any:
        """The answer."""
        return self.future.result()


def run(client: Any, begin: Begin, keys: Any, seconds: float = 1e9) -> tuple[float, float]:
    """Returns the operations per second and the highest latency in milliseconds."""
    pending: collections.deque[tuple[float, Any]] = collections.deque()
    start, count, longest = time.monotonic(), 0, 0.0

    def take() -> None:
        nonlocal count, longest
        sent, operation = pending.popleft()
        if operation.result().app_code != 0:
            raise SystemExit('refused')
        count += 1
        longest = max(longest, time.monotonic() - sent)

    for key in keys:
        if time.monotonic() - start > seconds:
            break
        pending.append((time.monotonic(), begin(client, key)))
        if len(pending) >= IN_FLIGHT:
            take()
    while pending:
        take()
    return count / (time.monotonic() - start), longest * 1e3


def measure(name: str, cluster: Any, rows: int, put: Begin, get: Begin, seconds: float) -> None:
    """Prints one line of the table."""
    random.seed(rows)
    endless = iter(lambda: random.randrange(rows), -1)
    with suite.raftcs.Client({'client.endpoints': cluster.endpoints}) as client:
        run(client, put, range(rows))
        writes, _ = run(client, put, endless, seconds)
        reads, _ = run(client, get, endless, seconds)
        _, without = run(client, put, endless, 2)
        cluster.cli('snapshot')
        _, stall = run(client, put, endless, 2)
    cluster.servers[1].kill()
    begin = time.monotonic()
    cluster.servers[1].start(600)
    with suite.raftcs.Client({'client.endpoints': cluster.endpoints}) as client:
        get(client, 0).result()
    print(f'{name:28} {writes:8.0f}/s {reads:8.0f}/s  {without:6.0f} ms {stall:6.0f} ms '
          f'{time.monotonic() - begin:6.2f} s', flush=True)


def main() -> None:
    """Measures each state on a separate server."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument('--memory-mib', type=int, default=16)
    parser.add_argument('--seconds', type=float, default=5)
    wanted = parser.parse_args()
    memory = wanted.memory_mib << 20
    print(f'{"":28}    writes      reads  longest, with a snapshot, restart')
    for times in (1, 20):
        rows = times * memory // len(VALUE)
        for name, put, get in (('sql', put_sql, get_sql), ('kv', put_kv, get_kv)):
            with support.Cluster(1, (f'plugins.files_memory_bytes={memory}',),
                                 plugins=('kv.so', 'sql.so')) as cluster:
                if name == 'sql':
                    cluster.cli('service', 'create', 'sql', 'org.raftcs.sql')
                    with suite.raftcs.Client({'client.endpoints': cluster.endpoints}) as client:
                        sql(client, 'submit',
                            'create table if not exists t(k integer primary key, v)', []).result()
                measure(f'{name}, {times * wanted.memory_mib} MiB', cluster, rows, put, get,
                        wanted.seconds)


if __name__ == '__main__':
    main()
