// index_scan.cpp: see index_scan.hpp.
#include "tables/index_scan.hpp"

#include <algorithm>

namespace raftcs::tables {

bool IndexScan::continue_after(std::string_view row_key, const Entries& removed) {
  const auto row_of = [](const IndexWriter::Entry& entry) {
    return row_key_in({entry.key, entry.value});
  };
  if (const auto used = std::ranges::find(batch_, row_key, row_of); used != batch_.end())
    position_ = std::move(*used);
  batch_.clear();
  if (row_of(position_) != row_key) return false;
  for (; removals_seen_ < removed.size(); ++removals_seen_) {
    const IndexWriter::Entry& entry = removed[removals_seen_];
    if (is_reversed_ ? entry.key >= position_.key && entry.key < range_.high
                     : entry.key >= range_.low && entry.key <= position_.key)
      moved_rows_.emplace(row_of(entry));
  }
  return true;
}

KeyRange IndexScan::rest() const {
  if (position_.key.empty()) return range_;
  if (is_reversed_) return {.low = range_.low, .high = position_.key};
  return {.low = position_.key + '\0', .high = range_.high};
}

}  // namespace raftcs::tables
