// stored_rows.cpp: see stored_rows.hpp.
#include "tables/schema/stored_rows.hpp"

#include <algorithm>
#include <map>
#include <utility>

namespace raftcs::tables {
namespace {

// List items have no identity. A new item continues an old one that looks the same to this code, or
// else the only one with the same first field, which is usually its name. If no item has moved and
// the length is unchanged, the others continue the items at their places.
std::vector<std::string_view> match_items(const Type& item,
                                          const std::vector<std::string_view>& values,
                                          std::vector<std::string_view> old) {
  std::vector<std::string> seen(old.size());
  size_t seen_bytes = 0;
  std::multimap<std::string_view, size_t> by_value;
  std::map<std::string_view, std::optional<size_t>> by_first_field;  // nothing: several have it
  for (size_t i = 0; i < old.size(); ++i) {
    Out out(&seen[i]);
    if (!from_stored(item, old[i], &out)) break;
    seen_bytes += seen[i].size();
    if (seen_bytes > 4 * kDefaultsBytesMax) break;  // no method can have read such a list
    by_value.emplace(seen[i], i);
    if (const std::string_view first = first_field(item, seen[i]); !first.empty())
      if (const auto [known, is_new] = by_first_field.emplace(first, i); !is_new)
        known->second.reset();
  }
  std::vector<std::string_view> matched(values.size());
  bool are_in_place = values.size() == old.size();
  const auto match = [&](size_t i, size_t before) {
    if (!matched[i].empty() || old[before].empty()) return;
    matched[i] = std::exchange(old[before], {});
    are_in_place = are_in_place && i == before;
  };
  for (size_t i = 0; i < values.size() && values.size() == old.size(); ++i)
    if (seen[i] == values[i]) match(i, i);
  for (size_t i = 0; i < values.size(); ++i)
    for (auto same = by_value.lower_bound(values[i]);
         matched[i].empty() && same != by_value.end() && same->first == values[i];
         same = by_value.erase(same))
      match(i, same->second);
  for (size_t i = 0; i < values.size(); ++i)
    if (const auto same = by_first_field.find(first_field(item, values[i]));
        same != by_first_field.end() && same->second)
      match(i, *same->second);
  for (size_t i = 0; i < values.size() && are_in_place; ++i) match(i, i);
  return matched;
}

using StoredEntries = std::map<std::string_view, std::string_view>;

// An entry under a new key continues an equal one whose key is gone, as a moved row does.
// `entries` has the new keys and values in turn.
void follow_renamed_keys(const Type& item, const std::vector<std::string_view>& entries,
                         StoredEntries* old) {
  StoredEntries gone = *old;
  for (size_t i = 0; i < entries.size(); i += 2) gone.erase(entries[i]);
  std::multimap<std::string, std::string_view, std::less<>> by_value;
  size_t seen_bytes = 0;
  for (const auto& [key, stored] : gone) {
    std::string seen;
    Out out(&seen);
    if (seen_bytes > 4 * kDefaultsBytesMax || !from_stored(item, stored, &out)) break;
    seen_bytes += seen.size();
    by_value.emplace(std::move(seen), stored);
  }
  for (size_t i = 0; i < entries.size(); i += 2) {
    const auto same = by_value.lower_bound(entries[i + 1]);
    if (same == by_value.end() || same->first != entries[i + 1]) continue;
    if (old->emplace(entries[i], same->second).second) by_value.erase(same);
  }
}

// A default may be large, and is usually compared with itself.
bool is_same(std::string_view value, std::string_view fallback) {
  return value.data() == fallback.data() || value == fallback;
}

// The number of slots of a stored record.
size_t slot_count(std::string_view stored) {
  const auto tag = static_cast<uint8_t>(stored.empty() ? 0 : stored[0]);
  return (tag & 0xf0) == 0x90 ? tag & 0x0f : In(stored).array();
}

bool record_from_stored(const Type& type, std::string_view stored, Out* out, Layout layout) {
  constexpr size_t kSlotsInline = 32;
  In in(stored);
  const size_t count = in.array();
  std::string_view few[kSlotsInline];
  std::vector<std::string_view> many(count > kSlotsInline ? count : 0);
  std::string_view* const slots = many.empty() ? few : many.data();
  for (size_t slot = 0; slot < count; ++slot) slots[slot] = in.value();
  layout == Layout::by_name ? out->map(type.fields.size()) : out->array(type.fields.size());
  for (const Field& field : type.fields) {
    const bool is_stored = field.slot < count;
    if (!is_stored && out->written_bytes() > kDefaultsBytesMax) return false;
    if (layout == Layout::by_name) out->raw(field.packed_name);
    const std::string_view value =
        is_stored ? slots[field.slot] : std::string_view(type.slot_defaults[field.slot]);
    if (!from_stored(field.type, value, out, layout)) return false;
  }
  return true;
}

// Calls visit(part, name, value) for the items of a stored list, map or tuple, until it returns
// false. `part` is an index into the type's parts, and only a tuple's elements have a name.
template <class Visit>
bool for_each_item(const Type& type, In& in, uint32_t count, const Visit& visit) {
  const bool is_tuple = type.kind == Type::Kind::tuple;
  for (uint32_t i = 0; i < (is_tuple ? 1 : count); ++i) {
    for (size_t part = 0; part < type.parts.size(); ++part) {
      const std::string_view name = is_tuple ? in.value() : std::string_view();
      if (!visit(part, name, in.value())) return false;
    }
  }
  return true;
}

// Whether translating gives a valid value of `to` for each value of `from`.
bool can_hold(const Type& to, const Type& from) {
  const auto has_choice = [&to](const std::string& choice) {
    return std::ranges::find(to.choices, choice) != to.choices.end();
  };
  const auto has_value = [&from](const Field& field) {
    return field.is_dropped || field.fallback ||
           std::ranges::any_of(from.fields, [&field](const Field& each) {
             return each.is_named(field.name) && can_hold(field.type, each.type);
           });
  };
  return has_same_outline(to, from) && std::ranges::all_of(from.choices, has_choice) &&
         std::ranges::equal(to.parts, from.parts, can_hold) &&
         std::ranges::all_of(to.fields, has_value);
}

// Requires: `to` can hold `from`.
void translate_value(const Type& from, const Type& to, std::string_view stored, Out* out) {
  if (out->written_bytes() > kDefaultsBytesMax) return;
  const bool is_record = to.kind == Type::Kind::record;
  if (stored == kNil || (!is_record && to.parts.empty())) {
    out->raw(stored);
    return;
  }
  if (to.kind == Type::Kind::optional)
    return translate_value(from.parts[0], to.parts[0], stored, out);
  In in(stored);
  if (!is_record) {
    const bool is_list = to.kind == Type::Kind::list;
    const uint32_t count = is_list ? in.array() : in.map();
    is_list ? out->array(count) : out->map(count);
    for_each_item(to, in, count, [&](size_t part, std::string_view name, std::string_view value) {
      translate_value(from.parts[part], to.parts[part], value, &out->raw(name));
      return true;
    });
    return;
  }
  const std::vector<std::string_view> slots = in.values(in.array());
  out->array(to.fields.size());
  for (const Field& field : to.fields) {
    const auto same = std::ranges::find_if(from.fields, [&](const Field& each) {
      return each.is_named(field.name) && can_hold(field.type, each.type);
    });
    const auto slot = static_cast<size_t>(same - from.fields.begin());
    if (field.is_dropped)
      out->raw(kNil);
    else if (same == from.fields.end())
      out->raw(field.fallback.value_or(std::string(kNil)));
    else if (slot < slots.size())
      translate_value(same->type, field.type, slots[slot], out);
    else
      translate_value(same->type, field.type, same->fallback.value_or(std::string(kNil)), out);
  }
}

}  // namespace

std::string_view first_field(const Type& type, std::string_view value) {
  if (type.kind == Type::Kind::optional && value != kNil) return first_field(type.parts[0], value);
  if (type.kind != Type::Kind::record || type.fields.empty()) return {};
  In in(value);
  in.map();
  in.text();
  return in.value();
}

bool from_stored(const Type& type, std::string_view stored, Out* out, Layout layout) {
  const bool by_position = layout == Layout::by_position;
  const bool differs = type.has_records || (by_position && type.has_tuples);
  if (!differs || stored == kNil ||
      (by_position && type.is_flat && slot_count(stored) == type.fields.size())) {
    out->raw(stored);
    return true;
  }
  if (type.kind == Type::Kind::optional) return from_stored(type.parts[0], stored, out, layout);
  if (type.kind == Type::Kind::record) return record_from_stored(type, stored, out, layout);
  In in(stored);
  const bool is_list = type.kind == Type::Kind::list;
  const uint32_t count = is_list ? in.array() : in.map();
  is_list || (by_position && type.kind == Type::Kind::tuple) ? out->array(count) : out->map(count);
  return for_each_item(type, in, count,
                       [&](size_t part, std::string_view name, std::string_view value) {
                         if (!by_position) out->raw(name);
                         return from_stored(type.parts[part], value, out, layout);
                       });
}

void to_stored(const Type& type, std::string_view value, std::string_view replaced, Out* out) {
  if (out->written_bytes() > kDefaultsBytesMax) return;
  if (!type.has_records || value == kNil) {
    out->raw(value);
    return;
  }
  if (!type.has_unknown || replaced == kNil) replaced = {};
  if (type.kind == Type::Kind::optional) return to_stored(type.parts[0], value, replaced, out);
  In in(value), before(replaced);  // an empty `before` reads as zero items
  if (type.kind == Type::Kind::record) {
    std::vector<std::string_view> slots = before.values(before.array());
    for (size_t slot = slots.size(); slot < type.slot_defaults.size(); ++slot)
      slots.emplace_back(type.slot_defaults[slot]);
    for (const size_t slot : type.dropped_slots) slots[slot] = kNil;
    const std::vector<std::string_view> pairs = in.values(size_t{2} * in.map());
    std::vector<const Field*> fields(slots.size());
    for (const Field& field : type.fields) fields[field.slot] = &field;
    // After a rollback, rows must not pay for the defaults of the newer code.
    while (!slots.empty() && slots.size() <= type.slot_defaults.size() &&
           fields[slots.size() - 1] == nullptr &&
           is_same(slots.back(), type.slot_defaults[slots.size() - 1]))
      slots.pop_back();
    out->array(slots.size());
    for (size_t slot = 0; slot < slots.size(); ++slot) {
      const Field* field = fields[slot];
      if (field == nullptr)
        out->raw(slots[slot]);
      else
        to_stored(field->type, pairs[2 * static_cast<size_t>(field - type.fields.data()) + 1],
                  slots[slot], out);
    }
  } else if (type.kind == Type::Kind::list) {
    const std::vector<std::string_view> items = in.values(in.array());
    const auto old = match_items(type.parts[0], items, before.values(before.array()));
    out->array(items.size());
    for (size_t i = 0; i < items.size(); ++i) to_stored(type.parts[0], items[i], old[i], out);
  } else {
    StoredEntries old;
    for (uint32_t n = before.map(); n > 0; --n) {
      const std::string_view key = before.value();
      old[key] = before.value();
    }
    const uint32_t count = in.map();
    if (type.kind == Type::Kind::map && !old.empty())
      follow_renamed_keys(type.parts[1], In(in.rest()).values(size_t{2} * count), &old);
    out->map(count);
    for (uint32_t i = 0; i < count; ++i) {
      const std::string_view key = in.value();
      const Type& part = type.parts[type.kind == Type::Kind::tuple ? i : 1];
      to_stored(part, in.value(), old[key], &out->raw(key));
    }
  }
}

std::string unknown_field_in(const Type& code, const Type& schema, std::string_view stored) {
  if (!code.has_unknown || stored == kNil) return {};
  if (code.kind == Type::Kind::optional)
    return unknown_field_in(code.parts[0], schema.parts[0], stored);
  In in(stored);
  std::string found;
  if (code.kind != Type::Kind::record) {
    const uint32_t count = code.kind == Type::Kind::list ? in.array() : in.map();
    for_each_item(code, in, count, [&](size_t part, std::string_view, std::string_view value) {
      found = unknown_field_in(code.parts[part], schema.parts[part], value);
      return found.empty();
    });
    return found;
  }
  for (size_t count = std::min<size_t>(in.array(), schema.fields.size()), slot = 0; slot < count;
       ++slot) {
    const std::string_view value = in.value();
    const Field& field = schema.fields[slot];
    if (field.is_dropped) continue;
    const auto known = std::ranges::find(code.fields, slot, &Field::slot);
    if (known == code.fields.end() && value != code.slot_defaults[slot]) return field.name;
    if (known != code.fields.end()) found = unknown_field_in(known->type, field.type, value);
    if (!found.empty()) return field.name + "." + found;
  }
  return found;
}

void for_each_partial_record(const Type& code, const Type& schema, std::string_view stored,
                             const std::function<void(const PartialRecord&)>& visit) {
  if (!code.has_unknown || stored == kNil) return;
  if (code.kind == Type::Kind::optional)
    return for_each_partial_record(code.parts[0], schema.parts[0], stored, visit);
  In in(stored);
  if (code.kind != Type::Kind::record) {
    const uint32_t count = code.kind == Type::Kind::list ? in.array() : in.map();
    for_each_item(code, in, count, [&](size_t part, std::string_view, std::string_view value) {
      for_each_partial_record(code.parts[part], schema.parts[part], value, visit);
      return true;
    });
    return;
  }
  PartialRecord record{.type = code, .stored = stored};
  const size_t count = std::min<size_t>(in.array(), schema.fields.size());
  for (size_t slot = 0; slot < count; ++slot) {
    const std::string_view value = in.value();
    const auto known = std::ranges::find(code.fields, slot, &Field::slot);
    if (known != code.fields.end()) {
      for_each_partial_record(known->type, schema.fields[slot].type, value, visit);
    } else if (!schema.fields[slot].is_dropped && value != code.slot_defaults[slot]) {
      record.field = schema.fields[slot].name;
      Out(&record.unknown).text(record.field).raw(value);
    }
  }
  Out out(&record.known);
  if (code.slot_defaults.size() > code.fields.size() + code.dropped_slots.size() &&
      from_stored(code, stored, &out))
    visit(record);
}

void clear_dropped_fields(const Type& schema, std::string_view stored, Out* out) {
  const bool is_record = schema.kind == Type::Kind::record;
  if (stored == kNil || (!is_record && schema.parts.empty())) {
    out->raw(stored);
    return;
  }
  if (schema.kind == Type::Kind::optional)
    return clear_dropped_fields(schema.parts[0], stored, out);
  In in(stored);
  if (!is_record) {
    const bool is_list = schema.kind == Type::Kind::list;
    const uint32_t count = is_list ? in.array() : in.map();
    is_list ? out->array(count) : out->map(count);
    for_each_item(schema, in, count,
                  [&](size_t part, std::string_view name, std::string_view value) {
                    clear_dropped_fields(schema.parts[part], value, &out->raw(name));
                    return true;
                  });
    return;
  }
  size_t count = std::min<size_t>(in.array(), schema.fields.size());
  while (count > 0 && schema.fields[count - 1].is_dropped) --count;
  out->array(count);
  for (size_t slot = 0; slot < count; ++slot) {
    const Field& field = schema.fields[slot];
    const std::string_view value = in.value();
    clear_dropped_fields(field.type, field.is_dropped ? kNil : value, out);
  }
}

std::string translate_stored(const Type& from, const Type& to, std::string_view stored) {
  std::string translated;
  Out out(&translated);
  if (can_hold(to, from)) translate_value(from, to, stored, &out);
  return translated.size() > kDefaultsBytesMax ? std::string() : translated;
}

}  // namespace raftcs::tables
