// verify.cpp: see verify.hpp.
#include "table_store/verify.hpp"

#include "table_store/digest.hpp"

namespace raftcs::store {
namespace {

class VerifyingReader {
 public:
  VerifyingReader(const Version& version, const std::function<bool(const Row&)>& visit)
      : memory_(*version.memory), end_(memory_.end_of_segments(version.segments)), visit_(visit) {}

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

  uint64_t row_hashes() const { return row_hashes_; }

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
    const Row row{.key = cell.key, .value = value_of(memory_, cell)};
    if (!visit_(row)) return Verdict::stopped;
    // After the visit, so that the hash also covers a change while the row was copied.
    row_hashes_ += row_hash(row.key, row.value);
    return Verdict::intact;
  }

  const Memory& memory_;
  const Offset end_;
  const std::function<bool(const Row&)>& visit_;
  std::optional<std::string_view> last_key_;
  std::string_view separator_;  // that leads to the next row
  uint64_t row_hashes_ = 0;
};

}  // namespace

Verdict read_verified(const Version& version, const std::function<bool(const Row&)>& visit) {
  VerifyingReader reader(version, visit);
  if (version.root != 0) {
    const Verdict verdict = reader.walk(version.root, UINT8_MAX);
    if (verdict != Verdict::intact) return verdict;
  }
  const bool matches = digest_of(reader.row_hashes(), version.head) == version.digest;
  return matches ? Verdict::intact : Verdict::corrupt;
}

}  // namespace raftcs::store
