#!/usr/bin/env python3
"""Directories as real engines leave them survive restarts, transfers and backups: many equal files,
holes and modes. The engine is tree.cpp."""
import hashlib
import json
import os
import pathlib
import random
import stat
import subprocess
import tarfile
import unittest
from unittest import mock

from cluster.engines.stores import StoreCluster, StoreTest
from rig import checkout, support
from rig.support import wait_until

MIB = 1 << 20
PROGRAMS = checkout.BUILD / 'plugins-engines'
SAMPLE = pathlib.Path(__file__).parent / '../../interface/released/directory/level-12.tar.xz'
MAP_BYTES = 64 * MIB
ZEROS = bytes(64 << 10)


def digest(path):
    """Most of these files are zeros, which are quicker to compare than to hash."""
    hashed = hashlib.sha256(b'%d:' % path.stat().st_size)
    with open(path, 'rb') as file:
        while block := file.read(len(ZEROS)):
            hashed.update(b'0' if block == ZEROS else b'1' + block)
    return hashed.hexdigest()


def describe(root):
    """The mode of each entry, and the hash of each file."""
    return {str(path.relative_to(root)): (
        stat.S_IMODE(path.stat().st_mode),
        digest(path) if path.is_file() else None)
        for path in root.rglob('*')}


def put_maps_and_modes(root):
    for name in ('map', 'map.copy', 'equal-map'):
        with open(root / name, 'wb') as file:
            for offset in (0, 5 * MIB - 2, 40 * MIB + 7):
                file.seek(offset)
                file.write(b'data')
            file.truncate(MAP_BYTES + (name == 'map.copy'))
        (root / name).chmod(0o644)
    (root / 'private').mkdir(0o700)
    for name, mode in (('tool', 0o755), ('tool.copy', 0o755), ('private/key', 0o600),
                       ('private/key.copy', 0o400)):
        (root / name).write_bytes(b'equal bytes')
        (root / name).chmod(mode)


class TreeCluster(StoreCluster):
    earlier: tuple[int, ...] = ()  # the nodes that run the previous release

    def __init__(self, *settings):
        super().__init__(3, 'tree', 'tree', ('snapshot.trailing_entries=0', *settings))
        self.backup = os.path.join(self.folder, 'backup')

    def directory(self):
        """Of the leader's instance."""
        return pathlib.Path(self.ask('directory').decode())

    def checkpoint(self):
        self.call('')
        self.snapshot()

    def take_backup(self):
        self.call('')
        self.must('backup', self.backup, timeout_ms=120000)

    def server(self, node, *more):
        server = super().server(node, *more)
        if node in self.earlier:
            server.arguments[server.arguments.index(support.SERVER)] = (
                support.EARLIER_BUILD + '/bin/raftcs-server')
        return server

    def join(self, node=2):
        """Returns the directory of a new member."""
        self.checkpoint()
        self.start_joining(node)
        self.must('member', 'add', node, self.peer[node], self.client[node], timeout_ms=60000)
        wait_until(lambda: self.paths(node, 'checkpoint-*/manifest'), 'the transfer', 300)
        self.must('member', 'promote', node, '--wait', timeout_ms=120000)
        self.in_cluster.add(node)
        self.let_lead(node)
        return self.directory()

    def restart(self):
        self.servers[1].stop(120)
        self.servers[1].start()
        return self.directory()

    def restore(self):
        """Returns the directory of a new cluster."""
        self.clients.close()
        for server in self.servers.values():
            server.stop(120)
        self.servers[3] = self.server(3, '--restore', self.backup).start(300)
        self.in_cluster = {3}
        self.await_service()
        return self.directory()


class TreeTest(StoreTest):
    def start(self, *settings):
        self.c = self.use(TreeCluster(*settings))
        self.c.found()
        return self.c.directory()

    def assert_has_holes(self, root):
        for name in ('map', 'map.copy', 'equal-map'):
            self.assertLess((root / name).stat().st_blocks * 512, MIB, root / name)


class HolesAndModes(TreeTest):
    def fill(self, *settings):
        root = self.start(*settings)
        put_maps_and_modes(root)
        self.expected = describe(root)

    def assert_is_equal(self, root):
        self.assertEqual(describe(root), self.expected)
        self.assert_has_holes(root)

    def test_a_restart_keeps_them(self):
        self.fill()
        self.c.checkpoint()
        self.assert_is_equal(self.c.restart())

    def test_a_new_member_gets_them(self):
        self.fill()
        self.assert_is_equal(self.c.join())

    def test_a_backup_keeps_them_and_omits_the_holes(self):
        self.fill()
        self.c.take_backup()
        self.assertLess(os.path.getsize(self.c.backup), 13 * MIB)  # three files with four blocks
        if os.environ.get('RAFTCS_MAKE_SAMPLE'):
            self.c.servers[1].stop()
            with tarfile.open(SAMPLE, 'w:xz') as archive:
                archive.add(self.c.backup, 'backup')
                archive.add(self.c.data(1), 'node')
        self.assert_is_equal(self.c.restore())

    def unpack_sample(self):
        self.c = self.use(TreeCluster())
        expected = pathlib.Path(self.c.folder, 'expected')
        expected.mkdir()
        put_maps_and_modes(expected)
        self.expected = describe(expected)
        with tarfile.open(SAMPLE) as archive:
            archive.extractall(self.c.folder)

    def test_the_stored_backup_restores(self):
        self.unpack_sample()
        self.assert_is_equal(self.c.restore())

    def test_the_stored_node_opens(self):
        self.unpack_sample()
        os.rename(os.path.join(self.c.folder, 'node'), self.c.data(1))
        self.c.continue_on(1)
        self.assertEqual(describe(self.c.directory()), self.expected)

    def test_data_in_a_hole_is_found(self):
        self.fill()
        self.c.checkpoint()
        self.c.servers[1].stop()
        path, = self.c.paths(1, 'checkpoint-*/files/map.copy')
        support.flip_byte(path, 20 * MIB)
        found = support.cli('log', 'verify', '--data', self.c.data(1))
        self.assertIn(f'map.copy is corrupt between bytes {20 * MIB} and', found.stdout)

    @unittest.skipUnless(support.EARLIER_BUILD, support.NO_EARLIER_BUILD)
    def test_the_previous_command_line_takes_a_backup(self):
        self.fill()
        self.c.call('')
        with open(self.c.backup, 'wb') as stream:  # that release verifies no file of level 13
            subprocess.run([support.EARLIER_BUILD + '/bin/raftcs', '-e', self.c.client[1],
                            '--timeout', '60000', 'backup', '-'], check=True, stdout=stream)
        self.assertLess(os.path.getsize(self.c.backup), MAP_BYTES)
        self.assert_is_equal(self.c.restore())

    @unittest.skipUnless(support.EARLIER_BUILD, support.NO_EARLIER_BUILD)
    def test_the_previous_release_sends_and_receives_modes_and_holes(self):
        self.c = self.use(TreeCluster())
        self.c.earlier = (1, 3)
        self.c.found()
        put_maps_and_modes(self.c.directory())
        self.expected = describe(self.c.directory())
        for node in (2, 3):
            self.assert_is_equal(self.c.join(node))
        self.assertEqual(self.c.status(2)['level'], support.EARLIER_LEVEL)

    def test_a_huge_map_of_a_dead_instance_is_deleted(self):
        root = self.start()
        self.c.checkpoint()
        with open(root / 'map', 'wb') as file:
            file.write(b'data')
            file.truncate(1 << 40)
        self.c.servers[1].process.kill()
        self.c.servers[1].process.wait()
        self.c.servers[1].start()
        self.assertNotEqual(self.c.directory(), root)
        self.c.take_backup()
        wait_until(lambda: not root.exists() and not self.c.paths(1, 'trash-*'), 'the deletion')


class ManyFiles(TreeTest):
    def test_equal_files_exceed_no_limit_of_links(self):
        """A file has a link in its checkpoint and one in the instance. ext4 allows 65,000."""
        count = 33_000
        root = self.start()
        for number in range(count):
            (root / str(number)).touch()
        for number in range(100):
            (root / f'equal-{number}').write_bytes(b'equal')
        self.c.take_backup()
        for copy in (self.c.join(), self.c.restore()):
            self.assertEqual(len({entry.inode() for entry in os.scandir(copy)}), count + 100)

    def test_a_part_of_a_backup_spans_files(self):
        root = self.start()
        for number in range(500):
            (root / str(number)).write_bytes(random.Random(number).randbytes(1000))
        self.c.checkpoint()
        begun = self.c.caller.admin('backup')
        part = {'last': False}
        offset = parts = 0
        while not part['last']:
            part = self.c.caller.admin('backup_read', {'index': begun['index'], 'offset': offset})
            offset += len(part['data'].rstrip('=')) * 3 // 4
            parts += 1
        self.assertEqual((offset, parts), (begun['size'], 3))  # the snapshot, and 500 kB


class NoHardLinks(TreeTest):
    def without_links(self):
        return mock.patch.dict(os.environ, LD_PRELOAD=str(PROGRAMS / 'engine_no_links.so'))

    def test_a_service_is_refused(self):
        self.start()
        with self.without_links():
            self.c.restart()
        refused = self.c.cli('service', 'create', 'other', 'org.test.tree')
        self.assertNotEqual(refused.returncode, 0)
        self.assertIn('has no hard links', refused.stderr)

    def test_an_existing_service_warns_and_serves(self):
        self.start()
        self.assertEqual(self.c.status(1)['health'], 'ok')
        with self.without_links():
            self.c.restart()
        self.c.call('')
        self.assertEqual([each['code'] for each in self.c.status(1)['troubles']], ['no_hard_links'])


class BackupCall(TreeTest):
    def run_program(self, path):
        return subprocess.run([PROGRAMS / 'engine_backup_program', self.c.client[1], path],
                              capture_output=True, text=True, timeout=120, check=False)

    def test_a_program_takes_a_backup(self):
        (self.start() / 'file').write_bytes(random.Random(1).randbytes(MIB))
        expected = describe(self.c.directory())
        self.c.call('')
        self.assertEqual(self.run_program('/dev/full').stdout, 'IO\n')
        done = json.loads(self.run_program(self.c.backup).stdout)
        self.assertEqual(done['bytes'], os.path.getsize(self.c.backup))
        self.assertEqual(describe(self.c.restore()), expected)


if __name__ == '__main__':
    unittest.main()
