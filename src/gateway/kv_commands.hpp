// kv_commands.hpp: the commands and queries of the kv service as bytes.
//
// Made by bindings/gen/generate.py from kv_commands.py: do not edit.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "raftcs_msgpack.hpp"

namespace gateway::kv {

using Bytes = std::string_view;

// "put", key, value: [version]
inline std::string put(Bytes key, Bytes value) { return raftcs::pack("put", key, value); }

// "put", key, value, bound, ttl_ms: [version]
inline std::string put_passing(Bytes key, Bytes value, bool bound, int64_t ttl_ms) {
  return raftcs::pack("put", key, value, bound, ttl_ms);
}

// "del", key: [version]
inline std::string erase(Bytes key) { return raftcs::pack("del", key); }

// "del", prefix, true: [version, count, more]
inline std::string delete_prefix(Bytes prefix) { return raftcs::pack("del", prefix, true); }

// "cas", key, expected, value: [version]
inline std::string cas(Bytes key, std::optional<Bytes> expected, std::optional<Bytes> value) {
  return raftcs::pack("cas", key, expected, value);
}

// "incr", key, delta: [number, version]
inline std::string incr(Bytes key, int64_t delta) { return raftcs::pack("incr", key, delta); }

// "append", key, value: [version]
inline std::string append(Bytes key, Bytes value) { return raftcs::pack("append", key, value); }

// "txn", comparisons, changes: [version]
inline std::string transact(const auto& comparisons, const auto& changes) {
  return raftcs::pack("txn", comparisons, changes);
}

// "watch", key, prefix: nothing
inline std::string watch(Bytes key, bool prefix) { return raftcs::pack("watch", key, prefix); }

// "watch", key, prefix, version: nothing
inline std::string watch_from(Bytes key, bool prefix, int64_t version) {
  return raftcs::pack("watch", key, prefix, version);
}

// "unwatch", key, prefix: nothing
inline std::string unwatch(Bytes key, bool prefix) { return raftcs::pack("unwatch", key, prefix); }

// "lock", name, wait: [fence]
inline std::string lock(Bytes name, bool wait) { return raftcs::pack("lock", name, wait); }

// "unlock", name, fence: nothing
inline std::string unlock(Bytes name, int64_t fence) { return raftcs::pack("unlock", name, fence); }

// "campaign", name, value, wait: [fence]
inline std::string campaign(Bytes name, Bytes value, bool wait) {
  return raftcs::pack("campaign", name, value, wait);
}

// "resign", name, fence: nothing
inline std::string resign(Bytes name, int64_t fence) { return raftcs::pack("resign", name, fence); }

// "get", key: [value, version]
inline std::string get(Bytes key) { return raftcs::pack("get", key); }

// "range", first, end, limit: [more, entries]
inline std::string range(Bytes first, std::optional<Bytes> end, int64_t limit) {
  return raftcs::pack("range", first, end, limit);
}

// "holder", name: [fence, value, waiting]
inline std::string holder(Bytes name) { return raftcs::pack("holder", name); }

// "leader", name: [fence, value, waiting]
inline std::string leader(Bytes name) { return raftcs::pack("leader", name); }

// "version": [oldest, latest]
inline std::string version() { return raftcs::pack("version"); }

}  // namespace gateway::kv
