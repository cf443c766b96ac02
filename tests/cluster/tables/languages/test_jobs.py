"""test_jobs.py LANGUAGE: indexes and live queries, with a service and a client in that language.

The service `org.test.jobs` has the table `jobs: int -> {name: str, state: str, due: int,
owner: optional[str], urgent: bool}`. Version 1 has no index, and only the first three methods.
Version 2 has `by_name` (unique), `by_state` (state, due), `by_owner` (unique) and `by_urgent`
(urgent, $key).

    command put(id, name, state, due, owner, urgent)
    command remove(id)
    query whoami() -> int                    the session
    query find(name) -> int                  the id; refuses with 1 if there is none
    query owned(owner) -> list[int]          the ids with that owner, which may be absent
    query urgent() -> list[int]
    query next_up(count) -> list[str]        the first names in the state "ready"
    query between(state, low, high, reverse) -> list[int]      by due time
    command postpone(delay) -> int           of each ready job, during the scan; their number
    command swap(first, second)              the names of two jobs
    command rename(id, name) -> int          changes the row, finds it by its new name, adds 1 to
                                             the due time there, and reads that from the table

The client takes the endpoints, and prints one line for each line of its input:

    next       the next result of a blocking watch of next_up(2), joined by commas
    quiet      the same within 200 ms, or "timeout"
    async      the next result of an asynchronous watch of find("z"), or "refused 1"
    whoami     the next result of a watch of whoami()
    duplicate  put(90, "a", "done", 0, absent, false): "duplicate" if that is ALREADY_EXISTS
    index      put(91, "own", "done", 0, absent, false): its log index, a space, and find("own")
               with that minimum index
"""
import subprocess
import sys
import unittest

from rig.table_cluster import BUILT, TABLES, TableCluster, raftcs, support

from raftcs.msgpack import pack, unpack

LANGUAGE = sys.argv.pop(1)
IS_LIBRARY = LANGUAGE in ('c', 'cpp')
COMMANDS = ('put', 'remove', 'postpone', 'swap', 'rename')
NODES = (1, 2, 3)
NOT_APPLIED = 2


def code(version):
    if LANGUAGE != 'python':
        return (BUILT / f'{LANGUAGE}_jobs_{version}{".so" if IS_LIBRARY else ""}').read_bytes()
    lines = (TABLES / 'python/jobs.py').read_text().splitlines(keepends=True)
    return ''.join(lines).replace('VERSION = 2', f'VERSION = {version}').encode()


class Jobs(unittest.TestCase):
    def call(self, method, *arguments):
        send = self.client.submit if method in COMMANDS else self.client.query
        reply = send('jobs', pack([method, *arguments]))
        return f'refused {reply.app_code}' if reply.app_code else unpack(reply.data)

    def put(self, key, name, due, state='ready', owner=None):
        self.call('put', key, name, state, due, owner, key % 2 == 0)

    def install(self, version):
        for node in NODES:
            self.cluster.install(node, 'jobs.so' if IS_LIBRARY else 'jobs.run', code(version))

    def deploy(self, version):
        self.install(version)
        support.wait_until(lambda: (self.call('urgent') == 'refused 1000001') == (version == 1)
                           and all(self.cluster.code(node, 'jobs')['state'] == 'active'
                                   for node in NODES), 'the deployment')

    def start_client(self):
        program = [BUILT / f'{LANGUAGE}_jobs_client']
        if LANGUAGE == 'python':
            program = [sys.executable, TABLES / 'python/jobs_client.py']
        client = self.enterContext(subprocess.Popen(
            [*program, self.cluster.endpoints()], text=True, stdin=subprocess.PIPE,
            stdout=subprocess.PIPE))
        self.addCleanup(client.kill)

        def ask(line):
            print(line, file=client.stdin, flush=True)
            return client.stdout.readline().strip()
        return ask

    def test_jobs(self):
        self.cluster = self.enterContext(TableCluster(3))
        self.install(1)
        self.cluster.found(NODES)
        self.client = self.cluster.connect()
        self.put(1, 'a', 30, owner='ann')
        self.put(2, 'b', -5, owner='anna')
        self.put(3, 'c', 10, 'ready2')
        self.deploy(2)
        self.deploy(1)
        self.put(4, 'd', 20)  # by code that has no index
        self.deploy(2)
        self.check_indexes()
        self.check_watches()

    def check_indexes(self):
        self.assertEqual(self.call('next_up', 9), ['b', 'd', 'a'])
        self.assertEqual([self.call('find', name) for name in 'dz'], [4, 'refused 1'])
        self.assertEqual([self.call('owned', owner) for owner in ('ann', None)], [[1], [3, 4]])
        self.assertEqual(self.call('urgent'), [2, 4])
        self.assertEqual(self.call('between', 'ready', -5, 30, False), [2, 4])
        self.assertEqual(self.call('between', 'ready', 0, 31, True), [1, 4])
        with self.assertRaisesRegex(raftcs.RaftcsError, 'by_owner') as caught:
            self.put(5, 'e', 0, owner='ann')
        self.assertEqual((caught.exception.name, caught.exception.outcome),
                         ('ALREADY_EXISTS', NOT_APPLIED))
        self.assertEqual(self.call('postpone', 100), 3)
        self.assertEqual(self.call('between', 'ready', 95, 131, False), [2, 4, 1])
        self.call('swap', 1, 2)
        self.assertEqual(self.call('rename', 4, 'e'), 121)
        self.assertEqual(self.call('next_up', 9), ['a', 'e', 'b'])

    def runs(self):
        return sum(service['watches']['runs'] for node in NODES
                   for service in self.cluster.status(node)['services'] if 'watches' in service)

    def check_watches(self):
        first, second = self.start_client(), self.start_client()
        self.assertNotEqual(int(first('whoami')), int(second('whoami')))
        self.assertEqual(first('duplicate'), 'duplicate')
        before = self.client.submit('jobs', pack(['remove', 3])).index
        index, found = first('index').split()
        self.assertEqual((int(index) > before, found), (True, '91'))
        self.assertEqual([first('next'), second('next'), first('quiet')], ['a,e', 'a,e', 'timeout'])
        runs = self.runs()
        self.put(6, 'f', 0)
        self.assertEqual([first('next'), second('next'), self.runs()], ['f,a', 'f,a', runs + 1])
        self.assertEqual(first('async'), 'refused 1')
        self.put(7, 'y', 1)
        self.cluster.servers[self.cluster.leader()].kill()
        self.put(7, 'z', 1)
        self.assertEqual([first('next'), first('async')], ['f,z', '7'])


if __name__ == '__main__':
    unittest.main()
