// large_reply.hpp: reads a large reply in place, with nodes only for the items that are in use.
//
// A long list or map of the reply is *lazy*: it has an index instead of children. The nodes of its
// small items are *cached*: they are built on demand, and evicted when other items are read. The
// handle of a cached node is therefore one byte of a *page*, which stands for the same path in 256
// consecutive items. The low byte of such a handle is a position, not a generation.
//
// What must hold
//  - The tree is read-only, so building an item again gives the same nodes.
//  - An item is pinned before a pointer to one of its nodes outlives a function of raftcs_value.h.
#pragma once

#include <array>
#include <bitset>
#include <deque>

#include "base/bytes.hpp"
#include "tables/c_values/packed_items.hpp"
#include "tables/c_values/value_pool.hpp"

namespace raftcs::tables::values {

struct HandlePage {
  Value* head = nullptr;  // the handles point into it
  LazyItems* items = nullptr;
  size_t first_position = 0;
  std::string_view path;
  std::bitset<RAFTCS_VALUE_GENERATIONS> is_given;
};

struct LazyItems {
  Value* container;
  PackedItems index;
  std::map<size_t, Value*> pinned{};                             // by position
  std::map<std::pair<size_t, std::string>, HandlePage> pages{};  // by first position and path
  uint64_t built_bytes = 0;
};

// A pool has one for all its replies.
class LargeReply {
 public:
  static constexpr size_t kBytesMin = 16 << 10;

  // As replace(), but shares a large `packed`. Requires: `root` is read-only and empty.
  static Status load(Value* root, const Bytes& packed);
  // Expires the handles and strings. Requires: the parts of the root have expired.
  void clear();

  explicit LargeReply(Pool* pool) : pool_(*pool) {}

  bool contains(std::string_view part) const;
  const char* lend(std::string_view text);  // Requires: contains(text).

  // Returns false if the container needs ordinary children.
  bool make_lazy(Value* container, std::string_view packed);
  Value* item(LazyItems* items, size_t position);

  // These require a cached node.
  void pin(Value* value);
  raftcs_value_t* handle_of_cached(Value* value);

 private:
  Value* build_item(LazyItems* items, size_t position);

  Pool& pool_;
  Bytes packed_;
  std::string strings_;  // those that were read, terminated, at their offsets in the reply
  std::deque<LazyItems> containers_;
  std::array<Value*, 4> recent_{};  // the latest first; a function uses at most three at once
  FreeValues pages_, previous_pages_, free_pages_;  // their heads
};

// As handle_of() and value_of(), but also for cached nodes, so these can allocate.
raftcs_value_t* lasting_handle_of(Value* value);
Value* node_of(raftcs_value_t* handle);

}  // namespace raftcs::tables::values
