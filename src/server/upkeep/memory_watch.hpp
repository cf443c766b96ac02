// memory_watch.hpp: polls the node's memory usage for its health and metrics.
//
// Threads: none.
#pragma once

#include <optional>

#include "server/core/node_state.hpp"

namespace raftcs::server {

class MemoryWatch {
 public:
  MemoryWatch(NodeState& node, Mono now)
      : node_(node), poll_at_(node.environment.memory_usage ? now : Mono::never()) {}

  void tick(Mono now);
  Mono next() const { return poll_at_; }
  const std::optional<sys::MemoryUsage>& usage() const { return usage_; }

 private:
  NodeState& node_;
  Mono poll_at_;
  std::optional<sys::MemoryUsage> usage_;
};

}  // namespace raftcs::server
