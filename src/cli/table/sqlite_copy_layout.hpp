// sqlite_copy_layout.hpp: the SQLite tables and columns that stand for a service's tables.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "cli/table/sqlite_copy_fields.hpp"

namespace tools {

struct CopiedColumn {
  std::string name;
  ValueType type;
  size_t field = 0;          // the place in the row, if the row is a record
  bool is_narrowed = false;  // the type lacks nested fields that the values have
};

struct CopiedTable {
  std::string source, name;  // in the service, and in the file
  std::vector<CopiedColumn> key{}, values{};
  bool has_tuple_key = false;        // each of its elements has a column
  bool has_fields = false;           // the row is a record, and each selected field has a column
  std::vector<std::string> notes{};  // about the names that SQLite cannot take

  std::string create_statement() const;
  // The parameters of these two are the key and then the values.
  std::string insert_statement() const;  // without values, it skips a key that exists
  std::string update_statement() const;  // Requires: there are values.
  std::string erase_statement() const;   // its parameters are the key
};

// Of the paths of a listing that are `taken`.
std::vector<CopiedTable> copied_tables(const TableListing& listing,
                                       const std::set<std::string>& taken);
std::string sqlite_identifier(const std::string& name);

}  // namespace tools
