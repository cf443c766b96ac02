"""The change events of embedded nodes, through Server.watch_tables."""
import os
import tempfile
import unittest
import uuid
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from pathlib import Path
from unittest import mock

from rig.table_cluster import program, raftcs, support

PATIENT = {'client.request.timeout_ms': 90_000, 'client.session_timeout_ms': 120_000}
ID = uuid.UUID(int=7)


class Methods:
    @raftcs.query
    def everything(self) -> dict[str, int]:
        return dict(self.stock.items())

    @raftcs.command
    def put(self, ctx: raftcs.Context, item: str, count: int) -> None:
        if count:
            self.stock[item] = count
        else:
            del self.stock[item]


@raftcs.service('org.test.shop', timeout_ms=60_000)
class Shop(Methods):
    stock = raftcs.Table(str, int)
    orders = raftcs.Table(tuple[uuid.UUID, int], int)
    visits = raftcs.Table(int, int)

    @raftcs.command
    def order(self, ctx: raftcs.Context, number: int) -> None:
        ctx.schedule(timedelta(milliseconds=1), self.deliver, number)

    @raftcs.task
    def deliver(self, ctx: raftcs.Context, number: int) -> None:
        self.orders[ID, number] = 1

    def on_session_start(self, ctx: raftcs.Context) -> None:
        self.visits[ctx.session] = 1


@raftcs.service('org.test.shop', timeout_ms=60_000)
class NewShop(Methods):
    goods = raftcs.Table(str, int, was='stock')

    @property
    def stock(self):
        return self.goods


@raftcs.service('org.test.tally')
class Tally:
    count: int = 0

    @raftcs.command
    def add(self, ctx: raftcs.Context) -> None:
        self.count += 1


def next_of(watch):
    changes = watch.next(60)
    assert changes is not None, 'no event has come'
    return changes


def next_keys(watch, table='stock', key_type=str):
    changes = next_of(watch)
    return None if changes.everything else changes.keys(table, key_type)


def settled(node, service='shop', tables=('stock',)):
    """A watch whose first event follows all that the cluster has done so far."""
    with node.client() as client:
        client.service(service).everything()
    watch = node.watch_tables(service, tables)
    assert next_of(watch).everything
    return watch


def cli(node, *arguments):
    done = support.cli('-e', node.info().client_address, *arguments)
    assert done.returncode == 0, done.stderr


class TableChanges(unittest.TestCase):
    def test_followers_snapshots_and_a_start_without_a_quorum(self):
        settings = {**PATIENT, 'snapshot.trailing_entries': 0, 'snapshot.absent_bytes': 1}
        cluster = self.enterContext(raftcs.TestCluster(3, [Shop], settings))
        writer = cluster.client()
        shop = writer.service(Shop)
        shop.put('tea', 1)
        watches = [settled(cluster[i]) for i in range(3)]
        readers = [cluster[i].client() for i in range(3)]
        stale = [each.service(Shop).everything.options(stale=True) for each in readers]
        for count in (2, 3, 0, 4):
            shop.put('tea', count)
            for watch, read in zip(watches, stale):
                self.assertEqual(next_keys(watch), ['tea'])
                self.assertEqual(read(), {'tea': count} if count else {})
        for client in (writer, *readers):
            client.close()
        for i in range(3):
            cluster.stop(i)
        self.assertEqual([list(each) for each in watches], [[], [], []])

        alone = cluster.start(0)
        watch = alone.watch_tables('shop', ['stock'])
        self.assertTrue(next_of(watch).everything)
        self.assertEqual(alone.info().leader, 0)
        self.assertGreater(alone.info().applied_index, 0)

        cluster.start(1)
        cluster.start(2)
        cluster.stop(0)
        with cluster.client() as writer:
            writer.service(Shop).put('rice', 1)
        for i in (1, 2):
            settled(cluster[i]).close()
            cluster[i].admin('snapshot')
        for i in (1, 2):
            cluster.stop(i)
        watch = cluster.start(0).watch_tables('shop', ['stock'])
        before = next_of(watch).index
        cluster.start(1)
        installed = next_of(watch)
        self.assertTrue(installed.everything)
        self.assertGreater(installed.index, before)
        with cluster[0].client() as reader:
            self.assertIn('rice', reader.service(Shop).everything.options(stale=True)())

    def test_all_writers_and_changes_of_the_service(self):
        cluster = self.enterContext(raftcs.TestCluster(1, [Shop, Tally], PATIENT))
        node, client = cluster[0], cluster.client()
        shop = client.service(Shop)
        shop.put('tea', 1)
        with settled(node, tables=['orders']) as watch:
            shop.order(-5)
            changes = next_of(watch)
            self.assertEqual(changes.keys('orders', tuple[uuid.UUID, int]), [(ID, -5)])
            self.assertRaises(TypeError, changes.keys, 'orders', str)
            self.assertRaises(raftcs.errors.InvalidArgument, changes.keys, 'stock', str)
        with settled(node, tables=['visits']) as watch, cluster.client() as visitor:
            visitor.service(Shop).put('tea', 2)
            self.assertTrue(next_keys(watch, 'visits', int))

        watch = settled(node)
        cli(node, 'table', 'delete', 'shop', 'stock', 'tea')
        self.assertEqual(next_keys(watch), ['tea'])
        for item in 'acb':
            shop.put(item, 1)
            node.admin('status')  # takes the events, as any other waiting thread would
        self.assertEqual([next_keys(watch), next_keys(watch)], [['a'], ['b', 'c']])

        later = node.watch_tables('store')
        self.assertRaises(raftcs.errors.BadState, next_of(later).keys, 'stock', str)
        export = Path(self.enterContext(tempfile.TemporaryDirectory()), 'shop.export')
        cli(node, 'service', 'export', 'shop', export)
        node.admin('service_rename', {'name': 'shop', 'to': 'store'})
        self.assertEqual([next_keys(watch), next_keys(later)], [None, None])
        client.service('store').put('moved', 1)
        while not (keys := next_keys(later)):  # hooks write too
            self.assertEqual(keys, [])
        self.assertEqual(keys, ['moved'])
        self.assertIsNone(watch.next(0))

        cli(node, 'service', 'import', 'shop', export)
        self.assertIsNone(next_keys(watch))
        self.assertEqual(list(shop.everything.options(stale=True)()), ['a', 'b', 'c'])

        self.assertRaises(raftcs.errors.Unsupported, node.watch_tables, 'tally')
        self.assertRaises(TypeError, node.watch_tables, 'shop', 'stock')
        watch = settled(node)
        node.admin('service_drop', {'name': 'shop', 'dry_run': False})
        self.assertIsNone(next_keys(watch))
        node.admin('service_rename', {'name': 'tally', 'to': 'shop'})
        self.assertRaisesRegex(raftcs.errors.Unsupported, 'deterministic', watch.next, 60)
        with ThreadPoolExecutor(1) as pool:
            rest = pool.submit(list, watch)
            watch.close()
            self.assertEqual(rest.result(60), [])

    def test_a_renamed_and_a_dropped_table(self):
        cluster = self.enterContext(raftcs.TestCluster(1, [Shop], PATIENT))
        with cluster.client() as client:
            client.service(Shop).put('tea', 1)
        cluster.stop(0)
        cluster._services = [NewShop]
        node = cluster.start(0)
        shop = cluster.client().service('shop')
        shop.put('tea', 2)
        watch = settled(node)
        shop.put('rice', 1)
        changes = next_of(watch)
        self.assertEqual([changes.keys(name, str) for name in ('stock', 'goods')], [['rice']] * 2)
        cli(node, 'table', 'drop', 'shop', 'visits', '--yes')
        self.assertIsNone(next_keys(watch))

    def test_a_worker_process_sees_the_state_of_an_event(self):
        plugins = self.enterContext(tempfile.TemporaryDirectory())
        plugin = Path(plugins, 'shop.run')
        plugin.write_bytes(program('''
            @raftcs.service('org.test.shop')
            class Service:
                stock = raftcs.Table(str, int)

                @raftcs.command
                def put(self, ctx: raftcs.Context, count: int) -> None:
                    self.stock['tea'] = count

                @raftcs.query
                def everything(self) -> int:
                    return self.stock['tea']
            '''))
        plugin.chmod(0o755)
        path = os.path.dirname(support.CLI) + os.pathsep + os.environ['PATH']
        self.enterContext(mock.patch.dict(os.environ, PATH=path))  # for raftcs-plugin-host
        cluster = self.enterContext(
            raftcs.TestCluster(1, settings={**PATIENT, 'server.plugins': plugins}))
        shop = cluster.client().service('shop')
        shop.put(0)
        watch = settled(cluster[0])
        read = cluster[0].client().service('shop').everything.options(stale=True)
        with ThreadPoolExecutor(1) as pool:
            for count in range(1, 20):
                done = pool.submit(shop.put, count)
                self.assertEqual(next_keys(watch), ['tea'])
                self.assertEqual(read(), count)
                done.result()


if __name__ == '__main__':
    unittest.main(verbosity=2)
