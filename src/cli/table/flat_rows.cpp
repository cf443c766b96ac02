// flat_rows.cpp: see flat_rows.hpp.
#include "cli/table/flat_rows.hpp"

#include <algorithm>
#include <utility>

#include "cli/csv/csv_file.hpp"
#include "tools/common/value_input.hpp"

namespace tools {

namespace {

const ValueType* field_for_column(const ValueType& record, const std::string& name) {
  if (const ValueType* field = find_field(record.parts, name)) return field;
  std::vector<std::string> names;
  names.reserve(record.parts.size());
  for (const ValueType& field : record.parts) names.push_back(field.name);
  const std::optional<size_t> position = position_of_name(names, name);
  return position ? &record.parts[*position] : nullptr;
}

}  // namespace

FlatLayout::FlatLayout(const StoredTable& table, const ImportFormat& format,
                       std::vector<std::string> names)
    : table_(table), names_(std::move(names)) {
  find_key_columns(format.key_fields);
  std::vector<bool> are_ignored(names_.size());
  for (const std::string& name : format.ignored_fields)
    if (const auto column = position_of_name(names_, name)) are_ignored[*column] = true;
  for (size_t column = 0; column < names_.size(); ++column)
    if (!are_ignored[column]) add_row_column(column);
  if (!has_fields() && row_columns_.size() != 1)
    throw WrongArguments("a row of table '" + table_.name + "' is one " + table_.row.text +
                         ", but there are " + std::to_string(row_columns_.size()) +
                         " columns besides the key. Check --key-fields and --ignore-fields");
}

bool FlatLayout::has_fields() const {
  const ValueType& row = without_optional(table_.row);
  return row.kind == ValueType::Kind::record && row.format.empty();
}

void FlatLayout::find_key_columns(const std::vector<std::string>& key_fields) {
  if (key_fields.size() != 1 && key_fields.size() != table_.key.parts.size())
    throw WrongArguments("--key-fields names " + std::to_string(key_fields.size()) +
                         " columns, but the key is " + table_.key.text);
  for (const std::string& name : key_fields) {
    const std::optional<size_t> column = position_of_name(names_, name);
    if (!column)
      throw WrongArguments("the key field '" + name + "' is not among the columns '" +
                           value_excerpt(join(names_, "', '")) +
                           "'. Check --key-fields. CSV must begin with the names of its columns, "
                           "without a title above");
    if (std::ranges::count(names_, names_[*column]) > 1 ||
        std::ranges::count(key_columns_, *column) != 0)
      throw WrongArguments("the key field '" + name + "' occurs twice; remove one");
    key_columns_.push_back(*column);
  }
}

void FlatLayout::add_row_column(size_t column) {
  const bool is_key = std::ranges::count(key_columns_, column) != 0;
  if (!has_fields()) {
    if (!is_key) row_columns_.push_back({.column = column, .type = &table_.row});
    return;
  }
  const ValueType* field = field_for_column(without_optional(table_.row), names_[column]);
  if (field == nullptr && is_key) return;
  if (field == nullptr)
    throw WrongArguments("column '" + value_excerpt(names_[column]) + "' is not a field of " +
                         table_.row.text +
                         ". Rename it, or name it in --key-fields or --ignore-fields");
  if (std::ranges::count(row_columns_, field, &RowColumn::type) != 0)
    throw WrongArguments("two columns are the field '" + field->name + "'; remove one");
  row_columns_.push_back({.column = column, .type = field});
}

Json FlatLayout::record(const ValueAt& value_at) const {
  Json key;
  if (key_columns_.size() == table_.key.parts.size()) {
    for (size_t i = 0; i < key_columns_.size(); ++i) {
      const ValueType& part = table_.key.parts[i];
      Json& element = table_.key.format == "tuple" ? key[i] : key[part.name];
      element = value_at(key_columns_[i], part).value_or(nullptr);
    }
  } else {
    key = value_at(key_columns_[0], table_.key).value_or(nullptr);
  }
  Json row = Json::object();
  for (const RowColumn& each : row_columns_) {
    std::optional<Json> value = value_at(each.column, *each.type);
    if (!value) continue;
    Json& target = has_fields() ? row[each.type->name] : row;
    target = std::move(*value);
  }
  return {{"key", std::move(key)}, {"row", std::move(row)}};
}

}  // namespace tools
