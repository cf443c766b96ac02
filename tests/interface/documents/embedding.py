"""embedding.py: runs the examples of the pages on embedding and debugging."""
import os
import re
import shutil
import subprocess
import unittest
from pathlib import Path

from pages import BUILD, CC, ROOT, Page, blocks, run, tool

WERROR = os.environ.get('RAFTCS_WERROR_FLAG', '-Werror')
EMBEDDING = 'docs/extend/embedding.md'
DEBUGGING = 'docs/extend/debugging.md'


class Embedding(Page):
    def shell(self, script: str) -> subprocess.CompletedProcess[str]:
        variables = {**self.environment(), 'PKG_CONFIG_PATH': self.folder, 'DEBUGINFOD_URLS': '',
                     'PATH': tool('') + os.pathsep + os.environ['PATH']}
        return subprocess.run(['sh', '-ec', script], cwd=self.folder, env=variables, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=90)

    def test_three_nodes(self) -> None:
        section = (EMBEDDING, 'Three nodes in one program')
        self.write('nodes.c', blocks(*section, 'c')[0])
        self.write('raftcs.pc', 'Name: raftcs\nDescription: built\nVersion: 0\n'
                   f'Libs: -L{BUILD} -lraftcs\nCflags: -I{ROOT}/include -Wall {WERROR}\n')
        done = self.shell(blocks(*section, 'sh')[0])
        self.assertEqual((done.returncode, done.stdout), (0, 'take 1\ntake 2\nlast 2\n'))

    def test_the_excerpts_are_from_the_example(self) -> None:
        source = ' '.join(Path(ROOT, 'examples/mirror/mirror.c').read_text('utf-8').split())
        page = Path(ROOT, EMBEDDING).read_text('utf-8')
        excerpts = set(re.findall(r'^```c\n(.*?)^```', page, flags=re.S | re.M))
        excerpts -= set(blocks(EMBEDDING, 'Three nodes in one program', 'c'))
        self.assertTrue(excerpts)
        for excerpt in excerpts:
            self.assertIn(' '.join(excerpt.split()), source)

    def record_a_command_and_break_the_plugin(self) -> None:
        source = Path(ROOT, 'examples/tickets.c').read_text('utf-8')
        broken = source.replace('tickets_t* tickets = sm;', 'tickets_t* volatile tickets = NULL;')
        for name, text in (('plugins/tickets', source), ('tickets', broken)):
            run([CC, '-g', '-shared', '-fPIC', f'-I{ROOT}/include', self.write(f'{name}.c', text),
                 '-o', f'{self.folder}/{name}.so'])
        run([tool('raftcs'), '-e', self.start(f'{self.folder}/plugins'), 'call', 'tickets', 'one'])
        run([tool('raftcs'), '-e', self.cluster.endpoints, 'status', '--converged'])
        self.cluster.kill(1)
        os.symlink(f'{self.cluster.folder}/node1', f'{self.folder}/node-1')

    def test_replay(self) -> None:
        self.record_a_command_and_break_the_plugin()
        done = self.shell(blocks(DEBUGGING, 'Replay the log', 'sh')[0])
        self.assertRegex(done.stdout, r'crashed.* in apply.* entry \d+')

    @unittest.skipUnless(shutil.which('gdb'), 'needs gdb')
    def test_backtrace(self) -> None:
        self.record_a_command_and_break_the_plugin()
        done = self.shell(blocks(DEBUGGING, 'Use a debugger', 'sh')[0])
        self.assertRegex(done.stdout, r'#0 .*apply .*tickets\.c:\d+')
