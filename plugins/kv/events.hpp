// events.hpp: encodes watch events, and watches in snapshots. Private to the watch code.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "../common/msgpack_lite.hpp"
#include "raftcs_plugin.hpp"
#include "watches.hpp"

namespace kv {

// The interval between the batches of a watch that has many events to deliver.
constexpr int64_t kPartEveryNs = 100'000'000;

inline std::string put_event(std::string_view key, const Value& v) {
  msgpack_lite::Writer w;
  return w.array(4).text("put").bytes(key).bytes(v.bytes).integer(number(v.version)).str();
}
inline std::string deleted_event(std::string_view key, uint64_t version) {
  msgpack_lite::Writer w;
  return w.array(4).text("del").bytes(key).nil().integer(number(version)).str();
}

inline bool covers(const Watch& w, std::string_view key) {
  return w.prefix ? key.substr(0, w.key.size()) == w.key : key == w.key;
}

inline void write_watch(const Watch& w, raftcs_sm::Writer& out) {
  out.u64(w.prefix ? 1 : 0);
  out.bytes(w.key);
}
inline Watch read_watch(raftcs_sm::Reader& in) {
  const bool prefix = in.u64() != 0;
  return {prefix, in.bytes()};
}

}  // namespace kv
