#!/usr/bin/env python3
"""Without scrubbing, a query in the plugin process or a backup starts a repair."""
import glob
import os
import unittest
from collections.abc import Callable

from rig import support
from rig.support import wait_until

RECORD = 'x' * 30_000


class CorruptReaders(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(support.Cluster(3, (
            'snapshot.entries=20', 'storage.scrub_mib_per_s=0')))
        self.cluster.add_service('journal', 'org.example.journal', 'journal.so')
        self.cluster.must('call', 'journal', RECORD)
        self.write_until(lambda: all(self.pages(node) for node in (1, 2, 3)))
        self.cluster.let_lead(1)

    def write_until(self, condition: Callable[[], bool]) -> None:
        def step() -> bool:
            self.cluster.must('call', 'journal', 'more')
            return condition()
        wait_until(step, 'merges')

    def pages(self, node: int) -> list[str]:
        """The merged file that contains RECORD."""
        paths = glob.glob(f'{self.cluster.folder}/node-{node}/files-*-pages-*')
        return [path for path in paths if os.path.getsize(path) > len(RECORD)
                and self.merges(node) >= 2]

    def merges(self, node: int) -> int:
        return int(self.cluster.files_of('journal', node).get('merges', 0))

    def corrupt(self, node: int) -> Callable[[], bool]:
        """Returns a function that checks whether the page is repaired."""
        file = self.enterContext(open(self.pages(node)[0], 'r+b', buffering=0))
        os.pwrite(file.fileno(), b'?', 3 * 4096)
        return lambda: os.pread(file.fileno(), 1, 3 * 4096) == b'x'

    def test_a_query_on_the_leader_starts_a_repair(self) -> None:
        is_repaired = self.corrupt(1)

        def read() -> bool:  # again if leadership has moved in between
            self.cluster.let_lead(1)
            self.assertTrue(self.cluster.must('call', 'journal', '--query', 0).strip() == RECORD)
            return is_repaired()
        wait_until(read, 'the repair')
        self.cluster.servers[1].says('is corrupt')

    def test_a_backup_tries_the_next_member_and_leaves_no_hold(self) -> None:
        checks = [self.corrupt(node) for node in (2, 3)]
        backup = self.cluster.cli('backup', os.path.join(self.cluster.folder, 'backup'))
        self.assertEqual(backup.returncode, 0, backup.stderr)
        self.assertIn('trying the next member', backup.stderr)
        wait_until(lambda: any(is_repaired() for is_repaired in checks), 'the repair')
        for _ in range(2):  # the first merge may be of layers before the hold
            before = {node: self.merges(node) for node in (1, 2, 3)}
            self.write_until(lambda: all(self.merges(node) > before[node] for node in before))


if __name__ == '__main__':
    unittest.main()
