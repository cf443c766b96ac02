"""Random programs give the same results on tables and on sorted dicts."""
import itertools
import random
import unittest

from python_records import Job, Team
from python_rig import Rig, RowTest


class SortedDict(dict):
    def scan(self, start, stop, reverse):
        last = None
        while keys := [key for key in self if start <= key < stop
                       and (last is None or (key < last if reverse else key > last))]:
            last = max(keys) if reverse else min(keys)
            yield last, self[last]


def random_program(seed, cls, keys, tables):
    """Returns all that it has seen."""
    choose, held, scans, seen = random.Random(seed).choice, [cls('first')], [iter(())], []
    for step in range(60):
        table, key, row = choose(tables), choose(keys), choose(held)
        action = choose('get new new store pop change deep scan step step'.split())
        if action == 'get':
            held.append(table.get(key, row))
        elif action == 'new':
            held.append(table.setdefault(key, cls(f'{seed}.{step}')))
        elif action == 'store':
            table[key] = row
        elif action == 'pop':
            held.append(table.pop(key, row))
        elif action == 'change':
            row.cents -= step
        elif action == 'deep' and cls is Team:
            row.jobs.setdefault(choose('ab'), [Job('inner')])[0].cents += 1
        elif action == 'scan':
            scans.append(table.scan(*sorted([key, choose(keys)]), reverse=choose([False, True])))
        else:
            for key, row in itertools.islice(choose(scans), choose([1, 3])):
                seen.append(key)
                held.append(row)
        seen.append((len(table), key in table, repr(held[-1])))
    return seen


class Programs(RowTest):
    def test_tables_behave_as_sorted_dicts(self):
        numbers = range(-200, 400, 20)
        for cls, key_type, keys in ((Job, int, numbers),
                                    (Team, tuple[str, int], [('a', n) for n in numbers])):
            rig, models = Rig(cls, key_type), [SortedDict(), SortedDict()]
            for seed in range(60):
                seen = rig.run(lambda it: random_program(seed, cls, keys, [it.t, it.u]))
                self.assertEqual(seen, random_program(seed, cls, keys, models), f'seed {seed}')
                stored = [SortedDict(rig.rows(name)) for name in 'tu']
                self.assertEqual(stored, models, f'seed {seed}')
                models = stored  # rows share objects only within a command


if __name__ == '__main__':
    unittest.main()
