"""A rolling restart of embedded code that adds a unique index to rows with a duplicate."""
import sys
import unittest
from pathlib import Path

from rig.table_cluster import TableCluster, raftcs

NODE = '''
import signal, sys, raftcs

@raftcs.service('org.test.names', timeout_ms=30_000)
class Names:
    names = raftcs.Table(int, str)

    @raftcs.command
    def put(self, ctx: raftcs.Context, key: int, name: str) -> None:
        self.names[key] = name

    @raftcs.command
    def remove(self, ctx: raftcs.Context, key: int) -> None:
        del self.names[key]

    if sys.argv[1] in ('plugins.build_id=new', 'plugins.build_id='):
        by_name = raftcs.Index(names, '$row', unique=True)

        @raftcs.query
        def find(self, name: str) -> int:
            return self.by_name.get(name)[0]
    else:
        @raftcs.query
        def find(self, name: str) -> int:
            return next(key for key, each in self.names.items() if each == name)

with raftcs.Server(dict(each.split('=', 1) for each in sys.argv[1:]), [Names]):
    print('ready language=python', flush=True)
    signal.pause()
'''


class Rollout(unittest.TestCase):
    def test_only_calls_that_need_the_index_wait(self):
        cluster = self.enterContext(TableCluster(3))
        source = Path(cluster.folder, 'node.py')
        source.write_text(NODE)
        command = [sys.executable, source]
        cluster.embedded = dict.fromkeys((1, 2, 3), [*command, 'plugins.build_id=old'])
        cluster.found((1, 2, 3))
        names = cluster.connect().service('names')
        names.put(1, 'ann')
        cluster.must('deployment', 'wait', 'names', '--build-id', 'old')

        def upgrade(node):
            cluster.servers[node].kill()
            cluster.embedded[node] = [*command, 'plugins.build_id=new']
            cluster.servers[node] = cluster.server(node).start()

        upgrade(1)
        names.put(2, 'ann')
        local = cluster.connect(1).service('names')

        def says_why():
            with self.assertRaises(raftcs.errors.TimedOut) as caught:
                local.find.options(timeout=1)('ann')
            return "index 'by_name' is not built yet" in str(caught.exception)

        cluster.wait('the reason', says_why)
        self.assertIn("index 'by_name'", cluster.fault(1, 'names')['text'])
        upgrade(2)
        upgrade(3)
        with self.assertRaisesRegex(raftcs.errors.PluginFailed, 'cannot be built'):
            cluster.connect().service('names').find('ann')
        names.remove(1)
        cluster.must('deployment', 'retry', 'names')
        self.assertEqual(local.find('ann'), 2)

    def test_without_a_build_id_health_names_the_index_and_clients_move(self):
        cluster = self.enterContext(TableCluster(3))
        source = Path(cluster.folder, 'node.py')
        source.write_text(NODE)
        cluster.embedded = dict.fromkeys((1, 2, 3), [sys.executable, source])
        cluster.found((1, 2, 3))
        cluster.connect().service('names').put(1, 'ann')
        node = cluster.leader() % 3 + 1
        cluster.servers[node].kill()
        cluster.embedded[node] = [sys.executable, source, 'plugins.build_id=']
        cluster.servers[node] = cluster.server(node).start()
        cluster.wait('health', lambda: "index 'by_name'" in str(cluster.fault(node, 'names')))
        names = cluster.connect(**{'client.reads': 'nearest',
                                   'client.endpoints': cluster.client[node]}).service('names')
        self.assertEqual(names.find('ann'), 1)
        with names.find.watch('ann') as results:
            self.assertEqual(next(iter(results)), 1)


if __name__ == '__main__':
    unittest.main()
