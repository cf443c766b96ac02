// tool_access.hpp: authorizes a command or a query, which may be a call of `raftcs table`.
#pragma once

#include <string>

#include "server/core/node_state.hpp"
#include "tables/admin/tool_calls.hpp"

namespace raftcs::server {

// A tool's call bypasses the checks in the service's methods, so it needs the role admin.
inline Status authorize_call(NodeState& node, const CurveKey& key, config::Role role,
                             const std::string& service, const Bytes& payload) {
  if (!tables::is_tool_call(payload.view())) return node.access.to_use(key, role, service);
  RCS_TRY(node.access.to_administer(key, "raftcs table", false));
  const auto found = node.services.find(service);
  if (found == node.services.end() || found->second.tables) return Status::ok();
  return {RAFTCS_ERR_UNSUPPORTED, "service '" + service + "' is not a table service"};
}

}  // namespace raftcs::server
