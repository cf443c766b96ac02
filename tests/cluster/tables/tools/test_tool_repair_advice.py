"""`raftcs table set` advises none of the options that only imports and calls have."""
import unittest

from rig.table_cluster import TableCluster
from tools_support import SAMPLE, start_shop


class RepairAdvice(unittest.TestCase):
    def test_the_advice_for_a_doubtful_value_names_no_option(self):
        with TableCluster(1) as cluster:
            start_shop(cluster)
            cluster.must('invoke', 'shop', 'put', '1.5', SAMPLE, '--duration-unit', 'ns')
            for fields, advice in (('{"when": "2026-01-31 08:30:00"}', 'has no time zone'),
                                   ('{"span": "soon"}', 'PT6M15S'),
                                   ('{"span": 5}', 'was read as nanoseconds'),
                                   ('{"hash": "0x00"}', 'base64')):
                with self.subTest(fields):
                    said = cluster.cli('table', 'set', 'shop', 'samples', '1.5', fields).stderr
                    self.assertIn(advice, said)
                    self.assertNotIn('--', said)


if __name__ == '__main__':
    unittest.main()
