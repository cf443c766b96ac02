#!/usr/bin/env python3
"""A backup of a cluster under load is restored as a new cluster, which rejects the old members."""
import datetime
import fcntl
import glob
import json
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import time
import unittest

from rig import members, support

# Written by `raftcs backup` in format 1: each later version restores it.
SAMPLE = os.path.join(os.path.dirname(os.path.abspath(__file__)), 'backup_1.hex')
# Likewise by `raftcs backup --follow`.
ARCHIVE = os.path.join(os.path.dirname(os.path.abspath(__file__)), 'archive_1.json')


def verify(path):
    return support.cli('-o', 'json', 'backup', 'verify', path)


def changed(path, out, change):
    with open(path, 'rb') as f:
        data = bytearray(f.read())
    change(data)
    with open(out, 'wb') as f:
        f.write(data)
    return out


class Backup(unittest.TestCase):
    def check_file(self, path, told):
        """Checks the output of `verify` for the intact, the truncated and the modified file."""
        whole = verify(path)
        self.assertEqual(whole.returncode, 0, whole.stderr)
        self.assertEqual(json.loads(whole.stdout), told)
        self.assertEqual(told['bytes'], os.path.getsize(path))

        def flip(data):
            data[300000] ^= 4

        for change in (flip, lambda data: data.pop(), lambda data: data.append(0)):
            bad = verify(changed(path, path + '.bad', change))
            self.assertEqual(bad.returncode, 1, bad.stdout + bad.stderr)
            self.assertRegex(bad.stderr, r'bytes? \d+')

    def test_a_backup_under_load_restores_as_a_new_cluster(self):
        with members.Members(5) as c:
            c.found((1, 2, 3))
            c.leader()
            pairs = ''.join(f'key-{i}\t{i}{"x" * 1000}\n' for i in range(900))  # several parts
            self.assertEqual(c.cli('kv', 'load', stdin=pairs).returncode, 0)
            path = os.path.join(c.folder, 'backup')
            load = c.load(2)
            try:
                told = json.loads(c.must('-o', 'json', 'backup', path, timeout_ms=60000).stdout)
                load.finish(c)
            finally:
                load.end()
            self.assertFalse(os.path.exists(path + '.part'))
            self.assertEqual(os.stat(path).st_mode & 0o777, 0o600)
            self.assertEqual(told['cluster'], c.status(1)['cluster'])
            self.check_file(path, told)

            for node in (1, 2, 3):
                c.servers[node].kill()
            refused = c.server(2, '--restore', path).launch()
            self.assertEqual(refused.process.wait(30), 1)
            self.assertIn('not empty', refused.text())
            shutil.rmtree(c.data(1))
            c.in_cluster = {1}
            c.servers[1] = c.server(1, '--restore', path).start()
            self.assertEqual(c.leader(), 1)
            self.assertNotEqual(c.status(1)['cluster'], told['cluster'])
            self.assertEqual(c.cli('kv', 'verify', stdin=pairs).returncode, 0)
            # An old member reaches the new cluster at a known address. It is refused, and reports
            # why.
            c.servers[3].start()
            c.wait('the old member knows',
                   lambda: 'belongs to cluster' in c.status(3).get('health', ''))
            c.add_voter(4)
            self.assertEqual(c.roles(), {1: 'voter', 4: 'voter'})
            c.must('status', '--converged', timeout_ms=60000)
            self.assertGreaterEqual(c.status(4)['first_index'], told['index'])

            # A backup from the first release that had backups.
            with open(SAMPLE, encoding='ascii') as f:
                data = bytes.fromhex(f.read())
            with open(path, 'wb') as f:
                f.write(data)
            c.server(5, '--restore', path).start().stop()
            c.in_cluster = {5}
            c.servers[5] = c.server(5, '--restore', path).start()
            c.leader()
            self.assertEqual(c.must('kv', 'get', 'kept').stdout, 'for ever\n')

    def test_one_writer_in_a_directory(self):
        """On NFS and SMB, another host sees only the lock on the file `lock`."""
        with support.Cluster(1) as cluster, tempfile.TemporaryDirectory() as archive:
            for path, who in ((archive, 'another process'),
                              (archive + '/lock', 'a process on another machine')):
                held = os.open(path, os.O_RDONLY | os.O_CREAT * (path != archive))
                fcntl.flock(held, fcntl.LOCK_EX)
                refused = cluster.cli('backup', '--follow', archive)
                os.close(held)
                self.assertEqual(refused.returncode, 1, refused.stderr)
                self.assertIn('is being written by ' + who, refused.stderr)

    def follow_past_damage(self, count, is_damaged, backups):
        """Corrupts an entry while the archiver is down. Returns its output, gaps and findings."""
        with members.Members(count) as c:
            c.found(tuple(range(1, count + 1)))
            archive = os.path.join(c.folder, 'archive')

            def has_log_behind_last_backup(index):
                c.must('kv', 'put', 'more', 'log')
                told = json.loads(verify(archive).stdout or 'null')
                return told and told['last_index'] > max(index, told['backups'][-1]['index'])

            def follow(backups):
                index = c.status(c.leader())['commit']
                process = subprocess.Popen(
                    [support.CLI, '-e', c.endpoints(), 'backup', '--follow', archive],
                    stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)
                self.addCleanup(process.kill)
                c.wait('the backups', lambda: len(glob.glob(archive + '/backup-*')) == backups)
                c.wait('the log', lambda: has_log_behind_last_backup(index))
                process.terminate()
                return process.communicate(timeout=30)[1]

            follow(1)
            # Without the restart, a member would keep the unarchived entries in memory.
            for server in c.servers.values():
                server.stop()
                server.start()
            c.must('kv', 'put', 'key', 'this value rots', timeout_ms=60000)
            # Write enough to evict the entry from the members' memory.
            c.must('kv', 'load', stdin=''.join(f'big-{i}\t{"x" * 1000000}\n' for i in range(8)))
            c.must('status', '--converged', timeout_ms=60000)
            for node in [n for n in c.servers if is_damaged(n == c.leader())]:
                for path in glob.glob(c.data(node) + '/log-*'):
                    at = pathlib.Path(path).read_bytes().find(b'this value rots')
                    if at >= 0:
                        support.flip_byte(path, at)
            said = follow(backups)
            found = sum(c.status(node)['scrub']['found'] for node in c.servers)
            return said, json.loads(verify(archive).stdout)['gaps'], found

    def test_a_corrupt_entry_is_archived_from_another_member(self):
        said, gaps, found = self.follow_past_damage(3, lambda leads: not leads, backups=1)
        self.assertEqual((said, gaps), ('', []))
        self.assertGreater(found, 0)

    def test_an_entry_that_no_member_gives_is_a_gap_with_its_reason(self):
        said, gaps, _ = self.follow_past_damage(1, lambda leads: True, backups=2)
        self.assertRegex(said, r'no member has the log after entry \d+, .*/log-\w+ at offset \d+')
        self.assertEqual(len(gaps), 1)

    def test_any_moment_can_be_restored(self):
        """The archiver and a member are killed. 64 MiB of log (kLogBytesMin) trigger a backup."""
        with members.Members(4) as c:
            c.found((1, 2, 3))
            c.leader()
            archive = os.path.join(c.folder, 'archive')
            out = open(os.path.join(c.folder, 'follow.log'), 'w+', encoding='utf-8')
            self.addCleanup(out.close)

            def follow():
                process = subprocess.Popen(
                    [support.CLI, '-e', c.endpoints(), 'backup', '--follow', archive,
                     '--keep', '1'], stdout=out, stderr=out)
                self.addCleanup(process.kill)
                return process

            def backups():
                names = os.listdir(archive) if os.path.isdir(archive) else []
                return [n for n in names if n.startswith('backup-')]

            def keep(value):
                """Writes the value, and returns a restore point at which it is the latest one."""
                c.must('kv', 'put', 'n', value)
                index = c.status(c.leader())['commit']
                c.wait('the archive has it',
                       lambda: json.loads(verify(archive).stdout)['last_index'] >= index)
                moment = datetime.datetime.now(datetime.timezone.utc)
                time.sleep(1)
                return moment.isoformat(timespec='milliseconds')

            archiver = follow()
            c.wait('the first backup', backups)
            moments = {value: keep(value) for value in ('1', '2')}
            archiver.kill()
            archiver.wait()
            c.must('kv', 'put', 'n', 'while nobody looked')
            archiver = follow()
            moments['3'] = keep('3')
            for node in (1, 2, 3):  # all at once
                c.servers[node].kill()
            for node in (1, 2, 3):
                c.servers[node].launch()
            killed = c.leader()
            c.servers[killed].kill()
            c.in_cluster.discard(killed)
            c.leader()
            moments['4'] = keep('4')
            self.assertIsNone(archiver.poll(), 'it goes on whatever becomes of the servers')
            pairs = ''.join(f'big-{i}\t{"x" * 1000000}\n' for i in range(70))
            c.must('kv', 'load', stdin=pairs, timeout_ms=60000)
            c.wait('the next backup', lambda: len(backups()) == 2, 60)
            archiver.terminate()
            self.assertEqual(archiver.wait(30), 0)
            told = json.loads(verify(archive).stdout)
            self.assertEqual(told['gaps'], [])
            for node in c.in_cluster:
                c.servers[node].kill()

            for value in ('2', '4'):
                shutil.rmtree(c.data(4), ignore_errors=True)
                c.in_cluster = {4}
                c.servers[4] = c.server(4, '--restore', archive,
                                        '--until', moments[value]).start()
                c.leader()
                self.assertEqual(c.must('kv', 'get', 'n').stdout, value + '\n')
                c.servers[4].stop()

            # An archive from the first release that had archives.
            shutil.rmtree(archive)
            os.mkdir(archive)
            with open(ARCHIVE, encoding='ascii') as f:
                for name, data in json.load(f).items():
                    with open(os.path.join(archive, name), 'wb') as out_file:
                        out_file.write(bytes.fromhex(data))
            shutil.rmtree(c.data(4))
            c.servers[4] = c.server(4, '--restore', archive).start()
            c.leader()
            self.assertEqual(c.must('kv', 'get', 'a').stdout, 'v5\n')


class LostDirectory(unittest.TestCase):
    """The node loses its data directory, and bootstraps an empty cluster."""

    def begin(self, same_id: bool) -> members.Members:
        c = self.c = self.enterContext(members.Members(1))
        listed = ('--cluster', f'1=tcp://{c.peer[1]}/tcp://{c.client[1]}') if same_id else ()
        c.servers[1] = c.server(1, *listed).start()
        c.in_cluster = {1}
        self.write(10)
        self.file = pathlib.Path(c.folder, 'nightly')
        return c

    def write(self, count: int) -> None:
        for i in range(count):
            self.c.must('kv', 'put', 'n', i)

    def lose(self) -> None:
        self.c.servers[1].kill()
        shutil.rmtree(self.c.data(1))
        self.c.servers[1].start()

    def overtake(self, old: dict) -> None:
        def is_ahead() -> bool:
            self.write(5)
            new = json.loads(self.c.must('-o', 'json', 'backup', f'{self.file}-probe').stdout)
            self.assertEqual(new['cluster'], old['cluster'])
            return all(new[key] >= old[key] for key in ('index', 'term', 'cluster_time_ns'))
        self.c.wait('the empty cluster to overtake', is_ahead)

    def back_up(self) -> bytes:
        self.assertEqual(self.c.must('backup', self.file).stderr, '')
        return self.file.read_bytes()

    def expect_kept(self, reason: str, *contents: bytes) -> None:
        self.assertRegex(self.c.must('backup', self.file).stderr,
                         f'{reason}.* kept as {re.escape(str(self.file))}.kept-{len(contents)}')
        self.back_up()  # the next night
        kept = sorted(self.file.parent.glob('nightly.*'))
        self.assertEqual(tuple(each.read_bytes() for each in kept), contents)

    def test_the_backup_of_another_cluster_is_kept(self) -> None:
        self.begin(same_id=False)
        first = self.back_up()
        self.lose()
        self.expect_kept('belongs to cluster', first)
        corrupt = self.back_up()[:-1]
        self.file.write_bytes(corrupt)
        self.expect_kept('cannot be verified', first, corrupt)

    def test_a_backup_is_kept_although_the_empty_cluster_has_its_id_and_is_ahead(self) -> None:
        self.begin(same_id=True)
        first = self.back_up()
        self.lose()
        self.overtake(json.loads(verify(self.file).stdout))
        self.expect_kept('current data directories', first)

    def test_a_backup_that_is_ahead_of_an_earlier_directory_is_kept(self) -> None:
        c = self.begin(same_id=True)
        c.servers[1].stop()
        earlier = shutil.copytree(c.data(1), os.path.join(c.folder, 'earlier'))
        c.servers[1].start()
        self.write(10)
        first = self.back_up()
        c.servers[1].stop()
        shutil.rmtree(c.data(1))
        os.rename(earlier, c.data(1))
        c.servers[1].start()
        self.expect_kept('is ahead', first)

    def test_the_empty_cluster_does_not_continue_an_archive(self) -> None:
        c = self.begin(same_id=True)
        command = [support.CLI, '-e', c.endpoints(), 'backup', '--follow', self.file]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL) as archiver:
            try:
                c.wait('the backup', lambda: list(self.file.glob('backup-*')))
            finally:
                archiver.terminate()
        before = verify(self.file).stdout
        self.lose()
        self.overtake(json.loads(verify(next(self.file.glob('backup-*'))).stdout))
        refused = subprocess.run(command, capture_output=True, text=True, timeout=30, check=False)
        self.assertEqual(refused.returncode, 1)
        self.assertIn('current data directories', refused.stderr)
        self.assertEqual(verify(self.file).stdout, before)


class InterruptedArchiver(unittest.TestCase):
    def begin(self, *nodes: int) -> members.Members:
        self.c = self.enterContext(members.Members(4, ['snapshot.trailing_entries=0']))
        self.c.found(nodes)
        self.c.must('kv', 'put', 'n', 'first')
        self.archive = os.path.join(self.c.folder, 'archive')
        self.follow()
        return self.c

    def backups(self) -> list[str]:
        return sorted(glob.glob(self.archive + '/backup-*'))

    def follow(self, backups: int = 1) -> None:
        """Runs the archiver until it has that many backups and a write after them."""
        c = self.c
        with subprocess.Popen([support.CLI, '-e', c.endpoints(), 'backup', '--follow',
                               self.archive], stdout=subprocess.DEVNULL) as process:
            try:
                c.wait('the backup', lambda: len(self.backups()) == backups)
                index = json.loads(c.must('-o', 'json', 'kv', 'put', 'n', 'last').stdout)['index']
                c.wait('the log', lambda: json.loads(
                    verify(self.archive).stdout or '{}').get('last_index', 0) >= index)
            finally:
                process.terminate()

    def restart(self) -> None:
        for server in self.c.servers.values():
            server.kill()
        for server in self.c.servers.values():
            server.start()

    def write(self, value: str) -> tuple[str, str]:
        """Returns the value and a time at which it was current."""
        self.c.must('kv', 'put', 'n', value)
        time.sleep(0.15)  # timestamps are accurate to 0.1 s
        moment = datetime.datetime.now(datetime.timezone.utc)
        time.sleep(0.15)
        return value, moment.isoformat(timespec='milliseconds')

    def restored(self, *arguments: str) -> str:
        shutil.rmtree(self.c.data(4), ignore_errors=True)
        server = self.c.server(4, '--restore', self.archive, *arguments).start()
        try:
            return support.cli('-e', self.c.client[4], 'kv', 'get', 'n').stdout.strip()
        finally:
            server.stop()

    def check_moments(self, moments: list[tuple[str, str]]) -> None:
        self.follow()
        self.assertEqual([(self.restored('--until', at), at) for _, at in moments], moments)

    def test_until_across_leader_changes_and_restarts(self) -> None:
        c = self.begin(1, 2, 3)
        moments = [self.write('same term'), self.write('end of the term')]
        c.servers[c.leader()].stop()
        moments.append(self.write('next leader'))
        self.restart()
        moments += [self.write('restarted'), self.write('before another restart')]
        self.restart()
        self.check_moments(moments)

    def test_until_takes_the_times_that_verify_prints(self) -> None:
        self.begin(1)
        times = re.findall(r'\d{4}-\d\d-\d\d .*? UTC',
                           support.cli('backup', 'verify', self.archive).stdout)
        self.assertEqual(len(times), 2)
        self.assertIn(self.restored('--until', times[0]), ('first', 'last'))
        self.assertEqual(self.restored('--until', times[1]), 'last')

    def test_the_archive_outlasts_the_replacement_of_all_members(self) -> None:
        c = self.begin(1)
        c.add_voter(2)
        self.follow()
        c.must('leader', 'transfer', 2)
        c.must('member', 'remove', 1)
        c.in_cluster = {2}
        self.follow()

    def test_until_after_log_time_stood_still(self) -> None:
        c = self.begin(1)
        c.servers[1].pause()
        time.sleep(3)  # longer than an election timeout
        c.servers[1].go_on()
        self.check_moments([self.write('resumed'), self.write('later')])

    def test_the_backup_after_a_gap_is_taken_by_the_next_run(self) -> None:
        c = self.begin(1)
        self.restart()  # the server forgets its reader
        c.must('kv', 'put', 'n', 'in the gap')
        c.must('snapshot')
        self.follow(backups=2)
        os.remove(self.backups()[-1])  # as if the archiver had stopped before it was complete
        refused = verify(self.archive)
        self.assertEqual(refused.returncode, 1, refused.stdout)
        self.assertIn('cannot be restored', refused.stderr)
        self.follow(backups=2)
        self.assertEqual(self.restored(), 'last')


if __name__ == '__main__':
    unittest.main(verbosity=2)
