// memory_watch.cpp: see memory_watch.hpp.
#include "server/memory/memory_watch.hpp"

#include <algorithm>

#include "server/memory/memory_advice.hpp"

namespace raftcs::server {

std::map<ServiceNum, uint64_t> worker_memory_by_service(const NodeState& node) {
  std::map<ServiceNum, uint64_t> bytes;
  if (node.environment.list_workers)
    for (const WorkerProcess& worker : node.environment.list_workers())
      bytes[worker.service] += worker.memory_bytes;
  return bytes;
}

std::string MemoryWatch::find_blamed_service(const sys::MemoryUsage& usage) const {
  const std::map<ServiceNum, uint64_t> bytes = worker_memory_by_service(node_);
  const auto largest = std::ranges::max_element(bytes, {}, [](auto& each) { return each.second; });
  if (largest == bytes.end() || !node_.environment.process_stats ||
      !are_workers_to_blame(usage, largest->second,
                            node_.environment.process_stats().resident_bytes))
    return {};
  for (const auto& [name, info] : node_.services)
    if (info.num == largest->first) return name;
  return {};
}

void MemoryWatch::kill_largest_worker(ServiceNum service) {
  std::vector<WorkerProcess> workers = node_.environment.list_workers();
  std::erase_if(workers, [service](const WorkerProcess& each) { return each.service != service; });
  const auto largest = std::ranges::max_element(workers, {}, &WorkerProcess::memory_bytes);
  if (largest == workers.end() || !node_.environment.kill_worker) return;
  node_.log_line(
      RAFTCS_LOG_WARNING,
      "the cgroup is nearly out of memory, so the node kills the largest worker of service '" +
          blamed_service_ + "', process " + std::to_string(largest->pid) +
          ". Correct its memory leak, or give the node more memory");
  node_.environment.kill_worker(largest->pid);
}

void MemoryWatch::tick(Mono now) {
  const std::optional<sys::MemoryUsage> measured = node_.environment.memory_usage();
  poll_at_ = now + memory_poll_ns(measured.value_or(sys::MemoryUsage()),
                                  !worker_memory_by_service(node_).empty());
  if (!measured) return;
  usage_ = measured;
  const bool had_warning = node_.has(Trouble::low_memory);
  blamed_service_ = is_memory_low(*measured, had_warning) ? find_blamed_service(*measured) : "";
  node_.set_warning(Trouble::low_memory,
                    low_memory_warning(*measured, had_warning, blamed_service_),
                    "memory use is no longer near its limit");
  if (!blamed_service_.empty() && is_cgroup_nearly_full(*measured))
    kill_largest_worker(node_.services.at(blamed_service_).num);
}

}  // namespace raftcs::server
