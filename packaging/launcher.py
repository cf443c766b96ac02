#!python
"""Runs the program of the same name in the wheel, without importing the package."""
import importlib.util
import os
import signal
import sys

package = os.path.dirname(importlib.util.find_spec('raftcs').origin)
program = os.path.join(package, 'native', 'bin', os.path.basename(os.path.realpath(sys.argv[0])))
for ignored_by_python in (signal.SIGPIPE, signal.SIGXFSZ):
    signal.signal(ignored_by_python, signal.SIG_DFL)
os.execv(program, [program, *sys.argv[1:]])
