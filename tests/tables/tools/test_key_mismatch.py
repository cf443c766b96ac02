"""A retry that differs from the first attempt learns that the first may have run."""
import unittest

from rig.table_cluster import TableCluster, program, raftcs
from rig.gateway import Gateway

SHOP = program('''
    @raftcs.service("org.test.shop")
    class Service:
        orders = raftcs.Table(int, int)

        @raftcs.command
        def order(self, ctx, items: dict[str, int]) -> int:
            self.orders[ctx.index] = len(items)
            return len(self.orders)
''')
FIRST, REORDERED = '{"tea":1,"milk":2}', '{"milk":2,"tea":1}'
MESSAGE = 'used for another command.*earlier command holds the key and may have run'


class ReorderedMap(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(TableCluster(1))
        cls.cluster.install(1, 'shop.run', SHOP)
        cls.cluster.found()

    def test_http(self) -> None:
        with Gateway(self.cluster.endpoints()) as gateway:
            first, reordered, unchanged = (
                gateway.ask('POST', '/v1/services/shop/order', f'[{items}]', Idempotency_Key='http')
                for items in (FIRST, REORDERED, FIRST))
        self.assertEqual((reordered.status, reordered.json()['outcome']), (422, 'unknown'))
        self.assertRegex(reordered.json()['detail'], MESSAGE)
        self.assertEqual((unchanged.status, unchanged.json()), (200, first.json()))

    def test_the_command_line(self) -> None:
        order = ('invoke', '--name', 'cli', 'shop', 'order')
        self.cluster.must(*order, FIRST)
        self.assertRegex(self.cluster.cli(*order, REORDERED).stderr, MESSAGE)

    def test_a_binding(self) -> None:
        order = self.cluster.connect().service('shop').order.options(name='python')
        order({'tea': 1, 'milk': 2})
        self.assertRaisesRegex(raftcs.errors.Misuse, MESSAGE, order, {'milk': 2, 'tea': 1})


if __name__ == '__main__':
    unittest.main()
