"""test_compiled_programs.py LANGUAGE: ordinary programs in Go, Java or Rust just run on a node.

The language's service counts the visits of a name, and logs each with a usual logger. Its client is
that of test_versions.py.
"""
import re
import signal
import subprocess
import sys
import unittest

from cluster.tables.versions.shelf import Shelf
from rig.table_cluster import BUILT, TableCluster, support

LANGUAGE = sys.argv.pop(1)


class OrdinaryPrograms(unittest.TestCase):
    def test_each_command_runs_once_without_a_warning(self) -> None:
        cluster = self.enterContext(TableCluster(1))
        cluster.install(1, 'ordinary.run', (BUILT / f'{LANGUAGE}_ordinary').read_bytes())
        cluster.found()
        service = cluster.connect().service('ordinary')
        self.assertEqual([service.visit(name) for name in ('ann', ' ann ', 'bob')], [1, 2, 1])
        log = cluster.servers[1].text
        support.wait_until(lambda: 'visit 1 of bob' in log(), 'the last line of the logger')
        self.assertEqual(re.findall(r'visit (\d+ of \w+)', log()),
                         ['1 of ann', '2 of ann', '1 of bob'])
        self.assertEqual(re.findall(r'(?i).*(?:warn|error).*ordinary.*', log()), [])

    def test_a_client_continues_after_its_session_has_expired(self) -> None:
        shelf = self.enterContext(Shelf())
        shelf.deploy('newer')
        shelf.clients.pop().close()
        client = self.enterContext(subprocess.Popen(
            [BUILT / f'{LANGUAGE}_versions', shelf.endpoints()], text=True, stdin=subprocess.PIPE,
            stdout=subprocess.PIPE))

        def put() -> str:
            print('newer', file=client.stdin, flush=True)
            return client.stdout.readline().strip()

        self.assertEqual(put(), 'bob 7 1')
        client.send_signal(signal.SIGSTOP)
        try:
            support.wait_until(lambda: shelf.status(1)['sessions'] == 0, 'the expiry')
        finally:
            client.send_signal(signal.SIGCONT)
        put()  # It fails if it is pending when the client learns of the loss.
        self.assertEqual([put(), put()], ['bob 7 1'] * 2)


if __name__ == '__main__':
    unittest.main()
