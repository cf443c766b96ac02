"""Judges the records of a run. No rule sets a target for throughput or latency."""
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator
from statistics import median

from journal import Record, Records

MIB = 1 << 20
NODES = (1, 2, 3)
# Parts of the time after the last event, so that both have the same processes and the same load.
EARLY, LATE = (0.25, 0.5), (0.75, 1.0)
ENTRY_BYTES = 100
# The file `history` is a ring with a record for each entry.
HISTORY_ENTRIES, HISTORY_ENTRY_BYTES = 131_072, 48
# The default thresholds of a snapshot, with time to take it and two preallocated segments.
LOG_MAX_ENTRIES, LOG_MAX_BYTES = 120_000, (256 + 2 * 64) * MIB
Check = tuple[bool, str]


def none(what: str, found: list[object]) -> Check:
    return not found, f'{what}: {len(found)}' + (f', such as {found[:5]}' if found else '')


def orders(records: Records) -> Iterator[Check]:
    # A row is read again if its deletion has failed.
    expiries = {tuple(row) for each in records['expiries'] for row in each['rows']}
    runs = defaultdict(set)
    for _, number, receipt, _ in expiries:
        runs[number].add(receipt)
    sent, keep_s, end = records['order'], records['plan'][0]['keep_s'], records['end'][0]
    outcomes = Counter(each['outcome'] for each in sent)
    yield outcomes['acknowledged'] > 0, f'orders: {dict(outcomes)}'
    yield none('acknowledged orders that were lost or never expired', [
        each['number'] for each in sent if not set(each['receipts']) <= runs[each['number']]])
    yield none('orders applied twice within the retention', [
        each['number'] for each in sent
        if len(runs[each['number']]) > 1 and each['at_s'] - each['due_s'] < keep_s])
    yield none('orders applied despite "not applied"', [
        each['number'] for each in sent
        if each['outcome'] == 'not applied' and runs[each['number']]])
    yield none('orders that failed in the method or at a limit', [
        each['number'] for each in sent for name in each['errors']
        if name.endswith(('RESOURCE_LIMIT', 'PLUGIN_FAILED', 'NO_SPACE'))])
    firings = Counter(row[2] for row in expiries)
    yield none('timers that fired early or twice', [
        row for row in expiries if row[3] < 0 or firings[row[2]] > 1])
    yield end['unfinished'] == 0, f'orders left at the end: {end["unfinished"]}'
    totals = Counter(row[1] % len(end['counts'][0]) for row in expiries)
    yield none('items whose counts on a node differ from the records', [
        (node, item) for node, items in zip(NODES, end['counts'])
        for item, counts in enumerate(items) if counts != [totals[item]] * 2])
    for item in end['watched']:
        results = [each['counts'] for each in records['result'] if each['item'] == item]
        is_ordered = all(list(column) == sorted(column) for column in zip(*results))
        yield (is_ordered and results[-1:] == [[totals[item]] * 2],
               f'watcher {item}: {len(results)} results, {"in" if is_ordered else "out of"} order, '
               f'ending with {results[-1:]} for {totals[item]} orders')


def pages(records: Records) -> Iterator[Check]:
    for end in records['pages']:
        served = [each['indexes'] for each in records['page'] if each['way'] == end['way']]
        for place, service in (0, 'visits'), (2, 'kv'):
            done = sum(isinstance(each[place], int) for each in served)
            unknown = sum(each[place] == 'unknown' for each in served)
            yield (0 < done <= end[service] <= done + unknown,
                   f'shared client with {end["way"]}: {service} counts {end[service]}, for {done} '
                   f'acknowledged and {unknown} unknown of {len(served)}')
        if end['way'] == 'asyncio':  # threads submit in any order
            indexes = [index for each in served for index in each if isinstance(index, int)]
            yield indexes == sorted(indexes), 'the shared client keeps its order'


def with_fewest_workers(samples: list[Record]) -> list[Record]:
    """A busy machine starts query workers for a minute. One that stays still counts as growth."""
    fewest = min(each['plugins'] for each in samples)
    return [each for each in samples if each['plugins'] == fewest]


def growth(node: int, samples: list[Record], plan: Record, calm_s: float) -> Iterator[Check]:
    def during(start: float, stop: float) -> list[Record]:
        span_s = plan['day_s'] - calm_s
        return [each for each in samples
                if start * span_s <= each['at_s'] - calm_s <= stop * span_s]

    def rise(value: Callable[[Record], float]) -> float:
        return median(map(value, late)) - median(map(value, early))

    def log_bytes(sample: Record) -> float:
        entries = sample['last_index'] - sample['first_index']
        return sample['log_memory_bytes'] + entries * ENTRY_BYTES

    def check(what: str, found: float, limit: float) -> Check:
        return found <= limit, f'node {node}: {what}: {round(found):,}, limit {limit:,.0f}'

    early, late = during(*EARLY), during(*LATE)
    if min(len(early), len(late)) < 3:
        yield False, f'node {node}: too few samples to judge growth'
        return
    yield any(each['health'] == 0 for each in late), f'node {node}: healthy again under load'
    early, late = with_fewest_workers(early), with_fewest_workers(late)
    data_bytes = 2 * max(rise(lambda each: each['data_bytes'] + each['key_bytes']), 0)
    # The log's peak counts, because the allocator may keep what a snapshot frees.
    log_rise_bytes = max(map(log_bytes, during(EARLY[0], 1))) - median(map(log_bytes, early))
    limits = {'memory_bytes': 2 * MIB + log_rise_bytes + data_bytes, 'descriptors': 4, 'threads': 2,
              'sessions': 3, 'watchers': 3, 'keys': (plan['rate'] + 1) * plan['keep_s'] / 2,
              'data_bytes': max(each['data_bytes'] for each in early)}
    for field, limit in limits.items():
        yield check(f'growth of {field}', rise(lambda each: each[field]), limit)
    # A node may write its first two snapshots between the periods.
    snapshots_bytes = 2 * max(each['data_bytes'] + each['key_bytes'] for each in samples)
    history_bytes = HISTORY_ENTRY_BYTES * rise(
        lambda each: min(each['last_index'], HISTORY_ENTRIES))
    yield check('growth of disk bytes outside the log',
                rise(lambda each: each['disk_bytes'] - each['log_disk_bytes']),
                MIB + snapshots_bytes + history_bytes)
    yield check('peak of log bytes', max(each['log_disk_bytes'] for each in samples), LOG_MAX_BYTES)
    yield check('peak of log entries',
                max(each['last_index'] - each['first_index'] for each in samples), LOG_MAX_ENTRIES)


def judge(records: Records) -> Iterator[Check]:
    plan = records['plan'][0]
    for each in records['wait']:
        yield each['is_met'], f'{each["what"]}: waited {each["waited_s"]:.0f} s'
    if not records['end']:
        yield False, 'the run did not finish'
        return
    yield from orders(records)
    yield from pages(records)
    yield (any(each['at_s'] > LATE[0] * plan['day_s'] for each in records['visit'])
           and any(each['receipts'] and each['due_s'] > LATE[0] * plan['day_s']
                   for each in records['order']), 'the shop serves at the end of the day')
    calm_s = min(each['at_s'] for each in records['wait']
                 if each['at_s'] > records['event'][-1]['at_s'])
    for node in NODES:
        samples = [each for each in records['sample'] if each['node'] == node]
        yield from growth(node, samples, plan, calm_s)
