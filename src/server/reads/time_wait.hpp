// time_wait.hpp: a wait for the entry that brings queries the present time (query_clock.hpp).
#pragma once

#include <algorithm>

#include "server/core/node_state.hpp"

namespace raftcs::server {

// By default there is nothing to wait for. A new wait begins only when the previous one is over.
struct TimeWait {
  Index entry;
  Mono until;  // with full or stalled disks, queries then run at the old time

  bool is_over(const NodeState& node) const {
    return node.now >= until || node.raft.commit_index() >= entry;
  }
  // What must be applied for a query with this read index, if it waits no longer.
  Index index_after(Index read_index, const NodeState& node) const {
    return std::max(read_index, std::min(entry, node.raft.commit_index()));
  }
};

}  // namespace raftcs::server
