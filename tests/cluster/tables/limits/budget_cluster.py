"""A cluster with a service that can fill each part of a member's memory."""
import json
from typing import Any, Callable, Sequence

from rig.table_cluster import raftcs
from test_quota import QuotaCluster

SHOP = '''
    @raftcs.service('org.test.NAME', timeout_ms=60_000)
    class Service:
        rows = raftcs.Table(int, bytes)

        @raftcs.command
        def put(self, ctx: raftcs.Context, key: int, size: int) -> None:
            self.rows[key] = bytes(size)

        @raftcs.command
        def claim(self, ctx: raftcs.Context, key: int) -> None:
            self.rows[key] += b'worker'
            ctx.after(3_600_000, f'lease-{key}')

        @raftcs.command
        def delete(self, ctx: raftcs.Context, key: int) -> None:
            del self.rows[key]
            ctx.cancel(f'lease-{key}')

        def on_timer(self, ctx, name):
            pass

        @raftcs.command
        def receipt(self, ctx: raftcs.Context, size: int) -> bytes:
            return os.urandom(8).ljust(size)

        @raftcs.command
        def notify(self, ctx: raftcs.Context, size: int) -> bool:
            return ctx.push(ctx.session, 'news', bytes(size))

        @raftcs.query
        def row(self, key: int) -> bytes:
            return self.rows[key]

        @raftcs.query
        def count(self, padding: bytes) -> int:
            return len(self.rows)
'''


class BudgetCluster(QuotaCluster):
    def __init__(self, count: int = 1, names: Sequence[str] = ('shop',)) -> None:
        super().__init__(count, names=())
        for name in names:
            self.deploy(name, SHOP)

    def keys(self, service: str, *options: str) -> Any:
        return json.loads(self.must('-o', 'json', 'service', 'keys', service, *options).stdout)


def fill_table(shop: Any, size: int, first: int = 0) -> int:
    """Returns the first key that did not fit."""
    for key in range(first, first + 200):
        try:
            shop.put(key, size)
        except raftcs.errors.PluginFailed as failure:
            if failure.app_code != raftcs.Refused.OVER_QUOTA:
                raise
            return key
    raise AssertionError('the quota was not reached')


def until_limit(call: Callable[[int], Any]) -> list[Any]:
    """Returns the results of the calls before the first RESOURCE_LIMIT."""
    results = []
    for number in range(200):
        try:
            results.append(call(number))
        except raftcs.errors.ResourceLimit:
            return results
    raise AssertionError('the limit was not reached')


def fill_keys(shop: Any, size: int) -> list[bytes]:
    """The keys are '0', '1' and so on. Returns their replies."""
    return until_limit(lambda number: shop.receipt.options(name=str(number))(size))
