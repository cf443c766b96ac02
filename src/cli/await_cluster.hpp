// await_cluster.hpp: lets a command that follows a cluster start before that cluster does.
#pragma once

#include <functional>

namespace tools {

// Repeats `start` while it fails because the cluster is unavailable, and reports that on stderr.
// It throws all other failures, and any failure after `limit_s` seconds unless that is 0.
//
// `start` must be safe to repeat and to abandon, because an interrupt ends the process at once with
// the exit code 0. So the caller must call catch_interrupts() next.
void await_cluster(const std::function<void()>& start, double limit_s = 0);

}  // namespace tools
