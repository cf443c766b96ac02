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

from raftcs.msgpack import pack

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
            self.assert_harmless(self.output(cluster, 'service', *arguments))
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

    def test_an_error_of_a_program_is_one_line(self) -> None:
        name = 'a\nb'
        for arguments in ([name], ['kv', 'get', 'k', '--' + name], ['backup', 'verify', name]):
            done = support.cli(*arguments)
            self.assertNotEqual(done.returncode, 0)
            self.assertIn('a\\nb', done.stderr)
            self.assertEqual(done.stderr.count('\n'), 1, done.stderr)

    def test_errors_and_log_lines_of_the_library_are_one_line(self) -> None:
        name, escaped = 'é\n\r\x85\u2028.', 'é\\n\\u000d\\u0085\\u2028.'
        with self.assertRaises(raftcs.errors.RaftcsError) as caught:
            raftcs.Client({name: 1})
        self.assertIn(escaped, str(caught.exception))

        @raftcs.service('org.test.cards')
        class Cards:
            cards = raftcs.Table(int, str)

            @raftcs.command
            def pay(self, ctx: raftcs.Context, card: str) -> None:
                raise ValueError(card)

        with raftcs.TestCluster(1, [Cards]) as cluster:
            with self.assertRaises(raftcs.errors.PluginFailed) as failed:
                cluster.client().submit('cards', pack(['pay', name]))
            self.assertIn(escaped, str(failed.exception))
            lines = (each.data.decode() for each in cluster[0].events(timeout=60))
            rest = next(line for line in lines if '\\u2028' in line or '\u2028' in line)
            self.assertIn('| \\u000d\\u0085\\u2028.', rest)

    def test_only_declared_names_become_labels(self) -> None:
        cluster = self.start('text')
        cluster.add_service('untyped', 'org.test.faulty', 'faulty.so')
        secret = 'sk_live_51HxQ7'
        with raftcs.Client({'client.endpoints': cluster.endpoints}) as client:
            self.assertEqual(client.submit('untyped', pack([secret, 1])).app_code, 0)
            self.assertEqual(client.query('untyped', pack([secret])).app_code, 0)
            # kv checks the size of the key before the name of the command.
            self.assertEqual(client.submit('kv', pack([secret, 'k' * 100_000])).app_code, 5)
            client.submit('kv', pack(['put', 'k', 'v']))
        support.wait_until(lambda: 'method="put"' in cluster.ask(1, '/metrics')[1], 'the metrics')
        for path in ('/', '/state', '/metrics'):
            self.assertEqual(cluster.ask(1, path)[1].count(secret), 0, path)
        self.assertIn('{service="untyped",kind="command",method="(other)",outcome="ok"} 1\n',
                      cluster.ask(1, '/metrics')[1])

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
        self.assertTrue(any(f'\\u000d\\n{FORGED}' in line['message'] for line in lines))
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
