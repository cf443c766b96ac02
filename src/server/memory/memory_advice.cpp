// memory_advice.cpp: see memory_advice.hpp.
#include "server/memory/memory_advice.hpp"

#include <algorithm>
#include <array>
#include <string>

namespace raftcs::server {
namespace {

constexpr int kMemoryWarnPercent = 90, kMemoryClearPercent = 85, kMemoryKillPercent = 95;

}  // namespace

bool is_memory_low(const sys::MemoryUsage& usage, bool had_warning) {
  return usage.share() * 100 >= (had_warning ? kMemoryClearPercent : kMemoryWarnPercent);
}

// Even idle workers can be larger than a small node, while other programs fill the machine.
bool are_workers_to_blame(const sys::MemoryUsage& usage, uint64_t worker_bytes,
                          uint64_t node_bytes) {
  return usage.counts_children && worker_bytes > node_bytes && worker_bytes >= usage.used_bytes / 4;
}

bool is_cgroup_nearly_full(const sys::MemoryUsage& usage) {
  return usage.is_cgroup && usage.share() * 100 >= kMemoryKillPercent;
}

DurationNs memory_poll_ns(const sys::MemoryUsage& usage, bool has_workers) {
  constexpr uint64_t kLeakBytesPerMs = 512 << 10, kPollMinMs = 50, kPollMaxMs = 5'000;
  const uint64_t pause_ms =
      usage.is_cgroup && has_workers ? usage.free_bytes() / kLeakBytesPerMs : kPollMaxMs;
  return static_cast<DurationNs>(std::clamp(pause_ms, kPollMinMs, kPollMaxMs)) * kNsPerMs;
}

// The text omits the present usage, because each new text is logged and published.
Status low_memory_warning(const sys::MemoryUsage& usage, bool had_warning,
                          const std::string& blamed_service) {
  if (!is_memory_low(usage, had_warning)) return Status::ok();
  const std::string advice =
      blamed_service.empty()
          ? "At the limit, this node halts or is killed. Give it more memory, or delete data"
          : "The workers of service '" + blamed_service +
                "' use more than the node and all its data, so that code may leak memory. Correct "
                "it, or set plugins.memory_bytes to replace such workers; see: raftcs top " +
                blamed_service;
  return {RAFTCS_ERR_RESOURCE_LIMIT, "memory use has reached " +
                                         std::to_string(kMemoryWarnPercent) + "% of the " +
                                         std::to_string(usage.limit_bytes >> 20) + " MiB that " +
                                         usage.source + " allows. " + advice};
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
