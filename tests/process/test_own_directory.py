#!/usr/bin/env python3
"""A service with its own directory keeps every acknowledged record: after kills and skips, on
members that lag or lose files, and in a restored cluster. The engine is tests/plugin/segments.c."""
import glob
import os
import re
import shutil
import signal
import unittest

from rig import ports, support
from rig.support import cli, wait_until


class OwnDirectory(unittest.TestCase):
    SETTINGS = ('snapshot.entries=40', 'snapshot.trailing_entries=10')

    def setUp(self):
        self.cluster = self.enterContext(support.Cluster(3, self.SETTINGS))
        self.cluster.add_service('store', 'org.test.segments', 'segments.so')
        self.count = 0

    def write(self, count):
        for _ in range(count):
            self.assertEqual(self.cluster.must('call', 'store', f'record {self.count}').strip(),
                             str(self.count))
            self.count += 1

    def read(self, number, endpoint):
        done = cli('-e', endpoint, 'call', 'store', '--query', '--stale', number)
        return done.stdout.strip() or done.stderr

    def has_all(self, member):
        endpoint = f'127.0.0.1:{self.cluster.client_ports[member]}'
        self.cluster.let_lead(member)
        wait_until(lambda: self.read('count', endpoint) == str(self.count), 'all records')
        for number in range(0, self.count, 7):
            wait_until(lambda: self.read(number, endpoint) == f'record {number}',
                       f'record {number} on member {member}')

    def paths(self, member, pattern='*'):
        return sorted(glob.glob(os.path.join(self.cluster.folder, f'node-{member}',
                                             'files-[1-9]*-directory', pattern)))

    def test_records_survive_kills_and_a_lost_directory(self):
        for member in (1, 2, 3):
            self.write(15)
            self.cluster.servers[member].kill()
            self.write(10)
            self.cluster.servers[member].start()
            self.has_all(member)
        self.cluster.servers[2].stop()
        shutil.rmtree(os.path.dirname(self.paths(2, 'checkpoint-*')[0]))
        self.cluster.servers[2].start()
        self.has_all(2)
        self.cluster.converged()

    def test_instances_get_new_paths_and_leftovers_go(self):
        seen = set()
        for _ in range(4):
            self.write(12)
            wait_until(lambda: len(self.paths(1, 'instance-*')) == 1, 'a single instance')
            for process in support.processes_of(self.cluster.servers[1].process.pid):
                os.kill(process, signal.SIGKILL)
            self.write(1)
            self.has_all(1)
            instance = max(self.paths(1, 'instance-*'), key=lambda path: int(path.split('-')[-1]))
            self.assertNotIn(instance, seen)
            seen.add(instance)
        self.cluster.must('snapshot')
        wait_until(lambda: [os.path.basename(path).split('-')[0] for path in self.paths(1)] ==
                   ['checkpoint', 'instance', 'serial'], 'only what is needed')
        self.assertGreater(self.cluster.files_of('store', 1)['bytes'], 40 * 40_000)
        self.cluster.must('service', 'drop', 'store', '--yes')
        wait_until(lambda: not self.paths(1), 'the removal of the directory')

    def test_a_restart_links_the_full_segments(self):
        self.write(20)
        self.cluster.servers[2].stop()
        self.cluster.servers[2].start()
        self.has_all(2)
        links = [os.stat(path).st_nlink for path in self.paths(2, 'instance-*/data/segments/*')]
        self.assertEqual([count > 1 for count in links], [True, True, False])

    def test_a_skipped_command_leaves_no_trace(self):
        self.write(10)
        failing = self.cluster.start_cli('call', 'store', 'fail')
        self.addCleanup(failing.kill)
        log = self.cluster.servers[self.cluster.leader()]
        log.says('raftcs service skip store')
        entry = re.search(r'raftcs service skip store (\d+)', log.text()).group(1)
        self.cluster.must('service', 'skip', 'store', entry)
        failing.communicate()
        self.write(3)
        for member in (1, 2, 3):
            self.has_all(member)

    def test_a_flipped_bit_is_repaired_after_the_query_that_meets_it(self):
        self.write(20)
        self.cluster.servers[2].stop()
        segment = self.paths(2, 'checkpoint-*/files/segments/00000000')[-1]
        before = os.stat(segment)
        support.flip_byte(segment, 3)
        os.utime(segment, ns=(before.st_atime_ns, before.st_mtime_ns))
        self.cluster.servers[2].start()
        self.has_all(2)
        self.cluster.servers[2].says('segments/00000000 is corrupt')
        self.cluster.servers[2].stop()
        self.cluster.servers[2].start()
        self.has_all(2)
        self.cluster.converged()

    def test_a_backup_restores(self):
        self.write(30)
        backup = os.path.join(self.cluster.folder, 'backup')
        self.cluster.must('backup', backup)
        self.assertIn('org.test.segments', cli('-o', 'json', 'backup', 'verify', backup).stdout)
        client, peer = ports.free_ports(2)
        restored = support.Server(os.path.join(self.cluster.folder, 'restored.log'), [
            '--id', 7, '--data', os.path.join(self.cluster.folder, 'restored'), '--restore', backup,
            '--client-listen', f'tcp://127.0.0.1:{client}', '--plugins', self.cluster.plugins,
            '--peer-listen', f'tcp://127.0.0.1:{peer}'])
        restored.start()
        self.addCleanup(restored.stop)
        endpoint = f'127.0.0.1:{client}'
        wait_until(lambda: self.read(29, endpoint) == 'record 29', 'the last record')
        self.assertEqual(cli('-e', endpoint, 'call', 'store', 'more').stdout.strip(), '30')
        support.flip_byte(backup, os.path.getsize(backup) - 50_000)
        self.assertIn('corrupt', cli('backup', 'verify', backup).stderr)


if __name__ == '__main__':
    unittest.main()
