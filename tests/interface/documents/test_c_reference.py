"""Doxygen builds the C reference without warnings, with an entry for every exported function."""
import os
import re
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]


class Reference(unittest.TestCase):
    def test_every_function_has_an_entry(self) -> None:
        folder = self.enterContext(tempfile.TemporaryDirectory())
        doxygen = subprocess.run(['doxygen', 'docs/reference/Doxyfile'], cwd=ROOT, check=False,
                                 env={**os.environ, 'RAFTCS_REFERENCE_DIR': folder},
                                 capture_output=True, text=True)
        self.assertEqual((doxygen.returncode, doxygen.stderr), (0, ''))
        html = ''.join(page.read_text('utf-8') for page in Path(folder).glob('html/*.html'))
        entries = set(re.findall(r'(raftcs_\w+)\(\)</h2>', html))
        # tests/interface/abi checks this list against the headers and the library.
        exported = set(re.findall(r'(raftcs_\w+);', (ROOT / 'src/capi/raftcs.map').read_text()))
        self.assertIn('raftcs_version', exported)
        self.assertEqual(exported - entries, set())


if __name__ == '__main__':
    unittest.main()
