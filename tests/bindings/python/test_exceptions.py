"""Exceptions keep all their fields when they are pickled or copied.

Every class of the package is tried, so a new one cannot be forgotten. RAFTCS_LIBRARY names the
stand-in here.
"""
import copy
import importlib
import inspect
import multiprocessing
import pickle
import pkgutil
import unittest

import raftcs
from raftcs import errors, kv


def classes():
    """Finds every exception class in the package's modules."""
    found = set()
    for module in pkgutil.iter_modules(raftcs.__path__, "raftcs."):
        for value in vars(importlib.import_module(module.name)).values():
            if isinstance(value, type) and issubclass(value, BaseException):
                if value.__module__.startswith("raftcs"):
                    found.add(value)
    return sorted(found, key=lambda each: each.__name__)


def made(kind):
    """Returns an instance whose fields differ from the defaults of its class."""
    _, *parameters = inspect.signature(kind.__init__).parameters.values()
    needed = [each for each in parameters
              if each.default is each.empty and each.kind is each.POSITIONAL_OR_KEYWORD]
    error = kind(*range(5, 5 + len(needed)))
    if isinstance(error, errors.RaftcsError):
        error.outcome, error.retry_after_ms, error.app_code = raftcs.NOT_APPLIED, 70, 7
    error.note = "of the program"
    return error


def fail(kind):
    raise made(kind)


class Exceptions(unittest.TestCase):
    def assert_same(self, other, error):
        self.assertIs(type(other), type(error))
        self.assertEqual((other.args, str(other), vars(other)),
                         (error.args, str(error), vars(error)))

    def test_all_survive_pickle_and_copy(self):
        self.assertLess({kv.VersionForgotten, kv.ServiceTooOld, errors.Busy, raftcs.OutcomeUnknown},
                        set(classes()))
        for kind in classes():
            error = made(kind)
            with self.subTest(kind.__name__):
                for protocol in range(pickle.HIGHEST_PROTOCOL + 1):
                    self.assert_same(pickle.loads(pickle.dumps(error, protocol)), error)
                self.assert_same(copy.copy(error), error)
                self.assert_same(copy.deepcopy(error), error)

    def test_an_unknown_outcome_survives_pickle_and_copy(self):
        for status in (*errors.BY_STATUS, -399, -9999):
            error = errors.make(status, "a sentence", raftcs.UNKNOWN, 5, 6)
            self.assertIsInstance(error, raftcs.OutcomeUnknown)
            self.assert_same(pickle.loads(pickle.dumps(error)), error)

    def test_a_pool_raises_what_its_worker_raised(self):
        with multiprocessing.get_context("spawn").Pool(1) as pool:
            with self.assertRaises(kv.VersionForgotten) as raised:
                pool.apply(fail, (kv.VersionForgotten,))
        self.assert_same(raised.exception, made(kv.VersionForgotten))


if __name__ == "__main__":
    unittest.main()
