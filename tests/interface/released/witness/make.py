#!/usr/bin/env python3
"""make.py: the directories of two members and a witness, as a release writes them.

    RAFTCS_BUILD_DIR=DIR make.py NAME.tar.xz

DIR holds bin/ and plugins-out/ of the release. Each key holds its own name.
process/test_witness.py reads the archive.
"""
import sys
import tarfile

from rig import members

KEYS = 50


def main(archive):
    with members.Members(3) as cluster, tarfile.open(archive, 'w:xz') as tar:
        cluster.found((1, 2, 3), witness=3)
        for i in range(KEYS):
            cluster.must('kv', 'put', f'key-{i}', f'key-{i}')
        cluster.wait('any one may be lost',
                     lambda: cluster.cli('status', '--check').returncode == 0)
        for server in cluster.servers.values():
            server.stop()
        for node in cluster.servers:
            tar.add(cluster.data(node), f'node-{node}')


if __name__ == '__main__':
    main(sys.argv[1])
