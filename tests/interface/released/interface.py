#!/usr/bin/env python3
"""What scripts and programs see of a build: verbs, flags, settings, exit codes, fields of JSON, names
of the Python package and of the library.

    interface.py record > RELEASE/interface.json      with RAFTCS_BUILD_DIR and RAFTCS_PYTHON of it

writes it down. test_programs.py compares the files with the present build: more is fine, less is not.
"""
import importlib
import inspect
import json
import os
import re
import subprocess
import sys

from rig import support

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.environ.get('RAFTCS_PYTHON', os.path.join(HERE, '../../../bindings/python')))
sys.path.append(os.path.join(HERE, '../../../packaging'))
import describe  # noqa: E402  pylint: disable=wrong-import-position

MODULES = ('raftcs', 'raftcs.errors', 'raftcs.kv', 'raftcs.queue', 'raftcs.msgpack')
PLUGINS = ('kv.so', 'queue.so', 'counter.so')
# In this order, on three nodes of which the first leads: `@` is node 2's client address. What begins
# with a number waits for that exit code.
COMMANDS = '''
0 leader transfer 1
0 leader transfer 1
1 leader transfer 9
0 leader show
0 status --converged
0 member list
0 member status
0 member add 4 127.0.0.1:1 127.0.0.1:2 --dry-run
1 member remove 9
0 member remove 3 --dry-run
0 member priority 1 200
0 member change 'priority 2 90' 'priority 3 90'
0 member demote 3 --wait
0 member promote 3 --wait
0 member reseed 3 --dry-run
0 member reseed 3
0 member reseed 3 --off
0 snapshot
0 plugin list
0 service create more org.raftcs.kv
1 service create none org.raftcs.none
0 service list
0 call counter --hex 92a361646403
0 call counter --hex 91a3676574 --query
0 call counter --hex 91a3676574 --query --stale
1 call counter nonsense
1 call nobody x
0 kv put a 1
0 kv put b 2 --service more
0 kv append a 2
0 kv cas a --value 13 --expect 12
1 kv cas a --value 14 --expect 12
0 kv cas new --value 1 --absent
0 kv cas new --expect 1 --remove
0 kv incr a 5
0 kv incr a --by -1
0 kv get a
0 kv get a --stale
1 kv get nothing
0 kv range a
0 kv range a c --limit 5 --stale
0 kv watch a --prefix --count 1 --for 30
0 kv del a
1 kv del a
0 kv count n --times 10 --window 2 --rate 1000
0 kv load --window 4 --rate 1000
0 kv load --verify-none
0 kv verify
0 kv dump
0 queue create q --visibility 20000 --attempts 1 --max-jobs 9
0 queue configure q --policy least_loaded --grace 10 --attempts 1
0 queue put q one --priority 3 --delay 1
0 queue put q two
0 queue put q three --delay 3600000
0 queue jobs q --state waiting --limit 5
0 queue list
0 queue stats q
0 queue work q --count 1 --idle 20 --capacity 1
0 queue work q --count 1 --exec false --retry 0
0 queue dead q --limit 3
0 queue pause q
0 queue resume q
1 queue done 99
0 queue done 3
1 queue fail 2 --reason no --retry 5
0 queue requeue q
0 queue purge q
0 queue purge q --dead
0 queue workers
0 queue remove q
0 session list
0 -e @ drain
0 -e @ drain --off
2 kv put
2 kv nothing
2 kv get a --no-such-flag
2 member remove none
2 -o xml status
4 -e 127.0.0.1:1 --timeout 500 kv get a
4 -e 127.0.0.1:1 --timeout 500 leader show
'''.strip().splitlines()


def run(*command, **keywords):
    return subprocess.run([str(x) for x in command], capture_output=True, text=True, timeout=180,
                          check=False, **keywords)


def help_of(program, *verbs):
    """Flags (true: with a value), positionals and verbs below, of a program and of all its verbs."""
    text = describe.in_old_layout(program, run(program, *verbs, '--help').stdout)
    flags = {}
    for names, value in re.findall(r'^  (-[\w,-]+)(?: (?!Excludes|Needs)(\S.*))?', text, re.M):
        for name in names.split(','):
            flags[name] = bool(value.strip())
    usage = re.search(r'^Usage: .*?\[OPTIONS\]?(.*)$', text, re.M)
    words = usage.group(1).split() if usage else []
    found = {' '.join(verbs): {'flags': flags,
                               'positionals': [w for w in words if 'SUBCOMMAND' not in w]}}
    below = text.split('\nSubcommands:\n')
    for verb in re.findall(r'^  ([a-z][\w-]*)', below[1].split('\n\n')[0], re.M) if below[1:] else ():
        found.update(help_of(program, *verbs, verb))
    return found


def settings_of(server):
    rows = re.findall(r'^\| `([\w.]+)` \| (\w+) \| .*? \| (.*?) \| .*$',
                      run(server, '--print-settings').stdout, re.M)
    return {name: {'type': kind, 'range': values} for name, kind, values in rows}


def shape(value):
    """Returns the structure of a document, without its values."""
    if isinstance(value, dict):
        return {name: shape(one) for name, one in value.items()}
    if isinstance(value, list):
        merged = None
        for one in value:
            merged = shape(one) if merged is None else merge(merged, shape(one))
        return [] if merged is None else [merged]
    return {bool: 'bool', int: 'number', float: 'number', str: 'text'}.get(type(value))


def merge(one, other):
    if isinstance(one, dict) and isinstance(other, dict):
        both = {name: merge(one[name], other[name]) for name in one if name in other}
        return {**one, **other, **both}
    if isinstance(one, list) and isinstance(other, list):
        return [merge(one[0], other[0])] if one and other else one or other
    return one if other is None else other


def documents(text):
    """The shape of what was printed: one document, or several lines of them."""
    try:
        return shape([json.loads(line) for line in text.splitlines()])
    except json.JSONDecodeError:
        return 'lines' if text else []


def answers():
    """Runs each command, and returns its exit code and the structure of its output."""
    found, wrong = {}, []
    # Members count as up after a pause of the machine, too.
    with support.Cluster(3, ('raft.election_timeout_ms=2000',), plugins=PLUGINS) as cluster:
        cluster.leader()
        worker = cluster.start_cli('queue', 'work', 'other')  # so that lists have a row
        if worker.stderr.readline() != 'working\n':
            raise AssertionError('the worker did not begin')
        for line in COMMANDS:
            expected, _, words = line.partition(' ')
            arguments = [x.strip("'") for x in re.findall(r"'[^']*'|\S+", words)]
            arguments = [cluster.addresses[2] if x == '@' else x for x in arguments]
            result = cluster.cli('-o', 'json', *arguments, stdin='a\t1\nb\t2\n')
            if result.returncode != int(expected):
                wrong.append(f'{words}: {result.returncode}, not {expected}: {result.stderr}')
            found[words] = {'exit': result.returncode, 'json': documents(result.stdout)}
        worker.terminate()
        worker.communicate(timeout=60)
        for server in cluster.servers.values():
            server.stop()
        for words in ('log verify', 'log dump', 'force-new-cluster', 'force-new-cluster --yes'):
            result = support.cli('-o', 'json', *words.split(), '--data',
                                 os.path.join(cluster.folder, 'node-1'))
            found[words] = {'exit': result.returncode, 'json': documents(result.stdout)}
    if wrong:
        raise AssertionError('\n'.join(wrong))
    return found


def signature_of(thing):
    """Parameters as (name, kind, has a default); None where Python does not say."""
    try:
        return [[p.name, int(p.kind), p.default is not p.empty]
                for p in inspect.signature(thing).parameters.values()]
    except (TypeError, ValueError):
        return None


def python_names():
    found = {}
    for name in MODULES:
        module = importlib.import_module(name)
        for key, thing in inspect.getmembers(module):
            public = not key.startswith('_') and not inspect.ismodule(thing)
            if not public or not str(getattr(thing, '__module__', 'raftcs')).startswith('raftcs'):
                continue
            # Tuples are made by the package, and may get more fields.
            made_by_users = callable(thing) and not (inspect.isclass(thing) and
                                                     issubclass(thing, tuple))
            found[f'{name}.{key}'] = signature_of(thing) if made_by_users else None
            if inspect.isclass(thing):
                for member, value in inspect.getmembers(thing):
                    if not member.startswith('_') and member not in dir(tuple) + dir(Exception):
                        found[f'{name}.{key}.{member}'] = signature_of(value)
    return found


def library_names():
    """Each exported function with the version that programs are linked to, and the name by which the
    library is found."""
    library = os.path.join(support.BUILD, 'libraftcs.so')
    names = re.findall(r' T (raftcs_\w+@@?\S+)', run('nm', '-D', '--defined-only', library).stdout)
    soname = re.search(r'soname: \[(.*?)\]', run('readelf', '-d', library).stdout, re.I)
    return sorted(name.replace('@@', '@') for name in names) + [soname.group(1)]


def record():
    return {'raftcs': help_of(support.CLI), 'raftcs-server': help_of(support.SERVER),
            'settings': settings_of(support.SERVER), 'answers': answers(),
            'python': python_names(), 'library': library_names()}


def text_of(recorded):
    """JSON with one line for each entry, so that a difference can be read."""
    parts = []
    for name, entries in recorded.items():
        pairs = entries.items() if isinstance(entries, dict) else ((None, x) for x in entries)
        lines = ['  ' + ('' if key is None else json.dumps(key) + ': ') + json.dumps(value)
                 for key, value in pairs]
        ends = '{}' if isinstance(entries, dict) else '[]'
        parts.append(f' {json.dumps(name)}: {ends[0]}\n' + ',\n'.join(lines) + f'\n {ends[1]}')
    return '{\n' + ',\n'.join(parts) + '\n}'


# ---- comparing ---------------------------------------------------------------------------------

def missing_fields(old, new, where):
    """What a reader of the old documents would not find in the new ones."""
    if isinstance(old, dict) and isinstance(new, dict):
        for name, value in old.items():
            if name not in new:
                yield f'{where}: the field {name} is gone'
            else:
                yield from missing_fields(value, new[name], f'{where}.{name}')
    elif isinstance(old, list) and isinstance(new, list):
        if old and new:
            yield from missing_fields(old[0], new[0], f'{where}[]')
        elif old:
            yield f'{where}: the list is empty'
    elif old is not None and new is not None and old != new:
        yield f'{where}: was {old}, is {new}'


def narrower(old, new):
    """Whether the new range excludes a value that the old range allowed."""
    if '..' not in old or '..' not in new:
        before, after = (set(r.replace('\\|', '|').split('|')) for r in (old, new))
        return bool(new) and not before <= after
    (low, high), (new_low, new_high) = ([float(x) for x in r.split('..')] for r in (old, new))
    return new_low > low or new_high < high


def missing_words(old, new, where):
    for name, value in old['flags'].items():
        if new['flags'].get(name) != value:
            yield f'{where}: {name} is gone, or takes a value where it did not'
    before, after = old['positionals'], new['positionals']
    for at, word in enumerate(before):
        if at >= len(after) or after[at] not in (word, f'[{word}]'):
            yield f'{where}: {word} is not at its place'
    for word in after[len(before):]:
        if not word.startswith('['):
            yield f'{where}: {word} is wanted now'


def missing_parameters(old, new, where):
    if old is None or new is None:
        return
    names = {p[0]: p for p in new}
    positional = [p[0] for p in new if p[1] in (0, 1)]
    for at, (name, kind, has_default) in enumerate(old):
        if name not in names or (has_default and not names[name][2]) or \
                (kind in (0, 1) and positional[at:at + 1] != [name]):
            yield f'{where}: the parameter {name} is not what it was'
    for name, kind, has_default in new:
        if name not in [p[0] for p in old] and not has_default and kind not in (2, 4):
            yield f'{where}: the parameter {name} is wanted now'


def losses(old, new):
    """Describes everything that the recorded interface has and the current one lacks."""
    for program in ('raftcs', 'raftcs-server'):
        for verb, words in old[program].items():
            if verb not in new[program]:
                yield f'{program} {verb}: is gone'
            else:
                yield from missing_words(words, new[program][verb], f'{program} {verb}')
    for name, setting in old['settings'].items():
        now = new['settings'].get(name)
        if now is None or now['type'] != setting['type'] or \
                narrower(setting['range'], now['range']):
            yield f'setting {name}: was {setting}, is {now}'
    for words, answer in old['answers'].items():
        now = new['answers'][words]
        if now['exit'] != answer['exit']:
            yield f'{words}: exit code {now["exit"]}, was {answer["exit"]}'
        yield from missing_fields(answer['json'], now['json'], words)
    for name, parameters in old['python'].items():
        if name not in new['python']:
            yield f'{name}: is gone'
        else:
            yield from missing_parameters(parameters, new['python'][name], name)
    for name in old['library']:
        if name not in new['library']:
            yield f'libraftcs: {name} is gone'


if __name__ == '__main__':
    os.environ.setdefault('RAFTCS_LIBRARY', os.path.join(support.BUILD, 'libraftcs.so'))
    if sys.argv[1:] != ['record']:
        sys.exit(__doc__)
    print(text_of(record()))
