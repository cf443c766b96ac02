// log_retention.hpp: decides how much log stays for members that lack it (raft/retention.cpp).
#pragma once

#include "server/core/node_state.hpp"

namespace raftcs::server {

class LogRetention {
 public:
  LogRetention(NodeState& node, const raft::BootImage& image);

  // Call before Raft's effects are taken, with the size of all services' own directories.
  void turn(uint64_t directory_bytes);
  void measured(uint64_t free_bytes);  // the log thread's reply to LogJob::measures_space

 private:
  bool knows_checkpoints() const;

  NodeState& node_;
  bool awaits_sizes_;  // the log found at the start stays until the replicas have reported
  uint64_t room_bytes_ = UINT64_MAX;
  Mono measure_at_;
};

}  // namespace raftcs::server
