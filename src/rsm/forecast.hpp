// forecast.hpp: predicts which commands would run if they were applied next, in the given order.
//
// The leader runs a table service's command before the log checks it (commands.cpp), so it asks
// here first. A wrong forecast costs time, but never changes a result.
#pragma once

#include <span>
#include <vector>

#include "rsm/ops.hpp"
#include "rsm/state.hpp"

namespace raftcs::rsm {

// False for a duplicate, and for a command that a limit or the order of its session would refuse.
// The sizes of the commands' own replies are unknown, and count as zero.
std::vector<bool> forecast_runs(State& state, std::span<const Command> commands);

}  // namespace raftcs::rsm
