// dump.hpp: adapts the output of `sqlite3 .dump`, from any SQLite version, for the service.
#pragma once

#include <string>
#include <vector>

#include "cli/sql/statements.hpp"

namespace tools {

// A virtual table can be imported completely only from the database file, not from a dump.
bool has_virtual_table(const std::vector<Statement>& dump);

// Removes BEGIN and COMMIT, and removes or rewrites what only the dumping SQLite understands.
std::vector<Statement> for_the_service(std::vector<Statement> dump);

// For an INSERT or UPDATE that does not fit in a command. Returns packed statements that store its
// long literals in a table, and changes `sql` to read them from there. Empty if it has none.
std::vector<std::string> stage_literals(std::string& sql);

}  // namespace tools
