#!/usr/bin/env python3
"""A call fails after it has modified the state. With a corrected plugin, every command has been
applied exactly once, in each execution mode. Embedded types:
unit/server/decoupled/failed_calls_test.cpp."""
import json
import os
import pathlib
import unittest

from rig import support
from rig.suite import raftcs, wait_for

INCREMENTS = 200
# The commands of plugin/faulty.hpp, as a program. Debian's Python has the two packages.
PROGRAM = '''#!/usr/bin/python3
import sys, msgpack, zmq
link = zmq.Context().socket(zmq.PAIR)
link.connect(sys.argv[1])
def ask(*message):
    link.send(msgpack.packb(message))
    return msgpack.unpackb(link.recv())
total, call = 0, ask('hello', 1, 'faulty', '1.0', [['org.test.faulty']])
while True:
    status, replies = 0, []
    if call[0] == 'apply':
        for number, (_, _, command, *_) in enumerate(call[3]):
            total += 1001 if command else 1
            replies.append([number, 0, b'%d' % total])
            if command and HAS_BUG:
                status = -502
    elif call[0] == 'query':
        replies = [[0, 0, b'%d' % total]]
    elif call[0] == 'snapshot':
        ask('write', b'%d' % total)
    elif call[0] == 'restore':
        total = int(b''.join(iter(lambda: ask('read')[1], b'')))
    call = ask('done', status, replies)
'''


def install(folder, name, has_bug):
    new = pathlib.Path(folder, 'new')
    if name.endswith('.run'):
        new.write_text(PROGRAM.replace('HAS_BUG', str(has_bug)))
        new.chmod(0o755)
    else:
        built = 'faulty.so' if has_bug else 'faulty_fixed.so'
        new.write_bytes(pathlib.Path(support.BUILD, 'plugins-hostile', built).read_bytes())
    new.rename(os.path.join(folder, name))


class FailedCalls(unittest.TestCase):
    def check(self, *settings, call='apply', kind='org.test.faulty', file='faulty.so', nodes=1,
              decoupled=True, isolated_later=False):
        cluster = self.enterContext(support.Cluster(nodes, settings))
        wait_for(lambda: 'kv' in cluster.cli('service', 'list').stdout, 'the first services')
        install(cluster.plugins, file, has_bug=True)
        cluster.must('service', 'create', 'sum', kind)
        services = {s['name']: s for s in json.loads(cluster.must('-o', 'json', 'service', 'list'))}
        self.assertEqual(services['sum'].get('apart', False), decoupled)

        def restart():
            for server in cluster.servers.values():
                server.kill()
                server.start()

        if isolated_later:  # from the start, the setting would make the service a decoupled one
            cluster.servers[1].arguments += ['--set', 'plugins.isolated=*']
            restart()
        client = self.enterContext(raftcs.Client(cluster.endpoints))
        for command in [b''] * INCREMENTS + [call.encode()]:
            last = client.start_submit('sum', command, timeout=120)
        if call.startswith('session'):
            last.result()
            cluster.must('kv', 'put', 'opens and closes', 'a session')
        for server in cluster.servers.values():
            server.says(f'failed in {call}')

        def total():
            query = ('call', '--query', 'sum', '')
            return int(wait_for(lambda: cluster.cli(*query).stdout, 'the service to resume'))

        install(cluster.plugins, file, has_bug=False)
        if not decoupled:
            restart()
        self.assertEqual(total(), INCREMENTS + 1001)
        cluster.converged()
        restart()
        self.assertEqual(total(), INCREMENTS + 1001)

    def test_a_failed_command_is_applied_once(self):
        self.check(nodes=3)

    def test_a_failed_timer_is_applied_once(self):
        self.check(call='timer')

    def test_a_failed_session_hook_is_applied_once(self):
        self.check(call='session_started')

    def test_a_failed_command_of_a_program_is_applied_once(self):
        self.check(file='faulty.run')

    def test_a_failed_command_on_state_files_is_applied_once(self):
        self.check('snapshot.entries=2', kind='org.test.faulty-files')

    def test_a_failed_in_process_command_on_state_files_is_applied_once(self):
        self.check('plugins.in_node=*', kind='org.test.faulty-files')

    def test_a_failed_inline_command_is_applied_once(self):
        self.check('plugins.in_node=*', decoupled=False)

    def test_a_failed_isolated_inline_command_is_applied_once(self):
        self.check('plugins.in_node=*', decoupled=False, isolated_later=True)


if __name__ == '__main__':
    unittest.main(verbosity=2)
