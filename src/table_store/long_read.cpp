// long_read.cpp: see long_read.hpp.
#include "table_store/long_read.hpp"

#include <utility>

#include "base/mutant.hpp"
#include "table_store/difference.hpp"

namespace raftcs::store {
namespace {

using SavedKind = SavedRows::Kind;

// Takes the differences of one advance in order, and changes the saved rows to match `newer`.
//
// Each hidden range contains a row of the pinned version, and is erased with its last one. So there
// are never more ranges than rows. They cannot overlap either: a new one ends at any row that is
// equal or already hidden.
class RowSaver {
 public:
  RowSaver(Store& saved, Tree newer) : saved_(saved), newer_(newer) {}

  Status add(const Difference& row) {
    if (entered_ && row.key > entered_->last) RCS_TRY(leave_range());
    if (!entered_)
      if (const std::optional<HiddenRange> range = rows().range_with(row.key))
        entered_ = {.first = std::string(range->first), .last = std::string(range->last)};
    if (entered_ || row.follows_equal_row) RCS_TRY(hide_new_rows());
    if (entered_ || (rows().get(row.key) && !RCS_MUTANT("T33"))) return Status::ok();
    if (row.old_value)
      return saved_.put(SavedRows::key_of(SavedKind::row, row.key), *row.old_value);
    new_rows_ = HiddenRange{.first = new_rows_ ? new_rows_->first : row.key, .last = row.key};
    return Status::ok();
  }

  Status finish() {
    RCS_TRY(hide_new_rows());
    return entered_ ? leave_range() : Status::ok();
  }

 private:
  struct CopiedRange {
    std::string first, last;
  };

  SavedRows rows() const { return SavedRows(saved_.tree()); }

  Status hide_new_rows() {
    if (!new_rows_) return Status::ok();
    const auto [first, last] = *new_rows_;
    new_rows_.reset();
    return saved_.put(SavedRows::key_of(SavedKind::range, last),
                      first == last ? "" : SavedRows::key_of(SavedKind::range, first));
  }

  // Not earlier, because a deleted row that was hidden must not be taken for an old one.
  Status leave_range() {
    const std::optional<Row> row = newer_.first_from(entered_->first);
    const bool is_empty = !row || row->key > entered_->last;
    const std::string key = SavedRows::key_of(SavedKind::range, entered_->last);
    entered_.reset();
    return is_empty ? saved_.erase(key) : Status::ok();
  }

  Store& saved_;
  const Tree newer_;
  std::optional<HiddenRange> new_rows_;  // not hidden yet
  std::optional<CopiedRange> entered_;   // the hidden range that has the latest difference
};

Status erase_saved_before(Store& saved, SavedKind kind, std::string_view key) {
  const std::string first = SavedRows::key_of(kind, "");
  const std::string end = SavedRows::key_of(kind, key);
  size_t entries = 0;
  saved.tree().for_each_from(first, [&](const Row& entry) {
    if (entry.key >= end) return false;
    ++entries;
    return true;
  });
  return saved.erase_from(first, entries);
}

// Saved rows map a whole segment. The old pages of a smaller store need no more address space.
bool is_saving_worthwhile(const Store& store) {
  return store.data_bytes() >= Memory::kSegmentBytes / 2 || !Memory::is_address_space_limited();
}

}  // namespace

std::shared_ptr<LongRead> LongRead::begin(std::shared_ptr<const Version> state) {
  const std::shared_ptr<LongReads> of_store = state->long_reads.lock();
  std::shared_ptr<LongRead> read(new LongRead(std::move(state)));
  if (of_store != nullptr) of_store->add(read);
  return read;
}

ReadView LongRead::view() const {
  const std::scoped_lock lock(mutex_);
  return view_;
}

void LongRead::forget_before(std::string key) {
  const std::scoped_lock lock(mutex_);
  needed_from_ = std::move(key);
}

bool LongRead::has_forgotten_rows() const {
  const std::scoped_lock lock(mutex_);
  const std::optional<Row> first = view_.saved_rows().first_from("");
  return first && first->key < needed_from_;
}

// The view pins its version of `saved`, so it stays right meanwhile, and after a failure.
Status LongRead::advance(std::shared_ptr<const Version> newest, Store& saved) {
  std::unique_lock lock(mutex_);
  const std::shared_ptr<const Version> older = view_.newer;
  const std::string from = needed_from_;
  lock.unlock();

  RCS_TRY(erase_saved_before(saved, SavedKind::row, from));
  RCS_TRY(erase_saved_before(saved, SavedKind::range, from));
  RowSaver saver(saved, newest->tree());
  RCS_TRY(for_each_difference(*older, *newest, from,
                              [&saver](const Difference& row) { return saver.add(row); }));
  RCS_TRY(saver.finish());
  ReadView view{.newer = std::move(newest), .saved = saved.pin()};
  lock.lock();
  std::swap(view_, view);
  lock.unlock();  // releasing the old view may free a whole store
  return Status::ok();
}

// A store that never changes never takes them over, so the ended ones are dropped here.
void LongReads::add(std::weak_ptr<LongRead> read) {
  const std::scoped_lock lock(mutex_);
  std::erase_if(added_, [](const auto& each) { return each.expired(); });
  added_.push_back(std::move(read));
  has_added_ = true;
}

// If its rows cannot be saved, as under `ulimit -v`, a read keeps its pin for good. Forgotten rows
// are freed even without a change, because changes may be waiting for that memory.
void LongReads::advance(Store& store, const IsDue& is_due) {
  if (has_added_) {
    const std::scoped_lock lock(mutex_);
    has_added_ = false;
    for (std::weak_ptr<LongRead>& read : added_) entries_.push_back({.read = std::move(read)});
    added_.clear();
  }
  for (auto entry = entries_.begin(); entry != entries_.end();) {
    const std::shared_ptr<LongRead> read = entry->read.lock();
    const bool is_due_now = read != nullptr &&
                            (is_due(*read->view().newer) || read->has_forgotten_rows()) &&
                            (entry->saved != nullptr || is_saving_worthwhile(store));
    if (read == nullptr || (is_due_now && !advance(store, *read, &entry->saved).is_ok()))
      entry = entries_.erase(entry);
    else
      ++entry;
  }
}

Status LongReads::advance(Store& store, LongRead& read, std::unique_ptr<Store>* saved) {
  if (*saved == nullptr) {
    RCS_ASSIGN(created, Store::create(Content::saved_rows));
    *saved = std::move(created);
  }
  RCS_TRY(read.advance(store.pin(), **saved));
  store.collect_pins();
  while ((*saved)->trim()) continue;  // the view's pin allows only one step of a compaction
  return Status::ok();
}

bool Store::has_long_reads() const { return !long_reads_->empty(); }

// A rebuilt store keeps all of its old memory for one pin. A compaction waits for each old pin.
void Store::advance_long_reads(uint64_t kept_bytes_max) {
  long_reads_->advance(*this, [this, kept_bytes_max](const Version& pinned) {
    return pinned.memory != memory_ || pinned.kept_bytes() > kept_bytes_max ||
           (compaction_ && pinned.number < compaction_->pins_from);
  });
}

}  // namespace raftcs::store
