// index_scan.hpp: the position of one scan of an index, between its batches.
//
// A write can move a row from the part that a scan has passed to the part ahead. A loop that
// postpones each job would then never end, so such rows are skipped.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "tables/row_access.hpp"

namespace raftcs::tables {

class IndexScan {
 public:
  using Entries = std::vector<IndexWriter::Entry>;

  // `removed` is IndexWriter::removed_entries(), here and below.
  IndexScan(uint32_t index, KeyRange range, bool is_reversed, const Entries& removed)
      : index_(index),
        range_(std::move(range)),
        is_reversed_(is_reversed),
        removals_seen_(removed.size()) {}

  uint32_t index() const { return index_; }
  bool is_reversed() const { return is_reversed_; }

  // Keys of rows have no space. False: the last batch had no such row, and did not begin after it.
  bool continue_after(std::string_view row_key, const Entries& removed);
  KeyRange rest() const;
  bool has_passed(std::string_view row_key) const { return moved_rows_.contains(row_key); }
  void add_to_batch(const store::Row& entry) {
    batch_.push_back({std::string(entry.key), std::string(entry.value)});
  }

 private:
  uint32_t index_;
  KeyRange range_;
  bool is_reversed_;
  size_t removals_seen_;
  IndexWriter::Entry position_{};  // the last entry that was used
  Entries batch_;                  // those that were fetched after it
  std::set<std::string, std::less<>> moved_rows_;
};

}  // namespace raftcs::tables
