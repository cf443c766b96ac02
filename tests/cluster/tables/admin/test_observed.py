#!/usr/bin/env python3
"""What an operator sees of users' services: metrics, the log, health, and advice that works."""
import json
import os
import re
import unittest
import urllib.request
from pathlib import Path
from typing import Any, Dict, Sequence
from unittest import mock

from rig.table_cluster import program, raftcs, support

from raftcs.msgpack import pack

METHODS = '''
    @raftcs.command
    def sleep(self, ctx: raftcs.Context, seconds: float) -> None:
        time.sleep(seconds)

    @raftcs.command
    def refuse(self, ctx: raftcs.Context) -> None:
        raise raftcs.Refused(4, 'no')

    @raftcs.command
    def crash(self, ctx: raftcs.Context) -> None:
        raise KeyError('bug')

    @raftcs.command
    def arm(self, ctx: raftcs.Context, what: str) -> None:
        ctx.after(1, what)

    @raftcs.command(subscription=True)
    def listen(self, ctx: raftcs.Context) -> None:
        ctx.push(ctx.session, 'hello')

    @raftcs.query
    def lookup(self, key: str) -> int:
        raise KeyError(key)

    @raftcs.query
    def ponder(self, marker: str) -> None:
        open(marker, 'w').close()
        time.sleep(600)

    def on_timer(self, ctx: raftcs.Context, what: str) -> None:
        time.sleep(float(what))
'''
PLAIN = program(f'''
@raftcs.service('org.test.plain')
class Service:{METHODS}''')
TABLED = program(f'''
@raftcs.service('org.test.tabled')
class Service:
    notes = raftcs.Table(int, str)
    empty = raftcs.Table(int, str)

    @raftcs.command
    def fill(self, ctx: raftcs.Context, first: int, count: int, size: int) -> None:
        for key in range(first, first + count):
            self.notes[key] = 'x' * size

    @raftcs.query
    def total(self) -> int:
        return sum(map(len, self.notes.values()))

    @raftcs.query
    def hoard(self, size: int) -> None:
        globals()['BALLAST'] = b'x' * size
{METHODS}''')
MIB = 1 << 20


class Observed(support.Cluster):
    def __init__(self, count: int, programs: Dict[str, bytes], plugins: Sequence[str] = ('kv.so',),
                 settings: Sequence[str] = ()) -> None:
        super().__init__(count, settings=[*settings, 'server.http_listen=127.0.0.1:0'],
                         plugins=plugins)
        self.names = [*programs, *(Path(each).stem for each in plugins)]
        for name, source in programs.items():
            path = Path(self.plugins, name + '.run')
            path.write_bytes(source)
            path.chmod(0o755)

    def __enter__(self) -> 'Observed':
        super().__enter__()
        return self

    def connect(self, **settings: Any) -> Any:
        support.wait_until(lambda: set(self.names) <= self.services().keys(), 'the services')
        return raftcs.Client({'client.endpoints': self.endpoints,
                              'client.request.timeout_ms': 120_000, **settings})

    def services(self) -> Dict[str, Any]:
        status = json.loads(self.cli('-o', 'json', 'status').stdout or '{}')
        return {each['name']: each for each in status.get('services', [])}

    def fault(self, name: str) -> str:
        support.wait_until(lambda: 'fault' in self.services()[name], f'a fault of {name}')
        return str(self.services()[name]['fault']['text'])

    def get(self, path: str, member: int = 1) -> str:
        self.servers[member].says('status page: ')
        address = re.findall(r'status page: (\S+)', self.servers[member].text())[-1]
        with urllib.request.urlopen(address + path, timeout=60) as answer:
            return str(answer.read().decode())

    def metrics(self) -> Dict[str, float]:
        pairs = (line.rsplit(' ', 1) for line in self.get('metrics').splitlines())
        return {name: float(value) for name, value in pairs if not name.startswith('#')}

    def published(self, series: str, at_least: float) -> Dict[str, float]:
        support.wait_until(lambda: self.metrics().get(series, -1) >= at_least, series, 20)
        return self.metrics()


def call(send: Any, service: str, *message: Any, **options: Any) -> str:
    """The outcome, as the metrics name it."""
    try:
        reply = send(service, pack(list(message)), **options)
    except raftcs.errors.PluginFailed:
        return 'failed'
    return 'refused' if reply.app_code else 'ok'


def calls(service: str, kind: str, method: str, outcome: str) -> str:
    return (f'raftcs_service_calls_total{{service="{service}",kind="{kind}",method="{method}",'
            f'outcome="{outcome}"}}')


class OneNode(unittest.TestCase):
    cluster: Observed
    client: Any

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Observed(
            1, {'plain': PLAIN, 'tabled': TABLED}, ('kv.so', 'sql.so'),
            ['plugins.isolated=kv,sql.so', 'plugins.in_node=other.so']))
        cls.client = cls.enterClassContext(cls.cluster.connect())

    def test_commands_are_timed_until_their_reply(self) -> None:
        for service in ('plain', 'tabled'):
            before = self.cluster.metrics()
            for _ in range(2):
                self.assertEqual(call(self.client.submit, service, 'sleep', 0.6), 'ok')
            self.cluster.published('raftcs_command_duration_seconds_sum',
                                   before['raftcs_command_duration_seconds_sum'] + 1.2)
            labels = f'{{service="{service}",kind="command",method="sleep"}}'
            after = self.cluster.published(calls(service, 'command', 'sleep', 'ok'), 2)
            self.assertGreaterEqual(after['raftcs_service_call_duration_seconds_sum' + labels], 1.2)
            self.cluster.servers[1].says(f"slow command: service '{service}', method 'sleep'")

    def test_unknown_names_get_no_labels(self) -> None:
        for service in ('plain', 'tabled', 'kv'):
            for i in range(20):
                self.assertEqual(call(self.client.submit, service, f'secret{i}', 'k'), 'refused')
            call(self.client.query, service, 'secret"\n')
        for service in ('plain', 'tabled'):
            call(self.client.submit, service, 'refuse')
        self.assertEqual(call(self.client.submit, 'tabled', 'crash'), 'failed')
        metrics = self.cluster.published(calls('tabled', 'command', 'crash', 'failed'), 1)
        for service in ('plain', 'tabled'):
            self.assertEqual(metrics[calls(service, 'command', 'refuse', 'refused')], 1)
        for service in ('plain', 'tabled', 'kv'):
            self.assertEqual(metrics[calls(service, 'command', '(other)', 'refused')], 20)
        self.assertNotIn('secret', self.cluster.get('metrics') + self.cluster.get('state'))

    def test_failing_queries_are_counted_and_do_not_flood_the_log(self) -> None:
        before = len(self.cluster.servers[1].text())
        for service in ('plain', 'tabled'):
            for _ in range(50):
                self.assertEqual(call(self.client.query, service, 'lookup', 'é' * 25_000), 'failed')
        self.assertLess(len(self.cluster.servers[1].text()) - before, MIB // 2)
        self.cluster.servers[1].says('KeyError')
        for service in ('plain', 'tabled'):
            self.cluster.published(calls(service, 'query', 'lookup', 'failed'), 50)

    def test_sizes_of_tables_files_and_processes(self) -> None:
        memory = 'raftcs_plugin_resident_memory_bytes'
        call(self.client.query, 'tabled', 'total')
        call(self.client.submit, 'tabled', 'fill', 0, 1, 1)
        before = self.cluster.metrics()[memory]
        for first in range(0, 320, 10):
            call(self.client.submit, 'tabled', 'fill', first, 10, 100_000)
        call(self.client.query, 'tabled', 'total')  # the worker now has all rows mapped
        metrics = self.cluster.published('raftcs_table_rows{service="tabled",table="notes"}', 320)
        self.assertEqual(metrics['raftcs_table_rows{service="tabled",table="empty"}'], 0)
        self.assertAlmostEqual(metrics['raftcs_table_bytes{service="tabled",table="notes"}'],
                               32_000_000, delta=32_000)
        self.assertGreater(metrics['raftcs_service_memory_bytes{service="tabled"}'], 32_000_000)
        self.assertLess(metrics[memory], before + 24 * MIB)
        call(self.client.query, 'tabled', 'hoard', 64 * MIB)
        self.assertGreater(self.cluster.metrics()[memory], before + 48 * MIB)

        self.cluster.must('sql', 'create table t as select randomblob(1000000) b')
        self.cluster.must('snapshot')
        self.cluster.published('raftcs_service_files_disk_bytes{service="sql"}', 1_000_000)

    def test_skip_and_upgrade_do_not_apply_to_tables(self) -> None:
        for command in (['skip', 'tabled', 5], ['upgrade', 'tabled', '--yes']):
            result = self.cluster.cli('service', *command)
            self.assertNotEqual(result.returncode, 0)
            self.assertIn("does not apply to the table service 'tabled'", result.stderr)

    def test_explain_finds_the_sql_write_lock(self) -> None:
        name = b'n' * 16
        call(self.client.submit, 'sql', 'write_lock', name, 0, 60_000)
        try:
            found = json.loads(self.cluster.must('-o', 'json', 'explain'))
        finally:
            call(self.client.submit, 'sql', 'unlock', name)
        self.assertFalse(found['well'], found)
        self.assertIn("write lock of the SQL service 'sql'", found['facts'][0])
        call(self.client.submit, 'sql', 'write_lock', name, 0, 100)  # its holder has crashed
        self.assertNotIn('write lock', self.cluster.must('explain'))

    def test_a_setting_that_matches_no_file_is_reported(self) -> None:
        server = self.cluster.servers[1]
        checked = support.run_server(*server.arguments[len(support.WITH_US) + 1:], '--check-config')
        for text in (server.text(), checked.stdout + checked.stderr):
            self.assertRegex(text, "plugins.isolated names 'kv'.*Did you mean 'kv.so'")
            self.assertIn("plugins.in_node names 'other.so'", text)
            self.assertNotIn("names 'sql.so'", text)


class Advice(unittest.TestCase):
    def test_skip_is_advised_only_for_the_command_that_is_at_fault(self) -> None:
        with Observed(1, {'plain': PLAIN}) as cluster, cluster.connect() as client:
            for name in ('bad_timer', 'slow_timer', 'slow_query'):
                cluster.must('service', 'create', name, 'org.test.plain')
            marker = Path(cluster.folder, 'pondering')
            running = [cluster.start_cli('invoke', 'slow_query', 'ponder', marker)]
            try:
                support.wait_until(marker.exists, 'the slow query')
                call(client.submit, 'bad_timer', 'arm', 'not a number')
                call(client.submit, 'slow_timer', 'arm', '600')
                running += [cluster.start_cli('invoke', 'slow_query', 'sleep', 0),
                            cluster.start_cli('invoke', 'slow_timer', 'sleep', 0),
                            cluster.start_cli('invoke', 'plain', 'sleep', 600)]
                self.assertIn('failed in timer', cluster.fault('bad_timer'))
                advised = re.search(r'raftcs (service skip plain \d+)', cluster.fault('plain'))
                cluster.fault('slow_timer')
                support.wait_until(lambda: 'fault' in cluster.services()['slow_query']
                                   or running[1].poll() is not None, 'the end of the wait')
                self.assertEqual(set(re.findall(r'service skip (\w+)', cluster.servers[1].text())),
                                 {'plain'})
                assert advised
                cluster.must(*advised[1].split())
                support.wait_until(lambda: 'fault' not in cluster.services()['plain'], 'recovery')
                self.assertEqual(call(client.submit, 'plain', 'sleep', 0), 'ok')
            finally:
                for process in running:
                    process.kill()
                    process.communicate()
                cluster.servers[1].kill()

    def test_a_halted_service_is_no_lost_quorum(self) -> None:
        with Observed(3, {'plain': PLAIN}) as cluster:
            with cluster.connect() as client:
                client.start_submit('plain', pack(['crash']))
                for server in cluster.servers.values():
                    server.says("service 'plain' is unhealthy", timeout=90)
            checked = cluster.cli('status', '--check')
            self.assertEqual(checked.returncode, 2)
            self.assertNotIn('are needed', checked.stdout)
            self.assertIn("CRITICAL: service 'plain' is unhealthy on 3 of 3 voters", checked.stdout)

            cluster.servers[3].kill()
            support.flip_byte(os.path.join(cluster.folder, 'node-3', 'identity'), 20)
            cluster.servers[3].start().says(' corruption: ')


class Subscriptions(unittest.TestCase):
    def test_a_reader_may_send_subscriptions_and_no_other_command(self) -> None:
        cluster = Observed(1, {'plain': PLAIN, 'tabled': TABLED}, ('kv.so', 'sql.so'))
        folder = Path(cluster.folder)
        roles = {'node': 'peer', 'reader': 'read', 'narrow': 'read:kv', 'writer': 'read,write'}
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
        reader, narrow = (self.enterContext(cluster.connect(**{
            'security.key': f'{folder}/{name}.key', 'security.server_keys': f'{folder}/node.pub'}))
            for name in ('reader', 'narrow'))

        for allowed in (('kv', 'watch', 'a'), ('kv', 'unwatch', 'a'), ('sql', 'follow', None),
                        ('plain', 'listen'), ('tabled', 'listen')):
            self.assertEqual(call(reader.submit, *allowed), 'ok')
        self.assertEqual(call(narrow.submit, 'kv', 'watch', 'a'), 'ok')
        for client, *denied in (
                (reader, 'kv', 'put', 'watch', 'x'), (reader, 'kv', 'watch unwatch', 'a'),
                (reader, 'kv', 'watc', 'a'), (reader, 'kv', 'follow', None), (reader, 'kv', ''),
                (reader, 'kv'), (reader, 'kv', ['watch']), (reader, 'none', 'watch', 'a'),
                (reader, 'sql', 'run', [['create table t(a)']]), (reader, 'plain', 'sleep', 0),
                (reader, 'tabled', 'sleep', 0), (reader, 'tabled', 'total'),
                (narrow, 'plain', 'listen')):
            with self.subTest(denied), self.assertRaises(raftcs.errors.PermissionDenied):
                call(client.submit, *denied)
        with self.assertRaises(raftcs.errors.PermissionDenied):
            call(reader.submit, 'kv', 'watch', 'a', name='stored for a day')

        cluster.must('kv', 'put', 'a', 'seen')
        os.environ['RAFTCS_KEY'] = f'{folder}/reader.key'
        watcher = self.enterContext(cluster.start_cli('kv', 'watch', 'a'))
        self.addCleanup(watcher.kill)
        self.assertIn('seen', watcher.stdout.readline())


if __name__ == '__main__':
    unittest.main(verbosity=2)
