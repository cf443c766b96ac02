#!/usr/bin/env python3
"""A member with another SQLite wins an election. The engine that wrote the data keeps running."""
import pathlib
import unittest

import test_sql_engine as engine

INSERT = "insert into t values (ltrim('.a.', '.'))"  # '.a' with the other engine
PATIENT = ('--set', 'raft.election_timeout_ms=5000')
EAGER = ('--set', 'raft.election_timeout_ms=500')


class EngineElection(unittest.TestCase):
    def setUp(self) -> None:
        self.c = self.enterContext(engine.Cluster(3))
        self.addCleanup(self.kill_all)  # a clean stop may wait for two election timeouts

    def begin(self, *statements: str, third: bytes = engine.OLD) -> None:
        self.c.start(1, engine.OLD)
        for statement in ('select 1', *statements):
            self.c.sql(statement)
        self.c.join(2, engine.OLD)
        self.c.join(3, third)
        self.c.must('kv', 'put', 'key', 'value')
        commit = self.c.status(1)['commit']
        self.c.wait('all logs', lambda: all(self.c.status(n)['commit'] >= commit for n in (2, 3)))

    def records(self, node: int) -> list[pathlib.Path]:
        return list(pathlib.Path(self.c.data(node)).glob('files-*-library'))

    def kill_all(self) -> None:
        running = [server for server in self.c.servers.values() if server.running()]
        for server in running:
            server.pause()
        for server in running:
            server.kill()

    def elect_third(self, *others: int) -> None:
        for node in others:
            self.c.start(node, engine.OLD, *PATIENT)
        self.c.start(3, engine.PATCHED, *EAGER)
        self.c.servers[3].says('"role":"leader"')

    def assert_outvoted(self, *others: int, rows: int, hurry: bool = True) -> None:
        self.c.wait_for_health(3, 'sql.so has SQLite 99')
        if hurry:  # by itself, member 3 hands over after several seconds
            self.c.must('leader', 'transfer', 1)
        self.c.sql('create table if not exists t(a)')
        self.c.sql(INSERT)
        self.assertEqual(self.c.sql('select a from t'), ['a.'] * rows)
        for node in others:
            self.assertNotIn('SQLite 99', self.c.servers[node].text())
            self.assertEqual(len(self.records(node)), 1)
        self.c.install(3, engine.OLD)
        self.c.wait('member 3 to resume', lambda: self.c.status(3)['health'] == 'ok')

    def test_a_leader_that_never_ran_the_service_is_outvoted(self) -> None:
        self.begin('create table t(a)', INSERT, third=engine.PATCHED)
        self.c.wait_for_health(3, 'the leader runs it with')
        self.kill_all()
        self.assertEqual(self.records(3), [])
        self.elect_third(1, 2)
        self.assert_outvoted(1, 2, rows=2, hurry=False)

    def test_one_record_is_enough(self) -> None:
        self.begin('create table t(a)', INSERT)
        self.c.must('status', '--converged')
        self.kill_all()
        self.records(3)[0].unlink()
        self.elect_third(1)
        self.assert_outvoted(1, rows=2)

    def test_the_majority_decides_for_a_service_without_data(self) -> None:
        self.begin()
        self.kill_all()
        self.elect_third(1, 2)
        self.assert_outvoted(1, 2, rows=1)


if __name__ == '__main__':
    unittest.main(verbosity=2)
