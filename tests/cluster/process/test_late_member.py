#!/usr/bin/env python3
"""A new cluster whose last member starts late ends up like one whose members start together."""
import json
import os
import pathlib
import sys
import unittest
from unittest import mock

from rig import support

FAST = ('raft.heartbeat_ms=40', 'raft.election_timeout_ms=400')
TALLY = f'''#!{sys.executable}
import raftcs


@raftcs.service("org.example.tally")
class Tally:
    def __init__(self) -> None:
        self.total: int = 0

    @raftcs.command
    def add(self, ctx: raftcs.Context, amount: int) -> int:
        self.total += amount
        return self.total


raftcs.serve(Tally)
'''
TALLY_ENVIRONMENT = {
    'PYTHONPATH': str(pathlib.Path(__file__).resolve().parents[3] / 'bindings' / 'python'),
    'RAFTCS_LIBRARY': os.path.join(support.BUILD, 'libraftcs.so')}


class LateMember(unittest.TestCase):
    def start_two(self, *settings: str, server: str = support.SERVER) -> support.Server:
        """Returns the third member."""
        self.enterContext(mock.patch.dict(os.environ, TALLY_ENVIRONMENT))
        self.cluster = support.Cluster(3, settings, plugins=('kv.so', 'sql.so'))
        program = pathlib.Path(self.cluster.plugins, 'tally.run')
        program.write_text(TALLY, encoding='utf-8')
        program.chmod(0o755)
        late = self.cluster.servers.pop(3)
        self.addCleanup(self.cluster.__exit__)
        for each in self.cluster.servers.values():
            each.arguments[len(support.WITH_US)] = server
            each.start()
        return late

    def upgrade_from_snapshots(self) -> None:
        for member, server in self.cluster.servers.items():
            taken = support.cli('-e', self.cluster.addresses[member], 'snapshot')
            self.assertEqual(taken.returncode, 0, taken.stderr)
            server.kill()
            server.arguments[len(support.WITH_US)] = support.SERVER
            server.start()

    def expect_finished(self, decoupled: dict[str, bool]) -> None:
        support.wait_until(lambda: 'raftcs.bootstrap' not in self.sessions(), 'the bootstrap')
        listed = json.loads(self.cluster.must('-o', 'json', 'service', 'list'))
        found = {each['name']: each['replies'] != 'inline' for each in listed}
        self.assertEqual(found, decoupled)
        self.cluster.must('lock', 'name', '--', 'true')  # needs the upgraded kv

    def sessions(self) -> str:
        return self.cluster.must('-o', 'json', 'session', 'list')

    def test_the_cluster_forms_when_it_arrives(self) -> None:
        late = self.start_two(*FAST)
        for server in self.cluster.servers.values():
            server.says('waits for member 3')
        explained = self.cluster.cli('explain').stdout
        self.assertIn('members that lack data wait for others', explained)
        self.assertIn('run on member 3: systemctl start raftcs-server', explained)
        with self.cluster.start_cli('invoke', 'tally', 'add', '2') as waiting:
            self.cluster.servers[3] = late.start()
            # It reports on standard error while it waits.
            self.assertEqual((waiting.communicate()[0], waiting.returncode), ('2\n', 0))
        self.expect_finished({'kv': False, 'sql': True, 'tally': True})
        self.assertIn('already', self.cluster.cli('level', 'raise', '--dry-run').stderr)
        self.cluster.converged()

    @unittest.skipUnless(support.EARLIER_BUILD, support.NO_EARLIER_BUILD)
    def test_a_bootstrap_that_the_previous_release_left_pending_is_finished(self) -> None:
        late = self.start_two(*FAST, server=f'{support.EARLIER_BUILD}/bin/raftcs-server')
        self.cluster.must('kv', 'put', 'key', 'early')
        self.assertIn('raftcs.bootstrap', self.sessions())
        self.upgrade_from_snapshots()
        refused = self.cluster.cli('service', 'create', 'own', 'org.example.tally')
        self.assertIn('member 3 is unreachable', refused.stderr)
        self.cluster.servers[3] = late.start()
        self.assertEqual(self.cluster.must('invoke', 'tally', 'add', '2'), '2\n')
        self.expect_finished({'kv': False, 'sql': True, 'tally': True})
        self.assertEqual(self.cluster.must('kv', 'get', 'key'), 'early\n')
        self.cluster.converged()

    @unittest.skipUnless(support.EARLIER_BUILD, support.NO_EARLIER_BUILD)
    def test_the_late_member_runs_the_previous_release(self) -> None:
        late = self.start_two(*FAST, 'server.auto_services=kv,tally')
        late.arguments[len(support.WITH_US)] = f'{support.EARLIER_BUILD}/bin/raftcs-server'
        self.cluster.servers[3] = late.start()
        self.assertEqual(self.cluster.must('invoke', 'tally', 'add', '2'), '2\n')
        self.expect_finished({'kv': False, 'tally': True})
        self.cluster.converged()


if __name__ == '__main__':
    unittest.main(verbosity=2)
