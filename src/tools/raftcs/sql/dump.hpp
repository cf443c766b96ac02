// dump.hpp: what `sqlite3 .dump` writes, in its versions so far, as statements for the service.
#pragma once

#include <vector>

#include "raftcs/sql/statements.hpp"

namespace tools {

// Only the database file has all of such a table.
bool has_virtual_table(const std::vector<Statement>& dump);

// Without BEGIN and COMMIT, and without what only the SQLite that wrote it understands.
std::vector<Statement> for_the_service(std::vector<Statement> dump);

}  // namespace tools
