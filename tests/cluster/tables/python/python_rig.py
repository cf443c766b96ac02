"""A service on the harness whose methods run any function of a test."""
import unittest
import warnings

from rig.table_cluster import raftcs


class Rig:
    """It has the tables `t` and `u`, and the command put(key, row)."""

    def __init__(self, row, key=int, **members):
        self._key = key
        cls = self._service(row, members)
        self.harness = raftcs.Harness(cls)
        self.typed, self.named = self.harness.service(cls), self.harness.service('rows')

    def _service(self, row, members):
        def put(service, ctx, key, row):
            service.t[key] = row
            return row

        def run(service, ctx) -> None:
            self._result = self._function(service)

        def look(service) -> None:
            self._result = self._function(service)

        put.__annotations__ = {'key': self._key, 'row': row, 'return': row}
        return raftcs.service('org.test.rows')(type('Rows', (), {
            't': raftcs.Table(self._key, row), 'u': raftcs.Table(self._key, row),
            'put': raftcs.command(put), 'run': raftcs.command(run), 'look': raftcs.query(look),
            **members}))

    def deploy(self, row, key=None, **members):
        self._key = key or self._key
        self.harness.deploy(self._service(row, members))

    def roll_back(self, row, lost_field):
        with unittest.TestCase().assertWarns(RuntimeWarning) as caught:
            self.deploy(row)
        warning, = caught.warnings
        assert f"'row.{lost_field}' is missing" in str(warning.message), warning

    def run(self, function):
        self._function = function
        self.typed.run()
        return self._result

    def look(self, function):
        self._function = function
        self.typed.look()
        return self._result

    def do(self, source, **names):
        """Runs statements in a command."""
        self.run(lambda it: exec(source, {'self': it, 't': it.t, 'u': it.u, **names}))

    def fill(self, *rows):
        self.run(lambda it: it.t.update(enumerate(rows)))
        return self

    def rows(self, table='t'):
        return self.look(lambda it: dict(getattr(it, table).items()))


class RowTest(unittest.TestCase):
    """An unexpected warning fails the test."""

    def setUp(self):
        warnings.simplefilter('error', RuntimeWarning)

    def fails(self, reason):
        return self.assertRaisesRegex(raftcs.errors.PluginFailed, reason)

    def warns(self, text):
        return self.assertWarnsRegex(RuntimeWarning, text)
