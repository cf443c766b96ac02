"""A receipt never excuses a source from a check whose result could have changed."""
import os
import shutil
import tempfile
import unittest
from pathlib import Path

from receipts import Receipt


class Receipts(unittest.TestCase):
    def setUp(self):
        folder = tempfile.mkdtemp()
        self.addCleanup(shutil.rmtree, folder)
        os.environ['XDG_CACHE_HOME'] = folder
        self.root = Path(folder, 'first clone')
        self.root.mkdir()
        for name, text in (('a.h', '#include "b.h"\n'), ('b.h', 'int b;\n'), ('rules', '')):
            (self.root / name).write_text(text)

    def receipt(self, *options):
        return Receipt(str(self.root), ['cc', *options], ['cc', '-x', 'c', '-'],
                       f'#include "{self.root}/a.h"\n', ['rules'])

    def test_it_serves_another_clone_with_the_same_options(self):
        self.assertFalse(self.receipt().exists())
        self.receipt().issue()
        self.root = self.root.rename(self.root.with_name('second'))
        self.assertTrue(self.receipt().exists())
        self.assertFalse(self.receipt('-Wall').exists())

    def test_even_a_comment_in_any_input_voids_it(self):
        for name in ('a.h', 'b.h', 'rules'):
            self.receipt().issue()
            (self.root / name).write_text((self.root / name).read_text() + '// NOLINT\n')
            self.assertFalse(self.receipt().exists(), name)

    def test_none_is_issued_after_an_edit_or_without_all_inputs(self):
        receipt = self.receipt()
        (self.root / 'b.h').write_text('#include "missing.h"\n')
        for each in (receipt, self.receipt()):
            each.issue()
            self.assertFalse(each.exists())


if __name__ == '__main__':
    unittest.main()
