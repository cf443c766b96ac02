#!/usr/bin/env python3
"""With default settings, the space that VACUUM frees is returned once its checkpoint is merged."""
from __future__ import annotations

import contextlib
import unittest
from pathlib import Path

import support


def state_file_bytes(cluster: support.Cluster) -> int:
    """Leaves out the log, whose segments are preallocated."""
    total = 0
    for path in Path(cluster.folder, 'node-1').glob('files-*'):
        with contextlib.suppress(FileNotFoundError):  # a layer that was just merged
            total += path.stat().st_blocks * 512
    return total


def checkpoint(cluster: support.Cluster, name: str) -> None:
    """A backup forces a checkpoint, and a node snapshot that references it."""
    cluster.must('backup', Path(cluster.folder, name))


class Vacuum(unittest.TestCase):
    def test_the_data_directory_shrinks_at_the_second_checkpoint(self) -> None:
        with support.Cluster(1, plugins=('sql.so',)) as cluster:
            support.wait_until(lambda: cluster.cli('sql', 'select 1').returncode == 0, 'SQL')
            cluster.must('sql', 'create table t as with recursive n(i) as (select 1 union all '
                         "select i + 1 from n limit 1000) select repeat('x', 10000) v from n")
            checkpoint(cluster, 'full')
            self.assertGreater(state_file_bytes(cluster), 10_000_000)
            cluster.must('sql', 'delete from t')
            cluster.must('sql', 'vacuum')
            checkpoint(cluster, 'vacuumed')
            cluster.must('sql', "insert into t values ('new')")  # else no checkpoint is needed
            checkpoint(cluster, 'merged')  # each checkpoint merges the earlier ones
            support.wait_until(lambda: state_file_bytes(cluster) < 1_000_000, 'the merge')
            self.assertIn('new', cluster.must('sql', 'select v from t'))


if __name__ == '__main__':
    unittest.main()
