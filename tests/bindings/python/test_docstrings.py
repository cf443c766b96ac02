"""Every public function and class has a docstring. RAFTCS_LIBRARY names the stand-in here."""
import importlib
import inspect
import pkgutil
import sqlite3
import unittest

import raftcs


def offered(module):
    """Lists (name, value) for the public members of a module."""
    for name, value in vars(module).items():
        if name in getattr(module, "__all__", ()) or (
                not name.startswith("_") and getattr(value, "__module__", "") == module.__name__):
            yield f"{module.__name__}.{name}", value


def functions(name, value):
    """Yields the value if it is a function or class, and a class's methods and properties."""
    if value is sqlite3.PrepareProtocol:  # Python's own class, which has no docstring in 3.9
        return
    if inspect.isfunction(value) or inspect.isclass(value):
        yield name, value
    if inspect.isclass(value):
        for key, member in inspect.getmembers(value):
            code = getattr(member, "fget", member)
            if not key.startswith("_") and inspect.isroutine(code) and \
                    str(getattr(code, "__module__", "")).startswith("raftcs"):
                yield f"{name}.{key}", member


class Docstrings(unittest.TestCase):
    def test_every_public_name_has_a_docstring(self):
        modules = [raftcs] + [importlib.import_module(module.name)
                              for module in pkgutil.iter_modules(raftcs.__path__, "raftcs.")
                              if not module.name.startswith("raftcs._")]
        silent = {where for module in modules for each in offered(module)
                  for where, found in functions(*each) if not inspect.getdoc(found)}
        self.assertEqual(silent, set())


if __name__ == "__main__":
    unittest.main()
