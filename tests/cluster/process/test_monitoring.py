#!/usr/bin/env python3
"""Metrics, probes, `status --check` and the log agree while members are healthy, lost and back."""
import json
import os
import re
import shutil
import signal
import subprocess
import time
import unittest
import urllib.error
import urllib.request

from rig import support


class Monitored(support.Cluster):
    """Servers with an HTTP port each; the last writes its log as JSON."""

    def __init__(self, count, relays=False):
        super().__init__(count, relays=relays)
        taken = {*self.client_ports.values(), *self.peer_ports.values()}
        self.http_ports = dict(zip(self.servers, set(support.free_ports(9)) - taken))
        for i, server in self.servers.items():
            server.arguments += ['--http-listen', f'127.0.0.1:{self.http_ports[i]}']
        self.servers[count].arguments += ['--log-format', 'json']

    def ask(self, i, path):
        """Status and body."""
        try:
            with urllib.request.urlopen(f'http://127.0.0.1:{self.http_ports[i]}{path}',
                                        timeout=10) as answer:
                return answer.status, answer.read().decode()
        except urllib.error.HTTPError as error:
            return error.code, error.read().decode()

    def metric(self, i, name):
        for line in self.ask(i, '/metrics')[1].splitlines():
            if line.startswith(name + ' '):
                return float(line.split()[-1])
        raise AssertionError(f'{name} is missing')

    def check(self):
        result = self.cli('status', '--check', timeout_ms=5000)
        return result.returncode, result.stdout.strip()


class Monitoring(unittest.TestCase):
    def all_is_well(self, cluster, leader):
        support.wait_until(lambda: all(cluster.ask(i, '/readyz')[0] == 200 for i in (1, 2, 3)),
                           'three members that are ready')
        for i in cluster.servers:
            self.assertEqual(cluster.ask(i, '/healthz'), (200, 'live\n'))
            self.assertEqual(cluster.metric(i, 'raftcs_ready'), 1)
            self.assertEqual(cluster.metric(i, 'raftcs_leader_id'), leader)
        support.wait_until(lambda: cluster.metric(leader, 'raftcs_voters_to_spare') == 1,
                           'a leader that hears everybody')
        code, line = cluster.check()
        self.assertEqual(code, 0, line)
        self.assertTrue(line.startswith(f'OK: 3 of 3 voters, member {leader} leads'), line)

    def examples_name_what_there_is(self, metrics):
        root = os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../..')
        with open(os.path.join(root, 'docs/operate/monitoring.md'), encoding='utf-8') as f:
            page = f.read()
        for name in ('alerts.yml', 'dashboard.json'):
            with open(os.path.join(root, 'examples', 'monitoring', name), encoding='utf-8') as f:
                text = f.read()
            for metric in set(re.findall(r'\b(?:raftcs|process)_[a-z_]+', text)):
                # A cluster without a table service has no rows to count.
                self.assertRegex(metrics, f'\n(# TYPE )?{metric}')
            for alert in re.findall(r'alert: (\w+)', text):
                self.assertIn(f'\n| `{alert}` |', page)

    def test_all_reports_agree_while_members_fail_and_return(self):
        with Monitored(3) as cluster:
            leader = cluster.leader()
            first, second = (i for i in cluster.servers if i != leader)
            self.all_is_well(cluster, leader)
            for server in cluster.servers.values():
                self.assertNotRegex(server.text(), r'warning|error')
            # A new cluster is ready before it has created its first service.
            support.wait_until(lambda: 'service="kv"' in cluster.ask(leader, '/metrics')[1],
                               'the metrics of kv')
            self.examples_name_what_there_is(cluster.ask(leader, '/metrics')[1])
            promtool = shutil.which('promtool')
            with self.subTest('metrics format'):
                if not promtool:
                    self.skipTest('needs promtool; scripts/test.sh --full provides it')
                found = subprocess.run([promtool, 'check', 'metrics'], capture_output=True,
                                       text=True, input=cluster.ask(leader, '/metrics')[1])
                self.assertEqual((found.returncode, found.stdout, found.stderr), (0, '', ''))

            cluster.servers[first].kill()
            cluster.servers[leader].says(f'member {first} is lost: unreachable for ')
            silent = f'raftcs_member_silent_seconds{{member="{first}"}}'
            self.assertGreater(cluster.metric(leader, silent), 0)
            unconnected = 'raftcs_member_unconnected_seconds{{member="{}"}}'.format
            support.wait_until(lambda: cluster.metric(second, unconnected(first)) > 0, 'its loss')
            self.assertEqual(cluster.metric(second, unconnected(leader)), 0)
            code, line = cluster.check()
            self.assertEqual(code, 1, line)
            self.assertRegex(line, f'^WARNING: .*member {first} is unreachable')
            self.assertIn('one more loss stops the cluster', line)

            cluster.servers[second].kill()
            support.wait_until(lambda: cluster.ask(leader, '/readyz')[0] == 503, 'no majority')
            self.assertEqual(cluster.ask(leader, '/healthz')[0], 200)
            support.wait_until(lambda: cluster.metric(leader, 'raftcs_quorum') == 0, 'no quorum')
            # For a moment it leads without a majority.
            support.wait_until(lambda: cluster.ask(leader, '/readyz')[1] == 'no leader is known\n',
                               'a leader that has stepped down')
            cluster.servers[leader].says('it cannot reach a majority')
            begun = time.monotonic()
            code, line = cluster.check()
            self.assertEqual(code, 2, line)
            self.assertGreater(time.monotonic() - begun, 2.5)  # kElectionMs
            self.assertIn('no leader; 1 of 3 members answer', line)

            for i in (first, second):
                cluster.servers[i].launch()
            for i in (first, second):
                cluster.servers[i].wait_ready()
            self.all_is_well(cluster, cluster.leader())

    def test_the_log_can_be_changed_and_sighup_ends_nothing(self):
        settings = 'log_level = "{}"\n'
        with Monitored(1) as cluster:
            server = cluster.servers[1]
            server.says('"role":"leader"')
            lines = [x for x in server.text().splitlines() if not x.startswith('ready ')]
            for line in lines:
                self.assertLessEqual({'time', 'level', 'message'}, set(json.loads(line)))

            path = os.path.join(cluster.folder, 'settings.toml')
            server.stop()
            server.arguments = server.arguments[:-2] + ['--config', path]
            for level, is_told in (('error', False), ('info', True)):
                with open(path, 'w', encoding='utf-8') as f:
                    f.write('[server]\n' + settings.format(level))
                if server.running():
                    server.process.send_signal(signal.SIGHUP)
                    server.says('SIGHUP: log: level info, format text')
                else:
                    server.start()
                    time.sleep(0.5)
                self.assertEqual('info' in server.text(), is_told, server.text())
            with open(path, 'w', encoding='utf-8') as f:
                f.write('[server]\n' + settings.format('loud'))
            server.process.send_signal(signal.SIGHUP)
            server.says('SIGHUP: log could not be reloaded: ', 'debug|info|warning|error')
            self.assertTrue(server.running())

            taken = support.run_server('--id', 1, '--data', os.path.join(cluster.folder, 'other'),
                                       '--client-listen', 'tcp://127.0.0.1:*',
                                       '--peer-listen', 'tcp://127.0.0.1:*',
                                       '--http-listen', f'127.0.0.1:{cluster.http_ports[1]}')
            self.assertEqual(taken.returncode, 1)
            self.assertIn('server.http_listen: cannot listen on 127.0.0.1:', taken.stderr)


if __name__ == '__main__':
    unittest.main(verbosity=2)
