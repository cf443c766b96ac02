"""test_tasks.py LANGUAGE: tasks, capabilities and the time of queries, in that language.

The service `org.test.seats` has the table `counts: str -> int`, where a missing row counts as 0.

    command hold(seat, ms)        schedules release(seat, 1) after that delay, under the name `seat`
    command tip(seat, unix_ms)    schedules release(seat, 10) at that time, without a name
    command keep(seat)            cancels `seat`
    task release(seat, amount)    adds to counts[seat]
    task tick(), every hour       adds 1 to counts["tick"]; renamed as in docs/extend/tasks.md
    query count(key) -> int       ignores the time
    query clock() -> int          now_ms
    session start                 with the capability "zone", adds 1 to counts["zone:" + its value]
"""
import json
import sys
import time
import unittest
from typing import Any

from rig.table_cluster import BUILT, TABLES, TableCluster, program, raftcs, support

from raftcs.msgpack import pack, unpack

LANGUAGE = sys.argv.pop(1)
SUFFIX = '.so' if LANGUAGE in ('c', 'cpp') else ''
PLUGIN = TABLES / 'python/tasks.py' if LANGUAGE == 'python' else BUILT / f'{LANGUAGE}_tasks{SUFFIX}'
FILE = 'seats' + (SUFFIX or '.run')
HOUR_MS = 3_600_000
PAUSE_S = 0.12  # more than twice the age that the time of a linearizable query may have
SETTINGS = ['raft.election_timeout_ms=10000']  # a read waits half of that for a current time
WITHOUT_TASKS = '''
    from datetime import timedelta

    @raftcs.service('org.test.seats', timeout_ms=30_000)
    class Service:
        counts = raftcs.Table(str, int)

        @raftcs.query
        def count(self, key: str) -> int:
            return self.counts.get(key, 0)

        def on_timer(self, ctx: raftcs.Context, name: str) -> None:
            self.counts['consumed'] = 1
'''
BEFORE_THE_RENAME = WITHOUT_TASKS + '''
        @raftcs.task(every=timedelta(hours=1))
        def tick(self, ctx: raftcs.Context) -> None:
            self.counts['tick'] += 1
'''


class Tasks(unittest.TestCase):
    def timers(self) -> dict[str, Any]:
        listed = json.loads(self.cluster.must('-o', 'json', 'timer', 'list', 'seats').stdout)
        return {each['name']: each for each in listed['timers']}

    def await_count(self, key: str, count: int) -> None:
        support.wait_until(lambda: self.seats.count(key) >= count, f'{count} in {key}')
        self.assertEqual(self.seats.count(key), count)

    def deploy(self, file: str, code: bytes) -> None:
        folder = self.cluster.folder_of(1)
        for other in {FILE, 'seats.run'} - {file}:
            (folder / other).unlink(missing_ok=True)
        self.cluster.install(1, file, code)
        self.cluster.must('deployment', 'wait', 'seats', folder / file, timeout_ms=90_000)

    def test_tasks(self) -> None:
        with TableCluster(1, SETTINGS) as self.cluster:
            self.cluster.install(1, FILE, PLUGIN.read_bytes())
            self.cluster.found()
            self.client = self.cluster.connect(**{'client.session_timeout_ms': 60_000})
            self.seats = self.client.service('seats')
            self.check_the_periodic_task()
            self.check_that_clients_cannot_call_tasks()
            self.check_delays_and_names()
            self.check_times_of_day()
            self.check_capabilities()
            self.check_the_time_of_queries()
            self.check_a_rollback_and_a_rename()

    def check_due_in_an_hour(self, timer: dict[str, Any], task: str, clock: str) -> None:
        self.assertEqual((timer['task'], timer['clock']), (task, clock))
        self.assertAlmostEqual(timer['due_in_ms'], HOUR_MS, delta=HOUR_MS / 10)

    def check_the_periodic_task(self) -> None:
        self.await_count('tick', 1)
        self.check_due_in_an_hour(self.timers()['$every:tick'], 'tick', 'cluster')

    def check_that_clients_cannot_call_tasks(self) -> None:
        methods = unpack(self.client.query('seats', pack(['$methods'])).data)[1]['methods']
        self.assertCountEqual([each['name'] for each in methods],
                              ['hold', 'tip', 'keep', 'count', 'clock'])
        for send in self.client.submit, self.client.query:
            for call in ['release', 'a', 1], ['tick']:
                self.assertEqual(send('seats', pack(call)).app_code, raftcs.Refused.NO_SUCH_METHOD)

    def check_delays_and_names(self) -> None:
        for seat in 'ä', '':  # an empty name is a name too
            self.seats.hold(seat, HOUR_MS)
            self.check_due_in_an_hour(self.timers()[seat], 'release', 'cluster')
        self.seats.keep('')
        self.seats.hold('ä', 1)
        self.await_count('ä', 1)
        self.assertEqual((list(self.timers()), self.seats.count('')), (['$every:tick'], 0))

    def check_times_of_day(self) -> None:
        now_ms = int(time.time() * 1000)
        for delay_ms in HOUR_MS, -HOUR_MS, 50:
            self.seats.tip('b', now_ms + delay_ms)
        self.await_count('b', 20)
        later, = (each for name, each in self.timers().items() if name != '$every:tick')
        self.check_due_in_an_hour(later, 'release', 'wall')

    def check_capabilities(self) -> None:
        other = self.cluster.connect(**{'client.capabilities': 'gpu=a100,zone=eu'})
        other.service('seats').keep('c')
        self.assertEqual((self.seats.count('zone:eu'), self.seats.count('zone:')), (1, 0))

    def check_the_time_of_queries(self) -> None:
        def reads_log_nothing() -> bool:
            before = self.client.admin('status')['last_index']
            time.sleep(PAUSE_S)
            self.seats.count('b')
            return bool(self.client.admin('status')['last_index'] == before)

        def is_idle() -> bool:
            status = self.client.admin('status')
            return bool(status['commit'] == status['last_index'])

        # Keep-alives and pending timers also cause an entry now and then.
        support.wait_until(reads_log_nothing, 'a read without a log entry')
        before_ms = self.seats.clock()
        for _ in range(3):
            time.sleep(PAUSE_S)
            support.wait_until(is_idle, 'an idle log')  # a read does not wait for a slow sync
            now_ms = self.seats.clock()
            self.assertGreater(now_ms, before_ms)
            before_ms = now_ms

    def check_a_rollback_and_a_rename(self) -> None:
        self.cluster.must('timer', 'pause', 'seats')
        self.seats.hold('d', 1)
        self.deploy('seats.run', program(WITHOUT_TASKS))
        self.cluster.must('timer', 'resume', 'seats')
        support.wait_until(lambda: self.timers()['d']['waiting'], 'the task to wait')
        self.assertFalse(self.timers()['$every:tick']['waiting'])
        self.assertEqual((self.seats.count('d'), self.seats.count('consumed')), (0, 0))
        self.deploy('seats.run', program(BEFORE_THE_RENAME))
        self.deploy(FILE, PLUGIN.read_bytes())
        self.await_count('d', 1)
        self.check_the_periodic_task()
        self.assertEqual([name for name in self.timers() if '$every' in name], ['$every:tick'])
        self.assertNotIn('d', self.timers())


if __name__ == '__main__':
    unittest.main()
