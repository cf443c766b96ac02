// memory_advice.hpp: decides whether memory is scarce or has run out, and what health says then.
#pragma once

#include "base/result.hpp"
#include "sys/memory_limit.hpp"

namespace raftcs::server {

// Returns OK unless the usage is near its limit.
Status low_memory_warning(const sys::MemoryUsage& usage, bool had_warning);

bool is_out_of_memory(const Status& fault);

}  // namespace raftcs::server
