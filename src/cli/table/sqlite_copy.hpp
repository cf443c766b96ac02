// sqlite_copy.hpp: `raftcs table copy`, which keeps a service's tables in an SQLite file.
#pragma once

#include <string>
#include <vector>

#include "cli/context.hpp"

namespace tools {

struct TableCopy {
  std::string service, file;
  std::vector<std::string> tables, ignored_fields, added_fields;  // the values of these options
  bool follows = false;
};

int copy_tables(const Context& context, const TableCopy& copy);

}  // namespace tools
