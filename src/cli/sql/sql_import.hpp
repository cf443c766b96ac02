// sql_import.hpp: imports a CSV file or an SQL dump into the service.
#pragma once

#include <string>

#include "cli/csv/csv_options.hpp"
#include "cli/sql/sql_service.hpp"

namespace tools {

struct ImportOptions {
  std::string file;   // "-" means standard input
  std::string table;  // defaults to the file's name
  CsvOptions csv;
};

int import_file(const Context& context, SqlService& service, const ImportOptions& options);

}  // namespace tools
