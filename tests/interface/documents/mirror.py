"""mirror.py: builds examples/mirror as embedding.md says, and runs three of it with keys."""
import concurrent.futures
import itertools
import json
import os
import re
import select
import subprocess
import tempfile
import threading
import unittest
from pathlib import Path

from pages import BUILD, ROOT, blocks, run, tool
from rig.ports import free_ports
from rig.support import wait_until

PAGE = 'docs/extend/embedding.md'
COMPILE, INITIALIZE = blocks(PAGE, 'Run the example', 'sh')[0].split('\n', 1)
SOURCE = Path(ROOT, 'examples/mirror/mirror.c').read_text('utf-8')
WERROR = os.environ.get('RAFTCS_WERROR_FLAG', '-Werror')
ENVIRONMENT = {**os.environ, 'LD_LIBRARY_PATH': BUILD,
               'PATH': tool('') + os.pathsep + os.environ['PATH']}
READ_ONLY = 'error: read-only until there is a leader'
WRITTEN = r'^ok: version [1-9]\d*$'


def second_release():
    """The example with the page's new declaration, which it also uses as a caller."""
    source = SOURCE
    for old, new in (
            ('command put(name: str, data: bytes) -> {version: uint64}',
             blocks(PAGE, 'Upgrades', 'text')[0].strip()),
            ('{version: uint64}', '{revision was version: uint64}'),
            ('"version"', '"revision"'),
            ('"mirror-1"', '"mirror-2"'),
            ('  if (text != NULL) raftcs_set_bytes',
             '  if (text != NULL) raftcs_set_bool(raftcs_call_arguments(call), "exclusive", 0);\n'
             '  if (text != NULL) raftcs_set_bytes')):
        assert old in source, old
        source = source.replace(old, new)
    return source


def build(source):
    folder = Path(unittest.enterModuleContext(tempfile.TemporaryDirectory()))
    (folder / 'mirror.c').write_text(source)
    (folder / 'raftcs.pc').write_text(
        f'Name: raftcs\nDescription: built\nVersion: 0\nLibs: -L{BUILD} -lraftcs\n'
        f'Cflags: -I{ROOT}/include -Wall -Wextra -Wpedantic {WERROR}\n')
    run(['sh', '-ec', COMPILE], cwd=folder, env={**ENVIRONMENT, 'PKG_CONFIG_PATH': str(folder)})
    return folder / 'mirror'


class Member:
    def __init__(self, folder, node):
        self.node = node
        self.settings = folder / f'cluster/node{node}/server.toml'
        self.directory = folder / f'files{node}'
        self.log = folder / f'{node}.log'
        self.process = None

    def start(self, program):
        with self.log.open('a') as log:
            self.process = subprocess.Popen(
                [program, self.settings, self.directory], env=ENVIRONMENT, text=True,
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log)

    def stop(self):
        self.process.terminate()
        assert self.process.wait(90) == 0, self.log.read_text()
        self.kill()

    def kill(self):
        if self.process:
            with self.process:
                self.process.kill()
        self.process = None

    def ask(self, line):
        print(line, file=self.process.stdin, flush=True)
        assert select.select([self.process.stdout], [], [], 60)[0], f'no answer to {line}'
        return self.process.stdout.readline().removesuffix('\n')

    def files(self):
        """None if a file was deleted meanwhile."""
        try:
            return {file.name: file.read_text() for file in self.directory.iterdir()
                    if file.is_file()}
        except FileNotFoundError:
            return None


class Mirror(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.program = build(SOURCE)

    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        ports = iter(free_ports(6))
        script = re.sub(r':7\d{3}', lambda _: f':{next(ports)}', INITIALIZE)
        self.endpoints = re.findall(r'/(\S+)', script)
        run(['sh', '-ec', script], cwd=self.folder, env=ENVIRONMENT)
        self.members = [Member(self.folder, node) for node in (1, 2, 3)]
        for member in self.members:
            self.addCleanup(member.kill)
            # A member that was down during a snapshot then has to install it.
            member.settings.write_text('snapshot.trailing_entries = 0\n' +
                                       member.settings.read_text())
            member.start(self.program)
        self.write(self.members[0], 'put motd hello')
        self.write(self.members[1], 'put hosts one two')
        self.wait_for({'motd': 'hello', 'hosts': 'one two'})

    def admin(self, *arguments):
        return run(['sh', '-c', '. cluster/alice/env && exec raftcs --timeout 60000 "$@"', 'sh',
                    *arguments], cwd=self.folder, env=ENVIRONMENT)

    def statuses(self):
        return json.loads(self.admin('-o', 'json', 'status', '--converged'))['nodes']

    def leader_first(self):
        leader = self.statuses()[0]['leader']
        return sorted(self.members, key=lambda member: member.node != leader)

    def write(self, member, line):
        """Repeats the request only while the program refuses it for want of a leader."""
        answers = []
        wait_until(lambda: answers.append(member.ask(line)) or answers[-1] != READ_ONLY, line)
        self.assertRegex(answers[-1], WRITTEN)

    def wait_for(self, files):
        for member in self.members:
            if member.process:
                wait_until(lambda: member.files() == files, f'{files} in {member.directory}')

    def test_requests_and_files(self):
        _, member, other = self.leader_first()
        with self.subTest('a follower reads its own writes'):
            for i in range(20):
                self.write(member, f'put motd {i}')
                self.assertEqual(member.ask('get motd'), f'ok: {i}')
            self.write(member, 'rm hosts')
            self.assertEqual(member.ask('get hosts'), 'error: no such file')
            self.wait_for({'motd': '19'})
        with self.subTest('a file is replaced, not overwritten'):
            with (other.directory / 'motd').open() as old:
                self.write(member, 'put motd ')
                self.wait_for({'motd': ''})
                self.assertEqual(old.read(), '19')
        with self.subTest('bad requests'):
            for line in ('', 'put motd', 'rm motd now', 'rm absent', 'rm motd\0x', 'put ../out x',
                         'put .mirror x', f'put {"n" * 256} x', 'put motd ' + 'x' * 5000):
                self.assertRegex(member.ask(line), '^error: ', line)
        with self.subTest('imported names stay inside'):
            names = ('../out', f'{self.folder}/out', '.mirror/out', 'out\0', '', 'valid')
            (self.folder / 'rows').write_text(''.join(
                json.dumps({'key': name, 'row': ''}) + '\n' for name in names))
            self.admin('table', 'import', 'mirror', 'files', 'rows')
            self.wait_for({'motd': '', 'valid': ''})
            self.assertEqual(list(self.folder.rglob('out')), [])
        with self.subTest('a failed refresh is repeated'):
            (other.directory / 'late').mkdir()
            self.write(member, 'put late now')
            wait_until(lambda: 'mirror: late: ' in other.log.read_text(), 'the failure')
            (other.directory / 'late').rmdir()
            self.wait_for({'motd': '', 'valid': '', 'late': 'now'})
        with self.subTest('an unreadable service deletes nothing'):
            self.admin('service', 'rename', 'mirror', 'moved')
            wait_until(lambda: 'mirror: list: ' in other.log.read_text(), 'the failure')
            self.assertRegex(other.ask('get late'), '^error: .*mirror')
            self.assertEqual(other.files(), {'motd': '', 'valid': '', 'late': 'now'})
        with self.subTest('a directory of the user, or of another member, is refused'):
            for directory in self.folder, other.directory:
                done = subprocess.run([self.program, member.settings, directory], env=ENVIRONMENT,
                                      capture_output=True, text=True, timeout=60)
                self.assertEqual(done.returncode, 1)
                self.assertIn('name a new directory', done.stderr)

    def test_a_killed_leader_catches_up_from_the_log(self):
        leader, member, _ = self.leader_first()
        leader.kill()
        self.write(member, 'put motd changed')
        self.write(member, 'rm hosts')
        self.wait_for({'motd': 'changed'})
        leader.start(self.program)
        self.wait_for({'motd': 'changed'})

    def test_a_member_catches_up_from_a_snapshot(self):
        leader, _, lagging = self.leader_first()
        lagging.kill()
        self.write(leader, 'put added yes')
        self.write(leader, 'rm hosts')
        self.admin('-e', self.endpoints[leader.node - 1], 'snapshot')
        lagging.start(self.program)
        self.wait_for({'motd': 'hello', 'added': 'yes'})
        snapshots = {status['id']: status['snapshot_index'] for status in self.statuses()}
        self.assertGreater(snapshots[lagging.node], 0)

    def test_a_boot_alone_keeps_files_that_are_newer_than_the_replica(self):
        # Alone, a node can lack its last write, so that one changes nothing.
        self.write(self.members[0], 'put motd hello')
        member, other, lagging = self.leader_first()
        lagging.stop()
        for line in 'put motd newer', 'put added yes':
            self.write(member, line)
        files = {'motd': 'newer', 'hosts': 'one two', 'added': 'yes'}
        self.wait_for(files)
        other.stop()
        member.stop()
        # This stands for a crash that has cost the replica its last writes.
        lagging.directory, other.directory = other.directory, lagging.directory
        (lagging.directory / 'hosts').unlink()
        lagging.start(self.program)
        wait_until((lagging.directory / 'hosts').exists, 'the missing file')
        self.assertEqual(lagging.ask('get motd'), 'ok: hello')
        self.assertEqual(lagging.ask('put motd refused'), READ_ONLY)
        self.assertEqual(lagging.files(), files)
        lagging.stop()
        for each in self.members:
            each.start(self.program)
        self.write(lagging, 'rm added')
        self.wait_for({'motd': 'newer', 'hosts': 'one two'})

    def write_until(self, done, members, files):
        for i, member in enumerate(itertools.cycle(members)):
            if done.is_set() and i >= len(members):
                return
            name = f'file{len(files)}'
            self.write(member, f'put {name} {i}')
            self.assertEqual(member.ask(f'get {name}'), f'ok: {i}')
            files[name] = str(i)
            done.wait(0.02)

    def test_a_rolling_upgrade_under_writes(self):
        upgraded, files = build(second_release()), self.members[0].files()
        for member in reversed(self.leader_first()):
            done, others = threading.Event(), [m for m in self.members if m is not member]
            with concurrent.futures.ThreadPoolExecutor() as pool:
                writer = pool.submit(self.write_until, done, others, files)
                try:
                    member.stop()
                    member.start(upgraded)
                    self.admin('status', '--caught-up')
                finally:
                    done.set()
                writer.result()
            self.write_until(done, self.members, files)
        self.admin('deployment', 'wait', 'mirror', '--build-id', 'mirror-2')
        self.write_until(done, self.members, files)
        self.wait_for(files)


if __name__ == '__main__':
    unittest.main(verbosity=2)
