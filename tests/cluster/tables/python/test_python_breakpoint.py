"""Python's breakpoint() in a method: what a node reports, and the ways that debugging.md gives."""
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from rig.table_cluster import ROOT, TableCluster, program, raftcs

PAGE = (ROOT / 'docs/extend/debugging.md').read_text()
WITH_TABLES = '''
    @raftcs.service('org.example.tabled', timeout_ms=60_000)
    class Service:
        counts = raftcs.Table(str, int)

        @raftcs.command
        def double(self, ctx: raftcs.Context, number: int) -> int:
            if number > 0:
                breakpoint()
            return 2 * number
'''
DETERMINISTIC = '''
    @raftcs.service('org.example.plain')
    class Service:
        @raftcs.command
        def double(self, ctx: raftcs.Context, number: int) -> int:
            breakpoint()
            return 2 * number
'''


def run(source, typed=''):
    with tempfile.TemporaryDirectory() as folder:
        script = Path(folder, 'debug.py')
        script.write_text(source)
        return subprocess.run([sys.executable, script], input=typed, stdout=subprocess.PIPE,
                              text=True, check=True, timeout=120).stdout


class OnANode(unittest.TestCase):
    def test_the_failure_says_how_to_stop(self):
        with TableCluster(1) as cluster:
            cluster.install(1, 'tabled.run', program(WITH_TABLES))
            cluster.install(1, 'plain.run', program(DETERMINISTIC))
            cluster.found()
            client = cluster.connect()
            with self.assertRaisesRegex(raftcs.errors.PluginFailed,
                                        r'BdbQuit \(tabled.run:\d+\).*terminal.*raftcs.Harness'):
                client.service('tabled').double(21)
            self.assertEqual(client.service('tabled').double(0), 0)
            client.start_submit('plain', raftcs.msgpack.pack(['double', 21]))
            cluster.wait('the halt', lambda: cluster.fault(1, 'plain'))
            self.assertRegex(cluster.fault(1, 'plain')['text'],
                             'BdbQuit.*terminal.*raftcs.TestCluster')


class InATest(unittest.TestCase):
    def test_the_example_of_the_page_stops_in_its_method(self):
        example, = re.findall('```python\n(.*?)```', PAGE, re.S)
        output = run(example, 'p cents, self.balances["ann"]\ncontinue\n')
        self.assertIn('(Pdb) (500, 500)', output)

    def test_a_deterministic_method_stops_on_a_test_cluster(self):
        source = program(DETERMINISTIC).decode().replace('raftcs.serve(Service)', '''
with raftcs.TestCluster(1, [Service]) as cluster:
    print('result', cluster.client().service(Service).double(21))''')
        self.assertRegex(run(source, 'p number\ncontinue\n'), r'(?s)\(Pdb\) 21\n.*result 42')

    def test_a_failure_loads_no_debugger(self):
        source = program(WITH_TABLES.replace('breakpoint()', '1 / 0')).decode()
        output = run(source.replace('raftcs.serve(Service)', '''
import sys
try:
    raftcs.Harness(Service).service(Service).double(1)
except raftcs.errors.PluginFailed as error:
    print(error, {'bdb', 'pdb'} & set(sys.modules))'''))
        self.assertRegex(output, r'division by zero \(debug.py:\d+\) set\(\)')


if __name__ == '__main__':
    unittest.main()
