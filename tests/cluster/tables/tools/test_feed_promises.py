"""The promises of docs/operate/change-feed.md that other tests do not cover."""
import json
import os
import shutil
import signal
import subprocess
import sys
import tarfile
import tempfile
import unittest
from pathlib import Path
from unittest import mock

from rig.table_cluster import BUILD, ROOT, program, raftcs, support
from test_tool_feed import Case, Running, deploy

from raftcs.msgpack import pack, unpack

NOBODY = 65534
HOOK = '''
            def on_session_end(self, ctx: raftcs.Context) -> None:
                if self.notes.get('session') == str(ctx.session):
                    del self.notes['session']
'''


def store(fields='owner: str', table='accounts = raftcs.Table(int, Account)', more=''):
    name = table.split()[0]
    return program(f'''
        from datetime import timedelta

        @dataclass
        class Account:
            {fields}

        @raftcs.service('org.test.bank')
        class Service:
            {table}
            notes = raftcs.Table(str, str)
            {more}

            @raftcs.command
            def put(self, ctx: raftcs.Context, key: int, text: str) -> int:
                self.{name}[key] = Account(text)
                if text == 'fail':
                    raise ValueError(text)
                return ctx.index

            @raftcs.command
            def fill(self, ctx: raftcs.Context, rows: int, size: int) -> int:
                for n in range(rows):
                    self.notes[f'{{n:04}}'] = 'x' * size
                return ctx.index

            @raftcs.command
            def plan(self, ctx: raftcs.Context) -> int:
                ctx.schedule(timedelta(0), self.planned)
                self.notes['session'] = str(ctx.session)
                return ctx.index

            @raftcs.task
            def planned(self, ctx: raftcs.Context) -> None:
                self.notes['task'] = 'ran'
        ''')


def number_of(position):
    return int(position.split(':')[1])


def summary(lines):
    return [(each['change'], each['table'], each['key'], each['row']) for each in lines]


class Store(Case):
    def setUp(self):
        super().setUp()
        self.code = store()
        nodes = range(1, self.nodes + 1)
        for node in nodes:
            self.cluster.install(node, 'bank.run', self.code)
        self.cluster.found(nodes)
        self.cluster.wait('the service', lambda: self.cluster.cli(
            'invoke', 'bank', 'fill', 0, 0).returncode == 0)
        self.cluster.wait('the level', lambda: self.cluster.cli(
            'level', 'raise', '--yes').returncode == 0)
        self.client = self.cluster.connect()
        self.service = self.client.service('bank')

    def changes(self, position, part=0, table=None):
        call = b'\xc1raftcs.tables/1' + pack(['changes', position, part, table])
        reply = self.client.query('bank', call)
        return reply.app_code, unpack(reply.data), len(reply.data)

    def expect_gone(self, follower, why):
        follower.says(why)
        self.assertEqual(follower.process.wait(), 5)


class OneNode(Store):
    def test_the_size_can_change_and_the_description_is_exact(self):
        self.assertEqual(self.table('feed').stdout, 'feed: off\n')
        for size in 4095, '65GiB':
            self.refused(2, '4 KiB to 64 GiB', 'table', 'feed', 'bank', '--keep', size)
        self.cluster.must('table', 'quota', '128GiB')
        empty = self.feed('--keep', '64GiB')
        start, used = empty['position'], self.feed()['used_bytes']
        self.service.fill(100, 100)
        # Each change has a key of 4 bytes and a row of 100.
        documented = 100 * (4 + 100 + 10) + 24 * 12
        self.assertAlmostEqual(self.feed()['used_bytes'] - used, documented, delta=documented / 20)
        feed = self.feed('--keep', '1MiB')
        self.assertEqual(feed['oldest'], start)
        self.assertRegex(self.table('feed').stdout, (
            r'^feed: on\nkeep: 1(\.0)? MiB\nused: 1\d(\.\d)? KiB\n'
            f'oldest position: {start}\nnewest position: {feed["position"]}\n$'))
        self.assertEqual(len(self.start('follow', '--from', start).changes(100)), 100)
        self.feed('--keep', '4KiB')
        self.cluster.wait('the smaller feed', lambda: self.feed()['used_bytes'] <= 4096)
        self.refused(5, 'dropped the changes', 'table', 'follow', 'bank', '--from', start)

    def test_which_calls_make_changes_and_under_which_numbers(self):
        deploy(self.cluster, 'bank', 'bank.run', store(more=HOOK))
        self.client = self.cluster.connect()
        self.service = self.client.service('bank')
        follower = self.start('follow', '--from', self.feed('--keep', '1MiB')['position'])
        numbers = [self.service.put(1, 'ann')]
        self.service.fill(0, 0)
        self.assertRaises(raftcs.errors.PluginFailed, self.service.put, 2, 'fail')
        numbers += [self.service.put(1, 'ann'), self.service.plan()]
        follower.changes(4)
        self.client.close()
        lines = follower.changes(5)
        self.assertEqual([each[:3] for each in summary(lines)], [
            ('insert', 'accounts', 1), ('update', 'accounts', 1), ('insert', 'notes', 'session'),
            ('insert', 'notes', 'task'), ('delete', 'notes', 'session')])
        self.assertEqual([number_of(each['last']) for each in lines[:3]], numbers)
        self.assertGreater(numbers[1], numbers[0] + 1)

    def test_a_full_feed_waits_for_no_reader_and_follow_skips_nothing(self):
        start = self.feed('--keep', '4KiB')['position']
        follower = self.start('follow', '--from', start)
        self.service.put(0, 'read')
        follower.changes(1)
        support.hold(follower.process)
        numbers = [self.service.put(n, 'x' * 500) for n in range(1, 21)]
        oldest = self.feed()['oldest']
        follower.process.send_signal(signal.SIGCONT)
        self.expect_gone(follower, 'dropped the changes')
        keys = [each['key'] for each in follower.changes(1)]
        self.assertEqual(keys, list(range(len(keys))))
        kept = [n for n in numbers if n > number_of(oldest)]
        self.assertIn(len(kept), range(4, 8))
        self.assertEqual([number_of(each['last']) for each in
                          self.start('follow', '--from', oldest).changes(len(kept))], kept)

    def test_lines_have_the_newest_names_even_after_a_rollback(self):
        start = self.feed('--keep', '1MiB')['position']
        self.service.put(1, 'ann')
        running = self.start('follow', 'accounts', '--from', start)
        running.changes(1)
        schema = self.changes(start)[1]['schema']
        self.service.fill(1, 1)
        self.assertEqual(self.changes(start)[1]['schema'], schema)
        deploy(self.cluster, 'bank', 'bank.run', store(
            'holder: str = raftcs.renamed("owner"); age: int = 7',
            'people = raftcs.Table(int, Account, was="accounts")'))
        self.service.put(2, 'bob')
        self.assertNotEqual(self.changes(start)[1]['schema'], schema)
        running.says('a deployment has changed the tables')
        deploy(self.cluster, 'bank', 'bank.run', self.code)
        self.service.put(3, 'cy')
        expected = [('insert', 'people', key, {'holder': name, 'age': 7})
                    for key, name in enumerate(('ann', 'bob', 'cy'), 1)]
        self.assertEqual(summary(running.changes(3)),
                         [('insert', 'accounts', 1, {'owner': 'ann'}), *expected[1:]])
        for name in 'accounts', 'people':
            later = self.start('follow', name, '--from', start)
            self.assertEqual(summary(later.changes(3)), expected)
            self.assertEqual(later.err.read_text(), '')
        self.refused(2, 'no table', 'table', 'follow', 'bank', 'nobody', '--from', start)

    def test_a_running_follow_exits_with_5_when_its_position_is_gone(self):
        deploy(self.cluster, 'bank', 'bank.run', store(more='old = raftcs.Table(int, int)'))
        deploy(self.cluster, 'bank', 'bank.run', self.code)
        backup = Path(self.cluster.folder, 'backup')

        def restore():
            self.cluster.must('backup', backup)
            self.cluster.servers[1].kill()
            shutil.rmtree(self.cluster.data(1))
            self.cluster.servers[1] = self.cluster.server(1, '--restore', backup).start()
        for end, why in ((lambda: self.table('drop', 'old', '--yes'), 'another change feed'),
                         (restore, 'another change feed'),
                         (lambda: self.feed('--off'), 'is off'),
                         (lambda: self.cluster.must('service', 'drop', 'bank', '--yes'), 'gone')):
            self.feed('--keep', '1MiB')
            follower = self.start('follow')
            follower.says('following from')
            end()
            self.expect_gone(follower, why)

    def test_a_program_gets_bounded_pages_and_codes(self):
        code, (zero, text), _ = self.changes(None)
        self.assertEqual((code, zero, 'no change feed' in text), (4, 0, True))
        start = self.feed('--keep', '4MiB')['position']
        self.service.put(1, 'ann')
        for rows, size in (2500, 1), (40, 20_000):
            before = self.changes(None)[1]
            self.assertEqual((before['changes'], before['position'], before['more']),
                             ([], self.feed()['position'], False))
            number = self.service.fill(rows, size)
            page, keys, pages = before, [], 0
            while pages == 0 or page['part'] != 0:
                self.assertLess(number_of(page['position']), number)
                _, page, reply_bytes = self.changes(page['position'], page['part'])
                self.assertLessEqual(len(page['changes']), 2000)
                self.assertLess(reply_bytes, (256 << 10) + size + 1000)
                self.assertTrue(page['more'] or page['part'] == 0)
                keys += [(each[0], each[3]) for each in page['changes']]
                pages += 1
            self.assertGreater(pages, 1)
            self.assertEqual(keys, [(number, f'{n:04}') for n in range(rows)])
        self.assertEqual([each[1:] for each in self.changes(start, 0, 'accounts')[1]['changes']],
                         [['insert', 'accounts', 1, {'owner': 'ann'}]])
        self.feed('--off')
        code, (zero, text), _ = self.changes(start)
        self.assertEqual((code, zero, 'is gone' in text), (307, 0, True))


class Level(Case):
    def test_data_from_below_level_10_can_get_a_feed(self):
        with tarfile.open(ROOT / 'tests/interface/released/tables/level-9.tar.xz') as tar:
            tar.extractall(self.cluster.folder)
        self.cluster.found()
        enable = ('table', 'feed', 'stock', '--keep', '4KiB')
        self.assertIn('feed: on', self.cluster.must(*enable).stdout)


class Failover(Store):
    nodes = 3

    def test_follow_continues_through_a_failover_and_an_outage(self):
        follower = self.start('follow', '--timeout', 1000,
                              '--from', self.feed('--keep', '1MiB')['position'])
        numbers = [self.service.put(0, 'first')]
        follower.changes(1)
        self.cluster.servers[self.cluster.leader()].kill()
        numbers.append(self.service.put(1, 'after the failover'))
        follower.changes(2)
        for server in self.cluster.servers.values():
            server.kill()
        follower.says('Trying again')
        for server in self.cluster.servers.values():
            server.start()
        numbers.append(self.cluster.connect().service('bank').put(2, 'after the outage'))
        self.assertEqual(
            [(each['key'], number_of(each['last'])) for each in follower.changes(3)],
            list(enumerate(numbers)))
        self.assertEqual(len({each['last'].split(':')[0] for each in follower.changes(3)}), 3)


class OtherUser(Case):
    """A user without access to the node's files reads a secured cluster."""

    def setUp(self):
        super().setUp()
        self.home = Path(self.enterContext(tempfile.TemporaryDirectory()))
        roles = {'node': 'peer', 'user': 'read,write', 'admin': 'admin'}
        for name in roles:
            support.cli('keygen', self.home / name)
        folder = Path(self.cluster.folder)
        shutil.move(self.home / 'node.key', folder)
        (folder / 'allow').write_text(''.join(
            f'{(self.home / f"{name}.pub").read_text().strip()} {name} {roles[name]}\n'
            for name in roles))
        self.cluster.settings += [f'security.key={folder}/node.key',
                                  f'security.allow={folder}/allow']
        # The build directory may be closed to that user.
        (self.home / 'bin').mkdir()
        shutil.copy(support.CLI, self.home / 'bin')
        shutil.copy(BUILD / 'libraftcs.so.0', self.home)
        launcher = self.home / 'as-nobody'
        launcher.write_text(
            f'#!/bin/sh\ncd {self.home} && HOME={self.home} LD_LIBRARY_PATH={self.home} exec '
            f'setpriv --reuid {NOBODY} --regid {NOBODY} --clear-groups bin/raftcs "$@"\n')
        launcher.chmod(0o755)
        for path in self.home, *self.home.rglob('*'):
            os.chown(path, NOBODY, NOBODY)
        self.enterContext(mock.patch.object(support, 'CLI', str(launcher)))
        self.cluster.install(1, 'bank.run', store())
        self.cluster.found()

    def key(self, name):
        return '--key', f'{name}.key', '--server-key', 'node.pub'

    def put(self, key):
        return self.cluster.cli(*self.key('user'), 'invoke', 'bank', 'put', key, 'text')

    def test_only_an_admin_exports_and_follows_and_the_audit_log_names_the_key(self):
        self.cluster.wait('the service', lambda: self.put(1).returncode == 0)
        admin = self.key('admin')
        self.cluster.wait('the level', lambda: self.cluster.cli(
            *admin, 'level', 'raise', '--yes').returncode == 0)
        self.feed(*admin, '--keep', '1MiB')
        start = json.loads(self.table('export', 'rows.jsonl', '-o', 'json', *admin).stdout)
        self.assertEqual((self.home / 'rows.jsonl').stat().st_uid, NOBODY)
        read = b'\xc1raftcs.tables/1' + pack(['changes', start['position'], 0, None])
        for words in ('table feed bank', 'table feed bank --off', 'table export bank',
                      'table follow bank', f'table follow bank --from {start["position"]}',
                      f'call bank --query --hex {read.hex()}'):
            self.refused(1, 'PERMISSION_DENIED', *self.key('user'), *words.split())
        self.assertEqual(self.put(2).returncode, 0)
        follow = ('table', 'follow', 'bank', '--positions', '--from', start['position'], *admin)
        follower = Running(self, self.cluster, *follow)
        self.assertEqual(summary(follower.changes(1))[0],
                         ('insert', 'accounts', 2, {'owner': 'text'}))
        self.assertEqual(Path(f'/proc/{follower.process.pid}').stat().st_uid, NOBODY)
        follower.process.terminate()
        self.assertEqual(follower.process.wait(), 0)

        # The command ends with the reader of its pipe.
        with subprocess.Popen([support.CLI, '-e', self.cluster.endpoints(), *follow],
                              stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as piped:
            self.addCleanup(piped.kill)
            self.assertEqual(json.loads(piped.stdout.readline())['key'], 2)
            piped.stdout.close()
            self.put(3)
            self.assertNotEqual(piped.wait(60), 0)
        audit = [line for line in self.cluster.servers[1].text().splitlines()
                 if 'table_follow' in line and 'done' in line]
        self.assertEqual(len(audit), 1, audit)
        self.assertIn('admin', audit[0])


if __name__ == '__main__':
    if sys.argv[1:] == ['OtherUser'] and (os.geteuid() != 0 or not shutil.which('setpriv')):
        print('skipped: only root can run a reader as another user, with setpriv')
        sys.exit(77)
    unittest.main(defaultTest=['OneNode', 'Level', 'Failover'])
