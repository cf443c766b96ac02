#!/usr/bin/env python3
"""CPU time of SQL work that could be far slower than a similar baseline; prints a table.

    scripts/bench.sh sql-ratios [--rounds N] [--only CASE...]

One member runs the sql plugin in a process of its own. Each case alternates with its baseline, and
the table has the medians. RAFTCS_BUILD_DIR names the build.
"""
import argparse
import itertools
import os
import sqlite3
import statistics
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from functools import partial
from typing import Any, NamedTuple

from bench.transactions.clusters import cpu, family
from rig import support
from rig.cluster import Cluster
from rig.table_cluster import raftcs
from raftcs import sql

NUMBERS = 'with recursive n(i) as (select 1 union all select i + 1 from n limit {})'
SLOW = NUMBERS.format(20_000) + ' select max(i) from n'  # about 5 ms
COLUMNS = [f'column_{i}' for i in range(10)]
READ = f"select {', '.join(f't0.{each}' for each in COLUMNS)} from t0 where id = ?"  # as by an ORM
LARGE = ('create table big(id integer primary key, n, text);' + NUMBERS.format(200_000) +
         " insert into big select i, i * 7919 % 100003, printf('%060d', i) from n")

Connect = Callable[[], sql.Connection]
Create = Callable[[int], Connect]  # makes a database with so many tables


class Case(NamedTuple):
    """Two ways to do about the same work."""
    work: str
    run: Callable[[], object]
    baseline: str
    run_baseline: Callable[[], object]


@contextmanager
def transaction(db: sql.Connection, begins: bool = True) -> Iterator[None]:
    """A transaction, or else separate statements."""
    if begins:
        db.execute('begin')
    yield
    db.commit()


def concurrent(create: Create) -> Iterator[Case]:
    """Queries that wait behind each other."""
    connect = create(1)

    def ask(threads: int) -> None:
        with ThreadPoolExecutor(threads) as pool:
            list(pool.map(lambda _: connect().execute(SLOW).fetchall(), range(96)))

    yield Case('32 concurrent queries of 5 ms', partial(ask, 32), 'one at a time', partial(ask, 1))


def slow(create: Create) -> Iterator[Case]:
    """A slow statement that later ones could repeat."""
    db = create(1)()

    def work(begins: bool) -> None:
        with transaction(db, begins):
            db.execute(NUMBERS.format(200_000) + ' select max(i) from n').fetchall()
            for i in range(20):
                db.execute(READ, [i]).fetchall()

    yield Case('a transaction with one slow statement and 20 reads', partial(work, True),
               'without `BEGIN`', partial(work, False))


def writer(create: Create) -> Iterator[Case]:
    """The database keeps changing."""
    connect = create(2)
    db, other = connect(), connect()

    def work(begins: bool) -> None:
        with transaction(db, begins):
            for i in range(300):
                db.execute(READ, [i % 100]).fetchall()
                if i % 5 == 0:
                    other.execute('update t1 set n = n + 1 where id = 1')

    yield Case('300 reads in a transaction, while another client writes 60 times',
               partial(work, True), 'without `BEGIN`', partial(work, False))


def schema(create: Create) -> Iterator[Case]:
    """A transaction that opened a connection would parse the schema."""
    def work(connect: Connect) -> None:
        for i in range(100):
            db = connect()  # as a web application does for each request
            with transaction(db):
                db.execute(READ, [i]).fetchall()
                db.execute('update t0 set n = n + 1 where id = ?', [i])

    yield Case('short transactions on a schema of 300 tables', partial(work, create(300)),
               'one table', partial(work, create(1)))


def evict(create: Create) -> Iterator[Case]:
    """Open transactions compete for the member's cache."""
    connect = create(1)
    connections = [connect() for _ in range(12)]

    def work(*groups: list[sql.Connection]) -> None:
        for group in groups:
            for db in group:
                db.execute('begin')
            for i, db in itertools.product(range(100), group):
                db.execute(READ, [i]).fetchall()
            for db in group:
                db.commit()

    yield Case('twelve open transactions', partial(work, connections), 'twice six',
               partial(work, connections[:6], connections[6:]))


def fetchone(create: Create) -> Iterator[Case]:
    """The program reads one row of 200,000."""
    db, local = create(1)(), sqlite3.connect(':memory:')
    for each in (db, local):
        each.executescript(LARGE)

    def first(of: Any, select: str, times: int) -> None:
        for _ in range(times):
            of.execute(select).fetchone()

    every, ordered = 'select * from big', 'select * from big order by n'
    yield Case('`fetchone` of 200,000 rows', partial(first, db, every, 3), '`LIMIT 1`',
               partial(first, db, every + ' limit 1', 3))
    yield Case('the same, sorted without an index', partial(first, db, ordered, 1), '`sqlite3`',
               partial(first, local, ordered, 1))


CASES = {each.__name__: each for each in (concurrent, slow, writer, schema, evict, fetchone)}


def cpu_ms(server: int, run: Callable[[], object]) -> tuple[float, float]:
    """Of the plugins' processes, and of all processes with this one."""
    def now() -> tuple[float, float]:
        return cpu(*family(server)[1:]), cpu(server)

    before, begun = now(), time.process_time()
    run()
    own, after = time.process_time() - begun, now()
    return 1e3 * (after[0] - before[0]), 1e3 * (after[1] - before[1] + own)


def row_of(case: Case, server: int, rounds: int) -> str:
    """Measures a case. The first round only warms up."""
    taken = [(*cpu_ms(server, case.run), *cpu_ms(server, case.run_baseline))
             for _ in range(rounds + 1)][1:]
    plugin, total, base_plugin, base_total = map(statistics.median, zip(*taken))
    of_plugin = '' if case.baseline == '`sqlite3`' else f'{plugin / base_plugin:.1f}'
    return (f'| {case.work} | {case.baseline} | {total:.1f} | {base_total:.1f} | '
            f'{total / base_total:.1f} | {of_plugin} |')


def main() -> None:
    """Prints the table."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument('--rounds', type=int, default=5)
    parser.add_argument('--only', nargs='+', choices=CASES, default=list(CASES), metavar='CASE',
                        help=', '.join(CASES))
    options = parser.parse_args()
    os.environ.update(RAFTCS_SERVER_BIN=support.SERVER, RAFTCS_PLUGINS_DIR=support.PLUGINS)
    names = (f'db{number}' for number in itertools.count())
    with Cluster(1) as cluster, raftcs.Client(cluster.endpoints) as client:
        def create(tables: int) -> Connect:
            name = next(names)
            client.admin('service_create', {'name': name, 'type': 'org.raftcs.sql'})
            connect = partial(sql.connect, client, name, isolation_level=None, timeout=120)
            connect().executescript(''.join(
                f'create table t{i}(id integer primary key, n int, name text unique,'
                f'{", ".join(f"{each} varchar(100)" for each in COLUMNS)});'
                f'create index i{i} on t{i}(n);'
                f'{NUMBERS.format(100)} insert into t{i}(n) select i from n;'
                for i in range(tables)))
            return connect

        client.wait_connected()
        print('| work | baseline | CPU ms | of the baseline | ratio | ratio in the plugin |')
        print('|---' * 6 + '|')
        for name in options.only:
            for case in CASES[name](create):
                print(row_of(case, cluster.pids[1], options.rounds), flush=True)


if __name__ == '__main__':
    main()
