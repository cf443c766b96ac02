// table_transfer.hpp: `raftcs table export` and `import` (docs/operate/tables.md).
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cli/context.hpp"
#include "cli/csv/csv_options.hpp"

namespace tools {

// How an import reads its file. An option that changes the rows belongs in ImportRows::digest().
struct ImportFormat {
  std::vector<std::string> key_fields;  // empty: objects have "key" and "row"
  std::vector<std::string> ignored_fields;
  std::string duration_unit;
  bool assumes_utc = false;
  CsvOptions csv;
};

struct TableTransfer {
  std::string service;
  std::string table;  // empty: all
  std::string file;   // empty: standard input or output
  ImportFormat format;
  std::optional<uint64_t> used_index;  // later values of ctx.index are to be above this one
  bool is_dry_run = false;
  bool skips_deleted = false;  // resumes although rows of the interrupted run are gone
  bool restart = false;        // ignores the progress of an interrupted run
};

int export_tables(const Context& context, const TableTransfer& transfer);
int import_tables(const Context& context, const TableTransfer& transfer);

}  // namespace tools
