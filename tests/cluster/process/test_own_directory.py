#!/usr/bin/env python3
"""A service with its own directory keeps every acknowledged record: after kills and skips, on
members that lag or lose files, and in a restored cluster. The engine is
tests/interface/plugin/segments.c."""
import glob
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tarfile
import tempfile
import unittest

from rig import ports, support
from rig.support import cli, wait_until

CHECK = os.path.join(support.BUILD, 'bin', 'raftcs-plugin-check')
PLUGIN = os.path.join(support.BUILD, 'plugins-hostile', 'segments.so')
SAMPLE = os.path.join(os.path.dirname(__file__), '../../interface/released',
                      'directory', 'level-11.tar.xz')
SAMPLE_RECORDS = 20


def make_sample():
    """Writes a stopped node and its backup: run this file with --make."""
    with support.Cluster(1, ('log.segment_bytes=65536',)) as cluster:
        cluster.add_service('store', 'org.test.segments', 'segments.so')
        for number in range(SAMPLE_RECORDS):
            cluster.must('call', 'store', f'record {number}')
        backup = os.path.join(cluster.folder, 'backup')
        cluster.must('backup', backup)
        cluster.servers[1].stop()
        os.makedirs(os.path.dirname(SAMPLE), exist_ok=True)
        with tarfile.open(SAMPLE, 'w:xz') as archive:
            archive.add(backup, 'backup')
            archive.add(os.path.join(cluster.folder, 'node-1'), 'node')


class SingleNode(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory())
        with tarfile.open(SAMPLE) as archive:
            archive.extractall(self.folder)
        self.node = os.path.join(self.folder, 'node')

    def start(self, *data):
        plugins = support.plugins_only(os.path.join(self.folder, 'plugins'))
        shutil.copy(PLUGIN, plugins)
        client, peer = ports.free_ports(2)
        self.server = support.Server(os.path.join(self.folder, 'log'), [
            '--id', 1, *data, '--plugins', plugins, '--client-listen', f'tcp://127.0.0.1:{client}',
            '--peer-listen', f'tcp://127.0.0.1:{peer}'])
        self.server.start()
        self.addCleanup(self.server.stop)
        self.endpoint = f'127.0.0.1:{client}'

    def has_all(self):
        for number in range(SAMPLE_RECORDS):
            done = cli('-e', self.endpoint, 'call', 'store', '--query', number)
            self.assertEqual(done.stdout.strip(), f'record {number}', done.stderr)

    def test_the_stored_node_opens(self):
        """Its files have other modification times than the manifest has."""
        self.start('--data', self.node)
        self.has_all()

    def test_the_stored_backup_restores(self):
        self.start('--data', os.path.join(self.folder, 'new'), '--restore',
                   os.path.join(self.folder, 'backup'))
        self.has_all()

    def test_a_corrupt_checkpoint_stays_and_is_named(self):
        segment, = glob.glob(self.node + '/files-*/checkpoint-*/files/segments/00000001')
        support.flip_byte(segment, 5)
        verified = cli('log', 'verify', '--data', self.node)
        self.assertIn('segments/00000001 is corrupt', verified.stdout)
        self.start('--data', self.node)
        self.server.says('segments/00000001 is corrupt', 'restore a backup')
        self.assertNotEqual(cli('-e', self.endpoint, 'call', 'store', '--query', 'count',
                                timeout_ms=2000).returncode, 0)
        self.server.stop()
        support.flip_byte(segment, 5)
        self.start('--data', self.node)
        self.has_all()

    def test_corruption_is_still_reported_after_a_restart(self):
        """The stop takes a checkpoint that links the corrupt file, whose size and time match."""
        self.start('--data', self.node)
        self.assertEqual(cli('-e', self.endpoint, 'call', 'store', 'more').returncode, 0)
        self.server.stop()
        segment = max(glob.glob(self.node + '/files-*/checkpoint-*/files/segments/00000001'),
                      key=os.path.getctime)
        before = os.stat(segment)
        support.flip_byte(segment, 5)
        os.utime(segment, ns=(before.st_atime_ns, before.st_mtime_ns))
        self.start('--data', self.node)
        self.assertNotEqual(cli('-e', self.endpoint, 'call', 'store', '--query', 8).returncode, 0)
        for _ in range(2):
            wait_until(lambda: 'segments/00000001 is corrupt' in self.health(), 'the report')
            self.assertEqual(cli('-e', self.endpoint, 'call', 'store', 'more').returncode, 0)
            self.server.stop()
            self.start('--data', self.node)

    def health(self):
        return cli('-e', self.endpoint, '-o', 'json', 'status').stdout

    def test_replay_leaves_the_directory_unchanged(self):
        self.start('--data', self.node)
        self.assertEqual(cli('-e', self.endpoint, 'call', 'store', 'more').returncode, 0)
        self.server.kill()

        def listing():
            paths = glob.glob(self.node + '/**', recursive=True)
            return {path: (os.stat(path)[:7], os.stat(path).st_mtime_ns) for path in paths}

        before = listing()
        scratch = os.path.join(self.folder, 'scratch')
        os.mkdir(scratch)
        same = subprocess.run([CHECK, '--against', PLUGIN, PLUGIN, '--data', self.node], text=True,
                              capture_output=True, env={**os.environ, 'TMPDIR': scratch})
        self.assertEqual(same.returncode, 0, same.stdout + same.stderr)
        self.assertEqual(os.listdir(scratch), [])
        self.assertNotIn('unknown file', cli('log', 'verify', '--data', self.node).stdout)
        replayed = cli('replay', '--data', self.node, '--plugin', PLUGIN)
        self.assertIn(f'more  ->  {SAMPLE_RECORDS}', replayed.stdout, replayed.stderr)
        self.assertEqual(before, listing())


class PluginCheck(unittest.TestCase):
    def check(self, plugin):
        with tempfile.TemporaryDirectory() as scratch:
            done = subprocess.run([CHECK, '--count', '100', plugin], text=True,
                                  capture_output=True, env={**os.environ, 'TMPDIR': scratch})
            self.assertEqual(os.listdir(scratch), [])
        return done

    def test_unequal_bytes_pass(self):
        done = self.check(PLUGIN)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertIn('checkpoint during commands', done.stdout)

    def test_a_linked_file_that_changes_is_named(self):
        done = self.check(PLUGIN.replace('.so', '_links_tail.so'))
        self.assertEqual(done.returncode, 1, done.stdout + done.stderr)
        self.assertRegex(done.stdout, r"'segments/\d+' has changed after")


class EarlyCorruption(unittest.TestCase):
    """A file goes bad before its first checkpoint, so its hash is valid."""
    SETTINGS: tuple[str, ...] = ()

    def faults(self) -> dict[int, str]:
        nodes = json.loads(self.cluster.cli('-o', 'json', 'status').stdout)['nodes']
        return {node['id']: service['fault']['text'] for node in nodes
                for service in node.get('services', []) if service.get('fault')}

    def break_segment(self, member: int) -> None:
        pattern = f'{self.cluster.folder}/node-{member}/files-[1-9]*/instance-*/data/*/*'
        wait_until(lambda: [*map(os.path.getsize, glob.glob(pattern))] == [8 * 40_000], 'a segment')
        segment, = glob.glob(pattern)
        self.assertEqual(os.stat(segment).st_nlink, 1)
        with open(segment, 'r+b') as file:
            file.write(b'broken %d' % member)

    def meet_it(self, member: int) -> None:
        self.cluster.let_lead(member)
        self.assertNotEqual(self.cluster.cli('call', 'store', '--query', 0).returncode, 0)
        wait_until(lambda: f'member reseed {member}' in self.faults().get(member, ''), 'the fault')

    def backup(self) -> set[int]:
        """The members whose corrupt record it has."""
        path = os.path.join(self.cluster.folder, 'backup')
        done = self.cluster.cli('-o', 'json', 'backup', path, timeout_ms=60000)
        self.assertEqual(done.returncode, 0, done.stderr)
        sizes = {each['name']: each['files_bytes'] for each in json.loads(done.stdout)['services']}
        self.assertEqual(sizes, {'kv': 0, 'store': 8 * 40_000})
        with open(path, 'rb') as backup:
            data = backup.read()
        return {member for member in (1, 2, 3) if b'broken %d' % member in data}

    def test_backups_avoid_the_member_until_it_is_reseeded(self) -> None:
        self.cluster = c = self.enterContext(support.Cluster(3, self.SETTINGS))
        c.add_service('store', 'org.test.segments', 'segments.so')
        for number in range(8):
            c.must('call', 'store', f'record {number}')
        c.converged()
        for member in (1, 2):
            self.break_segment(member)
            self.meet_it(member)
        self.assertEqual(self.backup(), set())
        self.assertIn('member reseed', c.cli('explain').stdout)

        wait_until(lambda: c.leader() == 3, 'the healthy member to lead')
        c.must('member', 'reseed', 1)
        c.servers[1].stop()
        c.servers[1].start()
        wait_until(lambda: c.leader() == 1 or c.cli('leader', 'transfer', 1).returncode == 0,
                   'the reseeded member to lead')
        self.assertEqual(c.must('call', 'store', '--query', 0).strip(), 'record 0')
        self.assertEqual(set(self.faults()), {2})

    def test_a_corrupt_backup_never_replaces_a_good_one(self) -> None:
        self.cluster = c = self.enterContext(support.Cluster(1, self.SETTINGS))
        c.add_service('store', 'org.test.segments', 'segments.so')
        for number in range(8):
            c.must('call', 'store', f'record {number}')
        self.break_segment(1)
        self.assertNotEqual(c.cli('call', 'store', '--query', 0).returncode, 0)
        wait_until(lambda: 'restore a backup' in self.faults().get(1, ''), 'the fault')
        earlier = pathlib.Path(c.folder, 'backup')
        earlier.write_text('an earlier backup')
        done = c.cli('backup', earlier, timeout_ms=60000)
        self.assertEqual(done.returncode, 1, done.stderr)
        self.assertIn('has reported corrupt data', done.stderr)
        self.assertEqual(earlier.read_text(), 'an earlier backup')

    def test_the_fault_travels_with_the_files(self) -> None:
        settings = (*self.SETTINGS, 'snapshot.trailing_entries=0', 'snapshot.absent_bytes=0')
        self.cluster = c = self.enterContext(support.Cluster(3, settings))
        c.add_service('store', 'org.test.segments', 'segments.so')
        c.converged()
        c.servers[3].stop()
        for number in range(8):
            c.must('call', 'store', f'record {number}')
        for member in (1, 2):
            self.break_segment(member)
            self.meet_it(member)
        for member in (1, 2):
            taken = cli('-e', f'127.0.0.1:{c.client_ports[member]}', 'snapshot')
            self.assertEqual(taken.returncode, 0, taken.stderr)
        c.servers[3].start()
        wait_until(lambda: 'member reseed 3' in self.faults().get(3, ''), 'the inherited fault')


class EarlyCorruptionInProcess(EarlyCorruption):
    SETTINGS = ('plugins.in_node=*',)


class OwnDirectory(unittest.TestCase):
    SETTINGS = ('snapshot.entries=40', 'snapshot.trailing_entries=10')

    def setUp(self):
        self.cluster = self.enterContext(support.Cluster(3, self.SETTINGS))
        self.cluster.add_service('store', 'org.test.segments', 'segments.so')
        self.count = 0

    def write(self, count):
        for _ in range(count):
            self.assertEqual(self.cluster.must('call', 'store', f'record {self.count}').strip(),
                             str(self.count))
            self.count += 1

    def read(self, number, endpoint):
        done = cli('-e', endpoint, 'call', 'store', '--query', '--stale', number)
        return done.stdout.strip() or done.stderr

    def has_all(self, member):
        endpoint = f'127.0.0.1:{self.cluster.client_ports[member]}'
        self.cluster.let_lead(member)
        wait_until(lambda: self.read('count', endpoint) == str(self.count), 'all records')
        for number in range(0, self.count, 7):
            wait_until(lambda: self.read(number, endpoint) == f'record {number}',
                       f'record {number} on member {member}')

    def paths(self, member, pattern='*'):
        return sorted(glob.glob(os.path.join(self.cluster.folder, f'node-{member}',
                                             'files-[1-9]*-directory', pattern)))

    def test_records_survive_kills_and_a_lost_directory(self):
        for member in (1, 2, 3):
            self.write(15)
            self.cluster.servers[member].kill()
            self.write(10)
            self.cluster.servers[member].start()
            self.has_all(member)
        self.cluster.servers[2].stop()
        shutil.rmtree(os.path.dirname(self.paths(2, 'checkpoint-*')[0]))
        self.cluster.servers[2].start()
        self.has_all(2)
        self.cluster.converged()

    def test_instances_get_new_paths_and_leftovers_go(self):
        seen = set()
        for _ in range(4):
            self.write(12)
            wait_until(lambda: len(self.paths(1, 'instance-*')) == 1, 'a single instance')
            for process in support.processes_of(self.cluster.servers[1].process.pid):
                os.kill(process, signal.SIGKILL)
            self.write(1)
            self.has_all(1)
            instance = max(self.paths(1, 'instance-*'), key=lambda path: int(path.split('-')[-1]))
            self.assertNotIn(instance, seen)
            seen.add(instance)
        self.cluster.must('snapshot')
        wait_until(lambda: [os.path.basename(path).split('-')[0] for path in self.paths(1)] ==
                   ['checkpoint', 'instance', 'serial'], 'only what is needed')
        self.assertGreater(self.cluster.files_of('store', 1)['bytes'], 40 * 40_000)
        self.cluster.must('service', 'drop', 'store', '--yes')
        wait_until(lambda: not self.paths(1), 'the removal of the directory')

    def test_a_restart_links_the_full_segments(self):
        self.write(20)
        self.cluster.servers[2].stop()
        self.cluster.servers[2].start()
        self.has_all(2)
        links = [os.stat(path).st_nlink for path in self.paths(2, 'instance-*/data/segments/*')]
        self.assertEqual([count > 1 for count in links], [True, True, False])

    def test_a_skipped_command_leaves_no_trace(self):
        self.write(10)
        failing = self.cluster.start_cli('call', 'store', 'fail')
        self.addCleanup(failing.kill)
        log = self.cluster.servers[self.cluster.leader()]
        log.says('raftcs service skip store')
        entry = re.search(r'raftcs service skip store (\d+)', log.text()).group(1)
        self.cluster.must('service', 'skip', 'store', entry)
        failing.communicate()
        self.write(3)
        for member in (1, 2, 3):
            self.has_all(member)

    def test_a_flipped_bit_is_repaired_after_the_query_that_meets_it(self):
        self.write(20)
        self.cluster.servers[2].stop()
        segment = self.paths(2, 'checkpoint-*/files/segments/00000000')[-1]
        before = os.stat(segment)
        support.flip_byte(segment, 3)
        os.utime(segment, ns=(before.st_atime_ns, before.st_mtime_ns))
        self.cluster.servers[2].start()
        self.has_all(2)
        self.cluster.servers[2].says('segments/00000000 is corrupt')
        self.cluster.servers[2].stop()
        self.cluster.servers[2].start()
        self.has_all(2)
        self.cluster.converged()

    def test_the_dry_run_of_a_drop_counts_the_files(self):
        self.cluster.must('call', 'store', 'x' * 50_000)
        self.count = 1
        self.write(40)  # so that a checkpoint is due
        dry_run = ('-o', 'json', 'service', 'drop', 'store', '--dry-run')
        wait_until(lambda: json.loads(self.cluster.must(*dry_run))['bytes'] > 50_000,
                   "the size of the leader's checkpoint", 20)

    def test_a_backup_restores(self):
        self.write(30)
        backup = os.path.join(self.cluster.folder, 'backup')
        self.cluster.must('backup', backup)
        self.assertIn('org.test.segments', cli('-o', 'json', 'backup', 'verify', backup).stdout)
        client, peer = ports.free_ports(2)
        restored = support.Server(os.path.join(self.cluster.folder, 'restored.log'), [
            '--id', 7, '--data', os.path.join(self.cluster.folder, 'restored'), '--restore', backup,
            '--client-listen', f'tcp://127.0.0.1:{client}', '--plugins', self.cluster.plugins,
            '--peer-listen', f'tcp://127.0.0.1:{peer}'])
        restored.start()
        self.addCleanup(restored.stop)
        endpoint = f'127.0.0.1:{client}'
        wait_until(lambda: self.read(29, endpoint) == 'record 29', 'the last record')
        self.assertEqual(cli('-e', endpoint, 'call', 'store', 'more').stdout.strip(), '31')
        self.assertEqual(self.read(30, endpoint), 'jump')
        restored.kill()  # before a checkpoint has the index jump
        replayed = cli('replay', '--data', os.path.join(self.cluster.folder, 'restored'),
                       '--plugin', PLUGIN)
        self.assertIn('more  ->  31', replayed.stdout, replayed.stderr)
        support.flip_byte(backup, os.path.getsize(backup) - 50_000)
        self.assertIn('corrupt', cli('backup', 'verify', backup).stderr)


if __name__ == '__main__':
    if sys.argv[1:] == ['--make']:
        make_sample()
    else:
        unittest.main()
