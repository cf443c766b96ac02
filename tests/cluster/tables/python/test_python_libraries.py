"""Correct Python programs with common libraries: in a service, in its tests, and in web servers."""
import http.client
import importlib.util
import os
import re
import shutil
import signal
import subprocess
import sys
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timedelta, timezone
from pathlib import Path
from unittest import mock

from rig.table_cluster import TABLES, TableCluster, program, raftcs, support

from cluster.tables.python.visits import Visits, plugin
from python_rig import Rig, RowTest

for package in 'cachetools', 'freezegun', 'gevent', 'gunicorn', 'pydantic', 'uvicorn':
    if importlib.util.find_spec(package) is None:
        print(f'needs {package}; run scripts/deps.sh full')
        sys.exit(77)
import freezegun  # noqa: E402

GUNICORN = 'gunicorn --preload --timeout 0 --bind 127.0.0.1:{} --worker-class '
SERVERS = (GUNICORN + 'sync web:wsgi', GUNICORN + 'gthread --threads 4 web:wsgi',
           GUNICORN + 'gevent web:wsgi', GUNICORN + 'uvicorn.workers.UvicornWorker web:asgi',
           'uvicorn --log-level warning --host 127.0.0.1 --port {} web:asgi')


class Service(unittest.TestCase):
    def test_no_failure_warning_or_second_run(self) -> None:
        with TableCluster(1) as cluster:
            project = Path(cluster.folder, 'shop')
            subprocess.run(['raftcs', 'new', project, '--language', 'python'], check=True)
            shutil.copy(TABLES / 'python/shop.py', project / 'app/service.py')
            subprocess.run([sys.executable, project / 'build.py'], check=True)
            cluster.install(1, 'shop.run', (project / 'plugins/shop.run').read_bytes())
            cluster.found()
            shop, node = cluster.connect().service('shop'), cluster.servers[1]
            self.assertEqual(shop.label('tea'), '0 box')
            for number in range(10):
                self.assertEqual(shop.place(number, {'item': 'tea', 'count': 2}), 6)
            support.wait_until(lambda: shop.label('tea') == '10 box', 'the cache to expire')
            node.says('placed 9')
            self.assertEqual(re.findall(r'placed (\d+)', node.text()), list('0123456789'))
            self.assertEqual([line for line in node.text().splitlines() if 'shop' in line
                              and 'placed' not in line and re.search('(?i)warn|error', line)], [])
            self.assertIsNone(cluster.fault(1, 'shop'))

    def test_a_buffering_logger_flushes_at_a_deployment_and_a_stop(self) -> None:
        source = program('''
            import logging.handlers
            logging.root.addHandler(
                logging.handlers.MemoryHandler(9000, target=logging.StreamHandler()))

            @raftcs.service('org.test.talk', timeout_ms=30_000)
            class Service:
                rows = raftcs.Table(int, int)

                @raftcs.command
                def say(self, ctx: raftcs.Context) -> None:
                    logging.warning('buffered\\n' * 3000)
        ''')
        with TableCluster(1) as cluster:
            cluster.install(1, 'talk.run', source)
            cluster.found()
            cluster.must('invoke', 'talk', 'say')
            cluster.install(1, 'talk.run', source + b'\n')
            cluster.must('deployment', 'wait', 'talk', cluster.folder_of(1) / 'talk.run')
            cluster.must('invoke', 'talk', 'say')
            cluster.servers[1].stop()
            self.assertEqual(cluster.servers[1].text().count('says: buffered\n'), 6000)


class Clocks(RowTest):
    def test_the_harness_starts_at_a_patched_clock(self) -> None:
        def start(_: object, ctx: raftcs.Context) -> None:
            ctx.at(time.time() + 60, 'due')

        for year in 2001, 2090:
            now = datetime(year, 1, 1, microsecond=1234, tzinfo=timezone.utc)
            for clock in freezegun.freeze_time(now), mock.patch('time.time', now.timestamp):
                with clock:
                    rig = Rig(int, start=raftcs.command(start),
                              on_timer=lambda it, ctx, name: it.t.update({0: 1}))
                    rig.typed.start()
                rig.harness.advance(timedelta(seconds=59.999))
                self.assertEqual(rig.rows(), {})
                rig.harness.advance(1)
                self.assertEqual(rig.rows(), {0: 1})

    def test_a_clock_out_of_range_only_warns(self) -> None:
        with freezegun.freeze_time('2200-01-01'), self.warns('starts at the real time'):
            Rig(int).fill(1)


def get(port: int, path: str) -> list[str]:
    """Returns the worker's pid and its result, or nothing if the server does not listen yet."""
    connection = http.client.HTTPConnection('127.0.0.1', port, timeout=120)
    try:
        connection.request('GET', f'/{port}/{path}')
        return connection.getresponse().read().decode().split()
    except ConnectionRefusedError:
        return []
    finally:
        connection.close()


class WebServers(unittest.TestCase):
    def start(self, command: str, endpoints: str) -> None:
        server = self.enterContext(subprocess.Popen(
            [*support.WITH_US, sys.executable, '-m', *command.split()], cwd=TABLES / 'python',
            env={**os.environ, 'RAFTCS_ENDPOINTS': endpoints}, start_new_session=True))
        self.addCleanup(os.killpg, server.pid, signal.SIGKILL)
        self.groups.append(server.pid)

    def assert_counted(self, phase: str) -> None:
        with ThreadPoolExecutor(4) as pool:
            for port, kind in self.routes:
                replies = pool.map(get, [port] * 4, [f'{phase}/{kind}'] * 4)
                self.assertCountEqual(replies, [[self.pids[port], count] for count in '1234'])

    def test_a_pause_and_a_leader_kill(self) -> None:
        cluster, self.groups = self.enterContext(TableCluster(3)), []
        for node in 1, 2, 3:
            cluster.install(node, 'visits.run', plugin(Visits))
        cluster.found((1, 2, 3))
        client, ports = cluster.connect(), support.free_ports(len(SERVERS))
        client.service(Visits).add('ready')
        for command, port in zip(SERVERS, ports):
            self.start(command.format(port), cluster.endpoints())
        for port in ports:
            support.wait_until(lambda: get(port, 'ready'), 'a web server', 180)
        self.pids = {port: get(port, 'ready')[0] for port in ports}
        self.routes = [(port, kind) for port in ports for kind in ('blocking', 'async')]
        self.assert_counted('started')

        for group in self.groups:
            os.killpg(group, signal.SIGSTOP)
        support.wait_until(lambda: len(client.admin('sessions')) == 1, 'the expiry')
        for group in self.groups:
            os.killpg(group, signal.SIGCONT)
        for port, kind in self.routes:  # a command fails if it is pending when the loss is noticed
            self.assertIn(get(port, f'first/{kind}')[1], ('1', 'SESSION_EXPIRED'))
        self.assert_counted('paused')

        cluster.servers[cluster.leader()].kill()
        self.assert_counted('killed')


if __name__ == '__main__':
    unittest.main()
