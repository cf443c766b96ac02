#!/usr/bin/env python3
"""print_pages.py: pages and tables that are printed from the tables of the source.

    print_pages.py write      writes them anew
    print_pages.py check      fails when a page is older than its table
    print_pages.py selftest   finds a page that is old

docs/extend/statuses.md comes from src/base/statuses.cpp, docs/operate/metrics.md from
src/server/monitor/prometheus.cpp, and the refusals in the README of kv from the list of the
bindings. In three more tables the text is written by hand, and only the first columns are compared:
verbs (src/server/admin.cpp), exit codes (src/tools/common/api.hpp) and refusals of the queue
(plugins/queue/dispatcher.hpp). The unit test of settings prints docs/operate/settings.md.
"""
import os
import re
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.abspath(os.path.join(HERE, '../../..'))
sys.path.insert(0, os.path.join(ROOT, 'bindings/gen'))
from kv_commands import REFUSALS  # noqa: E402  (needs the path above)

STRING = r'"(?:[^"\\]|\\.)*"'
STATUS = re.compile(r'\{RAFTCS_\w+,\s*"(\w+)",\s*(\w+),\s*(\w+),\s*((?:' + STRING + r'\s*)+)\}')
METRIC = re.compile(r'\b(?:family|gauge|counter|histogram|write_outcomes)\((?:w,\s*)?"(\w+)",\s*'
                    rf'(?:"(gauge|counter|histogram)",\s*)?((?:{STRING}\s*)+)[,)]')
VERB = re.compile(r'^      \{"(\w+)", Needs::(\w+), (?:true|false),', re.M)
CODE = re.compile(r'^  k\w+ = (\d+),', re.M)
FAMILIES = {0: 'success', -1: 'caller errors',
            -100: 'resource limits and system errors',
            -200: 'reaching the cluster', -300: 'sessions and consensus',
            -400: 'invalid data', -500: 'state machines and plugins'}
OUTCOMES = {'kApplied': 'applied', 'kNotApplied': 'not applied', 'kUnknown': 'unknown'}

STATUSES = '''# Statuses

Printed from the table in `src/base/statuses.cpp`; a test compares the two.

Every call, event and answer of the [protocol](protocol.md) has one of these numbers. In C the names
begin with `RAFTCS_ERR_`, except `RAFTCS_OK`. Releases add statuses and never change a number. Treat
a status that you do not know like its family, the range of a hundred.

*Outcome* says what became of a command when you have only the status. The outcome of an event is
more precise and takes precedence. *Retry* marks statuses after which the same call may succeed
later. It does not say whether the first call had an effect.

| number | status | meaning | outcome | retry |
|---|---|---|---|---|'''
METRICS = '''# Metrics

Printed from `src/server/monitor/prometheus.cpp`; a test compares the two.

These are exported at [`/metrics`](monitoring.md#http-endpoints). Times are in seconds, sizes in
bytes.

| metric | type | meaning |
|---|---|---|'''


def read(name):
    with open(os.path.join(ROOT, name), encoding='utf-8') as file:
        return file.read()


def joined(strings):
    """A literal of C++ in one or more parts."""
    return re.sub(r'\\(.)', r'\1', ''.join(part[1:-1] for part in re.findall(STRING, strings)))


def statuses():
    header = read('include/raftcs_status.h')
    numbers = dict(re.findall(r'RAFTCS_(?:ERR_)?(\w+) = (-?\d+),?', header))
    rows = STATUS.findall(read('src/base/statuses.cpp'))
    if sorted(numbers) != sorted(row[0] for row in rows):
        sys.exit('include/raftcs_status.h and src/base/statuses.cpp have other statuses')
    page = [STATUSES]
    for name, flag, outcome, text in rows:
        number = int(numbers[name])
        if number in FAMILIES:
            page.append(f'| | | **{FAMILIES[number]}** | | |')
        retry = 'yes |' if flag == 'kRetriable' else '|'
        page.append(f'| {number} | `{name}` | {joined(text)} | {OUTCOMES[outcome]} | {retry}')
    return '\n'.join(page) + '\n'


def metrics():
    source = read('src/server/monitor/prometheus.cpp')
    rows = []
    for match in METRIC.finditer(source):
        kind = match[2] or match[0].split('(')[0].replace('write_outcomes', 'counter')
        rows.append(f'| `{match[1]}` | {kind} | {joined(match[3])} |')
    if len(rows) != len(set(re.findall(r'"((?:raftcs|process)_\w+)"', source))):
        sys.exit('src/server/monitor/prometheus.cpp has metrics that are written in another way')
    return '\n'.join([METRICS, *rows]) + '\n'


def refusals():
    """The README of kv with its table."""
    rows = [f'| {each.code} | `{each.name}` | {each.sentence} |' for each in REFUSALS]
    table = '\n'.join(['| app_code | name | meaning |', '|---|---|---|', '| 0 | | done |', *rows])
    page = read('plugins/kv/README.md')
    new, count = re.subn(r'^\| app_code \| name \|.*?(?=\n\n)', lambda _: table, page,
                         flags=re.M | re.S)
    if count != 1:
        sys.exit('plugins/kv/README.md has no table of refusals')
    return new


PRINTED = {'docs/extend/statuses.md': statuses, 'docs/operate/metrics.md': metrics,
           'plugins/kv/README.md': refusals}


def first_columns():
    """(page, what it says, what the source says) of the tables written by hand."""
    by = {'leader': 'leader', 'cluster': 'leader', 'nothing': 'any', 'data': 'any'}
    source = read('src/server/admin.cpp')
    verbs = sorted((name, by[of_leader]) for name, of_leader in VERB.findall(source))
    page = 'docs/extend/administration.md'
    section = read(page).split('\n## Verbs\n')[1].split('\n## ')[0]
    yield page, sorted(re.findall(r'^\| `(\w+)` \| (\w+) \|', section, re.M)), verbs
    page = 'docs/operate/command-line.md'
    section = read(page).split('\n## Exit codes\n')[1].split('\n## ')[0]
    codes = read('src/tools/common/api.hpp').split('enum ExitCode')[1].split('}')[0]
    yield page, re.findall(r'^\| (\d+) \|', section, re.M), CODE.findall(codes)
    page = 'plugins/queue/README.md'
    section = read(page).split('\n| app_code | meaning |\n')[1].split('\n\n')[0]
    codes = read('plugins/queue/dispatcher.hpp').split('enum Code')[1].split('}')[0]
    yield page, re.findall(r'^\| (\d+) \|', section, re.M), CODE.findall(codes)


def findings(present):
    for name, make in PRINTED.items():
        if present(name) != make():
            yield f'{name} is outdated: run tests/interface/documents/print_pages.py write'
    for page, told, wanted in first_columns():
        if told != wanted:
            yield f'{page} has the rows {told}, the source {wanted}'


def write():
    for name, make in PRINTED.items():
        text = make()
        with open(os.path.join(ROOT, name), 'w', encoding='utf-8') as file:
            file.write(text)
    return 0


def check():
    found = list(findings(read))
    print('\n'.join(found) or f'{len(PRINTED)} pages are as their tables')
    return 1 if found else 0


def selftest():
    found = list(findings(lambda name: read(name).replace('| 1 |', '| 2 |').replace('_id`', '`')
                          .replace('| -1 |', '| -2 |')))
    print('\n'.join(found))
    return 0 if len(found) == len(PRINTED) else 1


if __name__ == '__main__':
    modes = {('write',): write, ('check',): check, ('selftest',): selftest}
    if tuple(sys.argv[1:]) not in modes:
        sys.exit(__doc__)
    sys.exit(modes[tuple(sys.argv[1:])]())
