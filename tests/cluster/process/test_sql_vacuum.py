#!/usr/bin/env python3
"""With default settings, the space that VACUUM frees is returned to the file system."""
from __future__ import annotations

import contextlib
import unittest
from pathlib import Path

from rig import support


def state_file_bytes(cluster: support.Cluster) -> int:
    """Leaves out the log, whose segments are preallocated."""
    total = 0
    for path in Path(cluster.folder, 'node-1').glob('files-*'):
        with contextlib.suppress(FileNotFoundError):  # a layer that was just merged
            total += path.stat().st_blocks * 512
    return total


class Vacuum(unittest.TestCase):
    def test_the_data_directory_shrinks_by_itself(self) -> None:
        with support.Cluster(1, plugins=('sql.so',)) as cluster:
            support.wait_until(lambda: cluster.cli('sql', 'select 1').returncode == 0, 'SQL')
            cluster.must('sql', 'create table t as with recursive n(i) as (select 1 union all '
                         "select i + 1 from n limit 2000) select repeat('x', 10000) v from n")
            cluster.must('backup', Path(cluster.folder, 'backup'))  # forces a checkpoint
            self.assertGreater(state_file_bytes(cluster), 20_000_000)
            cluster.must('sql', 'delete from t')
            cluster.must('sql', 'vacuum')
            cluster.must('sql', "insert into t values ('new')")
            support.wait_until(lambda: state_file_bytes(cluster) < 1_000_000, 'the merge')
            cluster.servers[1].kill()
            cluster.servers[1].start()
            self.assertIn('new', cluster.must('sql', 'select v from t'))


if __name__ == '__main__':
    unittest.main()
