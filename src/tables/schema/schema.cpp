// schema.cpp: see schema.hpp.
#include "tables/schema/schema.hpp"

#include <algorithm>
#include <utility>

#include "tables/schema/stored_rows.hpp"
#include "tables/schema/stored_schema.hpp"
#include "tables/types/element_names.hpp"
#include "tables/types/index_fields.hpp"

namespace raftcs::tables {
namespace {

// What a finding or a refusal is about.
struct SchemaPlace {
  std::string table;
  std::string path{};  // of a field
  bool is_key = false;

  SchemaPlace field(const std::string& name) const {
    return {table, path.empty() ? name : path + "." + name};
  }
  std::string says(const std::string& text) const {
    return (is_key ? "the key of table '" : "table '") + table +
           (path.empty() ? "" : "', field '" + path) + "': " + text;
  }
  Status refuses(const std::string& why) const { return {RAFTCS_ERR_VERSION_MISMATCH, says(why)}; }
};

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

// Widens `stored` towards `code` wherever the stored bytes stay valid. Fields are left alone.
Type widened(Type stored, const Type& code) {
  if (code.kind == Type::Kind::optional && stored.kind != Type::Kind::optional) {
    Type optional(code.kind, code.name);
    optional.parts.push_back(widened(std::move(stored), code.parts[0]));
    return optional;
  }
  const auto is_plain_integer = [](const Type& type) {
    return type.kind == Type::Kind::integer && type.format == Type::Format::none;
  };
  if (is_plain_integer(stored) && is_plain_integer(code) && code.min <= stored.min &&
      code.max >= stored.max)
    return outline_of(code);
  for (size_t i = 0; i < std::min(stored.parts.size(), code.parts.size()); ++i)
    stored.parts[i] = widened(std::move(stored.parts[i]), code.parts[i]);
  return stored;
}

Status refuse_type(const Type& stored, const Type& code, const SchemaPlace& place) {
  std::string why = (place.is_key ? "its key is " : "its type is ") + text_of(stored) +
                    ", and cannot become " + text_of(code);
  if (can_become(code, stored))
    why += ", which cannot hold every stored value. Declare the wider type, also in a rollback";
  else
    why += std::string(". Add a ") + (place.path.empty() ? "table" : "field") +
           " of another name instead";
  return SchemaPlace{place.table, place.path}.refuses(why);
}

// --- names, for which tables and fields have the same rules -------------------------------------

template <class Named>
bool has_former_name_of(const Named& stored, const Named& code) {
  return std::ranges::any_of(code.other_names,
                             [&](const std::string& name) { return stored.is_named(name); });
}

template <class Named>
bool shares_a_name(const Named& one, const Named& other) {
  return one.is_named(other.name) || has_former_name_of(one, other);
}

// The size of `all` if there is none.
template <class Named>
size_t index_by_name(const std::vector<Named>& all, const Named& wanted) {
  const auto matches = [&wanted](const Named& each) { return shares_a_name(each, wanted); };
  return static_cast<size_t>(std::ranges::find_if(all, matches) - all.begin());
}

template <class Named>
void adopt_names(Named* stored, const Named& code) {
  if (!stored->is_named(code.name))  // tools show the first name
    stored->other_names.push_back(std::exchange(stored->name, code.name));
  for (const std::string& name : code.other_names)
    if (!stored->is_named(name)) stored->other_names.push_back(name);
}

template <class Named>
std::string displaced_name(const std::vector<Named>& stored, const std::string& name) {
  Named unused{name + "_displaced"};
  for (int n = 2; index_by_name(stored, unused) < stored.size(); ++n)
    unused.name = name + "_displaced" + std::to_string(n);
  return unused.name;
}

// --- binding ------------------------------------------------------------------------------------

class SchemaBinder {
 public:
  std::vector<std::string> warnings, hazards;

  Status bind_tables(std::vector<Table>* stored, std::vector<Table>* code) {
    std::vector<bool> is_bound(stored->size() + code->size());
    for (const Table& table : *code) correct_rename(stored, *code, table, {table.name});
    for (Table& table : *code) {
      const size_t index = index_by_name(*stored, table);
      if (is_bound[index])
        return SchemaPlace{table.name}.refuses(
            "it is another name of a table that the code also declares");
      is_bound[index] = true;
      const bool is_new = index == stored->size();
      if (is_new) {
        check_dropped(*stored, table, {table.name});
        stored->push_back({table.name, table.key, outline_of(table.row)});
      }
      RCS_TRY(bind_table(&(*stored)[index], &table, is_new));
      table.space =
          static_cast<store::Space>(static_cast<size_t>(store::Space::first_table) + index);
    }
    return Status::ok();
  }

 private:
  Status bind_table(Table* stored, Table* code, bool is_new) {
    adopt_names(stored, *code);
    has_unknown_choices_ = false;
    skips_unreadable_ = code->skips_unreadable;
    RCS_TRY(bind_type(&stored->key, &code->key, {.table = code->name, .is_key = true}, is_new));
    RCS_TRY(bind_type(&stored->row, &code->row, {code->name}, is_new));
    code->has_unknown_choices = has_unknown_choices_;
    if (code->row.has_unknown) code->schema_row = stored->row;
    return Status::ok();
  }

  // `is_new`: no row can hold a value of this type yet, so its fields need no defaults.
  Status bind_type(Type* stored, Type* code, const SchemaPlace& place, bool is_new) {
    if (!fits(*stored, *code)) {
      if (!can_become(*stored, *code)) return refuse_type(*stored, *code, place);
      warnings.push_back(place.says("its type widens from " + text_of(*stored) + " to " +
                                    text_of(*code) +
                                    ". That ends the rollback to code with the narrower type"));
      *stored = widened(std::move(*stored), *code);
    }
    if (code->kind == Type::Kind::record) return bind_record(stored, code, place, is_new);
    // It keeps its name, so canonicalize() refuses a string that it would have to change.
    if (code->name == "str")
      code->format = stored->name == "uuid" ? Type::Format::uuid : Type::Format::none;
    bind_choices(stored, *code, place);
    if (const std::string moved = moved_elements(*stored, *code); !moved.empty())
      hazards.push_back(place.says(moved));
    else if (const std::string renamed = renamed_elements(*stored, *code); !renamed.empty())
      warnings.push_back(place.says(renamed));
    if (!code->element_names.empty()) stored->element_names = code->element_names;
    for (size_t i = 0; i < code->parts.size(); ++i)
      RCS_TRY(bind_type(&stored->parts[i], &code->parts[i], place, is_new));
    summarize(code);
    return Status::ok();
  }

  void bind_choices(Type* stored, const Type& code, const SchemaPlace& place) {
    for (const std::string& choice : code.choices)
      if (std::ranges::count(stored->choices, choice) == 0) stored->choices.push_back(choice);
    if (stored->choices.size() == code.choices.size()) return;
    has_unknown_choices_ = true;
    std::string missing;
    for (const std::string& choice : stored->choices)
      if (In value(choice); std::ranges::count(code.choices, choice) == 0)
        missing += (missing.empty() ? "" : ", ") + scalar_text(code, &value);
    warnings.push_back(place.says(
        "the enum lacks " + missing + ", which rows may hold. " +
        (skips_unreadable_ ? "Scans skip such a row, and reading it by its key fails"
                           : "A call that reads such a row fails. Declare every value, or let "
                             "the table skip unreadable rows")));
  }

  Status bind_record(Type* stored, Type* code, const SchemaPlace& place, bool is_new) {
    std::vector<bool> is_bound(stored->fields.size() + code->fields.size());
    const size_t stored_before = stored->fields.size();
    for (const Field& field : code->fields)
      correct_rename(&stored->fields, code->fields, field, place.field(field.name));
    for (Field& field : code->fields) {
      RCS_TRY(bind_field(&stored->fields, &field, place.field(field.name), is_new));
      if (is_bound[field.slot])
        return place.field(field.name)
            .refuses("it is another name of a field that the code also declares");
      is_bound[field.slot] = true;
    }
    for (size_t slot = 0; slot < stored_before; ++slot)
      if (!is_bound[slot] && !stored->fields[slot].is_dropped)
        RCS_TRY(check_missing(stored->fields[slot], *code, stored_before, place));
    set_slots(stored->fields, code);
    summarize(code);
    return Status::ok();
  }

  Status check_missing(const Field& missing, const Type& code, size_t first_new_slot,
                       const SchemaPlace& place) {
    for (const Field& added : code.fields) {
      if (added.slot < first_new_slot || added.other_names.empty()) continue;
      if (!can_become(missing.type, added.type) && !can_become(added.type, missing.type)) continue;
      return place.field(added.name)
          .refuses("its old name '" + added.other_names[0] + "' is not stored, and '" +
                   missing.name + "' is missing from the code. Correct the old name, or omit " +
                   "it if the field is new");
    }
    if (missing.fallback) return Status::ok();
    return place.field(missing.name)
        .refuses(
            "it is missing from the code, and has no default. Declare its new name as a "
            "rename, or deploy it with a default before you remove it");
  }

  Status bind_field(std::vector<Field>* stored, Field* field, const SchemaPlace& place,
                    bool is_new) {
    field->slot = index_by_name(*stored, *field);
    const bool is_added = field->slot == stored->size();
    if (is_added && !is_new) {
      const bool was_dropped = check_dropped(*stored, *field, place);
      if (!field->fallback) return place.refuses(why_default_is_needed(*field, was_dropped));
    }
    if (is_added) stored->push_back({field->name, {}, outline_of(field->type)});
    Field& known = (*stored)[field->slot];
    adopt_names(&known, *field);
    RCS_TRY(bind_type(&known.type, &field->type, place, is_added));
    if (!known.fallback && field->fallback) {
      std::string canonical;
      if (!canonicalize(field->type, *field->fallback, &canonical).is_ok())
        return place.refuses("its default is no " + text_of(known.type) + ". Use another default");
      Out out(&known.fallback.emplace());
      to_stored(field->type, *field->fallback, {}, &out);
    }
    if (!known.fallback && known.type.kind == Type::Kind::optional)
      known.fallback = kNil;  // as the parser will read it
    return Status::ok();
  }

  static const char* why_default_is_needed(const Field& added, bool was_dropped) {
    if (was_dropped)
      return "it was dropped, which has ended the rollback to code that needs its values. Remove "
             "it, or give it a constant default";
    if (added.is_computed)
      return "it is new and its default is computed, so all existing rows would share one value. "
             "First deploy it with a constant default, and fill it in commands";
    return "it is new, so existing rows need a default for it. Give it one, or declare its old "
           "name if it was renamed";
  }

  // A rename that is declared late finds data under both names. Only the application can merge
  // them: a balance that restarted at 0 must be added, and an address replaced. So the former name
  // wins, as if the rename had been declared in time, and the other data gets a name of its own.
  template <class Named>
  void correct_rename(std::vector<Named>* stored, const std::vector<Named>& code,
                      const Named& renamed, const SchemaPlace& place) {
    const auto original = std::ranges::find_if(
        *stored, [&renamed](const Named& each) { return has_former_name_of(each, renamed); });
    if (original == stored->end()) return;
    const std::string former = original->name;
    for (Named& other : *stored) {
      if (&other == &*original || !shares_a_name(other, renamed)) continue;
      adopt_names(&*original, other);
      const std::string name = std::exchange(other.name, displaced_name(*stored, other.name));
      other.other_names.clear();
      const bool is_declared = index_by_name(code, other) < code.size();
      std::string text = "it gets the data of '" + former;
      text += "'. What was written to '" + name + "' before this rename was declared is kept as '";
      text += other.name + (is_declared ? "'"
                                        : "', which this code does not read. Declare that too, "
                                          "and merge the data in commands");
      (is_declared ? warnings : hazards).push_back(place.says(text));
    }
  }

  // A dropped name is free. But code that declares it as it was is probably from before the drop,
  // and expects the data. Returns whether the name was dropped.
  template <class Named>
  bool check_dropped(const std::vector<Named>& stored, const Named& added,
                     const SchemaPlace& place) {
    bool was_dropped = false, is_unchanged = false;
    for (const Named& each : stored) {
      if (!each.is_dropped || !shares_a_name(added, each)) continue;
      was_dropped = true;
      is_unchanged = is_unchanged || is_declared_as(each, added);
    }
    if (is_unchanged)
      hazards.push_back(place.says(
          "it was dropped, and this code declares it as it was. Its data is gone, so do not roll "
          "back to code that needs the data"));
    else if (was_dropped)
      warnings.push_back(place.says("it reuses a dropped name, and has none of the old data"));
    return was_dropped;
  }

  static bool is_declared_as(Table dropped, Table code) {
    return SchemaBinder().bind_table(&dropped, &code, false).is_ok();
  }

  static bool is_declared_as(Field dropped, Field code) {
    if (!SchemaBinder().bind_type(&dropped.type, &code.type, {}, false).is_ok()) return false;
    if (!dropped.fallback || !code.fallback) return true;
    std::string fallback;
    Out out(&fallback);
    return from_stored(code.type, *dropped.fallback, &out) && fallback == *code.fallback;
  }

  bool has_unknown_choices_ = false, skips_unreadable_ = false;  // of the table that is being bound
};

}  // namespace

bool can_become(const Type& from, const Type& to) {
  return fits(widened(outline_of(from), to), to);
}

void set_slots(const std::vector<Field>& stored, Type* record) {
  record->slot_defaults.clear();
  record->dropped_slots.clear();
  for (const Field& field : stored) {
    if (field.is_dropped) record->dropped_slots.push_back(record->slot_defaults.size());
    record->slot_defaults.emplace_back(field.fallback && !field.is_dropped ? *field.fallback
                                                                           : kNil);
  }
}

void summarize(Type* type) {
  const bool is_record = type->kind == Type::Kind::record;
  type->has_records = false;
  type->has_tuples = type->kind == Type::Kind::tuple;
  type->has_unknown = type->slot_defaults.size() > type->fields.size() + type->dropped_slots.size();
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
  RCS_ASSIGN(stored, read_schema(schema));
  SchemaBinder binder;
  RCS_TRY(binder.bind_tables(&stored, &code->tables));
  RCS_TRY(resolve_indexes(code));
  RCS_ASSIGN(text, write_schema(stored, schema, transaction_bytes));
  code->hazards = std::move(binder.hazards);
  for (std::string& warning : binder.warnings)
    if (std::ranges::count(code->warnings, warning) == 0)
      code->warnings.push_back(std::move(warning));
  return text;
}

}  // namespace raftcs::tables
