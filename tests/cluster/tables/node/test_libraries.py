"""test_libraries.py NODE_MODULES: common npm packages work in a service and around a client."""
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest
from contextlib import closing
from http.client import HTTPConnection
from pathlib import Path

from rig.table_cluster import TABLES, ROOT, TableCluster, raftcs, support

PACKAGES = Path(sys.argv.pop(1))
SOURCES = TABLES / 'node/libraries'
ORDERS = 200


def runs_in(log: Path) -> list[str]:
    return sorted(re.findall(r'"run":"(.*?)"', log.read_text())) if log.exists() else []


def expired_sessions(cluster: TableCluster) -> int:
    return cluster.status(cluster.leader()).get('counters', {}).get('sessions_expired', 0)


class Libraries(unittest.TestCase):
    project: Path

    @classmethod
    def setUpClass(cls) -> None:
        cls.project = Path(cls.enterClassContext(tempfile.TemporaryDirectory()), 'shop')
        subprocess.run(['raftcs', 'new', cls.project, '--language', 'typescript'], check=True)
        (cls.project / 'node_modules').symlink_to(PACKAGES)
        shutil.copy(SOURCES / 'service.ts', cls.project / 'src')
        subprocess.run(['npm', 'run', '--no-update-notifier', 'bundle'], cwd=cls.project,
                       check=True)

    def start(self, cluster: TableCluster) -> None:
        """The nodes have no package but raftcs."""
        os.environ['SHOP_LOGS'] = cluster.folder
        Path(cluster.folder, 'node_modules').mkdir()
        Path(cluster.folder, 'node_modules/raftcs').symlink_to(ROOT)
        for node in cluster.client:
            cluster.install(node, 'shop.run', (self.project / 'plugins/shop.new').read_bytes())
        cluster.found(tuple(cluster.client))
        support.wait_until(lambda: cluster.cli('invoke', 'shop', 'count').returncode == 0, 'shop')

    def request(self, port: int, method: str, path: str) -> object:
        with closing(HTTPConnection('127.0.0.1', port, timeout=120)) as connection:
            connection.request(method, path)
            response = connection.getresponse()
            body = response.read()
        self.assertEqual(response.status, 200, body)
        return json.loads(body)

    def test_a_service_has_no_failure_warning_or_second_run(self) -> None:
        with TableCluster(1) as cluster:
            self.start(cluster)
            shop, node = cluster.connect().service('shop'), cluster.servers[1]
            with self.assertRaisesRegex(raftcs.Refused, 'not an address'):
                shop.order(0, 'ann')
            runs = ['order 0']
            for order in range(1, ORDERS + 1):
                shop.order(order, 'ann@example.org')
                self.assertEqual(shop.due(order, 'Asia/Tokyo'), '2024-03-31 19:00')
                runs += [f'order {order}', f'due {order}']
            # The workers are idle from here on.
            node.says(f'reached order {ORDERS}', f'forgot order {ORDERS}')
            for name in ('log4js.log', 'pino.log', 'winston.log'):
                log = Path(cluster.folder, name)
                support.wait_until(lambda log=log: len(runs_in(log)) >= len(runs), name)
                self.assertEqual(runs_in(log), sorted(runs))
            self.assertIsNone(cluster.fault(1, 'shop'))
            self.assertNotRegex(node.text(), r'(?i)(warn|error).*shop|shop.*(warn|error|fail)')

    def test_the_copy_of_a_replaced_bundle_keeps_its_source_map(self) -> None:
        with TableCluster(1) as cluster:
            self.start(cluster)
            cluster.install(1, 'shop.run', b'#!/usr/bin/env node\nhalf written (')
            support.wait_until(lambda: cluster.fault(1, 'shop'), 'the refusal')
            cluster.servers[1].stop()
            cluster.servers[1].start()
            shop = cluster.connect().service('shop')
            shop.order(1, 'ann@example.org')
            self.assertEqual(shop.count(), 1)

    def test_express_continues_after_a_pause_and_a_leader_kill(self) -> None:
        with TableCluster(3) as cluster:
            self.start(cluster)
            program = shutil.copy(SOURCES / 'web.js', cluster.folder)
            web = self.enterContext(subprocess.Popen(
                ['node', program, cluster.endpoints()], stdout=subprocess.PIPE,
                env={**os.environ, 'NODE_PATH': str(PACKAGES)}))
            self.addCleanup(web.kill)
            port = int(web.stdout.readline())
            self.assertEqual(self.request(port, 'POST', '/orders/1'), 1)

            support.hold(web)
            support.wait_until(lambda: expired_sessions(cluster), 'the expiry')
            web.send_signal(signal.SIGCONT)
            # A command that is sent before the client learns of the loss would fail with it.
            support.wait_until(lambda: self.request(port, 'GET', '/losses'), 'the loss')
            self.assertEqual(self.request(port, 'POST', '/orders/2'), 2)

            cluster.servers[cluster.leader()].kill()
            self.assertEqual(self.request(port, 'POST', '/orders/3'), 3)
            self.assertEqual(self.request(port, 'GET', '/losses'), 1)


if __name__ == '__main__':
    unittest.main()
