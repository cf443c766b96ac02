// status_poll.hpp: queries all servers' status in parallel, including servers discovered from
// others.
#pragma once

#include <vector>

#include "cli/cluster/node_answer.hpp"
#include "cli/context.hpp"

namespace tools {

// Queries the endpoints, then every member that they know. Sorted by id, with unreachable ones
// last. A leader that does not respond at its address is queried through the others.
std::vector<NodeAnswer> ask_all(Session& session, const std::vector<std::string>& endpoints,
                                int64_t timeout_ms);

// All members that any of the servers knows, by id.
std::vector<Json> members_of(const std::vector<NodeAnswer>& nodes);

}  // namespace tools
