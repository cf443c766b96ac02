// status_poll.hpp: queries all servers' status in parallel, including servers discovered from
// others.
#pragma once

#include <vector>

#include "raftcs/cluster/node_answer.hpp"
#include "raftcs/context.hpp"

namespace tools {

// Every endpoint given, and then every member that these know; by id, who does not answer last. The
// leader is asked through the others if it does not answer at its address.
std::vector<NodeAnswer> ask_all(Session& session, const std::vector<std::string>& endpoints,
                                int64_t timeout_ms);

// All members that any of the servers knows, by id.
std::vector<Json> members_of(const std::vector<NodeAnswer>& nodes);

}  // namespace tools
