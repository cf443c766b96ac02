#!/usr/bin/env python3
"""An idle node uses little memory, and a node with a large state uses huge pages."""
import os
import re
import time
import unittest
from contextlib import suppress
from pathlib import Path

from rig import suite  # noqa: F401  (puts the Python binding on the path)
from rig import support

import raftcs
from raftcs import sql

LATE_MAIN = os.path.join(support.BUILD, 'tests/cluster/process', 'late_main.so')
LATE_S = 0.5  # longer than any delay that late_main.so adds


def statuses_of_children(pid: int) -> list[str]:
    found = []
    for path in Path('/proc').glob('[0-9]*/status'):
        with suppress(OSError):  # the process has exited
            found.append(path.read_text(errors='replace'))
    return [status for status in found if f'\nPPid:\t{pid}\n' in status and 'VmHWM' in status]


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

    def test_sql_reuses_the_memory_of_its_last_scan(self) -> None:
        with support.Cluster(1, plugins=('sql.so',)) as cluster:
            support.wait_until(lambda: cluster.cli('sql', 'select 1').returncode == 0, 'SQL')
            with raftcs.Client(cluster.endpoints) as client:
                db = sql.connect(client, 'sql', isolation_level=None)
                db.executescript("""
                    create table t(id integer primary key, n, b);
                    with recursive s(i) as (select 1 union all select i + 1 from s limit 12000)
                    insert into t select i, 0, zeroblob(1000) from s""")
                for total in range(40):
                    self.assertEqual(db.execute('select sum(n) from t').fetchall(), [(total,)])
                    db.execute('update t set n = n + 1 where id = 1')
                db.close()
            peaks_kib = [int(re.search(r'VmHWM:\s+(\d+)', status)[1])
                         for status in statuses_of_children(cluster.servers[1].process.pid)]
            self.assertLess(max(peaks_kib), 160 << 10)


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
