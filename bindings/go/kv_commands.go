// Made by bindings/gen/generate.py from kv_commands.py: do not edit.

//go:build cgo

package raftcs

// What the kv service answers when it refuses: the AppCode of an Error.
const (
	KvNotFound      = 1
	KvCompareFailed = 2
	KvNotANumber    = 3
	KvMalformed     = 4
	KvTooLarge      = 5
	KvNotHeld       = 6
	KvElection      = 7
	KvForgotten     = 8
)

var kvSentences = map[int]string{
	KvNotFound:      "no such key",
	KvCompareFailed: "the comparison failed",
	KvNotANumber:    "the value is not a number",
	KvMalformed:     "unknown or malformed kv command",
	KvTooLarge:      "key or value is too large, or there are too many watches",
	KvNotHeld:       "the lock is not held, or was lost",
	KvElection:      "a key and an election cannot share a name",
	KvForgotten:     "the changes since this version are no longer retained",
}

// kvCommand has the version of the service that knows it, and the refusals that are no errors.
type kvCommand struct {
	payload []byte
	since   int
	results []int
}

// "put", key, value: [version]
func kvPut(key []byte, value []byte) kvCommand {
	return kvCommand{pack("put", key, value), 1, nil}
}

// "put", key, value, bound, ttl_ms: [version]
func kvPutPassing(key []byte, value []byte, bound bool, ttlMs int64) kvCommand {
	return kvCommand{pack("put", key, value, bound, ttlMs), 2, nil}
}

// "del", key: [version]
func kvDelete(key []byte) kvCommand {
	return kvCommand{pack("del", key), 1, []int{KvNotFound}}
}

// "del", prefix, true: [version, count, more]
func kvDeletePrefix(prefix []byte) kvCommand {
	return kvCommand{pack("del", prefix, true), 2, nil}
}

// "cas", key, expected, value: [version]
func kvCas(key []byte, expected []byte, value []byte) kvCommand {
	return kvCommand{pack("cas", key, orNil(expected), orNil(value)), 1, []int{KvCompareFailed}}
}

// "incr", key, delta: [number, version]
func kvIncr(key []byte, delta int64) kvCommand {
	return kvCommand{pack("incr", key, delta), 1, nil}
}

// "append", key, value: [version]
func kvAppend(key []byte, value []byte) kvCommand {
	return kvCommand{pack("append", key, value), 1, nil}
}

// "txn", comparisons, changes: [version]
func kvTransact(comparisons []any, changes []any) kvCommand {
	return kvCommand{pack("txn", comparisons, changes), 2, []int{KvCompareFailed}}
}

// "watch", key, prefix: nothing
func kvWatch(key []byte, prefix bool) kvCommand {
	return kvCommand{pack("watch", key, prefix), 1, nil}
}

// "watch", key, prefix, version: nothing
func kvWatchFrom(key []byte, prefix bool, version int64) kvCommand {
	return kvCommand{pack("watch", key, prefix, version), 3, nil}
}

// "unwatch", key, prefix: nothing
func kvUnwatch(key []byte, prefix bool) kvCommand {
	return kvCommand{pack("unwatch", key, prefix), 1, nil}
}

// "lock", name, wait: [fence]
func kvLock(name []byte, wait bool) kvCommand {
	return kvCommand{pack("lock", name, wait), 2, nil}
}

// "unlock", name, fence: nothing
func kvUnlock(name []byte, fence int64) kvCommand {
	return kvCommand{pack("unlock", name, fence), 2, nil}
}

// "campaign", name, value, wait: [fence]
func kvCampaign(name []byte, value []byte, wait bool) kvCommand {
	return kvCommand{pack("campaign", name, value, wait), 2, nil}
}

// "resign", name, fence: nothing
func kvResign(name []byte, fence int64) kvCommand {
	return kvCommand{pack("resign", name, fence), 2, nil}
}

// "get", key: [value, version]
func kvGet(key []byte) kvCommand {
	return kvCommand{pack("get", key), 1, []int{KvNotFound}}
}

// "range", first, end, limit: [more, entries]
func kvRange(first []byte, end []byte, limit int64) kvCommand {
	return kvCommand{pack("range", first, orNil(end), limit), 1, nil}
}

// "holder", name: [fence, value, waiting]
func kvHolder(name []byte) kvCommand {
	return kvCommand{pack("holder", name), 2, []int{KvNotFound}}
}

// "leader", name: [fence, value, waiting]
func kvLeader(name []byte) kvCommand {
	return kvCommand{pack("leader", name), 2, []int{KvNotFound}}
}

// "version": [oldest, latest]
func kvVersion() kvCommand {
	return kvCommand{pack("version"), 3, nil}
}
