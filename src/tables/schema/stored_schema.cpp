// stored_schema.cpp: see stored_schema.hpp.
#include "tables/schema/stored_schema.hpp"

#include <algorithm>

#include "tables/types/element_names.hpp"

namespace raftcs::tables {
namespace {

constexpr std::string_view kExtendedWord = "schema_2";
constexpr std::string_view kExtendedAdvice =
    " @\"these tables need a libraftcs after release 0.5; load the node's\"\n";

bool has_dropped_field(const Type& type) {
  return std::ranges::any_of(type.parts, has_dropped_field) ||
         std::ranges::any_of(type.fields, &Field::is_dropped) ||
         std::ranges::any_of(type.fields, has_dropped_field, &Field::type);
}

bool extends_schema(const Table& table) {
  return table.is_dropped || !table.other_names.empty() || has_dropped_field(table.row);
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
  constexpr uint64_t kOtherBytes = 32;  // its key and length, and one short write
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

Result<std::vector<Table>> read_schema(std::string_view text) {
  std::string names;
  RCS_ASSIGN(tables, parse_schema(text, &names));
  read_element_names(names, &tables);
  auto space = static_cast<uint16_t>(store::Space::first_table);
  for (Table& table : tables) table.space = static_cast<store::Space>(space++);
  return tables;
}

Result<std::string> write_schema(const std::vector<Table>& tables, std::string_view before,
                                 uint64_t transaction_bytes) {
  std::string text;
  if (std::ranges::any_of(tables, extends_schema))
    text.append(kExtendedWord).append(kExtendedAdvice);
  for (const Table& table : tables) {
    text += (table.is_dropped ? "table -" : "table ") + table.name;
    for (const std::string& other : table.other_names) text += " was " + other;
    text += ": " + text_of(table.key) + " -> " + text_of(table.row, Detail::stored) + "\n";
  }
  if (const std::string names = write_element_names(tables); !names.empty())
    text += "service @" + string_literal(names) + "\n";
  if (text == before) return text;
  RCS_TRY(check_schema_size(tables, text.size(), transaction_bytes));
  RCS_TRY(parse_schema(text).status());  // the number of tables and their depth are limited
  return text;
}

bool is_extended_schema(std::string_view text) { return text.starts_with(kExtendedWord); }

}  // namespace raftcs::tables
