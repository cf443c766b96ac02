// memory_advice.cpp: see memory_advice.hpp.
#include "server/core/memory_advice.hpp"

#include <algorithm>
#include <array>
#include <string>

namespace raftcs::server {

// The text omits the present usage, because each new text is logged and published.
Status low_memory_warning(const sys::MemoryUsage& usage, bool had_warning) {
  constexpr int kWarnPercent = 90, kClearPercent = 85;
  if (usage.share() * 100 < (had_warning ? kClearPercent : kWarnPercent)) return Status::ok();
  return {RAFTCS_ERR_RESOURCE_LIMIT, "memory use has reached " + std::to_string(kWarnPercent) +
                                         "% of the " + std::to_string(usage.limit_bytes >> 20) +
                                         " MiB that " + usage.source +
                                         " allows. At the limit, this node halts or is killed. "
                                         "Give it more memory, or delete data"};
}

// Every failure of a state machine has the code PLUGIN_FAILED. Only the text names the status that
// it returned, its exception, or the end of its process.
bool is_out_of_memory(const Status& fault) {
  constexpr std::array kCauses{"NO_MEMORY", "std::bad_alloc", "ran out of memory"};
  return fault.code() == RAFTCS_ERR_NO_MEMORY ||
         std::ranges::any_of(kCauses, [&](const char* cause) {
           return fault.text().find(cause) != std::string::npos;
         });
}

}  // namespace raftcs::server
