// recent_values.hpp: counts the unique values that the changes of an overlay may have added.
//
// A scan of an overlay must first sort all its changes. A value that was added only once needs
// none.
#pragma once

#include <deque>
#include <unordered_map>

#include "rsm/hash.hpp"
#include "tables/rows/overlay.hpp"

namespace raftcs::tables {

class RecentValues {
 public:
  void add(std::string_view value, const Overlay& rows) {
    added_.push_back({hash_of(value), rows.changes().end()});
    ++counts_[added_.back().hash];
  }
  bool was_added_once(std::string_view value) const { return counts_.at(hash_of(value)) == 1; }

  void forget_applied(const Overlay& rows) {
    const Changes& changes = rows.changes();
    const bool is_empty = changes.begin() == changes.end();
    for (; !added_.empty() && (is_empty || added_.front().end <= changes.begin());
         added_.pop_front())
      if (const auto count = counts_.find(added_.front().hash); --count->second == 0)
        counts_.erase(count);
  }

 private:
  struct Added {
    uint64_t hash;
    Changes::Position end;  // its change is before this
  };
  static uint64_t hash_of(std::string_view value) {
    return rsm::hash64(0, value.data(), value.size());
  }

  std::deque<Added> added_;
  std::unordered_map<uint64_t, uint64_t> counts_;
};

}  // namespace raftcs::tables
