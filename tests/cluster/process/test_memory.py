#!/usr/bin/env python3
"""An idle node uses little memory, and a node with a large state uses huge pages."""
import os
import re
import time
import unittest

from rig import support

LATE_MAIN = os.path.join(support.BUILD, 'tests/cluster/process', 'late_main.so')
LATE_S = 0.5  # longer than any delay that late_main.so adds


class Memory(unittest.TestCase):
    def read(self, server, name):
        with open(f'/proc/{server.process.pid}/{name}', encoding='utf-8') as f:
            return f.read()

    def test_huge_pages_come_with_the_state(self):
        with support.Cluster(1) as cluster:
            server = cluster.servers[1]
            self.assertEqual(cluster.cli('kv', 'put', 'key', 'value').returncode, 0)
            used_kib = int(re.search(r'RssAnon:\s+(\d+)', self.read(server, 'status'))[1])
            self.assertLess(used_kib, 12 << 10)
            with open('/sys/kernel/mm/transparent_hugepage/enabled', encoding='ascii') as f:
                if '[never]' in f.read() or 'jemalloc' not in self.read(server, 'maps'):
                    return
            # kSmallBytes and more.
            lines = ''.join(f'key-{i}\t{"v" * 20000}\n' for i in range(1000))
            deadline = time.monotonic() + 60
            while re.search(r'AnonHugePages:\s+0 kB', self.read(server, 'smaps_rollup')):
                self.assertLess(time.monotonic(), deadline, 'no huge pages')
                load = cluster.cli('kv', 'load', '--verify-none', stdin=lines, timeout_ms=60000)
                self.assertEqual(load.returncode, 0, load.stderr)


class WhoLooksAtTheSize(unittest.TestCase):
    """The thread that monitors memory opens a file. It must not use another thread's descriptor."""

    def cluster(self, redirection=''):
        self.assertTrue(os.path.exists(LATE_MAIN))
        cluster = support.Cluster(1, ['plugins.timeout_ms=10000'])
        cluster.servers[1].arguments[:0] = [
            'sh', '-c', f'LD_PRELOAD="$0" exec "$@" {redirection}', LATE_MAIN]
        return cluster

    def test_the_memory_monitor_leaves_a_plugin_channel_open(self):
        with self.cluster() as cluster:
            cluster.add_service('sum', 'org.test.sum', 'sum_1.so')
            for total in ('1', '2', '3'):
                self.assertEqual(cluster.must('call', 'sum', 1).strip(), total)
                time.sleep(LATE_S)
            self.assertNotIn('; a new process', cluster.servers[1].text())

    def test_leaves_no_standard_stream_closed(self):
        with self.cluster('<&-') as cluster:
            time.sleep(LATE_S)
            self.assertEqual(os.readlink(f'/proc/{cluster.servers[1].process.pid}/fd/0'),
                             '/dev/null')


if __name__ == '__main__':
    unittest.main()
