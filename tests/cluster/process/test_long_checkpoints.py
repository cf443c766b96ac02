#!/usr/bin/env python3
"""A concurrent checkpoint of a directory may take as long as its size needs, and commands continue
meanwhile. The engine is tests/interface/plugin/held_copy.cpp."""
import json
import tempfile
import time
import unittest
from pathlib import Path

from rig import support
from rig.support import wait_until

TIMEOUT_S = 1  # other concurrent snapshots get ten times as long
PAUSE_MAX_S = 3  # of commands, for a snapshot or backup


class LongCheckpoints(unittest.TestCase):
    def begin(self, *settings):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.cluster = self.enterContext(
            support.Cluster(1, (f'services.store.folder={self.folder}', *settings)))
        self.cluster.add_service('store', 'org.test.held', 'held_copy.so')
        self.server = self.cluster.servers[1]
        self.call(1)

    def call(self, expected):
        reply = self.cluster.must('call', 'store', 'add', timeout_ms=20000)
        self.assertEqual(reply.strip(), str(expected))

    def begin_held_checkpoint(self):
        (self.folder / 'hold').touch()
        self.addCleanup(self.release)
        snapshot = self.enterContext(self.cluster.start_cli('-o', 'json', 'snapshot'))
        self.addCleanup(snapshot.kill)
        wait_until((self.folder / 'begun-1').exists, 'the checkpoint')
        return snapshot

    def release(self):
        (self.folder / 'hold').unlink(missing_ok=True)

    def test_the_retry_of_a_failed_one_is_concurrent_too(self):
        self.begin()
        (self.folder / 'fail').touch()
        self.begin_held_checkpoint()
        self.call(2)

    def test_an_error_of_its_thread_is_logged_as_one(self):
        self.begin()
        (self.folder / 'fail').touch()
        self.cluster.must('snapshot')
        self.server.says('told to fail')
        self.assertRegex(self.server.text(), r' error held_copy.so says: .*told to fail')

    def test_it_has_no_time_limit(self):
        self.begin(f'plugins.timeout_ms={TIMEOUT_S * 1000}')
        self.begin_held_checkpoint()
        time.sleep(11 * TIMEOUT_S)
        self.call(2)
        self.release()
        wait_until(lambda: list(Path(self.cluster.folder).glob('node-1/files-*/checkpoint-*')),
                   'the finished checkpoint')
        self.assertNotIn('will be retried', self.server.text())

    def test_commands_do_not_pause_for_a_second_long_one(self):
        self.begin()
        snapshot = self.begin_held_checkpoint()
        self.call(2)
        time.sleep(PAUSE_MAX_S + 0.1)
        self.release()
        report = snapshot.communicate()[0]
        self.assertFalse((self.folder / 'begun-2').exists())
        self.assertEqual(json.loads(report)['replayed'], ['store'])


if __name__ == '__main__':
    unittest.main()
