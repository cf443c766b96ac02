"""`raftcs table import` stores no row twice, wherever it loses a request or a reply."""
import contextlib
import os
import re
import select
import socket
import socketserver
import subprocess
import threading
import unittest
from pathlib import Path

from rig.table_cluster import TableCluster, support
from tools_support import shop, start_shop

from raftcs.msgpack import pack, unpack

ROWS = 1001  # two transactions
MARK = b'\xc1raftcs.tables/1'
IMPORT, FORGET = MARK + b'\x94\xa6import', MARK + b'\x92\xa6forget'
SPENT = 77


class Connection(socketserver.BaseRequestHandler):
    def handle(self):
        relay, sent = self.server, b''
        with contextlib.suppress(OSError), socket.create_connection(relay.node) as node:
            while not relay.is_cut.is_set():
                source = select.select([self.request, node], [], [])[0][0]
                data = source.recv(1 << 20)
                if not data:
                    return
                if source is node:
                    if relay.loses(sent, 'reply') and relay.is_applied():
                        return relay.is_cut.set()
                    self.request.sendall(data)
                    continue
                sent += data
                if relay.before_storing and IMPORT in sent:
                    relay.before_storing.pop()()
                if relay.loses(sent, 'request'):
                    return relay.is_cut.set()
                node.sendall(data)


class Relay(socketserver.ThreadingTCPServer):
    """The node's advertised address. After a chosen message it closes all connections."""
    daemon_threads = True

    def __init__(self, node_port):
        super().__init__(('127.0.0.1', 0), Connection)
        self.node = ('127.0.0.1', node_port)
        self.address = f'127.0.0.1:{self.server_address[1]}'
        self.is_cut = threading.Event()
        self.loss = None
        self.is_applied = None
        self.before_storing = []  # a function to call while the first transaction waits

    def loses(self, sent, message):
        verb, count, lost = self.loss or (b'', 0, None)
        return lost == message and sent.count(verb) >= count


class Import(unittest.TestCase):
    def setUp(self):
        cluster = self.cluster = self.enterContext(TableCluster(1))
        self.relay = self.enterContext(Relay(int(cluster.client[1].split(':')[1])))
        threading.Thread(target=self.relay.serve_forever, args=(0.05,)).start()
        self.addCleanup(self.relay.shutdown)
        cluster.settings.append(f'server.client_advertise=tcp://{self.relay.address}')
        start_shop(cluster)
        self.file = Path(cluster.folder, 'rows.jsonl')
        self.file.write_text(''.join(f'{{"key":["b",{n}],"row":{n}}}\n' for n in range(ROWS)))

    def transactions(self):
        listed = self.cluster.connect().query('shop', MARK + pack(['list', 0]))
        return unpack(listed.data)['state']

    def interrupt(self, loss, transactions, end, timeout_ms=60_000, options=()):
        """Returns the tool's exit code and output, and then changes the first row."""
        goal = self.transactions() + transactions
        self.relay.is_applied = lambda: self.transactions() >= goal
        self.relay.loss = loss
        with subprocess.Popen([support.CLI, '-e', self.relay.address, '--timeout', str(timeout_ms),
                               'table', 'import', 'shop', 'counts', self.file, *options,
                               '--advance-index', '0'],  # ctx.index then counts the transactions
                              text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as tool:
            self.assertTrue(self.relay.is_cut.wait(60))
            end(tool)
            output = tool.communicate()[0]
        self.relay.loss = None
        self.relay.is_cut.clear()
        self.cluster.must('invoke', 'shop', 'set', '["b",0]', SPENT)
        return tool.returncode, output

    def repeat(self, stored, first_row, *options):
        done = self.cluster.must('table', 'import', 'shop', 'counts', self.file, *options)
        self.assertIn(f'imported {stored} rows', done.stdout)
        self.assertEqual(self.cluster.must('table', 'get', 'shop', 'counts', '["b",0]').stdout,
                         f'{first_row}\n')

    def test_a_repetition_stores_only_the_missing_rows(self):
        for loss, transactions, missing in (((IMPORT, 1, 'reply'), 1, 1),
                                            ((IMPORT, 2, 'request'), 1, 1),
                                            ((IMPORT, 2, 'reply'), 2, 0)):
            _, output = self.interrupt(loss, transactions, subprocess.Popen.kill)
            self.assertNotIn('imported', output)
            self.repeat(missing, SPENT)
        self.repeat(ROWS, 0)  # on purpose, after a success

    def test_csv_resumes_only_with_the_same_options(self):
        self.file.write_text('name,m,n\n' + ''.join(f'b,{n},{n}\n' for n in range(ROWS)))
        options = ('--key-fields', 'name,n')
        self.interrupt((IMPORT, 1, 'reply'), 1, subprocess.Popen.kill, options=options)
        self.repeat(ROWS, 0, '--key-fields', 'name,m')
        self.repeat(ROWS, 0, *options, '--decimal-comma')
        self.repeat(ROWS, 0, *options, '--duration-unit', 's')
        self.repeat(ROWS, 0, *options, '--exact')
        self.repeat(1, 0, *options)

    def test_trim_resumes_an_import_of_the_trimmed_cells(self):  # which release 0.9 has hashed
        text = 'name,m,n\n' + ''.join(f'b,{n},{n}\n' for n in range(ROWS))
        self.file.write_text(text)
        options = ('--key-fields', 'name,n')
        self.interrupt((IMPORT, 1, 'reply'), 1, subprocess.Popen.kill, options=options)
        self.file.write_text(text.replace(',', ' ,'))
        self.repeat(1, SPENT, *options, '--trim')

    def test_rows_that_change_after_the_check_are_not_stored(self):
        start = self.file.read_text() + '\n' * 2**20
        last = '{"key":["c",0],"row":1}\n'
        for end in (last.replace('1', '2'), '', last * 2):
            self.file.write_text(start + last)
            self.relay.before_storing = [lambda end=end: self.file.write_text(start + end)]
            done = support.cli('-e', self.relay.address, 'table', 'import', 'shop', 'counts',
                               self.file, '--restart')
            self.assertEqual(done.returncode, 1, done.stderr)
            self.assertIn('has changed during the import. Its first 1000 rows', done.stderr)
        self.assertNotIn('"c"', self.cluster.must('table', 'scan', 'shop', 'counts').stdout)

    def test_memory_does_not_grow_with_the_input(self):
        peaks_kib = []

        def measure():
            status = Path(f'/proc/{tool.pid}/status').read_text()
            peaks_kib.append(int(re.search(r'VmHWM:\s*(\d+)', status)[1]))

        line = b'{"key":["b",%d],"row":0' + b' ' * 8000 + b'}\n'
        environment = {**os.environ, 'ASAN_OPTIONS': 'quarantine_size_mb=0'}
        for count in (200, 3000):
            self.relay.before_storing = [measure]
            with subprocess.Popen([support.CLI, '-e', self.relay.address, '--timeout', '60000',
                                   'table', 'import', 'shop', 'counts'], env=environment,
                                  stdin=subprocess.PIPE, stdout=subprocess.DEVNULL) as tool:
                tool.communicate(b''.join(line % n for n in range(count)))
            self.assertEqual(tool.returncode, 0)
        self.assertLess(peaks_kib[1] - peaks_kib[0], 12_000)

    def test_it_does_not_resume_past_rows_that_were_deleted(self):
        self.interrupt((IMPORT, 1, 'reply'), 1, subprocess.Popen.kill)
        self.cluster.install(1, 'shop.so', shop('HAS_UNSET'))
        self.cluster.must('deployment', 'wait', 'shop', self.cluster.folder_of(1) / 'shop.so')
        self.cluster.must('invoke', 'shop', 'unset', '["b",5]')
        done = self.cluster.cli('table', 'import', 'shop', 'counts', self.file)
        self.assertEqual(done.returncode, 1)
        self.assertIn('1000 rows, but 1 of them were deleted', done.stderr)
        self.assertIn('this imports only rows', done.stderr)
        self.assertIn('asked for table_import', self.cluster.servers[1].text())
        self.repeat(1, SPENT, '--skip-deleted')

    def test_success_is_reported_before_the_progress_is_deleted(self):
        _, output = self.interrupt((FORGET, 1, 'reply'), 3, subprocess.Popen.kill)
        self.assertIn(f'imported {ROWS} rows', output)
        self.repeat(ROWS, 0)

    def test_the_last_step_cannot_fail(self):
        for lost, end in (('reply', subprocess.Popen.wait),
                          ('request', subprocess.Popen.terminate)):
            code, output = self.interrupt((FORGET, 1, lost), 3, end, timeout_ms=10_000)
            self.assertEqual(code, 0, output)
            self.assertIn('add --restart', output)
            self.repeat(ROWS, 0, '--restart')


if __name__ == '__main__':
    unittest.main()
