#!/usr/bin/env python3
"""A client's text forges no log line, controls no terminal, and stays off the HTTP port."""
import json
import pathlib
import re
import sys
import unittest

from rig import support
from rig.suite import raftcs
from test_monitoring import Monitored

SECRET = 'card-4711'
FORGED = "'alice' asked for snapshot {}: done"
HOSTILE = f'{SECRET} é\x1b[2J\x9b31m\x7f\u202e\r\n{FORGED}'
CONTROLS = re.compile('[\x00-\x09\x0b-\x1f\x7f-\x9f\u202e]')
PLUGIN = f'''#!{sys.executable}
import os, sys
os.environ['RAFTCS_LIBRARY'] = {support.BUILD + '/libraftcs.so'!r}
sys.dont_write_bytecode = True
sys.path.insert(0, {str(pathlib.Path(raftcs.__file__).parent.parent)!r})
import raftcs

@raftcs.service('org.test.shop')
class Shop:
    def __init__(self) -> None:
        self.paid = 0

    @raftcs.command
    def pay(self, ctx: raftcs.Context, card: str) -> None:
        print(card, flush=True)
        raise ValueError(card)

raftcs.serve(Shop)
'''


class UntrustedText(unittest.TestCase):
    def assert_harmless(self, text: str) -> None:
        self.assertEqual(CONTROLS.findall(text), [], text)
        self.assertNotIn('\n' + FORGED, text)

    def output(self, cluster: Monitored, *arguments: object) -> str:
        done = cluster.cli(*arguments)
        return done.stdout + done.stderr

    def start(self, log_format: str, *settings: str) -> Monitored:
        cluster = Monitored(1)
        cluster.servers[1].arguments[-1:] = [log_format, *settings]
        self.enterContext(cluster)
        support.wait_until(lambda: 'kv' in cluster.cli('service', 'list').stdout, 'the services')
        return cluster

    def call(self, cluster: Monitored, *arguments: str, fault: str) -> None:
        caller = cluster.start_cli(*arguments)
        self.addCleanup(caller.communicate)
        self.addCleanup(caller.kill)
        support.wait_until(lambda: fault in cluster.cli('status').stdout, 'the fault')

    def fail_a_command(self, log_format: str, plugin: str = PLUGIN) -> Monitored:
        cluster = self.start(log_format)
        program = pathlib.Path(cluster.plugins, 'shop.new')
        program.write_text(plugin)
        program.chmod(0o755)
        program.rename(program.with_suffix('.run'))
        cluster.must('service', 'create', 'shop', 'org.test.shop')
        self.call(cluster, 'invoke', 'shop', 'pay', HOSTILE, fault=SECRET)
        return cluster

    def assert_port_is_discreet(self, cluster: Monitored, secret: str) -> None:
        support.wait_until(lambda: cluster.ask(1, '/readyz/shop')[0] == 503 and
                           json.loads(cluster.ask(1, '/state')[1])['health'], 'the probe')
        for path in ('/', '/state', '/metrics', '/healthz', '/readyz', '/readyz/shop'):
            self.assertNotIn(secret, cluster.ask(1, path)[1], path)

    def test_names_in_the_audit_log_and_in_lists(self) -> None:
        cluster = self.start('text')
        for arguments in (('create', HOSTILE, 'org.raftcs.kv'), ('create', 'a', HOSTILE),
                          ('drop', HOSTILE, '--yes'), ('upgrade', HOSTILE, '--yes')):
            self.assertEqual(CONTROLS.findall(self.output(cluster, 'service', *arguments)), [])
        cluster.servers[1].says('asked for service_upgrade')
        self.assert_harmless(cluster.servers[1].text())

        with raftcs.Client({'client.endpoints': cluster.endpoints, 'client.name': HOSTILE}) as one:
            one.wait_connected()
            listed = cluster.must('session', 'list')
            self.assertIn(f'{SECRET} é\\u001b[2J', listed)
            self.assert_harmless(listed)
            listed = cluster.must('-o', 'json', 'session', 'list')
            self.assert_harmless(listed)
            self.assertIn(HOSTILE, [session['name'] for session in json.loads(listed)])

    def test_an_exception_in_the_log_and_on_the_terminal(self) -> None:
        cluster = self.fail_a_command('text')
        for arguments in (['status'], ['status', '--check'], ['top', '--times', 1], ['explain'],
                          ['explain', 'member', 1], ['status', '--converged', '--timeout', 500]):
            with self.subTest(arguments):
                self.assertIn(SECRET, text := self.output(cluster, *arguments))
                self.assert_harmless(text)
        self.assert_harmless(cluster.servers[1].text())

    def test_an_exception_is_in_json_but_not_on_the_port(self) -> None:
        cluster = self.fail_a_command('json')
        self.assert_port_is_discreet(cluster, SECRET)
        self.assertIn('call_failed', cluster.ask(1, '/readyz/shop')[1])
        self.assertIn(HOSTILE, json.loads(cluster.must('-o', 'json', 'status'))['health'])
        lines = [json.loads(line) for line in cluster.servers[1].text().split('\n')[:-1]
                 if not line.startswith('ready ')]
        self.assertTrue(any(HOSTILE in line['message'] for line in lines))
        self.assert_harmless(cluster.servers[1].text())

    def test_the_exception_of_a_plugin_that_loads_slowly_halts_only_its_service(self) -> None:
        # `service create` waits a second for the members to report their plugins.
        slow = PLUGIN.replace('import raftcs\n', 'import raftcs, time\ntime.sleep(1.5)\n')
        cluster = self.fail_a_command('json', slow)
        self.assert_port_is_discreet(cluster, SECRET)
        self.assertIn('call_failed', cluster.ask(1, '/readyz/shop')[1])
        cluster.must('kv', 'put', 'a', 'b')

    def test_the_exception_of_an_inline_service_is_not_on_the_port(self) -> None:
        cluster = self.start('text', '--set', 'plugins.in_node=*')
        cluster.add_service('shop', 'org.test.faulty', 'faulty.so')
        self.call(cluster, 'call', 'shop', 'apply', fault='bug in apply')
        self.assert_port_is_discreet(cluster, 'bug in apply')


if __name__ == '__main__':
    unittest.main(verbosity=2)
