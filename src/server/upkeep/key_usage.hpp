// key_usage.hpp: the health warning before the cluster runs out of room for idempotency keys.
#pragma once

#include "server/core/node_state.hpp"

namespace raftcs::server {

void check_key_usage(NodeState& node);  // after `node.names` has changed

}  // namespace raftcs::server
