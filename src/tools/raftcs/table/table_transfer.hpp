// table_transfer.hpp: `raftcs table export` and `import` (docs/operate/tables.md).
#pragma once

#include <string>

#include "raftcs/context.hpp"

namespace tools {

struct TableTransfer {
  std::string service;
  std::string table;  // empty: all
  std::string file;   // empty: standard input or output
  std::string encoding;
  bool restart = false;  // ignores the progress of an interrupted run
};

int export_tables(const Context& context, const TableTransfer& transfer);
int import_tables(const Context& context, const TableTransfer& transfer);

}  // namespace tools
