#!/usr/bin/env python3
"""The command line and the HTTP gateway, while another client holds the SQL write lock."""
from __future__ import annotations

import contextlib
import json
import sqlite3
import subprocess
import time
import unittest
from pathlib import Path

from rig import suite  # noqa: F401  (puts the Python binding on the path)
from rig import support
from rig.gateway import Answer, Gateway

from raftcs import sql

INSERT = 'insert into t values (1)'


class WriteLock(unittest.TestCase):
    cluster: support.Cluster

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(support.Cluster(1, plugins=('sql.so',)))
        support.wait_until(lambda: cls.cluster.cli('sql', 'select 1').returncode == 0, 'SQL')

    def setUp(self) -> None:
        self.holder = sql.connect(self.cluster.endpoints, 'sql', isolation_level=None)
        self.addCleanup(self.holder.close)
        self.addCleanup(self.holder.rollback)  # releases the lock for the next case
        self.holder.execute('drop table if exists t')
        self.holder.execute('create table t(v integer)')
        self.holder.execute('begin immediate')
        self.holder.execute('insert into t select count(*) from t')

    def values(self, table: str = 't') -> list[int]:
        return [row[0] for row in self.holder.execute(f'select v from {table} order by rowid')]

    def run_locked(self, *words: object, seconds: float = 1) -> None:
        """`raftcs sql` must wait this long for the holder's commit, and then succeed."""
        with self.cluster.start_cli('sql', *words) as writer:
            for _ in range(4):
                self.assertRaises(subprocess.TimeoutExpired, writer.wait, seconds / 4)
                self.assertEqual(self.values(), [0])  # also renews the lock
            self.holder.commit()
            errors = writer.communicate(timeout=60)[1]
        self.assertEqual(writer.returncode, 0, errors)

    def seconds_to_fail(self, script: str) -> float:
        start = time.monotonic()
        with self.cluster.start_cli('sql', script) as writer:
            support.wait_until(lambda: self.values() and writer.poll() is not None, 'SQLITE_BUSY')
            self.assertIn('locked', writer.communicate()[1])
        self.assertEqual(writer.returncode, 1)
        return time.monotonic() - start

    def file(self, name: str, text: str = '') -> Path:
        path = Path(self.cluster.folder, name)
        path.write_text(text)
        return path

    def test_a_statement_waits_and_keeps_its_idempotency_key(self) -> None:
        self.run_locked('--name', 'once', INSERT)
        self.cluster.must('sql', '--name', 'once', INSERT)
        self.assertEqual(self.values(), [0, 1])

    def test_a_script_waits(self) -> None:
        self.run_locked(f'{INSERT}; insert into t values (2)')
        self.assertEqual(self.values(), [0, 1, 2])

    def test_a_transaction_in_a_script_waits(self) -> None:
        self.run_locked('begin immediate; insert into t select count(*) from t; commit')
        self.assertEqual(self.values(), [0, 1])

    def test_a_csv_import_waits(self) -> None:
        self.run_locked('import', self.file('t.csv', 'v\n1\n2\n'))
        self.assertEqual(self.values(), [0, 1, 2])

    def test_a_dump_import_waits(self) -> None:
        self.run_locked('import', self.file('t.sql', f'BEGIN TRANSACTION;\n{INSERT};\nCOMMIT;\n'))
        self.assertEqual(self.values(), [0, 1])

    def test_a_database_import_waits(self) -> None:
        path = self.file('u.db')
        with contextlib.closing(sqlite3.connect(path)) as source:
            source.executescript('create table u(v); insert into u values (7)')
        self.run_locked('import', path)
        self.assertEqual(self.values('u'), [7])

    def test_a_statement_fails_after_five_seconds(self) -> None:
        self.assertGreaterEqual(self.seconds_to_fail(INSERT), 5)
        self.holder.commit()
        self.assertEqual(self.values(), [0])

    def test_busy_timeout_shortens_the_wait(self) -> None:
        for write in (INSERT, f'begin; {INSERT}; commit'):
            self.assertLess(self.seconds_to_fail(f'pragma busy_timeout = 0; {write}'), 5)

    def test_a_script_sets_busy_timeout_without_the_lock(self) -> None:
        self.cluster.must('sql', stdin='PRAGMA busy_timeout(100);')

    def test_busy_timeout_extends_the_wait(self) -> None:
        self.run_locked(f'pragma busy_timeout = 60000; {INSERT}', seconds=7)
        self.assertEqual(self.values(), [0, 1])

    def test_the_gateway_returns_503_and_keeps_the_idempotency_key(self) -> None:
        gateway = self.enterContext(Gateway(self.cluster.endpoints))

        def post(**headers: str) -> Answer:
            return gateway.ask('POST', '/v1/sql/sql', json.dumps({'sql': INSERT}), **headers)

        for refused in (post(), post(Idempotency_Key='posted')):
            self.assertEqual((refused.status, refused.json()['outcome']), (503, 'not_applied'))
            self.assertIn('Retry-After', refused.headers)
        self.holder.commit()
        first = post(Idempotency_Key='posted')
        self.assertEqual(first.status, 200, first)
        self.holder.execute('begin immediate')  # must not make an applied write look refused
        self.assertEqual(post(Idempotency_Key='posted').body, first.body)
        self.holder.commit()
        self.assertEqual(self.values(), [0, 1])


if __name__ == '__main__':
    unittest.main()
