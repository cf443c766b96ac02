// leader_priority.hpp: deprioritizes a node as leader if a decoupled service is stalled on it or a
// plugin file has never run on it (plugins/plugin_trials.hpp).
//
// Such a node campaigns later than the others and notifies the leader, which prefers other transfer
// targets. A leader with a stalled service transfers leadership if a voter has fewer faulty
// services; the contact's index carries that count. It backs off after a futile attempt.
//
// A voter with a higher priority than the leader also notifies it while the voter refuses
// leadership, because every refused transfer pauses commands.
//
// Threads: none.
#pragma once

#include "server/members/leadership_transfer.hpp"

namespace raftcs::server {

class LeaderPriority {
 public:
  LeaderPriority(NodeState& node, LeadershipTransfer& transfer)
      : node_(node), transfer_(transfer) {}

  void look(Mono now);  // call after any change that affects the priority
  void tick(Mono now);
  Mono next() const { return tell_at_; }

 private:
  void hand_over_if_better(Mono now);

  NodeState& node_;
  LeadershipTransfer& transfer_;
  bool is_ = false;
  size_t faults_ = 0;
  Mono since_;  // time of the last new fault
  Mono tell_at_ = Mono::never();
  Mono again_;  // earliest time of the next transfer attempt
};

}  // namespace raftcs::server
