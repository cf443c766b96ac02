#!/usr/bin/env python3
"""check_references.py: what the files of this repository cite by a code, a number or a path.

    check_references.py check      every code, decision and page that is cited is there
    check_references.py selftest   refuses a tree with one mistake per rule

A code such as EL-12, S1 or SES-07 must have a row in docs/internals/invariants.md or in the table
of requirements. "decision 0021" must be a page in the index of decisions, a path such as
docs/extend/protocol.md must exist, and a link's anchor must match a heading. In test names, codes
use underscores and may be chained: SN_02_07 means SN-02 and SN-07. On the pages about the source
(SOURCE_PAGES), text in `code font` must name an existing file or consist of words from the source.
"""
import os
import re
import subprocess
import sys
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.abspath(os.path.join(HERE, '../../..'))
LISTS = ('docs/internals/invariants.md', 'tests/lint/requirements/requirements.md')
INDEX = 'docs/decisions/README.md'
CITING = ('src/', 'include/', 'plugins/', 'bindings/', 'tests/', 'scripts/', 'docs/')
# Skips frozen release files, data, and two checkers whose samples are wrong on purpose.
APART = re.compile(r'^tests/interface/released/[0-9a-f]{7}/|\.(hex|xz|dict)$|/corpus/'
                   r'|^tests/(interface/documents/check_references|lint/tidy/tidy)\.py$')

SOURCE_PAGES = re.compile(r'^(CONTRIBUTING|docs/internals/(architecture|storage-format|glossary)'
                          r'|docs/internals/node|docs/decisions/.*|src/.*/README)\.md$')

BEFORE = r'(?<![A-Za-z0-9_/-])'
RULE = re.compile(BEFORE + r'(EL|LR|CM|PS|SN|MB|LT|RD|SE|TR|RC)((?:[-_]\d\d(?!\d))+)')
SHORT = re.compile(BEFORE + r'([DSLXW]\d{1,2})(?![A-Za-z0-9])')
REQUIREMENT = re.compile(BEFORE + r'(SES|CMD|QRY|SRQ|KAL|CLI|LDR|SRV|SSM|PRO)[-_]?(\d\d)(?!\d)')
WEAKNESS = re.compile(BEFORE + r'W[-_]([SCMP]\d{1,2})(?![A-Za-z0-9])')
LISTED = re.compile(r'^\| ([A-Z]+-?[A-Z]?-?\d+) \|', re.M)
DECISION = re.compile(r'[Dd]ecisions?((?:,? (?:and )?\[?0\d{3}\b)+)')
FENCED = re.compile(r'^```.*?^```', re.S | re.M)
QUOTED = re.compile(r'`([^`]+)`')
WORD = re.compile(r'[A-Za-z_][A-Za-z0-9_]{2,}')
PAGE = re.compile(r'(?<![\w/.-])docs/[\w/-]+\.md\b')
PART = re.compile(r'\]\(([\w./-]*)#([^)\s]+)\)')
HEADING = re.compile(r'^#+ (.+)$', re.M)


def anchors(text):
    """Returns the anchors of a page's headings."""
    plain = (re.sub(r'\[([^]]*)\]\([^)]*\)', r'\1', title) for title in
             HEADING.findall(FENCED.sub('', text)))
    return {re.sub(r'[^\w -]', '', title.lower()).strip().replace(' ', '-') for title in plain}


def codes(text):
    for kind, numbers in RULE.findall(text):
        yield from (f'{kind}-{number}' for number in re.findall(r'\d\d', numbers))
    yield from SHORT.findall(text)
    yield from ('-'.join(pair) for pair in REQUIREMENT.findall(text))
    yield from ('W-' + name for name in WEAKNESS.findall(text))


class Tree:
    def __init__(self, root):
        self.root = root
        self.names = self.files()

    def files(self):
        command = ['git', '-C', self.root, 'ls-files', '-z', '--cached', '--others',
                   '--exclude-standard']
        found = subprocess.run(command, capture_output=True, check=False).stdout.decode()
        if not found:  # no repository: the self-test
            found = '\0'.join(os.path.relpath(os.path.join(folder, name), self.root)
                              for folder, _, names in os.walk(self.root) for name in names)
        return {name for name in found.split('\0') if name and
                os.path.isfile(os.path.join(self.root, name))}

    def read(self, name):
        with open(os.path.join(self.root, name), encoding='utf-8', errors='replace') as f:
            return f.read()

    def words(self):
        """Returns the words in all file names and in all files except Markdown pages."""
        found = set(WORD.findall(' '.join(self.names)))
        for name in self.names:
            if not name.endswith('.md') and not APART.search(name):
                found.update(WORD.findall(self.read(name)))
        return found

    def stale_names(self):
        words = self.words()
        for name in sorted(filter(SOURCE_PAGES.search, self.names)):
            for quoted in QUOTED.findall(FENCED.sub('', self.read(name))):
                if any(word not in words for word in WORD.findall(quoted)):
                    yield f'{name}: the source has no `{quoted}`'
                elif re.fullmatch(r'(src|tests|include|plugins)/[\w./-]+', quoted) and \
                        not os.path.exists(os.path.join(self.root, quoted)):
                    yield f'{name}: there is no {quoted}'

    def dead_parts(self):
        """Yields the links to headings that do not exist."""
        known = {}
        for name in sorted(self.names):
            if not name.endswith('.md') or APART.search(name):
                continue
            for page, part in PART.findall(FENCED.sub('', self.read(name))):
                target = os.path.normpath(os.path.join(os.path.dirname(name), page))
                target = target if page else name
                if target.endswith('.md') and target in self.names:
                    if target not in known:
                        known[target] = anchors(self.read(target))
                    if part not in known[target]:
                        yield f'{name}: {target} has no heading #{part}'

    def findings(self):
        lists = [self.read(name) for name in LISTS]
        listed = [code for text in lists for code in LISTED.findall(text)]
        out = [f'{code} has more than one row' for code in sorted(set(listed))
               if listed.count(code) > 1]
        decisions = {re.match(r'\d{4}', os.path.basename(name)).group() for name in self.names
                     if re.match(r'docs/decisions/\d{4}-', name)}
        index = self.read(INDEX)
        out += [f'{INDEX}: decision {number} is missing' for number in sorted(decisions)
                if f']({number}-' not in index]
        out += self.stale_names()
        out += self.dead_parts()
        cited = 0
        for name in sorted(self.names):
            if not name.startswith(CITING) or APART.search(name) or name in LISTS:
                continue
            for number, line in enumerate(self.read(name).splitlines(), 1):
                found = list(codes(line))
                cited += len(found)
                wrong = [f'{code} is not listed in {LISTS[0]}' for code in found
                         if code not in listed]
                wrong += [f'there is no decision {one}' for many in DECISION.findall(line)
                          for one in re.findall(r'\d{4}', many) if one not in decisions]
                wrong += [f'there is no {page}' for page in PAGE.findall(line)
                          if page not in self.names]
                out += [f'{name}:{number}: {sentence}' for sentence in wrong]
        return out, cited, len(listed)


def selftest():
    good = {
        'docs/internals/invariants.md': '| EL-12 | a rule | 3.4 |\n| SN-02 | a rule | |\n'
                                        '| S1 | a rule | |\n## 2 A `part`, here\n',
        'tests/lint/requirements/requirements.md':
            '| SES-07 | ids | met | |\n| W-C8 | no | met | |\n',
        INDEX: '[0021](0021-holders.md)\n',
        'docs/decisions/0021-holders.md': '# Holders\n',
        'src/a.cpp': '// EL-12, S1, W-C8; decision 0021; docs/internals/invariants.md\n'
                     'int S1x, xS1;\n',
        'docs/internals/architecture.md': '`src/a.cpp` has `xS1`: '
                                          '[why](invariants.md#2-a-part-here)\n',
        'tests/a.cpp': 'TEST(A, SN_02_EL_12_Holds) {}\nTEST(A, SES07_IdsAreUnique) {}\n',
    }
    cases = [
        ('src/a.cpp', 'EL-12', 'EL-13', 'EL-13 is not listed'),
        ('src/a.cpp', 'S1,', 'S26,', 'S26 is not listed'),
        ('src/a.cpp', 'W-C8', 'W-C9', 'W-C9 is not listed'),
        ('tests/a.cpp', 'SN_02_EL', 'SN_02_03_EL', 'SN-03 is not listed'),
        ('tests/a.cpp', 'SES07', 'SES08', 'SES-08 is not listed'),
        ('src/a.cpp', 'decision 0021', 'decision 0022', 'no decision 0022'),
        ('src/a.cpp', 'docs/internals/invariants.md', 'docs/gone.md', 'no docs/gone.md'),
        ('docs/internals/architecture.md', 'xS1', 'gone()', 'the source has no `gone()`'),
        ('docs/internals/architecture.md', 'src/a', 'src/src', 'there is no src/src.cpp'),
        ('docs/internals/architecture.md', '#2-a-part', '#2-part', 'has no heading #2-part-here'),
        (INDEX, '0021-holders', 'holders', 'decision 0021 is missing'),
        ('docs/internals/invariants.md', '| S1 |', '| EL-12 |', 'more than one row'),
    ]
    failed = []
    for name, before, after, wanted in [('src/a.cpp', '', '', '')] + cases:
        with tempfile.TemporaryDirectory() as root:
            for path, text in good.items():
                os.makedirs(os.path.join(root, os.path.dirname(path)), exist_ok=True)
                with open(os.path.join(root, path), 'w', encoding='utf-8') as f:
                    f.write(text.replace(before, after, 1) if path == name else text)
            found = Tree(root).findings()[0]
        if not wanted and found:
            failed.append(f'a good tree is refused: {found}')
        elif wanted and not any(wanted in line for line in found):
            failed.append(f'{before} -> {after}: "{wanted}" is not found in {found}')
    print('\n'.join(failed) or f'{len(cases)} mistakes found')
    return 1 if failed else 0


def check():
    found, cited, listed = Tree(ROOT).findings()
    print('\n'.join(found + [f'{cited} citations of {listed} codes, {len(found)} findings']))
    return 1 if found or cited < 500 else 0


if __name__ == '__main__':
    modes = {('check',): check, ('selftest',): selftest}
    if tuple(sys.argv[1:]) not in modes:
        print(__doc__, file=sys.stderr)
        sys.exit(2)
    sys.exit(modes[tuple(sys.argv[1:])]())
