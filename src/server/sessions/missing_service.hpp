// missing_service.hpp: what to tell a client that calls a service which this node does not have.
#pragma once

#include <string>

#include "server/sessions/session_table.hpp"

namespace raftcs::server {

// The name may be mistyped, so the message lists the existing services.
std::string missing_service_text(const NodeState& node, SessionTable& sessions,
                                 const std::string& name);

// An embedding program may read its replica before the first leader has created its services.
bool awaits_bootstrap(const NodeState& node, const std::string& service);

}  // namespace raftcs::server
