"""test_task_recipes.py [ROWS]: runs the code of docs/extend/tasks.md, and migrates so many rows."""
import json
import random
import re
import statistics
import sys
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from datetime import date, datetime, timedelta
from typing import Any
from unittest import mock

from rig.table_cluster import ROOT, TableCluster, program, raftcs, support

ROWS = int(sys.argv.pop(1)) if sys.argv[1:] and sys.argv[1].isdigit() else 5500
ROWS_PER_FILL = 20_000
WRITERS = 2
MINUTE = timedelta(minutes=1)
SOURCE = '\n'.join(re.findall('```python\n(.*?)```', (ROOT / 'docs/extend/tasks.md').read_text(),
                              re.S))
PAGE: dict[str, Any] = {'__name__': __name__}
exec(SOURCE, PAGE)
BEFORE_MIGRATION = program('''
    @raftcs.service('org.example.users', timeout_ms=60_000)
    class Service:
        emails = raftcs.Table(int, str)

        @raftcs.command
        def fill(self, ctx: raftcs.Context, start: int, stop: int) -> None:
            self.emails.update((user, f'User{user}@Example.org') for user in range(start, stop))

        @raftcs.command
        def set_email(self, ctx: raftcs.Context, user: int, email: str) -> None:
            self.emails[user] = email
''')
# A busy machine can miss the default deadline.
MIGRATION = program(SOURCE.replace('.users"', '.users", timeout_ms=60_000') + 'Service = Users')


class OnTheHarness(unittest.TestCase):
    def start(self, service: type) -> Any:
        self.harness = self.enterContext(raftcs.Harness(service))
        return self.harness.service(service)

    def test_the_first_example(self) -> None:
        @raftcs.service('org.example.seats')
        class Observed(PAGE['Seats']):
            @raftcs.query
            def measured(self) -> list[int]:
                return list(self.demand.values())

        seats = self.start(Observed)
        seats.hold('A1')
        self.harness.advance(60 * MINUTE)
        self.assertEqual(seats.measured(), [1, 0])

    def test_a_lease_lasts_while_it_is_renewed(self) -> None:
        leases = self.start(PAGE['Leases'])
        token = leases.acquire('disk', 'ann', 2 * MINUTE)
        for _ in range(3):
            self.harness.advance(MINUTE)
            with self.assertRaisesRegex(raftcs.Refused, 'held by ann'):
                leases.acquire('disk', 'bob', MINUTE)
            self.assertEqual(leases.acquire('disk', 'ann', 2 * MINUTE), token)
        self.harness.advance(2 * MINUTE)
        self.assertGreater(leases.acquire('disk', 'bob', MINUTE), token)

    def test_an_outbox_offers_the_mail_of_a_crashed_sender_again(self) -> None:
        def deliver() -> list[tuple[int, str]]:
            sent: list[tuple[int, str]] = []
            with self.assertRaises(raftcs.errors.TimedOut):  # a harness never waits
                PAGE['deliver'](shop, lambda *mail: sent.append(mail))
            return sent

        shop = self.start(PAGE['Shop'])
        shop.order('lamp')
        shop.order('desk')
        lost = shop.claim()
        self.assertEqual([text for _, text in deliver()], ['You have ordered: desk'])
        for expected in [lost], []:
            self.harness.advance(MINUTE)
            self.assertEqual(deliver(), expected)

    def start_books(self, now: str) -> Any:
        self.now = datetime.fromisoformat(now + '+00:00')
        with mock.patch('time.time', self.now.timestamp):
            return self.start(PAGE['Books'])

    def check_closing(self, books: Any, utc: str) -> None:
        due, before = datetime.fromisoformat(utc + '+00:00'), books.closed_days()
        self.harness.advance(due - self.now - timedelta(milliseconds=1))
        self.assertEqual(books.closed_days(), before)
        self.harness.advance(1)
        self.assertEqual(books.closed_days(), [*before, due.date()])
        self.now = due

    def test_a_daily_task_follows_summer_time(self) -> None:
        for runs in (('2030-03-30 02:00', '2030-03-31 01:00', '2030-04-01 01:00'),
                     ('2030-10-26 01:00', '2030-10-27 02:00', '2030-10-28 02:00')):
            books = self.start_books(runs[0][:10] + ' 00:00')
            first = self.now.date()
            for utc in runs:
                books.start(first)  # Only the first call has an effect.
                self.check_closing(books, utc)

    def test_a_daily_task_catches_up_after_an_outage(self) -> None:
        books = self.start_books('2030-03-29 00:00')
        books.start(self.now.date())
        self.check_closing(books, '2030-03-29 02:00')
        # In an outage the time of day passes, while cluster time stands still and nothing runs.
        self.now += timedelta(days=2, hours=12)
        self.harness._run('set_time', int(self.now.timestamp() * 1000))
        self.harness.advance(0)
        self.assertEqual(books.closed_days(), [date(2030, 3, day) for day in (29, 30, 31)])
        self.check_closing(books, '2030-04-01 01:00')


class Migration(unittest.TestCase):
    def write(self, users: Any, writer: int) -> None:
        """Each writer has its own rows, so their last values are known."""
        choices = random.Random(writer)
        while not self.is_over.is_set():
            user = choices.randrange(writer, ROWS, WRITERS)
            email, start = f'New{choices.random()}@Example.org', time.monotonic()
            users.set_email(user, email)
            self.latencies_ms.append((time.monotonic() - start) * 1000)
            self.written[user] = email.lower()

    def migrate(self, cluster: TableCluster, users: Any) -> None:
        support.wait_until(lambda: self.written, 'the load')
        start = time.monotonic()
        cluster.install(1, 'users.run', MIGRATION)
        cluster.must('deployment', 'wait', 'users', cluster.folder_of(1) / 'users.run',
                     timeout_ms=90_000)
        support.wait_until(users.is_migrated, 'the migration', 60 + ROWS / 1000)
        print(f'deployed and migrated {ROWS} rows in {time.monotonic() - start:.1f} s; '
              f'{len(self.latencies_ms)} commands took {statistics.median(self.latencies_ms):.1f} '
              f'ms at the median, and {max(self.latencies_ms):.0f} ms at most')

    def test_every_row_is_migrated_and_no_write_is_lost(self) -> None:
        self.written: dict[int, str] = {}
        self.latencies_ms: list[float] = []
        self.is_over = threading.Event()
        with TableCluster(1) as cluster, ThreadPoolExecutor() as pool:
            cluster.install(1, 'users.run', BEFORE_MIGRATION)
            cluster.found()
            users = cluster.connect().service('users')
            for start in range(0, ROWS, ROWS_PER_FILL):
                users.fill(start, min(start + ROWS_PER_FILL, ROWS))
            try:
                load = [pool.submit(self.write, cluster.connect().service('users'), writer)
                        for writer in range(WRITERS)]
                self.migrate(cluster, users)
            finally:
                self.is_over.set()
            for each in load:
                each.result()
            lines = cluster.must('table', 'export', 'users', 'emails',
                                 timeout_ms=300_000).stdout.splitlines()
        self.assertEqual(len(lines), ROWS)
        for user, line in enumerate(lines):
            self.assertEqual(json.loads(line)['row'],
                             self.written.get(user, f'user{user}@example.org'))


if __name__ == '__main__':
    unittest.main()
