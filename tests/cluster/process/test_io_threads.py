#!/usr/bin/env python3
"""network.io_threads: real nodes with several I/O threads, and who fixes their number."""
import contextlib
import multiprocessing
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import textwrap
import unittest
from collections.abc import Iterator
from pathlib import Path

from rig import support
from rig.checkout import BUILD, ROOT
from rig.suite import errors, kv, raftcs

SETTING = 'network.io_threads'
CLIENTS = 12
FORK = multiprocessing.get_context('fork')
EIGHT_CORES = ['env', f'LD_PRELOAD={BUILD}/tests/cluster/process/eight_cores.so']
SMALL_LOG = ['log.segment_bytes=1MiB']


def io_threads(pid: int) -> list[str]:
    """The status files of a process's I/O threads. A server has one more, for its peers."""
    found = []
    for path in Path(f'/proc/{pid}/task').glob('*/status'):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # it has just exited
            found.append(path.read_text(encoding='utf-8'))
    return [status for status in found if 'ZMQbg/IO/' in status]


def await_io_threads(pid: int, count: int) -> None:
    """A thread sets its name after it has started."""
    support.wait_until(lambda: len(io_threads(pid)) == count, f'{count} I/O threads')


def connections_by_poller(pid: int, port: int) -> list[int]:
    """Counts the connections to this port in each epoll set that has any: one for each thread."""
    inodes = set()
    tables = ''.join(path.read_text(encoding='ascii') for path in Path('/proc/net').glob('tcp*'))
    for line in tables.splitlines():
        fields = line.split()
        if fields[1].endswith(f':{port:04X}') and fields[3] == '01':  # established
            inodes.add(f'{int(fields[9]):x}')
    counts = []
    for path in Path(f'/proc/{pid}/fdinfo').iterdir():
        with contextlib.suppress(FileNotFoundError):
            watched = re.findall(r'^tfd:.* ino:(\w+)', path.read_text(encoding='ascii'), re.M)
            counts.append(len(inodes.intersection(watched)))
    return [count for count in counts if count]


class WithFolder(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(prefix='raftcs-test-')))


class FourThreads(WithFolder):
    """Clients and servers have four threads each."""

    @contextlib.contextmanager
    def counting(self, cluster: support.Cluster, keys: dict[str, str]) -> Iterator[None]:
        """Clients count until the block ends, and read replies that libzmq frees on its threads.

        The clients of one process would share a connection. They start one by one, because libzmq
        balances only the connections that its threads have taken over.
        """
        has_started, is_over = FORK.Semaphore(0), FORK.Event()

        def count(key: str) -> None:
            with raftcs.Client({'client.endpoints': cluster.endpoints, SETTING: 4,
                                'client.session_timeout_ms': 120_000, **keys}) as client:
                store = kv.Kv(client)
                store.put(f'large {key}', key * 10_000)
                has_started.release()
                expected, remaining = 1, 10
                while remaining > 0:
                    self.assertEqual(store.incr(key), expected)
                    self.assertEqual(store.get(f'large {key}'), key.encode() * 10_000)
                    expected, remaining = expected + 1, remaining - is_over.is_set()
        children = [FORK.Process(target=count, args=(f'count {n}',)) for n in range(CLIENTS)]
        for child in children:
            child.start()
            self.addCleanup(child.kill)
            self.assertTrue(has_started.acquire(timeout=60))
        yield
        is_over.set()
        for child in children:
            child.join()
        self.assertEqual([child.exitcode for child in children], [0] * CLIENTS)

    def check_threads(self, cluster: support.Cluster, node: int) -> None:
        pid = cluster.servers[node].process.pid
        await_io_threads(pid, 4 + 1)
        support.wait_until(lambda: len(connections_by_poller(pid, cluster.client_ports[node])) == 4,
                           'connections on all four threads')
        for status in io_threads(pid):
            blocked = int(re.findall(r'SigBlk:\s*(\w+)', status)[0], 16)
            self.assertTrue(blocked >> (signal.SIGTERM - 1) & 1, status)

    def test_commands_apply_once_while_the_leader_is_killed(self) -> None:
        cluster = self.enterContext(support.Cluster(3, [f'{SETTING}=4', *SMALL_LOG]))
        cluster.await_sessions()
        with self.counting(cluster, {}):
            leader = cluster.leader()
            self.check_threads(cluster, leader)
            cluster.servers[leader].kill()
        cluster.servers[leader].start()
        cluster.converged()
        self.assertEqual(cluster.servers[leader].stop(), 0)

    def test_keys_are_checked_and_rotated_on_every_thread(self) -> None:
        public = {}
        for name in ('node', 'next', 'user', 'stranger'):
            self.assertEqual(support.cli('keygen', self.folder / name).returncode, 0)
            public[name] = (self.folder / f'{name}.pub').read_text().strip()
        (self.folder / 'allow').write_text(f'{public["user"]} user read,write\n')
        cluster = self.enterContext(support.Cluster(1, [
            f'{SETTING}=4', *SMALL_LOG, f'security.key={self.folder}/node.key',
            f'security.allow={self.folder}/allow']))
        server = cluster.servers[1]
        # The first trusted key is wrong, so every client also has a handshake that fails.
        trusted = f'{self.folder}/next.pub,{self.folder}/node.pub'
        with self.counting(cluster, {'security.key': f'{self.folder}/user.key',
                                     'security.server_keys': trusted}):
            self.check_threads(cluster, 1)
            shutil.copy(self.folder / 'next.key', self.folder / 'node.key')
            server.process.send_signal(signal.SIGHUP)
            server.says('keys were reloaded')
            with raftcs.Client({'client.endpoints': cluster.endpoints,
                                'security.key': f'{self.folder}/stranger.key',
                                'security.server_keys': trusted}):
                server.says(public['stranger'])
        self.assertEqual(server.stop(), 0)


class FirstUser(WithFolder):
    def server(self, name: str, count: int) -> raftcs.Server:
        return raftcs.Server({
            'server.id': 1, 'server.data': str(self.folder / name), SETTING: count,
            'server.plugins': support.plugins_only(str(self.folder / f'{name} plugins')),
            'server.client_listen': '127.0.0.1:0', 'server.peer_listen': '127.0.0.1:0',
            'log.segment_bytes': '256KiB'})

    def test_a_later_user_may_not_name_another_number(self) -> None:
        with self.server('first', 3) as first:
            settings = {'client.endpoints': first.info().client_address}
            for count in (0, 3):
                with raftcs.Client({**settings, SETTING: count}) as client:
                    kv.Kv(client).put('key', 'value')
                with self.server(f'later {count}', count):
                    await_io_threads(os.getpid(), 3 + 1)
            with self.assertRaisesRegex(errors.InvalidArgument, f'{SETTING} is 1, .* at 3'):
                raftcs.Client({**settings, SETTING: 1})
            with self.assertRaisesRegex(errors.InvalidArgument, f'{SETTING} is 4, .* at 3'):
                self.enterContext(self.server('refused', 4))
        with self.server('after the last', 2):
            await_io_threads(os.getpid(), 2 + 1)

    def test_a_forked_child_chooses_its_own_number(self) -> None:
        cluster = self.enterContext(support.Cluster(1, SMALL_LOG))
        with raftcs.Client({'client.endpoints': cluster.endpoints, SETTING: 4}) as parent:
            def in_child() -> None:
                with raftcs.Client({'client.endpoints': cluster.endpoints, SETTING: 2}) as client:
                    kv.Kv(client).incr('count')
                    await_io_threads(os.getpid(), 2)
            child = FORK.Process(target=in_child)
            child.start()
            child.join()
            self.assertEqual((child.exitcode, kv.Kv(parent).incr('count')), (0, 2))

    def test_a_plugin_process_does_not_fix_the_number_before_its_server(self) -> None:
        (self.folder / 'server.toml').write_text('[network]\nio_threads = 4\n')
        cluster = support.Cluster(1, SMALL_LOG)
        shutil.copy(ROOT / 'examples/python/tally.run', cluster.plugins)
        cluster.servers[1].arguments += ['--config', str(self.folder / 'server.toml')]
        with cluster:
            support.wait_until(lambda: 'tally' in cluster.cli('service', 'list').stdout, 'tally')
            await_io_threads(cluster.servers[1].process.pid, 4 + 1)


class Default(WithFolder):
    def test_a_server_on_eight_cores_starts_four_threads(self) -> None:
        cluster = support.Cluster(1, SMALL_LOG)
        cluster.servers[1].arguments[:0] = EIGHT_CORES
        with cluster:
            cluster.await_sessions()
            await_io_threads(cluster.servers[1].process.pid, 4 + 1)

    def test_a_client_on_eight_cores_starts_one_and_a_later_server_says_so(self) -> None:
        program = textwrap.dedent("""
            import os, raftcs
            from cluster.process.test_io_threads import await_io_threads
            settings = {'server.id': 1, 'server.data': 'data', 'log.segment_bytes': '1MiB',
                        'server.client_listen': '127.0.0.1:0', 'server.peer_listen': '127.0.0.1:0'}
            with raftcs.Client('127.0.0.1:1', open=False), raftcs.Server(settings) as server:
                print(next(server.events()).data)
                await_io_threads(os.getpid(), 1 + 1)
        """)
        ran = subprocess.run([*EIGHT_CORES, sys.executable, '-B', '-c', program], cwd=self.folder,
                             capture_output=True, text=True, timeout=120, check=False)
        self.assertEqual(ran.returncode, 0, ran.stderr)
        self.assertRegex(ran.stdout, f'has fixed {SETTING} at 1.* default of 4')

    def test_a_server_on_two_cores_keeps_one_thread(self) -> None:
        cluster = support.Cluster(1, SMALL_LOG)
        cores = ','.join(map(str, sorted(os.sched_getaffinity(0))[:2]))
        cluster.servers[1].arguments[:0] = ['taskset', '-c', cores]
        with cluster:
            cluster.await_sessions()
            await_io_threads(cluster.servers[1].process.pid, 1 + 1)


if __name__ == '__main__':
    unittest.main()
