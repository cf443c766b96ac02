// memory_watch.hpp: polls the node's memory usage for its health and metrics. Near the limit of a
// cgroup it kills a leaking worker, because with memory.oom.group the kernel would kill the node
// too.
//
// Threads: none.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "server/core/node_state.hpp"

namespace raftcs::server {

std::map<ServiceNum, uint64_t> worker_memory_by_service(const NodeState& node);

class MemoryWatch {
 public:
  MemoryWatch(NodeState& node, Mono now)
      : node_(node), poll_at_(node.environment.memory_usage ? now : Mono::never()) {}

  void tick(Mono now);
  Mono next() const { return poll_at_; }
  const std::optional<sys::MemoryUsage>& usage() const { return usage_; }
  // The service whose workers the warning about low memory blames; empty if it blames none.
  const std::string& blamed_service() const { return blamed_service_; }

 private:
  std::string find_blamed_service(const sys::MemoryUsage& usage) const;
  void kill_largest_worker(ServiceNum service);

  NodeState& node_;
  Mono poll_at_;
  std::optional<sys::MemoryUsage> usage_;
  std::string blamed_service_;
};

}  // namespace raftcs::server
