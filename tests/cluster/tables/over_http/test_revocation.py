"""Whatever outlives its request ends when its key or token no longer covers it."""
import json
import os
import shutil
import signal
import subprocess
import time
import unittest
from pathlib import Path
from typing import Any
from unittest import mock

from rig.support import wait_until
from rig.table_cluster import TableCluster, program, raftcs, support
from rig.gateway import Events, Gateway, write_secret
from raftcs import errors, kv, queue

NEWS = '''
    @raftcs.service('org.test.news', timeout_ms=30_000)
    class Service:
        readers = raftcs.Table(int, bool)
        texts = raftcs.Table(int, str)

        @raftcs.command(subscription=True)
        def subscribe(self, ctx: raftcs.Context) -> None:
            self.readers[ctx.session] = True

        @raftcs.command
        def publish(self, ctx: raftcs.Context, text: str) -> None:
            self.texts[0] = text
            for session, _ in self.readers.scan():
                ctx.push(session, 'news', text)

        @raftcs.command
        def pad(self, ctx: raftcs.Context, row: int) -> None:
            self.texts[row] = 'x' * 500_000

        @raftcs.query
        def latest(self) -> str:
            return self.texts.get(0, '')

        @raftcs.command
        def broadcast(self, ctx: raftcs.Context) -> None:
            for session in range(1, ctx.session):
                ctx.push(session, 'news', 'secret')

        def on_session_start(self, ctx: raftcs.Context) -> None:
            if ctx.caller in ('operator', 'bystander'):
                ctx.push(ctx.session, 'news', 'welcome')
'''
WAIT_S = 30
# Each key or token is named after what happens to its line.
REVOKED = {'removed': '', 'renamed': 'other read:app', 'narrowed': 'narrowed read:app'}
KEPT = {'kept': 'kept read:kv,read:sql,read:news'}
WATCHES = '/v1/kv/a?watch=1', '/v1/kv/?watch=1', '/v1/services/news/latest?watch=1'


def next_push(client: raftcs.Client) -> bytes:
    return bytes(next(client.server_requests(WAIT_S)).data)


def read_until(events: Events, text: str) -> None:
    while text not in str(events.next()):
        pass


class Scene(unittest.TestCase):
    session_timeout_ms = 120_000

    def start(self, roles: dict[str, str], nodes: int = 1, plugins: tuple[str, ...] = ()) -> None:
        self.cluster = self.enterContext(TableCluster(nodes))
        self.files = files = Path(self.cluster.folder)
        self.lines: dict[str, str] = {}
        roles = {'node': 'peer', 'root': 'read,write,admin', **roles}
        for name in roles:
            support.cli('keygen', files / name)
        self.edit({name: f'{name} {its}' for name, its in roles.items()})
        self.cluster.settings = [f'security.key={files}/node.key', f'security.allow={files}/allow']
        self.enterContext(mock.patch.dict(os.environ, RAFTCS_KEY=f'{files}/root.key',
                                          RAFTCS_SERVER_KEY=f'{files}/node.pub'))
        for node in range(1, nodes + 1):
            self.cluster.install(node, 'news.run', program(NEWS))
            for plugin in plugins:
                shutil.copy(Path(support.PLUGINS, plugin), self.cluster.folder_of(node))
        self.cluster.found(range(1, nodes + 1))
        self.root = self.connect('root')
        self.publish('public')

    def edit(self, lines: dict[str, str]) -> None:
        self.lines.update(lines)
        (self.files / 'allow').write_text(''.join(
            f'{(self.files / f"{key}.pub").read_text().strip()} {line}\n'
            for key, line in self.lines.items() if line))

    def reload(self, lines: dict[str, str]) -> None:
        self.edit(lines)
        for server in self.cluster.servers.values():
            count = server.text().count('keys were reloaded')
            server.process.send_signal(signal.SIGHUP)
            wait_until(lambda: server.text().count('keys were reloaded') > count,
                       'the reload', WAIT_S)

    def settings(self, key: str) -> dict[str, Any]:
        return {'client.endpoints': self.cluster.endpoints(),
                'client.session_timeout_ms': self.session_timeout_ms,
                'security.key': f'{self.files}/{key}.key',
                'security.server_keys': f'{self.files}/node.pub'}

    def connect(self, key: str, session: Any = None) -> raftcs.Client:
        self.cluster.clients.append(raftcs.Client(self.settings(key), session=session))
        return self.cluster.clients[-1]

    def publish(self, text: str) -> None:
        kv.Kv(self.root).put('a', text)
        self.root.service('news').publish(text)

    def subscribe(self, key: str) -> list[raftcs.Client]:
        """Returns a session with a kv watch, and one with a table service's subscription."""
        watcher, reader = self.connect(key), self.connect(key)
        kv.Kv(watcher).watch('a')
        self.assertIn(b'public', next_push(watcher))
        reader.service('news').subscribe()
        return [watcher, reader]

    def launch(self, key: str, *arguments: object, **streams: Any) -> subprocess.Popen[bytes]:
        process = self.enterContext(subprocess.Popen(
            [*support.WITH_US, support.CLI, '-e', self.cluster.endpoints(), '--timeout', '30000',
             '--key', f'{self.files}/{key}.key', *map(str, arguments)], **streams))
        self.addCleanup(process.kill)
        return process

    def follow(self, key: str, first: str, *arguments: object) -> Path:
        """Starts a command, and returns the file of its output once that has the text `first`."""
        path = self.files / f'{key}-{arguments[0]}.out'
        with path.open('wb') as file:
            self.launch(key, *arguments, stdout=file, stderr=file)
        self.await_text(path, first)
        return path

    def await_text(self, path: Path, text: str) -> None:
        try:
            wait_until(lambda: text in path.read_text(), text, WAIT_S)
        except AssertionError:
            self.fail(f'{path.name} lacks {text!r}: {path.read_text()}')

    def assert_ended(self, clients: list[raftcs.Client]) -> None:
        for client in clients:
            self.assertRaises(errors.SessionExpired, next_push, client)

    def assert_delivered(self, clients: list[raftcs.Client]) -> None:
        for client in clients:
            self.assertIn(b'secret', next_push(client))


class Keys(Scene):
    def test_subscriptions_end_without_waiting_for_a_push(self) -> None:
        self.start(dict.fromkeys(REVOKED | KEPT, 'read,write'))
        revoked = [client for key in REVOKED for client in self.subscribe(key)]
        kept, idle = self.subscribe('kept'), self.connect('narrowed').wait_connected(WAIT_S)
        self.reload(REVOKED | KEPT | {'renamed': 'other read,write'})
        self.assert_ended(revoked)
        self.publish('secret')
        self.assert_delivered(kept)
        self.assertRaises(errors.PermissionDenied, kv.Kv(idle).put, 'a', '')
        self.cluster.servers[1].says("its key 'narrowed' may no longer use service")

    def test_watches_change_feeds_and_live_queries_of_the_command_line(self) -> None:
        self.start(dict.fromkeys(REVOKED | KEPT, 'read'), plugins=('sql.so',))
        self.cluster.must('sql', 'create table t(a)')
        outputs = {key: [self.follow(key, 'public', 'kv', 'watch', 'a'),
                         self.follow(key, 'following', 'sql', 'follow', 't'),
                         self.follow(key, 'public', 'invoke', '--watch', 'news', 'latest')]
                   for key in REVOKED | KEPT}
        self.reload(REVOKED | KEPT)
        self.publish('secret')
        self.cluster.must('sql', "insert into t values ('secret')")
        for path in outputs.pop('kept'):
            self.await_text(path, 'secret')
        for key, (watch, *others) in outputs.items():
            self.await_text(watch, 'the session is lost')
            for path in others if key != 'removed' else ():  # a removed key gets no answer
                self.await_text(path, 'may not')
            for path in watch, *others:
                self.assertNotIn('secret', path.read_text())

    def test_locks_and_ephemeral_keys_are_released(self) -> None:
        revoked = REVOKED | {'reader': 'reader read'}
        self.start(dict.fromkeys(revoked | KEPT, 'read,write'))
        self.session_timeout_ms = 10_000
        for key in revoked | KEPT:
            self.follow(key, 'held', 'lock', key, '--', *support.WITH_US, 'sh', '-c',
                        'echo held; exec sleep 100')
            kv.Kv(self.connect(key)).put(f'here/{key}', '', bound=True)
        self.reload(revoked | {'kept': 'kept write:kv'})
        store = kv.Kv(self.root)
        wait_until(lambda: all(not store.holder(key) and store.get(f'here/{key}') is None
                               for key in revoked), 'the ends of the sessions', WAIT_S)
        self.assertEqual([key for key in revoked | KEPT if store.holder(key)], ['kept'])
        self.assertEqual([key for key, _ in store.scan('here/', prefix=True)], [b'here/kept'])

    def test_a_key_that_is_narrowed_by_a_restart_loses_what_it_holds(self) -> None:
        self.start(dict.fromkeys(('early', 'late', 'kept'), 'read,write'))
        self.session_timeout_ms = 10_000
        for key in 'kept', 'early', 'late':
            if key == 'late':  # only the log knows this one
                self.cluster.must('snapshot')
            kv.Kv(self.connect(key)).put(f'here/{key}', '', bound=True)
        self.edit({'early': 'early read', 'late': 'late write:news', 'kept': 'kept write:kv'})
        self.cluster.must('service', 'rename', 'kv', 'vault')
        self.cluster.servers[1].kill()
        self.cluster.servers[1].start()
        store = kv.Kv(self.root, 'vault')
        wait_until(lambda: [key for key, _ in store.scan('here/', prefix=True)] == [b'here/kept'],
                   'the ends of the sessions', WAIT_S)

    def test_a_holder_that_misses_the_notice_has_its_timeout_to_stop(self) -> None:
        self.start({'ann': 'read,write'})
        holder, store = self.connect('ann'), kv.Kv(self.root)
        kv.Kv(holder).put('here', 'held', bound=True)
        token = holder.export_session()
        holder.close(keep_session=True)
        self.reload({'ann': 'ann read'})
        self.assert_ended([self.connect('ann', token)])
        store.put('after', 'the reload')
        self.assertEqual(store.get('here'), b'held')

    def test_a_greeting_neither_reaches_nor_ends_a_key_of_other_services(self) -> None:
        self.start({'bystander': 'read:kv'})
        client = self.connect('bystander').wait_connected(WAIT_S)
        self.connect('root').service('news').subscribe()  # its start hook follows the greeting
        kv.Kv(client).watch('a')
        self.assertIn(b'public', next_push(client))

    def test_a_broadcast_spares_a_key_of_other_services_under_a_new_leader(self) -> None:
        self.start({'ann': 'read:kv,write:kv', 'listener': 'read'}, nodes=3)
        connected, absent, listener = (self.connect(key).wait_connected(WAIT_S)
                                       for key in ('ann', 'ann', 'listener'))
        for key, client in ('connected', connected), ('absent', absent):
            kv.Kv(client).put(key, 'here', bound=True)
        tokens = [client.export_session() for client in (absent, listener)]
        for client in absent, listener:
            client.close(keep_session=True)
        self.cluster.must('leader', 'transfer')
        self.connect('root').service('news').broadcast()
        self.assert_delivered([self.connect('listener', tokens[1])])
        for key, client in ('connected', connected), ('absent', self.connect('ann', tokens[0])):
            kv.Kv(client).watch(key)
            self.assertIn(b'here', next_push(client))

    def test_a_broadcast_to_absent_sessions_of_two_keys_with_one_name(self) -> None:
        self.start({'wide': 'read', 'narrow': 'read:kv'})
        self.reload({'narrow': 'wide read:kv'})
        tokens = {}
        for key in 'wide', 'narrow':
            client = self.connect(key).wait_connected(WAIT_S)
            tokens[key] = client.export_session()
            client.close(keep_session=True)
        for _ in range(2):
            self.connect('root').service('news').broadcast()
        self.assert_delivered([self.connect('wide', tokens['wide'])])
        narrow = self.connect('narrow', tokens['narrow'])
        kv.Kv(narrow).watch('a')
        self.assertIn(b'public', next_push(narrow))

    def test_a_worker_that_may_only_read_takes_no_job(self) -> None:
        self.start({'ann': 'read,write'}, plugins=('queue.so',))
        self.cluster.must('queue', 'create', 'mail')
        running = self.follow('ann', 'working', 'queue', 'work', 'mail')
        self.reload({'ann': 'ann read'})
        self.await_text(running, "'ann' may not")
        self.cluster.must('queue', 'put', 'mail', 'secret')
        self.follow('ann', "'ann' may not", 'queue', 'work', 'mail')
        with self.assertRaisesRegex(errors.SessionRejected, "'ann' may not write"):
            queue.worker(self.settings('ann'), 'mail')
        done = self.follow('root', 'secret', 'queue', 'work', 'mail').read_text().splitlines()[-1]
        self.assertEqual(json.loads(done)['attempt'], 1)

    def test_workers_get_no_more_jobs(self) -> None:
        self.start(dict.fromkeys(REVOKED | KEPT, 'read,write'), plugins=('queue.so',))
        self.cluster.must('queue', 'create', 'mail')
        outputs = [self.follow(key, 'working', 'queue', 'work', 'mail') for key in REVOKED]
        self.reload(REVOKED)
        self.cluster.must('queue', 'put', 'mail', 'secret')
        began = time.monotonic()
        self.await_text(outputs[-1], "'narrowed' may not write")
        done = self.follow('kept', 'secret', 'queue', 'work', 'mail').read_text().splitlines()[-1]
        self.assertLess(json.loads(done)['attempt'], 5 + 2 * (time.monotonic() - began),
                        'revoked workers reopen their sessions in a tight loop')
        for path in outputs:
            self.assertNotIn('secret', path.read_text())

    def test_a_restart_delivers_neither_stored_nor_new_pushes(self) -> None:
        self.start({'narrowed': 'read', 'kept': 'read'})
        tokens: dict[str, list[Any]] = {'narrowed': [], 'kept': []}
        for key, its in tokens.items():
            for client in self.subscribe(key):
                its.append(client.export_session())
                client.close(keep_session=True)
        self.publish('secret')
        kv.Kv(self.root).put('a', 'public')
        connected = self.subscribe('narrowed')
        self.cluster.must('snapshot')
        self.edit(KEPT | {'narrowed': REVOKED['narrowed']})
        self.cluster.servers[1].stop()
        self.cluster.servers[1].start()
        self.assert_ended([self.connect('narrowed', token) for token in tokens['narrowed']])
        self.assert_delivered([self.connect('kept', token) for token in tokens['kept']])
        self.publish('secret')
        self.assert_ended(connected)

    def test_a_new_leader_ends_the_sessions_of_the_old_one(self) -> None:
        self.start({'narrowed': 'read', 'kept': 'read', 'reader': 'read,write'}, nodes=3)
        narrowed, kept = self.subscribe('narrowed'), self.subscribe('kept')
        self.session_timeout_ms = 10_000
        holder = self.connect('reader')
        kv.Kv(holder).put('here', '', bound=True)
        self.cluster.servers.pop(self.cluster.leader()).kill()
        kv.Kv(self.root).put('after', 'the failover')
        self.reload(KEPT | {'narrowed': REVOKED['narrowed'], 'reader': 'reader read'})
        self.publish('secret')
        self.assert_ended([*narrowed, holder])
        self.assert_delivered(kept)
        wait_until(lambda: kv.Kv(self.root).get('here') is None, 'the end of the session', WAIT_S)

    def test_a_session_survives_the_rotation_of_its_key(self) -> None:
        self.start({'old': 'read', 'new': 'read'})
        tokens = [client.export_session() for client in self.subscribe('old')]
        self.reload({'old': '', 'new': 'old read'})
        self.publish('secret')
        self.assert_delivered([self.connect('new', token) for token in tokens])

    def test_a_grant_follows_the_name_of_a_service(self) -> None:
        self.start({'ann': 'read:kv,read:news'})
        watcher, reader = self.subscribe('ann')
        token = reader.export_session()
        reader.close(keep_session=True)
        self.root.service('news').publish('secret')
        self.cluster.must('service', 'drop', 'news', '--yes')
        self.assert_delivered([self.connect('ann', token)])
        self.cluster.must('service', 'rename', 'kv', 'vault')
        kv.Kv(self.root, 'vault').put('a', 'secret')
        self.assert_ended([watcher])

    def test_an_export_needs_admin_and_is_audited(self) -> None:
        self.start({'operator': 'admin', 'ann': 'read,write'})
        for kind, verb in ('service', 'service_export'), ('table', 'table_read'):
            command = kind, 'export', 'news', *(['-'] if kind == 'service' else [])
            denied = self.cluster.cli('--key', self.files / 'ann.key', *command)
            self.assertEqual((denied.returncode, denied.stdout), (1, ''))
            self.assertIn("'ann' may not", denied.stderr)
            export = self.launch('operator', *command, stdout=subprocess.DEVNULL)
            self.assertEqual(export.wait(WAIT_S), 0)
            self.cluster.servers[1].says(f"'operator' asked for {verb} " '{"name":"news"}: done')

    def test_running_exports_and_backups_stop(self) -> None:
        self.start({'ann': 'read,admin'})
        for row in range(1, 25):
            self.root.service('news').pad(row)
        running: list[Any] = [
            self.launch('ann', *command, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
            for command in (('service', 'export', 'news', '-'), ('table', 'export', 'news'),
                            ('backup', '-'))]
        for process in running:
            self.assertTrue(process.stdout.read(1))  # the full pipe now stalls it
        self.reload({'ann': 'ann read,write'})
        for process in running:
            self.assertIn(b"'ann' may not", process.communicate(timeout=WAIT_S)[1])
            self.assertEqual(process.returncode, 1)


class Tokens(Scene):
    def setUp(self) -> None:
        self.start({'web': 'read,write,vouch'})
        self.write_tokens({name: f'{name} read,write' for name in (*REVOKED, *KEPT, 'writer')})
        self.gateway = self.enterContext(Gateway(
            self.cluster.endpoints(), '--key', self.files / 'web.key', '--vouch',
            '--tokens', self.files / 'tokens'))

    def write_tokens(self, lines: dict[str, str]) -> None:
        write_secret(self.files / 'tokens',
                     ''.join(f'{name * 4} {line}\n' for name, line in lines.items() if line))

    def status(self, name: str) -> int:
        return int(self.gateway.ask('GET', '/v1/kv/a', Authorization=f'Bearer {name * 4}').status)

    def reload_tokens(self, lines: dict[str, str]) -> None:
        self.write_tokens(lines)
        self.gateway.process.send_signal(signal.SIGHUP)
        status = 200 if lines.get('removed') else 401
        wait_until(lambda: self.status('removed') == status, 'the reload', WAIT_S)

    def watch(self, name: str) -> list[Events]:
        streams = [self.enterContext(self.gateway.stream(path, Authorization=f'Bearer {name * 4}'))
                   for path in WATCHES]
        for events, last in zip(streams, ('current', 'current', 'public')):
            read_until(events, last)
        return streams

    def assert_refused(self, streams: list[Events], status: int) -> None:
        for events in streams:
            event, data, _ = events.next()
            self.assertEqual((event, data.get('status')), ('problem', status), data)
            self.assertEqual(events.file.read(), b'')

    def test_streams_end_with_their_token(self) -> None:
        statuses = {'removed': 401, 'renamed': 401, 'narrowed': 403, 'writer': 403}
        streams = {name: self.watch(name) for name in (*statuses, 'kept')}
        self.reload_tokens(REVOKED | KEPT | {'writer': 'writer write', 'renamed': 'other read'})
        self.publish('secret')
        for name, status in statuses.items():
            self.assert_refused(streams[name], status)
        for events in streams['kept']:
            self.assertIn('secret', str(events.next()))

    def test_removing_the_last_token_refuses_every_request(self) -> None:
        streams = self.watch('kept')
        self.reload_tokens({})
        self.assert_refused(streams, 401)
        self.assertEqual(self.status('kept'), 401)
        self.assertEqual(self.gateway.ask('GET', '/v1/kv/a').status, 401)
        self.reload_tokens({'removed': 'removed read'})

    def test_a_late_body_is_refused(self) -> None:
        with self.gateway.connect() as connection, connection.makefile('rb') as answer:
            connection.sendall(b'PUT /v1/kv/a HTTP/1.1\r\nHost: localhost\r\nContent-Length: 4\r\n'
                               b'Expect: 100-continue\r\nAuthorization: Bearer %s\r\n\r\n'
                               % (b'removed' * 4))
            self.assertIn(b' 100 ', answer.readline() + answer.readline())
            self.reload_tokens(KEPT)
            connection.sendall(b'late')
            self.assertIn(b' 401 ', answer.readline())
        self.assertEqual(kv.Kv(self.root).get('a'), b'public')

    def test_streams_stop_when_the_gateways_key_is_narrowed(self) -> None:
        *changes, query = self.watch('kept')
        self.reload({'web': 'web read:app,vouch'})
        self.publish('secret')
        self.assert_refused(changes, 403)
        self.assertEqual(query.next()[1].get('status'), 403)

    def test_a_subscription_for_a_user_ends_with_the_role_vouch(self) -> None:
        answer = self.gateway.ask('POST', '/v1/services/news/subscribe', b'',
                                  Authorization=f'Bearer {"kept" * 4}')
        self.assertEqual(answer.status, 200, answer)
        self.reload({'web': 'web read,write'})
        self.cluster.servers[1].says("its key 'web' may no longer name a user")


if __name__ == '__main__':
    unittest.main()
