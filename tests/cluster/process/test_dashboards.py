#!/usr/bin/env python3
"""A real Prometheus scrapes a server: each query of the dashboard and each alert finds its series.

Skipped if prometheus and promtool are not installed.
"""
import json
import os
import shutil
import subprocess
import sys
import unittest
import urllib.parse
import urllib.request

from rig import support

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.join(HERE, '../../..')
EXAMPLES = os.path.join(ROOT, 'examples', 'monitoring')
# Other programs that write to the same disk trigger these. alerts_test.yml checks them.
OF_THE_HOSTS_DISK = {'RaftcsDiskFillsUp', 'RaftcsSlowDisk'}


class Dashboards(unittest.TestCase):
    def setUp(self):
        cluster = support.Cluster(
            1, settings=['server.http_listen=127.0.0.1:' + str(support.free_ports(1)[0])])
        subprocess.run(['cc', '-shared', '-fPIC', '-I', os.path.join(ROOT, 'include'), '-DINDEXED',
                        '-o', os.path.join(cluster.plugins, 'people.so'),  # a table service
                        os.path.join(ROOT, 'tests/cluster/tables/tools/people.c')], check=True)
        self.cluster = self.enterContext(cluster)
        http = next(a for a in self.cluster.servers[1].arguments if 'http_listen' in a)
        port = support.free_ports(1)[0]
        self.url = f'http://127.0.0.1:{port}/api/v1/'
        with open(os.path.join(EXAMPLES, 'prometheus.yml'), encoding='utf-8') as f:
            text = f.read().replace(
                'scrape_interval: 15s',
                'scrape_interval: 200ms\n  evaluation_interval: 200ms').replace(
                "['10.0.0.1:7201', '10.0.0.2:7201', '10.0.0.3:7201']", f"['{http.split('=')[1]}']")
        self.assertIn('200ms', text)
        self.assertNotIn('10.0.0.', text)  # never scrape the example's addresses
        folder = self.cluster.folder
        with open(os.path.join(folder, 'prometheus.yml'), 'w', encoding='utf-8') as f:
            f.write(text)
        shutil.copy(os.path.join(EXAMPLES, 'alerts.yml'), folder)
        with open(os.path.join(folder, 'prometheus.log'), 'wb') as log:
            self.prometheus = subprocess.Popen(support.WITH_US + [
                'prometheus', f'--config.file={folder}/prometheus.yml',
                f'--storage.tsdb.path={folder}/tsdb', f'--web.listen-address=127.0.0.1:{port}'],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def tearDown(self):
        self.prometheus.terminate()
        self.prometheus.wait(30)

    def get(self, what):
        with urllib.request.urlopen(self.url + what, timeout=10) as answer:
            return json.loads(answer.read())['data']

    def query(self, expression):
        return self.get('query?' + urllib.parse.urlencode({'query': expression}))['result']

    def wait_for_series(self, expression):
        """A scrape that takes more than 200 ms hides all series until the next one."""
        support.wait_until(lambda: self.query(expression), expression)

    def alerts(self):
        return {alert['labels']['alertname'] for alert in self.get('alerts')['alerts']}

    def has_points(self):
        try:
            found = self.query('count_over_time(raftcs_term[5s])')
        except OSError:
            return False
        return bool(found) and int(found[0]['value'][1]) >= 4

    def test_alerts_are_raised_when_they_should(self):
        shutil.copy(os.path.join(HERE, 'alerts_test.yml'), self.cluster.folder)
        found = subprocess.run(['promtool', 'test', 'rules', 'alerts_test.yml'],
                               cwd=self.cluster.folder, capture_output=True, text=True)
        self.assertEqual(found.returncode, 0, found.stdout + found.stderr)

    def test_each_query_finds_its_series(self):
        support.wait_until(self.has_points, 'Prometheus with some points')
        self.cluster.must('service', 'describe', 'people')  # a method gets series once it has run
        with open(os.path.join(EXAMPLES, 'dashboard.json'), encoding='utf-8') as f:
            panels = json.load(f)['panels']
        for panel in panels:
            for target in panel['targets']:
                expression = target['expr'].replace('$job', 'raftcs').replace(
                    '$__rate_interval', '5s')
                self.wait_for_series(expression)
        rules = [r for group in self.get('rules')['groups'] for r in group['rules']]
        self.assertGreater(len(rules), 10)
        for rule in rules:
            # The series that the rule compares must exist, whatever its current value.
            compared = rule['query'].split(' and ')[0]
            if compared.startswith('absent('):
                compared = compared[len('absent('):-1]
            for sign in (' == ', ' > ', ' < '):
                compared = compared.split(sign)[0]
            self.wait_for_series(compared.replace('[5m]', '[5s]').replace('[1h]', '[5s]')
                                 .replace('[6h]', '[5s]'))
        # The first evaluation may come before the first scrape, and then raises an alert for it.
        support.wait_until(lambda: self.alerts() <= OF_THE_HOSTS_DISK, 'no alert about the server')


if __name__ == '__main__':
    missing = [name for name in ('prometheus', 'promtool') if shutil.which(name) is None]
    if missing:
        print(f'needs {" and ".join(missing)}, which scripts/test.sh --full provides')
        sys.exit(77)
    unittest.main()
