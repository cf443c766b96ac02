#!/usr/bin/env python3
"""test_subscriptions.py LANGUAGE: the role `read` may send subscriptions, and no other command.

The bank is a table service, and the probe of tests/cluster/typed a deterministic one.
"""
import os
import sys
import unittest
from pathlib import Path
from unittest import mock

from rig.table_cluster import BUILD, BUILT, raftcs, support
from cluster.tables.admin.test_observed import Observed, call

LANGUAGE = sys.argv.pop(1)


class Subscriptions(unittest.TestCase):
    def test_a_reader_may_send_subscriptions_and_no_other_command(self) -> None:
        cluster = Observed(1, {'bank': (BUILT / f'{LANGUAGE}_bank_1').read_bytes(),
                               'probe': (BUILD / f'tests/cluster/typed/{LANGUAGE}_probe')
                               .read_bytes()})
        folder = Path(cluster.folder)
        roles = {'node': 'peer', 'reader': 'read', 'writer': 'read,write'}
        for name in roles:
            support.cli('keygen', folder / name)
        (folder / 'allow').write_text(''.join(
            f'{(folder / f"{name}.pub").read_text().strip()} {name} {role}\n'
            for name, role in roles.items()))
        cluster.servers[1].arguments += ['--set', f'security.key={folder}/node.key',
                                         '--set', f'security.allow={folder}/allow']
        self.enterContext(mock.patch.dict(os.environ, RAFTCS_KEY=f'{folder}/writer.key',
                                          RAFTCS_SERVER_KEY=f'{folder}/node.pub'))
        self.enterContext(cluster)
        reader, writer = (self.enterContext(cluster.connect(**{
            'security.key': f'{folder}/{name}.key', 'security.server_keys': f'{folder}/node.pub'}))
            for name in ('reader', 'writer'))

        for allowed in (('bank', 'remind', 1), ('probe', 'square', 2.0), ('probe', 'zeros', 1)):
            with self.subTest(allowed):
                self.assertEqual(call(reader.submit, *allowed), 'ok')
        for denied in (('bank', 'open', 'a', 1), ('probe', 'add', 1), ('tape', 'append', 'a')):
            with self.subTest(denied):
                self.assertEqual(call(writer.submit, *denied), 'ok')
                with self.assertRaises(raftcs.errors.PermissionDenied):
                    call(reader.submit, *denied)


if __name__ == '__main__':
    unittest.main(verbosity=2)
