"""cost_table.py: the files of recorded counts, and the two limits that they set.

A line has a name, the current count, the last release's count, and optionally a reason. A measured
count may be 5 % above the current one. It may also be only 5 % above the release's, unless the line
gives a reason. So repeated recordings cannot hide a slow rise.
"""
import dataclasses
import pathlib
import sys
from collections.abc import Mapping

MORE = 1.05
HEADING = '# name, current count, count of the last release, reason for over 5 % more than that\n'


@dataclasses.dataclass
class Line:
    current: float
    released: float
    reason: str = ''


class CostTable:
    def __init__(self, path: pathlib.Path, decimals: int) -> None:
        self.path = path
        self.decimals = decimals
        self.lines = {}
        for text in path.read_text('ascii').splitlines():
            if not text.startswith('#'):
                name, current, released, *reason = text.split(maxsplit=3)
                self.lines[name] = Line(float(current), float(released), *reason)

    def record(self, found: Mapping[str, float], is_release: bool) -> None:
        """A new count has no release yet, so its first value stands in for one."""
        for name, count in found.items():
            if is_release or name not in self.lines:
                self.lines[name] = Line(count, count)
            self.lines[name].current = count
        self.path.write_text(HEADING + ''.join(
            f'{name} {self.text(line.current)} {self.text(line.released)} {line.reason}'.rstrip()
            + '\n' for name, line in sorted(self.lines.items())), 'ascii')

    def text(self, count: float) -> str:
        return f'{count:.{self.decimals}f}'

    def fault(self, name: str, count: float) -> str:
        line = self.lines.get(name)
        if line is None:
            return 'is not recorded. Use --record'
        if count > line.current * MORE:
            return 'is over 5 % above the recorded count. If that is worth it, use --record'
        if count > line.released * MORE and not line.reason:
            return f'is over 5 % above the last release. Give the reason in {self.path.name}'
        return ''

    def compare(self, found: Mapping[str, float]) -> list[str]:
        """Prints the counts, and returns the faults."""
        print(f'{"":44}{"release":>12}{"recorded":>12}{"now":>12}')
        for name, count in sorted(found.items()):
            line = self.lines.get(name, Line(count, count))
            columns = (line.released, line.current, count)
            print(f'{name:44}' + ''.join(f'{self.text(each):>12}' for each in columns))
        faults = {name: self.fault(name, count) for name, count in sorted(found.items())}
        return [f'{name} {fault}' for name, fault in faults.items() if fault]


def check_costs(path: pathlib.Path, found: Mapping[str, float], decimals: int) -> None:
    """Exits if a count exceeds a limit. The program's --record or --release records them first."""
    table = CostTable(path, decimals)
    if '--record' in sys.argv or '--release' in sys.argv:
        table.record(found, is_release='--release' in sys.argv)
    if faults := table.compare(found):
        sys.exit('\n'.join(faults))
