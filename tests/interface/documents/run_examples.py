#!/usr/bin/env python3
"""run_examples.py: runs the code blocks of the pages as they stand there.

    run_examples.py readme|getting_started|installation|migration|recipes|sql|sql_from_python|
                    plugin_guide|python_readme|embedding|http

RAFTCS_BUILD_DIR is the build folder.

Blocks are found by the heading above them and their language. Nothing in them is changed but what
belongs to a machine: the ports (a free one for 7001) and the build folder's place.
"""
import importlib.util
import os
import re
import select
import shutil
import signal
import sqlite3
import subprocess
import sys
import time
import unittest
from unittest import mock

from c_pages import CPages
from embedding import Embedding
from first_hour import GettingStarted, Installation, Migration
from pages import BUILD, CC, CXX, ROOT, Page, blocks, cluster, run, tool

WERROR = os.environ.get('RAFTCS_WERROR_FLAG', '-Werror')


class SeatsPage(Page):
    def run_with_seats(self, commands: str) -> str:
        """Starts the README's service as the README does, and then runs the commands."""
        self.write('seats.c', blocks('README.md', 'A service', 'c')[0])
        self.write('raftcs.pc', 'Name: raftcs\nDescription: x\nVersion: 0\n'
                   f'Libs: -L{BUILD} -lraftcs\nCflags: -I{ROOT}/include -Wall -Wextra {WERROR}\n')
        free = set(cluster.free_ports(100))
        first = min(port for port in free if free.issuperset(range(port, port + 10)))
        ports = {'7001': first, '7080': first + 9}  # the gateway follows three ports of each node
        script = re.sub(r'\b(7001|7080)\b', lambda found: str(ports[found[0]]),
                        blocks('README.md', 'A service', 'sh')[0] + commands)
        path = tool('') + os.pathsep + os.environ['PATH']
        return run(['bash', '-ec', "trap 'kill $!; wait' EXIT\n" + script], cwd=self.folder,
                   env={**self.environment(), 'PATH': path, 'PKG_CONFIG_PATH': self.folder})


class Http(SeatsPage):
    @unittest.skipUnless(shutil.which('curl'), 'needs curl')
    def test_typed_service(self) -> None:
        wait = 'until curl -so /dev/null localhost:7080; do kill -0 $!; sleep 0.1; done\n'
        call = blocks('docs/use/http.md', 'Typed services', 'sh')[0]
        check = 'raftcs -e 127.0.0.1:7001 invoke seats owner A3\n'
        self.assertIn('"cy"\n', self.run_with_seats(wait + call + check))


class Readme(SeatsPage):
    def test_seats(self) -> None:
        seats = 'raftcs -e 127.0.0.1:7001 invoke seats'
        self.write('main.c', blocks('README.md', 'Its C client', 'c')[0])
        said = self.run_with_seats(f'''{seats} owner A2
            sed -i -E 's/(127.0.0.1):[0-9]+/\\1:7001/' main.c
            cc main.c $(pkg-config --cflags --libs raftcs)
            ./a.out
            ./a.out || {seats} owner A2
            ''')
        self.assertIn('"ann"\n', said)
        self.assertIn('held\ntaken\n"bob"\n', said)

    def test_shell(self):
        """A cluster of one, by hand: the daemon and the command line."""
        block = blocks('docs/operate/run-a-cluster.md', 'A single node', 'sh')[0]
        client, peer = cluster.free_ports(2)
        self.assertIn('--id 1', block)
        script = (block.replace('build/release', BUILD)
                  .replace('--id 1', f'--id 1 --client-listen tcp://127.0.0.1:{client} '
                                     f'--peer-listen tcp://127.0.0.1:{peer}')
                  .replace('127.0.0.1:7001', f'127.0.0.1:{client}'))
        script = self.write('by_hand.sh', 'set -e\ntrap \'kill $!; wait\' EXIT\n' + script)
        out = run(['bash', script], cwd=self.folder)
        self.assertIn('blue', out)
        self.assertIn('leader', out)

    def test_the_c_client_calls_the_python_service(self):
        python = blocks('README.md', 'Other languages', 'python')[0]
        service = self.write('services/seats.run', python)
        os.chmod(service, 0o755)
        self.enterContext(mock.patch.dict(os.environ, self.environment(),
                                          PYTHONDONTWRITEBYTECODE='1'))
        endpoint = self.start(os.path.dirname(service))
        source = blocks('README.md', 'Its C client', 'c')[0]
        self.assertIn('127.0.0.1:7001', source)
        source = self.write('main.c', source.replace('127.0.0.1:7001', endpoint))
        program = os.path.join(self.folder, 'main')
        run([CC, '-std=c99', '-Wall', '-Wextra', WERROR, source, '-o', program,
             f'-I{ROOT}/include', f'-L{BUILD}', '-lraftcs'])
        self.assertEqual(run([program]), 'held\n')
        self.assertEqual(run([tool('raftcs'), '-e', endpoint, 'invoke', 'seats', 'owner', 'A2']),
                         '"bob"\n')
        again = subprocess.run([program], capture_output=True, text=True, timeout=60, check=False)
        self.assertEqual((again.returncode, again.stdout), (1, 'taken\n'))


class PythonReadme(Page):
    """bindings/python/README.md."""

    def test_blocking_and_asyncio(self):
        endpoint = self.start()
        page = 'bindings/python/README.md'
        source = blocks(page, 'Blocking', 'python')[0] + 'import asyncio\n' \
            + blocks(page, 'asyncio', 'python')[0]
        # The page's loop over changes has no end: one change is enough here.
        self.assertIn('            print(kv.read_change(request))\n', source)
        source = source.replace('            print(kv.read_change(request))\n',
                                '            print(kv.read_change(request))\n            break\n')
        source = source.replace('127.0.0.1:7001', endpoint) + 'asyncio.run(main())\n'
        script = self.write('main.py', source)
        out = run([sys.executable, '-B', script], env=self.environment())
        self.assertIn("1 b'blue'", out)
        self.assertIn("event='put', key=b'colour', value=b'blue'", out)


class SqlFromPython(Page):
    page = 'docs/use/sql-from-python.md'

    def test_page(self):
        endpoint = self.start()
        path = tool('') + os.pathsep + os.environ['PATH']
        run(['sh', '-ec', blocks(self.page, 'SQL from Python', 'sh')[0]],
            env={**self.environment(), 'PATH': path, 'RAFTCS_ENDPOINTS': endpoint})
        said = "tea 2\nbought\nupdate stock {'item': 'tea', 'n': 3}\ntea 3\n"
        headings = ['SQL from Python', 'Transactions', 'Change feed', 'asyncio']
        with self.subTest('SQLAlchemy'):
            if not importlib.util.find_spec('sqlalchemy'):
                self.skipTest(f'needs SQLAlchemy for {sys.executable}')
            headings.append('SQLAlchemy')
            said += '4\n'
        source = '\n'.join(block for heading in headings
                           for block in blocks(self.page, heading, 'python'))
        self.assertIn('127.0.0.1:7001', source)
        script = self.write('main.py', source.replace('127.0.0.1:7001', endpoint))
        self.assertEqual(run([sys.executable, '-B', script], env=self.environment()), said)


class SqlFromC(Page):
    page = 'docs/use/sql-from-c.md'

    def setUp(self):
        super().setUp()
        self.endpoint = self.start()
        path = tool('') + os.pathsep + os.environ['PATH']
        self.variables = {**self.environment(), 'PATH': path, 'RAFTCS_ENDPOINTS': self.endpoint,
                          'PKG_CONFIG_PATH': self.folder}
        service, self.build = blocks(self.page, 'SQL from C', 'sh')
        run(['sh', '-ec', service], env=self.variables)
        self.source = blocks(self.page, 'SQL from C', 'c')[0]
        self.write('raftcs.pc', f'Name: raftcs\nDescription: x\nVersion: 0\nLibs: -L{BUILD} -lraftcs\n'
                                f'Cflags: -I{ROOT}/include -Wall {WERROR}\n')

    def program(self, source):
        self.write('shop.c', source)
        run(['sh', '-ec', self.build], cwd=self.folder, env=self.variables)
        return os.path.join(self.folder, 'shop')

    def test_page(self):
        self.assertIn('127.0.0.1:7001', self.source)
        program = self.program(self.source.replace('127.0.0.1:7001', self.endpoint))
        self.assertEqual(run([program], env=self.variables), '2 left\n')
        self.assertEqual(run([program], env=self.variables), '1 left\n')

    def test_following_tables(self):
        run(['raftcs', 'sql', '-s', 'shop', "create table stock(item text primary key, n int);"
             "insert into stock values ('tea', 3)"], env=self.variables)
        program = self.program(
            self.source.split('int main')[0] + blocks(self.page, 'Change feed', 'c')[0] +
            'int main(void) { raftcs_sql_t *db; setvbuf(stdout, NULL, _IONBF, 0);'
            ' raftcs_sql_open(NULL, "shop", &db); return print_changes(db); }')
        with subprocess.Popen([program], env=self.variables, stdout=subprocess.PIPE,
                              text=True) as process:
            self.addCleanup(process.kill)
            while not select.select([process.stdout], [], [], 0.1)[0]:  # it begins meanwhile
                run(['raftcs', 'sql', '-s', 'shop', 'update stock set n = 7'], env=self.variables)
            self.assertEqual(process.stdout.readline(), 'tea: 7 left\n')
            process.kill()


class Recipes(Page):
    page = 'docs/use/recipes.md'

    def setUp(self):
        super().setUp()
        self.endpoint = self.start()
        self.beginning = blocks(self.page, 'Recipes', 'python')[0]
        self.assertIn('127.0.0.1:7001', self.beginning)

    def run_below(self, *headings, more=''):
        source = ''.join(text for heading in headings
                         for text in blocks(self.page, heading, 'python'))
        source = (self.beginning + source + more).replace('127.0.0.1:7001', self.endpoint)
        return run([sys.executable, '-B', self.write('main.py', source)], env=self.environment())

    def test_lock(self):
        out = self.run_below('Lock')
        self.assertRegex(out, r'^fencing token \d+\nwritten\n$')
        shell = blocks(self.page, 'Lock', 'sh')[0]
        path = tool('') + os.pathsep + os.environ['PATH']
        later = run(['sh', '-ec', shell],
                    env={**self.environment(), 'PATH': path, 'RAFTCS_ENDPOINTS': self.endpoint})
        self.assertGreater(int(later.split()[-1]), int(out.split()[2]))

    def test_the_others(self):
        out = self.run_below('Leader election', 'Configuration', 'Service registry', 'Counter')
        self.assertRegex(out, r'leading with token \d+\nthe leader is host-1:8080\n')
        self.assertIn("{b'config/host': b'db-2', b'config/port': b'5432'}\n", out)
        self.assertIn("[b'host-1:2525']\nvisit 1\n", out)

    def test_settings_that_were_kept(self):
        out = self.run_below('Configuration', more="""
import threading
kept = {}
with raftcs.Client(config) as client, raftcs.Client(config) as writer:
    later = threading.Timer(1, kv.Kv(writer).put, ("config/late", "1"))
    later.start()
    version = next(catch_up(client, kept, 0))
    later.join()
    print(sorted(kept))
kv.Kv(writer := raftcs.Client(config)).delete("config/host")
with raftcs.Client(config) as client:
    changes = catch_up(client, kept, version)
    next(changes), next(changes)
    print(sorted(kept))
writer.close()
""")
        self.assertIn("[b'config/host', b'config/late', b'config/port']\n"
                      "[b'config/late', b'config/port']\n", out)

    def test_barrier(self):
        self.assertEqual(self.run_below('Barrier', more="""
import threading
threads = [threading.Thread(target=wait_for_all, args=("start", i, 3)) for i in range(3)]
for thread in threads[:2]:
    thread.start()
threads[0].join(1)
print(sum(thread.is_alive() for thread in threads))
threads[2].start()
for thread in threads:
    thread.join()
"""), '2\n')


class PluginGuide(Page):
    page = 'docs/extend/plugin-guide.md'

    def setUp(self):
        super().setUp()
        self.plugins = os.path.join(self.folder, 'plugins')
        os.mkdir(self.plugins, 0o755)
        os.symlink(os.path.join(ROOT, 'include'), os.path.join(self.folder, 'include'))
        self.source = blocks(self.page, 'A minimal plugin in C', 'c')[0]

    def build(self, source):
        """By the line of the page; the file it gives."""
        path = self.write('sum.c', source)
        run([CC, '-std=c99', '-Wall', '-Wextra', WERROR, '-fsyntax-only', '-Iinclude', path],
            cwd=self.folder)
        run(['sh', '-ec', blocks(self.page, 'A minimal plugin in C', 'sh')[0]], cwd=self.folder)
        return os.path.join(self.folder, 'sum.so')

    def install(self, built):
        os.rename(built, os.path.join(self.plugins, 'sum.so'))

    def check(self, built):
        commands = self.write('commands.hex', '35\n2d37\n313233343536373839\n6162\n7265736574\n')
        checked = run([tool('raftcs-plugin-check'), '--commands', commands, built])
        self.assertNotIn(': 0 done', checked)
        return checked

    def test_c(self):
        built = self.build(self.source)
        self.check(built)
        self.install(built)
        endpoint = self.start(self.plugins)
        call = [tool('raftcs'), '-e', endpoint, 'call', 'sum']
        self.assertEqual(run(call + ['40']).strip(), '40')
        self.assertEqual(run(call + ['2']).strip(), '42')
        self.assertEqual(run(call + ['--query', 'total']).strip(), '42')

    def second_version(self):
        """The first one with what the page says about changing it."""
        def replace(old, new):
            self.assertEqual(self.source.count(old), 1, old)
            self.source = self.source.replace(old, new)
        (reset,) = blocks(self.page, 'A new command', 'c')
        state, restore = blocks(self.page, 'A new snapshot format', 'c')
        replace('typedef struct sum {\n    int64_t total;\n} sum_t;\n', state)
        replace('    size_t left = sizeof(sum_t), n = 0;\n', restore)
        replace('    (void)info;\n', '')
        replace('        if (c->len == 0 ||', reset + '        if (c->len == 0 ||')
        replace('.apply_version_max = 1', '.apply_version_max = 2')
        replace('.snapshot_version_write = 1', '.snapshot_version_write = 2')
        return self.build(self.source)

    def rehearse(self, older):
        """By the line of the page, as it stands and with a file that forgot to ask for the version."""
        os.mkdir(os.path.join(self.folder, 'old'))
        run(['cp', older, os.path.join(self.folder, 'old', 'sum.so')])
        os.symlink(os.path.join(self.cluster.folder, 'node1'), os.path.join(self.folder, 'node-1'))
        script = blocks(self.page, 'Testing an upgrade', 'sh')[0]
        environment = {**os.environ, 'PATH': tool('') + os.pathsep + os.environ['PATH']}
        out = run(['sh', '-ec', script], cwd=self.folder, env=environment)
        self.assertIn('sum: 2 commands, 1 refused', out)
        newer = os.path.join(self.folder, 'sum.so')
        run(['mv', newer, newer + '.good'])
        right = self.source
        self.source = right.replace('batch->apply_version >= 2 && ', '')
        self.build(self.source)
        self.source = right
        self.assertRaisesRegex(AssertionError, 'a different reply\n  command  reset', run,
                               ['sh', '-ec', script], cwd=self.folder, env=environment)
        run(['mv', newer + '.good', newer])

    def test_changing_it(self):
        self.install(self.build(self.source))
        endpoint = self.start(self.plugins)
        raftcs = [tool('raftcs'), '-e', endpoint]

        def call(command):
            return run(raftcs + ['call', 'sum', command]).strip()

        def restart_with(built, stop=signal.SIGTERM):
            self.install(built)
            self.assertIn('replaced', run(raftcs + ['plugin', 'list']))
            self.cluster.node(1).end(stop)
            self.cluster.start(1)

        def refused(command):
            self.assertRaisesRegex(AssertionError, 'refused with code 1', call, command)

        self.assertEqual(call('5'), '5')
        run(raftcs + ['snapshot'])
        refused('reset')
        self.assertEqual(call('5'), '10')
        first = self.build(self.source)
        os.rename(first, first + '.1')
        newer = self.second_version()
        self.assertIn('ok   version 1, upgrade to the next version', self.check(newer))
        for name in ('.2', '.3'):
            run(['cp', newer, newer + name])
        self.cluster.node(1).end(signal.SIGKILL)
        self.rehearse(newer + '.1')
        self.cluster.start(1)
        restart_with(newer)
        self.assertEqual(call('0'), '10')
        refused('reset')
        run(['cp', newer + '.1', newer])
        restart_with(newer, signal.SIGKILL)  # a clean stop would write the new format
        self.assertEqual(call('0'), '10')
        restart_with(newer + '.2')
        script = blocks(self.page, 'Rolling upgrade', 'sh')[0]
        out = run(['sh', '-ec', script], env={
            **os.environ, 'RAFTCS_ENDPOINTS': endpoint,
            'PATH': os.path.join(BUILD, 'bin') + ':' + os.environ['PATH']})
        self.assertRegex(out, r'org\.example\.sum +1 +1-2')
        self.assertIn('runs version 2 from entry', out)
        self.assertEqual(call('reset'), '0')
        self.assertEqual(call('7'), '7')
        restart_with(newer + '.1')  # and is no more
        told, end = '', time.monotonic() + 30  # it stands when it comes to that entry
        while 'but the plugin on this node offers 1 to 1' not in told:
            self.assertLess(time.monotonic(), end, told)
            status = subprocess.run(raftcs + ['--timeout', '2000', 'status'], capture_output=True,
                                    text=True, timeout=60, check=False)
            told = status.stdout + status.stderr
        self.install(newer + '.3')
        self.assertEqual(call('0'), '7')

    def test_state_in_files(self):
        """The page shows the plugin that process_state_files runs."""
        with open(f'{ROOT}/tests/interface/plugin/journal.cpp', encoding='utf-8') as file:
            self.assertIn(blocks(self.page, 'State files', 'cpp')[0], file.read())

    def test_sqlite(self):
        path = self.write('orders.cpp', blocks(self.page, 'An SQLite database', 'cpp')[0])
        built = os.path.join(self.folder, 'orders.so')
        run([CXX, '-std=c++20', '-Wall', '-Wextra', WERROR, '-Iinclude', '-shared', '-fPIC',
             '-fvisibility=hidden', '-Wl,-z,defs', '-o', built, path, '-lsqlite3'],
            cwd=self.folder)
        self.check(built)
        os.rename(built, os.path.join(self.plugins, 'orders.so'))
        raftcs = [tool('raftcs'), '-e', self.start(self.plugins), 'call', 'orders']
        run(raftcs + ['green tea'])
        self.assertRaisesRegex(AssertionError, 'UNIQUE constraint', run, raftcs + ['green tea'])
        self.assertEqual(run(raftcs + ['--query', '']).strip(), '1')

    def test_sqlite_time_of_day(self) -> None:
        """The page's plugin, with a query of the stored time, and a copy without its flag."""
        source = blocks(self.page, 'An SQLite database', 'cpp')[0]
        source = source.replace('count(*)', 'unixepoch(at)')
        timeless = (source[source.index('class Orders'):source.index('RAFTCS_PLUGIN')]
                    .replace('Orders', 'Timeless').replace('.orders', '.timeless')
                    .replace(' | RAFTCS_SM_TIME_OF_DAY', ''))
        source = source.replace('RAFTCS_PLUGIN', timeless + 'RAFTCS_PLUGIN')
        path = self.write('both.cpp', source.replace('Orders)', 'Orders, Timeless)'))
        run([CXX, '-std=c++20', f'-I{ROOT}/include', '-shared', '-fPIC', '-o',
             os.path.join(self.plugins, 'orders.so'), path, '-lsqlite3'])
        call = [tool('raftcs'), '-e', self.start(self.plugins), 'call']
        run(call + ['orders', 'tea'])
        self.assertAlmostEqual(int(run(call + ['orders', '--query', ''])), time.time(), delta=3600)
        self.assertRaisesRegex(AssertionError, 'no time of day', run, call + ['timeless', 'tea'])
        self.assertEqual(run(call + ['timeless', '--query', '']).strip(), '')

    def test_sqlite_without_a_revision(self) -> None:
        source = blocks(self.page, 'An SQLite database', 'cpp')[0]
        path = self.write('old.cpp', source.replace(', raftcs_sm::Sqlite::Revision::kThird', ''))
        self.assertRaisesRegex(AssertionError, 'An existing plugin has used Revision::kFirst', run,
                               [CXX, '-std=c++20', '-fsyntax-only', f'-I{ROOT}/include', path])

    def test_cpp_frame(self):
        source = blocks('docs/extend/plugin-guide.md', 'In C++', 'cpp')[0]
        run([CXX, '-std=c++20', '-Wall', '-Wextra', WERROR, '-fsyntax-only',
             f'-I{ROOT}/include', self.write('frame.cpp', source)])


class Sql(Page):
    """docs/use/sql.md."""

    def test_commands(self):
        page = 'docs/use/sql.md'
        self.write('schema.sql', 'create table stock(item text);')
        self.write('orders.csv', 'item,n\nblack tea,2\n')
        self.write('june.csv', 'n;item\n4;oolong\n')
        with sqlite3.connect(os.path.join(self.folder, 'shop.db')) as database:
            database.execute('create table sold(item text)')
        # In place of the program sqlite3, which is no part of this.
        with sqlite3.connect(':memory:') as database:
            database.execute('create table old(item text)')
            dump = self.write('dump.sql', '\n'.join(database.iterdump()))
        os.chmod(self.write('bin/sqlite3', f'#!/bin/sh\ncat {dump}\n'), 0o755)
        path = [os.path.join(BUILD, 'bin'), os.path.join(self.folder, 'bin'), os.environ['PATH']]
        environment = {**os.environ, 'RAFTCS_ENDPOINTS': self.start(),
                       'PATH': os.pathsep.join(path)}
        first = blocks(page, 'SQL on the command line', 'sh')[0]
        printed = blocks(page, 'SQL on the command line', 'text')[0]
        self.assertIn(printed, run(['bash', '-ec', first], env=environment))
        others = ''.join(blocks(page, part, 'sh')[0] for part in ('Scripts', 'Import', 'Export'))
        run(['bash', '-ec', others], env=environment, cwd=self.folder)
        shown = run(['raftcs', 'sql', '-s', 'shop', '-o', 'csv', 'select * from orders'],
                    env=environment)
        self.assertEqual(shown.splitlines()[1:],
                         ['1,green tea,3', '2,black tea,2', '3,oolong,4'])
        self.assertEqual(run(['raftcs', 'sql', '-s', 'shop', '.tables'], env=environment),
                         'old\norders\nsold\nstock\n')
        with sqlite3.connect(os.path.join(self.folder, 'copy.db')) as database:
            self.assertEqual(database.execute('select count(*) from orders').fetchall(), [(3,)])


if __name__ == '__main__':
    cases = {'readme': Readme, 'getting_started': GettingStarted, 'installation': Installation,
             'migration': Migration, 'recipes': Recipes, 'sql': Sql, 'http': Http,
             'sql_from_python': SqlFromPython, 'sql_from_c': SqlFromC, 'plugin_guide': PluginGuide,
             'python_readme': PythonReadme, 'embedding': Embedding, 'c_pages': CPages}
    if len(sys.argv) != 2 or sys.argv[1] not in cases:
        print(__doc__)
        sys.exit(2)
    chosen = unittest.defaultTestLoader.loadTestsFromTestCase(cases[sys.argv[1]])
    sys.exit(0 if unittest.TextTestRunner(verbosity=2).run(chosen).wasSuccessful() else 1)
