// schema.cpp: see schema.hpp.
#include "tables/schema.hpp"

#include <algorithm>
#include <utility>

#include "tables/element_names.hpp"
#include "tables/stored_rows.hpp"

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

// A `str` also fits a stored `uuid`, which the Rust binding of 0.5 declared for some strings.
bool fits(const Type& stored, const Type& code) {
  if (code.name == "str") return stored.name == "str" || stored.name == "uuid";
  if (code.parts.empty()) return has_same_outline(stored, code);
  return stored.name == code.name && std::ranges::equal(stored.parts, code.parts, fits);
}

class TableBinder {
 public:
  TableBinder(const std::string& table, std::vector<std::string>* warnings)
      : table_(table), warnings_(warnings) {}
  bool has_unknown_choices() const { return has_unknown_choices_; }

  // `is_new`: no row can hold a value of this type yet, so its fields need no defaults.
  Status bind_type(Type* stored, Type* code, const std::string& path, bool is_new) {
    if (!fits(*stored, *code))
      return incompatible(table_, path,
                          "its type is " + text_of(*stored) + ", and cannot become " +
                              text_of(*code) + ". Add a " + (path.empty() ? "table" : "field") +
                              " of another name instead");
    if (code->kind == Type::Kind::record) return bind_record(stored, code, path, is_new);
    // It keeps its name, so canonicalize() refuses a string that it would have to change.
    if (code->name == "str")
      code->format = stored->name == "uuid" ? Type::Format::uuid : Type::Format::none;
    for (const std::string& choice : code->choices)
      if (std::count(stored->choices.begin(), stored->choices.end(), choice) == 0)
        stored->choices.push_back(choice);
    has_unknown_choices_ = has_unknown_choices_ || stored->choices.size() > code->choices.size();
    for (size_t i = 0; i < code->parts.size(); ++i)
      RCS_TRY(bind_type(&stored->parts[i], &code->parts[i], path, is_new));
    summarize(code);
    return Status::ok();
  }

 private:
  Status bind_record(Type* stored, Type* code, const std::string& path, bool is_new) {
    const std::string prefix = path.empty() ? path : path + ".";
    std::vector<bool> is_bound(stored->fields.size() + code->fields.size());
    const size_t stored_before = stored->fields.size();
    for (Field& field : code->fields) {
      RCS_TRY(bind_field(&stored->fields, &field, prefix + field.name, is_new));
      if (is_bound[field.slot])
        return incompatible(table_, prefix + field.name,
                            "it is another name of a field that the code also declares");
      is_bound[field.slot] = true;
    }
    code->slot_defaults.clear();
    for (size_t slot = 0; slot < stored->fields.size(); ++slot) {
      const Field& field = stored->fields[slot];
      code->slot_defaults.push_back(field.fallback.value_or(std::string(kNil)));
      if (is_bound[slot]) continue;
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
      for (const Field& added : code->fields)
        if (added.slot >= stored_before && fits(field.type, added.type))
          warn_of_rename(prefix + added.name, field.name);
    }
    summarize(code);
    return Status::ok();
  }

  // A binding cannot see every rename: older versions of serde hide an alias.
  void warn_of_rename(const std::string& path, const std::string& missing) {
    std::string warning = "table '" + table_ + "', field '" + path +
                          "': it is new and starts with its default, while '" + missing +
                          "' is missing from the code. If this is a rename, declare the old name "
                          "to raftcs, with a new name that was never deployed";
    if (std::ranges::count(*warnings_, warning) == 0) warnings_->push_back(std::move(warning));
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
    if (is_added && !is_new && !field->fallback && field->is_computed)
      return incompatible(table_, path,
                          "it is new and its default is computed, so all existing rows would share "
                          "one value. First deploy it with a constant default, and fill it in "
                          "commands");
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
      std::string canonical;
      if (!canonicalize(field->type, *field->fallback, &canonical).is_ok())
        return incompatible(table_, path,
                            "its default is no " + text_of(known.type) + ". Use another default");
      Out out(&known.fallback.emplace());
      to_stored(field->type, *field->fallback, {}, &out);
    }
    return Status::ok();
  }

  const std::string& table_;
  std::vector<std::string>* warnings_;
  bool has_unknown_choices_ = false;
};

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

void summarize(Type* type) {
  const bool is_record = type->kind == Type::Kind::record;
  type->has_records = false;
  type->has_tuples = type->kind == Type::Kind::tuple;
  type->has_unknown = type->slot_defaults.size() > type->fields.size();
  type->is_in_slot_order = !type->has_unknown;
  const auto include = [type](const Type& inner) {
    type->has_records |= inner.has_records;
    type->has_tuples |= inner.has_tuples;
    type->has_unknown |= inner.has_unknown;
    type->is_in_slot_order &= inner.is_in_slot_order;
  };
  std::ranges::for_each(type->parts, include);
  for (size_t i = 0; i < type->fields.size(); ++i) {
    include(type->fields[i].type);
    type->is_in_slot_order &= type->fields[i].slot == i;
  }
  type->is_flat = is_record && type->is_in_slot_order && !type->has_records && !type->has_tuples;
  type->has_records |= is_record;
}

Result<std::string> bind(std::string_view schema, Definition* code, uint64_t transaction_bytes) {
  std::string stored_names;
  RCS_ASSIGN(stored, parse_schema(schema, &stored_names));
  for (Table& table : code->tables) {
    auto known = std::find_if(stored.begin(), stored.end(),
                              [&](const Table& each) { return each.name == table.name; });
    const bool is_new = known == stored.end();
    if (is_new) known = stored.insert(known, {table.name, table.key, outline_of(table.row)});
    if (!fits(known->key, table.key))
      return incompatible(table.name, {},
                          "its key is " + text_of(known->key) + ", and cannot become " +
                              text_of(table.key) + ". Add a table of another name instead");
    TableBinder binder(table.name, &code->warnings);
    RCS_TRY(binder.bind_type(&known->key, &table.key, {}, is_new));
    RCS_TRY(binder.bind_type(&known->row, &table.row, {}, is_new));
    table.has_unknown_choices = binder.has_unknown_choices();
    if (table.row.has_unknown) table.schema_row = known->row;
    table.space = static_cast<store::Space>(static_cast<uint16_t>(store::Space::first_table) +
                                            (known - stored.begin()));
  }
  std::string text;
  for (const Table& table : stored)
    text += "table " + table.name + ": " + text_of(table.key) + " -> " +
            text_of(table.row, Detail::stored) + "\n";
  RCS_ASSIGN(names, bind_element_names(stored_names, code->tables));
  if (!names.empty()) text += "service @" + string_literal(names) + "\n";
  if (text == schema) return text;
  RCS_TRY(check_schema_size(stored, text.size(), transaction_bytes));
  RCS_TRY(parse_schema(text).status());  // the number of tables is limited
  return text;
}

}  // namespace raftcs::tables
