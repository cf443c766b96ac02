#!/usr/bin/env python3
"""Files of SQLite's own project run on sql services while members are killed, and one is replaced
(README.md)."""
import asyncio
import hashlib
import os
import random
import re
import shutil
import sqlite3
import tarfile
import time
import unittest

from rig import checkout  # noqa: F401  (selects the binding)
from rig import support

from raftcs import aio, msgpack

HERE = os.path.dirname(os.path.abspath(__file__))
SEED = int(os.environ.get('RAFTCS_SEED') or random.SystemRandom().randrange(2 ** 32))
REPLACED_AT = 2  # this kill also erases the member's disk
RECORDS = None if os.environ.get('RAFTCS_ALL') else 9000
KILL_EVERY = 1500  # records
TOGETHER = 100  # queries


def records(text):
    """(kind, what is expected, SQL) for each that is for SQLite: ('statement', 'ok', ...) or
    ('query', (types, sort, lines), ...)."""
    for block in re.split(r'\n\s*\n', text):
        lines = [line for line in block.split('\n') if not line.startswith('#')]
        for_us = True
        while lines and lines[0].startswith(('skipif', 'onlyif')):
            how, database = lines.pop(0).split()[:2]
            for_us = for_us and (how == 'onlyif') == (database == 'sqlite')
        if not lines or not lines[0] or not for_us:
            continue
        head = lines[0].split()
        if head[0] == 'halt':
            return
        if head[0] == 'statement':
            sql = '\n'.join(lines[1:])
            yield 'statement', head[1], re.sub(r'^CREATE TEMP(ORARY)? ', 'CREATE ', sql)
        if head[0] == 'query':
            end = lines.index('----') if '----' in lines else len(lines)
            sort = head[2] if len(head) > 2 else 'nosort'
            expected = [line for line in lines[end + 1:] if line]
            yield 'query', (head[1], sort, expected), '\n'.join(lines[1:end])


def shown(value, kind):
    if value is None:
        return 'NULL'
    if kind == 'I':
        if isinstance(value, (str, bytes)):
            raw = value if isinstance(value, bytes) else value.encode()
            number = re.match(rb'\s*[+-]?\d+', raw)
            return str(int(number[0])) if number else '0'
        return str(int(value))
    if kind == 'R':
        return f'{float(value):.3f}'
    text = value if isinstance(value, str) else str(value)
    return re.sub('[^ -~]', '@', text) or '(empty)'


def result_of(rows, types, sort, hashed):
    """Formats a result as the test files do."""
    rows = [[shown(value, kind) for value, kind in zip(row, types)] for row in rows]
    if sort == 'rowsort':
        rows.sort()
    values = [value for row in rows for value in row]
    if sort == 'valuesort':
        values.sort()
    if not hashed:
        return values
    digest = hashlib.md5(''.join(value + '\n' for value in values).encode()).hexdigest()
    return [f'{len(values)} values hashing to {digest}']


class File:
    """Runs one file on its own service, and on a local SQLite for comparison."""

    def __init__(self, client, service, text, rng, is_ahead):
        self.client, self.service, self.rng = client, service, rng
        self.is_ahead = is_ahead  # whether the queries have outrun the scheduled kills
        self.records = list(records(text))
        self.sqlite = sqlite3.connect(':memory:', isolation_level=None)
        self.other = 0  # results in which the local SQLite differs from the file
        self.done = 0

    async def run(self, count):
        at = 0
        while at < min(count, len(self.records)):
            while self.is_ahead():
                await asyncio.sleep(0.01)
            kind, expected, _ = self.records[at]
            end = at + 1
            most = 1 if expected == 'error' else self.rng.randint(1, 20)
            most = TOGETHER if kind == 'query' else most
            while (end < len(self.records) and end - at < most and self.records[end][0] == kind
                   and self.records[end][1] != 'error'):
                end += 1
            some = self.records[at:end]
            await (self.ask(some) if kind == 'query' else self.tell(some))
            at = self.done = end

    async def tell(self, some):
        reply = await self.client.submit(self.service, msgpack.pack(
            ['run', [[sql] for _, _, sql in some]]), timeout=60)
        refused = False
        for _, _, sql in some:
            try:
                self.sqlite.executescript(sql)
            except sqlite3.Error:
                refused = True
        if (reply.app_code != 0) != (some[0][1] == 'error') or refused != (reply.app_code != 0):
            raise AssertionError(f'{some}: {reply.app_code} {msgpack.unpack(reply.data)}')

    async def ask(self, some):
        replies = await asyncio.gather(*(self.client.query(
            self.service, msgpack.pack(['run', [[sql]]]), timeout=60) for _, _, sql in some))
        for (_, (types, sort, expected), sql), reply in zip(some, replies):
            hashed = bool(expected) and ' values hashing to ' in expected[0]
            got = 'refused'
            if reply.app_code == 0:
                got = result_of(msgpack.unpack(reply.data)[0][1], types, sort, hashed)
            if got == expected:
                continue
            try:
                plain = result_of(self.sqlite.execute(sql).fetchall(), types, sort, hashed)
            except sqlite3.Error:
                plain = 'refused'
            if got != plain:
                raise AssertionError(f'{sql}\n{got}\ninstead of {expected}, and SQLite: {plain}')
            self.other += 1


class SqlLogicTest(unittest.TestCase):
    def test_results_are_those_of_sqlite(self):
        print(f'RAFTCS_SEED={SEED}', flush=True)
        rng = random.Random(SEED)
        with tarfile.open(os.path.join(HERE, 'files.tar.xz')) as archive:
            texts = {member.name: archive.extractfile(member).read().decode().replace('\r', '')
                     for member in archive}
        cluster = self.enterContext(support.Cluster(3, (
            'raft.heartbeat_ms=40', 'raft.election_timeout_ms=400', 'snapshot.entries=200',
            'snapshot.trailing_entries=50'), plugins=('sql.so',)))
        asyncio.run(self.run_all(cluster, texts, rng))
        cluster.converged()

    async def run_all(self, cluster, texts, rng):
        names = sorted(texts)
        for name in names:
            await asyncio.to_thread(support.wait_until, lambda name=name: cluster.cli(
                'service', 'create', service_of(name), 'org.raftcs.sql').returncode == 0, name)
        client = aio.AsyncClient({'client.endpoints': cluster.endpoints})
        await client.wait_connected(40)
        kills = 0

        def is_ahead():
            return sum(file.done for file in files) >= (kills + 2) * KILL_EVERY

        files = [File(client, service_of(name), texts[name], rng, is_ahead) for name in names]
        left, begin = RECORDS, time.monotonic()
        counts = {}
        for file in rng.sample(files, len(files)):  # a part of the long ones
            counts[file] = len(file.records) if left is None else min(
                len(file.records), max(left // 6, 300))
            left = None if left is None else max(left - counts[file], 0)
        work = asyncio.gather(*(file.run(count) for file, count in counts.items()))
        while not work.done():
            await asyncio.wait([work], timeout=0.05)
            if sum(file.done for file in files) >= (kills + 1) * KILL_EVERY and not work.done():
                kills += 1
                node = rng.randint(1, 3)
                member = cluster.servers[node]
                member.kill()
                if kills == REPLACED_AT:
                    shutil.rmtree(os.path.join(cluster.folder, f'node-{node}'))
                member.launch()  # in this thread: a server dies with its parent thread
                await asyncio.to_thread(member.wait_ready)
                if kills == REPLACED_AT:
                    await asyncio.to_thread(cluster.must, 'member', 'replace', node, node, '--wait',
                                            timeout_ms=120000)
        await work
        self.assertGreater(kills, 2)
        print(f'{sum(file.done for file in files)} records, {kills} members killed, '
              f'{sum(file.other for file in files)} results as SQLite has them and no file, '
              f'{time.monotonic() - begin:.0f} s')
        await client.close()


def service_of(name):
    return name.removeprefix('test_').removesuffix('.test').replace('_', '-')


if __name__ == '__main__':
    unittest.main()
