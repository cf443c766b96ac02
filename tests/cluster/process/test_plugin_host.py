#!/usr/bin/env python3
"""What plugins need from the machine, and what they can do to the process that loads them."""
import json
import os
import pathlib
import resource
import shutil
import signal
import subprocess
import unittest
from unittest import mock

from rig import ports, support
from test_late_member import TALLY, TALLY_ENVIRONMENT

NOISY = os.path.join(support.BUILD, 'plugins-hostile', 'noisy.so')
INLINE = ('plugins.in_node=*',)
OWN_MOUNTS = ['unshare', '-m', '--propagation', 'private']


def add_noisy(cluster: support.Cluster) -> support.Server:
    cluster.add_service('noisy', 'org.test.noisy', 'noisy.so')
    return cluster.servers[1]


def has_loaded(server: support.Server) -> bool:
    return b'noisy.so' in pathlib.Path(f'/proc/{server.process.pid}/maps').read_bytes()


def ask(cluster: support.Cluster, query: str) -> str:
    return cluster.must('call', 'noisy', '--query', query).strip()


def can_mount() -> bool:
    return subprocess.run([*OWN_MOUNTS, 'true'], capture_output=True, check=False).returncode == 0


class Loading(unittest.TestCase):
    def test_a_faulty_static_initializer_is_refused(self) -> None:
        for fault, reason in (('crash', 'signal 11'), ('throw', 'no licence'), ('exit', 'code 1')):
            with (self.subTest(fault), mock.patch.dict(os.environ, NOISY_INITIALIZER=fault),
                  support.Cluster(1, INLINE) as cluster):
                cluster.must('kv', 'put', 'a', '1')
                shutil.copy(NOISY, cluster.plugins)
                self.assertIn(reason, cluster.cli('-o', 'json', 'plugin', 'list').stdout)
                self.assertFalse(has_loaded(cluster.servers[1]))
                cluster.must('kv', 'put', 'a', '2')

    def test_an_inline_service_stays_inline_without_the_setting(self) -> None:
        with support.Cluster(1, INLINE) as cluster:
            server = add_noisy(cluster)
            server.stop()
            server.arguments[server.arguments.index(INLINE[0])] = 'plugins.in_node=other.so'
            server.start()
            self.assertEqual(ask(cluster, 'hello'), 'hello')
            self.assertTrue(has_loaded(server))

    def test_inline_services_need_no_working_host_program(self) -> None:
        cluster = support.Cluster(1, INLINE)
        arguments = cluster.servers[1].arguments
        arguments[arguments.index(support.SERVER)] = shutil.copy(support.SERVER, cluster.folder)
        os.symlink('/bin/false', os.path.join(cluster.folder, 'raftcs-plugin-host'))
        with mock.patch.dict(os.environ, LD_LIBRARY_PATH=support.BUILD), cluster:
            add_noisy(cluster)
            self.assertEqual(ask(cluster, 'hello'), 'hello')


class Debugging(unittest.TestCase):
    def test_output_and_backtrace_reach_the_log(self) -> None:
        for settings in ((), INLINE):
            with self.subTest(settings), support.Cluster(1, settings) as cluster:
                server = add_noisy(cluster)
                ask(cluster, 'hello')
                server.says('was asked hello')
                self.assertEqual(has_loaded(server), bool(settings))
                with cluster.start_cli('call', 'noisy', '--query', 'crash') as call:
                    server.says('was asked crash', 'noisy.so(+0x')
                    call.kill()


class Resources(unittest.TestCase):
    def test_a_forked_child_keeps_no_port_and_no_lock(self) -> None:
        http = f'server.http_listen=127.0.0.1:{ports.free_ports(1)[0]}'
        with support.Cluster(1, (*INLINE, http)) as cluster:
            server = add_noisy(cluster)
            child = os.pidfd_open(int(ask(cluster, 'fork')))
            self.addCleanup(os.close, child)
            self.addCleanup(signal.pidfd_send_signal, child, signal.SIGKILL)
            server.says('the child runs')
            server.kill()
            server.start()
            cluster.must('kv', 'put', 'a', '1')

    def test_no_service_is_created_at_the_descriptor_limit(self) -> None:
        with support.Cluster(1) as cluster:
            resource.prlimit(add_noisy(cluster).process.pid, resource.RLIMIT_NOFILE, (160, 160))
            for number in range(60):
                created = cluster.cli('service', 'create', f'noisy-{number}', 'org.test.noisy')
                if created.returncode != 0:
                    break
            self.assertIn('ulimit -n', created.stderr)
            cluster.must('kv', 'put', 'a', '1')
            cluster.must('service', 'drop', 'noisy-0', '--yes')
            cluster.must('service', 'create', 'another', 'org.test.noisy')

    @unittest.skipUnless(can_mount(), 'a mount namespace needs root')
    def test_plugins_run_without_a_writable_temporary_directory(self) -> None:
        cluster = support.Cluster(1, ('snapshot.entries=5',))
        shutil.copy(os.path.join(support.BUILD, 'plugins-hostile', 'journal.so'), cluster.plugins)
        script = """
            mkdir "$0/full" && mount -t tmpfs -o size=4k none "$0/full" && echo > "$0/full/file" &&
            mount --rbind "$0" "$0" && mount -t tmpfs -o ro none /dev/shm &&
            mount --rbind /tmp /tmp && mount -o remount,bind,ro /tmp && TMPDIR="$0/full" exec "$@"
        """
        server = cluster.servers[1]
        server.arguments = [*OWN_MOUNTS, 'sh', '-c', script, cluster.folder, *server.arguments]
        with cluster:
            add_noisy(cluster)
            self.assertEqual(ask(cluster, 'hello'), 'hello')
            for _ in range(6):
                cluster.must('call', 'journal', 'line')
            cluster.must('snapshot')
            status = json.loads(cluster.must('-o', 'json', 'status'))
            self.assertEqual(status['health'], 'ok')
            self.assertNotIn('the checkpoint of', server.text())

    @unittest.skipUnless(can_mount(), 'a mount namespace needs root')
    def test_plugins_run_without_proc(self) -> None:
        cluster = support.Cluster(1, plugins=('kv.so', 'sql.so'))
        program = pathlib.Path(cluster.plugins, 'tally.run')
        program.write_text(TALLY, encoding='utf-8')
        program.chmod(0o755)
        server = cluster.servers[1]
        script = 'mount -t tmpfs none /proc && exec "$@"'
        server.arguments = [*OWN_MOUNTS, 'sh', '-c', script, 'sh', *server.arguments]
        # The dynamic linker needs /proc for $ORIGIN.
        with mock.patch.dict(os.environ, LD_LIBRARY_PATH=support.BUILD, **TALLY_ENVIRONMENT):
            with cluster:
                cluster.must('kv', 'put', 'a', '1')
                cluster.must('sql', 'create table t(a)')
                self.assertEqual(cluster.must('invoke', 'tally', 'add', '2'), '2\n')
                server = add_noisy(cluster)
                self.assertEqual(ask(cluster, 'hello'), 'hello')
                self.assertFalse(has_loaded(server))
                server.stop()
                server.start()
                self.assertEqual(cluster.must('invoke', 'tally', 'add', '3'), '5\n')


if __name__ == '__main__':
    unittest.main(verbosity=2)
