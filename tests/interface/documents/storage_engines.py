"""storage_engines.py: runs the page on storage engines, and the README of examples/rocksdb."""
import re
import shutil
import unittest
from pathlib import Path

from pages import BUILD, ROOT, Page, blocks, cluster, run, tool

EXAMPLE = Path(ROOT, 'examples/rocksdb')


class StorageEngines(Page):
    def shell(self, script: str) -> list[str]:
        """The lines that it prints. It gets free ports, and its servers are stopped at its end."""
        self.write('raftcs.pc', 'Name: raftcs\nDescription: built\nVersion: 0\n'
                   f'Libs: -L{BUILD} -lraftcs\nCflags: -I{ROOT}/include -I{ROOT}/bindings/cpp\n')
        free = set(cluster.free_ports(100))
        first = min(port for port in free
                    if port % 10 == 1 and free.issuperset(range(port, port + 30)))
        tens = {'700': first // 10, '710': first // 10 + 1, '638': first // 10 + 2}
        script = re.sub(r'\b(700|710|638)(?=\d\b|\$1)', lambda found: str(tens[found[1]]), script)
        script = script.replace(' &\n', ' >>dev.log 2>&1 &\n')
        # On a pipe, a reply has no newline.
        script = re.sub(r'^(raftcs call[^#\n]*)', r'\1; echo ', script, flags=re.M)
        variables = {**self.environment(), 'PKG_CONFIG_PATH': self.folder}
        variables['PATH'] = f'{tool("")}:{variables["PATH"]}'
        stop = "trap 'kill $(jobs -p) 2>/dev/null || true; wait' EXIT\n"
        return run(['bash', '-ec', stop + script], cwd=self.folder, env=variables).splitlines()

    def example(self, heading: str) -> list[str]:
        shutil.copytree(EXAMPLE, self.folder, dirs_exist_ok=True)
        return self.shell(''.join(blocks('examples/rocksdb/README.md', heading, 'sh')))

    def test_the_page(self) -> None:
        section = ('docs/extend/storage-engines.md', 'A counter on RocksDB')
        self.write('visits.cpp', blocks(*section, 'cpp')[0])
        printed = self.shell(blocks(*section, 'sh')[0])
        self.assertEqual([line for line in printed if line.isdigit()], ['1', '2', '2'])
        self.assertIn(b'.sst', Path(self.folder, 'visits.backup').read_bytes())

    def test_the_example_as_a_plugin(self) -> None:
        self.assertEqual(self.example('As a plugin')[-3:], ['blue', '1', '1'])

    def test_the_example_as_a_server(self) -> None:
        printed = self.example('As a server')
        self.assertEqual(printed[:6], ['PONG', 'PONG', 'PONG', 'OK', 'blue', '1'])
        self.assertEqual(sum('requests per second' in line for line in printed), 3)

    def test_the_example_is_short(self) -> None:
        def lines(pattern: str) -> int:
            return sum(len(path.read_text('utf-8').splitlines()) for path in EXAMPLE.glob(pattern))

        self.assertLessEqual(lines('*.?pp'), 200)
        self.assertLessEqual(lines('server/keyspace.hpp'), 210)
        self.assertLessEqual(lines('server/*.?pp') - lines('server/keyspace.hpp'), 420)


if __name__ == '__main__':
    unittest.main()
