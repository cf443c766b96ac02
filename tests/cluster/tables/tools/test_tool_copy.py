"""The promises of docs/operate/sqlite-copy.md that test_tool_feed.py does not check.

With --make FILE it writes a sample: a copy with a selection, of the service in level-10.tar.xz.
"""
import contextlib
import json
import lzma
import os
import re
import signal
import sqlite3
import subprocess
import sys
import tarfile
import unittest
from pathlib import Path

from rig.table_cluster import ROOT, TableCluster, program
from test_tool_feed import Running, deploy, select

from rig import support

SAMPLES = ROOT / 'tests/interface/released/tables/feed'
NOBODY = 65534
AS_NOBODY = {'user': NOBODY, 'group': NOBODY, 'extra_groups': []}
needs_root = unittest.skipUnless(os.geteuid() == 0, 'only root can start a reader as another user')
USERS = 'select count(*) from users'
SECRET = 'hunter2'
SELECTION = '--tables', 'users,posts', '--ignore-fields', 'users.hash'
DEVICES = 'devices = raftcs.Table(int, dict[int, list[Device]])'

# A report in its own process, because SQLite shares locks and files within a process.
READER = '''
import json, sqlite3, sys
db = sqlite3.connect(sys.argv[1], uri=True, timeout=float(sys.argv[2]), isolation_level=None)
for line in sys.stdin:
    try:
        print(json.dumps(db.execute(line).fetchall()), flush=True)
    except sqlite3.Error as error:
        print(json.dumps(str(error)), flush=True)
'''

# Until its input ends, it opens the file again and again. Then it prints the distinct results.
REPEATING_READER = '''
import contextlib, json, select, sqlite3, sys
results = set()
while not select.select([sys.stdin], [], [], 0.0005)[0]:
    try:
        with contextlib.closing(sqlite3.connect(sys.argv[1], uri=True, timeout=60)) as db:
            results.add(str(db.execute('select count(*) from users').fetchall()))
    except sqlite3.Error as error:
        results.add(str(error))
print(json.dumps(sorted(results)), flush=True)
'''


def blog(secret="hash: str = ''", users='users = raftcs.Table(int, User)', more='', device=''):
    return program(f'''
        @dataclass
        class Device:
            label: str = ''
            {device}

        @dataclass
        class User:
            name: str
            {secret}
            karma: int = 0

        @raftcs.service('org.test.blog')
        class Service:
            {users}
            posts = raftcs.Table(int, str)
            tokens = raftcs.Table(str, str)
            {more}

            @raftcs.command
            def post(self, ctx: raftcs.Context, first: int, count: int, text: str) -> None:
                for n in range(first, first + count):
                    self.posts[n] = text
        ''')


class Reader:
    def __init__(self, test, mode='ro', timeout_s=60, code=READER, **user):
        self.process = subprocess.Popen(
            ['/usr/bin/python3' if user else sys.executable, '-I', '-c', code,
             f'file:{test.file}?mode={mode}', str(timeout_s)],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, cwd='/', **user)
        test.addCleanup(self.close)

    def ask(self, query):
        print(query, file=self.process.stdin, flush=True)
        return json.loads(self.process.stdout.readline())

    def close(self):
        return self.process.communicate()[0] if self.process.returncode is None else None


class Case(unittest.TestCase):
    def setUp(self):
        self.cluster = cluster = self.enterContext(TableCluster(1))
        self.file = Path(cluster.folder, 'reports', 'copy.db')
        self.file.parent.mkdir()
        self.file.parent.chmod(0o755)
        Path(cluster.folder).chmod(0o711)
        cluster.install(1, 'blog.run', blog())
        cluster.found((1,))
        cluster.wait('the blog', lambda: cluster.cli('invoke', 'blog', 'post', 0, 2, 'hello')
                     .returncode == 0)
        cluster.wait('the level', lambda: cluster.cli('level', 'raise', '--yes').returncode == 0)
        self.table('feed', '--keep', '1MiB')
        self.add_users(1, 2)

    def table(self, verb, *words, **more):
        return self.cluster.must('table', verb, 'blog', *words, **more)

    def put(self, table, rows):
        self.table('import', table, stdin=''.join(
            json.dumps({'key': key, 'row': row}) + '\n' for key, row in rows.items()))

    def add_users(self, *keys):
        self.put('users', {n: {'name': f'user {n}', 'hash': SECRET, 'karma': n} for n in keys})

    def deploy(self, **parts):
        deploy(self.cluster, 'blog', 'blog.run', blog(**parts))

    def copy(self, *words):
        return self.table('copy', self.file, *words)

    def refused(self, code, text, *words):
        done = self.cluster.cli('table', 'copy', 'blog', self.file, *words)
        self.assertEqual(done.returncode, code, done.stderr)
        self.assertIn(text, done.stderr)

    def start(self, *words):
        return Running(self, self.cluster, 'table', 'copy', 'blog', self.file, *words)

    def follow(self, *words):
        copy = self.start('--follow', *words)
        copy.says('following from')
        return copy

    def ends(self, copy, code, signal_number=None):
        if signal_number:
            copy.process.send_signal(signal_number)
        self.assertEqual(copy.process.wait(60), code, copy.err.read_text())

    def await_current(self, copy):
        """As the manual monitors a copy."""
        def newest():
            return json.loads(self.table('feed', '-o', 'json').stdout)['position'].split(':')
        feed, number = newest()

        def is_current():
            self.assertIsNone(copy.process.poll(), copy.err.read_text())
            (position,), = select(self.file, 'select position from raftcs_copy')
            return int(position.split(':')[1]) >= int(number) and (
                position.startswith(feed) or position.startswith(newest()[0]))
        support.wait_until(is_current, 'a current copy')

    def read(self, query=USERS, **how):
        with contextlib.closing(Reader(self, **how)) as reader:
            return reader.ask(query)

    def open_report(self, **how):
        report = Reader(self, **how)
        report.ask('begin')
        self.assertEqual(report.ask(USERS), [[2]])
        return report

    def files(self):
        return sorted(each.name for each in self.file.parent.iterdir())

    def columns(self):
        found = {}
        for table, column in select(self.file, '''
                select t.name, c.name from sqlite_master t, pragma_table_info(t.name) c
                where t.type = 'table' and t.name != 'raftcs_copy' order by c.cid'''):
            found.setdefault(table, []).append(column)
        return found


class Readers(Case):
    def test_new_readers_go_ahead_while_a_refresh_waits_for_a_report(self):
        self.copy()
        report = self.open_report()
        self.add_users(3)
        for words, code in ((), 1), (('--follow',), 0):
            copy = self.start(*words)
            copy.says('waiting for')
            self.assertEqual(self.read(timeout_s=5), [[2]])
            self.ends(copy, code, signal.SIGINT)
            self.assertEqual(self.files(), ['copy.db'])
        copy = self.start()
        copy.says('waiting for')
        self.assertEqual(report.ask(USERS), [[2]])
        report.ask('commit')
        self.ends(copy, 0)
        self.assertEqual(report.ask(USERS), [[3]])

    def test_overlapping_short_reports_do_not_starve_a_refresh(self):
        self.copy()
        older, newer = self.open_report(timeout_s=0), Reader(self, timeout_s=0)
        copy = self.start()

        def take_turns():
            nonlocal older, newer
            newer.ask('begin')
            result = newer.ask(USERS)
            older.ask('commit')
            if result != [[2]]:
                newer.ask('rollback')
            older, newer = newer, older
            return copy.process.poll() is not None
        support.wait_until(take_turns, 'the refresh')
        self.ends(copy, 0)

    def test_readers_keep_the_old_state_until_a_new_copy_is_complete(self):
        self.copy()
        select(self.file, '''create trigger endless after insert on users when new.key = 3 begin
            select count(*) from (with recursive n(i) as (select 1 union all select i + 1 from n)
                                  select i from n); end''')
        self.add_users(3)
        for words in (), ('--follow',):
            self.table('feed', '--off')
            self.table('feed', '--keep', '1MiB')
            copy, writer = self.start(*words), Reader(self, 'rw', timeout_s=0)

            def is_writing():
                writer.ask(USERS)  # only a read notices a new mode
                is_wal = writer.ask('pragma journal_mode') == [['wal']]
                if is_wal and writer.ask('begin immediate') == 'database is locked':
                    return True
                writer.ask('rollback')
                return False
            support.wait_until(is_writing, 'the transaction of the copy')
            self.assertEqual(self.read(), [[2]])
            copy.kill()
            self.assertEqual(self.read(), [[2]])

    def test_a_report_and_a_followed_copy_never_wait_for_each_other(self):
        copy = self.follow()
        report = self.open_report(timeout_s=0)
        self.cluster.must('invoke', 'blog', 'post', 2, 5000, 'spans several replies')
        self.assertIn(self.read('select count(*) from posts', timeout_s=0), ([[2]], [[5002]]))
        self.add_users(3)
        self.await_current(copy)
        self.assertEqual(self.read('select count(*) from posts', timeout_s=0), [[5002]])
        self.assertEqual(self.read('pragma journal_mode'), [['wal']])
        self.deploy(more='drafts = raftcs.Table(int, str)')
        copy.says('following from', times=2)
        self.assertEqual(report.ask(USERS), [[2]])
        self.ends(copy, 0, signal.SIGTERM)
        self.assertIn('WAL mode', copy.err.read_text())
        self.add_users(4)
        self.copy()
        self.assertEqual(report.ask(USERS), [[2]])
        report.close()
        self.assertEqual(self.read(), [[4]])

    def test_it_outlasts_the_cluster_and_the_service(self):
        copy = self.follow()
        export = Path(self.cluster.folder, 'blog.export')
        self.add_users(3)
        self.await_current(copy)
        self.cluster.must('service', 'export', 'blog', export)
        self.cluster.must('service', 'drop', 'blog', '--yes')
        copy.says('Trying again')
        self.assertEqual(self.read(), [[3]])
        self.cluster.must('service', 'import', 'blog', export)
        copy.says('following from', times=2)
        copy.kill()
        copy = self.follow('--timeout', 2000)
        self.cluster.servers[1].kill()
        copy.says('Trying again')
        self.assertEqual(self.read(), [[3]])
        self.cluster.servers[1].start()
        self.add_users(4)
        self.await_current(copy)
        self.assertEqual(self.read(), [[4]])

    def test_it_notices_a_deleted_file_without_a_change(self):
        copy = self.follow()
        self.file.unlink()
        self.ends(copy, 1)
        copy.says('was deleted')


@needs_root
class OtherUser(Case):
    def setUp(self):
        super().setUp()
        self.copy()
        self.assertEqual(self.file.stat().st_mode & 0o777, 0o600)
        os.chown(self.file, -1, NOBODY)
        self.file.chmod(0o640)

    def test_the_file_is_readable_however_the_command_ends(self):
        for number, code in (signal.SIGINT, 0), (signal.SIGKILL, -9), (signal.SIGTERM, 0):
            copy = self.follow()
            self.assertEqual(self.read(**AS_NOBODY), [[2]])
            self.ends(copy, code, number)
            self.assertEqual(self.read(**AS_NOBODY), [[2]])
            self.assertEqual(self.files() == ['copy.db'], code == 0)
        copy = self.follow()
        self.table('feed', '--off')
        self.ends(copy, 1)
        self.assertEqual(self.read(**AS_NOBODY), [[2]])
        self.assertEqual(self.files(), ['copy.db'])

    def test_the_file_is_readable_after_a_failed_or_refused_refresh(self):
        self.follow().kill()
        self.cluster.must('service', 'create', 'other', 'org.test.blog')
        self.assertEqual(self.cluster.cli('table', 'copy', 'other', self.file).returncode, 2)
        self.assertEqual(self.read(**AS_NOBODY), [[2]])
        select(self.file, 'create unique index mine on users (hash, karma > 1)')
        self.add_users(3)
        self.refused(1, 'Remove the unique index')
        self.assertEqual(self.read(**AS_NOBODY), [[2]])

    def test_the_file_is_readable_after_a_stop_during_a_report(self):
        copy = self.follow()
        report = self.open_report(**AS_NOBODY)
        self.add_users(3)
        self.await_current(copy)
        self.ends(copy, 0, signal.SIGINT)
        self.assertEqual(report.ask(USERS), [[2]])
        report.close()
        self.assertEqual(self.read(**AS_NOBODY), [[3]])
        self.copy()
        self.assertEqual(self.files(), ['copy.db'])

    def test_after_a_kill_the_owner_reads_without_removing_the_wal_files(self):
        self.follow().kill()
        self.assertEqual(self.read(mode='ro'), [[2]])
        self.assertEqual(self.read(**AS_NOBODY), [[2]])
        # This leaves what release 0.8 has left after a clean stop.
        self.assertEqual(self.read(mode='rw'), [[2]])
        self.assertEqual(self.read(**AS_NOBODY), 'attempt to write a readonly database')
        self.copy()
        self.assertEqual(self.read(**AS_NOBODY), [[2]])

    def test_no_read_fails_during_refreshes(self):
        reader = Reader(self, code=REPEATING_READER, **AS_NOBODY)
        for _ in range(10):
            self.copy()
        self.assertEqual(json.loads(reader.close()), ['[(2,)]'])

    def test_the_wal_files_get_the_group_of_the_file(self):
        owner = NOBODY - 1  # SQLite sets the group itself only if it runs as root
        for each in self.file.parent, self.file:
            os.chown(each, owner, -1)
        # The capability lets this user reach a build below a private directory.
        command = ['setpriv', f'--reuid={owner}', f'--regid={owner}', f'--groups={NOBODY}',
                   '--inh-caps=+dac_override', '--ambient-caps=+dac_override', support.CLI,
                   '-e', self.cluster.endpoints(), 'table', 'copy', 'blog', self.file, '--follow']
        for mode in 'delete', 'wal':  # release 0.8 leaves the second after a clean stop
            self.assertEqual(self.read(f'pragma journal_mode = {mode}', mode='rw'), [[mode]])
            self.assertEqual(self.files(), ['copy.db'])
            copy = self.enterContext(subprocess.Popen(command, stderr=subprocess.PIPE, text=True))
            self.addCleanup(copy.kill)
            self.assertIn('following from', copy.stderr.readline())
            self.assertEqual(self.read(**AS_NOBODY), [[2]], mode)
            copy.terminate()
            self.assertEqual(copy.wait(60), 0)


class OwnObjects(Case):
    def add(self, script):
        with contextlib.closing(sqlite3.connect(self.file, timeout=60)) as db:
            db.executescript(script)

    def test_triggers_keep_their_conflict_clauses(self):
        self.copy()
        self.add('''
            create table latest (key primary key, karma);
            create table seen (key primary key);
            create table events (what);
            create trigger changed after update on users begin
                insert or replace into latest values (new.key, new.karma);
                insert or ignore into seen values (new.key);
                insert into events values ('update ' || new.key); end;
            create trigger adding before insert on users begin
                insert into events values ('insert ' || new.key); end;
            create trigger removed after delete on users begin
                insert into events values ('delete ' || old.key); end''')
        copy = self.follow()
        for karma in 10, 11:
            self.table('set', 'users', 1, json.dumps({'karma': karma}))
        self.add_users(3)
        self.table('delete', 'users', 2)
        self.await_current(copy)
        self.assertEqual(select(self.file, 'select * from latest, seen'), [(1, 11, 1)])
        self.ends(copy, 0, signal.SIGINT)
        self.copy()
        self.assertEqual(
            [what for what, in select(self.file, 'select * from events')],
            ['update 1', 'update 1', 'insert 3', 'delete 2',
             'delete 1', 'delete 3', 'insert 1', 'insert 3'])

    def test_a_changed_table_loses_only_its_own_indexes_and_triggers(self):
        copy = self.follow()
        self.add('''
            create table notes (text);
            insert into notes values ('mine');
            create view names as select name from users;
            create index by_karma on users (karma);
            create trigger on_users after insert on users begin select 1; end;
            create index by_text on posts (value);
            create trigger on_posts after insert on posts begin select 1; end''')
        self.deploy(secret="hash: str = ''; rank: float = -0.0",
                    more='sqlite_x = raftcs.Table(int, int); Posts = raftcs.Table(int, int)')
        copy.says('following from', times=2)
        self.assertEqual(
            select(self.file, "select name from sqlite_master where type != 'table' "
                              "and sql is not null order by name"),
            [('by_text',), ('names',), ('on_posts',)])
        self.assertEqual(select(self.file, 'select * from notes, names'),
                         [('mine', 'user 1'), ('mine', 'user 2')])
        self.assertEqual(repr(select(self.file, 'select distinct rank from users')), '[(0.0,)]')
        for name in '_sqlite_x', 'Posts_':
            self.assertIn(name, self.columns())
            copy.says(f'so it is {name}\n')


class Selection(Case):
    def assert_no_secret(self):
        self.assertIn('copy.db', self.files())
        for name in self.files():
            self.assertNotIn(SECRET.encode(), self.file.with_name(name).read_bytes(), name)

    def test_left_out_data_never_reaches_the_files(self):
        self.put('tokens', {SECRET: SECRET})
        done = self.copy(*SELECTION, '-o', 'json')
        self.assertEqual(json.loads(done.stdout)['rows'], 4)
        self.assertEqual(self.columns(),
                         {'users': ['key', 'name', 'karma'], 'posts': ['key', 'value']})
        self.assertIn('--ignore-fields users.hash', self.copy().stderr)
        copy = self.follow()
        self.add_users(2, 3)
        self.put('tokens', {SECRET + '!': SECRET})
        self.table('delete', 'tokens', SECRET)
        self.await_current(copy)
        self.assertNotIn('copied', copy.err.read_text())
        self.assertEqual(select(self.file, 'select * from users'),
                         [(n, f'user {n}', n) for n in (1, 2, 3)])
        self.assert_no_secret()
        # Release 0.8 knows no selections, and writes only to files with this id.
        self.assertNotEqual(self.file.read_bytes()[68:72], b'RCSC')

    def test_a_table_without_its_fields_keeps_its_keys(self):
        copy = self.follow('--ignore-fields', 'users.name,users.hash,users.karma')
        self.add_users(2, 3)
        self.table('delete', 'users', 1)
        self.await_current(copy)
        self.assertEqual(select(self.file, 'select * from users'), [(2,), (3,)])

    def test_a_name_that_matches_nothing_is_refused(self):
        for text, *words in (("no table 'user'", '--tables', 'posts,user'),
                             ("no table ''", '--tables', ''),
                             ("no table ''", '--tables', ','),
                             ("no table 'user'", '--ignore-fields', 'user.hash'),
                             ("no field 'Hash'", '--ignore-fields', 'users.Hash'),
                             ("no field 'key'", '--ignore-fields', 'users.key'),
                             ("no field 'hash.x'", '--ignore-fields', 'users.hash.x'),
                             ("no field 'value'", '--ignore-fields', 'posts.value'),
                             ('TABLE.FIELD', '--ignore-fields', 'hash'),
                             ('TABLE.FIELD', '--ignore-fields', ''),
                             ("no field 'x'", '--tables', 'posts', '--ignore-fields', 'users.x')):
            self.refused(2, text, *words)
            self.assertEqual(self.files(), [])

    def test_a_file_keeps_its_selection(self):
        self.copy()
        select(self.file, 'pragma journal_mode = wal')  # as release 0.8 has left a followed copy
        content = self.file.read_bytes()
        self.assertEqual(content[68:72], b'RCSC')
        for words in SELECTION, ('--tables', 'users,posts,tokens'):
            self.refused(2, 'a copy of all tables and fields', *words)
        self.assertEqual(self.file.read_bytes(), content)
        self.file.unlink()
        self.assertEqual(self.files(), [])
        self.copy(*SELECTION)
        content = self.file.read_bytes()
        for words in SELECTION[:2], SELECTION[2:], (*SELECTION, '--ignore-fields', 'users.name'):
            self.refused(2, '--tables posts,users --ignore-fields users.hash', *words)
        self.assertEqual(self.file.read_bytes(), content)
        self.copy('--tables', 'posts', '--tables', 'users,posts', *SELECTION[2:])

    def test_a_selection_follows_renames_and_stops_at_a_drop(self):
        copy = self.follow(*SELECTION)
        people = 'people = raftcs.Table(int, User, was="users")'
        self.deploy(secret='digest: str = raftcs.renamed("hash", default=""); age: int = 7',
                    users=people, more='drafts = raftcs.Table(int, str)')
        copy.says('following from', times=2)
        self.assertEqual(self.columns(),
                         {'people': ['key', 'name', 'karma'], 'posts': ['key', 'value']})
        copy.says('new tables and fields: people.age. ')
        self.ends(copy, 0, signal.SIGINT)
        self.copy(*SELECTION)
        self.copy('--tables', 'people,posts', '--ignore-fields', 'people.digest')
        self.deploy(secret='', users=people)
        copy = self.follow()
        self.assert_no_secret()
        self.table('drop', 'people', '--field', 'digest', '--yes')
        self.ends(copy, 1)
        copy.says("no field 'hash'")
        self.refused(1, "no field 'hash'")
        self.assertEqual(select(self.file, 'select count(*) from people'), [(2,)])

    def test_a_corrected_rename_moves_no_left_out_value_into_the_file(self):
        self.deploy(secret='')  # an undeclared rename in one deployment would be held
        self.deploy(secret='pin: str = ""')
        self.put('users', {3: {'name': 'user 3', 'pin': SECRET}})
        self.deploy(users='')
        self.deploy(secret='pin: str = ""', users='people = raftcs.Table(int, User)')
        self.put('people', {4: {'name': 'user 4', 'pin': SECRET}})
        self.copy('--ignore-fields', 'users.hash,users.pin,people.pin')
        self.deploy(secret='pin: str = raftcs.renamed("hash", default=""); pin_displaced: str = ""',
                    users='people = raftcs.Table(int, User, was="users")',
                    more='people_displaced = raftcs.Table(int, User)')
        self.copy('--add-fields', 'people_displaced')
        self.assertEqual(select(self.file, 'select name from people_displaced'), [('user 4',)])
        self.assert_no_secret()

    def add_secrets(self):
        self.deploy(secret='hash: str = ""; totp_secret: str = ""', device='seed: str = ""',
                    more=DEVICES + '; codes = raftcs.Table(int, str)')
        self.put('users', {1: {'name': 'user 1', 'totp_secret': SECRET}})
        self.put('devices', {1: {'5': [{'label': 'phone', 'seed': SECRET}]}})
        self.put('codes', {1: SECRET})

    def assert_first_fields(self, report):
        self.assert_no_secret()
        self.assertEqual(self.columns(), {
            'users': ['key', 'name', 'karma'], 'posts': ['key', 'value'],
            'tokens': ['key', 'value'], 'devices': ['key', 'value']})
        self.assertEqual(select(self.file, 'select value from devices'),
                         [('{"5":[{"label":"phone"}]}',)])
        self.assertEqual(reported(report), {'users.totp_secret', 'devices.seed', 'codes'})

    def test_new_fields_wait_until_they_are_named(self):
        self.deploy(more=DEVICES)
        copy = self.follow('--ignore-fields', 'users.hash')
        self.add_secrets()
        self.await_current(copy)
        self.ends(copy, 0, signal.SIGINT)
        self.assert_first_fields(copy.err.read_text())
        for name in 'users.hash', 'users.nothing', '':
            self.refused(2, f"cannot add '{name}'", '--add-fields', name)
        self.assert_first_fields(self.copy('--add-fields', 'users,devices').stderr)
        self.copy('--ignore-fields', 'users.hash,users.totp_secret')
        self.assertEqual(reported(self.copy('--ignore-fields', 'users.hash').stderr),
                         {'devices.seed', 'codes'})
        self.assert_no_secret()
        self.ends(self.follow('--add-fields', 'devices.seed'), 0, signal.SIGINT)
        self.assertIn(SECRET, select(self.file, 'select value from devices')[0][0])
        self.assertEqual(reported(self.copy('--add-fields', 'codes').stderr), set())
        self.assertEqual(select(self.file, 'select * from codes'), [(1, SECRET)])
        self.assertEqual(self.columns()['users'], ['key', 'name', 'karma'])

    def test_a_file_of_0_9_keeps_the_fields_that_it_has(self):
        self.deploy(more=DEVICES)
        self.put('devices', {1: {'5': [{'label': 'phone'}]}})
        self.copy('--ignore-fields', 'users.hash')
        with contextlib.closing(sqlite3.connect(self.file, isolation_level=None)) as db:
            db.execute('update raftcs_copy set selection = ?',
                       ['{"tables":[],"ignored_fields":["users.hash"]}'])
        self.add_secrets()
        for _ in range(2):
            self.assert_first_fields(self.copy().stderr)


def reported(text):
    lists = re.findall(r'new tables and fields: (\S+)\. ', text)
    return {name for names in lists for name in names.split(',')}


def start_sample(cluster):
    with tarfile.open(SAMPLES / 'level-10.tar.xz') as tar:
        tar.extractall(cluster.folder)
    cluster.found((1,))
    return Path(cluster.folder, 'selection.db')


def make(path):
    with TableCluster(1) as cluster:
        file = start_sample(cluster)
        cluster.must('table', 'copy', 'bank', file, '--tables', 'accounts',
                     '--ignore-fields', 'accounts.owner')
        Path(path).write_bytes(lzma.compress(file.read_bytes()))


class Released(unittest.TestCase):
    def test_the_first_format_with_a_selection_keeps_it(self):
        self.assert_keeps_its_selection('selection.db.xz')

    def test_the_format_with_taken_fields_keeps_them(self):
        self.assert_keeps_its_selection('selection-taken.db.xz')

    def assert_keeps_its_selection(self, sample):
        with TableCluster(1) as cluster:
            file = start_sample(cluster)
            file.write_bytes(lzma.decompress((SAMPLES / sample).read_bytes()))
            cluster.must('table', 'delete', 'bank', 'accounts', 4)
            cluster.must('table', 'copy', 'bank', file)
            self.assertEqual(select(file, 'select * from accounts where key between 2 and 5'),
                             [(2, 1030), (5, 1000)])
            self.assertEqual(select(file, 'select tables from raftcs_copy'), [('["accounts"]',)])


if __name__ == '__main__':
    make(sys.argv[2]) if sys.argv[1:2] == ['--make'] else unittest.main()
