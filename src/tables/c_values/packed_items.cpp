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

// The size of the number with which `values` begins, or 0. Most long lists consist of numbers, and
// this is several times as fast as In::value().
inline size_t number_bytes(std::string_view values) {
  constexpr size_t kNumberBytesMax = 9;
  if (values.size() < kNumberBytesMax) return 0;
  const auto tag = static_cast<uint8_t>(values.front());
  if (tag < 0x80 || tag >= 0xe0) return 1;
  return tag >= 0xca && tag <= 0xd3 ? 1 + (size_t{1} << (tag & 3)) : 0;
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
    if (const size_t bytes = is_map ? 0 : number_bytes(in.rest()))
      in.take(bytes);
    else
      items.take_item(&in);
  }
  items.packed_ = packed.substr(0, in->position());
  if (in.failed() || (is_map && !items.index_keys())) return std::nullopt;
  return items;
}

PackedItems::Item PackedItems::at(size_t position) const {
  const std::string_view rest = position != 0 && position == next_.position
                                    ? packed_.substr(next_.offset)
                                    : bytes_from(position);
  Item item{.key = {}, .value = rest.substr(0, key_type_ == nullptr ? number_bytes(rest) : 0)};
  if (item.value.empty()) {
    In in(rest);
    item = take_item(&in);
  }
  next_ = {.position = static_cast<uint32_t>(position + 1),
           .offset = static_cast<uint32_t>(item.value.data() + item.value.size() - packed_.data())};
  return item;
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
