"""The limits that a file of recorded counts sets."""
import pathlib
import tempfile
import unittest

from cost_table import CostTable


class Limits(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.path = pathlib.Path(folder.name, 'recorded.txt')
        self.path.write_text('plain 100 100\nexplained 120 100 it also verifies a checksum\n')

    def table(self):
        return CostTable(self.path, 0)

    def test_a_count_may_rise_by_five_percent(self):
        self.assertEqual(self.table().fault('plain', 105), '')
        self.assertIn('above the recorded count', self.table().fault('plain', 106))

    def test_recording_anew_does_not_move_the_limit_of_the_release(self):
        self.table().record({'plain': 104}, is_release=False)
        self.assertIn('above the last release', self.table().fault('plain', 108))

    def test_a_reason_lifts_only_the_limit_of_the_release(self):
        self.table().record({'explained': 121}, is_release=False)
        self.assertEqual(self.table().fault('explained', 125), '')
        self.assertIn('above the recorded count', self.table().fault('explained', 130))

    def test_a_release_ends_the_reasons(self):
        self.table().record({'explained': 120}, is_release=True)
        self.assertIn('\nexplained 120 120\n', self.path.read_text())

    def test_an_unknown_count_fails(self):
        self.assertEqual(self.table().compare({'plain': 1, 'new': 1}),
                         ['new is not recorded. Use --record'])


if __name__ == '__main__':
    unittest.main(verbosity=2)
