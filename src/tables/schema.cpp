// schema.cpp: see schema.hpp.
#include "tables/schema.hpp"

#include <algorithm>
#include <map>
#include <utility>

namespace raftcs::tables {
namespace {

Status incompatible(const std::string& table, const std::string& path, const std::string& why) {
  return {RAFTCS_ERR_VERSION_MISMATCH,
          "table '" + table + "'" + (path.empty() ? "" : ", field '" + path + "'") + ": " + why};
}

// The same type without the fields of its records, which bind_type() then adds.
Type outline_of(const Type& type) {
  Type outline{type.kind, type.name, type.min, type.max};
  outline.format = type.format;
  outline.choices = type.choices;
  for (const Type& part : type.parts) outline.parts.push_back(outline_of(part));
  return outline;
}

bool has_same_outline(const Type& a, const Type& b) {
  return a.kind == b.kind && a.name == b.name && a.format == b.format &&
         (a.format != Type::Format::fixed_size || a.max == b.max) &&
         std::equal(a.parts.begin(), a.parts.end(), b.parts.begin(), b.parts.end(),
                    has_same_outline);
}

class TableBinder {
 public:
  explicit TableBinder(const std::string& table) : table_(table) {}
  bool has_unknown_choices() const { return has_unknown_choices_; }

  // `is_new`: no row can hold a value of this type yet, so its fields need no defaults.
  Status bind_type(Type* stored, Type* code, const std::string& path, bool is_new) {
    if (!has_same_outline(*stored, *code))
      return incompatible(table_, path,
                          "its type is " + text_of(*stored) + ", and cannot become " +
                              text_of(*code) + ". Add a " + (path.empty() ? "table" : "field") +
                              " of another name instead");
    if (code->kind == Type::Kind::record) return bind_record(stored, code, path, is_new);
    for (const std::string& choice : code->choices)
      if (std::count(stored->choices.begin(), stored->choices.end(), choice) == 0)
        stored->choices.push_back(choice);
    has_unknown_choices_ = has_unknown_choices_ || stored->choices.size() > code->choices.size();
    code->has_records = code->has_unknown = false;
    for (size_t i = 0; i < code->parts.size(); ++i) {
      RCS_TRY(bind_type(&stored->parts[i], &code->parts[i], path, is_new));
      code->has_records = code->has_records || code->parts[i].has_records;
      code->has_unknown = code->has_unknown || code->parts[i].has_unknown;
    }
    return Status::ok();
  }

 private:
  Status bind_record(Type* stored, Type* code, const std::string& path, bool is_new) {
    const std::string prefix = path.empty() ? path : path + ".";
    std::vector<bool> is_bound(stored->fields.size() + code->fields.size());
    code->has_records = true;
    code->has_unknown = false;
    const size_t stored_before = stored->fields.size();
    for (Field& field : code->fields) {
      RCS_TRY(bind_field(&stored->fields, &field, prefix + field.name, is_new));
      if (is_bound[field.slot])
        return incompatible(table_, prefix + field.name,
                            "it is another name of a field that the code also declares");
      is_bound[field.slot] = true;
      code->has_unknown = code->has_unknown || field.type.has_unknown;
    }
    code->slot_defaults.clear();
    for (size_t slot = 0; slot < stored->fields.size(); ++slot) {
      const Field& field = stored->fields[slot];
      code->slot_defaults.push_back(field.fallback.value_or(std::string(kNil)));
      if (is_bound[slot]) continue;
      code->has_unknown = true;
      for (const Field& added : code->fields)
        if (added.slot >= stored_before && !added.other_names.empty())
          return incompatible(table_, prefix + added.name,
                              "its old name '" + added.other_names[0] + "' is not stored, and '" +
                                  field.name + "' is missing from the code. Correct the old " +
                                  "name, or omit it if the field is new");
      if (!field.fallback)
        return incompatible(table_, prefix + field.name,
                            "it is missing from the code, and has no default. Declare its new name "
                            "as a rename, or deploy it with a default before you remove it");
    }
    return Status::ok();
  }

  Status bind_field(std::vector<Field>* stored, Field* field, const std::string& path,
                    bool is_new) {
    std::vector<std::string> names = field->other_names;
    names.insert(names.begin(), field->name);
    const auto matches = [&names](const Field& each) {
      return std::any_of(names.begin(), names.end(),
                         [&](const std::string& name) { return each.is_named(name); });
    };
    if (std::count_if(stored->begin(), stored->end(), matches) > 1)
      return incompatible(table_, path,
                          "its old and its new name are two stored fields, because it was once "
                          "deployed without the rename. Rename the old field to a third name");
    field->slot = static_cast<size_t>(std::find_if(stored->begin(), stored->end(), matches) -
                                      stored->begin());
    const bool is_added = field->slot == stored->size();
    if (is_added && !is_new && !field->fallback)
      return incompatible(table_, path,
                          "it is new, so existing rows need a default for it. Give it one, or "
                          "declare its old name if it was renamed");
    if (is_added) stored->push_back({field->name, {}, outline_of(field->type)});
    Field& known = (*stored)[field->slot];
    if (!known.is_named(field->name))  // tools show the first name
      known.other_names.push_back(std::exchange(known.name, field->name));
    for (const std::string& name : names)
      if (!known.is_named(name)) known.other_names.push_back(name);
    RCS_TRY(bind_type(&known.type, &field->type, path, is_added));
    if (!known.fallback && field->fallback) {
      Out out(&known.fallback.emplace());
      to_stored(field->type, *field->fallback, {}, &out);
    }
    return Status::ok();
  }

  const std::string& table_;
  bool has_unknown_choices_ = false;
};

// Empty if the canonical value is not a record with fields.
std::string_view first_field(const Type& type, std::string_view value) {
  if (type.kind != Type::Kind::record || type.fields.empty()) return {};
  In in(value);
  in.map();
  in.text();
  return in.value();
}

// List items have no identity. A new item continues an old one that looks the same to this code, or
// else the only one with the same first field, which is usually its name. If no item has moved and
// the length is unchanged, the others continue the items at their places.
std::vector<std::string_view> match_items(const Type& item,
                                          const std::vector<std::string_view>& values,
                                          std::vector<std::string_view> old) {
  std::vector<std::string> seen(old.size());
  std::multimap<std::string_view, size_t> by_value;
  std::map<std::string_view, std::optional<size_t>> by_first_field;  // nothing: several have it
  for (size_t i = 0; i < old.size(); ++i) {
    Out out(&seen[i]);
    from_stored(item, old[i], &out);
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

size_t bytes_of_defaults(const Type& type);

size_t bytes_of_defaults(const Field& field) {
  return (field.fallback ? field.fallback->size() : 0) + bytes_of_defaults(field.type);
}

size_t bytes_of_defaults(const Type& type) {
  size_t bytes = 0;
  for (const Type& part : type.parts) bytes += bytes_of_defaults(part);
  for (const Field& field : type.fields) bytes += bytes_of_defaults(field);
  return bytes;
}

// Requires: there is a table.
std::string place_of_largest_defaults(const std::vector<Table>& tables) {
  const auto table = std::ranges::max_element(
      tables, {}, [](const Table& each) { return bytes_of_defaults(each.row); });
  const auto field = std::ranges::max_element(
      table->row.fields, {}, [](const Field& each) { return bytes_of_defaults(each); });
  std::string place = "table '" + table->name + "'";
  if (field != table->row.fields.end()) place += ", field '" + field->name + "'";
  return place;
}

Status check_schema_size(const std::vector<Table>& tables, uint64_t bytes,
                         uint64_t transaction_bytes) {
  constexpr uint64_t kOtherBytes = 32;  // its key and length, and the write of store::kHooksKey
  const uint64_t bytes_max =
      std::clamp<uint64_t>(transaction_bytes, kOtherBytes, store::kValueBytesMax) - kOtherBytes;
  if (bytes <= bytes_max) return Status::ok();
  return {RAFTCS_ERR_TOO_LARGE, "the schema would have " + std::to_string(bytes) +
                                    " bytes, and the limit is " + std::to_string(bytes_max) +
                                    ". Its largest defaults are in " +
                                    place_of_largest_defaults(tables) +
                                    ". Use smaller defaults, and keep large values in rows"};
}

}  // namespace

Result<std::string> bind(std::string_view schema, Definition* code, uint64_t transaction_bytes) {
  RCS_ASSIGN(stored, parse_schema(schema));
  for (Table& table : code->tables) {
    auto known = std::find_if(stored.begin(), stored.end(),
                              [&](const Table& each) { return each.name == table.name; });
    const bool is_new = known == stored.end();
    if (is_new) known = stored.insert(known, {table.name, table.key, outline_of(table.row)});
    if (!has_same_outline(known->key, table.key))
      return incompatible(table.name, {},
                          "its key is " + text_of(known->key) + ", and cannot become " +
                              text_of(table.key) + ". Add a table of another name instead");
    TableBinder binder(table.name);
    RCS_TRY(binder.bind_type(&known->key, &table.key, {}, is_new));
    RCS_TRY(binder.bind_type(&known->row, &table.row, {}, is_new));
    table.has_unknown_choices = binder.has_unknown_choices();
    table.space = static_cast<store::Space>(static_cast<uint16_t>(store::Space::first_table) +
                                            (known - stored.begin()));
  }
  std::string text;
  for (const Table& table : stored)
    text += "table " + table.name + ": " + text_of(table.key) + " -> " +
            text_of(table.row, Detail::stored) + "\n";
  if (text == schema) return text;
  RCS_TRY(check_schema_size(stored, text.size(), transaction_bytes));
  RCS_TRY(parse_schema(text).status());  // the number of tables is limited
  return text;
}

void from_stored(const Type& type, std::string_view stored, Out* out) {
  if (!type.has_records || stored == kNil) return void(out->raw(stored));
  if (type.kind == Type::Kind::optional) return from_stored(type.parts[0], stored, out);
  In in(stored);
  if (type.kind == Type::Kind::record) {
    const std::vector<std::string_view> slots = in.values(in.array());
    out->map(type.fields.size());
    for (const Field& field : type.fields)
      from_stored(field.type,
                  field.slot < slots.size() ? slots[field.slot] : type.slot_defaults[field.slot],
                  &out->text(field.name));
    return;
  }
  if (type.kind == Type::Kind::tuple) {
    out->map(in.map());
    for (const Type& part : type.parts) {
      out->raw(in.value());
      from_stored(part, in.value(), out);
    }
    return;
  }
  const bool is_list = type.kind == Type::Kind::list;
  const uint32_t count = is_list ? in.array() : in.map();
  is_list ? out->array(count) : out->map(count);
  for (uint32_t i = 0; i < count; ++i)
    for (const Type& part : type.parts) from_stored(part, in.value(), out);
}

void to_stored(const Type& type, std::string_view value, std::string_view replaced, Out* out) {
  if (!type.has_records || value == kNil) return void(out->raw(value));
  if (!type.has_unknown || replaced == kNil) replaced = {};
  if (type.kind == Type::Kind::optional) return to_stored(type.parts[0], value, replaced, out);
  In in(value), before(replaced);  // an empty `before` reads as zero items
  if (type.kind == Type::Kind::record) {
    std::vector<std::string_view> slots = before.values(before.array());
    for (size_t slot = slots.size(); slot < type.slot_defaults.size(); ++slot)
      slots.emplace_back(type.slot_defaults[slot]);
    const std::vector<std::string_view> pairs = in.values(size_t{2} * in.map());
    std::vector<const Field*> fields(slots.size());
    for (const Field& field : type.fields) fields[field.slot] = &field;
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
    std::map<std::string_view, std::string_view> old;
    for (uint32_t n = before.map(); n > 0; --n) {
      const std::string_view key = before.value();
      old[key] = before.value();
    }
    const uint32_t count = in.map();
    out->map(count);
    for (uint32_t i = 0; i < count; ++i) {
      const std::string_view key = in.value();
      const Type& part = type.parts[type.kind == Type::Kind::tuple ? i : 1];
      to_stored(part, in.value(), old[key], &out->raw(key));
    }
  }
}

}  // namespace raftcs::tables
