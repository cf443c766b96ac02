"""outgrow_a_cluster.py: runs the page on several clusters, with 127.0.0.1 to 3 as its machines.

It uses the bank in C, whose 48 replicas start faster than those of the tutorial's.
"""
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import unittest
import zlib
from pathlib import Path

from pages import BUILD, CC, ROOT, Page, blocks, run, tool

from rig import support

PAGE = 'docs/operate/outgrow-a-cluster.md'
CLUSTERS = (1, 2, 3, 4)
NAMES = [f'guest {i}' for i in range(64)]


def shard_of(name: str) -> int:
    return zlib.crc32(name.encode()) % 16


class OutgrowACluster(Page):
    def setUp(self) -> None:
        super().setUp()
        free = set(support.free_ports(100))
        self.first_port = min(port for port in free if free.issuperset(range(port, port + 10)))
        self.variables = {**self.environment(), 'PYTHONDONTWRITEBYTECODE': '1',
                          'PATH': tool('') + os.pathsep + os.environ['PATH']}
        self.function = self.block('Spread the leaders').splitlines()[0]

    def block(self, heading: str, language: str = 'sh', number: int = 0) -> str:
        text = blocks(PAGE, heading, language)[number].replace('10.0.0.', '127.0.0.')
        ports = {'7000': self.first_port, '7100': self.first_port + 5}
        return re.sub(r'\b7[01]00\b', lambda found: str(ports[found[0]]), text)

    def shell(self, script: str) -> str:
        return run(['bash', '-ec', f'{self.function}\n{script}'], cwd=self.folder,
                   env=self.variables)

    def python(self, text: str) -> str:
        return run([sys.executable, self.write('main.py', text)], env=self.variables)

    def start_machine(self, node: int) -> subprocess.Popen:
        folder = Path(self.folder, f'machine-{node}')
        (folder / 'plugins').mkdir(parents=True)
        shutil.copy(Path(self.folder, 'bank.so'), folder / 'plugins')
        script = self.block('Start the clusters').replace(
            'raftcs-server', ' '.join([*support.WITH_US, 'raftcs-server']))
        script = f"trap 'kill -KILL $(jobs -p); wait' TERM\nid={node}\n{script}wait"
        machine = self.enterContext(subprocess.Popen(
            [*support.WITH_US, 'bash', '-c', script], cwd=folder, env=self.variables,
            stdout=sys.stderr))
        self.addCleanup(machine.send_signal, signal.SIGTERM)
        return machine

    def await_leaders(self, expected: list[int]) -> None:
        def leader(cluster: int) -> int | None:
            shown = self.shell(f'cluster {cluster} -o json leader show 2>/dev/null || true')
            return json.loads(shown or '{}').get('leader')
        support.wait_until(lambda: list(map(leader, CLUSTERS)) == expected,
                           f'the leaders {expected}', seconds=120)

    def accounts(self, cluster: int, shard: int) -> set[str]:
        rows = self.shell(f'cluster {cluster} table scan bank-{shard} accounts')
        return {json.loads(row.split('\t')[0]) for row in rows.splitlines()}

    def open_accounts(self, names: list[str]) -> str:
        return self.python(f'import raftcs\nfrom routing import bank_of\nfor name in {names}:\n'
                           '    bank_of(name).open(name)\n')

    def move_shard(self) -> None:
        """Runs the commands of the page that this one links to. The target has nothing to drop."""
        linked = Path(ROOT, 'docs/operate/move-a-service.md').read_text(encoding='utf-8')
        commands = re.findall(r'^    raftcs -e (old|new):7001 (.*)', linked, flags=re.M)
        places = {'old': (1, 'bank-0-old'), 'new': (2, 'bank-0')}
        for place, command in commands:
            cluster, service = places[place]
            if not command.startswith('service drop'):
                self.shell(f'cluster {cluster} ' + command.replace('bank', service, 1))

    def test_page(self) -> None:
        self.shell(f'{CC} -shared -fPIC -I{ROOT}/include {ROOT}/examples/bank.c -o bank.so '
                   f'-L{BUILD} -lraftcs')
        machines = {node: self.start_machine(node) for node in (1, 2, 3)}
        self.shell(self.block('Spread the leaders'))
        self.await_leaders([1, 2, 3, 1])

        heading = 'Route by a hash of the key'
        self.shell(self.block(heading))
        routing = self.block(heading, 'python')
        self.write('routing.py', routing)
        self.python(self.block(heading, 'python', 1))
        self.open_accounts(NAMES)
        stored = [{name for name in ['ann', *NAMES] if shard_of(name) == shard}
                  for shard in range(16)]
        self.assertTrue(all(stored))
        self.assertEqual([self.accounts(shard % 4 + 1, shard) for shard in range(16)], stored)

        late = next(name for i in range(1000) if shard_of(name := f'late {i}') == 0)
        self.shell(self.block('Move a service'))
        self.move_shard()
        with self.assertRaisesRegex(AssertionError, r'errors\.NotFound'):
            self.open_accounts([late])
        self.write('routing.py', routing.replace('* 4\n', '* 4\nCLUSTER_OF_SHARD[0] = 2\n'))
        self.open_accounts([late])
        self.shell(self.block('Move a service', number=1))
        self.assertEqual(self.accounts(2, 0), stored[0] | {late})

        machines[1].send_signal(signal.SIGTERM)
        self.await_leaders([2, 2, 3, 3])


if __name__ == '__main__':
    unittest.main()
