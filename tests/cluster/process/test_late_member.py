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
    def start_two(self, *settings: str) -> support.Server:
        """Returns the third member."""
        self.enterContext(mock.patch.dict(os.environ, TALLY_ENVIRONMENT))
        self.cluster = support.Cluster(3, settings, plugins=('kv.so', 'sql.so'))
        program = pathlib.Path(self.cluster.plugins, 'tally.run')
        program.write_text(TALLY, encoding='utf-8')
        program.chmod(0o755)
        late = self.cluster.servers.pop(3)
        self.enterContext(self.cluster)
        return late

    def restart_from_snapshots(self) -> None:
        for member, server in self.cluster.servers.items():
            taken = support.cli('-e', self.cluster.addresses[member], 'snapshot')
            self.assertEqual(taken.returncode, 0, taken.stderr)
            server.kill()
            server.start()

    def expect_finished(self, decoupled: dict[str, bool]) -> None:
        support.wait_until(lambda: 'raftcs.bootstrap' not in self.sessions(), 'the bootstrap')
        listed = json.loads(self.cluster.must('-o', 'json', 'service', 'list'))
        found = {each['name']: each['replies'] != 'inline' for each in listed}
        self.assertEqual(found, decoupled)
        self.cluster.must('lock', 'name', '--', 'true')  # needs the upgraded kv

    def sessions(self) -> str:
        return self.cluster.must('-o', 'json', 'session', 'list')

    def test_a_plugin_is_decoupled_although_the_leader_restarts(self) -> None:
        late = self.start_two()
        self.cluster.must('kv', 'put', 'key', 'early')
        self.restart_from_snapshots()
        with self.cluster.start_cli('invoke', 'tally', 'add', '2') as waiting:
            self.cluster.servers[3] = late.start()
            self.assertEqual(waiting.communicate(), ('2\n', ''))
        self.expect_finished({'kv': False, 'sql': True, 'tally': True})
        self.assertIn('already', self.cluster.cli('level', 'raise', '--dry-run').stderr)
        self.cluster.converged()

    def test_no_plugin_is_made_inline_by_hand_meanwhile(self) -> None:
        self.start_two(*FAST, 'server.auto_services=false')
        create = ('service', 'create', 'tally', 'org.example.tally')
        self.cluster.must('service', 'create', 'kv', 'org.raftcs.kv')
        self.restart_from_snapshots()
        refused = self.cluster.cli(*create)
        self.assertEqual(refused.returncode, 1)
        self.assertIn('member 3 is unreachable', refused.stderr)
        self.cluster.must('member', 'remove', '3')
        self.cluster.must(*create)
        self.cluster.must('service', 'upgrade', 'kv')
        self.expect_finished({'kv': False, 'tally': True})

    @unittest.skipUnless(support.EARLIER_BUILD, support.NO_EARLIER_BUILD)
    def test_the_late_member_runs_the_previous_release(self) -> None:
        late = self.start_two(*FAST, 'server.auto_services=kv,tally')
        self.cluster.must('kv', 'put', 'key', 'early')
        self.restart_from_snapshots()
        earlier = os.path.join(support.EARLIER_BUILD, 'bin', 'raftcs-server')
        late.arguments[late.arguments.index(support.SERVER)] = earlier
        self.cluster.servers[3] = late.start()
        self.assertEqual(self.cluster.must('invoke', 'tally', 'add', '2'), '2\n')
        self.expect_finished({'kv': False, 'tally': True})
        self.cluster.converged()


if __name__ == '__main__':
    unittest.main(verbosity=2)
