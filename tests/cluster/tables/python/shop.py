"""A service that uses common libraries. It replaces the one in a project of `raftcs new`."""
import logging
from dataclasses import dataclass
from decimal import Decimal

import cachetools
import pydantic

import raftcs

logging.basicConfig(level=logging.INFO)
log = logging.getLogger('shop')
labels = cachetools.TTLCache(maxsize=10, ttl=0.05)


class Order(pydantic.BaseModel):
    item: str
    count: int = pydantic.Field(1, gt=0)


@dataclass
class Item:
    price: Decimal

    def __post_init__(self) -> None:
        self.price = Decimal(self.price)


@cachetools.cached(cachetools.LRUCache(maxsize=10))
def with_tax(price: Decimal) -> Decimal:
    return price * 2


@raftcs.service('org.example.shop', timeout_ms=60_000)
class Shop:
    items = raftcs.Table(str, Item)
    orders = raftcs.Table(int, Order)
    by_price = raftcs.Index(items, 'price')
    by_item = raftcs.Index(orders, 'item')
    prices = {'tea': '1.50'}

    def __init__(self) -> None:
        self.units = {'tea': 'box'}

    @raftcs.command
    def place(self, ctx: raftcs.Context, number: int, order: Order) -> Decimal:
        log.info('placed %d', number)
        self.orders[number] = order
        item = self.items.setdefault(order.item, Item(self.prices[order.item]))
        return with_tax(item.price) * order.count

    @raftcs.query
    def label(self, item: str) -> str:
        if (label := labels.get(item)) is None:
            label = labels[item] = f'{len(list(self.by_item.scan(prefix=item)))} {self.units[item]}'
        return label


def main() -> None:
    raftcs.serve(Shop)
