// overlay.cpp: see overlay.hpp.
#include "tables/overlay.hpp"

#include <algorithm>

#include "base/check.hpp"
#include "store/layout.hpp"
#include "store/store.hpp"

namespace raftcs::tables {
namespace {

constexpr size_t kWriteHeadBytes = 6;  // at most, for the two sizes

int64_t data_bytes_of(std::string_view key, Overlay::Value value) {
  if (!value) return 0;
  return static_cast<int64_t>(store::kRowOverheadBytes + key.size() + value->size());
}

// The part of a row that is stored even beyond the quota: all of a session hook, and of a timer
// the reason for its failure and the number of attempts, which follows its place.
int64_t exempt_bytes_of(std::string_view key, Overlay::Value value) {
  constexpr int64_t kTaskPlaceBytes = 9;
  if (!value) return 0;
  const auto is_timer_at = [key](size_t at) {
    at += store::kSpaceBytes;
    return at < key.size() && key[at] == static_cast<char>(store::TaskKind::timer);
  };
  switch (static_cast<store::Space>(store::number_in(key.substr(0, store::kSpaceBytes)))) {
    case store::Space::hooks:
    case store::Space::failures:
      return data_bytes_of(key, value);
    case store::Space::tasks:
      return is_timer_at(0) ? std::ssize(*value) - kTaskPlaceBytes : data_bytes_of(key, value);
    case store::Space::due:
      return is_timer_at(kTaskPlaceBytes) ? 0 : data_bytes_of(key, value);
    default:
      return 0;
  }
}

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

void Overlay::replace(std::string_view key, Value before, Value value) {
  net_bytes_ += data_bytes_of(key, value) - data_bytes_of(key, before);
  net_exempt_bytes_ += exempt_bytes_of(key, value) - exempt_bytes_of(key, before);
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

uint64_t Overlay::growth_bytes() const {
  return static_cast<uint64_t>(std::max({int64_t{0}, net_bytes_, net_bytes_ - net_exempt_bytes_}));
}

void Overlay::commit(ByteWriter* writes) {
  for (; running_ < changes_.end(); ++running_)
    store::append_write(writes, changes_.at(running_).key, value_at(running_));
  net_bytes_ = net_exempt_bytes_ = 0;
  written_bytes_ = 0;
}

void Overlay::roll_back() {
  gap_high_.clear();
  while (changes_.end() > running_) changes_.pop_back();
  net_bytes_ = net_exempt_bytes_ = 0;
  written_bytes_ = 0;
}

}  // namespace raftcs::tables
