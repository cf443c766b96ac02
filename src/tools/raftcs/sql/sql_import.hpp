// sql_import.hpp: imports a CSV file or an SQL dump into the service.
#pragma once

#include <string>

#include "raftcs/sql/csv_table.hpp"
#include "raftcs/sql/sql_service.hpp"

namespace tools {

struct ImportOptions {
  std::string file;   // "-" means standard input
  std::string table;  // defaults to the file's name
  std::string encoding;
  std::string separator;
  CsvOptions csv;
};

int import_file(const Context& context, SqlService& service, const ImportOptions& options);

// Reads a whole file, or all of standard input.
std::string read_file(const std::string& path);

}  // namespace tools
