// sqlite_copy_layout.hpp: the SQLite tables and columns that stand for a service's tables.
#pragma once

#include <string>
#include <vector>

#include "raftcs/table/table_client.hpp"

namespace tools {

struct CopiedColumn {
  std::string name;
  ValueType type;
};

struct CopiedTable {
  std::string source, name;  // in the service, and in the file
  std::vector<CopiedColumn> key{}, values{};
  bool has_tuple_key = false;        // each of its elements has a column
  bool has_fields = false;           // the row is a record, and each field has a column
  std::vector<std::string> notes{};  // about the names that SQLite cannot take

  std::string create_statement() const;
  std::string put_statement() const;    // its parameters are the key and then the values
  std::string erase_statement() const;  // its parameters are the key
};

std::vector<CopiedTable> copied_tables(const TableListing& listing);
std::string sqlite_identifier(const std::string& name);

}  // namespace tools
