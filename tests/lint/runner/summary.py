#!/usr/bin/env python3
"""summary.py: prints the times, failures and skips of scripts/test.sh, then the totals.

    summary.py DIRECTORY STAGE...

Reads STAGE.status (exit code and seconds) and, if present, STAGE.xml (ctest's JUnit report) and
STAGE.failures (one per line). Sorts each report by time. Exits with 1 if anything failed.
"""
import collections
import dataclasses
import pathlib
import re
import sys
import textwrap
from xml.etree import ElementTree

OUTPUTS_MAX = 5
NO_REASON = 'no reason printed; run the test in verbose mode'
# How each framework prints a skipped case: unittest, GoogleTest, cmocka, Node.js, Go.
SKIPPED_CASES = [re.compile(pattern, re.M) for pattern in (
    r'^ *(?P<name>\w+) \([\w.]+\)(?:(?!^ *\w+ \([\w.]+\))[\s\S])*?skipped [\'"](?P<why>.*)[\'"]$',
    r': Skipped\n(?P<why>[\s\S]*?)^\[  SKIPPED \] (?P<name>[^\s,]+)',
    r'^\[ RUN      \] (?P<name>\w+)\n(?P<why>(?:[^[\n].*\n)*)\[  SKIPPED \]',
    r'^ *\ufe63 (?P<name>.*?)(?: \([\d.]+ms\))? # (?:SKIP$)?(?P<why>.*)',
    r'^ *--- SKIP: (?P<name>\S+)(?P<why>)')]
# Unless they are verbose, unittest and cargo print only a count.
SKIP_COUNT = re.compile(r'^(?:OK|FAILED) \(.*skipped=(\d+)|^test result: .* (\d+) ignored', re.M)


def skipped_cases(output: str) -> list[tuple[str, str]]:
    """The name and reason of each skipped case in the output of a test program."""
    cases = [(match['name'], ' '.join(match['why'].split()) or NO_REASON)
             for pattern in SKIPPED_CASES for match in pattern.finditer(output)]
    count = sum(int(match[1] or match[2]) for match in SKIP_COUNT.finditer(output))
    return cases + [('(unnamed case)', NO_REASON)] * (count - len(cases))


def seconds_of(test: ElementTree.Element) -> float:
    return float(test.get('time', 0))


def suite_of(test: ElementTree.Element) -> str:
    """ctest runs each case of a GoogleTest program as a test, whose label names the program."""
    labels = test.find('properties/property[@name="cmake_labels"]')
    if labels is not None and 'Note: Google Test filter' in (test.findtext('system-out') or ''):
        return labels.attrib['value']
    return test.attrib['name']


def sort_report(path: pathlib.Path) -> list[ElementTree.Element]:
    """Rewrites a JUnit report with its slowest tests first, and returns the tests."""
    report = ElementTree.parse(path)
    tests = report.getroot()
    tests[:] = sorted(tests, key=seconds_of, reverse=True)
    report.write(path, encoding='utf-8', xml_declaration=True)
    return tests.findall('testcase')


@dataclasses.dataclass
class Summary:
    passed: int = 0
    failed: list[str] = dataclasses.field(default_factory=list)
    skipped: list[str] = dataclasses.field(default_factory=list)
    outputs: list[str] = dataclasses.field(default_factory=list)
    seconds: dict[str, int] = dataclasses.field(default_factory=dict)
    suite_times: list[str] = dataclasses.field(default_factory=list)

    def add_report(self, stage: str, path: pathlib.Path) -> None:
        suites: dict[str, float] = collections.defaultdict(float)
        for test in sort_report(path):
            self.add_test(stage, test)
            suites[suite_of(test)] += seconds_of(test)
        slowest_first = sorted(suites.items(), key=lambda suite: -suite[1])
        times = ' '.join(f'{name}={seconds:.0f}' for name, seconds in slowest_first)
        self.suite_times += textwrap.wrap(f'[{stage}] {times}', 100, subsequent_indent='  ',
                                          break_on_hyphens=False)

    def add_test(self, stage: str, test: ElementTree.Element) -> None:
        name = f'[{stage}] {test.get("name")}'
        output = test.findtext('system-out') or ''
        lines = output.strip().splitlines() or [NO_REASON]
        cases = skipped_cases(output)
        if test.get('status') == 'disabled':
            self.skipped.append(f'{name}: disabled in its source or CMakeLists.txt')
            return
        # ctest also calls a test skipped when its program is missing. That is a failure.
        if any(skip.get('message', '').startswith('SKIP_') for skip in test.iter('skipped')):
            self.skipped.append(f'{name}: {cases[0][1] if cases else lines[-1]}')
            return
        self.skipped += [f'{name} {case}: {reason}' for case, reason in cases]
        if test.get('status') == 'run':
            self.passed += 1
        else:
            self.failed.append(name)
            self.outputs.append('\n'.join([f'-- {name}', *(line[:300] for line in lines[-50:])]))

    def add_stage(self, path: pathlib.Path) -> None:
        stage, failed_before = path.name, len(self.failed)
        try:
            status, self.seconds[stage] = map(int, path.with_suffix('.status').read_text().split())
            if (report := path.with_suffix('.xml')).exists():
                self.add_report(stage, report)
        except (OSError, ValueError, ElementTree.ParseError) as error:
            self.failed.append(f'[{stage}] no readable report; run this stage ({error})')
            return
        if (failures := path.with_suffix('.failures')).exists():
            self.failed += [f'[{stage}] {line}' for line in failures.read_text().splitlines()]
        if status != 0 and len(self.failed) == failed_before:
            self.failed.append(f'[{stage}] exited with {status}; see its output above')

    def show(self) -> None:
        times = {**self.seconds, 'total': sum(self.seconds.values())}
        sections = {'seconds of each suite; several run at once': self.suite_times,
                    'last lines of failed tests': self.outputs[:OUTPUTS_MAX],
                    'times': [f'{seconds:5} s  {stage}' for stage, seconds in times.items()],
                    'failed (rerun with scripts/test.sh --stage STAGE -- -R TEST)': self.failed,
                    'skipped': self.skipped}
        for title, lines in sections.items():
            if lines:
                print(f'== {title}', *lines, sep='\n')
        print(f'{self.passed} passed, {len(self.failed)} failed, {len(self.skipped)} skipped')


def main(directory: str, *stages: str) -> int:
    summary = Summary()
    for stage in stages:
        summary.add_stage(pathlib.Path(directory, stage))
    summary.show()
    return 1 if summary.failed else 0


if __name__ == '__main__':
    sys.exit(main(*sys.argv[1:]))
