"""`raftcs service export` and `import` move a whole table service."""
import json
import subprocess
import tarfile
import unittest
from pathlib import Path

from desk import HOUR_MS, Desk, desk
from rig.table_cluster import ROOT, raftcs, support

from raftcs.msgpack import unpack


class Moving(unittest.TestCase):
    def setUp(self):
        self.source = self.enterContext(Desk())
        self.target = self.enterContext(Desk())

    def test_a_service_continues_in_another_cluster(self):
        old = self.source.begin(desk('colour: str = "red"'))
        old.login('ann')
        old.write('x', 3 << 20)
        old.remind('lease', HOUR_MS)
        self.source.deploy(desk())
        last = max(old.write('a') for _ in range(20))
        now_ms = old.login('ann')
        file = self.source.export()

        self.target.begin(desk()).sizes()
        client = self.target.clients[0]  # its session has the number of Ann's
        self.assertIn('already exists', self.target.cli('service', 'import', 'desk', file).stderr)
        self.target.must('service', 'drop', 'desk', '--yes')
        self.assertEqual(self.target.must('service', 'import', 'desk', file).stdout,
                         'imported 22 rows and 1 timers\n')
        new = client.service('desk')
        self.assertEqual(new.history(), ['ann left'])
        self.assertEqual(new.user(), '')
        self.assertGreaterEqual(new.now(), now_ms)
        self.assertEqual(*(each.must('table', 'export', 'desk', 'notes').stdout
                           for each in (self.source, self.target)))
        self.assertGreater(new.write('b'), last)
        self.assertEqual(self.target.timers()['timers'][0]['name'], 'lease')
        self.target.await_log('asked for service_load')

        self.assertGreaterEqual(new.login('bob'), now_ms)
        self.target.must('snapshot')
        self.target.servers[1].stop()
        self.target.servers[1].start()
        self.assertEqual(new.user(), 'bob')
        new.greet()
        self.assertEqual(unpack(next(iter(client.server_requests())).data), ['hello', 'bob'])
        self.assertIn('an earlier run', self.target.must('service', 'import', 'desk', file).stdout)
        self.assertEqual(len(new.sizes()), 22)

    def test_a_retry_with_an_idempotency_key_gets_its_first_reply_after_each_move(self):
        def write(cluster, service, key, times=1):
            call = cluster.connect().service(service).write.options(name=key)
            return call(text='a', times=times)

        self.source.begin(desk())
        self.source.must('service', 'create', 'other', 'org.test.desk')
        write(self.source, 'other', 'second')
        first = write(self.source, 'desk', 'first')
        self.target.begin(desk()).sizes()
        self.target.must('service', 'drop', 'desk', '--yes')
        self.target.must('service', 'import', 'desk', self.source.export())
        self.assertEqual(write(self.target, 'desk', 'first'), first)
        self.assertRaises(raftcs.errors.Misuse, write, self.target, 'desk', 'first', 2)
        second = write(self.target, 'desk', 'second')

        self.source.must('service', 'import', 'back', self.target.export())
        self.source.must('snapshot')
        self.source.servers[1].stop()
        self.source.servers[1].start()
        self.assertEqual([write(self.source, 'back', key) for key in ('first', 'second')],
                         [first, second])
        self.assertEqual(self.source.connect().service('back').sizes(), [1, 1])

    def test_imported_idempotency_keys_expire_and_free_their_memory(self):
        def size():
            return next(each['size_bytes'] for each in self.target.status(1)['services']
                        if each['name'] == 'copy')

        code = desk().replace(b'\nraftcs.serve', b"""
    @raftcs.command
    def echo(self, ctx: raftcs.Context, text: str) -> str:
        return text
\nraftcs.serve""")
        self.target.begin(code).sizes()
        with Desk(['limits.name_keep_ms=3000']) as source:
            old = source.begin(code)
            first = old.write.options(name='key')('a')
            old.echo.options(name='large')('x' * 100_000)
            self.target.must('service', 'import', 'copy', source.export())
        self.target.wait('the sweep', lambda: size() < 100_000)
        self.assertGreater(self.target.connect().service('copy').write.options(name='key')('a'),
                           first)

    def test_an_unfinished_import_takes_no_calls_and_resumes(self):
        old, cluster = self.source.begin(desk(ends=False)), self.source
        old.login('ann')
        for _ in range(3):
            old.write('x', 300_000)
        file, cut = cluster.export(), Path(cluster.folder, 'cut')
        cut.write_bytes(file.read_bytes()[:700_000])
        self.assertEqual(cluster.cli('service', 'import', 'copy', cut).returncode, 2)
        self.assertNotIn('copy', cluster.must('service', 'list').stdout)
        piped = subprocess.run([support.CLI, '-e', cluster.endpoints(), '--timeout', '60000',
                                'service', 'import', 'copy', '-'],
                               input=cut.read_bytes(), capture_output=True, check=False)
        self.assertIn(b'incomplete or corrupt', piped.stderr)
        cluster.await_fault('import_unfinished', 'copy')
        self.assertIn('takes no calls', cluster.cli('table', 'export', 'copy').stderr)
        self.assert_closed(cluster)
        with subprocess.Popen([*piped.args[:-1], file]) as resumed:
            cluster.await_fault('timer_failing', 'copy')
            self.assert_closed(cluster)
            cluster.deploy(desk(), 'copy')
        self.assertEqual(resumed.returncode, 0)
        new = cluster.connect().service('copy')
        self.assertEqual((new.sizes(), new.history()), ([300_000] * 3, ['ann left']))

    def test_an_import_brings_back_neither_inactive_code_nor_used_numbers(self):
        cluster, active = self.source, desk('colour: str = "red"')
        service = cluster.begin(desk())
        service.write('a')
        cluster.deploy(active)
        file = cluster.export()
        last = max(service.write('b') for _ in range(50))

        def assert_refused(code, reason):
            cluster.install(1, 'desk.run', code)
            cluster.wait(reason, lambda: reason in cluster.cli('service', 'import', 'copy',
                                                               file).stderr)

        held = active.replace(b'name: str, delay_ms: int', b'delay_ms: int, name: str')
        assert_refused(held, 'is not the active code')
        cluster.must('service', 'drop', 'desk', '--yes')
        assert_refused(held, 'would be held')
        cluster.install(1, 'desk.run', active)
        cluster.wait('the import',
                     lambda: cluster.cli('service', 'import', 'copy', file).returncode == 0)
        self.assertGreater(cluster.connect().service('copy').write('c'), last)

    def assert_closed(self, cluster):
        client = cluster.connect()
        for send, call in ((client.submit, b'\x91\xa5greet'), (client.query, b'\x91\xa5sizes')):
            with self.assertRaisesRegex(raftcs.errors.PluginFailed, 'takes no calls'):
                send('copy', call)
        with self.assertRaisesRegex(raftcs.errors.NotFound, 'takes no calls'):
            client.submit('copy', b'\x91\xa5greet', name='perhaps used')
        self.assertIn('import is not complete',
                      cluster.cli('service', 'rename', 'copy', 'early').stderr)

    def test_one_service_is_restored_to_a_point_in_time_while_another_continues(self):
        live, scratch = self.source, self.target
        service = live.begin(desk())
        live.must('service', 'create', 'other', 'org.test.desk')
        other = live.connect().service('other')
        archive = Path(live.folder, 'archive')
        with subprocess.Popen([support.CLI, '-e', live.endpoints(), 'backup', '--follow',
                               archive]) as archiver:
            try:
                live.wait('the first backup', lambda: list(archive.glob('backup-*')))
                service.write('good')
                service.remind('lease', HOUR_MS)
                index = live.status(1)['commit']
                mistake = service.write('mistake')
                other.write('later')
                live.wait('the archive', lambda: json.loads(support.cli(
                    '-o', 'json', 'backup', 'verify', archive).stdout)['last_index'] > index)
            finally:
                archiver.terminate()
        scratch.begin(desk(), '--restore', archive, '--until', index, '--pause-timers')
        live.must('service', 'import', 'desk-restored', scratch.export())
        live.must('service', 'rename', 'desk', 'desk-old')
        live.must('service', 'rename', 'desk-restored', 'desk')
        self.assertRegex(live.fault(1, 'desk')['text'], 'timer resume desk$')
        self.assertTrue(live.timers()['paused'])
        live.must('timer', 'resume', 'desk')
        live.must('service', 'drop', 'desk-old', '--yes')
        self.assertEqual((service.sizes(), other.sizes()), ([4], [5]))
        self.assertGreater(service.write('next'), mistake)
        self.assertEqual(live.timers()['count'], 1)

    def test_the_first_formats_are_read(self):
        cluster = self.target
        with tarfile.open(ROOT / 'tests/interface/released/tables/imported/level-8.tar.xz') as tar:
            tar.extractall(cluster.folder)
        cluster.begin(desk())
        cluster.must('service', 'import', 'third',
                     ROOT / 'tests/interface/released/service-1.export')
        for name in ('first', 'second', 'third'):
            old, timers = cluster.connect().service(name), cluster.timers(service=name)
            self.assertEqual((old.sizes(), old.history()), ([5], ['ann left']))
            self.assertEqual((timers['count'], timers['paused']), (1, name != 'third'))

    def test_the_first_formats_of_idempotency_keys_are_read(self):
        cluster = self.target
        with tarfile.open(ROOT / 'tests/interface/released/tables/imported/keys.tar.xz') as tar:
            tar.extractall(cluster.folder)
        cluster.begin(desk())
        cluster.must('service', 'import', 'third',
                     ROOT / 'tests/interface/released/service-1-keys.export')
        for name in ('first', 'second', 'third'):
            old = cluster.connect().service(name)
            old.write.options(name='order-1')('hello')
            self.assertEqual(old.sizes(), [5])


if __name__ == '__main__':
    unittest.main()
