"""test_versions.py LANGUAGE: its older and newer clients across deployments and a rollback.

The language's program takes the endpoints, makes one call for each line of its input, and prints
the result, the code of a refusal, or whether an error is MALFORMED with the outcome applied.
"""
import subprocess
import sys
import unittest

from shelf import Shelf
from rig.table_cluster import BUILT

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


if __name__ == '__main__':
    unittest.main()
