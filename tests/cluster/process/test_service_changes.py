#!/usr/bin/env python3
"""Services are dropped and renamed while others are used; the feature level is shown."""
import json
import os
import shutil
import unittest

from rig import suite, support
from rig.suite import errors, kv


class ServiceChanges(suite.Suite):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        shutil.copy(os.path.join(support.BUILD, 'plugins-hostile', 'sum_1.so'), cls.cluster.plugins)

    def must(self, *arguments):
        result = self.cluster.cli(*arguments)
        self.assertEqual(result.returncode, 0, result.stderr)
        return result.stdout or result.stderr

    def services(self):
        return [s['name'] for s in json.loads(self.must('-o', 'json', 'service', 'list'))]

    def test_a_service_can_be_renamed_and_dropped(self):
        suite.wait_for(lambda: self.must('level', 'show') == '13\n', 'the level of a new cluster')
        self.assertIn('at level 13 already', self.must('level', 'raise'))
        self.must('service', 'create', 'notes', 'org.raftcs.kv')
        client = self.connected()
        notes = kv.Kv(client, service='notes')
        notes.put('k', 'v')
        self.assertIn('renamed to memos', self.must('service', 'rename', 'notes', 'memos'))
        with self.assertRaises(errors.NotFound):
            notes.put('k', 'lost')
        memos = kv.Kv(client, service='memos')
        self.assertEqual(memos.get('k'), b'v')
        drop = ('service', 'drop', 'memos')
        self.assertIn('of type org.raftcs.kv holds', self.must(*drop, '--dry-run'))
        asked = self.cluster.cli(*drop)
        self.assertEqual(asked.returncode, 2, 'a script has to say that it means it')
        self.assertIn('--yes', asked.stderr)
        self.assertEqual(memos.get('k'), b'v')
        self.assertIn('memos was dropped', self.must(*drop, '--yes'))
        with self.assertRaises(errors.NotFound):
            memos.get('k')
        self.assertEqual(self.services(), ['kv'])
        self.assertEqual(kv.Kv(client).incr('others-go-on'), 1)
        self.must('service', 'create', 'notes', 'org.raftcs.kv')
        self.assertIsNone(notes.get('k'), 'a new one has nothing of the old')
        self.assertEqual(self.services(), ['kv', 'notes'])

    def test_unused_plugin_files_can_be_removed(self):
        self.must('service', 'create', 'sum', 'org.test.sum')
        self.must('service', 'drop', 'sum', '--yes')
        for node in self.servers:
            result = support.cli('-e', f'127.0.0.1:{self.cluster.real_ports[node]}', 'snapshot')
            self.assertEqual(result.returncode, 0, result.stderr)
        os.unlink(os.path.join(self.cluster.plugins, 'sum_1.so'))
        for node in self.servers.values():
            node.kill()
            node.start()
        self.assertGreater(kv.Kv(self.connected()).put('k', 'v'), 0)


if __name__ == '__main__':
    unittest.main(verbosity=2)
