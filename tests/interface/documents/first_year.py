"""first_year.py: the tutorial on table services, the auction, and the pages on tests and moving."""
import json
import re
import shutil
import signal
import subprocess
import sys
import unittest
from pathlib import Path

from first_hour import Installed
from pages import BUILD, CC, ROOT, Page, blocks, run

from rig.table_cluster import TableCluster, raftcs, support


class Steps(Page):
    def setUp(self):
        super().setUp()
        self.variables = {**self.environment(), 'no_proxy': '127.0.0.1'}

    def shell(self, script):
        """Servers that it starts end with it."""
        text = "trap 'kill $(jobs -p) 2>/dev/null || true; wait' EXIT\n" + script
        if '127.0.0.1:7' in text:
            text = Installed.place(text)
        return run(['bash', '-ec', text], cwd=self.folder, env=self.variables)

    def python(self, text):
        return run([sys.executable, self.write('main.py', text)], cwd=self.folder,
                   env=self.variables)


class Tutorial(Steps):
    def block(self, heading, language='sh', number=0):
        return blocks('docs/extend/table-services.md', heading, language)[number]

    def start_dev(self, script):
        script = script.replace('raftcs dev', ' '.join(['exec', *support.WITH_US, 'raftcs dev']))
        dev = self.enterContext(subprocess.Popen(
            ['bash', '-ec', script], cwd=self.folder, text=True, env=self.variables,
            stdout=subprocess.PIPE))
        self.addCleanup(dev.send_signal, signal.SIGINT)
        for line in dev.stdout:
            if 'gateway' in line:
                self.variables['GATEWAY'] = line.split()[-1]
            if found := re.search(r'RAFTCS_ENDPOINTS=(\S+)', line):
                self.variables['RAFTCS_ENDPOINTS'] = found[1]
                return
        self.fail('raftcs dev has exited')

    def transfer(self, cents):
        return self.shell(f'raftcs invoke bank transfer ann bob {cents} 2>&1 || true')

    def extend_the_bank(self, heading):
        head, method, rest = Path(self.folder, 'bank.py').read_text().partition('\n    @raftcs.')
        self.write('bank.py', head + self.block(heading, 'python') + method + rest)
        return self.shell(self.block(heading))

    def add_an_index(self):
        self.extend_the_bank('Add an index')
        self.assertIn('-8750', self.shell('raftcs invoke bank overdrawn'))

    def watch_a_query(self):
        watcher = self.enterContext(subprocess.Popen(
            [sys.executable, '-c', self.block('Watch a query', 'python')], text=True,
            env=self.variables, stdout=subprocess.PIPE))
        self.addCleanup(watcher.kill)
        self.assertEqual(watcher.stdout.readline(), "{'ann': -8750}\n")
        self.shell(self.block('Watch a query'))
        self.assertEqual(watcher.stdout.readline(), '{}\n')

    def test_first_year(self):
        self.write('bank.py', self.block('Write the service', 'python'))
        self.write('test_bank.py', self.block('Test it', 'python'))
        self.assertIn('Ran 1 test', self.shell(self.block('Test it')))

        self.start_dev(self.block('Run it'))
        self.assertRegex(self.shell(self.block('Run it', number=1)),
                         r'\n"[-0-9a-f]{36}"\n{"result":200}\n$')
        client = self.block('Call it from a program', 'python')
        failure = re.escape(re.search('KeyError: .*', client)[0])
        self.assertRegex(self.python(client), rf'^1 no funds\n.*{failure}.*\n\[-50, -200\]\n$')

        self.assertNotIn('not positive', self.transfer(0))
        self.shell(self.block('Fix a bug'))
        self.assertIn('not positive', self.transfer(0))

        self.shell(self.block('Add a field'))
        self.assertNotIn('no funds', self.transfer(9000))
        self.assertEqual(self.shell('raftcs invoke bank balance ann'), '-8750\n')

        self.add_an_index()
        self.watch_a_query()
        self.assertRegex(self.extend_the_bank('Schedule a task'), 'pay +wall')

        with self.subTest('inspect'):
            tables, scan, get, _ = map(self.shell, self.block('Inspect the data').splitlines())
            self.assertRegex(tables, r'(?s)accounts.*history')
            bob = {'owner': 'Bob', 'cents': 250, 'overdraft': 10000}
            rows = [list(map(json.loads, line.split('\t'))) for line in scan.splitlines()]
            self.assertEqual(rows,
                             [['ann', {**bob, 'owner': 'Ann'}], ['bob', bob]])
            self.assertEqual(json.loads(get), bob)
            self.assertIn('-9000', Path(self.folder, 'history.jsonl').read_text())

        self.assertIn('250', self.shell(self.block('Back it up')).splitlines())


class Harness(Steps):
    page = 'docs/extend/testing-services.md'

    def test_python(self):
        self.python(blocks(self.page, 'In Python', 'python')[0])

    def test_c(self):
        self.write('test.c', blocks(self.page, 'In C', 'c')[0])
        self.shell(f'{CC} -I{ROOT}/include -I{ROOT}/examples test.c -L{BUILD} -lraftcs && ./a.out')


class Auction(Steps):
    def test_readme(self):
        """tests/cluster/tables/python/test_python_mypy.py runs its type check."""
        page = 'examples/auction/README.md'
        shutil.copytree(Path(ROOT, page).parent, self.folder, dirs_exist_ok=True)
        self.assertIn('Ran 8 tests', self.shell(blocks(page, 'Test it', 'sh')[0].splitlines()[0]))
        self.assertRegex(self.shell(blocks(page, 'Run it', 'sh')[0]),
                         r'"bidder": ?"bob",\s*"amount": ?"12.50"')


class Moving(Steps):
    def test_from_a_deterministic_service(self):
        page, heading = 'docs/use/migration.md', '7 From a deterministic service to tables'
        export, seating, copy = blocks(page, heading, 'python')
        create, switch = blocks(page, heading, 'sh')
        seats = Path(ROOT, 'examples/seats/seats.py').read_text()
        owners = {f'seat {i}': f'guest {i}' for i in range(1001)}
        with TableCluster(1) as cluster:
            cluster.install(1, 'seats.run', seats.encode())
            cluster.found()
            self.variables['RAFTCS_ENDPOINTS'] = cluster.endpoints()
            client = cluster.connect()
            for call in [each for seat, who in owners.items()
                         for each in (['hold', seat, who, 10**9], ['confirm', seat])]:
                last = client.start_submit('seats', raftcs.msgpack.pack(call))
            last.result()

            cluster.servers[1].stop()
            cluster.install(1, 'seats.run', seats.replace(
                '    def on_timer', export + '\n    def on_timer').encode())
            cluster.servers[1].start()
            cluster.install(1, 'seating.run', seating.encode())
            self.shell(create)
            for _ in range(2):
                self.assertEqual(self.python(blocks(page, 'Migration', 'python')[0] + copy),
                                 '1001 seats\n')
            self.shell(switch)
            moved = cluster.connect().service('seats')
            self.assertEqual(moved.load({}), len(owners))
            for seat in ('seat 0', 'seat 998', 'seat 999', 'seat 1000'):  # both ends of both pages
                self.assertEqual(moved.owner(seat), owners[seat])


if __name__ == '__main__':
    unittest.main()
