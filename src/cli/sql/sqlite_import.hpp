// sqlite_import.hpp: imports a whole SQLite file into the service.
#pragma once

#include <string>

#include "cli/sql/sql_service.hpp"

namespace tools {

int import_sqlite(const Context& context, SqlService& service, const std::string& path);

}  // namespace tools
