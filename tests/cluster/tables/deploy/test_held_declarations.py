"""Hazards are held even if the digest stays the same: in a module, and in embedded code."""
import json
import os
import re
import signal
import subprocess
import sys
import unittest
import urllib.error
import urllib.request
from pathlib import Path

from rig import support
from rig.table_cluster import TableCluster, program, raftcs

from raftcs.msgpack import pack, unpack

RULES = '''
import os
from typing import NamedTuple
import raftcs

class Pair(NamedTuple):
    {fields}

@raftcs.service('org.test.app', timeout_ms=60_000)
class Service:
    debts = raftcs.Table(Pair, int)

    @raftcs.command
    def lend(self, ctx: raftcs.Context, {arguments}) -> str:
        self.debts[Pair(debtor=debtor, creditor=creditor)] = 1
        return debtor

    @raftcs.command
    def pid(self, ctx: raftcs.Context) -> int:
        return os.getpid()

    @raftcs.query
    def debtors(self) -> list[str]:
        return [pair.debtor for pair in self.debts]
'''
OLD = RULES.format(fields='debtor: str; creditor: str', arguments='debtor: str, creditor: str')
MOVED = RULES.format(fields='debtor: str; creditor: str', arguments='creditor: str, debtor: str')
REORDERED = RULES.format(fields='creditor: str; debtor: str',
                         arguments='debtor: str, creditor: str')
EXTENDED = OLD.replace('creditor: str)', 'creditor: str, cents: int = 0)')

APP = program('''
    import sys
    sys.dont_write_bytecode = True
    from rules import Service
''')
NODE = '''
import signal, sys, raftcs
sys.dont_write_bytecode = True
from rules import Service
with raftcs.Server(dict(each.split('=', 1) for each in sys.argv[1:]), [Service]):
    print('ready language=python', flush=True)
    signal.pause()
'''


class Case(unittest.TestCase):
    def begin(self, *nodes):
        self.cluster = cluster = self.enterContext(TableCluster(len(nodes)))
        self.http = dict(zip(nodes, support.free_ports(len(nodes))))
        server = cluster.server

        def server_with_probes(node, *more):
            cluster.settings = [f'server.http_listen=127.0.0.1:{self.http[node]}']
            return server(node, *more)

        cluster.server = server_with_probes
        for node in nodes:
            self.install(node, OLD)
        cluster.found(nodes)
        self.caller = cluster.connect()
        self.assertEqual(self.debtor(), 'ann')
        cluster.must('status', '--caught-up', timeout_ms=60_000)

    def restart(self, node, rules):
        self.cluster.servers[node].kill()
        self.install(node, rules)
        self.cluster.servers[node] = self.cluster.server(node).start()

    def call(self, *words):
        return unpack(self.caller.submit('app', pack(list(words))).data)

    def debtor(self):
        """Of a call by position, as a running client sends it."""
        return self.call('lend', 'ann', 'bob')

    def await_fault(self, node, code, text):
        def fault():
            return self.cluster.fault(node, 'app') or {}

        self.cluster.wait(code, lambda: fault().get('code') == code and text in fault()['text'])
        return fault()['text']

    def accept(self, advice):
        self.cluster.must('deployment', 'accept', 'app', declarations_in(advice))

    def has_started(self, node):
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        try:
            with opener.open(f'http://127.0.0.1:{self.http[node]}/startupz'):
                return True
        except urllib.error.HTTPError:
            return False

    def assert_stops_the_rollout(self, node, hazard):
        """Returns the text in health."""
        self.assertFalse(self.has_started(node))
        text = self.await_fault(node, 'plugin_unavailable', hazard)
        self.assertFalse(self.has_started(node))
        caught_up = self.cluster.cli('status', '--caught-up', timeout_ms=1000)
        self.assertNotEqual(caught_up.returncode, 0)
        return text

    def assert_continues_the_rollout(self, node):
        self.cluster.must('status', '--caught-up', timeout_ms=60_000)
        self.cluster.wait('the probe', lambda: self.has_started(node))

    def hold_on_one_member(self):
        self.begin(1)
        self.restart(1, REORDERED)
        self.assert_stops_the_rollout(1, 'stored by position')
        with self.assertRaisesRegex(raftcs.errors.PluginFailed, 'is held'):
            self.caller.query('app', pack(['debtors']))
        self.cluster.must('kv', 'put', 'key', 'value')

        self.restart(1, EXTENDED)
        self.assert_continues_the_rollout(1)
        self.assertEqual(self.caller.service('app').debtors(), ['ann'])

        self.restart(1, MOVED)
        advice = self.assert_stops_the_rollout(1, "'creditor' moves")
        self.assertRaisesRegex(raftcs.errors.PluginFailed, 'is held', self.debtor)
        self.accept(advice)
        self.assertEqual(self.debtor(), 'bob')
        self.assert_continues_the_rollout(1)

        self.restart(1, OLD)  # the log's replay passes through the deployment of this code
        self.assert_stops_the_rollout(1, "'debtor' moves")

    def hold_on_three_members(self):
        self.begin(1, 2, 3)
        cluster = self.cluster
        self.restart(1, MOVED)
        self.assert_stops_the_rollout(1, "'creditor' moves")
        self.restart(2, OLD)
        cluster.servers[3].kill()  # so the vote of the held member is needed
        self.assertEqual(self.debtor(), 'ann')
        self.restart(3, OLD)
        self.restart(1, OLD)
        self.assert_continues_the_rollout(1)

        self.accept(self.check_before_rollout())
        for node in 1, 2:
            self.restart(node, MOVED)
            self.assert_continues_the_rollout(node)
        cluster.wait('the transfer', lambda: cluster.leader() == 1 or
                     cluster.cli('leader', 'transfer', 1).returncode == 0)
        self.assertEqual(self.debtor(), 'bob')
        self.await_fault(3, 'code_superseded', 'runs no commands or queries')
        self.assert_continues_the_rollout(3)
        self.restart(3, MOVED)
        self.assert_continues_the_rollout(3)
        self.assertEqual(self.listing()['accepted'], '')

    def listing(self):
        return json.loads(self.cluster.must('-o', 'json', 'deployment', 'list', 'app').stdout)

    def check_before_rollout(self):
        for name, rules in ('old', OLD), ('new', MOVED):
            self.cluster.install(name, 'rules.py', rules.encode())
            self.cluster.install(name, 'app.run', APP)
        old, new = (self.cluster.folder_of(name) / 'app.run' for name in ('old', 'new'))
        check = subprocess.run(['raftcs-plugin-check', '--against', old, new],
                               capture_output=True, text=True, check=False)
        self.assertEqual(check.returncode, 1, check.stdout)
        return check.stdout


def declarations_in(advice):
    return re.search(r'raftcs deployment accept \w+ (decl-\w+)', advice)[1]


class Modules(Case):
    def install(self, node, rules, app=APP):
        self.cluster.install(node, 'rules.py', rules.encode())
        self.cluster.install(node, 'app.run', app)

    def test_one_member(self):
        self.hold_on_one_member()

    def test_three_members(self):
        self.hold_on_three_members()

    def test_old_workers_serve_until_one_is_lost(self):
        self.begin(1)
        cluster = self.cluster
        self.install(1, MOVED)
        advice = self.await_fault(1, 'deployment_held', "'creditor' moves")
        self.assertEqual(self.debtor(), 'ann')
        waited = cluster.cli('deployment', 'wait', 'app', cluster.folder_of(1) / 'app.run')
        self.assertEqual(declarations_in(waited.stderr), declarations_in(advice))
        self.assertIn(declarations_in(advice),
                      cluster.cli('deployment', 'accept', 'app', self.listing()['active']).stderr)
        self.assertIn('16 digits', cluster.cli('deployment', 'accept', 'app', 'decl-0123').stderr)
        self.accept(f'raftcs deployment accept app decl-{16 * "0"}')

        os.kill(self.call('pid'), signal.SIGKILL)
        self.assertRaises(raftcs.errors.PluginFailed, self.debtor)
        cluster.wait('the probe, whose facts can be 200 ms old', lambda: not self.has_started(1))
        self.assert_stops_the_rollout(1, "'creditor' moves")
        self.install(1, OLD)
        self.assert_continues_the_rollout(1)
        self.assertEqual(self.debtor(), 'ann')

    def test_a_stopped_member_names_the_way_back(self):
        self.begin(1)
        self.restart(1, MOVED)
        advice = self.assert_stops_the_rollout(1, "'creditor' moves")
        with self.subTest('health'):
            self.assertRegex(advice, 'restore the old modules, and then touch app.run.*accept')
        with self.subTest('explain'):
            self.assertIn('install ACTIVE_FILE', self.cluster.cli('explain').stdout)
        self.cluster.install(1, 'rules.py', OLD.encode())
        (self.cluster.folder_of(1) / 'app.run').touch()
        self.assert_continues_the_rollout(1)
        self.assertEqual(self.debtor(), 'ann')

    def test_a_rollout_that_begins_with_the_leader(self):
        self.begin(1, 2, 3)
        cluster = self.cluster
        self.accept(self.check_before_rollout())
        leader = cluster.leader()
        first, second = sorted({1, 2, 3} - {leader})
        self.install(leader, MOVED)
        for node in first, second:
            self.await_fault(node, 'code_superseded', 'runs no commands or queries')
        self.assert_continues_the_rollout(first)
        with self.subTest('status'):
            self.assertIn(f'no other member may be lost now: only member {leader}',
                          cluster.must('status').stderr)
        with self.subTest('list'):
            listing = self.listing()
            self.assertIn(f'Deploy the active code on member {first} and member {second}',
                          listing['next'])
            self.assertIn('other code has become active', listing['members'][first - 1]['reason'])
        self.restart(first, MOVED)
        self.assert_continues_the_rollout(first)
        self.assertNotIn('may be lost', cluster.must('status').stderr)

    def test_a_refusal_names_the_argument_that_the_code_lacks(self):
        self.begin(1)
        newer = {}
        exec(OLD.replace('def pid(self, ctx: raftcs.Context',
                         'def pid(self, ctx: raftcs.Context, dry_run: bool = True'), newer)
        with self.assertRaisesRegex(raftcs.Refused, "no argument 'dry_run'; expected pid"):
            self.caller.service(newer['Service'], 'app').pid()

    def test_a_replaced_file_never_runs_with_new_modules(self):
        self.begin(1)
        self.install(1, OLD.replace('return debtor', 'return creditor'), program('oops('))
        self.await_fault(1, 'deployment_refused', 'SyntaxError')
        os.kill(self.call('pid'), signal.SIGKILL)
        self.assertRaisesRegex(raftcs.errors.PluginFailed, 'new modules', self.debtor)


class Embedded(Case):
    def install(self, node, rules):
        folder = Path(self.cluster.folder, f'program-{node}')
        folder.mkdir(exist_ok=True)
        (folder / 'rules.py').write_text(rules)
        (folder / 'node.py').write_text(NODE)
        self.cluster.embedded[node] = [sys.executable, folder / 'node.py',
                                       f'plugins.build_id={self.build_id(rules)}']

    def test_one_member_whose_build_id_stays_the_same(self):
        self.build_id = lambda rules: 'constant'
        self.hold_on_one_member()

    def test_three_members(self):
        self.build_id = hash
        self.hold_on_three_members()


if __name__ == '__main__':
    unittest.main()
