"""Table options in Python, and `raftcs table drop` in a cluster."""
import enum
import hashlib
import json
import unittest
from typing import Any, Literal

from rig.table_cluster import TableCluster, program, raftcs


def users(version: int, field: str, table: str = 'users', options: str = '') -> bytes:
    return program(f'''
        @dataclass
        class User:
            name: str
            {field}

        @raftcs.service('org.test.app')
        class Service:
            {table} = raftcs.Table(int, User, {options})
            {'notes = raftcs.Table(int, int)' if version == 1 else ''}

            @raftcs.command
            def fill(self, ctx: raftcs.Context) -> None:
                for key in range(5000):
                    self.users[key], self.notes[key] = User('ann'), key

            @raftcs.command
            def last(self, ctx: raftcs.Context) -> tuple[int, User]:
                return {version}, self.{table}[4999]
    ''')


class ChangingTables(unittest.TestCase):
    def test_a_renamed_table_skips_unreadable_rows(self) -> None:
        @raftcs.service('org.test.shop')
        class Old:
            sales = raftcs.Table(int, Literal['open', 'sold'])

            @raftcs.command
            def fill(self, ctx: raftcs.Context) -> None:
                self.sales.update({1: 'sold', 2: 'open'})

        @raftcs.service('org.test.shop')
        class New:
            orders = raftcs.Table(int, Literal['open'], was='sales', skip_unreadable=True)

            @raftcs.command
            def drain(self, ctx: raftcs.Context) -> tuple[dict[int, str], int]:
                readable = dict(self.orders.items())
                assert self.orders.popitem() == (2, 'open')
                self.orders.clear()
                return readable, len(self.orders)

        harness = raftcs.Harness(Old)
        harness.service(Old).fill()
        with self.assertWarnsRegex(RuntimeWarning, 'the enum lacks "sold"'):
            harness.deploy(New)
        self.assertEqual(harness.service(New).drain(), ({2: 'open'}, 0))

    def test_an_inserted_member_of_an_enumeration_or_of_flags_is_held(self) -> None:
        def service(base: Any, members: str, is_key: bool) -> Any:
            role = base('Role', members)
            table = raftcs.Table(role, int) if is_key else raftcs.Table(int, role)
            return raftcs.service('org.test.roles')(type('Roles', (), {'roles': table}))

        for base, is_key in (enum.IntEnum, False), (enum.Flag, False), (enum.IntEnum, True):
            harness = raftcs.Harness(service(base, 'EDITOR ADMIN', is_key))
            with self.subTest(base=base, is_key=is_key):
                with self.assertWarnsRegex(RuntimeWarning, "holds.*'ADMIN' changes its number"):
                    harness.deploy(service(base, 'VIEWER EDITOR ADMIN', is_key))

    def test_an_undeclared_rename_is_held_and_can_be_repaired(self) -> None:
        with TableCluster(1) as cluster:
            def deploy(version: int, field: str) -> Any:
                cluster.install(1, 'app.run', users(version, field))
                return cluster.cli('deployment', 'wait', 'app', cluster.folder_of(1) / 'app.run',
                                   timeout_ms=60_000)

            def last() -> Any:
                return json.loads(cluster.must('invoke', 'app', 'last').stdout)

            cluster.install(1, 'app.run', users(1, 'cents: int = 500'))
            cluster.found((1,))
            cluster.connect().service('app').fill()
            self.assertRegex(deploy(2, 'sum: int = 0').stderr, "held.*'cents' is missing")
            self.assertEqual(last(), [1, {'name': 'ann', 'cents': 500}])
            cluster.must('deployment', 'accept', 'app',
                         hashlib.sha256(users(2, 'sum: int = 0')).hexdigest())
            self.assertEqual(last(), [2, {'name': 'ann', 'sum': 0}])
            repaired = "sum: int = raftcs.renamed('cents', default=0)"
            for version, field in ((3, 'cents: int = 500'), (4, 'sum: int = 0'),
                                   (5, repaired + '; sum_displaced: int = 0'), (6, repaired)):
                self.assertEqual(deploy(version, field).returncode, 0, field)
            cluster.must('table', 'drop', 'app', 'users', '--field', 'sum_displaced', '--yes')
            self.assertEqual(last(), [6, {'name': 'ann', 'sum': 500}])

    def test_a_drop_undoes_a_wrong_default(self) -> None:
        with TableCluster(1) as cluster:
            def last() -> Any:
                return json.loads(cluster.cli('invoke', 'app', 'last').stdout or '[0]')

            def deploy(version: int, *source: str) -> Any:
                cluster.install(1, 'app.run', users(version, *source))
                cluster.wait('the code', lambda: last()[0] == version)
                return last()[1]

            def drop(code: int, text: str, *words: str) -> None:
                done = cluster.cli('table', 'drop', 'app', *words)
                self.assertEqual(done.returncode, code, done.stderr)
                self.assertIn(text, done.stderr)

            cluster.install(1, 'app.run', users(1, 'admin: bool = True'))
            cluster.found((1,))
            cluster.connect().service('app').fill()
            drop(1, 'the active code declares it', 'notes', '--yes')
            self.assertEqual(deploy(2, ''), {'name': 'ann'})
            drop(2, 'Pass --yes', 'notes')
            drop(2, 'no such field', 'notes', '--field', '', '--yes')
            drop(0, '(5000 rows)', 'notes', '--dry-run', '--yes')
            drop(0, 'was dropped', 'notes', '--yes')
            drop(0, 'ends the rollback', 'users', '--field', 'admin', '--yes')
            self.assertEqual(deploy(3, 'admin: bool = False', 'people', "was='users'"),
                             {'name': 'ann', 'admin': False})

            cluster.servers[1].kill()
            cluster.servers[1].start()
            cluster.wait('the sweep', lambda: cluster.cli('table', 'list', 'app').stderr == '')
            line = '{"table":"users","key":0,"row":{"name":"bob"}}'
            cluster.must('table', 'import', 'app', stdin=line)
            exported = cluster.cli('table', 'export', 'app').stdout.splitlines()
            self.assertEqual(len(exported), 5000)
            self.assertEqual(json.loads(exported[0]),
                             {'table': 'people', 'key': 0, 'row': {'name': 'bob', 'admin': False}})


if __name__ == '__main__':
    unittest.main()
