// raftcs_table_index_rows.hpp: writes changed rows back before an index is read.
//
// Used by raftcs_table_index.hpp. A change through a reference leaves no trace, so only a
// comparison finds it, and comparing every tracked row at every read is quadratic. A command does
// that up to a limit. Beyond it, a read skips the rows that have not been used lately. If such a
// row turns out to have changed, the read may have been wrong, and the command fails.
#ifndef RAFTCS_TABLE_INDEX_ROWS_HPP
#define RAFTCS_TABLE_INDEX_ROWS_HPP

#include <vector>

#include "raftcs_table_copy.hpp"

namespace raftcs::detail::typed {

// The tracked rows of one table.
template <class Row>
class IndexedRows final : public RowObserver {
 public:
  // Whether two rows differ in the fields of an index.
  using Differs = bool (*)(const Row&, const Row&);

  void used(HeldRow& row) override {
    if (row.observed_as == 0) {
      entries_.emplace_back();
      row.observed_as = static_cast<uint32_t>(entries_.size());
      credit_ += kCreditPerStep;
    }
    Entry& entry = entries_[row.observed_as - 1];
    verify(entry);
    entry.row = &row;
    mark_recent(entry);
  }
  void untracked(HeldRow& row) override {
    Entry& entry = entries_[row.observed_as - 1];
    verify(entry);
    entry.row = nullptr;
  }

  // Only the fields of indexes that the command reads are compared.
  void add_index(Differs differs) {
    check_reads();
    indexes_.push_back(differs);
    allowance_ += entries_.size();  // The next read must compare all rows.
  }
  void prepare_read(bool is_boundary) {
    if (entries_.empty()) return;
    credit_ += kCreditPerStep;
    const bool is_complete = spend(allowance_) || (is_boundary && spend(credit_));
    const size_t count = is_complete ? entries_.size() : std::min(entries_.size(), kFirstRows);
    for (size_t at = 0; at < count; ++at) write_back(entries_[at]);
    for (const uint32_t at : recent_)
      if (at >= count) write_back(entries_[at]);
    ++reads_;
    if (recent_.size() > 2 * kRecentRows) trim_recent();
    throw_if_missed();
  }
  // Throws if a read may have missed a change.
  void check_reads() {
    for (Entry& entry : entries_) verify(entry);
    throw_if_missed();
  }

 private:
  // Each read compares the first rows, which a method takes before its loop, and the latest ones.
  static constexpr size_t kFirstRows = 16, kRecentRows = 32;
  static constexpr size_t kAllowance = 2'000'000, kCreditPerStep = 8;  // in comparisons

  struct Entry {
    HeldRow* row = nullptr;       // null while it is not tracked
    std::unique_ptr<Row> stored;  // the library's value
    uint64_t reads = 0;           // so many reads are known to have seen its value
    uint64_t last_use = 0;        // 0: it is not in `recent_`
  };

  bool spend(size_t& budget) const {
    if (budget < entries_.size()) return false;
    budget -= entries_.size();
    return true;
  }
  bool has_changed(Entry& entry) const {
    if (entry.row == nullptr) return false;
    if (entry.row->is_stored_new) {
      if (entry.stored == nullptr) entry.stored.reset(new Row{});
      RowReader(entry.row->stored.data()).get(*entry.stored);
      entry.row->is_stored_new = false;
    }
    for (const Differs differs : indexes_)
      if (differs(*entry.stored, *static_cast<const Row*>(entry.row->object))) return true;
    return false;
  }
  void verify(Entry& entry) {
    if (entry.reads < reads_ && has_changed(entry)) missed_ = entry.row;
    entry.reads = reads_;
  }
  void write_back(Entry& entry) {
    if (has_changed(entry)) {
      if (entry.reads < reads_) missed_ = entry.row;
      entry.row->set_stored(entry.row->table->write_if_changed(*entry.row));
      mark_recent(entry);
    }
    entry.reads = reads_ + 1;
  }
  void mark_recent(Entry& entry) {
    if (entry.last_use == 0) recent_.push_back(entry.row->observed_as - 1);
    entry.last_use = ++uses_;
  }
  void trim_recent() {
    std::nth_element(
        recent_.begin(), recent_.begin() + kRecentRows, recent_.end(),
        [this](uint32_t a, uint32_t b) { return entries_[a].last_use > entries_[b].last_use; });
    for (; recent_.size() > kRecentRows; recent_.pop_back()) entries_[recent_.back()].last_use = 0;
  }
  void throw_if_missed() const {
    if (missed_ == nullptr) return;
    throw std::logic_error(joined(
        {"an index of table '", missed_->table->name(),
         "' may have missed a change through an old reference, because the command holds too many "
         "rows to compare them at each read. Keep the row's key, and call at() again to change "
         "it"}));
  }

  std::vector<Differs> indexes_;
  std::vector<Entry> entries_;
  std::vector<uint32_t> recent_;  // positions in `entries_`
  uint64_t reads_ = 0, uses_ = 0;
  // Both pay for comparing all rows: the first at any read, the second where a scan starts or ends.
  size_t allowance_ = kAllowance, credit_ = 0;
  const HeldRow* missed_ = nullptr;
};

}  // namespace raftcs::detail::typed

#endif
