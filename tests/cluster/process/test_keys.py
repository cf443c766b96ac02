#!/usr/bin/env python3
"""Keys: authentication, roles, and how a running cluster enables and rotates keys."""
import contextlib
import json
import os
import resource
import select
import shutil
import signal
import socket
import socketserver
import stat
import tempfile
import threading
import time
import unittest

from rig import support
from rig.suite import errors, raftcs

VARIABLES = ('RAFTCS_KEY', 'RAFTCS_SERVER_KEY', 'RAFTCS_STAGE')


class DenyingServer(socketserver.StreamRequestHandler):
    """Answers like a ZeroMQ server without keys whose authenticator (ZAP) refuses everyone."""

    def handle(self) -> None:
        with contextlib.suppress(ConnectionError):
            self.wfile.write((b'\xff' + bytes(8) + b'\x7f\x03\x00NULL').ljust(64, b'\0'))
            self.rfile.read(64)
            self.wfile.write(b'\x04\x0a\x05ERROR\x03400')
            self.rfile.read()


class Keys(unittest.TestCase):
    def setUp(self):
        self.folder = tempfile.mkdtemp(prefix='raftcs-test-')
        self.addCleanup(shutil.rmtree, self.folder, ignore_errors=True)
        self.addCleanup(self.be)
        self.allowed = {}

    def path(self, name):
        return os.path.join(self.folder, name)

    def make(self, *names):
        for name in names:
            made = support.cli('keygen', self.path(name))
            self.assertEqual(made.returncode, 0, made.stderr)

    def public(self, name):
        with open(self.path(name + '.pub'), encoding='ascii') as f:
            return f.read().strip()

    def allow(self, **roles):
        """Adds these entries to the allow-list. A role of None removes the entry."""
        self.allowed.update(roles)
        with open(self.path('allow'), 'w', encoding='utf-8') as f:
            for name, role in self.allowed.items():
                if role:
                    f.write(f'{self.public(name)} {name.split("_")[0]} {role}\n')

    def be(self, name=None, servers=(), stage=None):
        """Sets the key that the command line uses from now on."""
        values = (name and self.path(name + '.key'),
                  ','.join(self.path(s + '.pub') for s in servers), stage)
        for variable, value in zip(VARIABLES, values):
            os.environ.pop(variable, None)
            if value:
                os.environ[variable] = value

    def give(self, server, key, stage='done'):
        """Adds the key settings for the server's next start."""
        kept = [a for a in server.arguments if 'security.' not in a]
        while '--set' in kept:
            kept.remove('--set')
        server.arguments = kept
        for setting in (f'key={self.path(key)}.key', f'allow={self.path("allow")}',
                        f'stage={stage}'):
            server.arguments += ['--set', 'security.' + setting]

    def done(self, result, exit_code=0):
        self.assertEqual(result.returncode, exit_code, f'{result.stdout}\n{result.stderr}')
        return result.stdout if exit_code == 0 else result.stderr

    def test_keygen_sets_permissions_and_never_overwrites(self):  # kSecretMode, kPublicMode
        self.make('one')
        self.assertEqual(stat.S_IMODE(os.stat(self.path('one.key')).st_mode), 0o600)
        self.assertEqual(stat.S_IMODE(os.stat(self.path('one.pub')).st_mode), 0o644)
        before = os.stat(self.path('one.key'))
        self.assertIn('already exists', self.done(support.cli('keygen', self.path('one')), 1))
        self.assertEqual(os.stat(self.path('one.key')), before)

    def test_mistakes_in_key_files_are_reported(self):
        """--check-config and a start both report the mistake. A fault of the list only warns."""
        self.make('node', 'other')
        self.allow(node='peer', other='peer')

        def check(key, *words, code=0):
            result = support.run_server(
                '--id', 1, '--data', self.path('data'), '--set', f'security.key={self.path(key)}',
                '--set', f'security.allow={self.path("allow")}', '--check-config')
            told = (result.returncode, bool(result.stderr))
            self.assertEqual(told, (code, bool(words)), result.stderr)
            for word in words:
                self.assertIn(word, result.stderr)

        check('node.key')
        check('node.pub', 'node.pub has a public key', code=2)
        self.allow(node=None)
        check('node.pub', 'node.pub has a public key', code=2)
        check('node.key', "lacks this server's own key", self.public('node') + ' node1 peer')
        self.allow(node='read')
        check('node.key', "does not give 'node', which is this server, the role peer")
        cluster = support.Cluster(1)
        self.give(cluster.servers[1], 'node')
        with cluster:
            cluster.servers[1].says('the role peer')
        self.allow(node=None, other='read')  # a single node needs no peer entry
        os.chmod(self.path('node.key'), 0o640)
        os.chmod(self.path('allow'), 0o664)
        check('node.key')

    def test_the_role_read_handles_no_reseed_permits(self) -> None:
        self.make('node', 'bob', 'carol')
        self.allow(node='peer', bob='read', carol='admin')
        cluster = support.Cluster(3)
        for server in cluster.servers.values():
            self.give(server, 'node')

        def plan(name: str, **arguments: object) -> dict:
            with raftcs.Client({'client.endpoints': cluster.endpoints,
                                'security.key': self.path(name + '.key'),
                                'security.server_keys': self.path('node.pub')}) as client:
                return client.admin('reseed_plan', {'id': 3, **arguments}, timeout=30)
        with cluster:
            self.assertNotIn('permit', plan('bob', dry_run=True))
            for arguments in ({}, {'dry_run': 1}, {'off': True}, {'off': True, 'dry_run': True}):
                with self.subTest(arguments), self.assertRaises(errors.PermissionDenied):
                    plan('bob', **arguments)
            self.assertTrue(plan('carol', off=True)['off'])
            support.wait_until(lambda: any("'carol' asked for reseed_plan" in server.text()
                                           for server in cluster.servers.values()), 'the audit')

    def test_roles_limit_what_a_key_may_do(self):
        self.make('node', 'alice', 'bob', 'carol', 'stranger')
        self.allow(alice='read,write:kv', bob='read', carol='admin')
        cluster = support.Cluster(1)
        server = cluster.servers[1]
        self.give(server, 'node')
        with cluster:
            self.be('alice', ['node'])
            self.done(cluster.cli('kv', 'put', 'a', '1'))
            refused = self.done(cluster.cli('member', 'remove', '7'), 1)
            self.assertIn("PERMISSION_DENIED: the key 'alice' may not do 'member_change'", refused)
            self.be('bob', ['node'])
            self.assertEqual(self.done(cluster.cli('kv', 'get', 'a')), '1\n')
            self.done(cluster.cli('status'))
            refused = self.done(cluster.cli('kv', 'put', 'a', '2'), 1)
            self.assertIn("'bob' may not write to service 'kv': security.allow gives it read",
                          refused)
            self.be('carol', ['node'])
            self.assertIn('may not read', self.done(cluster.cli('kv', 'get', 'a'), 1))
            self.done(cluster.cli('snapshot'))
            server.says("the key 'bob' may not write", "'carol' asked for snapshot {}: done")
            self.be('stranger', ['node'])
            self.assertIn('does not allow the key',
                          self.done(cluster.cli('kv', 'get', 'a', timeout_ms=2000), 4))
            self.be()
            self.assertIn('asks for a key',
                          self.done(cluster.cli('kv', 'get', 'a', timeout_ms=2000), 4))
            # Revoke a key and grant a role. An unreadable list changes nothing.
            self.allow(alice=None, bob='read,write')
            server.process.send_signal(signal.SIGHUP)
            server.says('keys were reloaded')
            self.be('bob', ['node'])
            self.done(cluster.cli('kv', 'put', 'a', '3'))
            self.be('alice', ['node'])
            self.done(cluster.cli('kv', 'get', 'a', timeout_ms=2000), 4)
            with open(self.path('allow'), 'a', encoding='utf-8') as f:
                f.write('nonsense\n')
            server.process.send_signal(signal.SIGHUP)
            server.says('allow: line 3: it does not begin with a public key')
            self.be('bob', ['node'])
            self.assertEqual(self.done(cluster.cli('kv', 'get', 'a')), '3\n')

    def test_no_refused_file_keeps_a_revoked_role_in_force(self) -> None:
        self.make('node', 'other', 'bob')
        self.allow(node='peer', bob='read,write')
        cluster = support.Cluster(1)
        server = cluster.servers[1]
        self.give(server, 'node')
        server.arguments += ['--set', f'security.server_keys={self.path("other.pub")}']
        self.be('bob', ['node'])

        def reload(said: str) -> None:
            server.process.send_signal(signal.SIGHUP)
            server.says(said)

        def assert_roles(*wanted: str) -> None:
            def roles() -> list[str]:
                calls = {'read': ('get', 'a'), 'write': ('put', 'a', '1')}
                return [role for role, call in calls.items()
                        if cluster.cli('kv', *call).returncode == 0]
            support.wait_until(lambda: roles() == list(wanted), f'the roles {wanted}', 10)

        with cluster:
            assert_roles('read', 'write')
            os.chmod(self.path('node.key'), 0o644)
            os.remove(self.path('other.pub'))
            self.allow(bob='read')
            reload('chmod o= ')
            assert_roles('read')
            server.says('other.pub: the file cannot be opened')
            self.allow(node=None, bob=None)
            reload('allow: there is no key in it')
            assert_roles('read')
            self.allow(node='peer', bob='write,read:other')
            os.chmod(self.path('allow'), 0o666)
            reload('only the removals')
            assert_roles()

    def test_a_denial_by_another_zeromq_server_is_reported(self) -> None:
        other = self.enterContext(socketserver.ThreadingTCPServer(('127.0.0.1', 0), DenyingServer))
        threading.Thread(target=other.serve_forever).start()
        self.addCleanup(other.shutdown)
        for host in '127.0.0.1', 'localhost':  # only a name needs a search for its address
            result = support.cli('-e', f'{host}:{other.server_address[1]}', 'kv', 'get', 'a',
                                 timeout_ms=2000)
            self.assertIn('another ZeroMQ program', self.done(result, 4))

    def test_rejected_keys_are_logged_once_and_counted(self):
        self.make('node', 'other', 'alice')
        self.allow(node='peer', alice='read')
        cluster = support.Cluster(3)
        for server in cluster.servers.values():
            self.give(server, 'node')
        with cluster:
            self.be('alice', ['node'])
            cluster.must('status', '--caught-up', timeout_ms=60000)
            cluster.servers[3].stop()
            self.give(cluster.servers[3], 'other')
            without = cluster.servers[3].arguments  # its key is not in the list
            cluster.servers[3].start()
            first = cluster.servers[1]
            first.says(f'a node with the key {self.public("other")} is rejected')
            self.be('other', ['node'])
            self.done(cluster.cli('kv', 'get', 'a', timeout_ms=2000), 4)
            first.says(f'a client with the key {self.public("other")} is rejected')
            time.sleep(5)
            lines = [line for line in first.text().splitlines() if ' warning ' in line]
            self.assertLess(len(lines), 12, lines)
            self.be('alice', ['node'])
            refused = json.loads(self.done(cluster.cli('-o', 'json', 'status')))
            self.assertGreater(refused['nodes'][0]['counters']['refused']['keys'], 1)

            # A server that does not use keys.
            cluster.servers[3].stop()
            while '--set' in without:
                at = without.index('--set')
                del without[at:at + 2]
            without += ['--set', 'security.open=true']
            cluster.servers[3].start()
            time.sleep(5)
            more = [line for line in first.text().splitlines() if ' warning ' in line][len(lines):]
            self.assertLess(len(more), 6, more)

    def restart_all(self, cluster, stage):
        for i, server in cluster.servers.items():
            self.assertEqual(server.stop(), 0)
            self.give(server, f'node{i}', stage)
            server.start()
            cluster.must('status', '--caught-up', timeout_ms=60000)

    def test_a_running_cluster_gets_keys_and_changes_them(self):
        nodes = ['node1', 'node2', 'node3']
        self.make('load', 'next_1', *nodes)
        self.allow(load='read,write,admin', node1='peer', node2='peer', node3='peer')
        with support.Cluster(3) as cluster:
            cluster.leader()
            self.be('load', [*nodes, 'next_1'], 'prepare')
            load = cluster.load(2)
            self.addCleanup(load.end)
            self.restart_all(cluster, 'prepare')
            self.restart_all(cluster, 'switch')
            self.restart_all(cluster, 'done')
            self.be('load', [*nodes, 'next_1'])
            # Rotate the first node's key. All members learn the new key before it is used.
            self.allow(next_1='peer')
            for server in cluster.servers.values():
                server.process.send_signal(signal.SIGHUP)
                server.says('keys were reloaded')
            shutil.copy(self.path('next_1.key'), self.path('node1.key'))
            cluster.servers[1].process.send_signal(signal.SIGHUP)
            support.wait_until(lambda: cluster.servers[1].text().count('were reloaded') == 2,
                               'the new key')
            self.allow(node1=None)
            for i in (2, 3):
                cluster.servers[i].process.send_signal(signal.SIGHUP)
            cluster.must('status', '--caught-up', timeout_ms=60000)
            load.finish(cluster)
            cluster.converged()
            self.be()
            self.done(cluster.cli('kv', 'get', 'counter-0', timeout_ms=2000), 4)

    def test_an_idempotency_key_holds_through_every_stage(self):
        self.make('shop', 'other', 'node1')
        self.allow(shop='read,write,admin', other='read,write', node1='peer')
        with support.Cluster(1) as cluster:
            def pay(key):
                return int(cluster.must('kv', 'incr', 'paid', '--name', key))

            cluster.leader()
            self.be('shop', ['node1'], 'prepare')
            paid = {'open': pay('open')}
            # While members restart one by one, the next leader may be one of the stage before.
            for number, stage in enumerate(('switch', 'prepare', 'switch', 'done', 'switch')):
                self.restart_all(cluster, stage)
                self.assertEqual({key: pay(key) for key in paid}, paid, stage)
                paid[f'{stage}-{number}'] = pay(f'{stage}-{number}')
            self.restart_all(cluster, 'done')
            self.be('other', ['node1'])
            self.assertEqual(pay('done-3'), len(paid) + 1)

    def test_a_running_client_reads_its_server_keys_again(self):
        self.make('first', 'second', 'third', 'spare', 'shop')
        self.allow(shop='read,write')
        shutil.copy(self.path('first.pub'), self.path('servers.pub'))
        cluster = support.Cluster(1)
        server = cluster.servers[1]
        self.give(server, 'first')
        settings = {'client.endpoints': cluster.endpoints, 'security.key': self.path('shop.key'),
                    'security.server_keys': f'{self.path("spare.pub")},{self.path("servers.pub")}'}

        def restart_with(key):
            server.stop()
            self.give(server, key)
            server.start()

        with cluster, raftcs.Client(settings) as client:
            self.assertEqual(client.admin('status', timeout=30)['id'], 1)
            os.remove(self.path('spare.pub'))  # its key stays, and the other file is still read
            shutil.copy(self.path('second.pub'), self.path('servers.pub'))
            for key in ('second', 'spare'):
                restart_with(key)
                self.assertEqual(client.admin('status', timeout=30)['id'], 1)
            for key in ('first', 'third'):  # the file has lost the one, and never had the other
                restart_with(key)
                with self.assertRaisesRegex(errors.RaftcsError, 'none of the keys'):
                    client.admin('status', timeout=2)

    def test_a_client_of_an_embedded_server_reads_them_again_too(self):
        self.make('own', 'other', 'rotated')
        self.allow(own='peer,read', other='peer')
        shutil.copy(self.path('other.pub'), self.path('servers.pub'))
        cluster = support.Cluster(2)
        arguments, member = cluster.servers.pop(1).arguments, cluster.servers[2]
        self.give(member, 'other')
        settings = {'security.key': self.path('own.key'), 'security.allow': self.path('allow'),
                    'security.server_keys': self.path('servers.pub')}
        for option in ('id', 'data', 'client-listen', 'peer-listen', 'cluster'):
            value = arguments[arguments.index('--' + option) + 1]
            settings['server.' + option.replace('-', '_')] = value
        with cluster, raftcs.Server(settings) as node, node.client() as client:
            member.stop()
            self.allow(rotated='peer', other=None)
            shutil.copy(self.path('rotated.pub'), self.path('servers.pub'))
            node.reload()
            self.give(member, 'rotated')
            member.start()
            status = client.admin('status', endpoint=cluster.addresses[2], timeout=30)
            self.assertEqual(status['id'], 2)

    def test_replayed_frames_do_nothing(self):
        self.make('node', 'alice')
        self.allow(alice='read,write')
        cluster = support.Cluster(1)
        self.give(cluster.servers[1], 'node')
        with cluster:
            self.be('alice', ['node'])
            port = cluster.client_ports[1]
            with Recorder(port) as recorder:
                self.done(support.cli('-e', f'127.0.0.1:{recorder.port}', 'kv', 'incr', 'a'))
            said = recorder.said
            self.assertGreater(len(said), 500)
            for _ in range(3):
                with socket.create_connection(('127.0.0.1', port)) as again:
                    again.sendall(said)
                    again.settimeout(20)
                    try:
                        while again.recv(65536):
                            pass
                    except ConnectionResetError:
                        pass
            self.assertEqual(self.done(cluster.cli('kv', 'get', 'a')), '1\n')

    def test_silent_connections_time_out(self):  # kHandshakeMs
        """Opens as many silent connections as possible. Others are served, and these time out."""
        soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
        self.addCleanup(resource.setrlimit, resource.RLIMIT_NOFILE, (soft, hard))
        count = min(10000, hard - 1000)
        self.make('node', 'alice')
        self.allow(alice='read,write')
        cluster = support.Cluster(1)
        self.give(cluster.servers[1], 'node')
        with cluster:
            self.be('alice', ['node'])
            silent = []
            self.addCleanup(lambda: [s.close() for s in silent])
            for _ in range(count):
                silent.append(socket.create_connection(('127.0.0.1', cluster.client_ports[1])))
            self.done(cluster.cli('kv', 'put', 'a', '1'))
            poll = select.poll()
            for each in silent:
                poll.register(each, select.POLLRDHUP)
            end = time.monotonic() + 60
            while len(poll.poll(1000)) < count:
                self.assertLess(time.monotonic(), end, 'the silent are still connected')
                time.sleep(0.5)
            self.assertEqual(self.done(cluster.cli('kv', 'get', 'a')), '1\n')


class Recorder:
    """A relay to a port that records the bytes of the first client."""

    def __init__(self, port):
        self.target = port
        self.said = b''
        self.listener = socket.create_server(('127.0.0.1', 0))
        self.port = self.listener.getsockname()[1]

    def __enter__(self):
        self.thread = threading.Thread(target=self.relay)
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.thread.join(60)
        self.listener.close()

    def relay(self):
        client, _ = self.listener.accept()
        with client, socket.create_connection(('127.0.0.1', self.target)) as server:
            while True:
                for each in select.select([client, server], [], [], 60)[0]:
                    data = each.recv(65536)
                    if not data:
                        return
                    if each is client:
                        self.said += data
                    (server if each is client else client).sendall(data)


if __name__ == '__main__':
    unittest.main(verbosity=2)
