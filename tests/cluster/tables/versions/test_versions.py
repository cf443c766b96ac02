"""test_versions.py LANGUAGE: its older and newer clients across deployments and a rollback.

The language's program takes the endpoints and, optionally, the member that answers its queries. It
makes one call for each line of its input, and prints the result, the code of a refusal, or whether
an error is MALFORMED with the outcome applied.
"""
import subprocess
import sys
import unittest
from pathlib import Path

from shelf import Shelf, source_of
from rig.table_cluster import BUILT, TableCluster

LANGUAGE = sys.argv.pop(1)
# The newer client leaves "count" and "level" unset, except in the step that sets one to 2.
STEPS = [
    ('newer', {'older': 'ann', 'newer': 'bob 7 1', 'count': 'bob 7 2', 'level': 'bob 2 1'}),
    # Its default for "count" is nil in C++, Go and Rust, and 1 in the others.
    ('no_count', {'newer': '1000002' if LANGUAGE in ('java', 'node') else 'bob 7 1',
                  'count': '1000002', 'passed default': '1000002'}),
    ('older', {'newer': '1000002', 'level': '1000002', 'older': 'ann'}),
    ('undeclared', {'take': 'malformed applied'}),
]
BY_NAME = {'newer': 'holder,level cy', 'older': 'owner cy'}
EMBEDDED = """
import signal, sys
from dataclasses import dataclass
import raftcs
{source}
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
with raftcs.Server(dict(each.split('=', 1) for each in sys.argv[1:]), [Service]):
    print('ready language=python', flush=True)
    signal.sigwait([signal.SIGTERM])
"""


class Versions(unittest.TestCase):
    def test_running_clients(self) -> None:
        shelf = self.enterContext(Shelf())
        shelf.deploy('newer')
        client = self.enterContext(subprocess.Popen(
            [BUILT / f'{LANGUAGE}_versions', shelf.endpoints()], text=True, stdin=subprocess.PIPE,
            stdout=subprocess.PIPE))
        for version, answers in STEPS:
            shelf.deploy(version)
            if LANGUAGE == 'node' and version in BY_NAME:
                answers = {**answers, 'by name': BY_NAME[version], 'sync': 'bob 7'}
            for call, expected in answers.items():
                print(call, file=client.stdin, flush=True)
                self.assertEqual(client.stdout.readline().strip(), expected, (version, call))
        self.assertEqual(shelf.observer.log().count('bob'), 3 + (LANGUAGE not in ('java', 'node')))

    def test_queries_go_to_a_follower_whose_code_is_not_the_leaders(self) -> None:
        # Only programs that embed their nodes run different code at once.
        cluster = self.enterContext(TableCluster(2))
        versions = {1: 'no_count', 2: 'zero_count'}
        for node, version in versions.items():
            path = Path(cluster.folder, f'{version}.py')
            path.write_text(EMBEDDED.format(source=source_of(version)))
            cluster.embedded[node] = [sys.executable, path]
        cluster.found((1, 2))
        for leader, follower, call, answer in (1, 2, 'zero count', 'bob'), (2, 1, 'older', 'ann'):
            with self.subTest(call):
                cluster.lead(leader)
                observer = cluster.connect(follower).service('shelf')
                self.assertEqual(observer.version(), versions[follower])
                # The second call uses what the client has learned from the first.
                printed = subprocess.check_output(
                    [BUILT / f'{LANGUAGE}_versions', cluster.endpoints(), cluster.client[follower]],
                    input=f'{call}\n' * 2, text=True, timeout=120)
                self.assertEqual(printed.splitlines(), [answer] * 2)
                self.assertEqual(observer.log().count(answer), 2)
                self.assertEqual(cluster.leader(), leader)


if __name__ == '__main__':
    unittest.main()
