// second_choice.hpp: a node that can lead, although others are better suited: a service that runs
// apart is stuck here, or a plugin file has never run here before (lanes/plugin_trials.hpp).
//
// Such a node seeks election later than the others. It also tells the leader, which prefers other
// members when it hands over. A leader whose service is stuck hands over itself, if there is a
// voter with fewer faulty services; the contact's index carries that number. When that was in
// vain, it waits before it tries again.
//
// Threads: none.
#pragma once

#include "server/members/leadership_transfer.hpp"

namespace raftcs::server {

class SecondChoice {
 public:
  SecondChoice(NodeState& node, LeadershipTransfer& transfer) : node_(node), transfer_(transfer) {}

  void look(Mono now);  // something changed that it depends on
  void tick(Mono now);
  Mono next() const { return tell_at_; }

 private:
  void hand_over_if_better(Mono now);

  NodeState& node_;
  LeadershipTransfer& transfer_;
  bool is_ = false;
  size_t faults_ = 0;
  Mono since_;  // the last new fault
  Mono tell_at_ = Mono::never();
  Mono again_;  // no other attempt to hand over before
};

}  // namespace raftcs::server
