#!/usr/bin/env python3
"""`raftcs level raise` also upgrades the built-in services of an earlier release's cluster."""
import json
import os
import shutil
import tarfile
import unittest

from rig import support
from rig.suite import raftcs
from rig.table_cluster import TableCluster, program

SAMPLES = os.path.join(os.path.dirname(__file__), '../../interface/released')
MOVING = os.path.join(support.BUILD, 'plugins-moving', 'sql_moving.so')
# Stands in for the plugin file of a release in which counter had only behaviour version 1.
OLD_COUNTER = '''
    @raftcs.service('org.raftcs.counter')
    class Service:
        totals = raftcs.Table(str, int)

        @raftcs.query
        def size(self) -> int:
            return len(self.totals)
'''


class LevelRaise(unittest.TestCase):
    def unpack(self, sample, *plugins):
        self.cluster = support.Cluster(1, plugins=plugins)
        self.addCleanup(self.cluster.__exit__)
        with tarfile.open(os.path.join(SAMPLES, sample)) as tar:
            tar.extractall(self.cluster.folder)
        if os.path.exists(data := os.path.join(self.cluster.folder, 'node')):
            os.rename(data, data + '-1')

    def start(self):
        self.cluster.servers[1].start()
        self.cluster.leader()
        # The command asks each member, and a sample has the address of its first run.
        support.wait_until(lambda: self.cluster.endpoints in self.cluster.must('member', 'list'),
                           'the new address')

    def json(self, *arguments):
        return json.loads(self.cluster.must('-o', 'json', *arguments))

    def versions(self):
        return {each['name']: each['version'] for each in self.json('service', 'list')}

    def sql(self, statement):
        return self.cluster.must('sql', '-s', 'shop', '-o', 'csv', statement).split('\n')[1:-1]

    def test_kv_queue_and_counter_are_upgraded(self):
        self.unpack('6d39920.tar.xz', 'kv.so', 'queue.so', 'counter.so')
        self.start()
        self.assertIn('service kv would run version 5 instead of 1',
                      self.cluster.cli('level', 'raise', '--dry-run').stderr)
        self.assertEqual(self.versions(), {'kv': 1, 'queue': 1, 'counter': 1})
        self.assertEqual(self.json('level', 'show'), {'level': 12})
        result = self.json('level', 'raise')
        self.assertEqual(self.versions(), {'kv': 5, 'queue': 2, 'counter': 2})
        self.assertEqual({each['name']: each['version'] for each in result['services']},
                         self.versions())
        highest = self.json('status')['nodes'][0]['level_max']
        self.assertEqual((result['level'], result['level_max']), (highest, highest))

    def test_services_are_upgraded_if_the_level_is_raised_already(self):
        self.unpack('kv-4.tar.xz', 'kv.so', 'queue.so', 'counter.so')
        self.start()
        with raftcs.Client(self.cluster.endpoints) as client:
            client.admin('level_raise')
        self.assertEqual(self.versions()['kv'], 4)
        self.assertRegex(self.cluster.cli('level', 'raise').stderr,
                         'already\nservice kv runs version 5 from entry')
        self.assertEqual(self.versions()['kv'], 5)

    def test_a_raise_names_the_members_with_an_outdated_plugin(self):
        with TableCluster(1) as cluster:
            cluster.install(1, 'counter.run', program(OLD_COUNTER))
            cluster.found()
            cluster.wait('the service', lambda: 'counter' in cluster.cli('service', 'list').stdout)
            refused = cluster.cli('level', 'raise')
        self.assertEqual(refused.returncode, 1, refused.stderr)
        self.assertRegex(refused.stderr, 'service counter cannot run version 2, [^;]* on member 1')

    def test_sql_is_upgraded_and_its_indexes_are_rebuilt(self):
        self.unpack('sql/version-8.tar.xz', 'sql.so')
        self.start()
        # Its keys change with version 10.
        self.sql("create index doubled on items(django_format_dtdelta('*', id, 2))")
        self.cluster.must('level', 'raise')
        self.assertGreaterEqual(self.versions()['shop'], 12)
        self.assertEqual(self.sql('pragma integrity_check'), ['ok'])

    @unittest.skipUnless(os.path.exists(MOVING), 'it is not built with sanitizers')
    def test_sql_keeps_its_sqlite(self):
        self.unpack('sql/version-8.tar.xz')
        shutil.copy(MOVING, os.path.join(self.cluster.plugins, 'sql.so'))
        self.start()
        moved = self.json('service', 'upgrade', 'shop', '--dry-run')['version']
        for _ in range(2):
            self.cluster.must('level', 'raise')
            self.assertEqual(self.versions()['shop'], moved - 1)


if __name__ == '__main__':
    unittest.main(verbosity=2)
