// packed_items.cpp: see packed_items.hpp.
#include "tables/c_values/packed_items.hpp"

#include <algorithm>

#include "tables/types/keys.hpp"

namespace raftcs::tables::values {
namespace {

constexpr size_t kSkippedBytesMax = 64;  // from a mark to an item

uint32_t hash_of_key(std::string_view key) {
  return static_cast<uint32_t>(std::hash<std::string_view>()(key));
}

}  // namespace

std::optional<PackedItems> PackedItems::index(const Type& type, std::string_view packed) {
  if (packed.size() > UINT32_MAX) return std::nullopt;
  const bool is_map = type.kind == Type::Kind::map;
  In in(packed);
  PackedItems items;
  items.key_type_ = is_map ? &type.parts.front() : nullptr;
  items.size_ = is_map ? in.map() : in.array();
  items.marks_.reserve(std::min<size_t>(items.size_, packed.size() / kSkippedBytesMax + 1));
  for (uint32_t i = 0; i < items.size_ && !in.failed(); ++i) {
    const auto offset = static_cast<uint32_t>(in->position());
    if (i == 0 || offset - items.marks_.back().offset > kSkippedBytesMax)
      items.marks_.push_back({.position = i, .offset = offset});
    items.take_item(&in);
  }
  items.packed_ = packed.substr(0, in->position());
  if (in.failed() || (is_map && !items.index_keys())) return std::nullopt;
  return items;
}

PackedItems::Item PackedItems::at(size_t position) const {
  In in(bytes_from(position));
  return take_item(&in);
}

std::optional<size_t> PackedItems::find(std::string_view ordered_key) const {
  const uint32_t hash = hash_of_key(ordered_key);
  auto each = std::ranges::lower_bound(keys_, std::pair(hash, uint32_t{0}));
  for (; each != keys_.end() && each->first == hash; ++each)
    if (ordered_key_at(each->second) == ordered_key) return each->second;
  return std::nullopt;
}

PackedItems::Item PackedItems::take_item(In* in) const {
  const std::string_view key = key_type_ != nullptr ? in->value() : std::string_view();
  return {.key = key, .value = in->value()};
}

std::string_view PackedItems::bytes_from(size_t position) const {
  const Mark mark = *std::prev(std::ranges::upper_bound(marks_, position, {}, &Mark::position));
  In in(packed_.substr(mark.offset));
  for (size_t i = mark.position; i < position; ++i) take_item(&in);
  return in.rest();
}

std::optional<std::string> PackedItems::ordered_key_at(size_t position) const {
  std::string key, ordered;
  if (!canonicalize(*key_type_, In(bytes_from(position)).value(), &key).is_ok())
    return std::nullopt;
  append_key(*key_type_, key, KeyUse::whole, &ordered);
  return ordered;
}

bool PackedItems::index_keys() {
  keys_.reserve(size_);
  for (uint32_t i = 0; i < size_; ++i) {
    const std::optional<std::string> key = ordered_key_at(i);
    if (!key) return false;
    keys_.emplace_back(hash_of_key(*key), i);
  }
  std::ranges::sort(keys_);
  for (size_t i = 1; i < keys_.size(); ++i) {
    const auto [hash, position] = keys_[i];
    if (hash == keys_[i - 1].first && find(ordered_key_at(position).value_or("")) != position)
      return false;
  }
  return true;
}

}  // namespace raftcs::tables::values
