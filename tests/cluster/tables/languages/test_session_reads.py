"""test_session_reads.py LANGUAGE: a client keeps a lost session whose number a command has read.

The service `org.test.owners` has no session hooks. Its command `claim` stores a row under
ctx.session, and `sign` stores ctx.caller and ctx.user under 0. The query `count` counts the rows.
With RAFTCS_MAKE_SAMPLE, the test in Python writes the sample of tests/interface/released to that
file.
"""
import multiprocessing
import os
import signal
import sys
import tarfile
import unittest

from rig.table_cluster import BUILT, TABLES, TableCluster, program, support

from raftcs import errors

LANGUAGE = sys.argv.pop(1)
SAMPLE = TABLES.parents[1] / 'interface/released/sessions/level-12.tar.xz'
OWNERS = program('''
    @raftcs.service('org.test.owners', timeout_ms=60_000)
    class Service:
        rows = raftcs.Table(int, str)

        @raftcs.command
        def claim(self, ctx: raftcs.Context) -> None:
            self.rows[ctx.session] = 'claimed'

        @raftcs.command
        def sign(self, ctx: raftcs.Context) -> None:
            self.rows[0] = ctx.caller + ctx.user

        @raftcs.query
        def count(self) -> int:
            return len(self.rows)
''')


class SessionReads(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(TableCluster(1))
        code = OWNERS if LANGUAGE == 'python' else (BUILT / f'{LANGUAGE}_owners').read_bytes()
        self.cluster.install(1, 'owners.run', code)

    def lose_sessions(self):
        def connect(**settings):
            client = self.cluster.connect(**{'client.session_timeout_ms': 3000}, **settings)
            return client, client.service('owners')

        clients = connect(), connect(), connect(**{'client.expiry': 'renew'})
        owner, signer, renewing = (service for _, service in clients)
        owner.claim()
        signer.sign()
        renewing.claim()
        signal.raise_signal(signal.SIGSTOP)
        for client, _ in clients:
            support.wait_until(lambda: client.info().sessions_lost, 'the loss')
        with self.assertRaisesRegex(errors.SessionExpired, 'client.expiry = renew'):
            owner.claim()
        signer.sign()
        renewing.claim()
        self.assertEqual(signer.count(), 4)

    def test_only_a_session_that_was_read_is_not_renewed(self):
        self.cluster.found()
        with self.cluster.connect() as first:
            first.service('owners').sign()
        child = multiprocessing.get_context('fork').Process(target=self.lose_sessions)
        child.start()
        self.addCleanup(child.kill)
        state = os.waitid(os.P_PID, child.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
        self.assertEqual(state.si_code, os.CLD_STOPPED)
        with self.cluster.connect() as admin:
            support.wait_until(lambda: len(admin.admin('sessions')) <= 1, 'the expiry')
        os.kill(child.pid, signal.SIGCONT)
        child.join(180)
        self.assertEqual(child.exitcode, 0)

    def make_sample(self, path):
        """One marked session is in the snapshot, and another one only in the log."""
        self.cluster.found()
        client = self.cluster.connect()
        client.service('owners').claim()
        support.cli('-e', self.cluster.endpoints(), 'snapshot')
        self.cluster.connect().service('owners').claim()
        self.cluster.servers[1].process.kill()
        self.cluster.servers[1].process.wait()
        with tarfile.open(path, 'w:xz') as tar:
            tar.add(self.cluster.data(1), 'node-1')

    def check_sample(self):
        with tarfile.open(SAMPLE) as tar:
            tar.extractall(self.cluster.folder)
        self.cluster.found()
        self.assertEqual(self.cluster.connect().service('owners').count(), 2)

    if LANGUAGE == 'python':
        def test_the_sample(self):
            if path := os.environ.get('RAFTCS_MAKE_SAMPLE'):
                self.make_sample(path)
            else:
                self.check_sample()


if __name__ == '__main__':
    unittest.main()
