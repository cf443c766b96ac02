"""Versions of one service, and a node on which a test deploys them."""
from typing import Any

from rig.table_cluster import TableCluster, program, support

SOURCE = """
from datetime import date
from typing import Optional

@dataclass
class Item:
    {fields}

@raftcs.service('org.test.shelf')
class Service:
    puts = raftcs.Table(int, str)

    @raftcs.command
    def put(self, ctx: raftcs.Context, item: Item{count}) -> list[Item]:
        self.puts[ctx.index] = next(iter(vars(item).values()))
        return [item] * (locals().get('count') or 1)

    @raftcs.command
    def take(self, ctx: raftcs.Context) -> Item:
        return Item('taken')

    @raftcs.query
    def echo(self, items: dict[str, tuple[int, Optional[Item]]]{count}
             ) -> dict[str, tuple[int, Optional[Item]]]:
        return items

    @raftcs.query
    def log(self) -> list[str]:
        return [name for _, name in self.puts.items()]

    @raftcs.query
    def version(self) -> str:
        return '{version}'
"""
HOLDER = "holder: Optional[str] = raftcs.renamed('owner'); "
VERSIONS = {
    'older': ('owner: Optional[str]', ''),
    'newer': (HOLDER + 'level: int = 7', ', count: int = 1'),
    'zero_defaults': (HOLDER + 'level: int = 0', ', count: int = 0'),
    'zero_count': (HOLDER + 'level: int = 7', ', count: int = 0'),
    'no_count': ('owner: Optional[str]; level: int = 7', ''),
    'other_defaults': (HOLDER + 'level: int = 9; day: date = date.max', ', count: int = 3'),
    'reordered': ('extra: object = None; owner: Optional[str] = None', ''),
    'undeclared': ('keeper: Optional[str]', ''),
}


def source_of(version: str) -> str:
    fields, count = VERSIONS[version]
    return SOURCE.format(fields=fields, count=count, version=version)


class Shelf(TableCluster):
    def __init__(self) -> None:
        super().__init__(1)
        self.observer: Any = None

    def deploy(self, version: str) -> None:
        if self.observer and self.observer.version() == version:
            return
        self.install(1, 'shelf.run', program(source_of(version)))
        if self.observer is None:
            self.found()
            self.observer = self.connect().service('shelf')
        support.wait_until(lambda: self.observer.version() == version, f'the code {version} runs')
