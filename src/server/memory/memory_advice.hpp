// memory_advice.hpp: decides whether memory is scarce or has run out, and what health says then.
#pragma once

#include <string>

#include "base/result.hpp"
#include "sys/memory_limit.hpp"

namespace raftcs::server {

bool is_memory_low(const sys::MemoryUsage& usage, bool had_warning);

// Do the workers of one service matter more than the node's process, which has all the data?
bool are_workers_to_blame(const sys::MemoryUsage& usage, uint64_t worker_bytes,
                          uint64_t node_bytes);

// Returns OK unless the usage is near its limit. `blamed_service` may be empty.
Status low_memory_warning(const sys::MemoryUsage& usage, bool had_warning,
                          const std::string& blamed_service = {});

bool is_out_of_memory(const Status& fault);

}  // namespace raftcs::server
