"""Live queries in `raftcs invoke` and in the gateway, and duplicates over HTTP."""
import json
import shutil
import signal
import subprocess
import unittest
from pathlib import Path
from typing import Any
from urllib.parse import quote

from rig.table_cluster import TableCluster, program
from tools_support import compiled

from rig.gateway import Events, Gateway, write_secret

NOTES = '''
    @raftcs.service('org.test.notes', timeout_ms=30_000)
    class Service:
        notes = raftcs.Table(str, str)

        @raftcs.command
        def put(self, ctx: raftcs.Context, key: str, text: str) -> None:
            self.notes[key] = text

        @raftcs.query
        def show(self, key: str, end: str = '', times: int = 1) -> str:
            if key not in self.notes:
                raise raftcs.Refused(7, 'no such note')
            assert self.notes[key] != 'bad'
            return self.notes[key] * times + end
'''
PATH = '/v1/services/notes'


def next_result(events: Events) -> Any:
    while (event := events.next())[0] != 'result':
        pass
    return event[1]['result']


class Watches(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(TableCluster(1, ['plugins.hold_deployments=false']))
        self.cluster.install(1, 'notes.run', program(NOTES))
        self.cluster.install(1, 'people.so', compiled('tools/people.c', 'INDEXED'))
        self.cluster.found()
        self.cluster.wait('the service', lambda: self.cluster.cli(
            'invoke', 'notes', 'put', 'a', 'one').returncode == 0)

    def start(self, *arguments: object) -> None:
        self.gateway = self.enterContext(Gateway(self.cluster.endpoints(), *arguments))

    def put(self, key: str, text: str) -> None:
        self.cluster.must('invoke', 'notes', 'put', key, text)

    def watch(self, arguments: object, **headers: str) -> Events:
        events = self.enterContext(self.gateway.stream(
            f'{PATH}/show?watch=1&args={quote(json.dumps(arguments))}', **headers))
        events.socket.settimeout(60)
        return events

    def invoke(self, *words: str) -> Any:
        process = self.enterContext(subprocess.Popen(
            ['raftcs', '-e', self.cluster.endpoints(), 'invoke', '--watch', 'notes', 'show',
             *words], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True))
        self.addCleanup(process.kill)
        return process

    def test_the_command_line(self) -> None:
        for code, words in ((2, 'notes put a b'), (2, 'notes none'), (2, 'notes show'),
                            (2, 'notes show a --name n'), (1, 'none show'), (1, 'kv get')):
            self.assertEqual(self.cluster.cli('invoke', '--watch', *words.split()).returncode, code)
        watcher = self.invoke('b')
        self.assertIn('no such note (code 7)', watcher.stderr.readline())
        self.put('b', 'bad')
        self.assertIn('PLUGIN_FAILED', watcher.stderr.readline())
        self.put('b', 'two\nlines')
        self.assertEqual(watcher.stdout.readline(), '"two\\nlines"\n')
        blocked = self.invoke('a', '', '100000')
        blocked.stdout.read(1)
        watcher.send_signal(signal.SIGINT)
        blocked.send_signal(signal.SIGINT)
        piped = self.invoke('a', '-o', 'json')
        self.assertEqual(json.loads(piped.stdout.readline())['result'], 'one')
        piped.stdout.close()
        for process in watcher, blocked, piped:
            self.assertEqual((process.wait(30), process.stderr.read()), (0, ''))

    def test_a_stream_continues_through_errors_and_a_deployment(self) -> None:
        self.start()
        for status, path in ((400, 'notes/put?'), (400, 'notes/show?'), (400, 'notes/show?args={'),
                             (400, 'kv/get?'), (404, 'notes/none?'), (404, 'none/show?')):
            self.assertEqual(self.gateway.ask('GET', f'/v1/services/{path}&watch=1').status, status)
        paths = self.gateway.ask('GET', f'{PATH}/openapi.json').json()['paths']
        self.assertEqual([path for path in paths if 'get' in paths[path]], [f'{PATH}/show'])
        events = self.watch({'key': 'b', 'times': 2})
        self.assertEqual(events.next()[1]['code'], 7)
        self.put('b', 'bad')
        self.assertEqual(events.next()[1]['status'], 500)
        index = self.gateway.ask('POST', f'{PATH}/put', '["b", "x"]').headers['Raftcs-Index']
        kind, data, place = events.next()
        self.assertEqual((kind, data), ('result', {'result': 'xx'}))
        self.assertGreaterEqual(int(place), int(index))
        self.cluster.install(1, 'notes.run', program(
            NOTES.replace("end: str = '', times: int = 1) -> str",
                          "times: int = 1, end: str = '!') -> list[str]")
            .replace('self.notes[key] * times + end', '[self.notes[key] * times, end]')))
        self.assertEqual(next_result(events), ['xx', '!'])
        self.put('b', 'y')
        self.assertEqual(next_result(events), ['yy', '!'])

    def test_a_watch_follows_the_name(self) -> None:
        watcher = self.invoke('a')
        self.assertEqual(watcher.stdout.readline(), '"one"\n')
        self.cluster.must('service', 'rename', 'notes', 'old')
        for text in 'not under that name', 'two':
            self.cluster.must('invoke', 'old', 'put', 'a', text)
        self.cluster.must('service', 'rename', 'old', 'notes')
        self.assertEqual(watcher.stdout.readline(), '"two"\n')

    def test_a_slow_reader_skips_results(self) -> None:
        self.start()
        slow, quick = self.watch(['a', '', 200_000]), self.watch(['a'])
        for number in range(100, 130):
            next_result(quick)
            self.gateway.ask('POST', f'{PATH}/put', f'["a", "{number}"]')
        self.assertLess(len(list(iter(lambda: next_result(slow)[:3], '129'))), 15)

    def test_a_reload_of_the_tokens_ends_streams(self) -> None:
        tokens = Path(self.cluster.folder, 'tokens')
        users = 'ann', 'bob', 'eve'
        write_secret(tokens, ''.join(f'{user * 8} {user} read\n' for user in users))
        self.start('--tokens', tokens)
        ann, bob, eve = (self.watch(['a'], Authorization=f'Bearer {user * 8}') for user in users)
        tokens.write_text(f'{"ann" * 8} ann read:notes\n{"bob" * 8} bob write\n')
        self.gateway.process.send_signal(signal.SIGHUP)
        for events, status in (bob, 403), (eve, 401):
            self.assertEqual(next_result(events), 'one')
            self.assertEqual(events.next()[1]['status'], status)
            self.assertEqual(events.file.read(), b'')
        self.assertEqual(self.watch(['a'], Authorization=f'Bearer {"bob" * 8}').status, 403)
        self.assertEqual(self.watch(['a']).status, 401)
        self.put('a', 'two')
        self.assertEqual([next_result(ann), next_result(ann)], ['one', 'two'])

    def test_watches_continue_after_a_restore(self) -> None:
        self.start('--timeout', 1000)
        before, watcher = self.watch(['a']), self.invoke('a')
        self.assertEqual((next_result(before), watcher.stdout.readline()), ('one', '"one"\n'))
        backup = Path(self.cluster.folder, 'backup')
        self.cluster.must('backup', backup)
        self.cluster.servers[1].kill()
        during = self.watch(['a'])
        self.assertEqual(during.next()[1]['status'], 503)
        shutil.rmtree(self.cluster.data(1))
        self.cluster.servers[1] = self.cluster.server(1, '--restore', backup).start()
        self.put('a', 'two')
        for events in before, during:
            while next_result(events) != 'two':
                pass
        self.assertIn('"two"\n', watcher.stdout)

    def test_a_duplicate_is_not_applied(self) -> None:
        self.start()

        def put(key: int, name: str, **headers: str) -> tuple[int, Any]:
            answer = self.gateway.ask('POST', '/v1/services/people/put',
                                      json.dumps([key, {'name': name}]), **headers)
            return answer.status, answer.json().get('outcome')
        self.cluster.wait('the service', lambda: put(1, 'ann')[0] == 200)
        self.assertEqual(put(2, 'ann'), (409, 'not_applied'))
        self.assertEqual(put(2, 'ann', Idempotency_Key='k'), (409, 'not_applied'))
        put(1, 'bob')
        self.assertEqual(put(2, 'ann', Idempotency_Key='k'), (200, None))


if __name__ == '__main__':
    unittest.main()
