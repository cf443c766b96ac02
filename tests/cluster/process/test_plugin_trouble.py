#!/usr/bin/env python3
"""In-process plugins that crash the node on a command, or give different results on replay."""
import json
import os
import re
import shutil
import unittest

from rig import support
from rig.members import Members
from test_upgrade import install

NODES = (1, 2, 3)


class PluginTrouble(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Members(len(NODES) + 1, ['plugins.in_node=*']))
        self.cluster.plugins = os.path.join(self.cluster.folder, 'plugins')

    def call(self, command, **keywords):
        result = self.cluster.cli('-o', 'json', 'call', 'sum', command, **keywords)
        return json.loads(result.stdout) if result.stdout else result.stderr

    def restart_all(self):
        for node in NODES:
            server = self.cluster.servers[node]
            if server.running():
                server.stop()
        for node in NODES:
            self.cluster.servers[node].launch()
        for node in NODES:
            self.cluster.servers[node].wait_ready()

    def health(self, node):
        return self.cluster.status(node).get('health', '')

    def test_a_command_that_crashes_the_node_can_be_skipped(self):
        install(self.cluster.plugins, 'dies')
        self.cluster.found(NODES)
        self.assertEqual(self.call('5')['data'], '5')
        self.call('die', timeout_ms=2000)
        servers = [self.cluster.servers[n] for n in NODES]
        # Restart each node that exits, as a supervisor would, until all are up and halted.
        said = 'exited while service \'sum\' (org.test.sum, sum.so 1.0.0) was running apply'
        stands = 'the process crashed 2 times in a row while it ran'

        def all_stand():
            for server in servers:
                if not server.running():
                    server.launch()
            return all(server.running() and stands in server.text() for server in servers)
        support.wait_until(all_stand, 'three nodes that stand')
        for node in NODES:
            self.cluster.servers[node].says(said)
            self.cluster.wait('its health', lambda n=node: stands in self.health(n))
        # Without a corrected plugin, the entry can be skipped: by all members or by none.
        index = int(re.search(r'service skip sum (\d+)', self.health(1)).group(1))
        refused = self.cluster.cli('service', 'skip', 'sum', index + 1)
        self.assertEqual(refused.returncode, 1)
        self.assertIn(f'has halted at entry {index}', refused.stderr)
        servers[0].kill()
        refused = self.cluster.cli('service', 'skip', 'sum', index, timeout_ms=10_000)
        self.assertEqual(refused.returncode, 1)
        servers[0].start()
        self.cluster.wait('it stands again', lambda: stands in self.health(1))
        self.cluster.must('service', 'skip', 'sum', index)
        self.restart_all()
        self.assertEqual(self.call('1')['data'], '6')
        # A new member receives a snapshot, and never sees that entry.
        self.cluster.add_voter(4)
        self.assertGreater(self.cluster.status(4)['first_index'], index)
        install(self.cluster.plugins, 1)
        self.restart_all()
        self.assertEqual(self.call('1')['data'], '7')
        self.assertEqual({self.health(n) for n in NODES}, {'ok'})

    def test_commands_that_throw_or_hang_can_be_skipped(self):
        self.cluster.found(NODES)
        self.cluster.must('table', 'quota')  # answered once the initial services are chosen
        shutil.copy(os.path.join(support.BUILD, 'plugins-hostile', 'trouble.so'),
                    self.cluster.plugins)
        self.cluster.must('service', 'create', 'sum', 'org.test.trouble')
        for total, command in enumerate(('throw', 'hang'), 1):
            with support.unanswered('-e', self.cluster.endpoints(), 'call', 'sum', command):
                for node in NODES:
                    self.cluster.wait('health to advise skipping the command',
                                      lambda n=node: 'service skip sum ' in self.health(n))
            if command == 'throw':
                self.assertIn('it was told to', self.health(1))
            index = re.search(r'service skip sum (\d+)', self.health(1)).group(1)
            self.cluster.must('service', 'skip', 'sum', index)
            for node in NODES:
                self.cluster.servers[node].kill()
            self.restart_all()
            self.assertEqual(self.call('1')['data'], str(total))
        self.assertEqual({self.health(n) for n in NODES}, {'ok'})

    def test_a_different_result_on_replay_is_reported(self):
        install(self.cluster.plugins, 1)
        self.cluster.found(NODES)
        for command, code in (('5', 0), ('reset', 1), ('5', 0)):
            self.assertEqual(self.call(command)['app_code'], code)
        install(self.cluster.plugins, 'unguarded')
        self.cluster.servers[1].kill()  # a clean stop leaves nothing to replay
        self.cluster.servers[1].start()
        said = ("gives a different result than before this restart, in service 'sum' "
                '(org.test.sum, sum.so 1.0.0)')
        self.cluster.wait('a sentence', lambda: said in self.health(1))
        self.assertEqual(self.call('1')['data'], '11', 'the others go on')
        install(self.cluster.plugins, 1)
        self.cluster.servers[1].stop()
        self.cluster.servers[1].start()
        self.cluster.wait('the old file', lambda: self.health(1) == 'ok')
        status = json.loads(self.cluster.must('-o', 'json', 'status', '--converged',
                                              timeout_ms=30000).stdout)
        self.assertEqual(len({json.dumps(n['state_hash']) for n in status['nodes']}), 1)


if __name__ == '__main__':
    unittest.main(verbosity=2)
