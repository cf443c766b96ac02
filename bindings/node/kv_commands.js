// Made by bindings/gen/generate.py from kv_commands.py: do not edit.
'use strict';

const { bytesOf, pack } = require('./msgpack.js');

/** What the service answers when it refuses: the appCode of an error. */
const kvCode = Object.freeze({
  NOT_FOUND: 1,
  COMPARE_FAILED: 2,
  NOT_A_NUMBER: 3,
  MALFORMED: 4,
  TOO_LARGE: 5,
  NOT_HELD: 6,
  ELECTION: 7,
  FORGOTTEN: 8,
});

const sentences = {
  1: 'no such key',
  2: 'the comparison failed',
  3: 'the value is not a number',
  4: 'unknown or malformed kv command',
  5: 'key or value is too large, or there are too many watches',
  6: 'the lock is not held, or was lost',
  7: 'a key and an election cannot share a name',
  8: 'the changes since this version are no longer retained',
};

/** `since`: version of the service; `results`: refusals that are no errors. */
const command = (items, since = 1, ...results) => ({ payload: pack(items), since, results });

const commands = {
  // "put", key, value: [version]
  put: (key, value) => command(['put', bytesOf(key), bytesOf(value)]),
  // "put", key, value, bound, ttl_ms: [version]
  putPassing: (key, value, bound = false, ttlMs = 0) =>
    command(['put', bytesOf(key), bytesOf(value), bound, ttlMs], 2),
  // "del", key: [version]
  delete: (key) => command(['del', bytesOf(key)], 1, 1),
  // "del", prefix, true: [version, count, more]
  deletePrefix: (prefix) => command(['del', bytesOf(prefix), true], 2),
  // "cas", key, expected, value: [version]
  cas: (key, expected, value) =>
    command(['cas', bytesOf(key), bytesOf(expected), bytesOf(value)], 1, 2),
  // "incr", key, delta: [number, version]
  incr: (key, delta = 1) => command(['incr', bytesOf(key), delta]),
  // "append", key, value: [version]
  append: (key, value) => command(['append', bytesOf(key), bytesOf(value)]),
  // "txn", comparisons, changes: [version]
  transact: (comparisons, changes) => command(['txn', comparisons, changes], 2, 2),
  // "watch", key, prefix: nothing
  watch: (key, prefix = false) => command(['watch', bytesOf(key), prefix]),
  // "watch", key, prefix, version: nothing
  watchFrom: (key, prefix, version) => command(['watch', bytesOf(key), prefix, version], 3),
  // "unwatch", key, prefix: nothing
  unwatch: (key, prefix = false) => command(['unwatch', bytesOf(key), prefix]),
  // "lock", name, wait: [fence]
  lock: (name, wait = true) => command(['lock', bytesOf(name), wait], 2),
  // "unlock", name, fence: nothing
  unlock: (name, fence) => command(['unlock', bytesOf(name), fence], 2),
  // "campaign", name, value, wait: [fence]
  campaign: (name, value, wait = true) =>
    command(['campaign', bytesOf(name), bytesOf(value), wait], 2),
  // "resign", name, fence: nothing
  resign: (name, fence) => command(['resign', bytesOf(name), fence], 2),
  // "get", key: [value, version]
  get: (key) => command(['get', bytesOf(key)], 1, 1),
  // "range", first, end, limit: [more, entries]
  range: (first, end, limit = 0) => command(['range', bytesOf(first), bytesOf(end), limit]),
  // "holder", name: [fence, value, waiting]
  holder: (name) => command(['holder', bytesOf(name)], 2, 1),
  // "leader", name: [fence, value, waiting]
  leader: (name) => command(['leader', bytesOf(name)], 2, 1),
  // "version": [oldest, latest]
  version: () => command(['version'], 3),
};

module.exports = { commands, kvCode, sentences };
