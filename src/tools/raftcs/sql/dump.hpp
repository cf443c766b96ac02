// dump.hpp: what `sqlite3 .dump` writes, in its versions so far, as statements for the service.
#pragma once

#include <string>
#include <vector>

#include "raftcs/sql/statements.hpp"

namespace tools {

// Only the database file has all of such a table.
bool has_virtual_table(const std::vector<Statement>& dump);

// Without BEGIN and COMMIT, and without what only the SQLite that wrote it understands.
std::vector<Statement> for_the_service(std::vector<Statement> dump);

// For an INSERT or UPDATE that does not fit in a command. Returns packed statements that store its
// long literals in a table, and changes `sql` to read them from there. Empty if it has none.
std::vector<std::string> stage_literals(std::string& sql);

}  // namespace tools
