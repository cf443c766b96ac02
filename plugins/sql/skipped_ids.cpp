// skipped_ids.cpp: see skipped_ids.hpp.
#include "skipped_ids.hpp"

#include <initializer_list>
#include <string>

namespace sql {
namespace {

constexpr char kSkippedFile[] = "skipped-ids";
constexpr size_t kSkippedHeadBytes = 8, kSkippedSlotBytes = 24;

uint64_t table_hash(std::string_view name) {  // FNV-1a of the name in lower case
  uint64_t hash = 0xcbf29ce484222325;
  for (const char c : name)
    hash = (hash ^ static_cast<uint8_t>(c >= 'A' && c <= 'Z' ? c | 0x20 : c)) * 0x100000001b3;
  return hash;
}

std::string little_endian(std::initializer_list<uint64_t> words) {
  std::string bytes;
  for (const uint64_t word : words)
    for (int i = 0; i < 8; ++i) bytes += static_cast<char>(word >> (8 * i));
  return bytes;
}

uint64_t word_at(std::string_view bytes, size_t at) {
  uint64_t word = 0;
  for (size_t i = 8; i-- > 0;) word = word << 8 | static_cast<uint8_t>(bytes.at(at + i));
  return word;
}

}  // namespace

SkippedIds::SkippedIds(const raftcs_sm::Files& files) : files_(files) {
  const auto file = files_.find(kSkippedFile);
  if (!file || file->size() == 0) return;
  const std::string bytes = file->read(0, file->size());
  next_slot_ = word_at(bytes, 0);
  for (size_t at = kSkippedHeadBytes, slot = 0; at < bytes.size();
       at += kSkippedSlotBytes, ++slot) {
    const auto first = static_cast<int64_t>(word_at(bytes, at + 8));
    const Id last{word_at(bytes, at), static_cast<int64_t>(word_at(bytes, at + 16))};
    if (first > last.second) continue;
    ranges_[last] = {first, slot};
    slots_[slot] = last;
  }
}

SkippedIds::Ranges::const_iterator SkippedIds::overlapping(uint64_t table, int64_t first,
                                                           int64_t last) const {
  const auto found = ranges_.lower_bound({table, first});
  const bool overlaps =
      found != ranges_.end() && found->first.first == table && found->second.first <= last;
  return overlaps ? found : ranges_.end();
}

bool SkippedIds::contains(std::string_view table, int64_t id) const {
  return !ranges_.empty() && overlapping(table_hash(table), id, id) != ranges_.end();
}

void SkippedIds::begin() {
  skipped_.clear();
  used_.clear();
}

void SkippedIds::skip(std::string_view table, int64_t first, int64_t last) {
  if (first <= last) skipped_.emplace_back(Id{table_hash(table), first}, last);
}

void SkippedIds::use(std::string_view table, int64_t id) {
  if (!skipped_.empty() || contains(table, id)) used_.emplace_back(table_hash(table), id);
}

void SkippedIds::commit() {
  for (const auto& [first, last] : skipped_) {
    remove(first.first, first.second, last);
    add(first.first, first.second, last);
  }
  for (const auto& [table, id] : used_) remove(table, id, id);
}

void SkippedIds::clear() {
  if (ranges_.empty()) return;
  files_.open(kSkippedFile).truncate(0);
  ranges_.clear();
  slots_.clear();
  next_slot_ = 0;
}

void SkippedIds::add(uint64_t table, int64_t first, int64_t last) {
  const uint64_t slot = std::exchange(next_slot_, (next_slot_ + 1) % kRangesMax);
  files_.open(kSkippedFile).write(0, little_endian({next_slot_}));
  store(slot, table, first, last);
}

void SkippedIds::remove(uint64_t table, int64_t first, int64_t last) {
  for (Ranges::const_iterator found; (found = overlapping(table, first, last)) != ranges_.end();) {
    const Range range = found->second;
    const int64_t range_last = found->first.second;
    store(range.slot, table, range.first, first - 1);  // ids in ranges are positive
    if (last < range_last) add(table, last + 1, range_last);
  }
}

void SkippedIds::store(uint64_t slot, uint64_t table, int64_t first, int64_t last) {
  if (const auto old = slots_.extract(slot)) ranges_.erase(old.mapped());
  files_.open(kSkippedFile)
      .write(kSkippedHeadBytes + slot * kSkippedSlotBytes,
             little_endian({table, static_cast<uint64_t>(first), static_cast<uint64_t>(last)}));
  if (first > last) return;
  ranges_[{table, last}] = {first, slot};
  slots_[slot] = {table, last};
}

}  // namespace sql
