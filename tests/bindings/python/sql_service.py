"""A server for the tests of raftcs.sql; each test has databases of its own."""
import itertools

import raftcs
from rig.cluster import Cluster
from raftcs import sql


class OneServer:
    """One node for all tests of a class."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(1).__enter__()
        cls.addClassCleanup(cls.cluster.__exit__)
        cls.client = raftcs.Client(cls.cluster.endpoints).wait_connected()
        cls.addClassCleanup(cls.client.close)
        cls.numbers = itertools.count(1)

    def create(self):
        """Creates a database and returns the name of its service."""
        name = f"db{next(self.numbers)}"
        self.client.admin("service_create", {"name": name, "type": "org.raftcs.sql"})
        return name

    def connect(self, service=None, **options):
        """Connects to a database, by default a new one. All connections share one client."""
        return sql.connect(self.client, service or self.create(), **options)
