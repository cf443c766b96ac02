#!/usr/bin/env python3
"""raftcs-server --import turns a closed database into a service of a new cluster, and leaves the
original as it was. The engine is tests/interface/plugin/segments.c, which keeps its files in
segments/."""
import functools
import glob
import json
import operator
import os
import pathlib
import shutil
import tempfile
import unittest

from rig import ports, support
from rig.support import cli, wait_until

RECORDS = 20


def record(text):
    checksum = functools.reduce(operator.xor, text)
    return (text.ljust(100, b'\0') + bytes([checksum])).ljust(40_000, b'\0')


class ImportDirectory(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.plugins = support.plugins_only(str(self.folder / 'plugins'), ('kv.so',))
        shutil.copy(os.path.join(support.BUILD, 'plugins-hostile', 'segments.so'), self.plugins)
        self.source = self.folder / 'database'
        self.source.mkdir()
        for number in range(RECORDS):
            with open(self.source / f'{number // 8:08}', 'ab') as segment:
                segment.write(record(b'old %d' % number))
        free = [f'127.0.0.1:{port}' for port in ports.free_ports(4)]
        self.clients, self.peers = dict(enumerate(free[:2], 1)), dict(enumerate(free[2:], 1))
        self.data = self.folder / 'node-1'

    def arguments(self, member, *more):
        return ['--id', member, '--data', self.folder / f'node-{member}', '--plugins', self.plugins,
                '--client-listen', self.clients[member], '--peer-listen', self.peers[member], *more]

    def importing(self, kind='org.test.segments', service='store', into='segments'):
        return self.arguments(1, '--import', self.source, '--import-service', service,
                              '--import-type', kind, '--import-into', into)

    def start(self, name, arguments):
        server = support.Server(str(self.folder / f'{name}.log'), arguments)
        self.addCleanup(server.stop)
        return server.start()

    def must(self, *arguments):
        done = cli('-e', ','.join(self.clients.values()), *arguments)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout.strip()

    def refused(self, arguments, reason):
        done = support.run_server(*arguments)
        self.assertNotEqual(done.returncode, 0)
        self.assertIn(reason, done.stderr)

    def original(self):
        return {path.name: (path.read_bytes(), path.stat().st_nlink, path.stat().st_ctime_ns)
                for path in self.source.iterdir()}

    def test_the_data_is_served_and_reaches_a_new_member(self):
        before = self.original()
        first = self.start('first', self.importing())
        self.assertEqual(self.must('call', 'store', '--query', 19), 'old 19')
        links = [os.stat(path).st_nlink for path in sorted(glob.glob(
            str(self.data / 'files-1-directory/instance-*/data/segments/*')))]
        self.assertEqual([count > 1 for count in links], [True, True, False])
        self.assertEqual(self.must('call', 'store', 'new'), str(RECORDS))
        listed = self.must('-o', 'json', 'service', 'list')
        self.assertEqual(listed.count('"org.test.segments"'), 1, listed)
        self.assertEqual(self.original(), before)

        first.kill()
        shutil.rmtree(self.source)
        self.refused(self.importing(service='other'), 'began with another import')
        first.start().says('completed at an earlier start')
        self.start('second', self.arguments(2, '--join', self.clients[1]))
        self.must('member', 'add', 2, self.peers[2], self.clients[2])
        self.must('member', 'promote', 2, '--wait')
        self.must('status', '--converged')
        wait_until(lambda: cli('-e', self.clients[1], 'leader', 'transfer', 2).returncode == 0,
                   'the transfer of leadership')
        self.assertEqual(json.loads(self.must('-o', 'json', 'leader', 'show'))['leader'], 2)
        self.assertEqual(self.must('call', 'store', '--query', 3), 'old 3')
        self.assertEqual(self.must('call', 'store', 'newer'), str(RECORDS + 1))

    def test_an_interrupted_import_is_never_served_and_is_redone(self):
        self.start('first', self.importing(into='wrong') + ['--set', 'plugins.in_node=*']).kill()
        os.rename(self.data / 'imported', self.data / 'importing')
        self.refused(self.arguments(1), 'was interrupted')
        server = self.start('again', self.importing())
        self.assertEqual(self.must('call', 'store', '--query', 'count'), str(RECORDS))
        server.stop()
        self.assertNotIn('imported', self.must('log', 'verify', '--data', self.data))
        server.start()

    def test_a_refusal_leaves_the_data_directory_empty(self):
        self.refused(self.importing('org.test.absent'), 'no plugin offers it')
        self.refused(self.importing('org.raftcs.kv'), 'has no directory of its own')
        self.refused(self.importing(service='Store'), 'a service name is')
        self.refused(self.importing() + ['--join', self.clients[2]], 'single-node cluster')
        self.refused(self.arguments(1, '--import', self.source), 'requires server.import_service')
        inside = [self.source / 'node' if each == self.data else each for each in self.importing()]
        self.refused(inside, 'is inside the database')
        self.assertFalse((self.source / 'node').exists())
        (self.source / 'link').symlink_to('00000000')
        self.refused(self.importing(), 'link is a symbolic link')
        (self.source / 'link').unlink()
        self.assertFalse(self.data.exists())
        (self.source / 'segments').touch()  # where the engine expects a directory
        self.refused(self.importing(into=''), 'the plugin does not accept the data')
        self.assertEqual(set(os.listdir(self.data)) - {'lock'}, set())

    def test_existing_data_is_kept(self):
        self.start('plain', self.arguments(1)).stop()
        self.refused(self.importing(), 'is not empty')


if __name__ == '__main__':
    unittest.main()
