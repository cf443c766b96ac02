// overlay.cpp: see overlay.hpp.
#include "tables/rows/overlay.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "table_store/layout.hpp"
#include "table_store/store.hpp"
#include "tables/rows/deferred_hooks.hpp"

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
    case store::Space::meta:
      return is_deferral_key(key) ? data_bytes_of(key, value) : 0;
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
  gaps_.clear();
  while (changes_.begin() < changes_.end() && changes_.at(changes_.begin()).number <= head)
    changes_.pop_front();
}

Overlay::Value Overlay::value_at(Changes::Position position) const {
  const Changes::Change& change = changes_.at(position);
  return change.is_deletion ? std::nullopt : Value(change.value);
}

bool Overlay::has_applied_key_with(std::string_view prefix) const {
  const std::optional<store::Row> row = applied_->first_from(prefix);
  return row && row->key.starts_with(prefix);
}

Bytes Overlay::take_reads() {
  std::optional<ReadSet> reads = std::exchange(reads_, std::nullopt);
  return reads ? reads->encode() : Bytes();
}

Overlay::Value Overlay::get(std::string_view key) const {
  if (reads_) reads_->add_key(key);
  const Changes::Position change = changes_.newest(key);
  return change == 0 ? applied_->get(key) : value_at(change);
}

std::optional<store::Row> Overlay::first(std::string_view low, std::string_view high) const {
  return nearest(low, high, false);
}

std::optional<store::Row> Overlay::last(std::string_view low, std::string_view high) const {
  return nearest(low, high, true);
}

std::optional<store::Row> Overlay::nearest(std::string_view low, std::string_view high,
                                           bool is_reversed) const {
  std::optional<store::Row> found;
  scan(low, high, is_reversed, [&found](const store::Row& row) {
    found = row;
    return false;
  });
  return found;
}

const Changes::ByKey::value_type* Overlay::next_change(std::string_view low, std::string_view high,
                                                       bool is_reversed) const {
  const Changes::ByKey& changes = changes_.by_key();
  auto change = changes.lower_bound(is_reversed ? high : low);
  if (!is_reversed) return change != changes.end() && change->first < high ? &*change : nullptr;
  return change != changes.begin() && (--change)->first >= low ? &*change : nullptr;
}

// A scan that stops early does not depend on the rest of its range.
bool Overlay::scan(std::string_view low, std::string_view high, bool is_reversed,
                   const Visit& visit) const {
  if (!reads_) return visit_range(low, high, is_reversed, visit);
  ReadSet& reads = *reads_;
  std::string_view last;
  const bool has_ended = visit_range(low, high, is_reversed, [&](const store::Row& row) {
    last = row.key;
    return visit(row);
  });
  reads.add(std::string(has_ended || !is_reversed ? low : last),
            has_ended || is_reversed ? std::string(high) : std::string(last) + '\0');
  return has_ended;
}

// Each round visits the applied rows up to the next change, and then that change.
bool Overlay::visit_range(std::string_view low, std::string_view high, bool is_reversed,
                          const Visit& visit) const {
  std::optional<Gaps::Gap> gap;  // the deletions since the last row
  bool wants_more = true;
  const auto give = [&](const store::Row& row) {
    if (gap) {
      gaps_.add(std::move(*gap));
      gap.reset();
    }
    wants_more = visit(row);
    return wants_more;
  };
  for (std::string reached; wants_more && low < high; (is_reversed ? high : low) = reached) {
    const Changes::ByKey::value_type* change = next_change(low, high, is_reversed);
    if (is_reversed) {
      applied_->for_each_before(high, [&](const store::Row& row) {
        return (change != nullptr ? store::is_before(change->first, row.key)
                                  : !store::is_before(row.key, low)) &&
               give(row);
      });
    } else {
      const std::string_view end = change != nullptr ? std::string_view(change->first) : high;
      applied_->for_each_from(
          low, [&](const store::Row& row) { return store::is_before(row.key, end) && give(row); });
    }
    if (change == nullptr || !wants_more) break;
    if (const Value value = value_at(change->second)) {
      give({change->first, *value});
      reached = change->first;
      if (!is_reversed) reached += '\0';
      continue;
    }
    Gaps::Gap passed = gaps_.around(change->first);
    reached = is_reversed ? passed.low : passed.high;
    if (gap)
      (is_reversed ? gap->low : gap->high) = reached;
    else
      gap = std::move(passed);
  }
  if (gap) gaps_.add(std::move(*gap));
  return wants_more;
}

void Overlay::replace(std::string_view key, Value before, Value value) {
  net_bytes_ += data_bytes_of(key, value) - data_bytes_of(key, before);
  net_exempt_bytes_ += exempt_bytes_of(key, value) - exempt_bytes_of(key, before);
  if (value.has_value() != before.has_value() &&
      store::number_in(key.substr(0, store::kSpaceBytes)) >=
          static_cast<uint16_t>(store::Space::first_table))
    net_table_rows_ += value ? 1 : -1;
  if (value && !before) gaps_.row_added(key);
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

[[gnu::flatten]] void Overlay::commit(ByteWriter* writes) {
  for (; running_ < changes_.end(); ++running_)
    store::append_write(writes, changes_.at(running_).key, value_at(running_));
  net_bytes_ = net_exempt_bytes_ = net_table_rows_ = 0;
  written_bytes_ = 0;
}

void Overlay::roll_back() {
  gaps_.clear();
  while (changes_.end() > running_) changes_.pop_back();
  net_bytes_ = net_exempt_bytes_ = net_table_rows_ = 0;
  written_bytes_ = 0;
}

}  // namespace raftcs::tables
