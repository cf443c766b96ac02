// gaps.hpp: key ranges in which the overlay has deleted every row.
//
// A method that takes rows off the end of a range would otherwise pass all its earlier deletions
// again for each row.
#pragma once

#include <algorithm>
#include <map>
#include <string>
#include <string_view>
#include <utility>

namespace raftcs::tables {

class Gaps {
 public:
  struct Gap {  // from `low` up to but not including `high`
    std::string low, high;
  };

  // The known gap around a deleted key, or else that of the key alone.
  Gap around(const std::string& key) const {
    const auto next = highs_.upper_bound(key);
    if (next == highs_.begin() || std::prev(next)->second <= key) return {key, key + '\0'};
    return {std::prev(next)->first, std::prev(next)->second};
  }

  void add(Gap gap) {
    auto at = highs_.upper_bound(gap.low);
    if (at != highs_.begin() && std::prev(at)->second >= gap.low) gap.low = (--at)->first;
    for (; at != highs_.end() && at->first <= gap.high; at = highs_.erase(at))
      gap.high = std::max(gap.high, at->second);
    highs_.emplace(std::move(gap.low), std::move(gap.high));
  }

  void row_added(std::string_view key) {
    auto at = highs_.upper_bound(key);
    if (at == highs_.begin() || (--at)->second <= key) return;
    std::string high = std::exchange(at->second, std::string(key));
    if (at->first == key) highs_.erase(at);
    if (std::string low = std::string(key) + '\0'; low < high)
      highs_.emplace(std::move(low), std::move(high));
  }

  void clear() { highs_.clear(); }

 private:
  std::map<std::string, std::string, std::less<>> highs_;  // by their low ends; none overlap
};

}  // namespace raftcs::tables
