"""storage_engines.py: runs the page on storage engines, and the README of examples/rocksdb."""
import re
import shutil
import unittest
from pathlib import Path

from pages import BUILD, ROOT, Page, blocks, cluster, run, tool

EXAMPLE = Path(ROOT, 'examples/rocksdb')


class StorageEngines(Page):
    def shell(self, script: str) -> list[str]:
        """The lines that it prints. It gets free ports, and `raftcs dev` is stopped at its end."""
        self.write('raftcs.pc', 'Name: raftcs\nDescription: built\nVersion: 0\n'
                   f'Libs: -L{BUILD} -lraftcs\nCflags: -I{ROOT}/include\n')
        free = set(cluster.free_ports(100))
        first = min(port for port in free if free.issuperset(range(port, port + 10)))
        script = re.sub(r'\b7001\b', str(first), script).replace(' &\n', ' >dev.log 2>&1 &\n')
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

    def test_the_example_embedded(self) -> None:
        printed = self.example('Embedded')
        self.assertEqual([line for line in printed if line.startswith('ok')], ['ok 1', 'ok 2'])

    def test_the_example_is_short(self) -> None:
        lines = sum(len(path.read_text('utf-8').splitlines()) for path in EXAMPLE.glob('*.?pp'))
        self.assertLessEqual(lines, 200)


if __name__ == '__main__':
    unittest.main()
