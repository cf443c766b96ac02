#!/usr/bin/env python3
"""sql_migration.py: Django migrations of a large table, with default settings.

Prints the time and CPU time of each operation, the peak memory of a member, and the slowest answer
of the key-value service meanwhile. --members 0 runs the same on an SQLite file. With three members,
the leader is killed during each migration and the large load: in a statement, or in COMMIT.
Each member needs ten times the table's size in the folder for temporary files.
"""
from __future__ import annotations

import argparse
import contextlib
import os
import tempfile
import threading
import time
from typing import Any, Iterator

import django
from django.conf import settings
from django.db import connection, migrations, models, transaction
from django.db.migrations.state import ProjectState

from rig import suite  # noqa: F401  (puts the Python binding on the path)
from rig import support

import raftcs
from raftcs import kv, sql

FILL_ROWS = 250_000  # in one statement
KILL_AFTER_S = 1


class Meter:
    """Samples the members' processes, and writes to another service."""

    def __init__(self, cluster: Any) -> None:
        self.cluster = cluster
        self.ticks: dict[int, int] = {}
        self.peak_kib = 0
        self.slowest_s = 0.0
        self.is_over = threading.Event()

    def sample(self) -> None:
        for server in self.cluster.servers.values() if self.cluster else ():
            with contextlib.suppress(OSError, StopIteration):  # it was killed
                kib = 0
                for pid in [server.process.pid, *support.processes_of(server.process.pid)]:
                    with open(f'/proc/{pid}/stat', encoding='ascii') as file:
                        self.ticks[pid] = sum(map(int, file.read().split(')')[1].split()[11:13]))
                    with open(f'/proc/{pid}/status', encoding='ascii') as file:
                        kib += next(int(line.split()[1]) for line in file if 'VmHWM' in line)
                self.peak_kib = max(self.peak_kib, kib)

    def watch(self) -> None:
        with raftcs.Client(self.cluster.endpoints) as client:
            while not self.is_over.wait(0.5):
                self.sample()
                begun = time.monotonic()
                kv.Kv(client).put('probe', 'x')
                self.slowest_s = max(self.slowest_s, time.monotonic() - begun)

    def cpu_s(self) -> float:
        self.sample()
        return sum(self.ticks.values()) / os.sysconf('SC_CLK_TCK') + time.process_time()

    @contextlib.contextmanager
    def timed(self, name: str) -> Iterator[None]:
        begun, cpu_s, self.slowest_s = time.monotonic(), self.cpu_s(), 0.0
        yield
        print(f'{name:28}{time.monotonic() - begun:7.1f} s{self.cpu_s() - cpu_s:7.1f} CPU-s'
              f'{self.peak_kib >> 10:6} MiB   kv {self.slowest_s:.2f} s', flush=True)


def kill_leader_during(cluster: Any, command: bytes) -> None:
    """Kills and restarts the leader soon after the next such message."""
    if cluster is None or len(cluster.servers) < 3:
        return
    db = connection.connection
    send = db._send

    def kill() -> None:
        time.sleep(KILL_AFTER_S)
        leader = cluster.leader()
        cluster.servers[leader].kill()
        print(f'killed member {leader}', flush=True)
        cluster.leader(after=leader)
        cluster.servers[leader].start()
        threading.Event().wait()  # a server is killed when the thread that started it ends

    def hooked(ask: Any) -> Any:
        if command in ask.payload[:20]:
            db._send = send
            threading.Thread(target=kill, daemon=True).start()
        return send(ask)

    db._send = hooked


def migrate(meter: Meter, rows: int) -> None:
    state = ProjectState()
    cursor = connection.cursor()

    def apply(operation: Any) -> None:
        migration = migrations.Migration('change', 'shop')
        migration.operations = [operation]
        with meter.timed(type(operation).__name__), connection.schema_editor() as editor:
            migration.apply(state, editor)

    apply(migrations.CreateModel('Item', [('id', models.AutoField(primary_key=True)),
                                          ('n', models.IntegerField()),
                                          ('text', models.CharField(max_length=200))]))
    with meter.timed('fill'):
        for done in range(0, rows, FILL_ROWS):
            cursor.execute('insert into shop_item(n, text) with recursive c(i) as (select 1 union '
                           f'all select i + 1 from c limit {min(FILL_ROWS, rows - done)}) '
                           "select i * 7919 % 1000003, printf('%0190d', i) from c")
    kill_leader_during(meter.cluster, b'try_large')
    apply(migrations.AddField('Item', 'stock', models.IntegerField(default=2)))
    kill_leader_during(meter.cluster, b'commit_staged')
    apply(migrations.AlterField('Item', 'text', models.CharField(max_length=250)))
    kill_leader_during(meter.cluster, b'commit')
    apply(migrations.AddIndex('Item', models.Index(fields=['n'], name='by_n')))
    kill_leader_during(meter.cluster, b'run')
    with meter.timed('update'):
        state.apps.get_model('shop', 'Item').objects.update(stock=models.F('stock') + 1)
    cursor.execute('pragma raftcs_max_query_ms = 60000')  # only for this check
    assert cursor.execute('select sum(stock) from shop_item').fetchone() == (3 * rows,)
    cursor.execute('pragma raftcs_max_query_ms = 8000')
    kill_leader_during(meter.cluster, b'commit')
    apply(migrations.DeleteModel('Item'))
    with meter.timed('VACUUM'):
        cursor.execute('vacuum')
    assert cursor.execute('pragma page_count').fetchone()[0] < 10


def load(meter: Meter, megabytes: int) -> None:
    cursor = connection.cursor()
    cursor.execute('create table load(id integer primary key, v)')
    cursor.execute('create table other(v)')
    kill_leader_during(meter.cluster, b'stage')
    with meter.timed(f'transaction of {megabytes} MB'), transaction.atomic():
        for _ in range(megabytes):
            cursor.executemany('insert into load(v) values (%s)', [['x' * 1000]] * 1000)
    assert cursor.execute('select count(*) from load').fetchone() == (1000 * megabytes,)
    for count in (1_000, 10_000) if meter.cluster else ():
        other = sql.connect(meter.cluster.endpoints, isolation_level=None, lock_timeout=0)
        with meter.timed(f'{count} contended inserts'), transaction.atomic():
            is_locked = False
            for n in range(count):
                cursor.execute('insert into load(v) values (%s)', [n])
                try:
                    if not is_locked:
                        other.execute('insert into other values (1)')
                except sql.OperationalError:  # a writer would wait from here on
                    is_locked = True
        other.close()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--rows', type=int, default=5_000_000, help='of 200 bytes each')
    parser.add_argument('--members', type=int, default=1, choices=(0, 1, 3))
    parser.add_argument('--timeout-s', type=int,
                        help='for requests and queries, if other work slows the machine down')
    options = parser.parse_args()
    patience = [f'plugins.query_timeout_ms={options.timeout_s}000'] if options.timeout_s else []
    with contextlib.ExitStack() as stack:
        if options.members == 0:
            meter = Meter(None)
            path = stack.enter_context(tempfile.TemporaryDirectory()) + '/shop.db'
            database: dict[str, Any] = {'ENGINE': 'django.db.backends.sqlite3', 'NAME': path}
        else:
            cluster = support.Cluster(options.members, patience, plugins=('kv.so', 'sql.so'))
            meter = Meter(stack.enter_context(cluster))
            support.wait_until(lambda: cluster.cli('sql', 'select 1').returncode == 0, 'SQL')
            database = {'ENGINE': 'raftcs.frameworks.django', 'NAME': 'sql',
                        'HOST': cluster.endpoints, 'OPTIONS': {'timeout': options.timeout_s}}
            watcher = threading.Thread(target=meter.watch)
            watcher.start()
            stack.callback(watcher.join)
            stack.callback(meter.is_over.set)
        settings.configure(DATABASES={'default': database})
        django.setup()
        migrate(meter, options.rows)
        load(meter, max(options.rows // 50_000, 1))
        connection.close()
        if meter.cluster:
            meter.cluster.converged()


if __name__ == '__main__':
    main()
