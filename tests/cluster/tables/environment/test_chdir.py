"""Relative paths in settings keep their meaning after a chdir."""
import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from rig.table_cluster import BUILD, BUILT, raftcs, support

from raftcs import sql
from raftcs.kv import Kv
from raftcs.locks import Lock

SETTINGS = {'server.id': 1, 'server.data': 'data', 'server.plugins': './plugins',
            'server.client_listen': '127.0.0.1:0', 'server.peer_listen': '127.0.0.1:0',
            'log.segment_bytes': 65536, 'snapshot.entries': 50}
KEYS = {'security.key': 'node.key', 'security.server_keys': 'node.pub'}


class Chdir(unittest.TestCase):
    def setUp(self) -> None:
        self.home = Path(self.enterContext(tempfile.TemporaryDirectory(prefix='raftcs-chdir-')))
        self.addCleanup(os.chdir, os.getcwd())
        os.chdir(self.home)
        support.plugins_only(self.home / 'plugins')
        os.mkdir('elsewhere')

    def check_that_writes_survive(self) -> None:
        with raftcs.Server(SETTINGS) as node:
            kv = Kv(node.client())
            os.chdir('elsewhere')
            for i in range(150):
                kv.put(f'key{i}', bytes(2000))
        os.chdir(self.home)
        with raftcs.Server(SETTINGS) as node:
            kv = Kv(node.client())
            self.assertEqual([i for i in range(150) if kv.get(f'key{i}') is None], [])

    def test_the_node_keeps_its_data_directory(self) -> None:
        self.check_that_writes_survive()

    def test_another_data_directory_gets_no_writes(self) -> None:
        with raftcs.Server({**SETTINGS, 'server.data': 'elsewhere/data'}):
            pass
        self.check_that_writes_survive()

    def test_the_directory_at_the_start_counts(self) -> None:
        os.chdir('elsewhere')
        node = raftcs.Server(SETTINGS)
        os.chdir(self.home)
        with node:
            self.assertEqual(os.listdir('elsewhere'), [])

    def test_plugins_and_their_host_are_found(self) -> None:
        shutil.copy(BUILT / 'tables_tally.so', 'plugins')
        os.symlink(BUILD, 'build')
        script = f'''import os, raftcs
with raftcs.Server({SETTINGS | {'server.auto_services': False, 'plugins.in_node': ''}}) as node:
    os.chdir('elsewhere')
    client = node.client()
    client.admin('service_create', {{'name': 'tally', 'type': 'org.example.tally'}})
    assert client.service('tally').add('a', 2) == 2
    os.waitpid(-1, os.WNOHANG)  # fails without a worker process'''
        subprocess.run([sys.executable, '-c', script], check=True, timeout=120,
                       env={**os.environ, 'RAFTCS_LIBRARY': 'build/libraftcs.so', 'PATH': ''})

    def test_a_directory_below_a_closed_one_works_and_is_never_exchanged(self) -> None:
        os.chdir('elsewhere')
        plugins = support.plugins_only(self.enterContext(tempfile.TemporaryDirectory()))
        self.addCleanup(self.home.chmod, 0o700)
        self.home.chmod(0)
        script = f'''import os, shutil, raftcs.kv
with raftcs.Server({SETTINGS | {'server.plugins': plugins}}) as node:
    client = node.client()
    assert raftcs.kv.Kv(client).incr('n') == 1
    shutil.copytree('data', 'other/data')
    before = list(os.walk('other'))
    os.chdir('other')
    try:
        client.admin('snapshot')
    except raftcs.errors.IoOutcomeUnknown as error:
        assert 'has left its working directory' in str(error), error
    client.close(keep_session=True)
os.chdir('..')
assert list(os.walk('other')) == before'''
        unprivileged = ['setpriv', '--bounding-set=-all', '--inh-caps=-all'] * (os.geteuid() == 0)
        subprocess.run([*unprivileged, sys.executable, '-c', script], check=True, timeout=120)

    def test_keys_below_a_closed_directory_are_never_exchanged(self) -> None:
        os.chdir('elsewhere')
        self.assertEqual(support.cli('keygen', 'node').returncode, 0)
        Path('allow').write_text(f'{Path("node.pub").read_text().strip()} node peer,admin\n')
        shutil.copytree('.', 'other')
        self.addCleanup(self.home.chmod, 0o700)
        self.home.chmod(0)
        settings = SETTINGS | KEYS | {'security.allow': 'allow', 'server.plugins': ''}
        script = f'''import os, unittest, raftcs
with raftcs.Server({settings}) as node:
    os.chdir('other')
    unittest.TestCase().assertRaisesRegex(Exception, 'has left its working', node.reload)'''
        unprivileged = ['setpriv', '--bounding-set=-all', '--inh-caps=-all'] * (os.geteuid() == 0)
        subprocess.run([*unprivileged, sys.executable, '-c', script], check=True, timeout=120)

    def start_with_keys(self) -> raftcs.Server:
        self.assertEqual(support.cli('keygen', 'node').returncode, 0)
        Path('allow').write_text(f'{Path("node.pub").read_text().strip()} node peer,admin,write\n')
        return self.enterContext(raftcs.Server({**SETTINGS, **KEYS, 'security.allow': 'allow'}))

    def test_the_node_finds_its_keys(self) -> None:
        node = self.start_with_keys()
        os.chdir('elsewhere')
        node.reload()
        self.assertEqual(Kv(node.client()).incr('n'), 1)

    def test_a_lock_finds_its_keys(self) -> None:
        settings = {**KEYS, 'client.endpoints': self.start_with_keys().info().client_address}
        locks = [Lock(settings, 'a'), Lock(raftcs.Config(settings), 'b')]
        os.chdir('elsewhere')
        for lock in locks:
            with lock:
                self.assertGreater(lock.fence, 0)

    @unittest.skipUnless((BUILD / 'plugins-out/sql.so').exists(), 'needs SQLite')
    def test_a_change_feed_finds_its_keys(self) -> None:
        shutil.copy(BUILD / 'plugins-out/sql.so', 'plugins')
        db = sql.connect({**KEYS, 'client.endpoints': self.start_with_keys().info().client_address})
        self.addCleanup(db.close)
        db.execute('create table t(n integer primary key)')
        os.chdir('elsewhere')
        db.follow('t').close()


if __name__ == '__main__':
    unittest.main()
