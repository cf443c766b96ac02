"""Three programs that embed nodes call their own service: in a rollout, a rollback, and alone."""
import ctypes
import signal
import subprocess
import sys
import unittest
from pathlib import Path

from rig.gateway import Gateway
from rig.table_cluster import BUILD, BUILT, TableCluster, support

NODES = (1, 2, 3)
IN_ORDER = ['0', '1', '2', '3']
ROWS = 10  # that one round of calls adds


def in_c(version):
    return [BUILT / f'tables_rollout_{version}']


def in_python(version):
    return [sys.executable, Path(__file__).with_name('rollout.py'), version]


class Programs(TableCluster):
    def __init__(self, *programs):
        # A call that waits for a quorum outlasts the test's patience.
        super().__init__(3, ('client.request.timeout_ms=600000', 'raft.heartbeat_ms=100',
                             'raft.election_timeout_ms=1000'))
        self.embedded = dict(zip(NODES, programs))

    def __enter__(self):
        self.found(NODES)
        return self

    def restart(self, node, program):
        self.servers[node].stop()
        self.embedded[node] = program
        self.servers[node] = self.server(node).start()

    def results(self, node, number=signal.SIGUSR1):
        server = self.servers[node]

        def lines():
            return [each for each in server.text().splitlines() if each.endswith('|end')]

        known = len(lines())
        server.process.send_signal(number)
        support.wait_until(lambda: len(lines()) > known or not server.running(),
                           f'the results of node {node}')
        assert server.running(), server.text()
        return lines()[-1].split('|')[1:-1]

    def without_quorum(self, node):
        return self.results(node, signal.SIGUSR2)

    def total(self, node=None):
        return self.connect(node).service('rolled').total()


class Language:
    def test_rollout_and_rollback(self):
        cluster = self.enterContext(Programs(*[self.program('older')] * 3))
        rounds = 0
        for version in 'newer', 'older':
            for node in NODES:
                cluster.restart(node, self.program(version))
                for leader in sorted({node, 3}):  # of each version that runs
                    cluster.lead(leader)
                    for caller in NODES:
                        self.assertEqual(cluster.results(caller), self.RESULTS,
                                         f'{node} are {version}, {leader} leads, {caller} calls')
                        rounds += 1
        self.assertEqual(cluster.total(), rounds * ROWS)

    def boot_alone(self, cluster):
        self.assertEqual(cluster.results(1), self.RESULTS)
        self.assertEqual(cluster.total(1), ROWS)
        for node in NODES:
            cluster.servers[node].stop()
        cluster.servers[1].start()


class C(Language, unittest.TestCase):
    program = staticmethod(in_c)
    RESULTS = ['1', '-1'] * 6 + IN_ORDER
    ALONE = [str(ROWS), 'read-only', 'NOT_FOUND retriable']
    IN_QUORUM = [str(ROWS), 'writable', 'NOT_FOUND']

    def test_without_a_quorum(self):
        cluster = self.enterContext(Programs(*[in_c('older')] * 3))
        self.boot_alone(cluster)
        self.assertEqual(cluster.without_quorum(1), self.ALONE)

        for leader in 1, 2:
            cluster.servers[2].start()
            cluster.lead(leader)
            cluster.wait('a session', lambda: cluster.without_quorum(1) == self.IN_QUORUM)
            cluster.servers[2].kill()
            # The first of these begins before the node or its client has noticed the loss.
            cluster.without_quorum(1)
            self.assertEqual(cluster.without_quorum(1), self.ALONE)

        cluster.servers[1].kill()
        cluster.servers[1].start()
        self.assertEqual(cluster.without_quorum(1), self.ALONE)

    def test_a_crashed_node_replays_its_log_alone(self):
        cluster = self.enterContext(Programs(*[in_c('older')] * 3))
        self.assertEqual(cluster.results(1), self.RESULTS)
        # A node stores the commit index with its next entry, such as that of this session.
        self.assertEqual(cluster.total(), ROWS)
        last = cluster.status(cluster.leader())['commit']
        cluster.wait('the entry is stored', lambda: cluster.status(1)['durable_index'] >= last)
        for node in NODES:
            cluster.servers[node].kill()
        cluster.servers[1].start()
        cluster.wait('the replay', lambda: cluster.without_quorum(1) == self.ALONE)


class Python(Language, unittest.TestCase):
    program = staticmethod(in_python)
    RESULTS = ['1'] * 6 + ['True'] * 3 + IN_ORDER

    def test_without_a_quorum(self):
        cluster = self.enterContext(Programs(*[in_python('older')] * 3))
        self.boot_alone(cluster)
        self.assertEqual(cluster.without_quorum(1), [str(ROWS)] * 2)


class EarlierLeader(unittest.TestCase):
    def test_it_gets_no_argument_that_it_lacks(self):
        earlier = ['env', f'RAFTCS_LIBRARY={support.EARLIER_BUILD}/libraftcs.so',
                   *in_python('older')]
        cluster = self.enterContext(Programs(earlier, in_c('newer'), in_c('newer')))
        cluster.lead(1)
        self.assertNotEqual(cluster.status(1)['version'], cluster.status(2)['version'])
        for _ in range(3):  # without the declaration, with it, and without the argument
            self.assertEqual(cluster.results(2), C.RESULTS)
        self.assertEqual(cluster.total(), 3 * ROWS)


class NewerLeader(unittest.TestCase):
    """For clients whose queries go to a member with older code."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(
            Programs(in_python('newer'), in_python('older'), in_python('older')))

    def setUp(self):
        self.cluster.lead(1)


class Remote(NewerLeader):
    def test_command_line(self):
        older = self.cluster.client[2]
        for _ in range(4):  # any member may be the nearest
            ran = support.cli('-e', older, '--reads=nearest', 'invoke', 'rolled', 'add_method', 5)
            self.assertEqual((ran.stdout, ran.stderr), ('5\n', ''))

    def test_gateway(self):
        with Gateway(self.cluster.client[2], '--reads', 'nearest') as gateway:
            for key in 'abcd':  # with a key, it uses no cached description
                answer = gateway.ask('POST', '/v1/services/rolled/add_method', '{"n": 5}',
                                     Idempotency_Key=key)
                self.assertEqual(answer.json(), {'result': 5})

    def test_a_command_by_name_that_only_the_leader_can_take(self):
        client = self.cluster.connect(2)
        self.assertEqual(client.service('rolled').add_method(5), 5)
        self.assertEqual(client.service('rolled').add_argument(5, extra=1), 5)

    def test_prepared_call(self):
        lib = ctypes.CDLL(str(BUILD / 'libraftcs.so'))
        lib.raftcs_call_prepare.restype = ctypes.c_void_p
        client = self.cluster.connect(2)
        call = ctypes.c_void_p(lib.raftcs_call_prepare(client._handle(), b'rolled', b'add_method'))
        self.addCleanup(lib.raftcs_call_destroy, call)
        self.assertEqual(lib.raftcs_call_status(call), 0)


class Node(NewerLeader):
    def test_calls_by_name(self):
        printed = subprocess.check_output(
            [BUILT / 'node_rollout', self.cluster.endpoints(), self.cluster.client[2]], text=True,
            timeout=120)
        self.assertEqual(printed, 'when true\nat true\nwhen true\n')


if __name__ == '__main__':
    if 'EarlierLeader' in sys.argv and not support.EARLIER_BUILD:
        print(support.NO_EARLIER_BUILD)
        sys.exit(77)
    unittest.main()
