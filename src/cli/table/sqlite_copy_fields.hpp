// sqlite_copy_fields.hpp: names a service's tables and fields, at any depth and across renames.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "cli/table/table_client.hpp"

namespace tools {

// TABLE, TABLE.FIELD, TABLE.FIELD.FIELD and so on. Collections and tuples add no name.
class FieldPath {
 public:
  explicit FieldPath(const StoredTable& table);
  FieldPath below(const ValueType& field) const;

  const std::string& text() const { return spellings_.back(); }  // with the current names
  // These accept former names too.
  bool is(const std::string& text) const;
  bool is_in(const std::set<std::string>& texts) const;
  bool is_inside(const FieldPath& outer) const { return text().starts_with(outer.text() + "."); }

 private:
  FieldPath() = default;
  std::vector<std::string> spellings_;
};

// The current name is the last.
std::vector<std::string> all_names_of(const StoredTable& table);
std::vector<std::string> all_names_of(const ValueType& field);
bool has_named_fields(const ValueType& type);

// Visits the fields inside a value at `path`, each before those that it contains.
using FieldVisitor = std::function<void(const FieldPath& path, const ValueType& field)>;
void visit_fields(const ValueType& type, const FieldPath& path, const FieldVisitor& visit);

// Returns whether it has removed a field.
bool keep_only_fields(const std::set<std::string>& kept, const FieldPath& path, ValueType* type);
// Removes from a value the fields that the type does not have.
Json narrowed_value(const ValueType& type, Json value);

}  // namespace tools
