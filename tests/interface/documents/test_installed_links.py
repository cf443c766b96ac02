"""test_installed_links.py: installs the manual, which needs no build, and follows its links."""
import re
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
PROJECT = f'''cmake_minimum_required(VERSION 4.4)
project(manual NONE)
set(CMAKE_INSTALL_DATADIR share)
include([[{ROOT}/cmake/RaftcsManual.cmake]])
'''
CODE = re.compile(r'^```.*?^```|`[^`\n]+`', re.S | re.M)
# Matches [text](target), and a definition such as "[name]: target".
RELATIVE_LINK = re.compile(r'(?:\]\(|^\[[^\]\n]+\]: +)(?!\w+://)([^)#\s]+)', re.M)


class InstalledManual(unittest.TestCase):
    def test_every_link_leads_to_an_installed_file(self):
        with tempfile.TemporaryDirectory() as folder:
            Path(folder, 'CMakeLists.txt').write_text(PROJECT)
            for arguments in (['-G', 'Ninja', '-S', '.', '-B', 'build'],
                              ['--install', 'build', '--prefix', 'usr', '--component',
                               'development']):
                subprocess.run(['cmake', *arguments], cwd=folder, check=True,
                               stdout=subprocess.DEVNULL)
            manual = Path(folder, 'usr/share/doc/raftcs')
            links = [(page, target) for page in manual.rglob('*.md')
                     for target in RELATIVE_LINK.findall(CODE.sub('', page.read_text()))]
            self.assertIn((manual / 'docs/README.md', 'use/concepts.md'), links)
            self.assertIn((manual / 'tests/sim/README.md', '../../docs/use/guarantees.md'), links)
            dead = [f'{page.relative_to(manual)}: {target}' for page, target in links
                    if not (page.parent / target).exists()]
        self.assertFalse(dead, 'correct these links, or list their targets in RaftcsManual.cmake')


if __name__ == '__main__':
    unittest.main()
