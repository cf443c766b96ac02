#!/usr/bin/env python3
"""make.py: a stopped node with state files, and a backup of it, as this build writes them.

    RAFTCS_BUILD_DIR=DIR make.py NAME.tar.xz

The service is tests/interface/plugin/journal.cpp, and record N is 'record N'. process/test_state_files.py has
each build open it.
"""
import os
import sys
import tarfile

from cluster.process import test_state_files
from rig import support

SETTINGS = ('snapshot.entries=40', 'snapshot.trailing_entries=10', 'log.segment_bytes=65536')


def main(name):
    with support.Cluster(1, SETTINGS) as cluster:
        cluster.add_service('journal', 'org.example.journal', 'journal.so')
        for number in range(test_state_files.SAMPLE_RECORDS):
            cluster.cli('call', 'journal', f'record {number}').check_returncode()
        backup = os.path.join(cluster.folder, 'backup')
        cluster.cli('backup', backup).check_returncode()
        cluster.servers[1].stop()
        with tarfile.open(name, 'w:xz') as archive:
            archive.add(backup, 'backup')
            archive.add(os.path.join(cluster.folder, 'node-1'), 'node')


if __name__ == '__main__':
    main(sys.argv[1])
