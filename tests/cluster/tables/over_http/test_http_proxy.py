"""The proxy configuration and the page of docs/use/http.md, with nginx and Chromium."""
import os
import re
import shutil
import socket
import subprocess
import sys
import unittest
from pathlib import Path
from typing import Any

from rig.table_cluster import TABLES, ROOT, TableCluster, support
from rig import browser
from rig.gateway import Gateway

NGINX = shutil.which('nginx') or shutil.which(
    'nginx', path=f'/usr/sbin:{os.environ.get("RAFTCS_TEST_CACHE", "")}/sbin')
MAIN_CONFIG = '''daemon off; master_process off; pid nginx.pid; events {}
http {
    access_log access.log;
    client_body_temp_path temp; proxy_temp_path temp; fastcgi_temp_path temp;
    uwsgi_temp_path temp; scgi_temp_path temp;
    include site.conf;
}'''
PAGE = '''<!doctype html><script>
const show = result => { window.shown = result; };
const warn = text => { window.shown = 'warning'; };
async function post(path, body) {
  const response = await fetch(path, {method: 'POST', body});
  window.answer = [response.status, await response.text()];
}
</script><script type="module">%s</script>'''


def sample(language: str) -> str:
    [block] = re.findall(f'```{language}\n(.*?)```', (ROOT / 'docs/use/http.md').read_text(), re.S)
    return str(block)


def is_listening(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(('127.0.0.1', port)) == 0


class Proxy(unittest.TestCase):
    def open_page(self, site: str) -> None:
        self.cluster = self.enterContext(TableCluster(1))
        self.cluster.install(1, 'jobs.run', (TABLES / 'python/jobs.py').read_bytes())
        self.cluster.found()
        self.jobs = self.cluster.connect().service('jobs')
        self.jobs.put(1, 'first', 'ready', 1, None, False)
        self.files = files = Path(self.cluster.folder)
        port, self.gateway_port = support.free_ports(2)
        self.start_gateway()
        for written, ours in (('listen 127.0.0.1:8080;', f'listen 127.0.0.1:{port};'),
                              ('//127.0.0.1:7080;', f'//127.0.0.1:{self.gateway_port};'),
                              ('/var/www/jobs', f'{files}/www')):
            self.assertIn(written, site)
            site = site.replace(written, ours)
        (files / 'site.conf').write_text(site)
        (files / 'nginx.conf').write_text(MAIN_CONFIG)
        (files / 'www').mkdir()
        (files / 'www/index.html').write_text(PAGE % sample('js'))
        nginx = self.enterContext(subprocess.Popen(
            [*support.WITH_US, NGINX, '-p', files, '-c', files / 'nginx.conf', '-e', 'stderr']))
        self.addCleanup(nginx.kill)
        support.wait_until(lambda: is_listening(port), 'nginx')
        self.page = self.enterContext(browser.open_page(f'http://127.0.0.1:{port}/'))
        self.expect(['first'])

    def start_gateway(self) -> None:
        self.gateway = self.enterContext(Gateway(self.cluster.endpoints(), port=self.gateway_port))

    def expect(self, shown: object) -> None:
        self.cluster.wait(str(shown), lambda: self.page.evaluate('window.shown ?? null') == shown)

    def remove_job(self, padding_bytes: int = 0) -> Any:
        """Returns the status and body of the page's own POST."""
        self.page.evaluate(f'post("/v1/services/jobs/remove", "[1]" + " ".repeat({padding_bytes}))')
        self.cluster.wait('the response', lambda: self.page.evaluate('"answer" in window'))
        return self.page.evaluate('answer')

    def test_the_page_posts_and_survives_a_502(self) -> None:
        self.open_page(sample('nginx'))
        self.assertEqual(self.remove_job(padding_bytes=2 << 20)[0], 200)
        self.expect([])
        self.gateway.process.kill()
        self.gateway.process.wait()
        self.cluster.wait('a 502', lambda: '" 502 ' in (self.files / 'access.log').read_text())
        self.expect('warning')
        self.jobs.put(2, 'second', 'ready', 2, None, False)
        self.start_gateway()
        self.expect(['second'])

    def test_the_403_behind_the_defaults_names_the_missing_line(self) -> None:
        line = 'proxy_set_header Host $http_host;'
        self.open_page(sample('nginx').replace(line, ''))
        status, body = self.remove_job()
        self.assertEqual(status, 403)
        self.assertIn(f"Host is '127.0.0.1:{self.gateway_port}'", body)
        self.assertIn(line, body)


if __name__ == '__main__':
    if not browser.PROGRAM or not NGINX:
        print('skipped: needs chromium and nginx; scripts/deps.sh full provides them')
        sys.exit(77)
    unittest.main()
