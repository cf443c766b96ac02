#!/usr/bin/env python3
"""A lock of a Node.js program that is killed goes to the Python program that waits for it."""
import os
import subprocess
import tempfile
import unittest

from rig import support
from rig.checkout import ROOT

from raftcs.errors import TimedOut
from raftcs.locks import Lock

LIBRARY = os.environ['RAFTCS_LIBRARY']
PROGRAM = """
const { Client, Kv } = require(process.argv[1]);
const client = new Client({ 'client.endpoints': process.argv[2],
  'client.session_timeout_ms': '1000' });
new Kv(client).lock('work').then(async (fence) => {
  await new Kv(client).unlock('work', fence);
  console.log(await new Kv(client).lock('work'));
});
"""


class TakeOver(unittest.TestCase):
    def test_the_next_in_line_is_a_python_program(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        client, peer = support.free_ports(2)
        server = support.Server(os.path.join(folder, 'log'), [
            '--id', 1, '--data', os.path.join(folder, 'node'), '--plugins', support.PLUGINS,
            '--client-listen', f'tcp://127.0.0.1:{client}',
            '--peer-listen', f'tcp://127.0.0.1:{peer}']).start()
        self.addCleanup(server.stop)
        address = f'tcp://127.0.0.1:{client}'
        with subprocess.Popen(['node', '-e', PROGRAM, os.path.join(ROOT, 'bindings', 'node'),
                               address], stdout=subprocess.PIPE, text=True) as holder:
            fence = int(holder.stdout.readline())
            lock = Lock({'client.endpoints': address}, 'work')
            with self.assertRaises(TimedOut):
                lock.acquire(0.5)
            holder.kill()
            self.assertGreater(lock.acquire(30), fence)
            lock.release()


if __name__ == '__main__':
    unittest.main(verbosity=2)
