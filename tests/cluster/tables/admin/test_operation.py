"""Operating table services: refused deployments, members without code, limits, keys and crashes."""
import contextlib
import json
import os
import shutil
import signal
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from rig.table_cluster import BUILT, TableCluster, program, raftcs, support

from raftcs.msgpack import pack

NOTES = '''
    @dataclass
    class Note:
        text: str

    @raftcs.service('org.test.notes', timeout_ms=30_000)
    class Service:
        notes = raftcs.Table(int, Note)

        @raftcs.command
        def add(self, ctx: raftcs.Context, text: str) -> str:
            self.notes[len(self.notes)] = Note(text)
            if text == 'greedy':
                b'x' * (1 << 30)
            if text == 'fatal':
                os._exit(9)
            return ctx.caller

        @raftcs.query
        def all(self, ctx: raftcs.Context) -> list[str]:
            return [ctx.caller, *(note.text for note in self.notes.values())]

        @raftcs.query
        def wait_for(self, path: str) -> int:
            open(path + '.waiting', 'w').close()
            while not os.path.exists(path):
                time.sleep(0.01)
            return len(self.notes)
'''


def notes_cluster(count, settings=()):
    cluster = TableCluster(count + 1, settings)
    for node in range(1, count + 1):
        cluster.install(node, 'notes.run', program(NOTES))
    return cluster


class Operation(unittest.TestCase):
    def wait_for_fault(self, cluster, node, code, text):
        support.wait_until(lambda: text in (cluster.fault(node, 'notes') or {}).get('text', ''),
                           text)
        self.assertEqual(cluster.fault(node, 'notes')['code'], code)

    def test_a_refused_deployment_leaves_the_old_code_running(self):
        with notes_cluster(1) as cluster:
            cluster.found()
            notes = cluster.connect().service('notes')
            notes.add('first')
            for source, reason in {
                    NOTES + '\n    oops(': '| oops( | SyntaxError',
                    NOTES.replace('text: str\n', 'text: int\n'): "table 'notes', field 'text'",
                    NOTES.replace('org.test.notes', 'org.test.other'): 'no table service'}.items():
                cluster.install(1, 'notes.run', program(source), in_place=True)
                self.wait_for_fault(cluster, 1, 'deployment_refused', reason)
                self.assertNotEqual(cluster.cli('status', '--check').returncode, 0)
                notes.add('more')
            for pid in support.processes_of(cluster.servers[1].process.pid):
                with contextlib.suppress(ProcessLookupError):  # a refused file is being retried
                    os.kill(pid, signal.SIGKILL)
            notes.add('after the workers were killed')
            outside = Path(cluster.folder, 'outside.run')
            (cluster.folder_of(1) / 'notes.run').rename(outside)
            outside.write_bytes(program(NOTES))
            (cluster.folder_of(1) / 'notes.run').symlink_to(outside)
            self.wait_for_fault(cluster, 1, 'deployment_refused', 'leads out')
            cluster.install(1, 'notes.run', program(NOTES).replace(b'\n', b'\r\n'))
            self.wait_for_fault(cluster, 1, 'deployment_refused', 'CR LF')
            started = Path(cluster.folder, 'started')
            cluster.install(1, 'notes.run', program(f'open("{started}", "w"); time.sleep(999)'))
            support.wait_until(started.exists, 'a file that hangs to start')
            cluster.install(1, 'notes.run', program(NOTES))
            support.wait_until(lambda: cluster.cli('status', '--check').returncode == 0, 'health',
                               seconds=30)  # sooner than plugins.timeout_ms
            self.assertEqual(len(notes.all()), 6)

    def test_a_leader_that_cannot_restart_its_old_code_with_modules_hands_over(self):
        with TableCluster(3) as cluster:
            for node in (1, 2, 3):
                cluster.install(node, 'helper.py', b'')
                cluster.install(node, 'notes.run', program('    import helper' + NOTES))
            cluster.found((1, 2, 3))
            notes = cluster.connect().service('notes')
            notes.add('first')
            leader = cluster.leader()
            cluster.install(leader, 'notes.run', program('oops('))
            self.wait_for_fault(cluster, leader, 'deployment_refused', 'SyntaxError')
            with self.assertRaisesRegex(raftcs.errors.PluginFailed, 'its file was replaced'):
                notes.add('fatal')
            cluster.wait('another leader', lambda: cluster.leader() != leader)
            notes.add('second')
            self.assertEqual(notes.all()[1:], ['first', 'second'])

    def test_a_call_stays_the_same_when_a_deployment_adds_an_argument(self):
        with notes_cluster(1) as cluster:
            cluster.found()

            def add_twice(notes):
                cluster.must('invoke', 'notes', 'add', 'by the command line', '--name', 'one')
                notes.add.options(name='two')('by a program')

            def deploy(source):
                cluster.install(1, 'notes.run', program(source))
                support.wait_until(lambda: ('why' in source) == (
                    'why' in cluster.must('service', 'describe', 'notes').stdout), 'the deployment')

            add_twice(cluster.connect().service('notes'))
            deploy(NOTES.replace('text: str) -> str', 'text: str, why: str = "none") -> str'))
            newer = cluster.connect().service('notes')
            add_twice(newer)
            deploy(NOTES)
            newer.add('after the rollback')
            self.assertEqual(len(newer.all()[1:]), 3)

    def test_old_code_keeps_a_new_field_of_a_row_that_it_removes_and_inserts_again(self):
        method = '''
        @raftcs.command
        def touch(self, ctx: raftcs.Context) -> Note:
            note = self.notes[0] = self.notes.pop(0, Note('made'))
            if hasattr(note, 'stars'):
                note.stars += 1
            return note
        '''
        old = NOTES + method
        new = old.replace('text: str\n', 'text: str\n        stars: int = 0\n')
        with TableCluster(1) as cluster:
            cluster.install(1, 'notes.run', program(new))
            cluster.found()
            client = cluster.connect()

            def deploy(source):
                cluster.install(1, 'notes.run', program(source))
                support.wait_until(lambda: (source is new) == (
                    b'stars' in client.query('notes', pack(['$methods'])).data), 'the deployment')

            self.assertEqual(client.service('notes').touch(), {'text': 'made', 'stars': 1})
            deploy(old)
            self.assertEqual(client.service('notes').touch(), {'text': 'made'})
            deploy(new)
            self.assertEqual(client.service('notes').touch(), {'text': 'made', 'stars': 2})

    def test_a_new_cluster_waits_for_a_late_member_and_its_witness_needs_no_code(self):
        with notes_cluster(2) as cluster:
            cluster.found((1, 2, 3), witness=3, late=3)
            cluster.servers[1].says('waits for member 3')
            cluster.servers[3].start()
            notes = cluster.connect().service('notes')
            notes.add('a row that no witness holds')
            self.assertEqual(notes.all()[1:], ['a row that no witness holds'])
            self.assertEqual(cluster.servers[3].stop(), 0)
            for path in Path(cluster.data(3)).iterdir():
                self.assertNotIn(b'no witness holds', path.read_bytes())

    def test_a_member_without_code_keeps_the_tables_and_gives_up_leadership(self):
        with notes_cluster(3, ['snapshot.trailing_entries=0']) as cluster:
            cluster.found((1, 2, 3))
            notes = cluster.connect().service('notes')
            notes.add('first')
            (cluster.folder_of(1) / 'notes.run').unlink()
            cluster.servers[1].stop()
            for copy in Path(cluster.data(1)).glob('deployed-*'):
                copy.unlink()
            notes.add('second')
            for node in (2, 3):
                cluster.must('-e', cluster.client[node], 'snapshot')
            cluster.servers[1].start()
            self.wait_for_fault(cluster, 1, 'plugin_unavailable', 'no plugin or embedded class')
            cluster.wait('node 1 to lead',
                         lambda: cluster.cli('leader', 'transfer', 1).returncode == 0)
            notes.add('third')
            self.assertNotEqual(cluster.leader(), 1)
            cluster.install(1, 'renamed.run', program(NOTES))
            support.wait_until(lambda: cluster.fault(1, 'notes') is None, 'the code')
            self.assertEqual(cluster.connect(1).service('notes').all()[1:],
                             ['first', 'second', 'third'])

    def test_a_backup_is_restored_and_repeated_without_the_code(self):
        with notes_cluster(1) as cluster:
            cluster.found()
            cluster.connect().service('notes').add('first')
            backups = [Path(cluster.folder, name) for name in ('one', 'two')]
            cluster.must('backup', backups[0])
            cluster.servers[2] = cluster.server(2, '--restore', backups[0]).start()
            cluster.in_cluster = {2}
            with self.assertRaisesRegex(raftcs.errors.PluginFailed, 'has no code') as caught:
                cluster.connect().submit('notes', pack(['add', 'lost']))
            self.assertEqual(caught.exception.outcome, raftcs.NOT_APPLIED)
            cluster.must('backup', backups[1])
            cluster.servers[1].stop()
            shutil.rmtree(cluster.data(1))
            cluster.servers[1] = cluster.server(1, '--restore', backups[1]).start()
            cluster.in_cluster = {1}
            self.assertEqual(cluster.connect().service('notes').all(), ['', 'first'])

    def test_a_slow_query_keeps_its_state_and_a_memory_limit_fails_one_call(self):
        with notes_cluster(1, ['plugins.memory_bytes=256MiB']) as cluster:
            cluster.found()
            notes = cluster.connect().service('notes')
            notes.add('first')
            gate = Path(cluster.folder, 'gate')
            with ThreadPoolExecutor() as pool:
                query = pool.submit(cluster.connect().service('notes').wait_for, str(gate))
                support.wait_until(gate.with_suffix('.waiting').exists, 'the query')
                with self.assertRaisesRegex(raftcs.errors.PluginFailed, 'ran out of memory'):
                    notes.add('greedy')
                notes.add('second')
                gate.touch()
                self.assertEqual(query.result(), 1)
            self.assertEqual(notes.all(), ['', 'first', 'second'])

    def test_a_method_learns_the_name_of_its_callers_key(self):
        with notes_cluster(1) as cluster:
            keys = Path(cluster.folder)
            for name in ('node', 'ann'):
                support.cli('keygen', keys / name)
            (keys / 'allow').write_text(
                f'{(keys / "node.pub").read_text().strip()} node peer\n'
                f'{(keys / "ann.pub").read_text().strip()} ann read,write\n')
            cluster.settings = [f'security.key={keys}/node.key', f'security.allow={keys}/allow']
            cluster.found()
            notes = cluster.connect(**{'security.key': f'{keys}/ann.key',
                                       'security.server_keys': f'{keys}/node.pub'}).service('notes')
            self.assertEqual((notes.add('first'), notes.all()), ('ann', ['ann', 'first']))

    def test_names_that_were_reused_survive_a_replay(self):
        with TableCluster(1) as cluster:
            cluster.install(1, 'notes.run', program(NOTES))
            cluster.found((1,))
            cluster.must('service', 'create', 'live', 'org.test.notes')
            cluster.must('service', 'rename', 'live', 'old')
            cluster.must('service', 'create', 'live', 'org.test.notes')
            cluster.must('service', 'create', 'next', 'org.test.notes')
            cluster.must('service', 'rename', 'next', 'later')
            cluster.servers[1].kill()
            cluster.servers[1].start()
            for name in 'live', 'old', 'later':
                self.assertEqual(cluster.cli('table', 'list', name).returncode, 0, name)

    def test_a_c_plugin_can_be_called_renamed_and_dropped(self):
        with TableCluster(1) as cluster:
            cluster.install(1, 'tally.so', (BUILT / 'tables_tally.so').read_bytes())
            cluster.found()
            self.assertEqual(cluster.must('invoke', 'tally', 'add', 'a').stdout, '1\n')
            self.assertEqual(cluster.must('invoke', 'tally', 'add', 'a', -300).stdout,
                             '-299\n')
            cluster.must('service', 'create', 'second', 'org.example.tally')
            cluster.must('service', 'rename', 'tally', 'first')
            cluster.servers[1].stop()
            cluster.servers[1].start()
            self.assertEqual([cluster.must('invoke', name, 'get', 'a').stdout
                              for name in ('first', 'second')], ['-299\n', '0\n'])
            listed = json.loads(cluster.must('-o', 'json', 'service', 'list').stdout)
            self.assertEqual({each['name'] for each in listed if each.get('tables')},
                             {'first', 'second'})
            for name in ('first', 'second'):
                cluster.must('service', 'drop', name, '--yes')
            support.wait_until(lambda: not support.processes_of(cluster.servers[1].process.pid),
                               'the workers to exit')

    def test_a_call_that_crashed_an_embedded_node_fails_after_the_restart(self):
        with TableCluster(1) as cluster, ThreadPoolExecutor() as pool:
            cluster.embedded[1] = [BUILT / 'tables_node', BUILT / 'tables_bank_1.so']
            cluster.found()
            bank = cluster.connect().service('bank')
            bank.open('a', 5)
            crash = pool.submit(bank.misbehave, 'segfault')
            self.assertEqual(cluster.servers[1].process.wait(60), -signal.SIGSEGV)
            cluster.servers[1].start()
            with self.assertRaisesRegex(raftcs.errors.PluginFailed, 'process ended') as caught:
                crash.result()
            self.assertEqual((caught.exception.outcome, bank.total()), (raftcs.NOT_APPLIED, 5))

    def test_a_deterministic_service_never_becomes_a_table_service(self):
        deterministic = '''
            @raftcs.service('org.test.notes')
            class Service:
                @raftcs.command
                def add(self, ctx: raftcs.Context, text: str) -> str:
                    return text
        '''
        with TableCluster(1) as cluster:
            cluster.install(1, 'notes.run', program(deterministic))
            cluster.found()
            cluster.connect().service('notes').add('first')
            cluster.servers[1].stop()
            cluster.install(1, 'notes.run', program(NOTES))
            cluster.servers[1].start()
            self.wait_for_fault(cluster, 1, 'plugin_unavailable', 'A service keeps its kind')


if __name__ == '__main__':
    unittest.main()
