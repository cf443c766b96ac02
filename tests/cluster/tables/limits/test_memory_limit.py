"""Members stay within a real memory limit when they are full, and when they restart."""
import os
import re
import shutil
import unittest
from contextlib import closing
from pathlib import Path
from typing import Any

from budget_cluster import BudgetCluster, fill_keys, fill_table, until_limit
from rig.table_cluster import BUILD, support
from rig import zmtp
from rig.proxy import CLIENT_MAGIC, REQUEST
from raftcs import sql
from raftcs.msgpack import pack

MIB = 1 << 20
QUOTA_BYTES = 256 * MIB // 3  # of members with 512 MiB
VALUE_BYTES = 1_000_000
SESSION_MS = 600_000
HELLO, CREATE_SESSION, QUERY = 1, 2, 6


class StalledClient(zmtp.Dealer):
    """Opens a session, and then neither reads nor acknowledges. The library always does both."""

    def __init__(self, address: str) -> None:
        super().__init__(int(address.rsplit(':', 1)[1]), timeout=60)
        self.post(HELLO, [1, 1, None, 'stalled'])
        self.receive_message()
        self.post(CREATE_SESSION, [1, 1, os.urandom(16), SESSION_MS, {'client': 'test'}])
        self.receive_message()

    def post(self, kind: int, *messages: list[Any]) -> None:
        self.send(pack([CLIENT_MAGIC, 1, kind, list(messages)]))


class Limited(unittest.TestCase):
    def begin(self, count: int, limit_mib: int, *settings: str) -> None:
        self.limit_mib = limit_mib
        self.cluster = cluster = self.enterContext(BudgetCluster(count))
        cluster.limits = dict.fromkeys(cluster.client, f'--data={limit_mib * MIB}')
        cluster.settings = list(settings)

    def connect(self, node: int | None = None) -> Any:
        return self.cluster.connect(node, **{'client.session_timeout_ms': SESSION_MS,
                                             'client.push.ack': 'manual'})

    def check_peaks(self, step: str) -> None:
        """`ulimit -d` leaves out the tables, which are shared memory. VmHWM includes them."""
        for node, server in self.cluster.servers.items():
            self.assertTrue(server.running(), server.text())
            self.assertNotRegex(server.text(), 'bad_alloc|out of memory')
            status = Path(f'/proc/{server.process.pid}/status').read_text()
            peak_mib, data_mib = (
                int(kib) >> 10 for kib in re.findall(r'Vm(?:HWM|Data):\s*(\d+)', status))
            print(f'{step}: node {node} has a peak of {peak_mib} MiB and {data_mib} MiB of data',
                  flush=True)
            self.assertLess(peak_mib, self.limit_mib)


class LongLog(Limited):
    def test_a_node_restarts_with_a_log_of_twice_its_memory(self) -> None:
        self.begin(1, 384, 'snapshot.log_bytes=4GiB', 'snapshot.work_ms=86400000')
        cluster = self.cluster
        cluster.found()
        shop = self.connect().service('shop')
        for number in range(769):
            shop.put(0, MIB + number)
        self.assertEqual(cluster.status(1)['first_index'], 1)
        self.check_peaks('written')
        cluster.servers[1].kill()
        cluster.servers[1].start()
        self.assertEqual(len(shop.row(0)), MIB + 768)
        self.check_peaks('replayed')

    def test_a_decoupled_service_replays_a_log_larger_than_the_memory(self) -> None:
        self.begin(1, 512, 'snapshot.log_bytes=4GiB', 'snapshot.work_ms=86400000')
        cluster = self.cluster
        shutil.copy(BUILD / 'plugins-out/sql.so', cluster.folder_of(1))
        cluster.found()
        with closing(sql.connect(cluster.endpoints())) as database:
            database.execute('CREATE TABLE t(a PRIMARY KEY, b)')
            for number in range(1100):
                database.execute('REPLACE INTO t VALUES(1, ?)', (bytes(500_000 + number),))
                database.commit()
        cluster.servers[1].kill()
        cluster.servers[1].start()
        found = cluster.must('sql', 'SELECT length(b) FROM t', timeout_ms=120_000)
        self.assertIn('501099', found.stdout)
        self.check_peaks('replayed')


class Full(Limited):
    def test_full_members_restart_back_up_and_install_a_snapshot(self) -> None:
        self.begin(3, 512, 'snapshot.trailing_entries=0', 'raft.election_timeout_ms=3000')
        cluster = self.cluster
        cluster.found((1, 2, 3))
        self.client = self.connect()
        self.shop = self.client.service('shop')
        self.shop.count(b'')
        cluster.await_quota(QUOTA_BYTES)
        # In this order, the keys get their half on top of full tables.
        self.rows = fill_table(self.shop, VALUE_BYTES)
        self.receipts = fill_keys(self.shop, VALUE_BYTES)
        self.fill_pushes()
        self.fill_watches()
        self.fill_by_stalling('replies', 1, REQUEST, 1, 'shop', pack(['receipt', VALUE_BYTES]))
        self.fill_by_stalling('send_queues', 0.5, QUERY, 'shop', pack(['row', 0]), 0)
        self.verify('filled')
        self.kill_and_restart('restarted from the log')
        cluster.must('backup', Path(cluster.folder, 'backup'), timeout_ms=120_000)
        self.verify('backed up')
        self.install_snapshot()
        self.kill_and_restart('restarted from a snapshot')

    def share_used(self, name: str) -> float:
        part = self.client.admin('table_quota')['parts'][name]
        limit_bytes = (QUOTA_BYTES + 1) // 2 if name == 'keys' else 32 * MIB
        self.assertLessEqual(part['limit_bytes'], limit_bytes)
        return part['used_bytes'] / part['limit_bytes']

    def fill_pushes(self) -> None:
        for _ in range(5):
            shop = self.connect().service('shop')
            self.assertFalse(all(shop.notify(VALUE_BYTES) for _ in range(17)))

    def fill_watches(self) -> None:
        count = self.connect().service('shop').count
        until_limit(
            lambda number: next(self.enterContext(count.watch(bytes(VALUE_BYTES + number)))))
        self.assertGreater(self.share_used('watches'), 0.8)

    def stall(self, kind: int, count: int, *fields: Any) -> None:
        client = self.enterContext(closing(StalledClient(self.leader_address)))
        client.post(kind, *([1, number + 1, *fields] for number in range(count)))

    def fill_by_stalling(self, part: str, share: float, kind: int, *fields: Any) -> None:
        """A long queue is closed, and so freed. Short ones fill the part before the flood comes."""
        def add_client() -> bool:
            self.stall(kind, 7, *fields)
            self.shop.receipt(8)
            self.shop.count(b'')
            return self.share_used(part) >= share
        self.leader_address = self.cluster.client[self.cluster.leader()]
        support.wait_until(add_client, f'full {part}')
        for _ in range(9):
            self.stall(kind, 60, *fields)

    def kill_and_restart(self, step: str) -> None:
        for server in self.cluster.servers.values():
            server.kill()
        for server in self.cluster.servers.values():
            server.start()
        self.verify(step)

    def install_snapshot(self) -> None:
        """The member loads its own full state before it gets the leader's."""
        cluster = self.cluster
        for address in cluster.client.values():
            self.client.admin('snapshot', endpoint=address)
        self.check_peaks('took snapshots')
        lagging = cluster.leader() % 3 + 1
        cluster.servers[lagging].kill()
        missed = self.client.submit('shop', pack(['receipt', 8])).index

        def has_compacted(address: str) -> bool:
            for key in range(5):
                self.shop.put(key, VALUE_BYTES)
            self.client.admin('snapshot', endpoint=address)
            return self.client.admin('status', endpoint=address)['first_index'] > missed
        for node in cluster.in_cluster - {lagging}:
            support.wait_until(lambda: has_compacted(cluster.client[node]), 'log compaction')
        cluster.servers[lagging].start()
        self.verify('installed a snapshot')

    def verify(self, step: str) -> None:
        self.assertTrue(self.shop.receipt.options(name='0')(VALUE_BYTES) == self.receipts[0])
        self.shop.put(0, VALUE_BYTES)
        for node in self.cluster.servers:
            self.assertEqual(self.connect(node).service('shop').count(b''), self.rows)
        self.cluster.must('status', '--converged', timeout_ms=120_000)
        shares = {part: self.share_used(part) for part in ('keys', 'replies', 'pushes')}
        print(f'{step}: {shares}')
        self.assertGreater(min(shares.values()), 0.8)
        self.check_peaks(step)


if __name__ == '__main__':
    unittest.main()
