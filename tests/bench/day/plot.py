"""Draws the records of a run as an SVG that is small enough for the manual."""
import math
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator

from journal import Records
from verdict import MIB, NODES

LEFT, WIDTH, TOP, HEIGHT, PITCH = 50, 680, 50, 75, 105
COLOURS = ('#1f77b4', '#ff7f0e', '#2ca02c')
Line = list[tuple[float, float]]  # part of the day, value


def text(x: float, y: float, words: str, anchor: str = 'middle', colour: str = '#000') -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" text-anchor="{anchor}" fill="{colour}">{words}</text>'


def panel(top: int, title: str, lines: dict[str, Line], is_logarithmic: bool) -> Iterator[str]:
    scale = (lambda value: math.log10(max(value, 1))) if is_logarithmic else float
    peak = max([2, *(scale(value) for line in lines.values() for _, value in line)]) * 1.02
    unit = 2 * 10 ** math.floor(math.log10(peak / 2))
    peak = math.ceil(peak / unit) * unit
    yield text(LEFT, top - 6, title, 'start')
    for tick in (0, peak // 2, peak):
        y = top + HEIGHT * (1 - tick / peak)
        yield f'<path d="M{LEFT} {y}h{WIDTH}" stroke="#ddd"/>'
        yield text(LEFT - 5, y + 4, f'{10 ** tick if is_logarithmic else tick:,}', 'end')
    for place, (colour, (name, line)) in enumerate(zip(COLOURS, lines.items())):
        points = ' '.join(f'{LEFT + WIDTH * x:.0f},{top + HEIGHT * (1 - scale(y) / peak):.1f}'
                          for x, y in line)
        yield f'<polyline points="{points}" fill="none" stroke="{colour}"/>'
        yield text(LEFT + WIDTH - 55 * (len(lines) - 1 - place), top - 6, name, 'end', colour)


def draw(records: Records) -> str:
    day_s = records['plan'][0]['day_s']
    steps = min(180, int(day_s / 2))

    def line(points: Iterable[tuple[float, float]], reduce: Callable[[list[float]], float]) -> Line:
        groups = defaultdict(list)
        for at_s, value in points:
            groups[int(at_s / day_s * steps)].append(value)
        return [((step + 0.5) / steps, reduce(groups[step])) for step in range(steps)
                if step in groups]

    def rate(times_s: Iterable[float]) -> Line:
        zeros = [((step + 0.5) * day_s / steps, 0.0) for step in range(steps)]
        return line(zeros + [(at_s, steps / day_s) for at_s in times_s], sum)

    def nodes(field: str, unit: int = 1) -> dict[str, Line]:
        return {f'node {node}': line(((each['at_s'], each[field] / unit)
                                      for each in records['sample'] if each['node'] == node), max)
                for node in NODES}

    done = [(each['due_s'], each['latency_ms']) for each in records['order'] if each['receipts']]
    panels = {
        'orders a second': {'offered': rate(each['due_s'] for each in records['order']),
                            'goodput': rate(due_s + ms / 1000 for due_s, ms in done)},
        'latency, ms': {'p99': line(done, lambda each: sorted(each)[len(each) * 99 // 100])},
        'memory, MiB': nodes('memory_bytes', MIB), 'disk, MiB': nodes('disk_bytes', MIB),
        'descriptors': nodes('descriptors'), 'idempotency keys': nodes('keys')}
    bottom = TOP + PITCH * (len(panels) - 1) + HEIGHT
    parts = [f'<svg xmlns="http://www.w3.org/2000/svg" width="{LEFT + WIDTH + 30}" '
             f'height="{bottom + 25}" font-family="sans-serif" font-size="11">',
             '<rect width="100%" height="100%" fill="#fff"/>']
    for place, event in enumerate(records['event']):
        x, y = LEFT + WIDTH * event['at_s'] / day_s, 12 + 13 * (place % 2)
        parts += [f'<path d="M{x:.0f} {y + 3}V{bottom}" stroke="#bbb" stroke-dasharray="3"/>',
                  text(x, y, event['name'])]
    for place, (title, lines) in enumerate(panels.items()):
        parts += panel(TOP + PITCH * place, title, lines, 'p99' in lines)
    parts += [text(LEFT + WIDTH * tick / 6, bottom + 17, f'{round(day_s * tick / 360, 1):g} min')
              for tick in range(7)]
    return '\n'.join([*parts, '</svg>\n'])
