"""A retry with equal arguments gets the first reply, and one with other arguments is refused.

With --make FILE it writes a sample, with such keys in a snapshot and in the log.
"""
import json
import sys
import tarfile
import unittest
from datetime import datetime, timezone

from rig.table_cluster import ROOT, TableCluster, program, raftcs
from rig.gateway import Gateway

SHOP = program('''
    from datetime import datetime

    @raftcs.service("org.test.shop")
    class Service:
        orders = raftcs.Table(int, int)

        @raftcs.command
        def order(self, ctx, items: dict[str, int]) -> int:
            self.orders[ctx.index] = len(items)
            return len(self.orders)

        @raftcs.command
        def pay(self, ctx, at: datetime, tags: set[str], seat: tuple[int, int],
                note: str = "none") -> int:
            self.orders[ctx.index] = 0
            return len(self.orders)
''')
FIRST, REORDERED, OTHER = '{"tea":1,"milk":2}', '{"milk":2,"tea":1}', '{"tea":2,"milk":1}'
MESSAGE = 'used for another command.*earlier command holds the key and may have run'


def order(cluster: TableCluster, key: str, items: str) -> int:
    return int(cluster.must('invoke', '--name', key, 'shop', 'order', items).stdout)


def make(path: str) -> None:
    with TableCluster(1, ['log.segment_bytes=65536']) as cluster:
        cluster.install(1, 'shop.run', SHOP)
        cluster.found()
        order(cluster, 'first', FIRST)
        cluster.must('snapshot')
        order(cluster, 'second', FIRST)
        cluster.servers[1].kill()
        with tarfile.open(path, 'w:xz') as tar:
            tar.add(cluster.data(1), 'node-1')


class Sample(unittest.TestCase):
    def test_the_keys_of_level_12_answer(self) -> None:
        cluster = self.enterContext(TableCluster(1))
        with tarfile.open(ROOT / 'tests/interface/released/keys/level-12.tar.xz') as tar:
            tar.extractall(cluster.folder)
        cluster.install(1, 'shop.run', SHOP)
        cluster.found()
        for items in (REORDERED, FIRST):
            self.assertEqual([order(cluster, key, items) for key in ('second', 'first', 'third')],
                             [2, 1, 3])


class Retries(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(TableCluster(1))
        cls.cluster.install(1, 'shop.run', SHOP)
        cls.cluster.found()

    def test_http(self) -> None:
        with Gateway(self.cluster.endpoints()) as gateway:
            first, other, reordered = (
                gateway.ask('POST', '/v1/services/shop/order', f'[{items}]', Idempotency_Key='http')
                for items in (FIRST, OTHER, REORDERED))
        self.assertEqual((other.status, other.json()['outcome']), (422, 'unknown'))
        self.assertRegex(other.json()['detail'], MESSAGE)
        self.assertEqual((reordered.status, reordered.json()), (200, first.json()))

    def test_the_command_line(self) -> None:
        self.assertEqual(order(self.cluster, 'cli', FIRST), order(self.cluster, 'cli', REORDERED))
        self.assertRegex(self.cluster.cli('invoke', '--name', 'cli', 'shop', 'order', OTHER).stderr,
                         MESSAGE)

    def test_a_binding(self) -> None:
        call = self.cluster.connect().service('shop').order.options(name='python')
        self.assertEqual(call(json.loads(FIRST)), call(json.loads(REORDERED)))
        self.assertRaisesRegex(raftcs.errors.Misuse, MESSAGE, call, json.loads(OTHER))

    def test_the_command_line_retries_the_call_of_a_typed_client(self) -> None:
        @raftcs.service('org.test.shop')
        class Shop:
            orders = raftcs.Table(int, int)

            @raftcs.command
            def pay(self, ctx, at: datetime, tags: set[str], seat: tuple[int, int],
                    note: str = 'none') -> int:
                raise NotImplementedError

        first = self.cluster.connect().service(Shop).pay.options(name='pay')(
            datetime(2026, 1, 31, 8, 30, tzinfo=timezone.utc), {'a', 'b'}, (1, 2))
        pay = ('invoke', '--name', 'pay', 'shop', 'pay', '2026-01-31T09:30:00+01:00', '["b","a"]')
        self.assertEqual(int(self.cluster.must(*pay, '[1,2]').stdout), first)
        self.assertRegex(self.cluster.cli(*pay, '[2,1]').stderr, MESSAGE)

    def test_a_service_without_tables_ignores_the_order_of_a_map(self) -> None:
        client = self.cluster.connect()
        first, reordered, other = (b'\x92\xa1x\x82' + entries
                                   for entries in (b'\1\2\3\4', b'\3\4\1\2', b'\1\4\3\2'))
        self.assertEqual(client.submit('kv', first, name='map').index,
                         client.submit('kv', reordered, name='map').index)
        self.assertRaises(raftcs.errors.Misuse, client.submit, 'kv', other, name='map')


if __name__ == '__main__':
    make(sys.argv[2]) if sys.argv[1:2] == ['--make'] else unittest.main()
