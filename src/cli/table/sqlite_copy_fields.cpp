// sqlite_copy_fields.cpp: see sqlite_copy_fields.hpp.
#include "cli/table/sqlite_copy_fields.hpp"

#include <algorithm>
#include <utility>

namespace tools {

std::vector<std::string> all_names_of(const StoredTable& table) {
  std::vector<std::string> names = table.former_names;
  names.push_back(table.name);
  return names;
}

std::vector<std::string> all_names_of(const ValueType& field) {
  std::vector<std::string> names = field.old_names;
  names.push_back(field.name);
  return names;
}

bool has_named_fields(const ValueType& type) {
  return type.kind == ValueType::Kind::record && type.format != "tuple";
}

FieldPath::FieldPath(const StoredTable& table) : spellings_(all_names_of(table)) {}

FieldPath FieldPath::below(const ValueType& field) const {
  FieldPath inner;
  for (const std::string& outer : spellings_)
    for (const std::string& name : all_names_of(field))
      inner.spellings_.emplace_back(outer).append(".").append(name);
  return inner;
}

bool FieldPath::is(const std::string& text) const {
  return std::ranges::count(spellings_, text) != 0;
}

bool FieldPath::is_in(const std::set<std::string>& texts) const {
  return std::ranges::any_of(spellings_,
                             [&texts](const std::string& each) { return texts.contains(each); });
}

void visit_fields(const ValueType& type, const FieldPath& path, const FieldVisitor& visit) {
  for (const ValueType& part : type.parts) {
    const FieldPath inner = has_named_fields(type) ? path.below(part) : path;
    if (has_named_fields(type)) visit(inner, part);
    visit_fields(part, inner, visit);
  }
}

bool keep_only_fields(const std::set<std::string>& kept, const FieldPath& path, ValueType* type) {
  const bool is_record = has_named_fields(*type);
  const auto is_left_out = [&](const ValueType& field) { return !path.below(field).is_in(kept); };
  bool has_removed = is_record && std::erase_if(type->parts, is_left_out) != 0;
  for (ValueType& part : type->parts)
    if (keep_only_fields(kept, is_record ? path.below(part) : path, &part)) has_removed = true;
  return has_removed;
}

Json narrowed_value(const ValueType& type, Json value) {
  if (!value.is_structured()) return value;
  if (type.kind == ValueType::Kind::optional)
    return narrowed_value(type.parts[0], std::move(value));
  if (has_named_fields(type)) {
    Json record = Json::object();
    for (const ValueType& field : type.parts)
      record[field.name] = narrowed_value(field, std::move(value.at(field.name)));
    return record;
  }
  if (type.parts.empty()) return value;
  size_t place = 0;
  for (Json& item : value)
    item = narrowed_value(type.format == "tuple" ? type.parts.at(place++) : type.parts.back(),
                          std::move(item));
  return value;
}

}  // namespace tools
