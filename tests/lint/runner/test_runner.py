#!/usr/bin/env python3
"""Runs .ci/run and scripts/test.sh on a tiny project, and checks what they run and report."""
import os
import pathlib
import subprocess
import tempfile
import unittest
from xml.etree import ElementTree

import summary

SOURCE = pathlib.Path(__file__).resolve().parents[3]
COPIED = ('.ci/run', 'CMakePresets.json', 'cmake/RaftcsTiers.cmake', 'scripts/test.sh',
          'scripts/release-check.sh',
          'scripts/common.sh', 'scripts/build-earlier.sh', 'tests/lint/runner/summary.py')
PROJECT = '''cmake_minimum_required(VERSION 4.4)
project(tiny NONE)
enable_testing()
include(cmake/RaftcsTiers.cmake)
add_test(NAME unit COMMAND true)
add_subdirectory(slow)
rcs_default_tier(TESTS smoke RELEASE rare)
'''
SLOW = '''add_test(NAME smoke COMMAND true)
add_test(NAME slow COMMAND true)
add_test(NAME rare COMMAND test ! -e ${PROJECT_SOURCE_DIR}/broken)
'''
CASES = '''import unittest
class Cases(unittest.TestCase):
    def test_a(self):
        print('long output' * 1000, flush=True)
    def test_b(self):
        """Has a description."""
        self.skipTest('needs root')
unittest.main()
'''


class Runner(unittest.TestCase):
    def setUp(self) -> None:
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in COPIED:
            self.append(name, (SOURCE / name).read_text())
        self.append('scripts/deps.sh', '#!/bin/sh\n')
        self.append('CMakeLists.txt', PROJECT)
        self.append('slow/CMakeLists.txt', SLOW)

    def append(self, name: str, text: str) -> None:
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        with path.open('a') as file:
            file.write(text)
        path.chmod(0o755)

    def check(self, command: str, passed: int, failed: int = 0, skipped: int = 0) -> str:
        done = subprocess.run(command.split(), cwd=self.root, text=True, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, check=False,
                              env={**os.environ, 'XDG_CACHE_HOME': str(self.root / 'cache'),
                                   'RAFTCS_LATER_STAGES': ''})
        self.assertEqual(done.stdout.splitlines()[-1],
                         f'{passed} passed, {failed} failed, {skipped} skipped', done.stdout)
        self.assertEqual(done.returncode, int(failed > 0))
        return done.stdout

    def test_tiers_and_single_stages(self) -> None:
        self.check('scripts/test.sh', 2)
        self.assertIn('this checkout lacks commit', self.check('scripts/test.sh --quick', 3))
        self.check('scripts/test.sh --stage test -- -R smoke', 1)
        self.check('scripts/test.sh --stage test -- -R misspelled', 0, 1)

    def test_ci_runs_each_test_once(self) -> None:
        output = self.check('.ci/run', 3, 2)  # this project lacks the sanitizers' targets
        for name in ('unit', 'smoke', 'slow'):
            self.assertEqual(output.count(f': {name} ...'), 1)
        self.assertIn("[asan-test] not run, because the stage 'asan-build'", output)

    def test_only_ci_builds_the_previous_release_during_the_default_tier(self) -> None:
        (self.root / 'scripts/build-earlier.sh').write_text('#!/bin/sh\necho >>builds\n')
        self.check('scripts/test.sh', 2)
        self.assertFalse((self.root / 'builds').exists())
        self.check('.ci/run', 3, 2)
        self.assertEqual((self.root / 'builds').read_text(), '\n\n')  # ahead, and in its stage

    def test_the_release_check_runs_what_ci_leaves_out(self) -> None:
        def run(*stages: str) -> tuple[int, str]:
            done = subprocess.run(['scripts/release-check.sh', *stages], cwd=self.root, text=True,
                                  capture_output=True, check=False)
            return done.returncode, done.stdout
        status, output = run('slow')
        self.assertEqual((status, output.count(': rare ...'), output.count('Passed')), (0, 1, 1))
        self.append('broken', '')
        self.append('scripts/mutants.sh', '#!/bin/sh\n')
        status, output = run('slow', 'mutants')
        self.assertEqual(status, 1)
        self.assertRegex(output, r'\d s  slow FAILED\n +\d+ s  mutants passed')
        self.assertEqual(run('slow', 'misspelled'), (2, ''))

    def test_the_slowest_suites_come_first(self) -> None:
        self.append('CMakeLists.txt', '''add_test(NAME waits COMMAND sleep 1)
            foreach(name Cases.A Cases.B)
              add_test(NAME ${name} COMMAND sh -c "echo Note: Google Test filter && sleep 2")
              set_tests_properties(${name} PROPERTIES LABELS program)
            endforeach()\n''')
        self.assertRegex(self.check('scripts/test.sh', 5), r'\[test\] program=([4-9]|\d\d) \w+=')
        report = ElementTree.parse(self.root / 'build/reports/test.xml')
        times = [summary.seconds_of(test) for test in report.iter('testcase')]
        self.assertEqual((len(times), times), (5, sorted(times, reverse=True)))

    def test_a_broken_language_does_not_stop_other_tests(self) -> None:
        self.append('slow/CMakeLists.txt', 'add_custom_target(bindings_rust_cases ALL false)\n'
                                           'add_custom_target(bindings_go_cases ALL true)\n')
        self.assertIn('rust binding does not build', self.check('scripts/test.sh --quick', 3, 1))

    def test_a_missing_program_is_a_failure(self) -> None:
        self.append('CMakeLists.txt', 'add_test(NAME missing COMMAND ./missing)\n'
                                      'add_test(NAME broken COMMAND false)\n')
        self.check('scripts/test.sh', 2, 2)

    def test_skips_are_listed_with_reasons(self) -> None:
        self.append('cases.py', CASES)
        self.append('CMakeLists.txt', '''rcs_skip(package "needs npm")
            add_test(NAME verbose COMMAND python3 ${PROJECT_SOURCE_DIR}/cases.py -v)
            add_test(NAME quiet COMMAND python3 ${PROJECT_SOURCE_DIR}/cases.py)
            add_test(NAME page COMMAND sh -c "echo needs a browser && exit 77")
            set_tests_properties(page PROPERTIES SKIP_RETURN_CODE 77)
            set_tests_properties(unit PROPERTIES DISABLED ON)\n''')
        output = self.check('scripts/test.sh', 3, 0, 5)
        for line in ('package: needs npm', 'verbose test_b: needs root', 'quiet (unnamed case)',
                     'page: needs a browser', 'unit: disabled'):
            self.assertIn('[test] ' + line, output)

    def test_skips_of_other_frameworks(self) -> None:
        for output in ('a.cpp:3: Skipped\nno disk\n[  SKIPPED ] a (0 ms)\n[  SKIPPED ] a\n',
                       '[ RUN      ] a\nno disk\n[  SKIPPED ] a\n[  SKIPPED ] a\n',
                       '  \ufe63 a (0.94ms) # no disk\n'):
            self.assertEqual(summary.skipped_cases(output), [('a', 'no disk')])


if __name__ == '__main__':
    unittest.main(verbosity=2)
