#!/usr/bin/env python3
"""A state machine reads the settings services.NAME.KEY in every execution mode, and the node warns
of those that nothing reads. The plugin is tests/interface/plugin/settings.c."""
import unittest

from rig import support
from rig.support import wait_until

TYPE = 'org.test.settings'
SETTINGS = ('services.store.token=s3cr3t=x', 'services.store.cache=064MiB',
            'services.next.cache=1', 'services.refused.bad=1')


class ServiceSettings(unittest.TestCase):
    def check(self, *mode):
        cluster = self.enterContext(support.Cluster(1, SETTINGS + mode))
        server = cluster.servers[1]

        def has(service, expected):
            wait_until(lambda: cluster.cli('call', service, '--query', '').stdout.strip() ==
                       expected, f'the settings {expected} in {service}')
        cluster.add_service('store', TYPE, 'settings.so')
        has('store', 'cache=064MiB;token=s3cr3t=x;')
        cluster.must('service', 'create', 'plain', TYPE)
        has('plain', 'none')
        self.assertIn('INVALID_ARGUMENT', cluster.cli('service', 'create', 'refused', TYPE).stderr)
        self.assertNotIn('s3cr3t', server.text() + cluster.must('-o', 'json', 'status'))
        server.stop()
        server.start()
        has('store', 'cache=064MiB;token=s3cr3t=x;')
        server.says('services.next.* are not used: no service has that name')
        self.assertNotIn('services.store.*', server.text())
        cluster.must('service', 'rename', 'store', 'next')
        has('next', 'cache=1;')
        server.says('services.store.* are not used')

    def test_decoupled_in_its_own_process(self):
        self.check()

    def test_inline(self):
        self.check('plugins.in_node=*')

    def test_decoupled_in_process_after_a_restart(self):
        cluster = self.enterContext(support.Cluster(1, SETTINGS))
        cluster.add_service('next', TYPE, 'settings.so')
        server = cluster.servers[1]
        server.stop()
        server.arguments += ['--set', 'plugins.in_node=*', '--set', 'services.next.cache=2']
        server.start()
        self.assertEqual(cluster.must('call', 'next', '--query', '').strip(), 'cache=2;')
        self.assertEqual(support.processes_of(server.process.pid), [])


if __name__ == '__main__':
    unittest.main()
