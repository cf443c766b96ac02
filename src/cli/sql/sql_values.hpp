// sql_values.hpp: binds the values of the command line, which have no type, to a statement.
#pragma once

#include <string>
#include <vector>

#include "cli/sql/sql_service.hpp"
#include "cli/sql/statements.hpp"

namespace tools {

// How to bind the values that are decimal numbers. All other values are text.
enum class NumberBinding { kUnstated, kText, kNumbers };

// Returns the packed statement. kUnstated binds text, but first tries the statement both ways on
// one state, and throws Failure if the changes or the results differ.
std::string bind_values(SqlService& service, const Statement& statement,
                        const std::vector<std::string>& values, NumberBinding binding);

}  // namespace tools
