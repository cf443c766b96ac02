#!/usr/bin/env python3
"""A gateway whose key lacks a role names it, and works once the servers give it."""
import signal
import tempfile
import unittest
from pathlib import Path

from rig import support
from rig.gateway import Gateway


class Roles(unittest.TestCase):
    def test_a_key_that_may_open_no_session(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory(prefix='raftcs-test-')))
        for name in ('node', 'gateway'):
            support.cli('keygen', folder / name).check_returncode()

        def allow(roles):
            node, own = ((folder / f'{n}.pub').read_text().strip() for n in ('node', 'gateway'))
            (folder / 'allow').write_text(f'{node} node peer\n{own} gateway {roles}\n')

        allow('peer')
        cluster = self.enterContext(support.Cluster(
            1, settings=(f'security.key={folder}/node.key', f'security.allow={folder}/allow')))
        gateway = self.enterContext(Gateway(cluster.endpoints, '--key', folder / 'gateway.key',
                                            '--server-key', folder / 'node.pub'))
        for method in ('PUT', 'GET') * 3:
            answer = gateway.ask(method, '/v1/kv/a', b'1' if method == 'PUT' else None)
            self.assertEqual(answer.status, 403, answer.body)
            self.assertRegex(answer.json()['detail'], 'needs the role read.*in security.allow')
        allow('read,write')
        cluster.servers[1].process.send_signal(signal.SIGHUP)
        support.wait_until(lambda: gateway.ask('PUT', '/v1/kv/a', b'1').status == 204,
                           'a write', 20)


if __name__ == '__main__':
    unittest.main()
