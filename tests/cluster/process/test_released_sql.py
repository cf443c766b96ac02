#!/usr/bin/env python3
"""This build opens the SQL databases of earlier releases, and continues to use them."""
import glob
import os
import subprocess
import tarfile
import tempfile
import unittest

from rig import ports, support
from rig.support import cli

SAMPLES = os.path.join(os.path.dirname(__file__), '../../interface/released', 'sql', '*.tar.xz')
ROWS = 60
STATEMENTS = (
    'create table items(id integer primary key autoincrement, name text unique, price real, data)',
    'create index by_price on items(price)',
    'create virtual table words using fts5(name)',
    'create trigger heard after insert on items begin insert into words values (new.name); end',
    *(f"insert into items(name, price, data) values ('item {n}', {n}.5, x'0{n % 10}ff')"
      for n in range(ROWS)),
    "update items set price = price + random() * 0, data = datetime('now') is not null "
    'where id % 7 = 0',
    'delete from items where id = 13',
)

# Their results depend on the behaviour version.
SINCE_10 = (
    'create table parent(id integer primary key); insert into parent values (1);'
    'create table child(p references parent on delete cascade, d); insert into child(p) values (1)',
    'replace into parent values (1)',
    'drop table parent',
    "update child set d = django_format_dtdelta('*', 3600000000, 2)",
)

# Messages of version 2 (plugins/sql/README.md): ["follow", nil], ["lock", name, 600000, 60000],
# ["lock", name], and ["changes", nil, version] without the version.
NAME = 'c410' + '6e' * 16
FOLLOW = '92a6666f6c6c6f77c0'
LOCK = '94a46c6f636b' + NAME + 'ce000927c0cdea60'
LOOK = '92a46c6f636b' + NAME
CHANGES = '93a76368616e676573c0'
# Version 8: ["reserve_ids", name, [["tickets", 5, 4, 0]]]
RESERVE = f'93ab{b"reserve_ids".hex()}{NAME}9194a7{b"tickets".hex()}050400'
# Version 12 puts COUNTS before the RESULTS of this command.
COUNTED = (b'\x92\xa3run\x92\x91\xb9/*raftcs_counts*/select 0'
           b'\x91\xbcupdate items set data = data').hex()
COUNTS = '949091923bc00000'
RESULTS = '949192a130c0dd0000000191000000' '9490903b00'


def call(endpoint, message, *options):
    """The reply to a message in hexadecimal digits."""
    command = [support.CLI, '-e', endpoint, 'call', 'shop', '--hex', message, *options]
    return subprocess.run(command, stdout=subprocess.PIPE, check=True, timeout=60).stdout


def commit_ticket(endpoint: str, ticket: int) -> None:
    """Sends ["commit", [step]] for an INSERT whose program has seen this id. It may conflict."""
    sql = b'insert into tickets(luck) values (hex(randomblob(8)))'
    message = f'92a6636f6d6d69749195d9{len(sql):02x}{sql.hex()}c000009500c2c408{0:016x}'
    cli('-e', endpoint, '-o', 'json', 'call', 'shop', '--hex', f'{message}{ticket:02x}c0')


class ReleasedSql(unittest.TestCase):
    def test_sql_databases_of_earlier_releases_still_work(self):
        samples = glob.glob(SAMPLES)
        self.assertTrue(samples)
        for sample in samples:
            with self.subTest(sample=sample):
                self.serve(sample)

    def serve(self, sample):
        with tempfile.TemporaryDirectory() as folder:
            with tarfile.open(sample) as archive:
                archive.extractall(folder)
            plugins = support.plugins_only(os.path.join(folder, 'plugins'), ('sql.so',))
            client, peer = ports.free_ports(2)
            server = support.Server(os.path.join(folder, 'log'), [
                '--id', 1, '--data', os.path.join(folder, 'node'), '--plugins', plugins,
                '--client-listen', f'tcp://127.0.0.1:{client}',
                '--peer-listen', f'tcp://127.0.0.1:{peer}'])
            server.start()
            try:
                endpoint = f'127.0.0.1:{client}'
                shop = ['-e', endpoint, 'sql', '-s', 'shop', '-o', 'csv']

                def ask(statement):
                    told = cli(*shop, statement)
                    self.assertEqual(told.returncode, 0, told.stderr)
                    return told.stdout.split('\n')[1:-1]

                self.assertEqual(ask('pragma integrity_check'), ['ok'])
                self.assertEqual(ask('select name from items order by id'),
                                 [f'item {n}' for n in range(ROWS) if n != 12])
                self.assertEqual(ask("select count(*) from words where words match 'item'"),
                                 [str(ROWS)])
                # In these samples, the lock and the reserved ids have ended with their sessions.
                since_12 = ('version-12.tar.xz', 'version-14.tar.xz')
                is_12 = sample.endswith(since_12)
                if ask("select 1 from sqlite_schema where name = 'followed'"):  # since version 2
                    held = b'\xc2' if is_12 else b'\xc3'
                    self.assertEqual(call(endpoint, LOOK, '--query')[:2], b'\x92' + held)
                    version = int(ask('select version from followed')[0])
                    changes = call(endpoint, f'{CHANGES}cf{version:016x}', '--query')
                    for n in range(ROWS):
                        self.assertIn(f'item {n}'.encode(), changes)
                if sample.endswith('version-6.tar.xz'):  # 4 and 2 were used, and deleted
                    for ticket in range(1, 5):
                        commit_ticket(endpoint, ticket)
                    self.assertEqual(ask('select * from tickets'),
                                     ['1,76B8E0ADA0F13D90', '3,76B8E0ADA0F13D90'])
                start = '93' + COUNTS if is_12 else '92'
                self.assertEqual(call(endpoint, COUNTED).hex(), start + RESULTS)
                since_10 = ('version-10.tar.xz', *since_12)
                if sample.endswith(since_10):
                    self.assertEqual(ask('select * from child'), ['1,7200000000'])
                if sample.endswith(('version-8.tar.xz', *since_10)):
                    self.assertEqual(ask('insert into tickets default values returning id'),
                                     ['5' if is_12 else '9'])
                ask('create table pairs(k primary key) without rowid')
                omits = b'WITHOUT ROWID' not in subprocess.run(
                    [support.CLI, '-e', endpoint, 'call', 'shop', '--hex', FOLLOW],
                    capture_output=True, check=False, timeout=60).stdout
                self.assertEqual(omits, not sample.endswith('version-14.tar.xz'))
                # Its keys change with version 10.
                ask("create index doubled on items(django_format_dtdelta('*', id, 2))")
                for n, name in enumerate(('more', 'later'), 1):
                    ask(f"insert into items(name) values ('{name}')")
                    self.assertEqual(ask(f"select id from items where name = '{name}'"),
                                     [str(ROWS + n)])
                    upgraded = cli('-e', endpoint, 'service', 'upgrade', 'shop')
                    self.assertEqual(upgraded.returncode, 0, upgraded.stderr)
                self.assertEqual(ask('pragma integrity_check'), ['ok'])
            finally:
                server.stop()


if __name__ == '__main__':
    unittest.main()
