// verify.cpp: see verify.hpp.
#include "table_store/verify.hpp"

#include "table_store/digest.hpp"

namespace raftcs::store {
namespace {

// Visits the rows from a key on, and checks the structure of the tree on its way.
template <class Visit>
class VerifyingReader {
 public:
  VerifyingReader(const Version& version, std::string_view from, const Visit& visit)
      : memory_(*version.memory),
        end_(memory_.end_of_segments(version.segments)),
        from_(from),
        visit_(visit) {}

  // Heights fall and keys rise, so the walk ends whatever the pages hold.
  Verdict walk(Offset offset, unsigned parent_height) {
    if (offset % kPageBytes != 0 || !is_block(offset, kPageBytes)) return Verdict::corrupt;
    const auto& page = *reinterpret_cast<const Page*>(memory_.at(offset));
    if (page.height >= parent_height || page.count == 0 ||
        Page::kSlotBytes * page.count > Page::kRoom)
      return Verdict::corrupt;
    for (size_t i = 0; i < page.count; ++i) {
      if (!has_valid_cell(page, i)) return Verdict::corrupt;
      const Verdict verdict = page.height == 0 ? read_row(page.cell(i)) : read_child(page, i);
      if (verdict != Verdict::intact) return verdict;
    }
    return Verdict::intact;
  }

 private:
  bool is_block(Offset offset, uint64_t bytes) const {
    return offset != 0 && offset < end_ && bytes <= end_ - offset &&
           offset % Memory::kSegmentBytes + bytes <= Memory::kSegmentBytes;
  }

  static bool has_valid_cell(const Page& page, size_t i) {
    const size_t place = page.place(i);
    if (place + Cell().bytes() > Page::kRoom || place + page.cell(i).bytes() > Page::kRoom)
      return false;
    return i < page.first() || page.head(i) == page.head_of(page.key(i));
  }

  bool follows_last_row(std::string_view key) const {
    return !last_key_ || is_before(*last_key_, key);
  }

  Verdict read_child(const Page& page, size_t i) {
    const Cell cell = page.cell(i);
    if (cell.value.size() != sizeof(Offset)) return Verdict::corrupt;
    if (i > 0) {
      if (!follows_last_row(cell.key)) return Verdict::corrupt;
      separator_ = cell.key;
    }
    // The leaf before `from_` is checked again, and so the key that separates the two.
    if (!from_.empty() && i + 1 < page.count && has_valid_cell(page, i + 1) &&
        is_before(page.key(i + 1), from_))
      return Verdict::intact;
    return walk(cell.child(), page.height);
  }

  Verdict read_row(const Cell& cell) {
    if (!follows_last_row(cell.key) || is_before(cell.key, separator_)) return Verdict::corrupt;
    last_key_ = cell.key;
    separator_ = {};
    if (cell.is_spilled) {
      const Spill spill = cell.spill();
      if (spill.size > kValueBytesMax || !is_block(spill.offset, sizeof(uint64_t) + spill.size))
        return Verdict::corrupt;
    }
    if (!from_.empty() && is_before(cell.key, from_)) return Verdict::intact;
    from_ = {};
    const Row row{.key = cell.key, .value = value_of(memory_, cell)};
    return visit_(row) ? Verdict::intact : Verdict::stopped;
  }

  const Memory& memory_;
  const Offset end_;
  std::string_view from_;  // empty once it is reached
  const Visit& visit_;
  std::optional<std::string_view> last_key_;
  std::string_view separator_;  // that leads to the next row
};

template <class Visit>
Verdict walk_checked(const Version& version, std::string_view from, const Visit& visit) {
  if (version.root == 0) return Verdict::intact;
  return VerifyingReader<Visit>(version, from, visit).walk(version.root, UINT8_MAX);
}

// The hash comes second, so that it also covers a change while the row was copied.
bool visit_and_hash(const Row& row, const std::function<bool(const Row&)>& visit,
                    uint64_t* hashes) {
  const bool wants_more = visit(row);
  *hashes += row_hash(row.key, row.value);
  return wants_more;
}

}  // namespace

Verdict read_verified(const Version& version, const std::function<bool(const Row&)>& visit) {
  uint64_t row_hashes = 0;
  const Verdict verdict = walk_checked(
      version, "", [&](const Row& row) { return visit_and_hash(row, visit, &row_hashes); });
  if (verdict != Verdict::intact) return verdict;
  return digest_of(row_hashes, version.head) == version.digest ? verdict : Verdict::corrupt;
}

// It merges by itself, because an OldTree would follow pages that are not checked.
Verdict VerifiedRead::resume(const std::function<bool(const Row&)>& visit) {
  const ReadView view = read_->view();
  const SavedRows saved = view.saved_rows();
  std::optional<Row> next_saved = saved.first_from(next_key_);
  std::optional<HiddenRange> next_hidden = saved.range_from(next_key_);
  std::string_view last_key;
  const auto pass = [&](const Row& row) {
    last_key = row.key;
    return visit_and_hash(row, visit, &row_hashes_);
  };
  const auto pass_saved = [&] {
    const Row row = *next_saved;
    next_saved = saved.first_from(key_after(row.key));
    return pass(row);
  };
  Verdict verdict = walk_checked(*view.newer, next_key_, [&](const Row& row) {
    while (next_saved && is_before(next_saved->key, row.key))
      if (!pass_saved()) return false;
    if (next_saved && next_saved->key == row.key) return pass_saved();
    if (next_hidden && is_before(next_hidden->last, row.key))
      next_hidden = saved.range_from(row.key);
    return (next_hidden && !is_before(row.key, next_hidden->first)) || pass(row);
  });
  while (verdict == Verdict::intact && next_saved)
    if (!pass_saved()) verdict = Verdict::stopped;
  if (verdict == Verdict::stopped) {
    next_key_ = key_after(last_key);
    read_->forget_before(next_key_);
  }
  if (verdict != Verdict::intact) return verdict;
  return digest_of(row_hashes_, head()) == read_->digest() ? verdict : Verdict::corrupt;
}

}  // namespace raftcs::store
