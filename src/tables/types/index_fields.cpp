// index_fields.cpp: see index_fields.hpp.
#include "tables/types/index_fields.hpp"

#include <algorithm>

#include "tables/types/keys.hpp"

namespace raftcs::tables {
namespace {

constexpr size_t kIndexColumnsMax = 16, kDeclaredIndexesMax = 128;

const Type& without_optional(const Type& type) {
  return type.kind == Type::Kind::optional ? type.parts[0] : type;
}

size_t column_count_of(const Type& field) {
  const Type& type = without_optional(field);
  return type.kind == Type::Kind::tuple ? type.parts.size() : 1;
}

// A place in a row or in its key.
class FieldPath {
 public:
  FieldPath(const Table& table, bool is_in_key)
      : table_(table), is_in_key_(is_in_key), type_(is_in_key ? &table.key : &table.row) {}

  static std::optional<FieldPath> find(const Table& table, std::string_view path) {
    const std::string_view first = path.substr(0, path.find('.'));
    const bool is_in_row = first == "$row" || FieldPath(table, false).enter(first);
    FieldPath found(table, !is_in_row);
    for (size_t at = first == "$row" || first == "$key" ? first.size() + 1 : 0;
         at <= path.size();) {
      const std::string_view name = path.substr(at, path.find('.', at) - at);
      if (!found.enter(name)) return std::nullopt;
      at += name.size() + 1;
    }
    return found;
  }

  // It is optional if anything on the way to it is.
  Type type() const {
    if (!may_be_absent_ || type_->kind == Type::Kind::optional) return *type_;
    Type optional(Type::Kind::optional, "optional");
    optional.parts.push_back(*type_);
    return optional;
  }

  void add_columns(std::vector<IndexColumn>* columns) const {
    if (without_optional(*type_).kind != Type::Kind::tuple) return columns->push_back(column());
    for (size_t i = 0; i < column_count_of(*type_); ++i) {
      FieldPath element = *this;
      element.enter(std::to_string(i));
      columns->push_back(element.column());
    }
  }

 private:
  bool enter(std::string_view name) {
    const Type& type = without_optional(*type_);
    may_be_absent_ = may_be_absent_ || &type != type_;
    for (const Field& field : type.fields) {
      if (!field.is_named(name)) continue;
      const bool is_bound = field.slot < type.slot_defaults.size();
      descend(field.type, field.slot, is_bound ? type.slot_defaults[field.slot] : kNil);
      return true;
    }
    for (size_t i = 0; type.kind == Type::Kind::tuple && i < type.parts.size(); ++i) {
      const bool has_name = i < type.element_names.size() && type.element_names[i] == name;
      if (!has_name && name != std::to_string(i)) continue;
      descend(type.parts[i], i, kNil);
      return true;
    }
    return false;
  }

  void descend(const Type& type, size_t slot, std::string_view stored_default) {
    type_ = &type;
    steps_.push_back({.slot = slot});
    defaults_.push_back(stored_default);
  }

  IndexColumn column() const {
    IndexColumn made;
    if (is_in_key_) {
      for (size_t i = 0; i <= (steps_.empty() ? 0 : steps_[0].slot); ++i) {
        const Type& element = steps_.empty() ? table_.key : table_.key.parts[i];
        made.key_elements += element.kind == Type::Kind::integer ? 'i' : 's';
      }
      return made;
    }
    made.steps = steps_;
    made.is_decimal = without_optional(*type_).format == Type::Format::decimal;
    for (size_t i = steps_.size(); i-- > 0;) {
      std::string value;
      made.append_from_value(defaults_[i], i + 1, &value);
      made.steps[i].if_absent =
          value.substr(0, kIndexEntryBytesMax);  // still too long for an entry
    }
    return made;
  }

  const Table& table_;
  const bool is_in_key_;
  const Type* type_;
  bool may_be_absent_ = false;
  std::vector<IndexColumn::Step> steps_;
  std::vector<std::string_view> defaults_;  // of each step
};

// The beginning of the entries that have a value.
struct IndexLookup {
  std::string entry;
  size_t columns = 0;
  bool has_absent = false, has_row_key = false;

  bool add_column(const Type& type, std::string_view value) {
    ++columns;
    entry += kPresentColumn;
    if (type.kind != Type::Kind::boolean) return append_key(type, value, KeyUse::whole, &entry);
    entry += value;
    return value == "\xc2" || value == "\xc3";
  }

  bool add_field(const Type& field, std::string_view value, bool is_last) {
    const Type& type = without_optional(field);
    if (value == kNil && &type != &field) {
      has_absent = true;
      columns += column_count_of(type);
      entry.append(column_count_of(type), kAbsentColumn);
      return true;
    }
    if (type.kind != Type::Kind::tuple) return add_column(type, value);
    In in(value);
    if (!in.next_is_array() && !in.next_is_map())
      return is_last && add_column(type.parts[0], value);
    const auto elements = take_tuple(type, &in);
    if (!elements || (!is_last && elements->size() != type.parts.size())) return false;
    for (size_t i = 0; i < elements->size(); ++i)
      if (!add_column(type.parts[i], (*elements)[i])) return false;
    return true;
  }

  bool add_fields(const Table& table, const TableIndex& index, std::string_view value) {
    In in(value);
    const size_t count = in.next_is_array() ? in.array() : 1;
    for (size_t i = 0; i < std::min(count, index.types.size()); ++i)
      if (!add_field(index.types[i], in.value(), i + 1 == count)) return false;
    has_row_key = count > index.types.size();
    if (has_row_key && !append_key(table.key, in.value(), KeyUse::bound, &entry)) return false;
    return in->at_end();
  }
};

Status wrong_index_value(const TableIndex& index) {
  std::string fields;
  for (size_t i = 0; i < index.fields.size(); ++i)
    fields += (i == 0 ? "" : ", ") + index.fields[i] + ": " + text_of(index.types[i]);
  return {RAFTCS_ERR_INVALID_ARGUMENT,
          "a value of index '" + index.name + "' must have the fields (" + fields + ")"};
}

Status invalid_index(const TableIndex& index, const std::string& why) {
  return {RAFTCS_ERR_PLUGIN_ABI, "the index '" + index.name + "' is invalid: " + why};
}

}  // namespace

Status resolve_index(const Table& table, TableIndex* index) {
  index->types.clear();
  index->layout.table = table.space;
  index->layout.columns.clear();
  for (const std::string& field : index->fields) {
    const std::optional<FieldPath> path = FieldPath::find(table, field);
    if (!path)
      return invalid_index(*index, "table '" + table.name + "' has no field '" + field + "'");
    const Type& type = without_optional(index->types.emplace_back(path->type()));
    if (type.kind != Type::Kind::boolean && !is_key_type(type))
      return invalid_index(*index,
                           "its field '" + field + "' is of type " + text_of(type) +
                               ". Use a type that a key can have, a bool or an optional one");
    path->add_columns(&index->layout.columns);
  }
  if (index->layout.columns.size() <= kIndexColumnsMax) return Status::ok();
  return invalid_index(*index, "it has more than 16 fields");
}

Status resolve_indexes(Definition* code) {
  if (code->indexes.size() > kDeclaredIndexesMax)
    return {RAFTCS_ERR_PLUGIN_ABI, "a service declares at most 128 indexes"};
  for (TableIndex& index : code->indexes) {
    const auto table = std::ranges::find(code->tables, index.table_name, &Table::name);
    if (table == code->tables.end())
      return invalid_index(index, "there is no table '" + index.table_name + "'");
    index.table = static_cast<uint32_t>(table - code->tables.begin());
    RCS_TRY(resolve_index(*table, &index));
    if (table->space < store::Space::first_table) continue;  // it is not bound yet
    const TableIndex& first = *std::ranges::find(code->indexes, index.layout, &TableIndex::layout);
    if (&first != &index) return invalid_index(index, "it repeats the index '" + first.name + "'");
  }
  return Status::ok();
}

std::string text_of(const TableIndex& index) {
  std::string fields;
  for (const std::string& field : index.fields) fields += (fields.empty() ? "" : ", ") + field;
  return (index.layout.is_unique ? "unique " : "") + index.table_name + "(" + fields + ")";
}

Result<KeyRange> index_range_of(const Table& table, const TableIndex& index,
                                const std::string& prefix, const raftcs_range_t& range) {
  const auto encode = [&](raftcs_packed_t value,
                          const std::string& otherwise) -> Result<std::string> {
    if (value.data == nullptr) return otherwise;
    IndexLookup lookup{.entry = prefix};
    if (!lookup.add_fields(table, index, {static_cast<const char*>(value.data), value.len}))
      return wrong_index_value(index);
    return std::move(lookup.entry);
  };
  RCS_ASSIGN(low, encode(range.prefix, prefix));
  const std::string high = after_prefix(low);
  RCS_ASSIGN(start, encode(range.start, low));
  RCS_ASSIGN(stop, encode(range.stop, high));
  const bool has_both = range.start.data != nullptr && range.stop.data != nullptr;
  return KeyRange{.low = std::max(low, start),
                  .high = std::min(high, stop),
                  .has_swapped_bounds = has_both && start > stop};
}

Result<KeyRange> unique_range_of(const Table& table, const TableIndex& index,
                                 const std::string& prefix, std::string_view value) {
  if (!index.layout.is_unique)
    return Status(RAFTCS_ERR_INVALID_ARGUMENT,
                  "index '" + index.name + "' is not unique; scan it with a prefix");
  IndexLookup lookup{.entry = prefix};
  if (!lookup.add_fields(table, index, value) || lookup.has_row_key ||
      lookup.columns != index.layout.columns.size())
    return wrong_index_value(index);
  if (lookup.has_absent) return KeyRange();
  return KeyRange{.low = lookup.entry, .high = after_prefix(lookup.entry)};
}

}  // namespace raftcs::tables
