#!/usr/bin/env python3
"""A user's plugin that hangs or crashes, with default settings, delays nothing but its service.

A hung call would time out after 60 s. Every wait here ends after 30 s.
"""
import asyncio
import json
import os
import pathlib
import shutil
import signal
import tempfile
import unittest
from unittest import mock

from rig import support
from rig.support import wait_until
from rig.suite import raftcs


class HungPlugins(unittest.TestCase):
    def start(self, *settings):
        self.orders = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(mock.patch.dict(os.environ, RAFTCS_TEST_STEERING=str(self.orders)))
        self.cluster = self.enterContext(support.Cluster(1, settings))
        self.server = self.cluster.servers[1]
        wait_until(lambda: 'kv' in self.cluster.cli('service', 'list').stdout,
                   'the first services', 30)
        shutil.copy(os.path.join(support.BUILD, 'plugins-hostile', 'steered.so'),
                    self.cluster.plugins)
        self.cluster.must('service', 'create', 'steered', 'org.test.steered')
        self.client = self.enterContext(raftcs.Client(self.cluster.endpoints))

    def hang(self, order, command):
        (self.orders / order).touch()
        self.client.start_submit('steered', command, timeout=120)
        wait_until((self.orders / 'hangs').exists, 'the call to hang', 30)

    def processes(self):
        return support.processes_of(self.server.process.pid)

    def service(self):
        services = json.loads(self.cluster.must('-o', 'json', 'service', 'list'))
        return next(each for each in services if each['name'] == 'steered')

    def add(self):
        return int(self.cluster.must('call', 'steered', 'add'))

    def test_skip_kills_the_process(self):
        self.start()
        self.client.submit('steered', b'add')
        self.hang('hang', b'hang')
        wait_until(lambda: 'fault' in self.service(), 'the stall to be reported', 30)
        fault = self.service()['fault']
        self.assertEqual(fault['code'], 'stalled')
        self.assertRegex(self.cluster.must('service', 'list'), r'steered .* running \(stalled\)')
        self.cluster.must('service', 'skip', 'steered', str(fault['entry']))
        self.assertEqual(self.add(), 2)

    def test_drop_kills_the_process(self):
        self.start()
        self.hang('hang', b'hang')
        self.cluster.must('service', 'drop', 'steered', '--yes')
        wait_until(lambda: not self.processes(), 'the process to exit', 30)

    def test_sigterm_during_a_call(self):
        self.start()
        self.hang('hang', b'hang')
        self.assertEqual(self.server.stop(), 0)

    def test_a_hung_checkpoint_blocks_neither_snapshots_nor_sigterm(self):
        self.start('snapshot.entries=1')
        self.hang('hold-1', b'add')
        self.cluster.must('kv', 'put', 'key', 'value')
        self.cluster.must('snapshot')
        self.assertEqual(self.add(), 2)
        self.assertEqual(self.server.stop(), 0)

    def test_a_query_that_crashes_fails_alone(self):
        self.start()
        self.assertEqual(self.add(), 1)
        crashed = self.cluster.cli('call', '--query', 'steered', 'crash')
        self.assertIn('signal 6', crashed.stderr)
        self.assertEqual(self.add(), 2)
        self.assertNotIn('unhealthy', self.server.text())

    def test_bad_queries_in_a_batch_fail_alone(self):
        self.start()
        shutil.copy(os.path.join(support.BUILD, 'plugins-hostile', 'faulty.so'),
                    self.cluster.plugins)
        self.cluster.must('service', 'create', 'sum', 'org.test.faulty')
        self.client.submit('sum', b'')
        queries = [b''] * 100 + [b'crash'] + [b''] * 100 + [b'throw'] + [b''] * 100

        async def ask():
            config = {'client.endpoints': self.cluster.endpoints}
            async with raftcs.AsyncClient(config) as client:
                return await asyncio.gather(*(client.query('sum', q, timeout=30) for q in queries),
                                            return_exceptions=True)

        for query, result in zip(queries, asyncio.run(ask())):
            if query:
                self.assertIn('failed in query', str(result))
            else:
                self.assertEqual(result.data, b'1')

    def test_pipelined_commands_survive_kills(self):
        self.start('snapshot.entries=20')
        pending = []
        for _ in range(10):
            pending += [self.client.start_submit('steered', b'add', timeout=60) for _ in range(30)]
            pending[-30].result()
            for process in self.processes():
                os.kill(process, signal.SIGKILL)
        pending[-1].result()
        self.assertEqual(int(self.cluster.must('call', '--query', 'steered', '')), 300)
        self.assertNotIn('unhealthy', self.server.text())


if __name__ == '__main__':
    unittest.main(verbosity=2)
