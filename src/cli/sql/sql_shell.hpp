// sql_shell.hpp: the interactive SQL shell.
#pragma once

#include <string>

#include "cli/sql/sql_service.hpp"

namespace tools {

int run_sql_shell(const Context& context, SqlService& service);

// Runs a command such as .tables. Returns false if the shell should exit.
bool run_dot_command(SqlService& service, const std::string& line);

}  // namespace tools
