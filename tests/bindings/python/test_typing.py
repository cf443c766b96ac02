"""mypy accepts typical programs, such as one with settings of several types in one dict."""
import os
import subprocess
import unittest

HERE = os.path.dirname(os.path.abspath(__file__))
PACKAGE = os.path.join(os.path.dirname(os.path.dirname(os.path.dirname(HERE))), "bindings/python")


class Typing(unittest.TestCase):
    def test_a_program(self):
        program = os.path.join(HERE, "typed_program.py")
        done = subprocess.run(["mypy", "--strict", "--cache-dir", os.devnull, program],
                              env={**os.environ, "MYPYPATH": PACKAGE}, capture_output=True,
                              text=True, timeout=100, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)


if __name__ == "__main__":
    unittest.main()
