// sqlite_copy.hpp: `raftcs table copy`, which keeps a service's tables in an SQLite file.
#pragma once

#include <string>

#include "raftcs/context.hpp"

namespace tools {

struct TableCopy {
  std::string service, file;
  bool follows = false;
};

int copy_tables(const Context& context, const TableCopy& copy);

}  // namespace tools
