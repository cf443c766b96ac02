"""The commands of the kv service as bytes, and what it answers when it refuses.

Made by bindings/gen/generate.py from kv_commands.py: do not edit.
"""
from __future__ import annotations

from typing import Any, List, Optional

from .msgpack import pack

OK = 0
NOT_FOUND = 1
COMPARE_FAILED = 2
NOT_A_NUMBER = 3
MALFORMED = 4
TOO_LARGE = 5
NOT_HELD = 6
ELECTION = 7
FORGOTTEN = 8

SENTENCES = {
    NOT_FOUND: "no such key",
    COMPARE_FAILED: "the comparison failed",
    NOT_A_NUMBER: "the value is not a number",
    MALFORMED: "unknown or malformed kv command",
    TOO_LARGE: "key or value is too large, or there are too many watches",
    NOT_HELD: "the lock is not held, or was lost",
    ELECTION: "a key and an election cannot share a name",
    FORGOTTEN: "the changes since this version are no longer retained",
}

# Commands that not every version of the service has.
SINCE = {
    "put_passing": 2,
    "delete_prefix": 2,
    "transact": 2,
    "watch_from": 3,
    "lock": 2,
    "unlock": 2,
    "campaign": 2,
    "resign": 2,
    "holder": 2,
    "leader": 2,
    "version": 3,
}


def put(key: bytes, value: bytes) -> bytes:
    # "put", key, value: [version]
    return pack(["put", key, value])


def put_passing(key: bytes, value: bytes, bound: bool, ttl_ms: int) -> bytes:
    # "put", key, value, bound, ttl_ms: [version]
    return pack(["put", key, value, bound, ttl_ms])


def delete(key: bytes) -> bytes:
    # "del", key: [version]
    return pack(["del", key])


def delete_prefix(prefix: bytes) -> bytes:
    # "del", prefix, true: [version, count, more]
    return pack(["del", prefix, True])


def cas(key: bytes, expected: Optional[bytes], value: Optional[bytes]) -> bytes:
    # "cas", key, expected, value: [version]
    return pack(["cas", key, expected, value])


def incr(key: bytes, delta: int) -> bytes:
    # "incr", key, delta: [number, version]
    return pack(["incr", key, delta])


def append(key: bytes, value: bytes) -> bytes:
    # "append", key, value: [version]
    return pack(["append", key, value])


def transact(comparisons: List[Any], changes: List[Any]) -> bytes:
    # "txn", comparisons, changes: [version]
    return pack(["txn", comparisons, changes])


def watch(key: bytes, prefix: bool) -> bytes:
    # "watch", key, prefix: nothing
    return pack(["watch", key, prefix])


def watch_from(key: bytes, prefix: bool, version: int) -> bytes:
    # "watch", key, prefix, version: nothing
    return pack(["watch", key, prefix, version])


def unwatch(key: bytes, prefix: bool) -> bytes:
    # "unwatch", key, prefix: nothing
    return pack(["unwatch", key, prefix])


def lock(name: bytes, wait: bool) -> bytes:
    # "lock", name, wait: [fence]
    return pack(["lock", name, wait])


def unlock(name: bytes, fence: int) -> bytes:
    # "unlock", name, fence: nothing
    return pack(["unlock", name, fence])


def campaign(name: bytes, value: bytes, wait: bool) -> bytes:
    # "campaign", name, value, wait: [fence]
    return pack(["campaign", name, value, wait])


def resign(name: bytes, fence: int) -> bytes:
    # "resign", name, fence: nothing
    return pack(["resign", name, fence])


def get(key: bytes) -> bytes:
    # "get", key: [value, version]
    return pack(["get", key])


def range(first: bytes, end: Optional[bytes], limit: int) -> bytes:
    # "range", first, end, limit: [more, entries]
    return pack(["range", first, end, limit])


def holder(name: bytes) -> bytes:
    # "holder", name: [fence, value, waiting]
    return pack(["holder", name])


def leader(name: bytes) -> bytes:
    # "leader", name: [fence, value, waiting]
    return pack(["leader", name])


def version() -> bytes:
    # "version": [oldest, latest]
    return pack(["version"])
