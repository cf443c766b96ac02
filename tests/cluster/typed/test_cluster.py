"""test_cluster.py LANGUAGE: its services on three nodes, called from another language."""
import json
import subprocess
import sys
import unittest
from pathlib import Path

from languages import LANGUAGES, TypedCluster, support

import raftcs
from raftcs.msgpack import pack, unpack

LANGUAGE = LANGUAGES[sys.argv.pop(1)]
SETTINGS = ('snapshot.trailing_entries=0', 'log.segment_bytes=256KiB')


class Scenario(unittest.TestCase):
    def test_plugin(self) -> None:
        self.run_scenario(embedded=False)

    def test_embedded(self) -> None:
        self.run_scenario(embedded=True)

    def test_a_type_can_request_early_replies(self) -> None:
        with TypedCluster(LANGUAGE, embedded=False) as cluster:
            cluster.bootstrap((1,), 'org.test.probe', 'org.test.tape')
            listed = json.loads(cluster.must('-o', 'json', 'service', 'list').stdout)
        self.assertEqual({each['name']: each['replies'] for each in listed},
                         {'probe': 'logged', 'tape': 'early'})

    def run_scenario(self, embedded: bool) -> None:
        self.cluster = TypedCluster(LANGUAGE, embedded, SETTINGS).__enter__()
        self.addCleanup(self.cluster.__exit__)  # Python 3.9 has no enterContext()
        self.cluster.bootstrap((1, 2, 3), 'org.example.seats', 'org.test.probe')
        self.book('A1')
        self.get_a_bad_result()
        self.kill_the_leader()
        self.add_a_member_from_a_snapshot()
        self.fail_in_mid_batch()
        self.cluster.must('status', '--converged', timeout_ms=60000)

    def invoke(self, *words: str) -> object:
        return json.loads(self.cluster.must('invoke', *words, timeout_ms=60000).stdout)

    def book(self, seat: str) -> None:
        """With a timer, a push, an idempotency key and a refusal."""
        out = subprocess.check_output(
            [*LANGUAGES[LANGUAGE.caller].driver, 'client', seat, 'client.request.timeout_ms=60000',
             f'client.endpoints={self.cluster.endpoints()}'], text=True, timeout=90)
        self.assertEqual(out.splitlines(), [f'{seat} expired', '1 taken', 'ann'])

    def get_a_bad_result(self) -> None:
        """The language's own client must not report an applied command as refused."""
        out = subprocess.check_output(
            [*LANGUAGE.driver, 'overflow', 'client.request.timeout_ms=60000',
             f'client.endpoints={self.cluster.endpoints()}'], text=True, timeout=90)
        self.assertEqual(out, 'applied=1 MALFORMED: the command was applied, but its result is too '
                              'large or not of the declared type\n')

    def kill_the_leader(self) -> None:
        leader = self.cluster.servers[self.cluster.leader()]
        self.invoke('seats', 'hold', 'B1', 'bob', '500')
        leader.kill()
        self.book('A2')
        self.cluster.wait('B1 to expire', lambda: self.invoke('seats', 'owner', 'B1') is None)
        leader.start()

    def add_a_member_from_a_snapshot(self) -> None:
        cluster = self.cluster
        cluster.must('status', '--converged', timeout_ms=60000)
        for node in (1, 2, 3):
            cluster.must('-e', cluster.client[node], 'snapshot')
        old = cluster.leader()
        if cluster.embedded:
            cluster.start_joining(4)
            cluster.servers[4].says('ann owns A1 here', timeout=90)
            cluster.in_cluster.add(4)
        else:
            cluster.add_voter(4)
        self.assertGreater(cluster.status(4)['snapshot_index'], 0)
        cluster.wait('node 4 to lead', lambda: cluster.cli('leader', 'transfer', 4).returncode == 0)
        if cluster.embedded:
            cluster.servers[4].says('leads ')
            cluster.servers[old].says('leads ', 'follows ')
        self.assertEqual(self.invoke('seats', 'owner', 'A2'), 'ann')
        self.book('A3')

    def fail_in_mid_batch(self) -> None:
        """The service halts. Once the bug is gone, each command has counted exactly once."""
        cluster = self.cluster
        bug = Path(cluster.folder, 'bug')
        bug.touch()
        calls = [pack(call) for call in (['add', 1], ['risky', str(bug)], ['add', 20])]
        settings = {'client.endpoints': cluster.endpoints(), 'client.request.timeout_ms': 90000}
        with raftcs.Client(settings) as client:
            for i, call in enumerate(calls):  # they leave together when the session opens
                client.start_submit('probe', call, name=f'call-{i}')
            support.wait_until(lambda: 'half done' in json.dumps(cluster.status(4)), 'the halt')
            if not cluster.embedded:
                self.assertEqual(self.invoke('seats', 'owner', 'A3'), 'ann')
            client.close(keep_session=True)
        bug.unlink()
        if cluster.embedded:  # an inline service resumes at a restart
            for server in cluster.servers.values():
                server.kill()
            for server in cluster.servers.values():
                server.start()
        cluster.must('status', '--converged', timeout_ms=60000)
        with raftcs.Client(settings) as client:
            self.assertEqual([unpack(client.submit('probe', call, name=f'call-{i}').data)
                              for i, call in enumerate(calls)], [1, 1001, 1021])
        self.assertEqual(self.invoke('probe', 'get'), 1021)


if __name__ == '__main__':
    unittest.main()
