// leader_lease.hpp: `raftcs leader lease`, and the lease's lines in `raftcs status`.
#pragma once

#include "cli/context.hpp"

namespace tools {

void add_leader_lease_command(CLI::App& leader, Context& context);

// Prints nothing unless this is the status of a leader, and a lease is set.
void print_lease_of_leader(const Json& status);

}  // namespace tools
