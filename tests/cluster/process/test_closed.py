#!/usr/bin/env python3
"""Nobody gets in by accident: open listeners, secured data without keys, and `init-cluster`."""
import json
import os
import pathlib
import shutil
import signal
import subprocess
import tarfile
import tempfile
import unittest
from unittest import mock

from rig import support
from rig.ports import free_ports

SAMPLE = pathlib.Path(__file__).parents[2] / 'interface/released/secured/level-12.tar.xz'
# No machine has this address, so a node that is not refused fails to listen.
ELSEWHERE = '192.0.2.1:7001'
REMEDY = 'set security.open = true or RAFTCS_SECURITY_OPEN=1'


class Case(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(mock.patch.dict(os.environ))
        self.plugins = support.plugins_only(self.folder / 'plugins')
        self.files = self.folder / 'cluster'

    def must(self, *arguments):
        done = support.cli(*arguments)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def init(self, count, *flags):
        ports = free_ports(2 * count)
        self.endpoints = [f'127.0.0.1:{port}' for port in ports[:count]]
        self.must('init-cluster', self.files, '--admin', 'alice', *flags,
                  *(f'127.0.0.1:{peer}/{client}'
                    for peer, client in zip(ports[count:], self.endpoints)))

    def as_admin(self, *arguments):
        done = subprocess.run(['sh', '-c', '. "$0" && exec "$@"', self.files / 'alice/env',
                               support.CLI, '--timeout', '60000', *arguments],
                              capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def start(self, name, *arguments):
        server = support.Server(self.folder / f'{name}.log', [
            '--data', self.folder / name, '--plugins', self.plugins, *arguments])
        self.addCleanup(server.kill)
        return server.start()

    def start_member(self, node, *arguments):
        return self.start(f'data{node}', '--config', self.files / f'node{node}/server.toml',
                          *arguments)

    def keyless(self):
        client, peer = free_ports(2)
        self.endpoint = f'127.0.0.1:{client}'
        return ['--id', 1, '--client-listen', self.endpoint, '--peer-listen', f'127.0.0.1:{peer}']

    def refused(self, name, *arguments):
        done = support.run_server('--data', self.folder / name, *arguments, timeout=20)
        self.assertNotEqual(done.returncode, 0, done.stdout)
        return done.stderr

    def status(self, node):
        done = support.cli('-e', ','.join(self.endpoints), '--key', self.files / 'alice/alice.key',
                           '--server-key', self.files / 'alice/servers.pub', '-o', 'json', 'status',
                           timeout_ms=2000)
        nodes = json.loads(done.stdout or '{}').get('nodes', [])
        return next((each for each in nodes if each.get('id') == node), {'health': 'no answer'})

    def wait_for_health(self, node, text):
        support.wait_until(lambda: text in self.status(node)['health'], text)


class Exposure(Case):
    def check(self, *arguments):
        return support.run_server('--id', 1, '--data', self.folder / 'data', '--check-config',
                                  *arguments)

    def test_a_node_without_keys_starts_only_on_loopback(self):
        for more in (['--client-listen', ELSEWHERE], ['--peer-listen', ELSEWHERE],
                     ['--witness', '--join', '127.0.0.1:1', '--peer-listen', ELSEWHERE]):
            self.assertIn(REMEDY, self.refused('data', '--id', 1, *more))
        self.assertFalse((self.folder / 'data').exists())

    def test_the_check_knows_each_kind_of_address(self):
        for host in ('*', '0.0.0.0', '0', '[::]', '[::ffff:0.0.0.0]', '192.0.2.1'):
            self.assertIn(REMEDY, self.check('--peer-listen', f'{host}:7101').stderr, host)
        for host in ('127.0.0.1', '127.8.9.10', '[::1]', '[::ffff:127.0.0.1]', 'localhost', 'lo'):
            self.assertEqual(self.check('--peer-listen', f'{host}:7101').returncode, 0, host)

    def test_the_setting_or_the_variable_declares_a_trusted_network(self):
        listen = ['--client-listen', '*:7001']
        self.assertEqual(self.check(*listen, '--set', 'security.open=true').returncode, 0)
        for value, code in (('1', 0), ('0', 2), ('', 2), ('perhaps', 2)):
            os.environ['RAFTCS_SECURITY_OPEN'] = value
            self.assertEqual(self.check(*listen).returncode, code, value)

    def test_stages(self):
        self.init(1)
        for stage, is_open, words in (('prepare', '', REMEDY), ('prepare', '1', ''),
                                      ('switch', '', ''), ('switch', '1', ''), ('done', '', ''),
                                      ('done', '1', 'remove security.open')):
            os.environ['RAFTCS_SECURITY_OPEN'] = is_open
            done = self.check('--config', self.files / 'node1/server.toml', '--client-listen',
                              '*:7001', '--set', f'security.stage={stage}')
            self.assertEqual(done.returncode, 2 if words else 0, (stage, is_open, done.stderr))
            self.assertIn(words, done.stderr)


class SecuredData(Case):
    def make(self):
        self.init(1)
        server = self.start_member(1, '--set', 'log.segment_bytes=65536')
        self.as_admin('kv', 'put', 'colour', 'blue')
        self.as_admin('backup', self.folder / 'backup')
        server.stop()

    def check_is_served_only_on_request(self):
        for name, more in (('data1', []), ('restored', ['--restore', self.folder / 'backup'])):
            self.assertIn('belongs to a secured cluster',
                          self.refused(name, *self.keyless(), *more))
            self.assertEqual((self.folder / name).exists(), not more)
            server = self.start(name, *self.keyless(), *more, '--set', 'security.open=true')
            self.assertEqual(self.must('-e', self.endpoint, 'kv', 'get', 'colour'), 'blue\n')
            server.stop()
            for check in ([], ['--check-config']):
                self.assertIn('belongs to a secured cluster',
                              self.refused(name, *self.keyless(), *check))

    def test_it_does_not_start_without_keys(self):
        self.make()
        self.assertIn('belongs to a secured cluster',
                      self.refused('data1', '--config', self.files / 'node1/server.toml',
                                   '--set', 'security.stage=prepare'))
        if path := os.environ.get('RAFTCS_MAKE_SAMPLE'):
            with tarfile.open(path, 'w:xz') as tar:
                for name in ('data1', 'backup'):
                    tar.add(self.folder / name, name)
        self.check_is_served_only_on_request()

    def test_the_sample(self):
        with tarfile.open(SAMPLE) as tar:
            tar.extractall(self.folder)
        self.check_is_served_only_on_request()

    def test_an_archive_that_began_before_the_keys(self):
        self.init(1)
        archive = self.folder / 'archive'
        archive.mkdir()
        for stage in ('switch', 'done'):
            server = self.start_member(1, '--set', f'security.stage={stage}')
            self.as_admin('kv', 'put', 'stage', stage)
            self.as_admin('backup', self.folder / stage)
            server.stop()
            index = json.loads(self.must('-o', 'json', 'backup', 'verify',
                                         self.folder / stage))['index']
            shutil.copy(self.folder / stage, archive / f'backup-{index:016x}')
            if stage == 'switch':
                first = index
        self.assertIn('belongs to a secured cluster',
                      self.refused('restored', *self.keyless(), '--restore', archive,
                                   '--until', first))


class InitCluster(Case):
    def test_three_members_that_refuse_a_client_without_a_key(self):
        self.init(3)
        for node in 1, 2, 3:
            self.start_member(node)
        self.as_admin('kv', 'put', 'colour', 'blue')
        self.as_admin('status', '--converged')
        for endpoint in self.endpoints:
            done = support.cli('-e', endpoint, 'kv', 'get', 'colour', timeout_ms=500)
            self.assertEqual((done.returncode, done.stdout), (4, ''))

    def test_modes_do_not_depend_on_the_umask(self):
        self.addCleanup(os.umask, os.umask(0))
        self.must('init-cluster', self.files, 'a', 'b', 'tcp://c:1/tcp://c:2/witness',
                  '--admin', 'alice', '--install-dir', '/etc/raftcs')
        modes = {path.name: path.stat().st_mode & 0o777 for path in self.files.glob('node3/*')}
        self.assertEqual(modes, {'node.key': 0o600, 'node.pub': 0o644, 'allow': 0o644,
                                 'server.toml': 0o644})
        self.assertEqual(self.files.stat().st_mode & 0o777, 0o700)
        settings = (self.files / 'node3/server.toml').read_text()
        for line in ('cluster = "1=a:7101/a:7001,2=b:7101/b:7001,3=c:1/c:2/witness"',
                     'client_listen = "c:2"', 'key = "/etc/raftcs/node.key"'):
            self.assertIn(line, settings.splitlines())

    def test_mistakes_write_nothing(self):
        for words in ('a:7001 --admin alice', 'a,b --admin alice', 'a/ --admin alice',
                      'a a --admin alice', 'a --admin node1', 'a --admin ../b', 'a'):
            done = support.cli('init-cluster', self.files, *words.split())
            self.assertEqual(done.returncode, 2, (words, done.stderr))
        self.assertEqual(list(self.folder.glob('cluster*')), [])
        self.init(1)
        key = (self.files / 'node1/node.key').read_text()
        again = support.cli('init-cluster', self.files, 'a', '--admin', 'alice')
        self.assertIn('already exists', again.stderr)
        self.assertEqual((self.files / 'node1/node.key').read_text(), key)


class Embedded(Case):
    """A C program runs three members from the files of `init-cluster`."""
    CALLS = ('open', 'prepared', 'command', 'query', 'stale')

    def run_program(self, mode):
        """Returns the status and the text of each call at each member, by the kind of call."""
        here, program = pathlib.Path(__file__).parent, self.folder / 'program'
        subprocess.run(['cc', f'-I{here.parents[2]}/include', here / 'embedded_nodes.c', '-o',
                        program, f'-L{support.BUILD}', f'-Wl,-rpath,{support.BUILD}', '-lraftcs'],
                       check=True)
        done = subprocess.run([program, mode, self.plugins,
                               *sorted(self.files.glob('node*/server.toml'))],
                              capture_output=True, text=True, timeout=120, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        results = {}
        for line in done.stdout.splitlines():
            what, status, text = line.split('\t')
            results.setdefault(what, []).append((status, text))
        return results

    def check_all_calls_work(self, mode):
        self.init(3, '--embedded')
        results = self.run_program(mode)
        for what in ('join', 'admin', *self.CALLS):
            self.assertEqual([status for status, _ in results[what]], ['OK'] * 3, results[what])

    def test_the_initial_members(self):
        self.check_all_calls_work('listed')

    def test_members_that_join(self):
        self.check_all_calls_work('joining')

    def test_without_the_flag_each_error_names_the_role(self):
        self.init(3)
        for file in self.files.glob('node*/server.toml'):
            file.write_text(file.read_text().replace('/var/lib/raftcs', f'{file.parent}/data'))
        results = self.run_program('listed')
        for what in self.CALLS:
            for status, text in results[what]:
                self.assertEqual(status, 'SESSION_REJECTED', what)
                self.assertRegex(text, 'needs the role read.*write.*security.allow on every server')
        forwarded = [result for result in results['admin'] if result[0] != 'OK']
        self.assertGreaterEqual(len(forwarded), 2)  # The leader's own call needs no role.
        for status, text in results['join'] + forwarded:
            self.assertEqual(status, 'PERMISSION_DENIED')
            self.assertRegex(text, 'needs the role admin.*security.allow on every server')


class Modes(Case):
    def test_files_that_others_may_use_are_refused(self):
        self.init(1)
        folder = self.files / 'node1'
        for name, bad, good, remedy in (('node.key', 0o604, 0o660, 'chmod o= '),
                                        ('allow', 0o602, 0o664, 'chmod o-w ')):
            (folder / name).rename(folder / f'{name}.real')
            (folder / name).symlink_to(f'{name}.real')
            (folder / name).chmod(bad)
            self.assertIn(f'{remedy}{folder / name}',
                          self.refused('data1', '--config', folder / 'server.toml'))
            (folder / name).chmod(good)
        self.start_member(1)
        key = self.files / 'alice/alice.key'
        key.chmod(0o644)
        done = support.cli('-e', self.endpoints[0], '--key', key, '--server-key',
                           folder / 'node.pub', 'kv', 'get', 'colour')
        self.assertIn(f'chmod o= {key}', done.stderr)

    def test_a_reload_of_a_refused_file_warns_in_health(self):
        self.init(1)
        server = self.start_member(1)
        allow = self.files / 'node1/allow'
        allow.chmod(0o666)
        server.process.send_signal(signal.SIGHUP)
        self.wait_for_health(1, f'chmod o-w {allow}')
        allow.chmod(0o644)
        server.process.send_signal(signal.SIGHUP)
        support.wait_until(lambda: self.status(1)['health'] == 'ok', 'the end of the warning')


class LostVolumes(Case):
    def test_two_empty_members_wait_for_the_third(self):
        self.init(3)
        servers = [self.start_member(node) for node in (1, 2, 3)]
        self.as_admin('kv', 'put', 'colour', 'blue')
        self.as_admin('status', '--converged')
        for server in servers:
            server.kill()
        for node in 1, 2:
            shutil.rmtree(self.folder / f'data{node}')
            self.start_member(node)
        for node in 1, 2:
            self.wait_for_health(node, 'waits for member 3')
        self.start_member(3)
        for node in 1, 2:
            self.wait_for_health(node, 'member replace')
            self.assertEqual(self.status(node)['last_index'], 1)


if __name__ == '__main__':
    unittest.main(verbosity=2)
