"""`import raftcs` leaves asyncio unloaded, and the names that need it work all the same."""
import subprocess
import sys
import textwrap
import unittest


class Imports(unittest.TestCase):
    def check(self, source):
        """A new process, since only the first use of a name imports anything."""
        done = subprocess.run([sys.executable, "-c", textwrap.dedent(source)], text=True,
                              capture_output=True, timeout=100, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_listing_and_probing_the_package_does_not_load_asyncio(self):
        self.check("""
            import sys, raftcs
            assert {"aio", *raftcs.__all__} <= set(dir(raftcs))
            assert not hasattr(raftcs, "AsyncClients")
            assert "asyncio" not in sys.modules""")

    def test_each_way_to_the_asyncio_client_works_first(self):
        for first in ("found = raftcs.AsyncClient", "found = raftcs.aio.AsyncClient",
                      "from raftcs import *; found = AsyncClient",
                      "from raftcs.server import AsyncClient as found",
                      "found = typing.get_type_hints(raftcs.Server.async_client)['return']"):
            with self.subTest(first):
                self.check(f"""
                    import sys, typing, raftcs
                    {first}
                    assert found is sys.modules["raftcs.aio"].AsyncClient""")


if __name__ == "__main__":
    unittest.main()
