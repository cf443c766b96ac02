#!/usr/bin/env python3
"""A Perl program counts through the gateway while the gateway and the leaders are killed.

    VISITS=10000 test_gateway_counting.py     for longer than in the tests
"""
import os
import subprocess
import time
import unittest

from rig import support
from rig.gateway import Gateway

VISITS = int(os.environ.get('VISITS', '1000'))
PROGRAM = os.path.join(os.path.dirname(os.path.abspath(__file__)), 'count.pl')


class Counting(unittest.TestCase):
    def test_each_visit_counts_once(self):
        with support.Cluster(3, plugins=('kv.so',)) as cluster, \
                Gateway(cluster.endpoints) as gateway:
            cluster.leader()
            for _ in range(3):
                program = self.start(gateway)
                time.sleep(VISITS / 5000)
                leader = cluster.leader()
                cluster.servers[leader].kill()
                time.sleep(VISITS / 10000)
                program.kill()
                program.wait()
                cluster.servers[leader].start()
            self.assertEqual(self.start(gateway).wait(300), 0)
            self.assertEqual(gateway.ask('GET', '/v1/kv/visits').body, str(VISITS).encode())

    def start(self, gateway):
        return subprocess.Popen(['perl', PROGRAM, str(gateway.port), str(VISITS)])


if __name__ == '__main__':
    unittest.main(verbosity=2)
