"""suite.py: shared code for this folder's tests. Without root or network namespaces, the tests
print the reason and are counted as skipped (exit code 77)."""
import json
import os
import sys
import time
import unittest

import bed
from rig import support

CLIENT_S = 3  # the time limit for a client if one of its three addresses never answers


class NetTest(unittest.TestCase):
    """One network for each class. A test must undo its changes to it."""

    families = '46'

    @classmethod
    def setUpClass(cls):
        cls.bed = bed.Bed(cls.families)
        cls.bed.__enter__()
        cls.addClassCleanup(cls.bed.__exit__)
        cls.client = cls.bed.host('client')
        cls.records = cls.bed.names.records

    def setUp(self):
        self.addCleanup(self.restore)

    def restore(self):
        self.records.clear()
        self.records.update(self.bed.host_records())
        self.bed.names.silent.clear()
        self.bed.names.delays.clear()
        for host in self.bed.hosts.values():
            host.mend()
            host.knows()

    def cluster(self, *arguments, **keywords):
        cluster = bed.Cluster(self.bed, *arguments, **keywords)
        self.addCleanup(cluster.__exit__)
        return cluster.__enter__()

    def good(self, result):
        self.assertEqual(result.returncode, 0, f'{result.stdout}\n{result.stderr}')
        return result.stdout

    def status(self, cluster, node):
        result = cluster.cli('-o', 'json', 'status', endpoints=cluster.numeric(node))
        return json.loads(self.good(result))['nodes'][0]

    def timed(self, seconds, call):
        """Returns the call's result, and fails if the call takes longer than `seconds`."""
        begun = time.monotonic()
        result = call()
        self.assertLess(time.monotonic() - begun, seconds, result)
        return result


def main():
    lack = bed.missing()
    if lack:
        name = os.path.basename(sys.argv[0])
        print(f'{name}: left out, for want of {lack}')
        sys.exit(bed.SKIPPED)
    unittest.main(verbosity=2)


wait_until = support.wait_until
