// restored_timers.hpp: reports and pauses the timers that a new cluster finds in old data.
//
// A timer may repeat the very deletion that a restore is meant to undo.
#pragma once

#include <string>
#include <vector>

#include "rsm/machine.hpp"

namespace raftcs::server {

// Requires: `machine` becomes the initial snapshot of the cluster.
Status review_restored_timers(rsm::Machine* machine, int64_t wall_ms, bool pauses,
                              std::vector<std::string>* notes);

}  // namespace raftcs::server
