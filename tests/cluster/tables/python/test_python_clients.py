"""Value types between the clients and services of Python and C++, and reloading keys."""
import asyncio
import subprocess
import tempfile
import unittest
from datetime import date, datetime, timedelta, timezone
from decimal import Decimal
from pathlib import Path
from uuid import uuid4

from rig.table_cluster import BUILT, TABLES, TableCluster, raftcs
from values import Sample, State, Values

SAMPLE = Sample(datetime.now(timezone.utc), date.max, timedelta(-1), uuid4(), Decimal('1.50'),
                State.SOLD, {'a': [1, None]}, 0.1, b'abcd', {'x', 'y'}, ('z', 1))


class Clients(unittest.TestCase):
    def test_python_calls_cpp(self):
        async def put(endpoints):
            async with raftcs.AsyncClient({'client.endpoints': endpoints}) as client:
                return await client.service(Values).put.options(timeout=90)(SAMPLE)

        with TableCluster(1) as cluster:
            cluster.install(1, 'values.so', (BUILT / 'tables_values.so').read_bytes())
            cluster.found()
            client = cluster.connect()
            self.assertEqual(client.service(Values).put(SAMPLE), SAMPLE)
            self.assertEqual(asyncio.run(put(cluster.endpoints())), SAMPLE)
            named = client.service('values')
            self.assertEqual(named.put(SAMPLE), {**vars(SAMPLE), 'state': 'sold'})
            self.assertEqual(named.keys(), [(SAMPLE.price, SAMPLE.when, SAMPLE.id)])
            described = raftcs.msgpack.unpack(client.query('values', b'\x91\xa8$methods').data)[1]
            self.assertEqual([described['doc'], described['methods'][1]['result'][1][4]['doc']],
                             ['Keeps samples.', 'In "euros".\nWith tax.'])

    def test_cpp_calls_python(self):
        with TableCluster(1) as cluster:
            cluster.install(1, 'values.run', (TABLES / 'python/values.py').read_bytes())
            cluster.found()
            subprocess.run([BUILT / 'tables_harness', cluster.endpoints()], check=True)

    def test_an_embedded_node_reloads_its_keys(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

        def allow(**roles):
            (folder / 'allow').write_text(''.join(
                f'{(folder / f"{name}.pub").read_text().strip()} {name} {role}\n'
                for name, role in {'node': 'peer', **roles}.items()))

        for name in ('node', 'ann'):
            subprocess.run(['raftcs', 'keygen', name], cwd=folder, check=True, capture_output=True)
        allow(ann='read')
        node = self.enterContext(raftcs.Server({
            'server.id': 1, 'server.data': f'{folder}/data', 'server.client_listen': '127.0.0.1:0',
            'server.peer_listen': '127.0.0.1:0', 'security.key': f'{folder}/node.key',
            'security.allow': f'{folder}/allow'}, [Values]))
        values = self.enterContext(raftcs.Client({
            'client.endpoints': node.info().client_address, 'client.request.timeout_ms': 90_000,
            'security.key': f'{folder}/ann.key', 'security.server_keys': f'{folder}/node.pub'}
        )).service(Values)
        self.assertRaises(raftcs.errors.PermissionDenied, values.put, SAMPLE)
        allow(ann='read,write')
        node.reload()
        self.assertEqual(values.put(SAMPLE), SAMPLE)
        allow(ann='no-such-role')
        self.assertRaisesRegex(raftcs.RaftcsError, 'allow', node.reload)
        self.assertEqual(values.put(SAMPLE), SAMPLE)


if __name__ == '__main__':
    unittest.main()
