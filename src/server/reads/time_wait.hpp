// time_wait.hpp: a wait for the entry that brings queries the present time (query_clock.hpp).
#pragma once

#include <algorithm>
#include <optional>

#include "server/core/node_state.hpp"

namespace raftcs::server {

// By default there is nothing to wait for. A new wait begins only when the previous one is over.
struct TimeWait {
  std::optional<Index> entry = Index();  // nullopt: the one that sets the time of day
  Mono until;                            // with full or stalled disks, queries run at the old time

  bool is_over(const NodeState& node) const {
    return node.now >= until ||
           (entry ? node.raft.commit_index() >= *entry : !node.awaits_time_of_day());
  }
  // What must be applied for a query with this read index, if it waits no longer.
  Index index_after(Index read_index, const NodeState& node) const {
    const Index committed = node.raft.commit_index();
    return std::max(read_index, std::min(entry.value_or(committed), committed));
  }
};

}  // namespace raftcs::server
