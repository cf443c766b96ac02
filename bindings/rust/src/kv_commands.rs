// Made by bindings/gen/generate.py from kv_commands.py: do not edit.

use crate::msgpack::{pack, Value};

pub(crate) const SENTENCES: [&str; 9] = [
    "",
    "no such key",
    "the comparison failed",
    "the value is not a number",
    "unknown or malformed kv command",
    "key or value is too large, or there are too many watches",
    "the lock is not held, or was lost",
    "a key and an election cannot share a name",
    "the changes since this version are no longer retained",
];

/// `since` is the version of the service that knows it.
pub(crate) struct Command {
    pub payload: Vec<u8>,
    pub since: i32,
}

/// "put", key, value: `[version]`
pub(crate) fn put(key: &[u8], value: &[u8]) -> Command {
    let payload = pack("put", &[key.into(), value.into()]);
    Command { payload, since: 1 }
}

/// "put", key, value, bound, ttl_ms: `[version]`
pub(crate) fn put_passing(key: &[u8], value: &[u8], bound: bool, ttl_ms: i64) -> Command {
    let payload = pack("put", &[key.into(), value.into(), bound.into(), ttl_ms.into()]);
    Command { payload, since: 2 }
}

/// "del", key: `[version]`
pub(crate) fn delete(key: &[u8]) -> Command {
    let payload = pack("del", &[key.into()]);
    Command { payload, since: 1 }
}

/// "del", prefix, true: `[version, count, more]`
pub(crate) fn delete_prefix(prefix: &[u8]) -> Command {
    let payload = pack("del", &[prefix.into(), true.into()]);
    Command { payload, since: 2 }
}

/// "cas", key, expected, value: `[version]`
pub(crate) fn cas(key: &[u8], expected: Option<&[u8]>, value: Option<&[u8]>) -> Command {
    let payload = pack("cas", &[key.into(), expected.into(), value.into()]);
    Command { payload, since: 1 }
}

/// "incr", key, delta: `[number, version]`
pub(crate) fn incr(key: &[u8], delta: i64) -> Command {
    let payload = pack("incr", &[key.into(), delta.into()]);
    Command { payload, since: 1 }
}

/// "append", key, value: `[version]`
pub(crate) fn append(key: &[u8], value: &[u8]) -> Command {
    let payload = pack("append", &[key.into(), value.into()]);
    Command { payload, since: 1 }
}

/// "txn", comparisons, changes: `[version]`
pub(crate) fn transact(comparisons: Vec<Value>, changes: Vec<Value>) -> Command {
    let payload = pack("txn", &[Value::Array(comparisons), Value::Array(changes)]);
    Command { payload, since: 2 }
}

/// "watch", key, prefix: nothing
pub(crate) fn watch(key: &[u8], prefix: bool) -> Command {
    let payload = pack("watch", &[key.into(), prefix.into()]);
    Command { payload, since: 1 }
}

/// "watch", key, prefix, version: nothing
pub(crate) fn watch_from(key: &[u8], prefix: bool, version: i64) -> Command {
    let payload = pack("watch", &[key.into(), prefix.into(), version.into()]);
    Command { payload, since: 3 }
}

/// "unwatch", key, prefix: nothing
pub(crate) fn unwatch(key: &[u8], prefix: bool) -> Command {
    let payload = pack("unwatch", &[key.into(), prefix.into()]);
    Command { payload, since: 1 }
}

/// "lock", name, wait: `[fence]`
pub(crate) fn lock(name: &[u8], wait: bool) -> Command {
    let payload = pack("lock", &[name.into(), wait.into()]);
    Command { payload, since: 2 }
}

/// "unlock", name, fence: nothing
pub(crate) fn unlock(name: &[u8], fence: i64) -> Command {
    let payload = pack("unlock", &[name.into(), fence.into()]);
    Command { payload, since: 2 }
}

/// "campaign", name, value, wait: `[fence]`
pub(crate) fn campaign(name: &[u8], value: &[u8], wait: bool) -> Command {
    let payload = pack("campaign", &[name.into(), value.into(), wait.into()]);
    Command { payload, since: 2 }
}

/// "resign", name, fence: nothing
pub(crate) fn resign(name: &[u8], fence: i64) -> Command {
    let payload = pack("resign", &[name.into(), fence.into()]);
    Command { payload, since: 2 }
}

/// "get", key: `[value, version]`
pub(crate) fn get(key: &[u8]) -> Command {
    let payload = pack("get", &[key.into()]);
    Command { payload, since: 1 }
}

/// "range", first, end, limit: `[more, entries]`
pub(crate) fn range(first: &[u8], end: Option<&[u8]>, limit: i64) -> Command {
    let payload = pack("range", &[first.into(), end.into(), limit.into()]);
    Command { payload, since: 1 }
}

/// "holder", name: `[fence, value, waiting]`
pub(crate) fn holder(name: &[u8]) -> Command {
    let payload = pack("holder", &[name.into()]);
    Command { payload, since: 2 }
}

/// "leader", name: `[fence, value, waiting]`
pub(crate) fn leader(name: &[u8]) -> Command {
    let payload = pack("leader", &[name.into()]);
    Command { payload, since: 2 }
}

/// "version": `[oldest, latest]`
pub(crate) fn version() -> Command {
    let payload = pack("version", &[]);
    Command { payload, since: 3 }
}
