// help.hpp: the layout of --help, the command `help`, and the message for a mistyped command.
#pragma once

#include <string>

#include "cli/context.hpp"

namespace tools {

// Call it after all other commands were added.
void add_help(CLI::App& app, Context& context);

// What is wrong with the command line, and where to find help.
std::string usage_error(const CLI::App& app, const CLI::ParseError& error);

}  // namespace tools
