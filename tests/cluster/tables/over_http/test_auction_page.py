"""The web page of examples/auction, in Chromium, while nodes and the gateway are killed."""
import os
import subprocess
import sys
import unittest
from datetime import datetime, timezone
from decimal import Decimal
from pathlib import Path
from unittest import mock

from rig.table_cluster import ROOT, TableCluster, support
from rig import browser
from rig.gateway import Gateway

EXAMPLE = ROOT / 'examples/auction'
sys.path.append(str(EXAMPLE))
from auction import Auction  # noqa: E402  (needs the path above)

ROLES = {'node': 'peer', 'root': 'admin,read', 'web': 'read', 'ann': 'read,write',
         'bob': 'read,write'}
SHOWN = '''[document.getElementById('status')?.textContent.split(':')[0],
            ...[...document.querySelectorAll('#lots tr')].map(
                row => [0, 2, 3].map(at => row.cells[at].textContent).join(' ').trim())]'''


def year(number):
    return datetime(number, 1, 1, tzinfo=timezone.utc)


class AuctionPage(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(TableCluster(3))
        self.files = files = Path(self.cluster.folder)
        for name in ROLES:
            support.cli('keygen', files / name)
        (files / 'allow').write_text(''.join(
            f'{(files / f"{name}.pub").read_text().strip()} {name} {roles}\n'
            for name, roles in ROLES.items()))
        self.cluster.settings = [f'security.key={files}/node.key', f'security.allow={files}/allow']
        self.enterContext(mock.patch.dict(os.environ, RAFTCS_KEY=f'{files}/root.key',
                                          RAFTCS_SERVER_KEY=f'{files}/node.pub'))
        for node in 1, 2, 3:
            self.cluster.install(node, 'auction.run', (EXAMPLE / 'auction.py').read_bytes())
        self.cluster.found((1, 2, 3))

    def user(self, name):
        keys = {'security.key': f'{self.files}/{name}.key',
                'security.server_keys': f'{self.files}/node.pub'}
        return self.cluster.connect(**keys).service(Auction)

    def start_gateway(self, port):
        return self.enterContext(Gateway(self.cluster.endpoints(), '--key', self.files / 'web.key',
                                         '--timeout', 2000, port=port))

    def expect(self, *shown):
        try:
            self.cluster.wait('the page', lambda: tuple(self.page.evaluate(SHOWN)) == shown)
        except AssertionError:
            self.fail(f'the page shows {self.page.evaluate(SHOWN)}, not {shown}')

    def test_it_stays_current(self):
        ann, bob = self.user('ann'), self.user('bob')
        lamp = ann.offer('lamp', year(2101))
        gateway = self.start_gateway(support.free_ports(1)[0])
        web = self.enterContext(subprocess.Popen(
            [*support.WITH_US, EXAMPLE / 'web.py', '--port', '0', '--gateway',
             f'127.0.0.1:{gateway.port}'], stdout=subprocess.PIPE, text=True))
        self.addCleanup(web.kill)
        self.page = self.enterContext(browser.open_page(web.stdout.readline().strip()))
        self.expect('Live', 'lamp')
        bob.bid(lamp, Decimal('12.50'))
        self.expect('Live', 'lamp 12.50 bob')

        first = self.cluster.leader()
        self.cluster.servers[first].kill()
        vase = ann.offer('<b>vase</b>', year(2100))
        self.expect('Live', '<b>vase</b>', 'lamp 12.50 bob')

        self.cluster.servers[self.cluster.leader()].kill()
        self.expect('Out of date', '<b>vase</b>', 'lamp 12.50 bob')
        self.cluster.servers[first].start()
        self.expect('Live', '<b>vase</b>', 'lamp 12.50 bob')

        gateway.process.kill()
        gateway.process.wait()
        ann.withdraw(vase)
        self.expect('Out of date', '<b>vase</b>', 'lamp 12.50 bob')
        self.start_gateway(gateway.port)
        self.expect('Live', 'lamp 12.50 bob')


if __name__ == '__main__':
    if not browser.PROGRAM:
        print(f'skipped: {browser.MISSING}')
        sys.exit(77)
    unittest.main()
