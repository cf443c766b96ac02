// table_index_rows.hpp: writes changed rows back before an index is read.
//
// Used by table_index.hpp. A change through a reference leaves no trace, so each read
// compares the tracked rows. Skipping one could give a wrong answer that nothing detects later,
// because the method may undo its change. A scan can skip the rows that it has yielded, since it
// yields none twice.
#ifndef RAFTCS_TABLE_INDEX_ROWS_HPP
#define RAFTCS_TABLE_INDEX_ROWS_HPP

#include <vector>

#include "table_copy.hpp"

namespace raftcs::detail::typed {

// The tracked rows of one table.
template <class Row>
class IndexedRows final : public RowObserver {
 public:
  // Whether two rows differ in the fields of an index.
  using Differs = bool (*)(const Row&, const Row&);

  void tracked(HeldRow& row) override {
    row.observed_at = static_cast<uint32_t>(entries_.size());
    entries_.push_back({&row, nullptr});
  }
  void untracked(HeldRow& row) override {
    if (row.observed_at < yielded_) move(row, --yielded_);
    move(row, entries_.size() - 1);
    entries_.pop_back();
  }

  void prepare_read(Differs differs, uint64_t scan, HeldRow* yielded) {
    if (scan != 0 && std::exchange(scan_, scan) != scan) yielded_ = 0;
    if (yielded != nullptr && yielded->observed_at >= yielded_) move(*yielded, yielded_++);
    Entry* const end = entries_.data() + entries_.size();
    for (Entry* entry = entries_.data() + (scan != 0 ? yielded_ : 0); entry != end; ++entry) {
      HeldRow& row = *entry->row;
      if (row.is_stored_new) read_stored(*entry);
      if (differs(*entry->stored, *static_cast<const Row*>(row.object)))
        row.set_stored(row.table->write_if_changed(row));
      if (++comparisons_ == kSlowComparisons) warn_of_cost(*row.table);
    }
  }

 private:
  static constexpr uint64_t kSlowComparisons = 10'000'000;

  struct Entry {
    HeldRow* row;
    std::unique_ptr<Row> stored;  // the library's value
  };

  void move(HeldRow& row, size_t to) {
    HeldRow& other = *entries_[to].row;
    std::swap(entries_[row.observed_at], entries_[to]);
    std::swap(row.observed_at, other.observed_at);
  }
  static void read_stored(Entry& entry) {
    if (entry.stored == nullptr) entry.stored.reset(new Row{});
    RowReader(entry.row->stored.data()).get(*entry.stored);
    entry.row->is_stored_new = false;
  }
  [[gnu::cold]] static void warn_of_cost(const RawTable& table) {
    table.call().note(
        joined({"it is slow, because each read of an index compares the rows of '", table.name(),
                "' that at() and [] have returned. In long loops, use put()"}));
  }

  std::vector<Entry> entries_;
  uint64_t scan_ = 0;
  size_t yielded_ = 0;  // That scan has yielded so many of the first entries.
  uint64_t comparisons_ = 0;
};

}  // namespace raftcs::detail::typed

#endif
