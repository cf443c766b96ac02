"""raftcs.sql conforms to PEP 249 and behaves like Python's sqlite3, on a real server."""
import datetime
import decimal
import math
import sqlite3
import threading
import unittest

import raftcs
from raftcs import sql
from sql_service import OneServer


class Statements(OneServer, unittest.TestCase):
    def setUp(self):
        self.db = self.connect()
        self.db.execute("create table stock(item text primary key, n int)")

    def fill(self, *rows):
        with self.db:
            self.db.executemany("insert into stock values (?, ?)", rows)

    def test_the_module_conforms_to_pep_249(self):
        self.assertEqual((sql.apilevel, sql.paramstyle, sql.threadsafety), ("2.0", "qmark", 1))
        for name in ("Warning", "Error", "InterfaceError", "DatabaseError", "InternalError",
                     "OperationalError", "ProgrammingError", "IntegrityError", "DataError",
                     "NotSupportedError"):
            self.assertIs(getattr(sql, name), getattr(sqlite3, name))
            self.assertIs(getattr(self.db, name), getattr(sqlite3, name))
        self.assertEqual(sql.Date(2002, 12, 25), datetime.date(2002, 12, 25))
        self.assertEqual(bytes(sql.Binary(b"x")), b"x")

    def test_two_phase_commit_is_refused(self):
        with self.assertRaisesRegex(sql.NotSupportedError, "two-phase commit"):
            self.db.tpc_begin("one")

    def test_a_large_result_in_a_transaction_is_of_one_state(self):
        service = self.create()
        self.db, other = self.connect(service), self.connect(service)
        self.db.execute("create table big(i, x)")
        self.db.execute("with recursive n(i) as (select 1 union all select i + 1 from n limit 200)"
                        " insert into big select i, zeroblob(100000) from n")
        self.db.commit()
        for changed, ends in ((200, None), (1, sql.Conflict), (200, sql.ProgrammingError)):
            self.db.execute("begin")
            cursor = self.db.execute("select * from big")
            self.assertEqual(cursor.fetchone()[0], 1)
            other.execute("update big set x = randomblob(100000) where rowid = ?", [changed])
            other.commit()
            if ends is sql.ProgrammingError:
                self.db.commit()
            if ends is None:  # the changed row had not been fetched yet
                self.assertEqual([row[0] for row in cursor], list(range(2, 201)))
            else:
                self.assertRaises(ends, cursor.fetchall)
            self.db.rollback()

    def test_rows_come_in_all_ways(self):
        self.fill(*((str(number), number) for number in range(9)))
        cursor = self.db.cursor()
        self.assertEqual((cursor.fetchone(), cursor.fetchall()), (None, []))
        self.assertIsNone(cursor.description)
        self.assertIs(cursor.execute("select n from stock order by n"), cursor)
        self.assertEqual(cursor.description, (("n",) + 6 * (None,),))
        self.assertEqual(cursor.fetchone(), (0,))
        self.assertEqual(cursor.fetchmany(), [(1,)])
        cursor.arraysize = 2
        self.assertEqual(cursor.fetchmany(), [(2,), (3,)])
        self.assertEqual(next(cursor), (4,))
        self.assertEqual(cursor.fetchmany(1), [(5,)])
        self.assertEqual(list(cursor), [(6,), (7,), (8,)])
        self.assertEqual((cursor.fetchone(), cursor.fetchmany(3)), (None, []))

    def test_what_a_statement_has_done(self):
        cursor = self.db.cursor()
        self.assertEqual((cursor.rowcount, cursor.lastrowid), (-1, None))
        cursor.execute("insert into stock values ('tea', 1), ('milk', 2)")
        self.assertEqual((cursor.rowcount, cursor.lastrowid), (2, 2))
        self.assertIsNone(cursor.description)
        cursor.execute("update stock set n = 0 where n > 5")
        self.assertEqual((cursor.rowcount, cursor.lastrowid), (0, 2))
        self.assertEqual(cursor.execute("select 1").rowcount, -1)
        cursor.executemany("update stock set n = ? where item = ?", [(1, "tea"), (2, "none")])
        self.assertEqual(cursor.rowcount, 1)
        self.assertEqual(self.db.total_changes, 3)
        self.db.commit()
        self.assertEqual(self.db.execute("select last_insert_rowid()").fetchone(), (2,))
        cursor.execute("insert into stock values ('rice', 3) returning item, rowid as id")
        self.assertEqual([column[0] for column in cursor.description], ["item", "id"])
        self.assertEqual(cursor.fetchall(), [("rice", 3)])

    def test_a_statement_with_an_idempotency_key_runs_once(self):
        other = self.connect(self.db.service)
        for db, statement in ((self.db, "insert into stock values (?, random())"),
                              (other, " insert into stock values (?, random()) ; -- again"),
                              (other, "/* ; */ insert into stock values (?, random())")):
            self.assertEqual(db.execute(statement, ["tea"], name="tea-1").rowcount, 1)
            self.assertFalse(db.in_transaction)
        many = [["milk", 1], ["salt", 2]]
        self.db.execute("pragma foreign_keys = on")  # sent with each command, but not counted
        for db in (self.db, other, self.db):
            added = db.cursor().executemany("insert into stock values (?, ?)", many, name="more-1")
            self.assertEqual(added.rowcount, 2)
        self.assertEqual(other.execute("select count(*) from stock").fetchone(), (3,))
        with self.assertRaises(sql.ServiceError) as raised:
            other.execute("delete from stock", name="tea-1")
        self.assertEqual(raised.exception.name, "MISUSE")

    def test_a_batch_of_several_commands_takes_the_longest_idempotency_key(self):
        many = [[letter, "x" * 300_000] for letter in "abc"]
        for _ in range(2):
            added = self.db.cursor().executemany("insert into stock values (?, length(?))", many,
                                                 name="k" * 128)
            self.assertEqual(added.rowcount, 3)
        self.assertEqual(self.db.execute("select count(*) from stock").fetchone(), (3,))

    def test_a_script_with_an_idempotency_key_runs_once(self):
        other = self.connect(self.db.service)
        script = "insert into stock values ('a;b', 1); update stock set n = n + 1"
        for db, same in ((self.db, script), (other, f" {script}; -- again"),
                         (other, f"begin;{script}; commit;")):
            db.executescript(same, name="script-1")
            self.assertFalse(db.in_transaction)
        self.assertEqual(other.execute("select item, n from stock").fetchall(), [("a;b", 2)])
        for script in ("", "select 1; select 2", "begin; delete from stock",
                       "pragma foreign_keys = on; delete from stock",
                       "delete from stock; begin; delete from stock; commit"):
            self.assertRaisesRegex(sql.ProgrammingError, "key needs a script",
                                   self.db.executescript, script, name="script-2")
        self.assertEqual(len(other.execute("select * from stock").fetchall()), 1)

    def test_unsupported_uses_of_an_idempotency_key_are_refused(self):
        self.db.execute("delete from stock")
        for statement in ("insert into stock values ('tea', 1)", "commit"):
            self.assertRaisesRegex(sql.ProgrammingError, "outside of a transaction",
                                   self.db.execute, statement, name="tea-1")
        self.assertTrue(self.db.in_transaction)
        self.db.rollback()
        for statement in ("select 1", "begin", "savepoint a", "pragma foreign_keys = on"):
            self.assertRaisesRegex(sql.ProgrammingError, "needs a write statement",
                                   self.db.execute, statement, name="tea-1")
        self.assertFalse(self.db.in_transaction)

    def test_parameters(self):
        self.assertEqual(self.db.execute("select ?2, ?1", (1, "zwei")).fetchone(), ("zwei", 1))
        found = self.db.execute("select :a, @b, $c", {"a": 1, "b": None, "c": b"3", "d": 4})
        self.assertEqual(found.fetchone(), (1, None, b"3"))
        for statement, values in (("select ?", []), ("select ?", [1, 2]), ("select :a", {"b": 1}),
                                  ("select ?", [object()]), ("select ?", 5),
                                  ("select 1; select 2", [])):
            with self.subTest(statement, values=values):
                self.assertRaises(sql.ProgrammingError, self.db.execute, statement, values)
        self.assertRaises(OverflowError, self.db.execute, "select ?", [1 << 63])
        self.assertRaises(TypeError, self.db.execute, b"select 1")

    def test_values_survive_a_round_trip(self):
        values = [0, -1, 127, 128, 65536, (1 << 63) - 1, -1 << 63, 0.1, -1e300, math.inf, "", "tea",
                  "茶" * 100, "x" * 70000, "nul\0", b"", bytes(range(256)) * 300, None]
        for value in values:
            found, = self.db.execute("select ?", [value]).fetchone()
            self.assertEqual((found, type(found)), (value, type(value)))
        self.assertEqual(self.db.execute("select ?, ?, ?", [True, bytearray(b"x"), math.nan])
                         .fetchone(), (1, b"x", None))

    def test_text_that_is_not_utf8(self):
        statement = "select cast(x'ff61' as text), 'a'"
        self.assertRaises(sql.OperationalError, self.db.execute(statement).fetchone)
        self.db.text_factory = bytes
        self.assertEqual(self.db.execute(statement).fetchone(), (b"\xffa", b"a"))
        self.db.text_factory = lambda raw: raw.decode("latin1")
        self.assertEqual(self.db.execute(statement).fetchone(), ("ÿa", "a"))

    def test_adapters_and_converters_are_those_of_sqlite3(self):
        sqlite3.register_adapter(decimal.Decimal, str)
        sqlite3.register_converter("dec", lambda raw: decimal.Decimal(raw.decode()))
        price = decimal.Decimal("1.50")
        self.db.detect_types = sql.PARSE_DECLTYPES | sql.PARSE_COLNAMES
        self.db.execute("create table prices(price dec(5, 2), other real)")
        self.db.execute("insert into prices values (?, ?)", [price, 2])
        found = self.db.execute('select price, other as "o [dec]", other from prices')
        self.assertEqual(found.fetchone(), (price, decimal.Decimal("2.0"), 2.0))
        self.assertEqual([column[0] for column in found.description], ["price", "o", "other"])

    def test_rows_with_names(self):
        for factory in (sql.Row, sqlite3.Row):  # existing programs use sqlite3.Row
            self.db.row_factory = factory
            row = self.db.execute("select 1 as a, 2 as b").fetchone()
            self.assertEqual((row["a"], row["B"], row[1], row[-1], row[:1]), (1, 2, 2, 2, (1,)))
            self.assertEqual((row.keys(), len(row), dict(row)), (["a", "b"], 2, {"a": 1, "b": 2}))
            self.assertRaises(IndexError, lambda: row["c"])
            self.assertEqual({row}, {self.db.execute("select 1 as a, 2 as b").fetchone()})
        self.db.row_factory = lambda cursor, row: list(row)
        self.assertEqual(self.db.execute("select 1, 2").fetchone(), [1, 2])

    def test_a_row_factory_may_return_none(self) -> None:
        for db in (sqlite3.connect(":memory:"), self.db):
            db.row_factory = lambda cursor, row: row[0]
            query = "values (1), (null), (3), (null)"
            self.assertEqual(db.execute(query).fetchall(), [1, None, 3, None])
            self.assertEqual(list(db.execute(query)), [1, None, 3, None])
            self.assertEqual(db.execute(query).fetchmany(3), [1, None, 3])

    def test_no_statement_of_a_script_is_skipped(self) -> None:
        for db in (sqlite3.connect(":memory:"), self.db):
            db.executescript("\ufeffcreate table a(x);\n\ufeffcreate table b(x); /* open")
            db.executescript("\ufeffcreate trigger r after insert on a begin "
                             "insert into b values (new.x); end;")
            db.executescript("\ufeffbegin; insert into a values ('\ufeff'); commit;")
            self.assertEqual(db.execute("select x from b").fetchall(), [("\ufeff",)])
            self.assertRaises(sql.OperationalError, db.executescript, "(delete from a); select 1")

    def test_every_spelling_of_a_pragma_takes_effect(self) -> None:
        forms = ('PRAGMA "main".{}={}', "pragma [main] . `{}`({});", "pragma'{}'={}",
                 "pragma /* a */ {} -- b\n = {}; -- c", "\ufeffpragma {} = {}")
        for db in (sqlite3.connect(":memory:"), self.db):
            for form in forms:
                for name in ("user_version", "recursive_triggers"):
                    with self.subTest(form, name=name, driver=type(db)):
                        for value in (1, 0):
                            db.execute(form.format(name, value))
                            self.assertEqual(db.execute(f"pragma {name}").fetchone(), (value,))

    def test_errors_are_those_of_sqlite3(self):
        self.fill(("tea", 1))
        for statement, kind, name in (
                ("insert into stock values ('tea', 1)", sql.IntegrityError,
                 "SQLITE_CONSTRAINT_PRIMARYKEY"),
                ("selec", sql.OperationalError, "SQLITE_ERROR"),
                ("select * from none", sql.OperationalError, "SQLITE_ERROR")):
            with self.assertRaises(kind) as raised:
                self.db.execute(statement)
            self.assertEqual(raised.exception.sqlite_errorname, name)
        self.assertIn("UNIQUE constraint failed: stock.item", str(self.raised_by(
            "insert into stock values ('tea', 1)")))

    def raised_by(self, statement):
        with self.assertRaises(sql.Error) as raised:
            self.db.execute(statement)
        return raised.exception

    def test_scripts_and_dumps(self):
        self.db.executescript("""
            pragma foreign_keys = off;  -- stays so
            create table notes(text);
            create trigger note after insert on stock begin
              insert into notes values (new.item || ';'); select 1; end;
            begin;
            insert into stock values ('tea', 1); insert into stock values ('it''s', 2);
            commit;
            /* the end */""")
        self.assertEqual(self.db.execute("pragma foreign_keys").fetchone(), (0,))
        copy = self.connect()
        copy.executescript("\n".join(self.db.iterdump()))
        self.assertEqual(list(copy.iterdump()), list(self.db.iterdump()))
        self.assertEqual(copy.execute("select * from notes").fetchall(), [("tea;",), ("it's;",)])
        self.assertFalse(copy.in_transaction)
        copy.executescript("begin; delete from stock")
        self.assertTrue(copy.in_transaction)
        copy.rollback()
        self.assertEqual(copy.execute("select count(*) from stock").fetchone(), (2,))

    def test_settings_in_a_script_run_in_order(self) -> None:
        rebuild = """create table new(id integer primary key, name);
            insert into new(id) select id from parent;
            drop table parent; alter table new rename to parent;"""
        off, on = "pragma foreign_keys = off;", "pragma foreign_keys = on;"
        for script, expected in ((off + rebuild + on, (1, 1)),
                                 (f"{off} begin; {rebuild} commit; {on}", (1, 1)),
                                 ("delete from parent;" + off, (0, 0))):
            for db in (sqlite3.connect(":memory:"), self.connect()):
                with self.subTest(script, driver=type(db)):
                    db.executescript(on + """create table parent(id integer primary key);
                        create table child(p references parent on delete cascade);
                        insert into parent values (1); insert into child values (1)""")
                    db.executescript(script)
                    self.assertEqual(db.execute("select count(*) from child").fetchone()
                                     + db.execute("pragma foreign_keys").fetchone(), expected)

    def test_a_failed_script_changes_no_setting(self) -> None:
        with self.assertRaises(sql.OperationalError):
            self.db.executescript("pragma foreign_keys = off; drop table missing")
        self.assertEqual(self.db.execute("pragma foreign_keys").fetchone(), (1,))

    def test_more_rows_than_a_message_takes(self):
        self.db.isolation_level = None
        self.db.execute("""
            with recursive numbers(n) as (select 0 union all select n + 1 from numbers where n < ?)
            insert into stock select printf('%0500d', n), n from numbers""", [39999])
        cursor = self.db.execute("select item, n from stock order by n")
        self.assertEqual(sum(len(item) for item, _ in cursor), 40000 * 500)
        cursor.execute("select item, n from stock order by n")
        self.assertEqual(cursor.fetchone(), ("0" * 500, 0))
        self.connect(self.db.service, isolation_level=None).execute("delete from stock where n = 5")
        self.assertIn(("0" * 499 + "5", 5), cursor.fetchall())  # one consistent state

    def test_use_after_close_or_from_another_thread_is_refused(self):
        cursor = self.db.execute("select 1")
        raised = []

        def use():
            try:
                cursor.fetchone()
            except sql.ProgrammingError as error:
                raised.append(error)

        thread = threading.Thread(target=use)
        thread.start()
        thread.join()
        self.assertEqual(len(raised), 1)
        cursor.close()
        self.assertRaises(sql.ProgrammingError, cursor.fetchone)
        self.db.close()
        self.db.close()
        for use in (self.db.cursor, self.db.commit, lambda: self.db.execute("select 1")):
            self.assertRaises(sql.ProgrammingError, use)

    def test_connections_share_a_client(self):
        with sql.connect(self.cluster.endpoints, self.db.service) as own:
            self.assertEqual(own.execute("select count(*) from stock").fetchone(), (0,))
            other = sql.connect(self.cluster.endpoints, self.db.service, stale=True)
            self.assertIs(own._client, other._client)
            self.assertEqual(other.execute("select count(*) from stock").fetchone(), (0,))
            other.close()
        own.close()
        self.db.close()
        self.assertEqual(self.client.info().state, raftcs.CONNECTED)

    def test_a_service_that_is_not_there(self):
        with self.assertRaises(sql.OperationalError) as raised:
            self.connect("nowhere").execute("select 1")
        self.assertIsInstance(raised.exception, sql.ServiceError)
        self.assertIn("nowhere", str(raised.exception))


if __name__ == "__main__":
    unittest.main()
