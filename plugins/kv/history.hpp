// history.hpp: recent changes, so that a watch can start in the past. Since behaviour version 3.
//
// Invariant: either all changes from a position on are retained, or the gap is detectable. They are
// stored in blocks that snapshots share; a shared block is never appended to.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "raftcs_plugin.hpp"
#include "store.hpp"

namespace kv {

// The version of a change, and its number among those that have the same one.
using Place = std::pair<uint64_t, uint64_t>;

struct Change {
  Change(Place at, std::string_view of, ValuePtr to) : place(at), key(of), value(std::move(to)) {}
  Place place;
  std::string key;
  ValuePtr value;  // none: deleted
};

class History {
 public:
  bool has_begun() const { return last_forgotten_ != Place{}; }
  void begin(uint64_t version) { last_ = last_forgotten_ = {version - 1, UINT64_MAX}; }

  void add(std::string_view key, const ValuePtr& value, uint64_t version);
  // Call this before copying the history for a snapshot, which is read concurrently with apply.
  void share() { shared_blocks_ = blocks_.size(); }

  // Calls tell(change) from that position on, until it returns false. True: it reached the end.
  template <class F>
  bool each_from(const Place from, F&& tell) const {
    const auto ends_before = [&](const auto& block) { return block->back().place < from; };
    auto block = std::partition_point(blocks_.begin(), blocks_.end(), ends_before);
    for (; block != blocks_.end(); ++block) {
      auto change = (*block)->begin() + (block == blocks_.begin() ? forgotten_in_first_ : 0);
      change = std::partition_point(change, (*block)->end(),
                                    [&](const Change& each) { return each.place < from; });
      for (; change != (*block)->end(); ++change)
        if (!tell(*change)) return false;
    }
    return true;
  }
  // Whether every change from this position on is retained.
  bool remembers(const Place& place) const { return has_begun() && place > last_forgotten_; }
  uint64_t oldest_version() const { return last_forgotten_.first + 1; }

  uint64_t digest() const { return digest_; }  // 0 when nothing is remembered
  // A value that is still current is written as a reference to its key, and shared again on
  // reading.
  void write(const Values& values, raftcs_sm::Writer& out) const;
  void read(const Store& store, raftcs_sm::Reader& in);

 private:
  using Block = std::vector<Change>;

  void append(Place place, std::string_view key, const ValuePtr& value);
  void forget_oldest();

  std::deque<std::shared_ptr<Block>> blocks_;  // none is empty
  ptrdiff_t forgotten_in_first_ = 0;
  size_t shared_blocks_ = 0;  // this many leading blocks must not change
  size_t bytes_in_last_ = 0;
  Place last_;  // of the last change
  Place last_forgotten_;
  uint64_t count_ = 0;
  size_t bytes_ = 0;
  uint64_t digest_ = 0;
};

}  // namespace kv
