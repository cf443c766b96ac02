"""Random SQL transactions of many connections are strictly serializable: a serial execution, in an
order that agrees with real time, would have read the same values.

Each transaction reads lists and appends its own number to some. The lists show the order of the
writers, and what a reader saw determines its place among them. A serial order exists if these
relations have no cycle. RAFTCS_SEED repeats a run's choices, though not its timing.
"""
import collections
import itertools
import os
import random
import threading
import time
import unittest

import raftcs
from rig.cluster import Cluster
from raftcs import sql

LISTS, THREADS, EACH = 6, 8, 80


class Transaction:
    """What one transaction has read from the lists, and how often it has appended to each."""

    def __init__(self, number):
        self.number = number
        self.reads = {}
        self.appends = collections.Counter()
        self.begin = time.monotonic()
        self.end = None  # None until the transaction is known to have committed

    def read(self, name, text):
        """Records a read. The transaction's own numbers come last, and the prefix never changes."""
        found = [int(number) for number in text.split(",")[:-1]]
        own = self.appends[name]
        before = found[:len(found) - own]
        assert found[len(before):] == own * [self.number], (self.number, found)
        assert self.reads.setdefault(name, before) == before, (self.number, before)


def run(db, transaction, choose):
    """Runs a few statements. Some rows are not fetched, and some changes are rolled back."""
    db.execute("begin")
    for _ in range(choose.randrange(1, 5)):
        name, what = choose.randrange(LISTS), choose.random()
        if what < 0.3:
            transaction.read(*db.execute("select * from lists where name = ?", [name]).fetchone())
        elif what < 0.45:
            cursor = db.execute("select * from lists order by name")
            for row in cursor.fetchmany(choose.randrange(1, LISTS + 2)):
                transaction.read(*row)
        elif what < 0.55:
            db.execute("savepoint a")
            db.execute("update lists set text = text || '0,' where name = ?", [name])
            db.execute("rollback to a")
        else:
            cursor = db.execute("update lists set text = text || ? where name = ?",
                                [f"{transaction.number},", name])
            transaction.appends[name] += 1
            assert choose.random() < 0.5 or cursor.rowcount == 1
    db.commit()


def relations(transactions, lists):
    """Computes pairs of transaction numbers in which the first must precede the second."""
    for writers in lists.values():
        yield from zip(writers, writers[1:])
    for one in transactions:
        for name, found in one.reads.items():
            seen, writers = list(dict.fromkeys(found)), lists[name]
            assert seen == writers[:len(seen)], (one.number, seen, writers)
            if seen:
                yield seen[-1], one.number
            if len(seen) < len(writers):
                yield one.number, writers[len(seen)]
    for first, second in itertools.permutations(transactions, 2):
        if first.end is not None and first.end < second.begin:
            yield first.number, second.number


def without_order(pairs):
    """Returns the transactions that are on a cycle or come after one."""
    after, before = collections.defaultdict(set), collections.Counter()
    for first, second in pairs:
        if first != second and second not in after[first]:
            after[first].add(second)
            before[second] += 1
    free = [number for number in after if not before[number]]
    for number in free:
        for other in after[number]:
            before[other] -= 1
            if not before[other]:
                free.append(other)
    return {number for number, count in before.items() if count}


class Histories(unittest.TestCase):
    def setUp(self):
        self.seed = int(os.environ.get("RAFTCS_SEED", random.SystemRandom().randrange(1 << 32)))
        self.numbers, self.there, self.gone = itertools.count(1), [], set()
        self.errors = []

    def work(self, endpoints, thread):
        try:
            self.run_many(endpoints, thread)
        except Exception as error:  # the thread would only print it
            self.errors.append(error)

    def run_many(self, endpoints, thread):
        choose = random.Random(f"{self.seed} {thread}")
        db = sql.connect(endpoints, "lists", timeout=60, late_errors=thread % 3 == 0)
        for _ in range(EACH):
            transaction = Transaction(next(self.numbers))
            try:
                run(db, transaction, choose)
                transaction.end = time.monotonic()
            except sql.Conflict:
                db.rollback()
                self.gone.add(transaction.number)
                continue
            except sql.OutcomeUnknown:
                pass
            self.there.append(transaction)
        db.close()

    def check(self, nodes, kills):
        with Cluster(nodes) as cluster, raftcs.Client(cluster.endpoints) as client:
            client.wait_connected()
            client.admin("service_create", {"name": "lists", "type": "org.raftcs.sql"})
            db = sql.connect(client, "lists", timeout=60)
            db.execute("create table lists(name integer primary key, text text)")
            with db:
                db.executemany("insert into lists values (?, '')", ((i,) for i in range(LISTS)))
            threads = [threading.Thread(target=self.work, args=(cluster.endpoints, number))
                       for number in range(THREADS)]
            for thread in threads:
                thread.start()
            for number in range(kills):
                while not self.errors and len(self.there) < THREADS * EACH * (number + 1) // 8:
                    threads[0].join(0.01)
                leader = client.admin("status", timeout=60)["leader"]
                cluster.kill(leader)
                cluster.start(leader)
            for thread in threads:
                thread.join()
            self.assertEqual(self.errors, [], self.seed)
            lists = {name: [int(number) for number in text.split(",")[:-1]]
                     for name, text in db.execute("select * from lists")}
        for one in self.there:
            for name, count in one.appends.items():
                self.assertIn(lists[name].count(one.number), {count} if one.end else {0, count})
        lists = {name: list(dict.fromkeys(numbers)) for name, numbers in lists.items()}
        self.assertFalse(self.gone.intersection(*lists.values()), self.seed)
        written = set().union(*lists.values())
        transactions = [one for one in self.there
                        if one.end or written.intersection([one.number])]
        self.assertEqual(without_order(relations(transactions, lists)), set(), self.seed)

    def test_one_member(self):
        self.check(1, 0)

    def test_three_members_whose_leader_is_killed(self):
        self.check(3, 2)


if __name__ == "__main__":
    unittest.main()
