"""test_old_library.py LIBRARY RUNNER...: a binding refuses a libraftcs before 0.10, and says why.

LIBRARY only reports its version. Some bindings load it by name, and the others get it preloaded.
"""
import os
import subprocess
import sys
import unittest

LIBRARY, *RUNNER = sys.argv[1:]


class OldLibrary(unittest.TestCase):
    def test_the_refusal_names_both_versions(self) -> None:
        environment = {**os.environ, "RAFTCS_LIBRARY": LIBRARY, "LD_PRELOAD": LIBRARY,
                       "LD_LIBRARY_PATH": os.path.dirname(os.environ["RAFTCS_CASES_LIBRARY"])}
        environment.pop("RAFTCS_ENDPOINTS", None)
        done = subprocess.run(RUNNER, input="open\n", env=environment, capture_output=True,
                              text=True, check=False)
        self.assertRegex(done.stderr, r"has version 0\.9\W.* needs 0\.10 or a later minor")
        self.assertNotIn("ok", done.stdout.split())

    def test_own_writes_are_refused_with_0_10(self) -> None:
        standin = os.environ["RAFTCS_CASES_STANDIN"]
        environment = {**os.environ, "RAFTCS_LIBRARY": standin, "RAFTCS_STANDIN_IS_0_10": "1",
                       "LD_LIBRARY_PATH": os.path.dirname(standin),
                       "RAFTCS_ENDPOINTS": "tcp://127.0.0.1:1"}
        done = subprocess.run(RUNNER, input="open\ngetown key\n", env=environment,
                              capture_output=True, text=True, check=False)
        self.assertEqual(done.stdout, "ok\nerror VERSION_MISMATCH not_applied\n", done.stderr)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
