"""raftcs-plugin-check and `raftcs dev` with table services, and the reasons for failed loads."""
import json
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

from rig.table_cluster import TableCluster, program
from tools_support import shop

from rig import support

NOTES = '''
    @raftcs.service('org.test.notes')
    class Service:
        notes = raftcs.Table(str, str)

        @raftcs.command
        def add(self, ctx: raftcs.Context, name: str) -> int:
            self.notes[name] = ''
            return RESULT
    '''


class InFolder(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def write(self, name, content):
        path = self.folder / name
        path.parent.mkdir(exist_ok=True)
        incoming = path.with_name('.incoming')
        incoming.write_bytes(content)
        incoming.chmod(0o755)
        return incoming.rename(path)


class PluginCheck(InFolder):
    def check(self, code, *words):
        command = ['raftcs-plugin-check', '--timeout', '60000', '--count', '30', *words]
        done = subprocess.run(command, text=True, stdout=subprocess.PIPE, check=False)
        self.assertEqual(done.returncode, code, done.stdout)
        return done.stdout

    def test_clocks_and_coins_are_allowed(self):
        report = self.check(0, self.write('shop.so', shop()))
        self.assertRegex(report, r'calls: \d+ done, 0 refused, 0 failed\nok   state outside tables')

    def test_the_warnings_of_a_binding_are_shown(self):
        report = self.check(0, self.write('shop.so', shop(r'WARNINGS="one\ntwo"')))
        self.assertRegex(report, 'rows: one\n.* rows: two')

    def test_state_that_shows_only_in_a_row(self):
        self.assertIn('FAIL state outside tables: in the stored rows, tables.counts',
                      self.check(1, self.write('shop.so', shop('COUNTS_IN_MEMORY'))))

    def test_state_in_a_program(self):
        plugin = self.write('notes.run', program(
            '\n    seen = []' + NOTES.replace('RESULT', 'seen.append(name) or len(seen)')))
        self.assertRegex(self.check(1, plugin), 'FAIL state outside tables: in the call.*add')

    def test_state_that_the_binding_refuses(self):
        plugin = self.write('notes.run', program(NOTES.replace("notes[name] = ''", 'last = name')))
        self.assertRegex(self.check(1, plugin), 'no call of add succeeded.*last')

    def test_against(self):
        old = self.write('old.so', shop())
        for name, row, code, text in (
                ('added', '{owner: str, cents: int = 0, age: int = 0}', 0, 'ok   schema'),
                ('changed', '{owner: int}', 1, "table 'accounts', field 'owner': its type is str")):
            new = self.write(f'{name}.so', shop(f'ACCOUNT="{row}"'))
            self.assertIn(text, self.check(code, '--against', old, new))
        first = self.write('first.run', program(NOTES))
        second = self.write('second.run', program(NOTES.replace('(str, str)', '(int, str)')))
        self.assertIn('its key is str', self.check(1, '--against', first, second))
        self.assertIn('no table service of the type', self.check(1, '--against', old, first))

    def test_against_says_that_it_reads_no_data(self):
        old = self.write('old.so', shop())
        self.assertNotIn('--data', self.check(0, '--against', old, old))
        self.assertIn('warn data: --data is not used',
                      self.check(0, '--against', old, old, '--data', self.folder))


class Dev(InFolder):
    def start(self, *options):
        self.log = self.folder / 'dev.log'
        with self.log.open('w') as log:
            dev = self.enterContext(subprocess.Popen(
                [*support.WITH_US, 'raftcs', '-o', 'json', 'dev', '--plugins', 'plugins', '--data',
                 'data', *options], cwd=self.folder, stdout=subprocess.PIPE, stderr=log))
        self.addCleanup(dev.terminate)
        self.endpoints = json.loads(dev.stdout.readline())['endpoints']
        return dev

    def add(self, name='a'):
        return support.cli('-e', self.endpoints, 'invoke', 'notes', 'add', name).stdout

    def shows(self, text):
        support.wait_until(lambda: text in self.log.read_text(), text)

    def deploy(self, result):
        self.write('plugins/notes.run',
                   program('\n    import helper' + NOTES.replace('RESULT', result)))

    def test_a_source_file_without_a_plugin_is_reported(self):
        self.write('plugins/notes.py', program(NOTES))
        self.start('--nodes', '1')
        self.assertRegex(self.log.read_text(), r'notes\.py is not a plugin.* notes\.run')

    def test_reloading_and_keeping(self):
        self.deploy('print("hello from", name) or helper.NUMBER')
        dev = self.start('--nodes', '1')
        self.shows("No module named 'helper'")
        for number in (1, 22):
            self.write('plugins/helper.py', f'NUMBER = {number}'.encode())
            support.wait_until(lambda: self.add() == f'{number}\n', 'the module')
        self.shows('hello from a')
        self.deploy('{"a": 3, "b": len(self.notes)}[name] // (name != "b")')
        support.wait_until(lambda: self.add() == '3\n', 'the plugin')
        for name, exception in (('b', 'ZeroDivisionError'), ('c', 'KeyError')):
            self.add(name)
            self.shows(exception)
        self.assertNotIn('is not a plugin', self.log.read_text())
        self.assertNotIn('state {', self.log.read_text())
        dev.terminate()
        self.assertEqual(dev.wait(), 0)
        self.start()
        rows = support.cli('-e', self.endpoints, 'table', 'scan', 'notes', 'notes').stdout
        self.assertEqual(rows, '"a"\t""\n')
        self.assertEqual(support.cli('dev', '--data', self.folder).returncode, 2)


class LoadErrors(InFolder):
    def check(self, sources, first_line):
        """`sources` has the parts of the reason for each source."""
        with TableCluster(1, ['plugins.timeout_ms=60000']) as cluster:
            for i, source in enumerate(sources):
                cluster.install(1, f'p{i}.run', f'{first_line}\n{source}\n'.encode())
            cluster.found((1,))
            listed = json.loads(cluster.must('-o', 'json', 'plugin', 'list').stdout)
        errors = {each['file']: each['error'] for each in listed}
        for i, parts in enumerate(sources.values()):
            for part in parts:
                self.assertIn(part, errors[f'p{i}.run'])
            self.assertNotRegex(errors[f'p{i}.run'], r'Node\.js v|\bat \S+\(|Traceback')

    def test_python(self):
        self.check({'def f(:': ['SyntaxError', 'p0.run", line 2'],
                    'raise ValueError("first\\nsecond")': ['ValueError: first | second']},
                   '#!/usr/bin/env python3')

    @unittest.skipUnless(shutil.which('node'), 'needs node')
    def test_node(self):
        self.check({'let = = 1': ['SyntaxError', 'p0.run:2'],
                    'require("./absent")': ["Cannot find module './absent'"]},
                   '#!/usr/bin/env node')

    @unittest.skipUnless(shutil.which('javac'), 'needs a JDK')
    def test_java(self):
        source = self.write('Shop.java', b'''public class Shop {
            static int port = Integer.parseInt("x");
            public static void main(String[] arguments) {} }''')
        subprocess.run(['javac', source], check=True)
        self.check({f'exec java -cp {self.folder} Shop': ['NumberFormatException: For input'],
                    'exec java Absent': ['Could not find or load main class Absent']}, '#!/bin/sh')


if __name__ == '__main__':
    unittest.main()
