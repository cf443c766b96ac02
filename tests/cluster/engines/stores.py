"""stores.py: a cluster with a store on an engine, and a load that remembers what was acknowledged.

Both engines have the commands `put` and `incr`, and the query `get`.
"""
import contextlib
import glob
import os
import random
import shutil
import sys
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

from rig import checkout, support
from rig.members import Members
from rig.support import wait_until

import raftcs

IN_PROCESS = ('plugins.in_node=*',)
VALUE_BYTES = 16_000
KEYS = 100  # later puts overwrite, so that the engine has something to compact


def value_of(number):
    return random.Random(number).randbytes(VALUE_BYTES)


class StoreCluster(Members):
    def __init__(self, count, plugin, service, settings=()):
        super().__init__(count, settings)
        self.service = service
        self.install(plugin)
        self.rounds = 0  # each is a put and an increment, and has been acknowledged
        self.clients = contextlib.ExitStack()

    def __exit__(self, *arguments):
        self.clients.close()
        super().__exit__(*arguments)

    def install(self, plugin):
        path = os.path.join(self.plugins, f'{self.service}.so')
        shutil.copy(checkout.BUILD / 'plugins-engines' / f'{plugin}.so', path + '.new')
        os.rename(path + '.new', path)

    def connect(self):
        """A client whose session outlasts the faults."""
        return self.clients.enter_context(raftcs.Client({
            'client.endpoints': self.endpoints(), 'client.session_timeout_ms': '300000',
            'client.request.timeout_ms': '90000'}))

    def found(self, *arguments, **keywords):
        super().found(*arguments, **keywords)
        self.await_service()

    def await_service(self):
        wait_until(lambda: f'"{self.service}"' in self.cli('-o', 'json', 'service', 'list').stdout,
                   'the service')
        self.caller = self.connect()

    def continue_on(self, node, *arguments):
        """Starts the only member of a restored or forced cluster."""
        self.servers[node] = self.server(node, *arguments).start()
        self.in_cluster = {node}
        self.await_service()

    def call(self, command):
        return self.caller.submit(self.service, command.encode()).data.decode()

    def ask(self, query):
        return self.caller.query(self.service, query.encode()).data

    def write(self, rounds):
        """Each count that comes back must be the next one: none is lost or applied twice."""
        for batch in range(self.rounds, self.rounds + rounds, 8):
            sent = [(number,
                     self.caller.start_submit(self.service,
                                              b'put key-%d %b' % (number % KEYS, value_of(number))),
                     self.caller.start_submit(self.service, b'incr rounds'))
                    for number in range(batch, batch + min(8, rounds))]
            rounds -= len(sent)
            for number, put, increment in sent:
                replies = (put.result().app_code, increment.result().data)
                if replies != (0, b'%d' % (number + 1)):
                    raise AssertionError(f'round {number + 1} got the replies {replies}')
                self.rounds = number + 1

    @contextlib.contextmanager
    def writing(self, pause=0.02):
        """Writes in the background. Yields a function that waits for further rounds."""
        stop = threading.Event()

        def keep_writing():
            while not stop.wait(pause):
                self.write(8)

        def await_rounds(count):
            goal = self.rounds + count
            wait_until(lambda: self.rounds >= goal or load.done(), f'{count} more rounds')
            if load.done():
                load.result()

        with ThreadPoolExecutor(1) as pool:
            load = pool.submit(keep_writing)
            try:
                yield await_rounds
            finally:
                stop.set()
            load.result()

    def read_while_writing(self):
        """Queries of several threads see every acknowledged command, and none that is not sent."""
        def read():
            for _ in range(30):
                least = self.rounds
                count = int(self.ask('get rounds'))
                if not least <= count <= self.rounds + 8:
                    raise AssertionError(f'read {count}, between {least} and {self.rounds} rounds')
                if self.ask(f'get key-{(count - 1) % KEYS}') not in (
                        value_of(n) for n in range(count - 1, self.rounds + 8, KEYS)):
                    raise AssertionError(f'read the count {count}, but not the put before it')

        with self.writing(pause=0) as await_rounds, ThreadPoolExecutor(4) as pool:
            await_rounds(8)
            readers = [pool.submit(read) for _ in range(4)]
            self.snapshot()
            for reader in readers:
                reader.result()

    def snapshot(self, *nodes):
        """On these nodes, or on all members."""
        def take(node):
            done = support.cli('-e', self.client[node], 'snapshot', timeout_ms=120000)
            if done.returncode != 0:
                raise AssertionError(f'no snapshot on node {node}: {done.stderr}')

        with ThreadPoolExecutor() as pool:
            list(pool.map(take, nodes or self.in_cluster))

    def let_lead(self, node):
        """Queries go to the leader."""
        wait_until(lambda: self.leader() == node or
                   self.cli('leader', 'transfer', node).returncode == 0, f'node {node} to lead')

    def check(self, *nodes):
        """Each of the nodes has every acknowledged value, and the exact count."""
        latest = range(max(0, self.rounds - KEYS), self.rounds)
        expected = {f'key-{n % KEYS}': value_of(n) for n in latest}
        expected['rounds'] = b'%d' % self.rounds
        self.must('status', '--converged', timeout_ms=90000)
        for node in nodes:
            self.let_lead(node)
            wrong = [key for key, value in expected.items() if self.ask(f'get {key}') != value]
            if wrong or self.leader() != node:
                raise AssertionError(f'node {node} lost the leadership, or has wrong {wrong}')

    def paths(self, node, pattern):
        """Within the directory that has the service's instances and checkpoints."""
        return sorted(glob.glob(os.path.join(self.data(node), 'files-[1-9]*-directory', pattern)))

    def processes(self, node):
        """The server and its plugin processes."""
        server = self.servers[node].process.pid
        return [server, *support.processes_of(server)]


class StoreTest(unittest.TestCase):
    """A failure shows the end of the nodes' logs."""
    SETTINGS: tuple[str, ...] = ()

    def use(self, cluster):
        self.enterContext(cluster)
        self.addCleanup(self.keep_logs, cluster)
        return cluster

    def keep_logs(self, cluster):
        for node, server in cluster.servers.items():
            lines = [line for line in server.text().splitlines()
                     if ' info state ' not in line and not line.startswith('  at ')]
            self.logs += [f'--- node {node}', *lines[-2 * support.LAST_LINES:]]

    def run(self, result):
        self.logs, before = [], len(result.failures + result.errors)
        super().run(result)
        if len(result.failures + result.errors) > before:
            print(*self.logs, sep='\n', file=sys.stderr, flush=True)
