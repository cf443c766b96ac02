// resource_limit.hpp: recognizes faults that a limit of the machine causes, and not a plugin.
#pragma once

#include <string>

#include "base/result.hpp"
#include "sys/thread_error.hpp"

namespace raftcs::server {

// A failure that has passed through a plugin's interface has lost its code, and kept its advice.
inline bool is_resource_limit(const Status& fault) {
  return fault.code() == RAFTCS_ERR_RESOURCE_LIMIT ||
         fault.text().find(sys::kThreadLimitAdvice) != std::string::npos;
}

}  // namespace raftcs::server
