// usage_poll.hpp: asks all members who uses the workers of their table services.
#pragma once

#include <string>
#include <vector>

#include "cli/cluster/node_answer.hpp"
#include "cli/context.hpp"

namespace tools {

// Returns the answers to the verb "usage" as one list. Each service has an entry for each member,
// with the further field "member". A member that does not answer has none.
Json ask_usage(Session& session, const std::vector<NodeAnswer>& nodes, int64_t timeout_ms,
               const std::string& service = {});

}  // namespace tools
