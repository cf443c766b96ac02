// index_scan.hpp: the position of one scan of an index, between its batches.
//
// A write can move a row from the part that a scan has passed to the part ahead. A loop that
// postpones each job would then never end, so a command's scan skips the rows that it has given.
#pragma once

#include <algorithm>
#include <string>
#include <unordered_set>
#include <vector>

#include "tables/rows/row_access.hpp"

namespace raftcs::tables {

// Keys of rows have no space here.
class IndexScan {
 public:
  IndexScan(uint32_t index, KeyRange range, bool is_reversed)
      : index_(index), rest_(std::move(range)), is_reversed_(is_reversed) {}

  uint32_t index() const { return index_; }
  bool is_reversed() const { return is_reversed_; }
  const KeyRange& rest() const { return rest_; }
  bool has_given(std::string_view row_key) const {
    return !given_.empty() && given_.contains(std::string(row_key));
  }
  void add_to_batch(const store::Row& entry) {
    batch_.push_back({std::string(entry.key), std::string(row_key_in(entry))});
  }

  // False: the last batch had no such row, and did not begin after it.
  bool continue_after(std::string_view row_key, bool can_rows_move) {
    const auto last = std::ranges::find(batch_, row_key, &Fetched::row_key);
    if (last != batch_.end()) {
      last_row_key_ = row_key;
      if (is_reversed_)
        rest_.high = last->entry;
      else
        rest_.low = last->entry + '\0';
      for (auto used = batch_.begin(); can_rows_move && used <= last; ++used)
        given_.insert(std::move(used->row_key));
    }
    batch_.clear();
    return row_key == last_row_key_;
  }

 private:
  struct Fetched {
    std::string entry, row_key;
  };

  uint32_t index_;
  KeyRange rest_;
  bool is_reversed_;
  std::string last_row_key_;
  std::vector<Fetched> batch_;  // after that row
  std::unordered_set<std::string> given_;
};

}  // namespace raftcs::tables
