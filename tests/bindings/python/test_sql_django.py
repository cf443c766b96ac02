"""Django on raftcs.sql, as a project uses it; its test runner makes the database and removes it."""
import datetime
import os
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from decimal import Decimal

import django
from rig.cluster import Cluster
from django.conf import settings

import raftcs

cluster = Cluster(1)
settings.configure(
    DATABASES={"default": {"ENGINE": "raftcs.frameworks.django", "NAME": "shop",
                           "HOST": cluster.endpoints, "OPTIONS": {"timeout": 60}}},
    INSTALLED_APPS=["django.contrib.contenttypes", "django.contrib.auth"],
    DEFAULT_AUTO_FIELD="django.db.models.AutoField", USE_TZ=True, TIME_ZONE="Europe/Berlin",
    PASSWORD_HASHERS=["django.contrib.auth.hashers.MD5PasswordHasher"])
django.setup()

from django.contrib.auth.models import Group, User  # noqa: E402
from django.db import IntegrityError, OperationalError, connection, transaction  # noqa: E402
from django.db.models import (Count, DateTimeField, DurationField,  # noqa: E402
                              ExpressionWrapper, F, StdDev, functions)
from django.db.models.functions import TruncDate, TruncMonth, TruncTime  # noqa: E402
from django.test import TestCase, TransactionTestCase  # noqa: E402
from django.test.runner import DiscoverRunner  # noqa: E402

UTC = datetime.timezone.utc


class Queries(TestCase):
    def test_models(self):
        ann = User.objects.create_user("ann", email="ann@example.com", password="x")
        self.assertTrue(User.objects.get(username="ann").check_password("x"))
        Group.objects.bulk_create(Group(name=f"group {number}") for number in range(9))
        ann.groups.set(Group.objects.filter(name__gt="group 4"))
        self.assertEqual(User.objects.annotate(n=Count("groups")).get().n, 4)
        self.assertEqual(Group.objects.filter(user__username__startswith="an").count(), 4)
        self.assertEqual(Group.objects.get_or_create(name="group 1")[1], False)
        with self.assertRaises(IntegrityError), transaction.atomic():
            Group.objects.create(name="group 1")
        self.assertEqual(Group.objects.filter(name__iregex=r"^GROUP [12]$").count(), 2)

    def test_times_are_those_of_the_zone(self):
        winter = datetime.datetime(2026, 12, 31, 23, 30, 5, 250000, tzinfo=UTC)
        summer = datetime.datetime(2026, 6, 30, 22, 30, tzinfo=UTC)
        for number, joined in enumerate((winter, summer)):
            User.objects.create(username=str(number), date_joined=joined)
        self.assertEqual(
            [user.username for user in User.objects.filter(date_joined__year=2027)], ["0"])
        self.assertEqual(User.objects.get(date_joined__month=7, date_joined__hour=0).username, "1")
        found = User.objects.order_by("username").annotate(
            day=TruncDate("date_joined"), month=TruncMonth("date_joined"),
            time=TruncTime("date_joined"), week=functions.ExtractWeek("date_joined"))
        self.assertEqual([(user.day, str(user.month), user.time, user.week) for user in found], [
            (datetime.date(2027, 1, 1), "2027-01-01 00:00:00+01:00",
             datetime.time(0, 30, 5, 250000), 53),
            (datetime.date(2026, 7, 1), "2026-07-01 00:00:00+02:00", datetime.time(0, 30), 27)])
        later = User.objects.annotate(later=ExpressionWrapper(
            F("date_joined") + datetime.timedelta(days=1), DateTimeField()))
        self.assertEqual(later.get(username="1").later, summer + datetime.timedelta(days=1))

    def test_a_missing_time_gives_none(self) -> None:
        User.objects.create(username="new")
        for hours in (1, -1):
            User.objects.update(last_login=F("last_login") - datetime.timedelta(hours=hours))
            self.assertEqual(User.objects.filter(last_login=None).count(), 1)
        waited = ExpressionWrapper(F("last_login") - F("date_joined"), DurationField())
        User.objects.update(last_login=F("date_joined") - waited)
        self.assertEqual(User.objects.filter(last_login=None).count(), 1)

    def test_dbshell_opens_the_service(self) -> None:
        command, _ = connection.client.settings_to_cmd_args_env(connection.settings_dict, [])
        self.assertEqual(command, ["raftcs", "-e", cluster.endpoints, "sql", "-s",
                                   connection.settings_dict["NAME"]])

    def test_the_limit_that_django_6_asks_for(self) -> None:
        most = connection.connection.getlimit(9)  # SQLITE_LIMIT_VARIABLE_NUMBER
        self.assertEqual(connection.connection.execute(f"select ?{most}", [7] * most).fetchone(),
                         (7,))

    def test_timeout_is_the_wait_for_the_lock(self) -> None:
        connection.ensure_connection()
        self.assertEqual(connection.connection.execute("pragma busy_timeout").fetchone(), (60_000,))

    def test_the_log_shows_a_statement_with_many_parameters(self) -> None:
        with self.assertNumQueries(1) as log:
            Group.objects.filter(id__in=range(2001)).count()
        self.assertIn("1999, 2000)", log[0]["sql"])

    def test_a_transaction_cannot_turn_foreign_keys_off(self) -> None:
        new = connection.copy()  # migrations have set the PRAGMA on the old one
        self.addCleanup(new.close)
        new.set_autocommit(False, force_begin_transaction_with_broken_autocommit=True)
        self.assertFalse(new.disable_constraint_checking())

    def test_functions(self):
        for number in range(3):
            User.objects.create(username=f"user {number}")
        found = User.objects.annotate(padded=functions.LPad("username", 9, functions.Right(
            "username", 1))).order_by("username")
        self.assertEqual(found[1].padded, "111user 1")
        self.assertAlmostEqual(User.objects.aggregate(x=StdDev("id"))["x"], (2 / 3) ** 0.5)
        with connection.cursor() as cursor:
            cursor.execute("select %s, %s, 100 %% 7", [Decimal("1.50"), None])
            self.assertEqual(cursor.fetchone(), ("1.50", None, 2))


class Transactions(TransactionTestCase):
    def test_a_conflict_is_an_operational_error(self):
        Group.objects.create(name="one")
        with self.assertRaises(OperationalError) as raised, transaction.atomic():
            group = Group.objects.get()
            with raftcs.sql.connect(cluster.endpoints, connection.settings_dict["NAME"]) as other:
                other.execute("update auth_group set name = 'two'")
            group.name += "!"
            group.save()
        self.assertIsInstance(raised.exception.__cause__, raftcs.sql.Conflict)
        self.assertEqual(Group.objects.get().name, "two")

    def test_plain_calls_never_conflict(self) -> None:
        user = User.objects.create(username="shared")
        group = Group.objects.create(name="shared")

        def work(number: int) -> None:
            try:
                for step in range(8):
                    Group.objects.create(name=f"brief {number} {step}")
                    Group.objects.filter(name__startswith="brief").delete()
                    User.objects.update_or_create(username=f"user {step}",
                                                  defaults={"email": str(number)})
                    user.groups.set([group] * (step % 2))
            finally:
                connection.close()

        with ThreadPoolExecutor(4) as pool:
            list(pool.map(work, range(4)))
        self.assertEqual((Group.objects.count(), User.objects.count()), (1, 9))

    def test_a_forked_process_gets_a_connection_of_its_own(self):
        Group.objects.create(name="parent")
        child = os.fork()
        if child == 0:
            try:
                with suppress(OperationalError):  # of the parent's connection
                    Group.objects.count()
                connection.close_if_unusable_or_obsolete()  # as before each request
                Group.objects.create(name="child")
            finally:
                os._exit(0)
        os.waitpid(child, 0)
        self.assertEqual(Group.objects.filter(name__in=["parent", "child"]).count(), 2)

    def test_options_of_the_sqlite_backend(self) -> None:
        other = connection.copy()
        self.addCleanup(other.close)
        other.settings_dict["OPTIONS"] = {
            "transaction_mode": "immediate",
            "init_command": "PRAGMA journal_mode = WAL; PRAGMA recursive_triggers = on;"}
        other.set_autocommit(False, force_begin_transaction_with_broken_autocommit=True)
        self.assertEqual(other.connection.execute("PRAGMA recursive_triggers").fetchone(), (1,))
        with raftcs.sql.connect(cluster.endpoints, other.settings_dict["NAME"],
                                lock_timeout=0) as third:
            self.assertRaisesRegex(raftcs.sql.OperationalError, "locked", third.execute,
                                   "BEGIN IMMEDIATE")

    def test_tables_change(self):
        with connection.schema_editor() as editor:
            editor.alter_unique_together(Group, set(), {("id", "name")})
            editor.alter_unique_together(Group, {("id", "name")}, set())


def main():
    with cluster:
        suite = unittest.defaultTestLoader.loadTestsFromModule(sys.modules[__name__])
        runner = DiscoverRunner(verbosity=0)
        runner.build_suite = lambda *_, **__: suite
        return runner.run_tests([])


if __name__ == "__main__":
    sys.exit(main() and os.EX_SOFTWARE)
