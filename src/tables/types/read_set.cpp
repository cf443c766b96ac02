// read_set.cpp: see read_set.hpp.
#include "tables/types/read_set.hpp"

#include <algorithm>
#include <utility>

#include "base/byte_io.hpp"
#include "table_store/page.hpp"

namespace raftcs::tables {

// A method may ask for a key of any size. Cutting it there changes no comparison with a stored key.
void ReadSet::add(std::string low, std::string high) {
  for (std::string* bound : {&low, &high})
    if (bound->size() > store::kKeyBytesMax + 1) *bound = bound->substr(0, store::kKeyBytesMax + 1);
  if (low >= high) return;
  key_bytes_ += low.size() + high.size();
  ranges_.push_back({std::move(low), std::move(high)});
  if (ranges_.size() > 2 * kReadRangesMax || key_bytes_ > 2 * kReadRangeBytesMax) compact();
}

void ReadSet::compact() {
  std::ranges::sort(ranges_, {}, &Range::low);
  for (bool joins_pairs = false;; joins_pairs = is_widened_ = true) {
    size_t place = 0;
    for (Range& range : std::exchange(ranges_, {})) {
      const bool is_second = joins_pairs && place++ % 2 == 1;
      if (is_second || (!ranges_.empty() && range.low <= ranges_.back().high))
        ranges_.back().high = std::max(ranges_.back().high, range.high);
      else
        ranges_.push_back(std::move(range));
    }
    key_bytes_ = 0;
    for (const Range& range : ranges_) key_bytes_ += range.low.size() + range.high.size();
    if (ranges_.size() <= kReadRangesMax && key_bytes_ <= kReadRangeBytesMax) return;
  }
}

Bytes ReadSet::encode() {
  compact();
  ByteWriter out;
  out.u8(is_widened_ ? 1 : 0);
  for (const Range& range : ranges_) {
    out.text(range.low);
    out.text(range.high);
  }
  return out.take_bytes();
}

ReadSet ReadSet::decode(const Bytes& bytes) {
  ByteReader in(bytes);
  ReadSet reads;
  reads.is_widened_ = in.u8() != 0;
  while (!in.failed() && !in.at_end()) {
    std::string low = in.text();
    reads.add(std::move(low), in.text());
  }
  if (in.failed()) {
    reads.add({}, "\xff");
    reads.is_widened_ = true;
  }
  reads.compact();
  return reads;
}

bool ReadSet::contains(std::string_view key) const {
  const auto range = std::partition_point(ranges_.begin(), ranges_.end(),
                                          [key](const Range& each) { return each.high <= key; });
  return range != ranges_.end() && range->low <= key;
}

}  // namespace raftcs::tables
