"""A forked child exits normally, and its parent's objects keep working."""
import os
import subprocess
import sys
import unittest

from rig.cluster import OneCluster, free_ports

# The child calls sys.exit() while the parent's objects are open. The parent continues.
PROGRAM = """
import asyncio, os, signal, sys, threading, time, warnings
import raftcs
from raftcs import kv, queue

# Since 3.12, Python warns of the very thing that is tested here.
warnings.filterwarnings("ignore", "This process .* is multi-threaded", DeprecationWarning)

def fork():
    sys.stdout.flush()  # or the child prints the buffered lines again when it exits
    pid = os.fork()
    if pid == 0:
        signal.alarm(30)
        sys.exit(7)
    begun = time.monotonic()
    status = os.waitpid(pid, 0)[1]
    print("child", os.waitstatus_to_exitcode(status), time.monotonic() - begun < 3)

"""
BLOCKING = PROGRAM + """
with raftcs.Client() as client:
    store, session = kv.Kv(client.wait_connected()), client.info().session_id
    threads = [threading.Thread(target=lambda: list(client.server_requests(1.5))) for _ in range(3)]
    for thread in threads:  # one takes events, the others wait for it
        thread.start()
    time.sleep(0.2)
    with kv.Lock(None, "fork") as lock:
        pending = client.start_submit("kv", kv.incr("forks").payload)
        fork()
        print("replied", pending.result().app_code, "held", lock.held())
    print("counted", store.incr("forks"), client.info().session_id == session)
    for thread in threads:
        thread.join()
"""
HANDLER = PROGRAM + """
with raftcs.Client() as client:
    threads = [threading.Thread(target=lambda: list(client.server_requests(2))) for _ in range(3)]
    for thread in threads:
        thread.start()
    handled = []
    signal.signal(signal.SIGUSR1, lambda *_: handled.append(fork()))
    for sent in range(1, 11):  # at any point of what waits
        threading.Timer(0.05, os.kill, (os.getpid(), signal.SIGUSR1)).start()
        while len(handled) < sent:  # two pending signals would be delivered as one
            list(client.server_requests(0.1))
    print("counted", kv.Kv(client).incr("forks"))
"""
NO_ROOM = PROGRAM + """
def fork_as_a_handler(*_):
    raftcs._events.next_batch = next_batch
    if pid := os.fork():
        os._exit(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
    signal.alarm(30)
    client.info()  # the child gets its own session

with raftcs.Client({"client.request.outstanding_max": 1, "client.expiry": "renew"}) as client:
    store = kv.Kv(client)
    store.incr("forks")
    client.start_submit("kv", kv.incr("others").payload)  # it counts until its event is taken
    next_batch, raftcs._events.next_batch = raftcs._events.next_batch, fork_as_a_handler
    print("counted", store.incr("forks"))
"""
ASYNCIO = PROGRAM + """
async def main():
    async with raftcs.AsyncClient() as client:
        store = kv.AsyncKv(await client.wait_connected())
        async with kv.AsyncLock(None, "fork") as lock:
            session = client.info().session_id
            fork()
            print("replied", 0, "held", lock.held())
        await store.incr("forks")
        print("counted", await store.incr("forks"), client.info().session_id == session)

asyncio.run(main())
"""
SERVER = PROGRAM + """
settings = {"server.id": 1, "server.data": sys.argv[1], "server.plugins": sys.argv[2],
            "server.client_listen": sys.argv[3], "server.peer_listen": sys.argv[4]}
with raftcs.Server(settings) as node:
    node.wait_leader()
    fork()
    print("leads", node.info().leads)
"""


class ForkedChild(OneCluster, unittest.TestCase):
    def run_program(self, text, *arguments):
        done = subprocess.run([sys.executable, "-c", text, *arguments], capture_output=True,
                              text=True, timeout=60, check=False,
                              env={**os.environ, "RAFTCS_ENDPOINTS": self.cluster.endpoints,
                                   "PYTHONUNBUFFERED": ""})
        self.assertEqual((done.returncode, done.stderr), (0, ""), done.stderr)
        return done.stdout

    def setUp(self):
        self.run_program("import raftcs; from raftcs import kv\n"
                         "with raftcs.Client() as c: kv.Kv(c).delete('forks')")

    def test_a_child_exit_leaves_the_client_and_lock_intact(self):
        self.assertEqual(self.run_program(BLOCKING),
                         "child 7 True\nreplied 0 held True\ncounted 2 True\n")

    def test_in_a_signal_handler(self):
        self.assertEqual(self.run_program(HANDLER), 10 * "child 7 True\n" + "counted 1\n")

    def test_a_child_continues_a_call_that_waits_for_room(self):
        self.assertEqual(self.run_program(NO_ROOM), "counted 2\n")

    @unittest.skipIf(sys.version_info >= (3, 14), "asyncio resumes no task in a forked child")
    def test_a_child_exit_leaves_the_asyncio_client_intact(self):
        self.assertEqual(self.run_program(ASYNCIO),
                         "child 7 True\nreplied 0 held True\ncounted 2 True\n")

    def test_a_child_exit_leaves_the_server_intact(self):
        addresses = [f"tcp://127.0.0.1:{port}" for port in free_ports(2)]
        said = self.run_program(SERVER, os.path.join(self.cluster.folder, "embedded"),
                                os.environ["RAFTCS_PLUGINS_DIR"], *addresses)
        self.assertEqual(said, "child 7 True\nleads True\n")


if __name__ == "__main__":
    unittest.main()
