"""What the binding concludes from the source of constructors, factories and methods."""
import copy
import datetime
import email.utils
import functools
import logging
import random
import time
import unittest
import uuid
import warnings
from dataclasses import InitVar, dataclass, field

import python_records
from python_records import ANN, Job, seconds, with_factory, with_post_init
from python_rig import Rig, RowTest, raftcs
from rig.table_cluster import TableCluster, program


class Clock:
    def __call__(self):
        return self.read()

    def read(self):
        return seconds()


log = logging.getLogger(__name__)
clock, rates, seen = Clock(), {'a': [1]}, {}
TAX, MADE, BONUS = ('tax', int, 0), ('made', int, 0), ('bonus', InitVar[int], 0)


class Constructors(RowTest):
    def test_a_field_is_derived_although_another_uses_a_clock_or_an_init_var(self):
        def with_clock(row):
            row.made = row.made or seconds()
            row.tax = min(row.made, row.cents // 10)

        def with_random(row):
            log.debug('%s at %s', row, time.time())
            if not row.made:
                row.made = random.randrange(1, 9)
            row.tax = row.cents // 10

        def with_init_var(row, bonus):
            row.made += bonus
            row.tax = row.cents // 10

        for function, *more in [with_clock], [with_random], [with_init_var, BONUS]:
            with self.subTest(function.__name__):
                rig = Rig(with_post_init(function, TAX, MADE, *more))
                self.assertEqual(rig.named.put(0, {'owner': 'a', 'cents': 10, 'made': 7})['tax'], 1)
                with warnings.catch_warnings():
                    warnings.filterwarnings('ignore', '.*Row.tax is stored as it is')
                    rig.do('t[0].cents = 50')
                self.assertEqual((rig.rows()[0].tax, rig.rows()[0].made), (5, 7))

    def test_a_field_from_a_clock_or_an_init_var_keeps_its_value_and_warns(self):
        def store(row, value):
            row.made = value

        def by_variable(row, bonus):
            row.tax = row.cents
            year = datetime.date.today().year
            row.made = year

        def by_import(row, bonus):
            from time import gmtime
            row.tax = row.cents
            row.made = gmtime().tm_year

        def by_helper(row, bonus):
            row.tax = row.cents
            store(row, bonus)

        def by_return(row, other_name):
            row.tax = row.cents
            if other_name:
                return
            row.made = 0

        for function in by_variable, by_import, by_helper, by_return:
            with self.subTest(function.__name__):
                old = with_post_init(lambda row: None, TAX, MADE)
                rig = Rig(old).fill(old('ann', 5, 0, 7))
                rig.deploy(with_post_init(function, TAX, MADE, BONUS))
                with self.warns('Row.made is stored and read as it is'):
                    row = rig.rows()[0]
                self.assertEqual((row.tax, row.made), (5, 7))

    def test_a_list_that_is_filled_indirectly_keeps_its_value(self):
        def grant(roles, bonus):
            roles.append(bonus)

        def by_helper(row, bonus):
            row.roles = [1]
            grant(row.roles, bonus)

        def by_alias(row, bonus):
            row.roles = roles = [1]
            roles.append(bonus)

        def by_setter(row, bonus):
            row.roles = [1]
            row.last_role = bonus

        for function in by_helper, by_alias, by_setter:
            cls = with_post_init(function, ('roles', list[int], field(default_factory=list)), BONUS)
            if function is by_setter:
                cls.last_role = property(None, lambda row, role: row.roles.append(role))
            with self.subTest(function.__name__), self.warns('Row.roles is stored and read as'):
                rig = Rig(cls).fill(cls('ann', bonus=7))
                rig.do('t[0].cents += 1')
                self.assertEqual(rig.rows()[0].roles, [1, 7])

    def test_an_argument_by_name_passes_a_constructor_with_an_init_var(self):
        def convert(row, bonus):
            row.owner += '!'
            row.tax = row.cents + bonus

        rig = Rig(with_post_init(convert, TAX, BONUS))
        self.assertEqual(rig.named.put(0, {'owner': 'a', 'cents': 2}),
                         {'owner': 'a!', 'cents': 2, 'tax': 2})

    def test_a_change_to_a_new_row_that_a_read_would_reset_warns(self):
        def derive(row):
            row.left, row.tax = row.cents, row.cents // 10

        def spend(service, ctx) -> None:
            row = cls('ann', 10)
            row.left -= 3
            service.t[0] = row

        def add(service, ctx) -> None:
            service.t[0] = row = cls('ann', 10)
            row.cents = row.left = 50

        cls = with_post_init(derive, ('left', int, 0), TAX)
        rig = Rig(cls, spend=raftcs.command(spend), add=raftcs.command(add))
        with self.warns('Row.left is stored as it is'):
            rig.typed.spend()
        with self.warns('Row.tax is stored as it is'):
            rig.typed.add()
        self.assertEqual(rig.rows(), {0: cls('ann', 50)})


@dataclass
class Lazy(Job):
    title = size_cache = None

    def __post_init__(self):
        self.shares = {}

    def get_title(self):
        if self.title is None:
            self.title = self.owner.title()
        return self.title

    def get_share(self, count):
        if count not in self.shares:
            self.shares[count] = self.cents // count
        return self.shares[count]

    def get_size(self):
        if not hasattr(self, 'size'):
            self.size = len(self.owner)
        return self.size


class Caches(RowTest):
    def test_only_its_name_makes_an_attribute_a_cache(self):
        rig = Rig(Lazy).fill(Lazy('ann'))
        rig.do('t[0].size_cache = 3')
        for call in 'get_title()', 'get_share(2)', 'get_size()', 'cache_ttl = 5':
            with self.subTest(call), self.fails('has no field'):
                rig.do(f't[0].{call}; t[0].cents += 1')
        self.assertEqual(rig.rows()[0].cents, 0)


class Factories(RowTest):
    def test_a_wrapped_clock_is_computed(self):
        today, clocks = datetime.date.today, {'wall': seconds}
        for number, factory in enumerate([
                clock, clock.read, lambda: clock.read(), lambda: python_records.seconds(),
                lambda: today().year, lambda read=seconds: read(), lambda: clocks['wall'](),
                functools.partial(lambda read: read(), seconds),
                lambda: len(email.utils.formatdate())]):
            with self.subTest(number), self.assertRaisesRegex(raftcs.errors.VersionMismatch,
                                                              "'id'.*computed"):
                Rig(Job).fill(ANN).deploy(with_factory(int, factory))

    def test_a_constant_may_come_from_a_library(self):
        for factory in (lambda: copy.deepcopy(rates)['a'][0], lambda: uuid.UUID(int=1).int,
                        lambda: next(iter([1])), lambda: datetime.date(2000, 1, 1).day,
                        lambda: 1 if rates else seconds()):
            rig = Rig(Job).fill(ANN)
            rig.deploy(with_factory(int, factory))
            self.assertEqual(rig.rows()[0].id, 1)


class State(RowTest):
    def test_a_proxy_that_cannot_be_inspected_does_not_stop_the_service(self):
        class Settings:
            @property
            def __dict__(self):
                raise RuntimeError('not configured')

        settings = Settings()
        self.assertEqual(Rig(int, helper=lambda service: settings.rate).fill(1).rows(), {0: 1})

    def test_a_cache_may_have_any_name(self):
        def remember(service, ctx) -> int:
            return seen.setdefault('a', 1)

        self.assertEqual(Rig(Job, remember=raftcs.command(remember)).typed.remember(), 1)


PLUGIN = """
    @dataclass
    class Order:
        cents: int
        tax: int = 0
        made: int = 0

        def __post_init__(self):
            self.made = self.made or int(time.time())
            self.tax = self.cents // 10

    @raftcs.service('org.test.orders', timeout_ms=60_000)
    class Service:
        orders = raftcs.Table(int, Order)

        @raftcs.command
        def add(self, ctx: raftcs.Context) -> int:
            order = self.orders.setdefault(0, Order(10))
            order.cents += 10
            return order.tax
"""
TOKENS = """
    @dataclass
    class Token:
        until: float
        expired: bool = False

        def __post_init__(self):
            self.expired = time.time() > self.until

    @raftcs.service('org.test.tokens', timeout_ms=60_000)
    class Service:
        tokens = raftcs.Table(int, Token)

        @raftcs.command
        def revoke(self, ctx: raftcs.Context) -> None:
            self.tokens.setdefault(0, Token(time.time() + 3600)).until = 0.0
"""


class Plugin(unittest.TestCase):
    def test_a_worker_can_read_its_source(self):
        with TableCluster(1) as cluster:
            cluster.install(1, 'orders.run', program(PLUGIN))
            cluster.found((1,))
            orders = cluster.connect().service('orders')
            self.assertEqual([orders.add(), orders.add()], [1, 2])

    def test_a_node_warns_of_a_field_that_depends_on_the_time(self):
        with TableCluster(1) as cluster:
            cluster.install(1, 'tokens.run', program(TOKENS))
            cluster.found((1,))
            cluster.connect().service('tokens').revoke()
            cluster.servers[1].says('Token.expired', '@property')


if __name__ == '__main__':
    unittest.main()
