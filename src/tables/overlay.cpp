// overlay.cpp: see overlay.hpp.
#include "tables/overlay.hpp"

#include "base/check.hpp"
#include "store/layout.hpp"

namespace raftcs::tables {
namespace {

constexpr size_t kWriteHeadBytes = 6;  // at most, for the two sizes

}  // namespace

void Overlay::rebase(const store::Tree& applied, uint64_t head) {
  RCS_CHECK(running_ == changes_.end());
  applied_ = applied;
  gap_high_.clear();
  while (changes_.begin() < changes_.end() && changes_.at(changes_.begin()).number <= head)
    changes_.pop_front();
}

Overlay::Value Overlay::value_at(Changes::Position position) const {
  const Changes::Change& change = changes_.at(position);
  return change.is_deletion ? std::nullopt : Value(change.value);
}

Overlay::Value Overlay::get(std::string_view key) const {
  const Changes::Position change = changes_.newest(key);
  return change == 0 ? applied_->get(key) : value_at(change);
}

std::optional<store::Row> Overlay::first(std::string_view low, std::string_view high) const {
  const bool is_in_gap = low >= gap_low_ && low < gap_high_;
  const std::string_view from = is_in_gap ? gap_high_ : low;
  std::optional<store::Row> row = applied_->first_from(from);
  const std::string* deleted = nullptr;
  const Changes::ByKey& changes = changes_.by_key();
  for (auto change = changes.lower_bound(from);
       change != changes.end() && change->first < high && (!row || change->first <= row->key);
       ++change) {
    if (const Value value = value_at(change->second)) {
      row = {change->first, *value};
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
  const Changes::ByKey& changes = changes_.by_key();
  for (auto change = std::make_reverse_iterator(changes.lower_bound(before));
       change != changes.rend() && change->first >= low && (!row || change->first >= row->key);
       ++change) {
    if (const Value value = value_at(change->second)) {
      row = {change->first, *value};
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
  if (const Changes::Position own = running_ == changes_.end() ? 0 : changes_.newest(key);
      own >= running_) {
    Changes::Change& change = changes_.at(own);
    written_bytes_ -= change.value.size();
    change.value = value.value_or("");
    change.is_deletion = !value;
  } else {
    changes_.push_back(key, value.value_or(""), !value, number_);
    written_bytes_ += kWriteHeadBytes + key.size();
  }
  if (value) written_bytes_ += value->size();
}

void Overlay::commit(ByteWriter* writes) {
  for (; running_ < changes_.end(); ++running_)
    store::append_write(writes, changes_.at(running_).key, value_at(running_));
  written_bytes_ = 0;
}

void Overlay::roll_back() {
  gap_high_.clear();
  while (changes_.end() > running_) changes_.pop_back();
  written_bytes_ = 0;
}

}  // namespace raftcs::tables
