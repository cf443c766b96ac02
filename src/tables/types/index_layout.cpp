// index_layout.cpp: see index_layout.hpp.
#include "tables/types/index_layout.hpp"

#include <algorithm>
#include <optional>

#include "tables/types/keys.hpp"

namespace raftcs::tables {
namespace {

// Moves `in` to a slot of the record or tuple that is next. False: it has no such slot.
bool enter_slot(In* in, uint64_t slot) {
  const bool is_tuple = in->next_is_map();
  if (slot >= (is_tuple ? in->map() : in->array())) return false;
  for (uint64_t before = is_tuple ? 2 * slot + 1 : slot; before > 0; --before) in->value();
  return true;
}

size_t key_element_bytes(char kind, std::string_view key) {
  if (key.empty()) return 0;
  if (kind == 'i') {
    const int tag = static_cast<uint8_t>(key.front()) - kZeroTag;
    return std::min(key.size(), static_cast<size_t>(tag < 0 ? -tag : 1 + tag));
  }
  const size_t end = key.find(std::string_view("\0\0", 2));
  return end == std::string_view::npos ? key.size() : end + 2;
}

std::string_view last_key_element(std::string_view kinds, std::string_view stored_key) {
  size_t begin = store::kSpaceBytes, bytes = 0;
  for (const char kind : kinds) {
    begin += bytes;
    bytes = key_element_bytes(kind, stored_key.substr(begin));
  }
  return stored_key.substr(begin, bytes);
}

}  // namespace

// Any value must do, because other code can take a slot that a pending deployment has planned for.
void IndexColumn::append_from_value(std::string_view stored, size_t first_step,
                                    std::string* entry) const {
  In in(stored);
  for (size_t i = first_step; i < steps.size() && !in.rest().starts_with(kNil); ++i) {
    if (enter_slot(&in, steps[i].slot)) continue;
    *entry += steps[i].if_absent;
    return;
  }
  if (in->take_nil()) return entry->push_back(kAbsentColumn);
  entry->push_back(kPresentColumn);
  if (is_decimal) {
    static const Type decimal = type_named("decimal").value_or(Type());
    append_key(decimal, in.value(), KeyUse::whole, entry);
  } else {
    append_scalar_key(&in, entry);
  }
}

bool IndexLayout::equals_but_for_defaults(const IndexLayout& other) const {
  const auto is_same = [](const IndexColumn& a, const IndexColumn& b) {
    constexpr auto kSlot = &IndexColumn::Step::slot;
    return a.key_elements == b.key_elements &&
           std::ranges::equal(a.steps, b.steps, {}, kSlot, kSlot);
  };
  return table == other.table && is_unique == other.is_unique &&
         std::ranges::equal(columns, other.columns, is_same);
}

bool IndexLayout::append_columns(const store::Row& row, std::string* entry) const {
  bool are_all_present = true;
  for (const IndexColumn& column : columns) {
    const size_t begin = entry->size();
    if (column.key_elements.empty()) {
      column.append_from_value(row.value, 0, entry);
    } else {
      entry->push_back(kPresentColumn);
      entry->append(last_key_element(column.key_elements, row.key));
    }
    are_all_present = are_all_present && (*entry)[begin] == kPresentColumn;
  }
  return are_all_present;
}

void IndexLayout::encode(ByteWriter* out) const {
  out->varint(static_cast<uint16_t>(table));
  out->u8(is_unique ? 1 : 0);
  out->varint(columns.size());
  for (const IndexColumn& column : columns) {
    out->text(column.key_elements);
    out->u8(column.is_decimal ? 1 : 0);
    out->varint(column.steps.size());
    for (const IndexColumn::Step& step : column.steps) {
      out->varint(step.slot);
      out->text(step.if_absent);
    }
  }
}

IndexLayout IndexLayout::decode(ByteReader* in) {
  IndexLayout layout{.table = static_cast<store::Space>(in->varint()), .is_unique = in->u8() != 0};
  for (uint64_t left = in->varint(); left > 0 && !in->failed(); --left) {
    IndexColumn column{.key_elements = in->text(), .is_decimal = in->u8() != 0};
    for (uint64_t steps = in->varint(); steps > 0 && !in->failed(); --steps)
      column.steps.push_back({.slot = in->varint(), .if_absent = in->text()});
    layout.columns.push_back(std::move(column));
  }
  return layout;
}

std::string index_entry_value(std::string_view stored_key) {
  const size_t bytes = stored_key.size() - store::kSpaceBytes;
  std::string value;
  store::append_number(&value, bytes, bytes <= UINT8_MAX ? 1 : 2);
  return value;
}

std::string_view row_key_in(const store::Row& entry) {
  return entry.key.substr(entry.key.size() - store::number_in(entry.value));
}

}  // namespace raftcs::tables
