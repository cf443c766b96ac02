#!/usr/bin/env python3
"""A service with its own directory keeps a backlog of more than 32 MiB on disk, and none while its
checkpoints keep up. The engine is tests/interface/plugin/segments.c."""
import glob
import json
import os
import shutil
import unittest

from rig import checkout  # noqa: F401  (selects the binding)
from rig import support
from rig.support import cli, wait_until

import raftcs

COMMAND_BYTES = 1_000_000
MEMORY_BYTES = 32 << 20


class DirectoryBacklog(unittest.TestCase):
    def start(self, members):
        self.cluster = self.enterContext(support.Cluster(members))
        self.cluster.add_service('store', 'org.test.segments', 'segments.so')
        self.client = self.enterContext(raftcs.Client(self.cluster.endpoints))
        self.count = 0

    def write(self, count):
        for _ in range(count):
            command = f'record {self.count}'.encode().ljust(COMMAND_BYTES, b'\0')
            self.assertEqual(self.client.submit('store', command, timeout=60).data,
                             str(self.count).encode())
            self.count += 1

    def paths(self, member, pattern):
        return glob.glob(os.path.join(self.cluster.folder, f'node-{member}', pattern))

    def backlog_bytes(self, member):
        return sum(os.path.getsize(path) for path in self.paths(member, 'files-*-backlog-*'))

    def snapshot(self, member):
        endpoint = f'127.0.0.1:{self.cluster.client_ports[member]}'
        return json.loads(cli('-e', endpoint, '-o', 'json', 'snapshot').stdout)

    def has_all(self):
        self.assertEqual(self.client.query('store', b'count', timeout=60).data,
                         str(self.count).encode())
        for number in range(self.count):
            self.assertEqual(self.client.query('store', str(number).encode(), timeout=60).data,
                             f'record {number}'.encode())

    def test_a_halted_member_keeps_it_on_disk_through_a_snapshot_and_a_kill(self):
        self.start(3)
        self.write(1)
        member = self.cluster.leader() % 3 + 1
        server = self.cluster.servers[member]
        wait_until(lambda: self.snapshot(member) and self.paths(member, 'files-*/checkpoint-*'),
                   'a checkpoint')
        server.stop()
        plugins = support.plugins_only(os.path.join(self.cluster.folder, 'without'))
        server.arguments[server.arguments.index('--plugins') + 1] = plugins
        server.start()
        self.write(42)
        beyond_memory = 42 * COMMAND_BYTES - MEMORY_BYTES
        wait_until(lambda: self.backlog_bytes(member) >= beyond_memory, 'the backlog files')
        self.assertLess(self.backlog_bytes(member), beyond_memory + 2 * COMMAND_BYTES)
        self.snapshot(member)
        self.assertGreater(max(map(os.path.getsize, self.paths(member, 'snap*'))),
                           42 * COMMAND_BYTES)

        server.kill()
        for path in self.paths(member, 'files-*-backlog-*'):  # they were never synced
            os.truncate(path, 0)
        server.start()
        wait_until(lambda: self.backlog_bytes(member) >= beyond_memory, 'the rebuilt files')
        shutil.copy(os.path.join(self.cluster.plugins, 'segments.so'), plugins + '/new')
        os.rename(plugins + '/new', plugins + '/segments.so')
        wait_until(lambda: not self.paths(member, 'files-*-backlog-*'), 'their deletion')
        self.cluster.let_lead(member)
        self.has_all()

    def test_cheap_checkpoints_keep_it_out_of_files_and_snapshots(self):
        self.start(1)
        for _ in range(2):
            before = set(self.paths(1, 'files-*/checkpoint-*'))
            self.write(26)
            self.assertEqual(self.paths(1, 'files-*-backlog-*'), [])
            wait_until(lambda: len(now := set(self.paths(1, 'files-*/checkpoint-*'))) == 1 and
                       now != before, 'a checkpoint that replaces the last one')
        self.assertLess(max(map(os.path.getsize, self.paths(1, 'snap*'))), 2 * COMMAND_BYTES)
        self.cluster.servers[1].kill()
        self.cluster.servers[1].start()
        self.has_all()


if __name__ == '__main__':
    unittest.main()
