// overlay.cpp: see overlay.hpp.
#include "tables/overlay.hpp"

#include "base/check.hpp"
#include "store/layout.hpp"

namespace raftcs::tables {
namespace {

constexpr size_t kWriteHeadBytes = 6;  // at most, for the two sizes

}  // namespace

void Overlay::rebase(const store::Tree& applied, uint64_t head) {
  RCS_CHECK(undo_.empty());
  applied_ = applied;
  gap_high_.clear();
  std::erase_if(changes_, [head](const auto& each) { return each.second.number <= head; });
}

Overlay::Value Overlay::get(std::string_view key) const {
  const auto change = changes_.find(key);
  if (change == changes_.end()) return applied_->get(key);
  return change->second.value ? Value(*change->second.value) : std::nullopt;
}

std::optional<store::Row> Overlay::first(std::string_view low, std::string_view high) const {
  const bool is_in_gap = low >= gap_low_ && low < gap_high_;
  const std::string_view from = is_in_gap ? gap_high_ : low;
  std::optional<store::Row> row = applied_->first_from(from);
  const std::string* deleted = nullptr;
  for (auto change = changes_.lower_bound(from);
       change != changes_.end() && change->first < high && (!row || change->first <= row->key);
       ++change) {
    if (change->second.value) {
      row = {change->first, *change->second.value};
      break;
    }
    deleted = &change->first;
    if (row && row->key == *deleted) row = applied_->first_from(*deleted + '\0');
  }
  if (deleted != nullptr) {
    if (!is_in_gap) gap_low_ = low;
    gap_high_ = *deleted + '\0';
  }
  return row && row->key < high ? row : std::nullopt;
}

std::optional<store::Row> Overlay::last(std::string_view low, std::string_view high) const {
  const bool is_in_gap = high > gap_low_ && high <= gap_high_;
  const std::string_view before = is_in_gap ? gap_low_ : high;
  std::optional<store::Row> row = applied_->last_before(before);
  const std::string* deleted = nullptr;
  for (auto change = std::make_reverse_iterator(changes_.lower_bound(before));
       change != changes_.rend() && change->first >= low && (!row || change->first >= row->key);
       ++change) {
    if (change->second.value) {
      row = {change->first, *change->second.value};
      break;
    }
    deleted = &change->first;
    if (row && row->key == *deleted) row = applied_->last_before(*deleted);
  }
  if (deleted != nullptr) {
    if (!is_in_gap) gap_high_ = high;
    gap_low_ = *deleted;
  }
  return row && row->key >= low ? row : std::nullopt;
}

void Overlay::set(std::string_view key, Value value) {
  if (value && key >= gap_low_ && key < gap_high_) gap_high_ = key;
  Change change{value ? std::optional<std::string>(*value) : std::nullopt, number_};
  auto at = changes_.lower_bound(key);
  if (at == changes_.end() || at->first != key) {
    at = changes_.emplace_hint(at, key, Change());
    undo_.push_back({at, std::nullopt});
    written_bytes_ += kWriteHeadBytes + key.size();
  } else if (at->second.number != number_) {
    undo_.push_back({at, std::move(at->second)});
    written_bytes_ += kWriteHeadBytes + key.size();
  } else if (at->second.value) {
    written_bytes_ -= at->second.value->size();
  }
  if (value) written_bytes_ += value->size();
  at->second = std::move(change);
}

Bytes Overlay::commit() {
  ByteWriter writes(written_bytes_);
  for (const Undo& each : undo_) {
    const std::optional<std::string>& value = each.at->second.value;
    store::append_write(&writes, each.at->first, value ? Value(*value) : std::nullopt);
  }
  undo_.clear();
  written_bytes_ = 0;
  return writes.take_bytes();
}

void Overlay::roll_back() {
  gap_high_.clear();
  for (Undo& each : undo_) {
    if (each.before)
      each.at->second = std::move(*each.before);
    else
      changes_.erase(each.at);
  }
  undo_.clear();
  written_bytes_ = 0;
}

}  // namespace raftcs::tables
