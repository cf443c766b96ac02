#!/usr/bin/env python3
"""check_installed.py: what the pages say of an installed server is where the package puts it.

    check_installed.py check      every page, and the files of packaging/ themselves
    check_installed.py selftest   refuses a tree with one mistake per rule

A settings file is one that the package brings and the service reads, a data directory is the
service's or lies in it, a service has a unit; and an example of a settings file says where the data
is, as the server does not start without.
"""
import os
import re
import sys
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.abspath(os.path.join(HERE, '../../..'))
UNIT = 'packaging/raftcs-server.service'
BROUGHT = 'packaging/debian/server/conffiles'
# The gateway's package: its unit and its settings.
OF_GATEWAY = ('raftcs-gateway.service', '/etc/raftcs/gateway.toml')
EXAMPLE = 'docs/operate/backup.md'  # of the self-test
TOML = re.compile(r'^```toml\n(.*?)^```', re.S | re.M)


def read(root, name):
    with open(os.path.join(root, name), encoding='utf-8') as file:
        return file.read()


def pages(root):
    docs = sorted(os.path.relpath(folder, root) for folder, *_ in os.walk(root + '/docs'))
    for top in ['.', *docs, 'packaging', 'packaging/debian/server']:
        for name in sorted(os.listdir(os.path.join(root, top))):
            if os.path.isfile(os.path.join(root, top, name)) and (
                    top.startswith('packaging') or name.endswith('.md')):
                yield os.path.normpath(os.path.join(top, name))


def findings(root):
    unit = read(root, UNIT)
    settings = re.search(r'^ExecStart=.* --config (\S+)', unit, re.M).group(1)
    data = '/var/lib/' + re.search(r'^StateDirectory=(\S+)', unit, re.M).group(1)
    if settings not in read(root, BROUGHT).split():
        yield f'{UNIT}: the package does not bring {settings}'
    for page in pages(root):
        text = read(root, page)
        for name in re.findall(r'/etc/raftcs/[\w.-]+\.toml', text):
            if name != settings and name not in OF_GATEWAY:
                yield f'{page}: {name} is not read by the service, but {settings}'
        for name in re.findall(r'/var/lib/[\w./-]*\w', text):
            if not (name + '/').startswith(data + '/'):
                yield f'{page}: {name} is not in {data}'
        for name in re.findall(r'(?<![\w@.])raftcs[\w-]*\.service\b', text):
            if name != os.path.basename(UNIT) and name not in OF_GATEWAY:
                yield f'{page}: there is no {name}'
        for example in TOML.findall(text):
            if '[server]' in example and f'data = "{data}"' not in example:
                yield f'{page}: an example of the settings does not say data = "{data}"'


def selftest():
    good = {
        UNIT: 'ExecStart=/usr/bin/raftcs-server --config /etc/raftcs/server.toml\n'
              'StateDirectory=raftcs\n',
        BROUGHT: '/etc/raftcs/server.toml\n',
        EXAMPLE: 'raftcs-server.service: /etc/raftcs/server.toml, /var/lib/raftcs/1.\n'
                 '```toml\n[server]\ndata = "/var/lib/raftcs"\n```\n',
    }
    cases = [
        (EXAMPLE, 'server.toml', 'raftcs.toml', 'is not read by the service'),
        (EXAMPLE, 'lib/raftcs/1', 'lib/raftcs-1', 'is not in /var/lib/raftcs'),
        (EXAMPLE, 'raftcs-server.service', 'raftcs.service',
         'there is no raftcs.service'),
        (EXAMPLE, 'data = "/var/lib/raftcs"', 'id = 1', 'does not say data'),
        (BROUGHT, 'server.toml', 'raftcs.toml', 'does not bring'),
    ]
    failed = []
    for name, before, after, wanted in [(EXAMPLE, '', '', '')] + cases:
        with tempfile.TemporaryDirectory() as root:
            for path, text in good.items():
                os.makedirs(os.path.join(root, os.path.dirname(path)), exist_ok=True)
                with open(os.path.join(root, path), 'w', encoding='utf-8') as file:
                    file.write(text.replace(before, after, 1) if path == name else text)
            found = list(findings(root))
        if found if not wanted else not any(wanted in line for line in found):
            failed.append(f'{before} -> {after}: "{wanted}" is expected, not {found}')
    print('\n'.join(failed) or f'{len(cases)} mistakes found')
    return 1 if failed else 0


def check():
    found = list(findings(ROOT))
    print('\n'.join(found) or 'all is where the pages say')
    return 1 if found else 0


if __name__ == '__main__':
    modes = {('check',): check, ('selftest',): selftest}
    if tuple(sys.argv[1:]) not in modes:
        sys.exit(__doc__)
    sys.exit(modes[tuple(sys.argv[1:])]())
