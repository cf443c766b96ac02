"""Incidents in which a worker is busy, lost or held by a debugger: the true cause is named."""
import ctypes
import fcntl
import itertools
import json
import os
import re
import shutil
import signal
import struct
import subprocess
import tempfile
import termios
import threading
import time
import unittest
from contextlib import contextmanager, suppress
from pathlib import Path
from unittest import mock

from rig.table_cluster import BUILT, program, raftcs, support
from cluster.tables.admin.test_observed import Observed

from raftcs.msgpack import pack

SOURCE = '''
    from datetime import timedelta

    @raftcs.service('org.test.NAME', timeout_ms=TIMEOUT)
    class Service:
        rows = raftcs.Table(int, int)

        @raftcs.command
        def empty(self, ctx: raftcs.Context) -> None:
            pass

        @raftcs.command
        def slow(self, ctx: raftcs.Context, ms: int) -> None:
            time.sleep(ms / 1000)

        @raftcs.command
        def leak(self, ctx: raftcs.Context, size: int) -> None:
            globals()['BALLAST'] = b'x' * size

        @raftcs.query
        def broken(self) -> int:
            raise KeyError(self.rows.get(0))

        @raftcs.query
        def ponder(self, ms: int) -> None:
            time.sleep(ms / 1000)

        def on_session_start(self, ctx):
            pass
'''
SWEEP = '''
        @raftcs.task(every=timedelta(seconds=2))
        def sweep(self, ctx: raftcs.Context) -> None:
            time.sleep(1.2)
'''
MIB = 1 << 20
PTRACE_ATTACH, PTRACE_DETACH, WAIT_FOR_ANY_KIND = 16, 17, 0x40000000


def service(name='shop', more='', timeout_ms=60_000):
    source = (SOURCE + more).replace('NAME', name)
    return {name: program(source.replace('TIMEOUT', str(timeout_ms)))}


class Incident(unittest.TestCase):
    def begin(self, programs, settings=()):
        self.cluster = self.enterContext(Observed(1, programs, settings=settings))
        self.server = self.cluster.servers[1]
        client = self.connect('modest')
        for name in programs:
            client.service(name).leak(0)  # a slow start must not use up the log line of `empty`
        return client

    def connect(self, name, **settings):
        return self.enterContext(self.cluster.connect(**{'client.name': name, **settings}))

    def ask(self, *command):
        return json.loads(self.cluster.must('-o', 'json', *command))

    def methods(self):
        return {each['name']: each for each in self.ask('top', 'shop')['methods']}

    def worker(self):
        workers = self.ask('top', 'shop')['workers']
        return next((each for each in workers if each['role'] == 'commands'), {})

    def await_line(self, pattern):
        support.wait_until(lambda: re.search(pattern, self.server.text()), pattern, 30)

    def repeat(self, call):
        stop = threading.Event()

        def run():
            while not stop.wait(0.01):
                call()

        thread = threading.Thread(target=run)
        thread.start()
        self.addCleanup(thread.join)
        self.addCleanup(stop.set)


class Quick(Incident):
    def test_a_slow_method_on_a_shared_client_is_told_from_those_behind_it(self):
        client = self.begin({**service(), **service('other')})
        calls = [client.start_submit(*each) for each in (
            ('shop', pack(['slow', 1000])), ('shop', pack(['empty'])), ('other', pack(['empty'])),
            ('kv', pack(['incr', 'n', 1])))]
        for call in calls:
            call.wait()
        self.await_line(r"service 'shop', method 'slow': ok after \d+ ms: it ran for \d{4,} ms")
        self.await_line("service 'shop', method 'empty'.*mostly ran command 'slow' for the same")
        for delayed in ("'other', method 'empty'", "'kv', method 'incr'"):
            self.await_line(delayed + ".*earlier command to service 'shop'.*command 'slow'")
        methods = self.methods()
        self.assertGreaterEqual(methods['slow']['run_ms'], 1000)
        self.assertLess(methods['empty']['run_ms'], methods['empty']['wait_ms'])
        self.assertEqual(methods['on_session_start']['kind'], 'hook')
        self.assertIn("mostly ran command 'slow'", self.ask('explain')['facts'][0])
        self.cluster.published('raftcs_service_busy_seconds_total{service="shop"}', 1)
        self.cluster.published(
            'raftcs_service_run_seconds_total{service="shop",kind="command",method="slow"}', 1)

    def test_a_noisy_client_is_named_but_not_on_the_public_port(self):
        self.begin(service())
        with self.cluster.connect(**{'client.name': 'noisy\x1b[2J'}) as noisy:
            for call in [noisy.start_submit('shop', pack(['slow', 5])) for _ in range(100)]:
                call.wait()
        busiest = self.ask('top', '--times', '1')['callers'][0]
        self.assertEqual(busiest['name'], 'noisy\x1b[2J')
        self.assertGreaterEqual(busiest['calls'], 100)
        text = self.cluster.must('top', '--times', '1')
        self.assertRegex(text, r'shop +1 +session \d+ +noisy')
        self.assertNotIn('\x1b', text)
        self.cluster.published(
            'raftcs_service_runs_total{service="shop",kind="command",method="slow"}', 100)
        state = self.cluster.get('state')
        shop, = (each for each in json.loads(state)['services'] if each['name'] == 'shop')
        self.assertIn('slow', [each['name'] for each in shop['runs']])
        self.assertNotIn('noisy', state + self.cluster.get('metrics'))
        self.assertEqual(self.cluster.cli('top', 'kv').returncode, 1)

    def test_top_without_a_service_keeps_refreshing_in_a_pipe(self):
        self.begin(service())
        command = [support.CLI, '-e', self.cluster.endpoints, 'top', '--interval', '1']
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as top:
            try:
                heads = (line for line in top.stdout if 'ENDPOINT' in line)
                self.assertEqual(len(list(itertools.islice(heads, 2))), 2)
            finally:
                top.terminate()

    def test_callers_need_the_role_of_session_list(self):
        cluster = Observed(1, service())
        folder = Path(cluster.folder)
        roles = {'node': 'peer', 'reader': 'read', 'writer': 'write:shop,read:shop'}
        for name in roles:
            support.cli('keygen', folder / name)
        (folder / 'allow').write_text(''.join(
            f'{(folder / f"{name}.pub").read_text().strip()} {name} {role}\n'
            for name, role in roles.items()))
        cluster.servers[1].arguments += ['--set', f'security.key={folder}/node.key',
                                         '--set', f'security.allow={folder}/allow']
        self.enterContext(mock.patch.dict(os.environ, RAFTCS_KEY=f'{folder}/reader.key',
                                          RAFTCS_SERVER_KEY=f'{folder}/node.pub'))
        self.cluster = self.enterContext(cluster)
        writer = self.connect('app', **{'security.key': f'{folder}/writer.key',
                                        'security.server_keys': f'{folder}/node.pub'})
        writer.service('shop').slow(50)
        self.assertEqual(self.ask('top', '--times', '1')['callers'][0]['key'], 'writer')
        for verb in ('sessions', 'usage'):
            with self.assertRaises(raftcs.errors.PermissionDenied):
                writer.admin(verb)

    def test_live_queries_are_metered(self):
        self.begin(service())
        with self.cluster.start_cli('invoke', 'shop', 'broken', '--watch') as watcher:
            try:
                support.wait_until(lambda: 'broken' in self.methods(), 'the run')
            finally:
                watcher.kill()
        broken = self.methods()['broken']
        self.assertEqual((broken['kind'], broken['failed']), ('live_query', broken['calls']))

    def test_a_leaking_worker_shows_its_memory_and_each_kill_is_logged(self):
        shop = self.begin(service()).service('shop')
        for _ in range(2):
            shop.leak(64 * MIB)
            support.wait_until(lambda: self.worker().get('memory_bytes', 0) > 64 * MIB, 'the leak')
            pid = self.worker()['pid']
            os.kill(pid, signal.SIGKILL)
            self.await_line(rf"'shop' has lost its command worker: process {pid}, with \d+ MiB of "
                            'memory, was killed by signal 9')
            time.sleep(1)  # two kills within a second count as one
        self.assertEqual(self.server.text().count('has lost'), 2)
        self.assertEqual(self.cluster.services()['shop']['fault']['code'], 'worker_killed')
        self.assertTrue(self.ask('explain')['command'].endswith('top shop'))

    def test_workers_that_keep_reaching_their_memory_limit_show_in_health(self):
        shop = self.begin(service(), ['plugins.memory_bytes=100MiB']).service('shop')
        for lost in 1, 2:
            with suppress(raftcs.errors.PluginFailed):  # the limit may be enforced after the call
                shop.leak(150 * MIB)
            support.wait_until(lambda: self.server.text().count('has lost') >= lost, 'the kill')
            time.sleep(1)  # two kills within a second count as one
        self.assertEqual(self.cluster.services()['shop']['fault']['code'], 'worker_killed')

    def test_a_slow_query_is_logged_once(self):
        self.begin(service()).service('shop').ponder(600)
        self.await_line("method 'ponder'.*it ran for")
        self.assertEqual(self.server.text().count("method 'ponder'"), 1)

    def test_the_methods_stay_on_a_small_terminal(self):
        self.begin({**service(), **service('a'), **service('b'), **service('c')})
        outer, inner = os.openpty()
        self.addCleanup(os.close, outer)
        fcntl.ioctl(inner, termios.TIOCSWINSZ, struct.pack('4H', 15, 80, 0, 0))
        subprocess.run([support.CLI, '-e', self.cluster.endpoints, 'top', '--times', '1'],
                       stdout=inner, check=True)
        os.write(inner, b'END')
        os.close(inner)
        screen = b''
        while not screen.endswith(b'END'):
            screen += os.read(outer, 4096)
        self.assertEqual(screen.count(b'\n'), 14)
        self.assertIn(b'MEAN RUN', screen)

    @contextmanager
    def debugger(self, pid):
        """Like one at its prompt, this stops the process and then does not wait for it."""
        libc = ctypes.CDLL(None, use_errno=True)
        self.assertEqual(libc.ptrace(PTRACE_ATTACH, pid, None, None), 0, ctypes.get_errno())
        os.waitpid(pid, WAIT_FOR_ANY_KIND)
        try:
            yield
        finally:
            if libc.ptrace(PTRACE_DETACH, pid, None, None) != 0:  # it was killed
                os.waitpid(pid, WAIT_FOR_ANY_KIND)

    def test_a_debugger_does_not_halt_the_service(self):
        shop = self.begin(service(timeout_ms=2000)).service('shop')
        with self.debugger(self.worker()['pid']):
            with self.assertRaisesRegex(raftcs.errors.PluginFailed, 'deadline'):
                shop.empty()
            shop.empty()
        self.await_line("missed a call's deadline")

    def test_a_development_node_waits_for_the_debugger(self):
        client = self.begin(service(timeout_ms=2000), ['plugins.wait_for_debugger=true'])
        with self.debugger(self.worker()['pid']):
            call = client.start_submit('shop', pack(['empty']))
            time.sleep(2.5)
        self.assertIsNone(call.wait().error())
        self.assertNotIn('has lost', self.server.text())
        with self.assertRaisesRegex(raftcs.errors.PluginFailed, 'deadline'):
            client.service('shop').slow(5000)


class Lasting(Incident):
    def test_a_periodic_task_is_blamed_for_the_calls_that_it_delays(self):
        self.repeat(self.begin(service(more=SWEEP)).service('shop').empty)
        self.await_line(r"slow task: service 'shop', method 'sweep'.*it ran for \d{4,} ms")
        self.await_line("method 'empty'.*while the worker mostly ran task 'sweep'")
        self.assertIn("mostly ran task 'sweep'", ' '.join(self.ask('explain')['facts']))
        self.assertEqual(self.ask('top', '--times', '1')['methods'][0]['name'], 'sweep')
        self.assertIn("mostly runs task 'sweep'", self.cluster.fault('shop'))

    def test_a_command_shows_in_health_while_it_hangs(self):
        self.begin(service()).start_submit('shop', pack(['slow', 50_000]))
        self.assertIn("has been in command 'slow' for more than 10 s", self.cluster.fault('shop'))
        os.kill(self.worker()['pid'], signal.SIGKILL)

    def test_an_overload_names_the_service_that_a_shared_client_waits_for(self):
        client = self.begin({**service(), **service('other')})

        def call_both():
            slow = client.start_submit('shop', pack(['slow', 1000]))
            client.start_submit('other', pack(['empty']), timeout=0.7).wait()
            slow.wait()
        self.repeat(call_both)
        self.await_line("Commands for 'other' wait behind their client's commands for 'shop'")

    def test_health_sees_an_overload_by_calls_without_deadlines(self):
        self.begin(service())
        old = self.connect('old', **{'client.request.timeout_ms': 0})
        self.addCleanup(old.close, keep_session=True)
        for _ in range(300):
            old.start_submit('shop', pack(['slow', 100]))
        self.assertIn("mostly runs command 'slow'", self.cluster.fault('shop'))
        self.assertEqual(self.cluster.cli('status', '--check').returncode, 1)
        self.assertIn("('old')", ' '.join(self.ask('explain')['facts']))

    def test_gdb_stops_at_a_breakpoint_under_raftcs_dev(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copy(BUILT / 'tables_tally.so', folder / 'tally.so')
        dev = self.enterContext(subprocess.Popen(
            [support.CLI, 'dev', '--plugins', folder, '--nodes', '1'], text=True,
            stdout=subprocess.PIPE, stderr=subprocess.DEVNULL))
        self.addCleanup(dev.terminate)
        endpoints = next(line for line in dev.stdout if line.startswith('export')).split('=')[1]

        def cli(*command):
            return support.cli('-e', endpoints.strip(), *command).stdout

        support.wait_until(lambda: cli('invoke', 'tally', 'add', 'a', '--name', 'first') == '1\n',
                           'the service')
        pid = re.search(r'commands +(\d+)', cli('top', 'tally'))[1]
        script = ('break -qualified add', 'echo ready\\n', 'continue', 'shell sleep 3', 'detach')
        gdb = self.enterContext(subprocess.Popen(
            ['timeout', '-s', 'KILL', '60', 'gdb', '-batch', '-p', pid,
             *(f'--eval-command={each}' for each in script)],
            text=True, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT))
        self.assertIn('ready\n', gdb.stdout)
        self.assertEqual(cli('invoke', 'tally', 'add', 'a'), '2\n')
        self.assertRegex(gdb.stdout.read(), r'Breakpoint 1\b.* add ')


if __name__ == '__main__':
    unittest.main(verbosity=2)
