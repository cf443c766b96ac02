#!/usr/bin/env python3
"""SQL results are the same on every machine, and services move to another SQLite on command.

The other SQLite is a patched plugin, or the real one of -DRAFTCS_SQLITE_TESTED_NEXT.
"""
import contextlib
import decimal
import json
import lzma
import math
import os
import pathlib
import platform
import sqlite3
import tarfile
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from typing import Any
from unittest import mock

from rig import support
import test_sql_os_upgrade as os_upgrade
from rig.members import Members

OLD = pathlib.Path(support.PLUGINS, 'sql.so').read_bytes()
PATCHED = os_upgrade.other_sqlite(OLD)
OTHER_BUILD = PATCHED.replace(b'(SQLite 99)', b'(SQLite %s)')
REAL = pathlib.Path(support.BUILD, 'plugins-next', 'sql_next.so')
NEW = REAL.read_bytes() if REAL.exists() else PATCHED

VALUE = "ltrim('.' || round(net * 1.19, 2) || '.', '.')"  # differs with each of these plugins
INSERT = f'insert into t select null, net, {VALUE} from (select 1.5 as net) returning id, stored'
SCHEMA = f'create table t(id integer primary key, net, stored); create index i on t({VALUE})'


class Cluster(Members):
    def install(self, node: int, plugin: bytes | None) -> None:
        self.plugins = os.path.join(self.folder, f'plugins-{node}')
        if not os.path.exists(self.plugins):
            support.plugins_only(self.plugins)
        path = pathlib.Path(self.plugins, 'sql.so')
        if plugin is None:
            path.unlink()
        else:
            path.with_suffix('.new').write_bytes(plugin)
            path.with_suffix('.new').rename(path)

    def start(self, node: int, plugin: bytes | None, *arguments: object) -> None:
        if node in self.servers and self.servers[node].running():
            assert self.servers[node].stop(60) == 0
        self.install(node, plugin)
        self.servers[node] = self.server(node, *arguments).start()
        self.in_cluster.add(node)

    def join(self, node: int, plugin: bytes) -> None:
        self.install(node, plugin)
        self.add_voter(node)

    def sql(self, statement: str, service: str = 'sql') -> list[str]:
        done = self.must('sql', '-s', service, '-o', 'csv', statement, timeout_ms=60000)
        return done.stdout.splitlines()[1:]

    def json(self, *arguments: object) -> Any:
        return json.loads(self.must('-o', 'json', *arguments, timeout_ms=60000).stdout)

    def move(self, *arguments: object) -> list[str]:
        services = self.json('sql', 'upgrade-engine', *arguments)['services']
        return [each['name'] for each in services if each['changed']]

    def wait_for_health(self, node: int, text: str) -> None:
        self.wait(f'{text} on {node}', lambda: text in self.status(node).get('health', ''))


class Case(unittest.TestCase):
    def setUp(self) -> None:
        self.c = self.enterContext(Cluster(4))
        self.rows: list[str] = []

    def begin(self, members: int = 1) -> None:
        self.c.start(1, OLD)
        self.c.sql(SCHEMA)
        self.insert()
        for node in range(2, members + 1):
            self.c.join(node, OLD)
        self.c.must('status', '--converged', timeout_ms=60000)

    def insert(self) -> None:
        self.rows += self.c.sql(INSERT)

    def assert_intact(self, engines: int) -> None:
        """All replicas have exactly the acknowledged rows, computed by so many engines."""
        self.insert()
        self.assertEqual(len({row.split(',')[1] for row in self.rows}), engines)
        self.c.must('status', '--converged', timeout_ms=60000)
        for node in self.c.in_cluster:
            def ask(statement: str) -> list[str]:
                return support.cli('-e', self.c.client[node], 'sql', '--stale', '-o', 'csv',
                                   statement).stdout.splitlines()[1:]
            self.assertEqual(ask('select id, stored from t order by 1'), self.rows)
            self.assertEqual(ask('pragma integrity_check'), ['ok'])


class Moves(Case):
    def test_a_single_node_moves_to_another_engine(self) -> None:
        self.begin()
        self.c.must('service', 'create', 'second', 'org.raftcs.sql')
        self.c.sql(SCHEMA, 'second')
        self.assertEqual(self.c.move(), [])
        self.c.start(1, NEW)
        self.assertNotEqual(self.c.cli('sql', INSERT, timeout_ms=500).returncode, 0)
        self.assertEqual(self.c.move('--dry-run'), ['second', 'sql'])
        self.assertEqual(self.c.move(), ['second', 'sql'])
        self.insert()
        self.c.servers[1].kill()
        self.c.start(1, OLD)
        self.c.wait_for_health(1, 'the service has moved to')
        self.c.start(1, NEW)
        self.assert_intact(engines=2)
        self.assertEqual(self.c.move(), [])

    def test_a_rolling_upgrade_while_a_client_writes(self) -> None:
        self.begin(3)
        done = threading.Event()

        def write() -> None:
            while not done.wait(0.1):
                self.insert()
        with ThreadPoolExecutor() as pool:
            writer = pool.submit(write)
            try:
                for node in (1, 2):
                    self.c.start(node, NEW)
                count = len(self.rows)
                self.c.wait('rows that only member 3 runs', lambda: len(self.rows) > count + 1)
                self.assertEqual(self.c.move(), ['sql'])
                self.c.wait_for_health(3, 'the service has moved to')
                self.assertEqual(self.c.move(), [])
                self.c.servers[3].kill()
                self.c.start(3, NEW)
            finally:
                done.set()
                writer.result()
        self.c.join(4, NEW)
        self.assert_intact(engines=2)

    def test_another_build_of_the_same_version_and_back(self) -> None:
        self.begin()
        self.c.join(2, OTHER_BUILD)
        self.c.wait_for_health(2, 'the leader runs it with')
        self.assertIn('different builds', self.c.cli('sql', 'upgrade-engine').stderr)
        self.assertEqual(self.c.move('--member', 2), ['sql'])
        self.insert()
        self.assertEqual(self.c.move('--member', 1), ['sql'])
        self.c.install(2, OLD)
        self.assert_intact(engines=2)

    def test_a_new_member_discards_what_it_replayed_before_the_change(self) -> None:
        self.begin()
        self.c.join(2, NEW)
        for _ in range(12):  # so that the change arrives well after the first commands
            self.c.must('kv', 'put', 'filler', '-', stdin='x' * 900_000)
        self.assertEqual(self.c.move(), ['sql'])
        self.c.install(1, NEW)
        self.c.join(3, NEW)
        self.assert_intact(engines=2)

    def test_commands_after_the_checkpoint_need_the_old_engine(self) -> None:
        self.begin()
        self.c.servers[1].kill()
        self.c.start(1, NEW)
        self.assertIn('no member can run them', self.c.cli('sql', 'upgrade-engine').stderr)
        self.c.start(1, OLD)
        self.assert_intact(engines=1)

    def test_an_index_that_cannot_be_rebuilt_cancels_the_move(self) -> None:
        self.begin(3)
        self.c.sql("create table u(a); create unique index clash on u(ltrim(a, '.'));"
                   "insert into u values ('a.'), ('a..')")
        self.c.start(2, PATCHED)
        failed = self.c.cli('sql', 'upgrade-engine')
        self.assertEqual(failed.returncode, 1)
        self.assertIn('stays with the previous engine', failed.stderr)
        self.c.servers[2].says('cannot rebuild index "clash"')
        self.c.sql('drop index clash')
        self.assertEqual(self.c.move(), ['sql'])
        for node in (1, 3):
            self.c.install(node, PATCHED)
        self.assert_intact(engines=2)

    def test_a_restored_backup_needs_no_engine_move(self) -> None:
        self.begin()
        path = os.path.join(self.c.folder, 'backup')
        self.c.must('backup', path)
        self.c = self.enterContext(Cluster(1))
        self.c.start(1, NEW, '--restore', path)
        self.assertEqual(self.c.move(), [])
        self.assert_intact(engines=2)

    def test_the_sample_with_an_engine_change(self) -> None:
        sample = os_upgrade.RELEASED / 'versions' / 'engine-change.backup.xz'
        path = pathlib.Path(self.c.folder, 'backup')
        path.write_bytes(lzma.decompress(sample.read_bytes()))
        self.c.start(1, OLD, '--restore', path)
        self.c.servers[1].says('changes from SQLite 99')
        self.assertEqual(self.c.sql('select stored from t'), ['1.79.', '.1.79'])
        self.assertEqual(self.c.sql('pragma integrity_check'), ['ok'])


class Exports(Case):
    def exported(self, *arguments: str) -> tuple[int, int]:
        path = os.path.join(self.c.folder, 'copy.db')
        index = self.c.json('sql', 'export', '--force', path, *arguments)['index']
        with contextlib.closing(sqlite3.connect(path)) as copy:
            return index, copy.execute('select count(*) from t').fetchone()[0]

    def test_the_checkpoint_of_a_halted_service_can_be_exported(self) -> None:
        self.begin()
        self.c.start(1, NEW)
        self.c.wait_for_health(1, 'was made with')
        index, rows = self.exported()
        self.assertEqual(rows, 1)
        self.c.start(1, OLD)
        self.insert()
        self.c.servers[1].kill()
        self.c.start(1, None)
        self.c.wait_for_health(1, 'is unhealthy')
        path = os.path.join(self.c.folder, 'other.db')
        self.assertIn('add --checkpoint', self.c.cli('sql', 'export', path).stderr)
        self.assertIn(f'at log index {index}; it lacks the commands up to index',
                      self.c.must('sql', 'export', '--checkpoint', path).stderr)
        self.assertEqual(self.exported('--checkpoint'), (index, 1))

    def test_a_checkpoint_can_be_exported_without_a_leader(self) -> None:
        self.begin(2)
        self.c.start(2, OLD)
        self.c.must('status', '--converged', timeout_ms=60000)
        self.c.servers[1].kill()
        self.assertEqual(self.exported('--checkpoint')[1], 1)


class Math(Case):
    NUMBERS = '''with recursive n(i) as (values (1) union all select i + 1 from n limit 400)
        select {} from (select i / 100.0 as x, i from n)'''

    def test_results_are_correctly_rounded(self) -> None:
        self.c.start(1, OLD)
        self.enterContext(decimal.localcontext(prec=60))
        exact = {'exp(x)': lambda x: x.exp(), 'ln(x)': lambda x: x.ln(),
                 'pow(x, x)': lambda x: x ** x,
                 'sinh(x)': lambda x: (x.exp() - (-x).exp()) / 2,
                 'cosh(x)': lambda x: (x.exp() + (-x).exp()) / 2,
                 'tanh(x)': lambda x: 1 - 2 / ((2 * x).exp() + 1),
                 'asinh(x)': lambda x: (x + (x * x + 1).sqrt()).ln(),
                 'exp(-708 - x)': lambda x: decimal.Decimal(-708 - float(x)).exp()}  # subnormal
        rows = self.c.sql(self.NUMBERS.format(', '.join(['x', *exact])))
        self.assertEqual(len(rows), 400)
        for row in rows:
            x, *results = map(float, row.split(','))
            self.assertEqual(results, [float(f(decimal.Decimal(x))) for f in exact.values()], x)
        self.assertEqual(
            self.c.sql("select acos(2), pow(-8, 0.5), sin('a'), exp(1000), exp(-1000), pow(0, 0)"),
            [',,,1e999,0.0,1.0'])

    def test_results_do_not_depend_on_fma(self) -> None:
        query = self.NUMBERS.format('pow(1.05, i / 365.0), cos(x), sin(x), cot(x), atan2(x, 3)')
        self.begin()
        results = set(self.c.sql(query))
        with mock.patch.dict(os.environ, GLIBC_TUNABLES='glibc.cpu.hwcaps=-FMA,-AVX2'):
            self.c.start(1, OLD)
        self.assertEqual(set(self.c.sql(query)), results)
        # Stored services would halt if a release changed the probes.
        plugins = self.c.must('plugin', 'list', '--here').stdout
        known = '7814f384' if '3.40.1' in plugins and platform.machine() == 'x86_64' else ''
        self.assertIn('fingerprint ' + known, plugins)

    def test_an_older_service_uses_libm_until_it_is_upgraded(self) -> None:
        with tarfile.open(os_upgrade.RELEASED / 'versions' / 'samples.tar.xz') as archive:
            archive.extractall(self.c.folder)
        self.c.start(1, OLD, '--restore', os.path.join(self.c.folder, 'backup-64bdd57'))
        self.c.sql('create table m as ' + self.NUMBERS.format('x, tanh(x) as y') +
                   '; create index curve on m(TANH (x))')
        self.assertEqual(list(map(float, self.c.sql('select y from m'))),
                         [math.tanh(i / 100) for i in range(1, 401)])
        self.assertNotIn('warning', self.c.must('service', 'upgrade', 'sql').stderr)
        self.assertEqual(self.c.sql('pragma integrity_check'), ['ok'])


if __name__ == '__main__':
    unittest.main(verbosity=2)
