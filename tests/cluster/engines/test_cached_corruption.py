#!/usr/bin/env python3
"""Scrubbing finds a byte that has changed on the disk, although the page cache has the old one.

The node's disk is an image in the test's own mount namespace, as in test_disks.py.
"""
import fcntl
import glob
import mmap
import os
import shutil
import struct

from cluster.engines.stores import StoreTest
from cluster.engines.test_directories import TreeCluster
from cluster.engines.test_disks import Disk, main
from rig import support

FIBMAP, FIGETBSZ = 1, 2


class ClusterOnImage(TreeCluster):
    def data(self, node):
        return os.path.join(self.folder, 'disk', 'node') if node == 1 else super().data(node)


class CachedCorruption(StoreTest):
    def setUp(self):
        self.c = self.use(ClusterOnImage('storage.scrub_period_ms=200', 'log.direct_io=false',
                                         'storage.scrub_mib_per_s=100'))
        self.disk = self.enterContext(Disk(os.path.dirname(self.c.data(1))))
        self.c.found()

    def corrupt(self, pattern, offset, is_mapped=True):
        """A mapped page cannot be evicted."""
        path = max(glob.glob(os.path.join(self.c.data(1), pattern)), key=os.path.getsize)
        file = self.enterContext(open(path, 'rb'))
        os.fsync(file.fileno())
        self.assertGreater(len(file.read()), offset)
        if is_mapped:
            self.enterContext(mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ)).read()

        def ask(request, number):
            return struct.unpack('i', fcntl.ioctl(file, request, struct.pack('i', number)))[0]

        block_bytes = ask(FIGETBSZ, 0)
        support.flip_byte(self.disk.image,
                          ask(FIBMAP, offset // block_bytes) * block_bytes + offset % block_bytes)
        self.c.servers[1].says('scrubbing found')

    def create_database(self):
        shutil.copy(os.path.join(support.BUILD, 'plugins-out', 'sql.so'), self.c.plugins)
        self.c.must('service', 'create', 'db', 'org.raftcs.sql')
        self.c.must('sql', '--service', 'db', 'CREATE TABLE t AS SELECT zeroblob(100000) || 1')

    def await_repair(self):
        """The node is unhealthy until scrubbing reads the right byte from the disk."""
        support.wait_until(lambda: self.c.status(1)['health'] == 'ok', 'the repair')

    def test_a_file_of_an_engine(self):
        (self.c.directory() / 'table').write_bytes(os.urandom(100_000))
        self.c.checkpoint()
        self.corrupt('files-*/checkpoint-*/files/table', 99_999)

    def test_a_file_of_an_engine_is_repaired(self):
        (self.c.directory() / 'table').write_bytes(os.urandom(100_000))
        self.c.join()
        self.corrupt('files-*/checkpoint-*/files/table', 99_999)
        self.await_repair()

    def test_a_state_file(self):
        self.create_database()
        self.c.checkpoint()
        self.corrupt('files-*-layer-*', 100)

    def test_a_state_file_is_repaired(self):
        self.create_database()
        self.c.join()
        self.corrupt('files-*-layer-*', 100, is_mapped=False)
        self.await_repair()

    def test_the_segment_that_is_written_to(self):
        for _ in range(40):
            self.c.call('x' * 1000)
        self.corrupt('log-*1', 10)

    def test_a_snapshot(self):
        self.c.checkpoint()
        self.corrupt('snapshot-*', 300, is_mapped=False)


if __name__ == '__main__':
    main()
