// memory_watch.cpp: see memory_watch.hpp.
#include "server/upkeep/memory_watch.hpp"

#include "server/core/memory_advice.hpp"

namespace raftcs::server {

void MemoryWatch::tick(Mono now) {
  constexpr DurationNs kUsagePollNs = 5 * kNsPerSecond;
  poll_at_ = now + kUsagePollNs;
  const std::optional<sys::MemoryUsage> measured = node_.environment.memory_usage();
  if (!measured) return;
  usage_ = measured;
  node_.set_warning(Trouble::low_memory,
                    low_memory_warning(*measured, node_.has(Trouble::low_memory)),
                    "memory use is no longer near its limit");
}

}  // namespace raftcs::server
