#!/usr/bin/env python3
"""The SQL write lock ends with its connection, its program or its session, and with nothing else.

A lease expires only at a command. These tests wait with queries, so no lease can end a wait.
"""
from __future__ import annotations

import gc
import json
import os
import subprocess
import sys
import unittest
from typing import Any
from unittest import mock

from rig import suite  # noqa: F401  (puts the Python binding on the path)
from rig import support

import raftcs
from raftcs import _sql_protocol, msgpack, sql

LONG_SESSIONS = ('session.timeout_min_ms=600000',)
PRELUDE = '''
import os, sys, time
from raftcs import sql
db = sql.connect({"client.endpoints": sys.argv[1].split(","), "client.session_timeout_ms": 4000},
                 isolation_level=None)
db.execute("pragma busy_timeout = 600000")
'''
C_PROGRAM = '''
import ctypes, os, sys
from raftcs import _library
library, db = _library.api.library, ctypes.c_void_p()
assert library.raftcs_sql_open(sys.argv[1].encode(), None, ctypes.byref(db)) == 0
assert library.raftcs_sql_exec(db, b"begin immediate", None, None, None) == 0
ctypes.CDLL(None).exit(0)
'''


class LockTest(unittest.TestCase):
    def start(self, count: int = 1, settings: tuple[str, ...] = LONG_SESSIONS) -> None:
        self.cluster = self.enterContext(support.Cluster(count, settings, plugins=('sql.so',)))
        support.wait_until(lambda: self.cluster.cli('sql', 'select 1').returncode == 0, 'SQL')
        self.cluster.must('sql', 'create table t(id integer primary key, v)')
        self.client = self.enterContext(
            raftcs.Client({'client.endpoints': self.cluster.endpoints.split(',')}))
        self.assertTrue(self.is_free())  # now it has its session

    def connect(self) -> sql.Connection:
        """Its lease outlasts the test."""
        with mock.patch.object(_sql_protocol, 'HOLD_MS', 60_000):
            return sql.connect(self.cluster.endpoints, isolation_level=None)

    def is_free(self) -> bool:
        return bool(msgpack.unpack(self.client.query('sql', b'\x91\xa8writable').data)[0])

    def wait_until_free(self) -> None:
        support.wait_until(self.is_free, 'a free lock', 30)

    def program(self, text: str) -> subprocess.Popen[str]:
        package = os.path.dirname(os.path.dirname(raftcs.__file__))
        process = self.enterContext(subprocess.Popen(
            [sys.executable, '-c', text, self.cluster.endpoints], stderr=subprocess.PIPE, text=True,
            env=dict(os.environ, PYTHONPATH=package)))
        self.addCleanup(process.kill)
        return process

    def lock(self) -> dict[str, Any]:
        return dict(self.client.admin('service_status', {'name': 'sql'}).get('write_lock', {}))


class WhileTheSessionLives(LockTest):
    def setUp(self) -> None:
        self.start()

    def assert_freed_by(self, text: str, exit_code: int) -> None:
        process = self.program(text)
        errors = process.communicate(timeout=120)[1]
        self.assertEqual(process.returncode, exit_code, errors)
        self.wait_until_free()
        self.assertEqual(self.client.query('sql', b'\x91\xa6status').data, b'{}')

    def test_an_exception_or_exit_inside_begin_immediate(self) -> None:
        begin = PRELUDE + 'db.execute("begin immediate")\n'
        self.assert_freed_by(begin + 'raise SystemExit(7)', 7)
        self.assert_freed_by(begin + 'raise KeyError("on purpose")', 1)

    def test_an_exit_after_a_large_executemany(self) -> None:
        self.assert_freed_by(PRELUDE + '''db.execute("begin")
db.executemany("insert into t(v) values (?)", [("x" * 15000,)] * 100)
assert b"write_lock" in db._client.query("sql", b"\\x91\\xa6status").data
sys.exit(7)''', 7)

    def test_a_c_program_that_exits_without_closing(self) -> None:
        self.assert_freed_by(C_PROGRAM, 0)

    def test_a_collected_connection_whose_session_is_shared(self) -> None:
        other, holder = self.connect(), self.connect()
        self.addCleanup(other.close)
        holder.execute('begin immediate')
        self.assertFalse(self.is_free())
        del holder
        gc.collect()
        self.wait_until_free()

    def test_a_forked_child_leaves_the_lock_alone(self) -> None:
        self.assert_freed_by(PRELUDE + '''db.execute("begin immediate")
if os.fork() == 0:
    sys.exit(0)
os.wait()
assert b"write_lock" in db._client.query("sql", b"\\x91\\xa6status").data''', 0)

    def test_status_names_the_holder_without_a_session_of_its_own(self) -> None:
        def status() -> Any:
            return json.loads(self.cluster.must('-o', 'json', 'status'))

        self.assertNotIn('write_locks', status())
        holder = self.connect()
        self.addCleanup(holder.close)
        holder.execute('begin immediate')
        newest = max(row['number'] for row in self.client.admin('sessions'))
        support.wait_until(lambda: [(each['service'], each['session'])
                                    for each in status().get('write_locks', [])] ==
                           [('sql', newest)], 'the holder in JSON')
        support.wait_until(lambda: f"session {newest} holds the write lock of 'sql'" in
                           self.cluster.cli('status').stderr, 'the holder in text')

    def test_a_restored_cluster_does_not_start_locked(self) -> None:
        holder = self.connect()
        self.addCleanup(holder.close)
        holder.execute('begin immediate')
        path = os.path.join(self.cluster.folder, 'backup')
        self.cluster.must('backup', path)
        restored = support.Cluster(1, plugins=('sql.so',))
        restored.servers[1].arguments += ['--restore', path]
        with restored:
            restored.must('sql', 'pragma busy_timeout = 0; insert into t(v) values (1)')


class WhenTheSessionEnds(LockTest):
    def test_five_killed_workers_that_held_or_awaited_the_lock(self) -> None:
        self.start(settings=())
        work = PRELUDE.replace('db = ', 'from raftcs import _sql_protocol\n'
                               '_sql_protocol.HOLD_MS = 60000\ndb = ')
        workers = [self.program(work + 'db.execute("begin immediate")\ntime.sleep(600)')
                   for _ in range(5)]
        support.wait_until(lambda: self.lock().get('waiters') == 4, 'four waiters', 120)
        for worker in workers:
            worker.kill()
        self.wait_until_free()

    def test_a_failover_and_a_lost_connection_keep_the_lock(self) -> None:
        self.start(3)
        holder = self.connect()
        self.addCleanup(holder.close)
        leader = self.cluster.leader()
        holder.execute('begin immediate')
        holder.execute('insert into t(v) values (1)')
        self.cluster.servers[leader].kill()
        self.cluster.leader(after=leader)
        self.assertFalse(self.is_free())
        holder.commit()
        self.assertTrue(self.is_free())
        self.assertEqual(holder.execute('select v from t').fetchall(), [(1,)])


if __name__ == '__main__':
    unittest.main()
