"""`raftcs table feed`, `follow`, `copy`, `set` and `delete` on real nodes.

With --make FILE it writes a sample: a node with changes of a feed in a snapshot and in the log, and
an export and an SQLite copy that lack the last change.
"""
import contextlib
import json
import random
import signal
import sqlite3
import subprocess
import sys
import tarfile
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from rig.table_cluster import ROOT, TableCluster, program
from tools_support import SAMPLE, shop, start_shop

import raftcs
from rig import support
from raftcs.msgpack import pack, unpack

TOTAL = 1000 * 10


def bank(more=''):
    return program(f'''
        @dataclass
        class Account:
            owner: str
            cents: int
            {more}

        @raftcs.service('org.test.bank')
        class Service:
            accounts = raftcs.Table(int, Account)
            by_owner = raftcs.Index(accounts, 'owner', unique=True)
            notes = raftcs.Table(str, str)

            @raftcs.command
            def begin(self, ctx: raftcs.Context) -> None:
                for n in range(10):
                    self.accounts[n] = Account(f'owner {{n}}', 1000)

            @raftcs.command
            def transfer(self, ctx: raftcs.Context, source: int, target: int, cents: int) -> None:
                self.accounts[source].cents -= cents
                self.accounts[target].cents += cents
                if self.accounts[source].cents < 0:
                    raise raftcs.Refused(1, 'no funds')

            @raftcs.command
            def note(self, ctx: raftcs.Context, size: int) -> None:
                self.notes['long'] = 'x' * size

            @raftcs.command
            def later(self, ctx: raftcs.Context) -> None:
                ctx.after(1, 'rang')

            def on_timer(self, ctx: raftcs.Context, name: str) -> None:
                self.notes['timer'] = name

            @raftcs.query
            def owner(self, number: int) -> str:
                return self.accounts[number].owner
        ''')


class Running:
    """A command that runs until it is ended."""

    def __init__(self, test, cluster, *words):
        name = Path(cluster.folder, f'command-{random.getrandbits(64)}')
        self.out, self.err = name.with_suffix('.out'), name.with_suffix('.err')
        with self.out.open('w') as out, self.err.open('w') as err:
            self.process = subprocess.Popen(
                [support.CLI, '-e', cluster.endpoints(), *map(str, words)], stdout=out, stderr=err)
        test.addCleanup(self.kill)

    def kill(self):
        self.process.kill()
        self.process.wait()

    def says(self, text, times=1):
        def has_said():
            has_ended = self.process.poll() is not None
            said = self.err.read_text()
            assert said.count(text) >= times or not has_ended, said
            return said.count(text) >= times
        support.wait_until(has_said, text)

    def lines(self, count):
        support.wait_until(lambda: self.out.read_text().count('\n') >= count, f'{count} lines')
        return [json.loads(line) for line in self.out.read_text().splitlines()]

    def changes(self, count):
        """The lines of `table follow`, without the positions."""
        def printed():
            lines = map(json.loads, self.out.read_text().split('\n')[:-1])
            return [each for each in lines if each['change'] != 'position']
        support.wait_until(lambda: len(printed()) >= count, f'{count} changes')
        return printed()


def select(file, query):
    with contextlib.closing(sqlite3.connect(f'file:{file}?mode=rw', uri=True, timeout=60)) as db:
        return db.execute(query).fetchall()


def start_bank(cluster, nodes=(1,)):
    for node in nodes:
        cluster.install(node, 'bank.run', bank())
    cluster.found(nodes)
    cluster.wait('the bank', lambda: cluster.cli('invoke', 'bank', 'begin').returncode == 0)
    cluster.wait('the level', lambda: cluster.cli('level', 'raise', '--yes').returncode == 0)


def deploy(cluster, service, file, code):
    for node in cluster.in_cluster:
        cluster.install(node, file, code)
    cluster.must('deployment', 'wait', service, cluster.folder_of(1) / file)


def make(path):
    with TableCluster(1, ['log.segment_bytes=65536']) as cluster:
        start_bank(cluster)
        cluster.must('table', 'feed', 'bank', '--keep', '64KiB')
        cluster.must('invoke', 'bank', 'transfer', 1, 2, 30)
        cluster.must('snapshot')
        export, copy = Path(cluster.folder, 'bank.export'), Path(cluster.folder, 'copy.db')
        cluster.must('service', 'export', 'bank', export)
        cluster.must('table', 'copy', 'bank', copy)
        cluster.must('table', 'delete', 'bank', 'accounts', 3)
        cluster.servers[1].kill()
        with tarfile.open(path, 'w:xz') as tar:
            tar.add(cluster.data(1), 'node-1')
            for file in export, copy:
                tar.add(file, file.name)


class Case(unittest.TestCase):
    nodes = 1

    def setUp(self):
        self.cluster = self.enterContext(TableCluster(self.nodes))
        self.file = Path(self.cluster.folder, 'copy.db')

    def table(self, verb, *words, **more):
        return self.cluster.must('table', verb, 'bank', *words, **more)

    def feed(self, *words):
        return json.loads(self.table('feed', *words, '-o', 'json').stdout)

    def refused(self, code, text, *words):
        done = self.cluster.cli(*words)
        self.assertEqual(done.returncode, code, done.stderr)
        self.assertIn(text, done.stderr)

    def start(self, verb, *words):
        return Running(self, self.cluster, 'table', verb, 'bank', *words)

    def await_equal_copy(self):
        def is_equal():
            lines = self.table('export', 'accounts').stdout.splitlines()
            rows = [(each['key'], *each['row'].values()) for each in map(json.loads, lines)]
            return select(self.file, 'select * from accounts order by key') == rows
        self.cluster.wait('a copy that equals an export', is_equal)


class Feed(Case):
    def test_every_source_of_changes_arrives_once(self):
        start_bank(self.cluster)
        self.assertEqual(self.feed(), {'enabled': False})
        self.refused(1, 'raftcs table feed bank --keep', 'table', 'follow', 'bank')
        self.feed('--keep', '1MiB')
        exported = self.table('export', self.file, '-o', 'json')
        start = json.loads(exported.stdout)['position']
        self.assertIn(f'raftcs table follow bank --from {start}\n', exported.stderr)
        from_now = self.start('follow', 'notes')
        from_now.says('following from')
        self.cluster.must('invoke', 'bank', 'transfer', 1, 2, 30)
        self.refused(1, 'no funds', 'invoke', 'bank', 'transfer', 1, 2, 5000)
        self.table('import', 'notes', stdin='{"key":"a","row":"b"}')
        self.table('set', 'accounts', 2, '{"owner":"ann"}')
        self.table('delete', 'notes', 'a')
        self.cluster.must('invoke', 'bank', 'later')
        self.assertEqual([each['change'] for each in from_now.changes(3)],
                         ['insert', 'delete', 'insert'])
        self.cluster.must('snapshot')
        self.cluster.servers[1].kill()
        self.cluster.servers[1].start()
        follower = self.start('follow', '--from', start)
        lines = follower.changes(6)
        self.assertEqual(
            [(each['change'], each['table'], each['key'], each['row']) for each in lines],
            [('update', 'accounts', 1, {'owner': 'owner 1', 'cents': 970}),
             ('update', 'accounts', 2, {'owner': 'owner 2', 'cents': 1030}),
             ('insert', 'notes', 'a', 'b'),
             ('update', 'accounts', 2, {'owner': 'ann', 'cents': 1030}),
             ('delete', 'notes', 'a', None), ('insert', 'notes', 'timer', 'rang')])
        self.assertEqual([each['version'] == each['last'] for each in lines], [False] + [True] * 5)
        self.assertEqual(self.start('follow', '--from', lines[0]['version']).changes(6), lines)
        self.assertEqual(self.start('follow', '--from', lines[1]['version']).changes(4), lines[2:])
        self.cluster.servers[1].says('asked for table_follow')
        call = b'\xc1raftcs.tables/1' + pack(['changes', lines[4]['last'], 0, None])
        page = unpack(self.cluster.connect().query('bank', call).data)
        self.assertEqual([each[1:] for each in page['changes']],
                         [['insert', 'notes', 'timer', 'rang']])
        follower.process.send_signal(signal.SIGINT)
        self.assertEqual(follower.process.wait(), 0)

    def test_readers_wait_for_a_cluster_that_is_down(self):
        start_bank(self.cluster)
        start = self.feed('--keep', '1MiB')['position']
        self.cluster.servers[1].kill()
        brief = '--timeout', 500
        copy = self.start('copy', self.file, '--follow', *brief)
        follower = self.start('follow', '--from', start, *brief)
        watch = 'invoke', 'bank', 'owner', 2, '--watch', *brief
        watches = [Running(self, self.cluster, *watch, *more) for more in ((), ('--stale',))]
        for each in copy, follower, *watches:
            each.says('waiting for the cluster')
        self.refused(4, 'no session', 'table', 'copy', 'bank', self.file, *brief)
        self.cluster.servers[1].start()
        self.cluster.connect().service('bank').transfer(1, 2, 30)
        self.assertEqual([each['key'] for each in follower.changes(2)], [1, 2])
        self.assertEqual([each.lines(1) for each in watches], [['owner 2']] * 2)
        copy.says('following from')
        self.await_equal_copy()

    def test_a_position_that_is_gone_has_its_own_exit_code(self):
        start_bank(self.cluster)
        first = self.feed('--keep', '8KiB')['position']
        self.cluster.must('invoke', 'bank', 'note', 100_000)
        self.refused(5, 'dropped the changes', 'table', 'follow', 'bank', '--from', first)
        self.refused(2, 'not a position', 'table', 'follow', 'bank', '--from', '31')
        positions = [self.feed()['position']]

        def expect_new_feed():
            self.refused(5, 'another change feed',
                         'table', 'follow', 'bank', '--from', positions[-1])
            feed = self.feed()
            self.assertNotIn(feed['position'][:16], [each[:16] for each in positions])
            self.assertEqual(feed['keep_bytes'], 8192)
            positions.append(feed['position'])
        self.feed('--off')
        self.refused(5, 'is off', 'table', 'follow', 'bank', '--from', positions[0])
        self.feed('--keep', '8KiB')
        expect_new_feed()

        deploy(self.cluster, 'bank', 'bank.run', bank('age: int = 1'))
        deploy(self.cluster, 'bank', 'bank.run', bank('# without the age'))
        self.table('drop', 'accounts', '--field', 'age', '--dry-run')
        self.assertEqual(self.feed()['position'][:16], positions[-1][:16])
        self.table('drop', 'accounts', '--field', 'age', '--yes')
        expect_new_feed()

        deploy(self.cluster, 'bank', 'bank.run', bank('first: int = 1'))
        deploy(self.cluster, 'bank', 'bank.run', bank('# without the first'))
        deploy(self.cluster, 'bank', 'bank.run', bank('second: int = 1'))
        self.assertEqual(self.feed()['position'][:16], positions[-1][:16])
        deploy(self.cluster, 'bank', 'bank.run', bank(
            'second: int = raftcs.renamed("first", default=1); second_displaced: int = 1'))
        expect_new_feed()

        self.assertIn('--from', self.cluster.must('service', 'export', 'bank', self.file).stderr)
        self.cluster.must('service', 'drop', 'bank', '--yes')
        self.refused(5, 'is gone', 'table', 'follow', 'bank', '--from', positions[-1])
        self.cluster.must('service', 'import', 'bank', self.file)
        expect_new_feed()
        self.assertLess(self.feed()['used_bytes'], 100)

    def test_its_size_is_reserved_from_the_quota(self):
        start_bank(self.cluster)

        def used():
            quota = self.cluster.must('table', 'quota', '-o', 'json')
            return json.loads(quota.stdout)['used_bytes']
        self.cluster.must('table', 'quota', '2MiB')
        before = used()
        self.refused(1, 'no room', 'table', 'feed', 'bank', '--keep', '3MiB')
        self.refused(2, '4 KiB', 'table', 'feed', 'bank', '--keep', '64')
        self.feed('--keep', '1MiB')
        self.assertEqual(used(), before + 2**20)
        self.refused(1, 'quota', 'invoke', 'bank', 'note', 1_100_000)
        for _ in range(4):
            self.cluster.must('invoke', 'bank', 'note', 900_000)
        self.feed('--off')
        self.cluster.wait('the freed feed', lambda: used() < before + 901_000)

    def test_an_imported_feed_leaves_room_for_the_indexes(self):
        start_bank(self.cluster)
        self.table('import', 'accounts', stdin=''.join(
            json.dumps({'key': n, 'row': {'owner': f'{n:0500}', 'cents': 0}}) + '\n'
            for n in range(1000)))
        self.feed('--keep', '1MiB')
        self.cluster.must('service', 'export', 'bank', self.file)
        self.cluster.must('service', 'drop', 'bank', '--yes')
        self.cluster.must('table', 'quota', '1800KiB')
        self.assertIn('gets none', self.cluster.must('service', 'import', 'bank', self.file).stderr)
        self.assertEqual(self.feed(), {'enabled': False})
        self.assertRegex(self.table('list').stdout, 'by_owner .* ready')

    def test_an_imported_feed_leaves_room_for_the_idempotency_keys(self):
        start_bank(self.cluster)
        self.feed('--keep', '1MiB')
        client, call = self.cluster.connect(), pack(['transfer', 1, 2, 0])
        with ThreadPoolExecutor(16) as pool:
            list(pool.map(lambda n: client.submit('bank', call, name=f'key {n}'), range(4000)))
        self.cluster.must('service', 'export', 'bank', self.file)
        self.cluster.must('service', 'drop', 'bank', '--yes')
        self.cluster.must('table', 'quota', '1152KiB')  # the keys have half of that in addition
        self.cluster.must('service', 'import', 'bank', self.file)
        self.assertTrue(self.feed()['enabled'])
        other = pack(['transfer', 1, 2, 1])
        for key in 'key 0', 'key 3999':
            self.assertRaises(raftcs.errors.Misuse, client.submit, 'bank', other, name=key)

    def test_the_example_of_the_manual_yields_whole_transactions(self):
        start_bank(self.cluster)
        start = self.feed('--keep', '1MiB')['position']
        self.table('import', 'notes', stdin=''.join(
            json.dumps({'key': str(n), 'row': 'x' * 100}) + '\n' for n in range(3500)))
        page, names = (ROOT / 'docs/operate/change-feed.md').read_text(), {}
        exec(page.split('```python')[1].split('```')[0], names)
        lines = self.start('follow', '--from', start).changes(3500)
        transactions = names['follow'](self.cluster.connect(), 'bank', start)
        while lines:
            position, changes = next(transactions)
            self.assertEqual([each[3] for each in changes],
                             [each['key'] for each in lines if each['last'] == position])
            del lines[:len(changes)]

    def extract_sample(self):
        with tarfile.open(ROOT / 'tests/interface/released/tables/feed/level-10.tar.xz') as tar:
            tar.extractall(self.cluster.folder)

    def test_the_first_format_is_read(self):
        self.extract_sample()
        self.cluster.found((1,))
        lines = self.start('follow', '--from', self.feed()['oldest']).changes(3)
        self.assertEqual([(each['change'], each['key']) for each in lines],
                         [('update', 1), ('update', 2), ('delete', 3)])

    def test_a_copy_of_the_first_format_continues(self):
        self.extract_sample()
        self.cluster.found((1,))
        numbers = 'select key from accounts order by key'
        self.assertEqual(select(self.file, numbers), [(n,) for n in range(10)])
        (position,), = select(self.file, 'select position from raftcs_copy')
        copy = self.start('copy', self.file, '--follow')
        self.cluster.wait('the deletion', lambda: select(self.file, numbers) == [
            (n,) for n in range(10) if n != 3])
        self.assertIn(f'following from {position}\n', copy.err.read_text())
        self.assertNotIn('copied', copy.err.read_text())

    def test_an_export_of_the_first_format_brings_its_feed(self):
        self.extract_sample()
        self.cluster.install(1, 'bank.run', bank())
        self.cluster.found((1,))
        self.cluster.wait('the bank', lambda: self.cluster.cli(
            'invoke', 'bank', 'owner', 1).returncode == 0)
        self.cluster.must('service', 'drop', 'bank', '--yes')
        self.cluster.must('service', 'import', 'bank', Path(self.cluster.folder, 'bank.export'))
        self.assertEqual(self.feed()['keep_bytes'], 65536)
        cents = {1: 970, 2: 1030}
        self.assertEqual(self.table('scan', 'accounts').stdout.splitlines(), [
            f'{n}\t{{"owner":"owner {n}","cents":{cents.get(n, 1000)}}}' for n in range(10)])


class Repairs(Case):
    def test_a_repair_keeps_other_fields_and_indexes_and_wakes_watchers(self):
        start_bank(self.cluster)
        watch = Running(self, self.cluster, 'invoke', 'bank', 'owner', 2, '--watch')
        watch.lines(1)
        self.cluster.must('invoke', 'bank', 'transfer', 1, 2, 30)
        before = '{"owner":"owner 2","cents":1030}\n'
        for more in ('--dry-run',), ():
            self.assertEqual(self.table('set', 'accounts', 2, '{"owner":"ann"}', *more).stdout,
                             before)
        self.assertEqual(watch.lines(2), ['owner 2', 'ann'])
        self.assertEqual(self.table('scan', 'by_owner', '--prefix', 'ann').stdout,
                         '2\t{"owner":"ann","cents":1030}\n')
        for code, text, key, fields in ((2, "no field 'cent'", 2, '{"cent":1}'),
                                        (2, 'cents', 2, '{"cents":1.5}'),
                                        (2, 'JSON object', 2, '["x",1]'),
                                        (1, 'by_owner', 3, '{"owner":"ann"}'),
                                        (1, 'no row', 77, '{"cents":1}')):
            for more in ('--dry-run',), ():
                self.refused(code, text, 'table', 'set', 'bank', 'accounts', key, fields, *more)
        for more in ('--dry-run',), ():
            self.assertIn('"ann"', self.table('delete', 'accounts', 2, *more).stdout)
        self.refused(1, 'no row', 'table', 'delete', 'bank', 'accounts', 2)
        self.table('set', 'accounts', 3, '{"owner":"ann"}')
        self.assertRegex(self.table('list').stdout, r'accounts +9 ')
        log = self.cluster.servers[1].text()
        self.assertEqual(log.count(
            'table_set {"fields":["owner"],"key":2,"name":"bank","table":"accounts"}: done'), 1)
        self.assertEqual(log.count('table_delete {"key":2,"name":"bank","table":"accounts"}: done'),
                         1)


class Copy(Case):
    def test_no_value_is_rounded_and_any_name_is_taken(self):
        start_shop(self.cluster)
        deploy(self.cluster, 'shop', 'shop.so', shop(
            'ACCOUNT="{owner: str, cents: int = 0, key: uint64 = 0, Key: str = \\"\\", '
            'order: float = 0.0, on: bool = true}"'))
        self.cluster.must('invoke', 'shop', 'put', '12345678901234567890.123456789', SAMPLE,
                          '--duration-unit', 'ns')
        row = {'owner': 'a\0b', 'cents': -2**63, 'key': 2**64 - 1, 'Key': '1e3',
               'order': -1.7976931348623157e308, 'on': False}
        self.cluster.must('table', 'import', 'shop', 'accounts',
                          stdin=json.dumps({'key': '007', 'row': row}))
        done = self.cluster.must('table', 'copy', 'shop', self.file, '-o', 'json')
        self.assertEqual(json.loads(done.stdout), {'rows': 3, 'position': None})
        self.assertIn("row's key is in key__", done.stderr)
        self.assertEqual(
            select(self.file, 'select key__, owner, cents, key, Key_, "order", "on" from accounts'),
            [('007', 'a\0b', -2**63, str(2**64 - 1), '1e3', row['order'], 0)])
        self.assertEqual(select(self.file, 'select key_0, key_1, value from counts'), [('a', 1, 1)])
        self.assertEqual(select(self.file, 'select * from samples'), [(
            '12345678901234567890.123456789', '2026-01-31T08:30:00.250000000Z', '2024-02-29',
            -1500000000, '0b1e6c52-7a2f-4c1d-9e33-5f0a8d2c4b71', '12.50', 'sold',
            '{"a":[1.50,123456789012345678901234567890,1E3,-0,null,"é\\n"],"b":{}}', 0.1,
            b'\0\xff\1\2', '["a","é"]', '["x",null]', '{"2026-01-31":2}', None)])
        self.assertEqual([each.name for each in self.file.parent.glob('copy.db*')], ['copy.db'])

    def test_it_overwrites_only_its_own_file(self):
        start_bank(self.cluster)
        select(self.file.touch() or self.file, 'create table accounts (mine)')
        for content in self.file.read_bytes(), b'', b'text':
            self.file.write_bytes(content)
            self.refused(2, 'has not made it', 'table', 'copy', 'bank', self.file)
            self.assertEqual(self.file.read_bytes(), content)
        self.file.unlink()
        self.refused(1, '--keep', 'table', 'copy', 'bank', self.file, '--follow')
        self.assertFalse(self.file.exists())
        self.table('copy', self.file)
        select(self.file, 'create index mine on accounts (cents)')
        self.table('delete', 'accounts', 1)
        self.table('copy', self.file)
        self.assertEqual(select(self.file, 'select count(cents) from accounts indexed by mine'),
                         [(9,)])
        self.cluster.must('service', 'create', 'other', 'org.test.bank')
        self.refused(2, 'a copy of service bank', 'table', 'copy', 'other', self.file)
        self.feed('--keep', '1MiB')
        copy = self.start('copy', self.file, '--follow')
        copy.says('following from')
        self.refused(1, 'is writing', 'table', 'copy', 'bank', self.file)
        self.table('delete', 'accounts', 2, '--dry-run')
        self.cluster.wait('the position of a transaction without changes', lambda: select(
            self.file, 'select position from raftcs_copy') == [(self.feed()['position'],)])
        self.file.unlink()
        self.table('delete', 'accounts', 2)
        copy.says('was deleted')

    def test_it_stops_if_copying_outlasts_the_feed_twice(self):
        start_bank(self.cluster)
        self.feed('--keep', '4KiB')
        self.table('copy', self.file)
        # This trigger makes each copy last until the test has overrun the feed.
        select(self.file, '''create trigger slow after insert on notes begin select count(*) from
            (with recursive n(i) as (select 1 union all select i + 1 from n where i < 3000000)
             select i from n); end''')
        service = self.cluster.connect().service('bank')
        service.note(5000)
        copy = self.start('copy', self.file, '--follow')

        def has_ended():
            service.note(5000)
            return copy.process.poll() is not None
        support.wait_until(has_ended, 'the end of the copy')
        self.assertEqual(copy.process.returncode, 1)
        copy.says('raftcs table feed bank --keep')
        self.assertEqual(copy.err.read_text().count('copied 11 rows'), 2)


class Faults(Case):
    nodes = 3

    def background(self, step):
        """Repeats the step until the returned function is called."""
        ends, errors, done = threading.Event(), [], [0]

        def run():
            try:
                while not ends.wait(0.005):
                    step()
                    done[0] += 1
            except Exception as error:
                errors.append(error)
        thread = threading.Thread(target=run, daemon=True)
        thread.start()

        def end():
            ends.set()
            thread.join()
            self.assertEqual(errors, [])
            self.assertGreater(done[0], 0)
        self.addCleanup(ends.set)
        return end

    def test_a_followed_copy_keeps_its_sum_and_ends_equal_to_an_export(self):
        cluster, nodes = self.cluster, (1, 2, 3)
        start_bank(cluster, nodes)
        self.feed('--keep', '16MiB')
        copy = self.start('copy', self.file, '--follow')
        copy.says('following from')
        service, draws = cluster.connect().service('bank'), random.Random(1)

        def transfer():
            with contextlib.suppress(raftcs.Refused):
                service.transfer(*draws.sample(range(10), 2), draws.randrange(1, 500))

        def await_progress():
            before = select(self.file, 'select position from raftcs_copy')
            cluster.wait('progress',
                         lambda: select(self.file, 'select position from raftcs_copy') != before)
        end_checks = self.background(lambda: self.assertEqual(
            select(self.file, 'select sum(cents) from accounts'), [(TOTAL,)]))
        end_load = self.background(transfer)
        for _ in range(2):
            leader = cluster.leader()
            cluster.servers[leader].kill()
            await_progress()
            cluster.servers[leader].start()
            self.assertIsNone(copy.process.poll())
            copy.kill()
            copy = self.start('copy', self.file, '--follow')
            await_progress()
            self.assertNotIn('copied', copy.err.read_text())
        backup = Path(cluster.folder, 'backup')
        cluster.must('backup', backup)
        for code in bank('age: int = 7'), bank():
            deploy(cluster, 'bank', 'bank.run', code)
            copy.says('copied 10 rows')
            await_progress()
        self.assertEqual(select(self.file, 'select distinct age from accounts'), [(7,)])
        end_load()
        self.await_equal_copy()

        for node in nodes:
            cluster.servers[node].kill()
        cluster.in_cluster = {1}
        cluster.must('force-new-cluster', '--data', cluster.data(1), '--yes')
        cluster.servers[1] = cluster.server(1).start()
        copy.says('new change feed')
        self.await_equal_copy()
        cluster.servers[1].kill()
        Path(cluster.data(1)).rename(Path(cluster.folder, 'lost'))
        cluster.servers[1] = cluster.server(1, '--restore', backup).start()
        copy.says('new change feed', times=2)
        self.table('set', 'accounts', 1, '{"owner":"restored"}')
        self.await_equal_copy()
        end_checks()


if __name__ == '__main__':
    make(sys.argv[2]) if sys.argv[1:2] == ['--make'] else unittest.main()
