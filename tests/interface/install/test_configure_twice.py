#!/usr/bin/env python3
"""Configuring a build tree a second time changes no compile command, so nothing is rebuilt."""
import json
import pathlib
import subprocess
import sys
import tempfile
import unittest

SOURCE = pathlib.Path(__file__).resolve().parents[3]


def configure(build):
    """The command that compiles each object."""
    subprocess.run(['cmake', '-S', SOURCE, '-B', build, '-G', 'Ninja', '-DRAFTCS_TESTS=OFF'],
                   check=True, stdout=subprocess.DEVNULL)
    listed = json.loads(pathlib.Path(build, 'compile_commands.json').read_text('utf-8'))
    return {entry['command'] for entry in listed}


class ConfiguredTwice(unittest.TestCase):
    def test_reconfiguring_changes_no_compile_command(self):
        with tempfile.TemporaryDirectory() as build:
            first = configure(build)
            self.assertTrue(first)
            changed = sorted(configure(build) - first)
            self.assertFalse(changed[:1], f'{len(changed)} of {len(first)} have changed')


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1])
