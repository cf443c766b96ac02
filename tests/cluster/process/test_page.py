#!/usr/bin/env python3
"""The status page in a headless Chromium: it shows the cluster, and escapes users' text.

Skipped if Chromium is not installed. RAFTCS_SCREENSHOT=FILE also saves a screenshot.
"""
import html
import os
import re
import sys
import unittest
import urllib.request

from rig import browser, support

HOST = '<u>host<u>'  # no name server knows it, but a member may be given such an address


# Loads the page in a frame of the given width, to measure how far it overflows.
FRAME = """<!doctype html><title>?</title><iframe width="%d" height="900" style="border: 0"
srcdoc="%s"></iframe>"""
MEASURE = """<script>setTimeout(() => {
  const root = document.documentElement;
  parent.document.title = root.scrollWidth - root.clientWidth; }, 1000)</script>"""


class Page(unittest.TestCase):
    def overflow(self, cluster, width):
        page, state = (urllib.request.urlopen(self.url + what, timeout=10).read().decode()
                       for what in ('', 'state'))
        fetched = "await (await fetch('state')).json()"
        self.assertIn(fetched, page)
        path = os.path.join(cluster.folder, 'frame.html')
        with open(path, 'w', encoding='utf-8') as frame:
            frame.write(FRAME % (width, html.escape(page.replace(fetched, state) + MEASURE)))
        text = browser.visit('file://' + path, '--dump-dom')
        return re.search('<title>(.*?)</title>', text)[1]

    def test_the_page_shows_the_cluster_and_escapes_text(self):
        port = support.free_ports(1)[0]
        self.url = f'http://127.0.0.1:{port}/'
        with support.Cluster(3) as cluster:
            leader = cluster.leader()
            cluster.servers[leader].stop()
            cluster.servers[leader].arguments += ['--http-listen', f'127.0.0.1:{port}']
            cluster.servers[leader].start()
            moved = cluster.cli('leader', 'transfer', leader)
            self.assertEqual(moved.returncode, 0, moved.stderr)
            added = cluster.cli('member', 'add', 9, f'{HOST}:7101', f'{HOST}:7001')
            self.assertEqual(added.returncode, 0, added.stderr)
            load = cluster.load(2)
            screenshot = os.environ.get('RAFTCS_SCREENSHOT')
            support.wait_until(lambda: cluster.cli('kv', 'get', 'counter-0').returncode == 0,
                               'a load')
            if screenshot:
                browser.visit(self.url, f'--screenshot={screenshot}', '--window-size=1200,1300')
            text = browser.visit(self.url, '--dump-dom')
            self.assertEqual(self.overflow(cluster, 360), '0')
            load.finish(cluster)
        self.assertIn('This node leads and serves', text)
        self.assertIn('Member 9 is unreachable', text)
        self.assertRegex(text, '<td>kv</td><td>incr</td><td>command</td><td>[1-9]')
        self.assertIn(f'<title>raftcs {leader}: leader</title>', text)
        self.assertIn('tcp://&lt;u&gt;host&lt;u&gt;:7001', text)
        self.assertNotIn('<u>', text)
        self.assertEqual(text.count('<figure>'), 4)
        self.assertEqual(text.count('class="good">yes</td>'), 3)


if __name__ == '__main__':
    if browser.PROGRAM is None:
        print(browser.MISSING)
        sys.exit(77)
    unittest.main()
