"""Scans and exports that wait for their output must not use up the memory of a member."""
import re
import resource
import subprocess
import unittest
from pathlib import Path

from rig.table_cluster import support
from cluster.tables.limits.test_memory import MIB, blobs_cluster

ROWS, ROW_BYTES = 180, 100_000


class SlowReaders(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(blobs_cluster())
        self.cluster.found()
        self.blobs = self.cluster.connect().service('blobs')

    def rewrite_rows(self, byte):
        for first in range(0, ROWS, 5):
            self.blobs.fill(first, 5, byte * ROW_BYTES)

    def stalled(self, *words):
        """Its state is pinned once it has begun to write."""
        reader = self.enterContext(subprocess.Popen(
            [support.CLI, '-e', self.cluster.endpoints(), '--timeout', '60000', *words],
            stdout=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0))
        self.addCleanup(reader.kill)
        if not reader.stdout.read(1):
            self.fail(reader.stderr.read())
        return reader

    def warnings(self):
        return [each['text'] for each in self.cluster.status(1)['troubles']
                if each['kind'] == 'slow_readers']

    def stores(self):
        """The number of memory files for tables and saved rows that the member has mapped."""
        maps = Path(f'/proc/{self.cluster.servers[1].process.pid}/maps').read_text()
        return len({line.split()[4] for line in maps.splitlines() if 'raftcs-tables' in line})

    def test_stalled_readers_save_their_rows_and_print_their_state(self):
        self.rewrite_rows(b'a')
        scan = 'table scan blobs rows'
        commands = [scan, scan + ' --reverse', 'table export blobs']
        expected = [self.stalled(*words.split()).communicate()[0] for words in commands]
        readers = [self.stalled(*words.split()) for words in commands]
        self.rewrite_rows(b'b')
        self.cluster.wait('a store for each reader', lambda: self.stores() == 1 + len(readers))
        self.rewrite_rows(b'c')
        for reader, output in zip(readers, expected):
            self.assertGreaterEqual(output.count(b'\n'), ROWS)
            self.assertTrue(reader.communicate()[0] == output, reader.args)
            self.assertEqual(reader.returncode, 0)
        self.cluster.wait('the end of the saved rows', lambda: self.stores() == 1)

    def test_the_oldest_readers_fail_and_the_member_continues(self):
        self.cluster.must('table', 'quota', 'off')
        self.rewrite_rows(b'a')
        server = self.cluster.servers[1]
        status = Path(f'/proc/{server.process.pid}/status').read_text()
        # The tables cannot map a second segment of 64 MiB, and the first one holds three states.
        limit = int(re.findall(r'VmSize:\s*(\d+)', status)[0]) * 1024 + 60 * MIB
        resource.prlimit(server.process.pid, resource.RLIMIT_AS, (limit, resource.RLIM_INFINITY))

        readers = []
        # A reader keeps nothing for a row that is rewritten with the same value.
        for words, byte in (('table scan blobs rows', b'b'), ('table export blobs', b'c'),
                            ('service export blobs -', b'd'),
                            ('table scan blobs rows --limit 6', b'e')):
            readers.append(self.stalled(*words.split()))
            self.rewrite_rows(byte)
        self.cluster.wait('the warning', self.warnings)
        self.assertRegex(self.warnings()[0], r"service 'blobs' in session \d+")

        output, errors = readers.pop().communicate()
        self.assertEqual((output.count(b'\n'), errors), (6, b''))
        for reader in readers:
            errors = reader.communicate()[1]
            self.assertEqual(reader.returncode, 1, errors)
            self.assertIn(b'was about to run out of memory', errors)
        self.cluster.wait('the end of the warning', lambda: not self.warnings())
        self.assertEqual(self.blobs.row(ROWS - 1), b'e' * ROW_BYTES)


if __name__ == '__main__':
    unittest.main()
