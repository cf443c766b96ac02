#!/usr/bin/env python3
"""A member whose plugin has a different SQLite halts its SQL services and reports it. It resumes
once it has the right file."""
import os
import re
import unittest

from rig import support
from rig.members import Members

OTHER = 'SQLite 99'
MOVING = os.path.join(support.BUILD, 'plugins-moving', 'sql_moving.so')


def install(folder, other=False, source=os.path.join(support.PLUGINS, 'sql.so')):
    """Installs sql.so, or a variant that reports another SQLite, by a rename over the old file."""
    os.makedirs(folder, exist_ok=True)
    with open(source, 'rb') as file:
        plugin = file.read()
    if other:
        plugin, count = re.subn(rb'\(SQLite %s\)', f'({OTHER})'.encode(), plugin)
        assert count == 1, 'version() in plugins/sql/sql.cpp'
    path = os.path.join(folder, 'sql.so')
    with open(path + '.new', 'wb') as file:
        file.write(plugin)
    os.rename(path + '.new', path)


class Versions(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Members(4, ['snapshot.entries=1000']))
        members = ','.join(f'{n}=tcp://{self.cluster.peer[n]}/tcp://{self.cluster.client[n]}'
                           for n in (1, 2, 3))
        for node in (1, 2, 3):
            self.start(node, '--cluster', members)
        for node in (1, 2, 3):
            self.cluster.servers[node].wait_ready()
        self.cluster.leader()
        self.sql('create table t(a)')

    def plugins(self, node):
        return os.path.join(self.cluster.folder, f'plugins-{node}')

    def start(self, node, *arguments, other=False):
        install(self.plugins(node), other)
        self.cluster.plugins = self.plugins(node)
        self.cluster.servers[node] = self.cluster.server(node, *arguments).launch()
        self.cluster.in_cluster.add(node)

    def restart(self, node, other):
        self.assertEqual(self.cluster.servers[node].stop(), 0)
        install(self.plugins(node), other)
        self.cluster.servers[node].start()

    def sql(self, statement):
        return self.cluster.must('sql', statement).stdout

    def health(self, node):
        return self.cluster.status(node).get('health', '')

    def stands(self, node, why):
        self.cluster.wait('the member to say so', lambda: why in self.health(node))
        self.assertIn(f'sql.so has {OTHER}, and {why}SQLite 3.', self.health(node))
        said = self.cluster.must('explain', 'member', node).stdout
        self.assertIn(OTHER, said)
        self.assertIn('Rename a file of its plugin', said)

        def is_warned_of():  # the check is critical while this member still leads
            check = self.cluster.cli('status', '--check')
            return check.returncode == 1 and OTHER in check.stdout
        self.cluster.wait('a warning', is_warned_of)

        def is_named_at_the_gate():  # on a busy machine a member may not answer in that time
            gate = self.cluster.cli('status', '--converged', timeout_ms=1000)
            self.assertNotEqual(gate.returncode, 0, 'a rolling upgrade would go on')
            return f"in time; member {node}: service 'sql' is unhealthy" in gate.stderr
        self.cluster.wait('--converged to name it', is_named_at_the_gate)

    def goes_on(self, node):
        install(self.plugins(node))
        self.cluster.wait('the member to go on', lambda: self.health(node) == 'ok')
        self.cluster.must('status', '--converged', timeout_ms=30000)

    def test_a_follower_with_another_sqlite_halts_until_corrected(self):
        node = self.cluster.leader() % 3 + 1
        self.restart(node, other=True)
        self.sql('insert into t values (1)')
        self.stands(node, 'the leader runs it with ')
        self.sql('insert into t values (2)')
        self.goes_on(node)

    def test_a_leader_with_another_sqlite_halts_and_hands_over(self):
        node = self.cluster.leader()
        self.restart(node, other=True)
        self.sql('insert into t values (1)')
        self.stands(node, 'the leader runs it with ')
        self.cluster.wait('another one to lead', lambda: self.cluster.leader() != node)
        self.goes_on(node)

    @unittest.skipUnless(os.path.exists(MOVING), 'it is not built with sanitizers')
    def test_an_upgrade_switches_sqlite_once_all_members_have_it(self):
        for node in (1, 2, 3):
            early = self.cluster.cli('service', 'upgrade', 'sql', 15, '--yes')
            self.assertEqual(early.returncode, 1, early.stderr)
            self.assertEqual(self.cluster.servers[node].stop(), 0)
            install(self.plugins(node), source=MOVING)
            self.cluster.servers[node].start()
            self.sql(f'insert into t values ({node})')
            self.cluster.must('status', '--converged', timeout_ms=30000)
        self.assertIn('version 15', self.cluster.must('service', 'upgrade', 'sql', '--yes').stderr)
        self.sql('insert into t values (4)')
        self.cluster.must('status', '--converged', timeout_ms=30000)
        self.assertEqual(self.sql('select sum(a) from t').split()[-1], '10')
        self.cluster.wait('all to be well', lambda: all(self.health(n) == 'ok' for n in (1, 2, 3)))

    def test_a_new_member_with_another_sqlite_halts_until_corrected(self):
        self.sql('insert into t values (1)')
        install(self.plugins(4), other=True)
        self.cluster.plugins = self.plugins(4)
        self.cluster.start_joining(4)
        self.cluster.must('member', 'add', 4, self.cluster.peer[4], self.cluster.client[4])
        self.cluster.in_cluster.add(4)
        self.stands(4, 'the leader runs it with ')
        self.goes_on(4)


if __name__ == '__main__':
    unittest.main(verbosity=2)
