"""first_hour.py: tests the pages for newcomers: getting started, installation and migration."""
import compileall
import glob
import os
import re
import shutil
import sys

from pages import BUILD, ROOT, Page, blocks, cluster, run, tool


class Installed(Page):
    """Runs a page's blocks in the environment of a user who has installed raftcs."""

    def setUp(self):
        super().setUp()
        prefix = os.path.join(self.folder, 'usr')
        run(['cmake', '--install', BUILD, '--prefix', prefix])
        library = os.path.dirname(glob.glob(prefix + '/**/libraftcs.so', recursive=True)[0])
        package = glob.glob(prefix + '/lib/python*/*-packages/raftcs')[0]
        # As dpkg and pip do. Otherwise each plugin process compiles the binding while a call waits.
        compileall.compile_dir(package, quiet=1)
        self.tools = {**os.environ, 'PATH': prefix + '/bin:' + os.environ['PATH'],
                      'LD_LIBRARY_PATH': library, 'PKG_CONFIG_PATH': library + '/pkgconfig',
                      'CMAKE_PREFIX_PATH': prefix, 'PYTHONPATH': os.path.dirname(package),
                      'PYTHONDONTWRITEBYTECODE': '1'}

    def script(self, *parts):
        """Runs the parts as one script, and stops the servers that they leave running."""
        at_exit = '[ $? = 0 ] || tail *.log || true; kill $(jobs -p) 2>/dev/null || true; wait'
        text = f"set -e\ntrap '{at_exit}' EXIT\n" + ''.join(parts)
        return run(['bash', self.write('page.sh', text)], cwd=self.folder, env=self.tools)

    @staticmethod
    def place(text):
        """Replaces the ports 7001 to 7003 and 7101 to 7103 of 127.0.0.1 with free ones."""
        for number in (70, 71):
            free = set(cluster.free_ports(100))  # other tests may occupy some ports in the range
            begin = min(port // 10 for port in free
                        if port % 10 == 1 and {port + 1, port + 2} <= free)
            text = re.sub(rf'(127\.0\.0\.1):{number}0', rf'\1:{begin}', text)
        return text


class GettingStarted(Installed):
    page = 'docs/use/getting-started.md'

    def test_page(self):
        """Runs the whole page in order."""
        self.write('pages.py', blocks(self.page, '1 A service on three servers', 'python')[0])
        self.write('visits.py', blocks(self.page, '2 A program', 'python')[0])
        self.write('visits.c', blocks(self.page, '2 A program', 'c')[0])
        headings = ('1 A service on three servers', '2 A program', '3 Kill the leader',
                    '4 Idempotency keys')
        shell = [text for heading in headings for text in blocks(self.page, heading, 'sh')]
        out = self.script(self.place(''.join(shell)))
        out = re.sub('.* Killed .*\n', '', out)  # the shell reports the killed job
        first, second = re.findall(r'^(\d+) visits\n(\d+)$', out, re.M)
        self.assertGreater(int(first[0]), 0)
        self.assertEqual(first[0], first[1])
        self.assertEqual(int(first[0]) + int(second[0]), int(second[1]))
        self.assertEqual(out.splitlines()[-2:], ['1', '1'])

    def test_its_functions_hide_no_program(self):
        """The reader may later run programs of any language in the same shell."""
        shell = ''.join(blocks(self.page, '1 A service on three servers', 'sh'))
        for name in re.findall(r'^(\w+)\(\)', shell, re.M):
            self.assertNotIn(name, ('cargo', 'go', 'node', 'npm', 'python'))
            self.assertIsNone(shutil.which(name))


class Installation(Installed):
    page = 'docs/operate/installation.md'

    def test_settings_of_a_cluster(self):
        """Each of the page's machines is a port on loopback, and has a data directory."""
        script = blocks('docs/operate/run-a-cluster.md', 'Start by hand', 'sh')[0]
        script = re.sub(r'10\.0\.0\.(\d)', r'127.0.0.1:710\1/127.0.0.1:700\1', script)
        script = re.sub(r'(node(\d)/server.toml).*', r'\1 --data data\2 2>/dev/null &', script)
        out = self.script(self.place(script))
        self.assertEqual(len(re.findall(r'^[123] .* ok ', out, re.M)), 3, out)

    def test_building(self):
        for name, example in (('program.c', 'poll_loop.c'), ('tickets.c', 'tickets.c')):
            shutil.copy(os.path.join(ROOT, 'examples', example), os.path.join(self.folder, name))
        self.script(blocks(self.page, 'With pkg-config', 'sh')[0])
        self.script(blocks(self.page, 'Static linking', 'sh')[0])
        found, source, *_, target, plugin = filter(
            None, blocks(self.page, 'From CMake', 'cmake')[0].splitlines())
        self.assertTrue(source.startswith('add_subdirectory'), 'tests/interface/install tests this')
        self.write('CMakeLists.txt', 'cmake_minimum_required(VERSION 4.4)\nproject(page C)\n'
                   f'{found}\nadd_executable(program program.c)\n{target}\n{plugin}\n')
        self.script('cmake -S . -B built && cmake --build built && ls built/tickets.so')


class Migration(Page):
    page = 'docs/use/migration.md'

    def setUp(self):
        super().setUp()
        self.endpoint = self.start()
        self.beginning = blocks(self.page, 'Migration', 'python')[0]

    def run_here(self, kind, text):
        name = self.write('main.py' if kind == 'python' else 'main.sh', text)
        path = os.pathsep.join((self.folder, tool(''), os.environ['PATH']))
        return run([sys.executable, '-B', name] if kind == 'python' else ['bash', '-e', name],
                   cwd=self.folder, env={**self.environment(), 'PATH': path,
                                         'RAFTCS_ENDPOINTS': self.endpoint})

    def raftcs(self, *arguments):
        return run([tool('raftcs'), '-e', self.endpoint, *arguments])

    def stand_in(self, name, text):
        """Installs a fake for a program that the page assumes to exist."""
        os.chmod(self.write(name, text), 0o755)

    def test_own_state(self):
        self.write('state.json', '{"hall": 40, "yard": 90}')
        heading = '1 From in-process state'
        self.assertEqual(self.run_here('python', self.beginning + ''.join(
            blocks(self.page, heading, 'python'))), "b'38' b'45'\n")
        self.stand_in('export-state', '#!/bin/sh\nprintf "seats/hall\\t12\\nseats/yard\\t7\\n"\n')
        lock, load = blocks(self.page, '2 From custom replication', 'sh')
        self.assertRegex(self.run_here('sh', lock), r'^primary with token \d+\n$')
        self.run_here('sh', load)
        self.assertEqual(self.raftcs('kv', 'get', 'seats/yard'), '7\n')

    def test_other_stores(self):
        """Fakes supply the output of etcd 3.4 and Consul, and the API of kazoo."""
        self.write('import.py', self.beginning + blocks(
            self.page, '3 Import from another store', 'python')[0])
        self.stand_in('etcdctl', """#!/bin/sh
echo '{"header":{"revision":4},"kvs":[{"key":"Y29sb3Vy","mod_revision":2,"value":"Ymx1ZQ=="},'
echo '{"key":"ZW1wdHk=","mod_revision":3},{"key":"Ynl0ZXM=","mod_revision":4,"value":"YQli/w=="}]}'
""")
        self.stand_in('consul', """#!/bin/sh
echo '[{"key":"config/host","flags":0,"value":"ZGItMg=="}]'
""")
        self.write('kazoo/__init__.py', '')
        self.write('kazoo/client.py', """
from types import SimpleNamespace
NODES = {"/": b"", "/app": b"", "/app/port": b"5432", "/app/me": b"x", "/zookeeper": b"own"}
class KazooClient:
    def __init__(self, hosts): pass
    def start(self): pass
    def stop(self): pass
    def get(self, path): return NODES[path], SimpleNamespace(ephemeralOwner=int(path == "/app/me"))
    def get_children(self, path):
        below = path.rstrip("/") + "/"
        return [n[len(below):] for n in NODES if n.startswith(below) and n != "/"
                and "/" not in n[len(below):]]
""")
        self.assertEqual(self.run_here('sh', blocks(self.page, '4 From etcd', 'sh')[0]), '3 keys\n')
        said = self.run_here('sh', blocks(self.page, '6 From Consul', 'sh')[0])
        self.assertEqual(said, '1 keys\n')
        self.assertEqual(self.run_here('python', self.beginning + blocks(
            self.page, '4 From etcd', 'python')[0]), 'was there: blue\n')
        self.run_here('python', self.beginning + blocks(self.page, '5 From ZooKeeper', 'python')[0])
        # The last line is a summary.
        self.assertEqual(self.raftcs('kv', 'dump').splitlines()[:-1], [
            '/app/port\t5432', 'bytes\ta\\tb\udcff', 'colour\tblue', 'config/host\tdb-2',
            'empty\t'])
