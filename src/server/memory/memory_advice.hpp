// memory_advice.hpp: decides whether memory is scarce or has run out, and what health says then.
#pragma once

#include <string>

#include "base/result.hpp"
#include "base/time.hpp"
#include "sys/memory_limit.hpp"

namespace raftcs::server {

bool is_memory_low(const sys::MemoryUsage& usage, bool had_warning);

// Do the workers of one service matter more than the node's process, which has all the data?
bool are_workers_to_blame(const sys::MemoryUsage& usage, uint64_t worker_bytes,
                          uint64_t node_bytes);

// Is the cgroup so full that the node must kill a worker, before the kernel kills them all?
bool is_cgroup_nearly_full(const sys::MemoryUsage& usage);

// The time until the next measurement, so that a leaking worker does not reach the limit before.
DurationNs memory_poll_ns(const sys::MemoryUsage& usage, bool has_workers);

// Returns OK unless the usage is near its limit. `blamed_service` may be empty.
Status low_memory_warning(const sys::MemoryUsage& usage, bool had_warning,
                          const std::string& blamed_service = {});

bool is_out_of_memory(const Status& fault);

}  // namespace raftcs::server
