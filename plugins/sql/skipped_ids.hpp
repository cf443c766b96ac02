// skipped_ids.hpp: AUTOINCREMENT ids below a table's sequence that no row has ever had.
//
// Transactions reserve ids and commit in any order, so the sequence may have passed a reserved id.
// That id may be used only if another transaction skipped it: otherwise a deleted row may have had
// it. This is replicated state, in the file "skipped-ids" (docs/internals/storage-format.md).
// Forgetting a range is safe, and costs a conflict at worst.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

#include "raftcs_plugin.hpp"

namespace sql {

class SkippedIds {
 public:
  static constexpr uint64_t kRangesMax = 32'768;  // a new one replaces the oldest

  explicit SkippedIds(const raftcs_sm::Files& files);

  // As it was before the running command.
  bool contains(std::string_view table, int64_t id) const;

  // What the running command does takes effect with commit().
  void begin();
  void skip(std::string_view table, int64_t first, int64_t last);
  void use(std::string_view table, int64_t id);
  bool has_changes() const { return !skipped_.empty() || !used_.empty(); }
  void commit();
  void clear();  // instead of commit(), when tables may have other names

 private:
  using Id = std::pair<uint64_t, int64_t>;  // the hash of the table's name, and the id
  struct Range {
    int64_t first;
    uint64_t slot;
  };
  using Ranges = std::map<Id, Range>;  // by their last id; they do not overlap

  Ranges::const_iterator overlapping(uint64_t table, int64_t first, int64_t last) const;
  void add(uint64_t table, int64_t first, int64_t last);
  void remove(uint64_t table, int64_t first, int64_t last);
  void store(uint64_t slot, uint64_t table, int64_t first, int64_t last);

  raftcs_sm::Files files_;
  Ranges ranges_;
  std::map<uint64_t, Id> slots_;
  uint64_t next_slot_ = 0;
  std::vector<std::pair<Id, int64_t>> skipped_;  // the first id, and the last
  std::vector<Id> used_;
};

}  // namespace sql
