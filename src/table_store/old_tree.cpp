// old_tree.cpp: see old_tree.hpp.
#include "table_store/old_tree.hpp"

#include <algorithm>

namespace raftcs::store {
namespace {

std::optional<Row> without_kind(SavedRows::Kind kind, const std::optional<Row>& entry) {
  if (!entry || entry->key.front() != static_cast<char>(kind)) return std::nullopt;
  return Row{.key = entry->key.substr(SavedRows::kKindBytes), .value = entry->value};
}

}  // namespace

std::optional<std::string_view> SavedRows::get(std::string_view key) const {
  return entries_ ? entries_->get(key_of(Kind::row, key)) : std::nullopt;
}

std::optional<Row> SavedRows::first_of(Kind kind, std::string_view key) const {
  return entries_ ? without_kind(kind, entries_->first_from(key_of(kind, key))) : std::nullopt;
}

std::optional<Row> SavedRows::last_before(std::string_view key) const {
  if (!entries_) return std::nullopt;
  return without_kind(Kind::row, entries_->last_before(key_of(Kind::row, key)));
}

std::optional<HiddenRange> SavedRows::range_from(std::string_view key) const {
  const std::optional<Row> entry = first_of(Kind::range, key);
  if (!entry) return std::nullopt;
  return HiddenRange{.first = entry->value.empty() ? entry->key : entry->value.substr(kKindBytes),
                     .last = entry->key};
}

std::optional<HiddenRange> SavedRows::range_with(std::string_view key) const {
  const std::optional<HiddenRange> range = range_from(key);
  return range && range->first <= key ? range : std::nullopt;
}

std::optional<std::string_view> OldTree::get(std::string_view key) const {
  if (const std::optional<std::string_view> value = saved_.get(key)) return value;
  return saved_.range_with(key) ? std::nullopt : newer_.get(key);
}

// The search ends at the next saved row, so reading all rows skips each range about once.
std::optional<Row> OldTree::first_from(std::string_view key) const {
  const std::optional<Row> saved = saved_.first_from(key);
  for (std::optional<Row> row = newer_.first_from(key); row && (!saved || row->key < saved->key);) {
    const std::optional<HiddenRange> range = saved_.range_with(row->key);
    if (!range) return row;
    row = newer_.first_from(key_after(range->last));
  }
  return saved;
}

std::optional<Row> OldTree::last_before(std::string_view key) const {
  const std::optional<Row> saved = saved_.last_before(key);
  for (std::optional<Row> row = newer_.last_before(key);
       row && (!saved || row->key > saved->key);) {
    const std::optional<HiddenRange> range = saved_.range_with(row->key);
    if (!range) return row;
    row = newer_.last_before(range->first);
  }
  return saved;
}

std::optional<std::string_view> OldTree::first_change_from(std::string_view key) const {
  const std::optional<Row> row = saved_.first_from(key);
  const std::optional<HiddenRange> range = saved_.range_from(key);
  if (!range) return row ? std::optional(row->key) : std::nullopt;
  const std::string_view hidden = std::max(key, range->first);
  return row ? std::min(row->key, hidden) : hidden;
}

}  // namespace raftcs::store
