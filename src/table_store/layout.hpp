// layout.hpp: the key spaces of a store, and the encoding of a transaction's writes.
//
// Both are stored formats (docs/internals/storage-format.md). A key begins with the number of its
// space. Numbers in keys are big-endian, so that they sort.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/byte_io.hpp"
#include "table_store/page.hpp"

namespace raftcs::store {

enum class Space : uint16_t {
  meta = 0,           // kSchemaKey and kHooksKey
  counts = 1,         // a space -> the number of its rows
  hooks = 2,          // log index, session, TaskKind -> the name of the session's key
  tasks = 3,          // a task -> its place in `due`, and the number of failed attempts
  due = 4,            // clock, deadline in ms, a task -> nothing
  failures = 5,       // a task -> why its last attempt failed
  indexes = 6,        // the catalog, and an index -> the progress of its build
  index_entries = 7,  // tables/types/index_layout.hpp
  imported_keys = 8,  // imported_keys.hpp
  feed = 9,           // feed.hpp
  first_table = 16
};
// A task is a timer or a session hook that waits for another attempt. It begins with its kind.
enum class TaskKind : uint8_t { session_start = 1, session_end = 2, timer = 3 };

constexpr size_t kSpaceBytes = 2;
constexpr std::string_view kSchemaKey("\0\0schema", 8);
// Present once code with session hooks has run. From then on each member records session events.
constexpr std::string_view kHooksKey("\0\0hooks", 7);
// The prefix of the swept keys follows. The value is the next key to visit, without that prefix.
constexpr std::string_view kSweepPrefix("\0\0sweep", 7);

inline void append_number(std::string* key, uint64_t number, size_t bytes = 8) {
  while (bytes-- > 0) key->push_back(static_cast<char>(number >> 8 * bytes));
}
inline uint64_t number_in(std::string_view bytes) {
  uint64_t number = 0;
  for (const char byte : bytes) number = number << 8 | static_cast<uint8_t>(byte);
  return number;
}
inline std::string key_in(Space space, std::string_view rest = {}) {
  std::string key;
  append_number(&key, static_cast<uint16_t>(space), kSpaceBytes);
  return key.append(rest);
}
inline std::string hook_key(uint64_t index, uint64_t session, TaskKind kind) {
  std::string key = key_in(Space::hooks);
  append_number(&key, index);
  append_number(&key, session);
  return key += static_cast<char>(kind);
}

// A write is the key, then 0 for a deletion, or 1 + the value's size and the value.
inline void append_write(ByteWriter* out, std::string_view key,
                         std::optional<std::string_view> value) {
  out->text(key);
  out->varint(value ? value->size() + 1 : 0);
  if (value) out->raw(value->data(), value->size());
}

// False: the writes are malformed, or `visit` returned false.
template <class Visit>
bool for_each_write(const Bytes& writes, const Visit& visit) {
  for (ByteReader in(Bytes::borrow(writes.data(), writes.size())); !in.at_end();) {
    const auto take = [&in](size_t bytes) {
      in.skip(bytes);
      return std::string_view(reinterpret_cast<const char*>(in.peek()) - bytes, bytes);
    };
    const uint64_t key_bytes = in.varint();
    if (key_bytes > kKeyBytesMax || key_bytes > in.remaining()) return false;
    const std::string_view key = take(key_bytes);
    const uint64_t size = in.varint();
    if (in.failed() || size > kValueBytesMax + 1 || size > in.remaining() + 1) return false;
    const auto value = size == 0 ? std::nullopt : std::optional(take(size - 1));
    if (!visit(key, value)) return false;
  }
  return true;
}

// A list of keys, which is not stored. Each has two bytes for its size.
inline void list_key(std::string* list, std::string_view key) {
  append_number(list, key.size(), 2);
  list->append(key);
}

// False: `visit` returned false.
template <class Visit>
bool for_each_listed_key(std::string_view list, const Visit& visit) {
  for (size_t bytes = 0; !list.empty(); list.remove_prefix(2 + bytes)) {
    bytes = number_in(list.substr(0, 2));
    if (!visit(list.substr(2, bytes))) return false;
  }
  return true;
}

inline bool are_valid_writes(const Bytes& writes) {
  return for_each_write(writes, [](auto, auto) { return true; });
}

}  // namespace raftcs::store
