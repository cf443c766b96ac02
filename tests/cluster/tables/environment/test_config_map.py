"""A Kubernetes ConfigMap as the plugins directory: a read-only mount, and its atomic update."""
import json
import os
import shutil
import signal
import unittest
from pathlib import Path

from rig.table_cluster import BUILD, BUILT, ROOT, TableCluster, program, support
from rig import namespaces

TABLES = '''
    from wording import WORD

    @raftcs.service('org.test.words', timeout_ms=30_000)
    class Service:
        words = raftcs.Table(int, str)

        @raftcs.command
        def add(self, ctx: raftcs.Context) -> list[str]:
            self.words[len(self.words)] = WORD
            return list(self.words.values())
'''


class ConfigMap:
    """Writes its files as the kubelet does."""

    def __init__(self, folder: Path, mode: int) -> None:
        self.source, self.mount, self.mode = folder / 'source', folder / 'mount', mode
        self.source.mkdir(parents=True)
        self.source.chmod(0o777)
        namespaces.bind_read_only(self.source, self.mount)
        self.updates = 0

    def update(self, files: dict[str, bytes]) -> None:
        self.updates += 1
        data = self.source / f'..{self.updates}'
        data.mkdir()
        for name, content in files.items():
            (data / name).write_bytes(content)
            (data / name).chmod(self.mode)
        (self.source / '..data_tmp').symlink_to(data.name)
        (self.source / '..data_tmp').rename(self.source / '..data')
        for name in files:
            if not (self.source / name).is_symlink():
                (self.source / name).symlink_to(f'..data/{name}')
        if self.updates > 1:
            shutil.rmtree(self.source / f'..{self.updates - 1}')


class PluginsDirectory(unittest.TestCase):
    def start(self, plugins: Path) -> None:
        self.cluster = self.enterContext(TableCluster(1))
        Path(self.cluster.folder, 'plugins-1').symlink_to(plugins)
        self.cluster.found()

    def run_cli(self, *arguments: object) -> str:
        return str(self.cluster.must(*arguments, timeout_ms=90_000).stdout.strip())

    def plugins(self) -> dict[str, str]:
        listed = json.loads(self.run_cli('-o', 'json', 'plugin', 'list', '--here'))
        return {each['file']: each.get('error') or each['state'] for each in listed}

    def test_every_kind_of_plugin_through_an_update(self) -> None:
        volume = ConfigMap(FOLDER / 'kinds', 0o555)
        files = {'kv.so': (BUILD / 'plugins-out/kv.so').read_bytes(),
                 'sum.so': (BUILD / 'plugins-hostile/sum_1.so').read_bytes(),
                 'seats.run': (ROOT / 'examples/seats/seats.py').read_bytes(),
                 'bank.so': (BUILT / 'tables_bank_1.so').read_bytes(),
                 'words.run': program(TABLES), 'wording.py': b'WORD = "old"'}
        volume.update(files)
        self.start(volume.mount)
        self.run_cli('kv', 'put', 'colour', 'blue')
        self.assertEqual(self.run_cli('call', 'sum', 5), '5')
        self.run_cli('invoke', 'seats', 'hold', 'A1', 'ann', 600_000)
        self.run_cli('invoke', 'bank', 'open', 'ann', 7)
        self.assertEqual(json.loads(self.run_cli('invoke', 'words', 'add')), ['old'])

        volume.update({**files, 'bank.so': (BUILT / 'tables_bank_2.so').read_bytes(),
                       'wording.py': b'WORD = "new"',
                       'counter.so': (BUILD / 'plugins-out/counter.so').read_bytes()})
        support.wait_until(lambda: self.run_cli('invoke', 'bank', 'version') == '2', 'bank 2')
        support.wait_until(lambda: 'new' in self.run_cli('invoke', 'words', 'add'), 'new words')
        self.assertEqual(self.plugins(), {
            **dict.fromkeys(('kv.so', 'sum.so', 'seats.run'), 'replaced'),
            **dict.fromkeys(('bank.so', 'words.run', 'counter.so'), 'loaded')})

        # The files that the deterministic services were loaded from are gone now.
        server = self.cluster.servers[1]
        for pid in support.processes_of(server.process.pid):
            if any(name in Path(f'/proc/{pid}/cmdline').read_text()
                   for name in ('sum.so', 'seats.run', '/proc/self/fd')):
                os.kill(pid, signal.SIGKILL)
        for total in ('6', '7'):
            self.assertEqual(self.run_cli('call', 'sum', 1), total)
            self.assertEqual(self.run_cli('invoke', 'seats', 'owner', 'A1'), '"ann"')
            self.assertEqual(self.run_cli('invoke', 'bank', 'total'), '7')
            self.assertEqual(self.run_cli('kv', 'get', 'colour'), 'blue')
            self.run_cli('status', '--converged')
            self.assertEqual(server.stop(), 0)
            server.start()
        self.assertEqual(set(self.plugins().values()), {'loaded'})

    def test_mode_777_needs_a_read_only_mount(self) -> None:
        volume = ConfigMap(FOLDER / 'modes', 0o777)
        volume.update({'sum.so': (BUILD / 'plugins-hostile/sum_1.so').read_bytes()})
        with self.assertRaisesRegex(AssertionError, 'the plugins directory is world-writable'):
            self.start(volume.source)
        self.start(volume.mount)
        self.assertEqual(self.run_cli('call', 'sum', 5), '5')

    def test_links_must_stay_inside_and_safe(self) -> None:
        plugins = FOLDER / 'links'
        for name, target in (('out.so', '../links-beside'), ('open.so', 'open/below'),
                             ('good.so', 'versions/1'), ('mode.so', 'versions/2')):
            (plugins / target).mkdir(parents=True)
            shutil.copy(BUILD / 'plugins-out/kv.so', plugins / target / name)
            (plugins / name).symlink_to(f'{target}/{name}')
        (plugins / 'open').chmod(0o777)
        (plugins / 'mode.so').chmod(0o777)
        self.start(plugins)
        self.assertEqual(self.plugins(), {
            'good.so': 'loaded', 'mode.so': 'it is world-writable',
            'out.so': 'it is a link that leads out of the directory',
            'open.so': f'it is a link into the world-writable directory {plugins}/open'})


if __name__ == '__main__':
    FOLDER = namespaces.enter()
    unittest.main()
