"""Commands of the reference plugin kv, for both kinds of client.

A command is a msgpack array whose first item is its name (plugins/kv/README.md). Keys and values
are bytes; str is taken as UTF-8. Kv and AsyncKv have the same methods; what they share is how a
payload is made and how an answer is read (_kv_calls.py). For the `name` of what writes see
Client.submit; for `max_age` and `min_index`, a version, of what reads, Client.query.
"""
from __future__ import annotations

from typing import Any, AsyncIterator, Iterator, Mapping, Optional, Sequence, Tuple

from ._kv_calls import (Call, Change, Comparison, Entry, Holder, Range, Text, append, cas, delete,
                        delete_prefix, end_of, get, get_entry, holder, incr, latest, leader,
                        page_of, put, range_of, read_change, transact, unwatch, watch)
from ._kv_commands import (COMPARE_FAILED, ELECTION, FORGOTTEN, MALFORMED, NOT_A_NUMBER, NOT_FOUND,
                        NOT_HELD, OK, TOO_LARGE)
from ._kv_refusals import KvError, ServiceTooOld, VersionForgotten
from ._base import name_of_part
from ._events import Reply, ServerRequest  # programs have them from here
from .aio import AsyncClient
from .aio_locks import AsyncElection, AsyncLock
from .client import Client
from .locks import Election, Lock
from .watchers import AsyncWatcher, Watcher

__all__ = ["AsyncElection", "AsyncKv", "AsyncLock", "AsyncWatcher", "COMPARE_FAILED", "Call",
           "Change", "Comparison", "ELECTION", "Election", "Entry", "FORGOTTEN", "Holder", "Kv",
           "KvError", "Lock", "MALFORMED", "NOT_A_NUMBER", "NOT_FOUND", "NOT_HELD", "OK", "Pages",
           "Range", "ServiceTooOld", "TOO_LARGE", "Text", "VersionForgotten", "Watcher", "append",
           "cas", "delete", "delete_prefix", "get", "get_entry", "holder", "incr", "latest",
           "leader", "put", "range_of", "read_change", "transact", "unwatch", "watch"]


class Pages:
    """A range out of the answers that it takes: one ends by its number of keys or of bytes."""

    def __init__(self, limit: int) -> None:
        self.found = Range([], False)
        self.wanted = limit
        self.complete = False

    def add(self, page: Range) -> bytes:
        """Where the next one begins, if more is wanted."""
        self.found = Range(self.found.entries, page.more)
        self.found.entries.extend(page.entries)
        self.wanted -= len(page.entries)
        self.complete = not page.more or not page.entries or self.wanted <= 0
        return b"" if self.complete else page.entries[-1][0] + b"\0"


def _next(page: Sequence[Entry], more: bool) -> Optional[bytes]:
    """Where the next page of a scan begins."""
    return page[-1].key + b"\0" if more and page else None


class Kv:
    """The kv service over a blocking client."""

    def __init__(self, client: Client, service: str = "kv") -> None:
        self.client = client
        self.service = service

    def _run(self, call: Call, timeout: Optional[float], name: Optional[str] = None) -> Any:
        return call.read(self.client.submit(self.service, call.payload, timeout=timeout,
                                            name=name))

    def _ask(self, call: Call, timeout: Optional[float], stale: bool = False,
             max_age: Optional[float] = None, min_index: int = 0,
             own_writes: bool = False) -> Any:
        return call.read(self.client.query(self.service, call.payload, timeout=timeout, stale=stale,
                                           max_age=max_age, min_index=min_index,
                                           own_writes=own_writes))

    def put(self, key: Text, value: Text, timeout: Optional[float] = None, *, bound: bool = False,
            ttl: Optional[float] = None, name: Optional[str] = None) -> int:
        """The version that the key has now. It goes with this client's session if `bound`, and
        after `ttl` seconds."""
        return int(self._run(put(key, value, bound, ttl), timeout, name))

    def transact(self, comparisons: Sequence[Comparison], changes: Mapping[Text, Optional[Text]],
                 timeout: Optional[float] = None, *, name: Optional[str] = None) -> bool:
        """Makes all changes (None: no such key) if all comparisons hold; else none: False."""
        return bool(self._run(transact(comparisons, changes), timeout, name))

    def delete(self, key: Text, timeout: Optional[float] = None, *,
               name: Optional[str] = None) -> bool:
        """Was the key there?"""
        return bool(self._run(delete(key), timeout, name))

    def delete_prefix(self, prefix: Text, timeout: Optional[float] = None, *,
                      name: Optional[str] = None) -> int:
        """How many keys there were; more than 10,000 take several commands."""
        deleted, more, parts = 0, True, 0
        while more:
            parts += 1
            count, more = self._run(delete_prefix(prefix), timeout, name_of_part(name, parts))
            deleted += count
        return deleted

    def cas(self, key: Text, expected: Optional[Text], value: Optional[Text],
            timeout: Optional[float] = None, *, name: Optional[str] = None) -> bool:
        """Sets the key to `value` if it holds `expected`; None is "no such key" in both."""
        return bool(self._run(cas(key, expected, value), timeout, name))

    def incr(self, key: Text, delta: int = 1, timeout: Optional[float] = None, *,
             name: Optional[str] = None) -> int:
        """The number that the key has now."""
        return int(self._run(incr(key, delta), timeout, name))

    def append(self, key: Text, value: Text, timeout: Optional[float] = None, *,
               name: Optional[str] = None) -> int:
        """The version that the key has now."""
        return int(self._run(append(key, value), timeout, name))

    def watch(self, key: Text, prefix: bool = False, timeout: Optional[float] = None,
              from_version: Optional[int] = None) -> None:
        """The present value, then each change, come as server requests; see read_change. For a
        stream of their own see Watcher. With
        `from_version` each change that has it or a later one, instead of the present value; if they
        are not remembered any more: VersionForgotten."""
        self._run(watch(key, prefix, from_version), timeout)

    def unwatch(self, key: Text, prefix: bool = False, timeout: Optional[float] = None) -> None:
        """Ends a watch."""
        self._run(unwatch(key, prefix), timeout)

    def version(self, timeout: Optional[float] = None) -> int:
        """The service's latest. Keys that are read after this are at least as new: watch from it."""
        return int(self._ask(latest(), timeout, False))

    def get(self, key: Text, timeout: Optional[float] = None,
            stale: bool = False, *,
            max_age: Optional[float] = None, min_index: int = 0,
            own_writes: bool = False) -> Optional[bytes]:
        """The value; None: there is no such key."""
        found: Optional[bytes] = self._ask(get(key), timeout, stale, max_age, min_index, own_writes)
        return found

    def get_entry(self, key: Text, timeout: Optional[float] = None,
                  stale: bool = False, *,
                  max_age: Optional[float] = None, min_index: int = 0,
                  own_writes: bool = False) -> Optional[Tuple[bytes, int]]:
        """The value and its version."""
        found: Optional[Tuple[bytes, int]] = self._ask(
            get_entry(key), timeout, stale, max_age, min_index, own_writes)
        return found

    def range(self, first: Text, end: Optional[Text], limit: int = 1000,
              timeout: Optional[float] = None, stale: bool = False, *,
              max_age: Optional[float] = None, min_index: int = 0,
              own_writes: bool = False) -> Range:
        """Keys from `first` to before `end` (None: to the last), at most `limit`. More than 10,000
        take several queries, one after the other."""
        pages = Pages(limit)
        while not pages.complete:
            first = pages.add(self._ask(range_of(first, end, pages.wanted), timeout, stale,
                                        max_age, min_index, own_writes))
        return pages.found

    def scan(self, first: Text = b"", end: Optional[Text] = None, prefix: bool = False,
             timeout: Optional[float] = None, stale: bool = False, *,
             max_age: Optional[float] = None, min_index: int = 0,
             own_writes: bool = False) -> Iterator[Tuple[bytes, bytes]]:
        """All keys from `first` to before `end` (None: to the last) with their values, however
        many; with `prefix` all that begin with `first`. It asks for more as they are read, so they
        are not all of one moment."""
        start: Optional[Text] = first
        last = end_of(first, True) if prefix else end
        while start is not None:
            page, more = self._ask(
                page_of(start, last), timeout, stale, max_age, min_index, own_writes)
            yield from ((entry.key, entry.value) for entry in page)
            start = _next(page, more)

    def holder(self, lock: Text, timeout: Optional[float] = None,
               stale: bool = False, *, own_writes: bool = False) -> Optional[Holder]:
        """Who has a lock; None: nobody."""
        found: Optional[Holder] = self._ask(holder(lock), timeout, stale, own_writes=own_writes)
        return found

    def leader(self, election: Text, timeout: Optional[float] = None,
               stale: bool = False, *, own_writes: bool = False) -> Optional[Holder]:
        """Who leads an election; None: nobody."""
        found: Optional[Holder] = self._ask(leader(election), timeout, stale, own_writes=own_writes)
        return found


class AsyncKv:
    """The kv service over an asyncio client."""

    def __init__(self, client: AsyncClient, service: str = "kv") -> None:
        self.client = client
        self.service = service

    async def _run(self, call: Call, timeout: Optional[float], name: Optional[str] = None) -> Any:
        return call.read(await self.client.submit(self.service, call.payload, timeout=timeout,
                                                  name=name))

    async def _ask(self, call: Call, timeout: Optional[float], stale: bool = False,
                   max_age: Optional[float] = None, min_index: int = 0,
                   own_writes: bool = False) -> Any:
        return call.read(await self.client.query(self.service, call.payload, timeout=timeout,
                                                 stale=stale, max_age=max_age,
                                                 min_index=min_index, own_writes=own_writes))

    async def put(self, key: Text, value: Text, timeout: Optional[float] = None, *,
                  bound: bool = False, ttl: Optional[float] = None,
                  name: Optional[str] = None) -> int:
        """The version that the key has now; see Kv.put."""
        return int(await self._run(put(key, value, bound, ttl), timeout, name))

    async def transact(self, comparisons: Sequence[Comparison],
                       changes: Mapping[Text, Optional[Text]], timeout: Optional[float] = None, *,
                       name: Optional[str] = None) -> bool:
        """Makes all changes (None: no such key) if all comparisons hold; else none: False."""
        return bool(await self._run(transact(comparisons, changes), timeout, name))

    async def delete(self, key: Text, timeout: Optional[float] = None, *,
                     name: Optional[str] = None) -> bool:
        """Was the key there?"""
        return bool(await self._run(delete(key), timeout, name))

    async def delete_prefix(self, prefix: Text, timeout: Optional[float] = None, *,
                            name: Optional[str] = None) -> int:
        """How many keys there were; more than 10,000 take several commands."""
        deleted, more, parts = 0, True, 0
        while more:
            parts += 1
            count, more = await self._run(delete_prefix(prefix), timeout, name_of_part(name, parts))
            deleted += count
        return deleted

    async def cas(self, key: Text, expected: Optional[Text], value: Optional[Text],
                  timeout: Optional[float] = None, *, name: Optional[str] = None) -> bool:
        """Sets the key to `value` if it holds `expected`; None is "no such key" in both."""
        return bool(await self._run(cas(key, expected, value), timeout, name))

    async def incr(self, key: Text, delta: int = 1, timeout: Optional[float] = None, *,
                   name: Optional[str] = None) -> int:
        """The number that the key has now."""
        return int(await self._run(incr(key, delta), timeout, name))

    async def append(self, key: Text, value: Text, timeout: Optional[float] = None, *,
                     name: Optional[str] = None) -> int:
        """The version that the key has now."""
        return int(await self._run(append(key, value), timeout, name))

    async def watch(self, key: Text, prefix: bool = False, timeout: Optional[float] = None,
                    from_version: Optional[int] = None) -> None:
        """The present value, then each change, come as server requests; see Kv.watch."""
        await self._run(watch(key, prefix, from_version), timeout)

    async def unwatch(self, key: Text, prefix: bool = False,
                      timeout: Optional[float] = None) -> None:
        """Ends a watch."""
        await self._run(unwatch(key, prefix), timeout)

    async def version(self, timeout: Optional[float] = None) -> int:
        """The service's latest. Keys that are read after this are at least as new."""
        return int(await self._ask(latest(), timeout, False))

    async def get(self, key: Text, timeout: Optional[float] = None,
                  stale: bool = False, *,
                  max_age: Optional[float] = None, min_index: int = 0,
                  own_writes: bool = False) -> Optional[bytes]:
        """The value; None: there is no such key."""
        found: Optional[bytes] = await self._ask(
            get(key), timeout, stale, max_age, min_index, own_writes)
        return found

    async def get_entry(self, key: Text, timeout: Optional[float] = None,
                        stale: bool = False, *,
                        max_age: Optional[float] = None, min_index: int = 0,
                        own_writes: bool = False) -> Optional[Tuple[bytes, int]]:
        """The value and its version."""
        found: Optional[Tuple[bytes, int]] = await self._ask(
            get_entry(key), timeout, stale, max_age, min_index, own_writes)
        return found

    async def range(self, first: Text, end: Optional[Text], limit: int = 1000,
                    timeout: Optional[float] = None, stale: bool = False, *,
                    max_age: Optional[float] = None, min_index: int = 0,
                    own_writes: bool = False) -> Range:
        """Keys from `first` to before `end` (None: to the last), at most `limit`."""
        pages = Pages(limit)
        while not pages.complete:
            first = pages.add(await self._ask(range_of(first, end, pages.wanted), timeout, stale,
                                              max_age, min_index, own_writes))
        return pages.found

    async def scan(self, first: Text = b"", end: Optional[Text] = None, prefix: bool = False,
                   timeout: Optional[float] = None,
                   stale: bool = False, *,
                   max_age: Optional[float] = None, min_index: int = 0,
                   own_writes: bool = False) -> AsyncIterator[Tuple[bytes, bytes]]:
        """All keys of a range with their values, however many; see Kv.scan."""
        start: Optional[Text] = first
        last = end_of(first, True) if prefix else end
        while start is not None:
            page, more = await self._ask(
                page_of(start, last), timeout, stale, max_age, min_index, own_writes)
            for entry in page:
                yield entry.key, entry.value
            start = _next(page, more)

    async def holder(self, lock: Text, timeout: Optional[float] = None,
                     stale: bool = False, *, own_writes: bool = False) -> Optional[Holder]:
        """Who has a lock; None: nobody."""
        found: Optional[Holder] = await self._ask(
            holder(lock), timeout, stale, own_writes=own_writes)
        return found

    async def leader(self, election: Text, timeout: Optional[float] = None,
                     stale: bool = False, *, own_writes: bool = False) -> Optional[Holder]:
        """Who leads an election; None: nobody."""
        found: Optional[Holder] = await self._ask(
            leader(election), timeout, stale, own_writes=own_writes)
        return found
