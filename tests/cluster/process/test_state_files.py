#!/usr/bin/env python3
"""A service with state files keeps every acknowledged record: after kills, on a member that lost
its files, in a restored cluster, and for the tools that read stored data."""
import glob
import os
import shutil
import signal
import subprocess
import tarfile
import tempfile
import unittest

from rig import ports, support
from rig.support import cli, wait_until

CHECK = os.path.join(support.BUILD, 'bin', 'raftcs-plugin-check')
PLUGIN = os.path.join(support.BUILD, 'plugins-hostile', 'journal.so')


SAMPLES = os.path.join(os.path.dirname(__file__), '../../interface/released',
                       'state_files', '*.tar.xz')
SAMPLE_RECORDS = 130


class Released(unittest.TestCase):
    def test_state_files_of_earlier_releases_still_work(self):
        """A node's directory, and a backup, with state files."""
        samples = glob.glob(SAMPLES)
        self.assertTrue(samples)
        for sample in samples:
            for begins_with in ('--data', '--restore'):
                with self.subTest(sample=sample, begins_with=begins_with):
                    self.serve(sample, begins_with == '--restore')

    def serve(self, sample, is_restored):
        with tempfile.TemporaryDirectory() as folder:
            with tarfile.open(sample) as archive:
                archive.extractall(folder)
            plugins = support.plugins_only(os.path.join(folder, 'plugins'))
            shutil.copy(PLUGIN, plugins)
            client, peer = ports.free_ports(2)
            data = ['--data', os.path.join(folder, 'new'), '--restore',
                    os.path.join(folder, 'backup')] if is_restored else [
                        '--data', os.path.join(folder, 'node')]
            server = support.Server(os.path.join(folder, 'log'), [
                '--id', 1, *data, '--plugins', plugins, '--client-listen',
                f'tcp://127.0.0.1:{client}', '--peer-listen', f'tcp://127.0.0.1:{peer}'])
            server.start()
            try:
                journal = ['-e', f'127.0.0.1:{client}', 'call', 'journal']
                for number in range(0, SAMPLE_RECORDS, 9):
                    told = cli(*journal, '--query', number)
                    self.assertEqual(told.stdout.strip(), f'record {number}', told.stderr)
                self.assertEqual(cli(*journal, 'more').stdout.strip(), str(SAMPLE_RECORDS))
            finally:
                server.stop()


class StateFiles(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(support.Cluster(3, (
            'snapshot.entries=40', 'snapshot.trailing_entries=10')))
        self.cluster.add_service('journal', 'org.example.journal', 'journal.so')
        self.count = 0

    def write(self, count):
        for _ in range(count):
            told = self.cluster.cli('call', 'journal', f'record {self.count}')
            self.assertEqual(told.stdout.strip(), str(self.count), told.stderr)
            self.count += 1

    def read(self, number, endpoints=None):
        told = cli('-e', endpoints or self.cluster.endpoints, 'call', 'journal', '--query',
                   '--stale', number)
        return told.stdout.strip() or told.stderr

    def has_all(self, member):
        endpoint = f'127.0.0.1:{self.cluster.client_ports[member]}'
        wait_until(lambda: self.told(member).get('bytes'), f'the files of member {member}')
        self.cluster.let_lead(member)
        wait_until(lambda: self.read(self.count - 1, endpoint) == f'record {self.count - 1}',
                   f'record {self.count - 1} on {member}')
        for number in range(0, self.count, 7):
            self.assertEqual(self.read(number, endpoint), f'record {number}')

    def files_of(self, member):
        return glob.glob(os.path.join(self.cluster.folder, f'node-{member}', 'files-*'))

    def told(self, member):
        return self.cluster.files_of('journal', member)

    def test_records_survive_kills_and_lost_files(self):
        for member in (1, 2, 3):
            self.write(25)
            self.cluster.servers[member].kill()
            self.write(10)
            self.cluster.servers[member].start()
            self.has_all(member)
        self.cluster.servers[2].stop()
        self.assertTrue(self.files_of(2))
        for path in self.files_of(2):
            os.remove(path)
        self.cluster.servers[2].start()
        self.has_all(2)
        self.cluster.converged()

    def test_records_survive_kills_of_the_plugin_process(self):
        """Kills the plugin process repeatedly between checkpoints."""
        for _ in range(12):
            self.write(7)
            for server in self.cluster.servers.values():
                for process in support.processes_of(server.process.pid):
                    os.kill(process, signal.SIGKILL)
        for member in (1, 2, 3):
            self.has_all(member)
        self.cluster.converged()

    def test_backups_and_stored_data(self):
        self.write(60)
        backup = os.path.join(self.cluster.folder, 'backup')
        told = self.cluster.cli('backup', backup)
        self.assertEqual(told.returncode, 0, told.stderr)
        listed = cli('-o', 'json', 'backup', 'verify', backup)
        self.assertIn('org.example.journal', listed.stdout)
        client, peer = ports.free_ports(2)
        restored = support.Server(os.path.join(self.cluster.folder, 'restored.log'), [
            '--id', 7, '--data', os.path.join(self.cluster.folder, 'restored'), '--restore', backup,
            '--client-listen', f'tcp://127.0.0.1:{client}', '--plugins', self.cluster.plugins,
            '--peer-listen', f'tcp://127.0.0.1:{peer}'])
        restored.start()
        self.addCleanup(restored.stop)
        endpoint = f'127.0.0.1:{client}'
        wait_until(lambda: self.read(59, endpoint) == 'record 59', 'the last record')
        self.assertEqual(cli('-e', endpoint, 'call', 'journal', 'more').stdout.strip(), '60')

    def test_scrubbing_repairs_a_corrupt_page(self):
        """The page is repaired from another member, and the node keeps serving meanwhile."""
        self.write(61)
        self.cluster.cli('call', 'journal', 'x' * 20_000).check_returncode()
        self.count += 1
        self.write(90)  # enough for the changed pages to be merged
        wait_until(lambda: self.told(2).get('merges'), 'a merge that the other process tells of')
        self.cluster.let_lead(2)
        for _ in range(2):  # a snapshot may take the page of one of them out of memory
            self.write(1)
            self.assertEqual(self.read(self.count - 1), f'record {self.count - 1}')
        self.assertGreater(self.told(2)['hits'], 0)
        self.assertGreater(self.told(2)['bytes'], 20_000)
        self.cluster.servers[2].stop()
        pages = max((path for path in self.files_of(2) if 'pages-' in path), key=os.path.getsize)
        with open(pages, 'r+b') as file:
            file.seek(2 * 4096)
            before = file.read(1)
            file.seek(2 * 4096)
            file.write(bytes([before[0] ^ 1]))
        server = self.cluster.servers[2]
        server.arguments += ['--set', 'storage.scrub_period_ms=200', '--set',
                             'storage.scrub_mib_per_s=100']
        server.start()
        server.says('corruption: scrubbing found: page 2')
        self.write(5)
        self.has_all(2)
        self.cluster.converged()

    def test_replay_leaves_the_state_files_unchanged(self):
        """Replay reads the directory of a stopped node and does not modify it."""
        self.write(60)
        backup = os.path.join(self.cluster.folder, 'backup')
        self.assertEqual(self.cluster.cli('backup', backup).returncode, 0)
        self.assertEqual(self.cluster.cli('snapshot').returncode, 0)  # on the first member
        self.write(3)
        self.has_all(1)
        self.cluster.servers[1].kill()  # a clean stop leaves nothing to replay
        node = os.path.join(self.cluster.folder, 'node-1')
        before = {path: (os.stat(path).st_mtime_ns, os.stat(path).st_size)
                  for path in glob.glob(node + '/*')}
        told = cli('replay', '--data', node, '--plugin', PLUGIN)
        self.assertIn('record 62  ->  62', told.stdout, told.stderr)
        same = subprocess.run([CHECK, '--against', PLUGIN, PLUGIN, '--data', node], text=True,
                              capture_output=True, check=False)
        self.assertEqual(same.returncode, 0, same.stdout + same.stderr)
        self.assertEqual(before, {path: (os.stat(path).st_mtime_ns, os.stat(path).st_size)
                                  for path in glob.glob(node + '/*')})
        refused = cli('replay', '--data', backup, '--plugin', PLUGIN)
        self.assertEqual(refused.returncode, 1)
        self.assertIn('restore the backup', refused.stderr)


class ZeroedSector(unittest.TestCase):
    RECORD = 'x' * 100_000

    def begin(self, count: int) -> None:
        """Member 1 gets merged pages, and a layer that does not repeat all their hashes."""
        self.cluster = self.enterContext(support.Cluster(count, (
            'snapshot.entries=20', 'storage.scrub_period_ms=200', 'storage.scrub_mib_per_s=100')))
        self.cluster.add_service('journal', 'org.example.journal', 'journal.so')
        self.data = os.path.join(self.cluster.folder, 'node-1')
        for _ in range(6):
            self.cluster.must('call', 'journal', self.RECORD)

        def is_merged() -> bool:
            self.cluster.must('call', 'journal', 'more')
            return self.cluster.files_of('journal', 1).get('merges', 0) >= 2
        wait_until(is_merged, 'merges')
        self.cluster.converged()

    def zero(self, kind: str, offset: int) -> list[tuple[str, bytes]]:
        """Zeroes bytes in all long enough files of that kind, and returns their old contents."""
        before = []
        for path in glob.glob(f'{self.data}/files-*-{kind}*'):
            with open(path, 'r+b') as file:
                data = file.read()
                before.append((path, data))
                file.seek(offset if offset >= 0 else max(len(data) + offset, 0))
                file.write(bytes(len(data[offset:][:512])))
        self.assertTrue(before, kind)
        return before

    def check_records(self) -> None:
        self.cluster.let_lead(1)
        for number in range(6):
            found = self.cluster.must('call', 'journal', '--query', number).strip()
            self.assertTrue(found == self.RECORD, f'record {number}')

    def wait_for_health(self, is_healthy: bool) -> None:
        wait_until(lambda: (self.cluster.cli('status', '--check').returncode == 0) == is_healthy,
                   f'healthy: {is_healthy}')

    def test_corrupt_hashes_of_a_stopped_member_are_found_and_repaired(self) -> None:
        self.begin(3)
        self.cluster.servers[1].stop()
        self.zero('hashes', 512)
        verified = cli('log', 'verify', '--data', self.data)
        self.assertEqual(verified.returncode, 1, verified.stdout + verified.stderr)
        self.assertIn('page hashes', verified.stdout + verified.stderr)
        self.cluster.servers[1].start()
        self.check_records()
        self.wait_for_health(True)

    def test_a_running_member_is_repaired(self) -> None:
        self.begin(3)
        for repairs, (kind, offset) in enumerate((('hashes', 512), ('layer', -512)), 1):
            self.zero(kind, offset)
            wait_until(lambda: any(
                node['id'] == 1 and node['scrub']['mended'] >= repairs
                for node in self.cluster.converged()['nodes']), 'the repair of ' + kind)
        self.check_records()
        self.wait_for_health(True)

    def test_a_single_node_reports_each_kind_of_file(self) -> None:
        self.begin(1)
        self.wait_for_health(True)
        for kind, offset in (('hashes', 512), ('pages', 8192), ('meta', 0), ('layer', 0),
                             ('layer', -512)):
            before = self.zero(kind, offset)
            self.wait_for_health(False)
            for path, data in before:
                with open(path, 'r+b') as file:
                    file.write(data)
            self.wait_for_health(True)


if __name__ == '__main__':
    unittest.main()
