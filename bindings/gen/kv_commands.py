"""The commands, queries and refusals of the kv service, as plugins/kv/README.md describes them.
kv.py generates each binding's code from this list.

To add a command, add a line here and then the public function in each language. The shared cases
fail until a case uses the command and every language has it.
"""
from typing import NamedTuple, Tuple


class Refusal(NamedTuple):
    """A reply whose code is not 0."""

    name: str
    code: int
    sentence: str


class Command(NamedTuple):
    """The arguments are those after the command's first word, each `name: type`, with ` = default`
    where it has one. A type with `?` may be nil."""

    name: str
    arguments: str
    reply: str
    word: str = ""  # the command's first word, if it differs from the name
    is_query: bool = False
    since: int = 1  # behaviour version of the service
    results: Tuple[str, ...] = ()  # refusals that are a result for the caller, not an error
    verb: str = ""  # the verb in the shared cases, if it differs from the name


REFUSALS = (
    Refusal("not_found", 1, "no such key"),
    Refusal("compare_failed", 2, "the comparison failed"),
    Refusal("not_a_number", 3, "the value is not a number"),
    Refusal("malformed", 4, "unknown or malformed kv command"),
    Refusal("too_large", 5, "key or value is too large, or there are too many watches"),
    Refusal("not_held", 6, "the lock is not held, or was lost"),
    Refusal("election", 7, "a key and an election cannot share a name"),
    Refusal("forgotten", 8, "the changes since this version are no longer retained"),
)

MISSING = ("not_found",)
FAILED = ("compare_failed",)

COMMANDS = (
    Command("put", "key: bytes, value: bytes", "version"),
    Command("put_passing", "key: bytes, value: bytes, bound: bool = false, ttl_ms: int = 0",
            "version", word="put", since=2, verb="putpassing"),
    Command("delete", "key: bytes", "version", word="del", results=MISSING, verb="del"),
    Command("delete_prefix", "prefix: bytes, is_prefix: true", "version, count, more", word="del",
            since=2, verb="delprefix"),
    Command("cas", "key: bytes, expected: bytes?, value: bytes?", "version", results=FAILED),
    Command("incr", "key: bytes, delta: int = 1", "number, version"),
    Command("append", "key: bytes, value: bytes", "version"),
    Command("transact", "comparisons: list, changes: list", "version", word="txn", since=2,
            results=FAILED),
    Command("watch", "key: bytes, prefix: bool = false", ""),
    Command("watch_from", "key: bytes, prefix: bool, version: int", "", word="watch", since=3,
            verb="watchfrom"),
    Command("unwatch", "key: bytes, prefix: bool = false", ""),
    Command("lock", "name: bytes, wait: bool = true", "fence", since=2),
    Command("unlock", "name: bytes, fence: int", "", since=2),
    Command("campaign", "name: bytes, value: bytes, wait: bool = true", "fence", since=2,
            verb="lead"),
    Command("resign", "name: bytes, fence: int", "", since=2),

    Command("get", "key: bytes", "value, version", is_query=True, results=MISSING),
    Command("range", "first: bytes, end: bytes?, limit: int = 0", "more, entries", is_query=True),
    Command("holder", "name: bytes", "fence, value, waiting", is_query=True, since=2,
            results=MISSING),
    Command("leader", "name: bytes", "fence, value, waiting", is_query=True, since=2,
            results=MISSING, verb="leads"),
    Command("version", "", "oldest, latest", is_query=True, since=3),
)
