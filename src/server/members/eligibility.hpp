// eligibility.hpp: whether this node may vote, campaign and bootstrap a cluster (eligibility.cpp).
#pragma once

#include <set>
#include <vector>

#include "server/core/node_state.hpp"

namespace raftcs::server {

class Eligibility {
 public:
  Eligibility(NodeState& node, Mono now);

  bool may_vote() const;
  // After anything that it depends on: consensus is told.
  void update();

  // Another member asks for votes. Requires: its frame is taken.
  void asked(NodeId by, const std::vector<raft::Message>& messages);
  // Leaves out what only a voter may answer, while this node is none.
  void filter(std::vector<raft::Message>* messages) const;
  // A member knows this id with another disk.
  void told_of_other_disk();
  // A member knows this disk: what it had promised is still here.
  void vouched_for();

  void heard(NodeId peer, Mono now);  // a founder waits for the others
  void tick(Mono now);
  void stop() { asks_at_ = Mono::never(); }
  Mono next() const { return asks_at_; }

 private:
  void tell_unasked();

  NodeState& node_;
  bool other_disk_ = false;
  bool came_late_ = false;        // had nothing when a member with a log asked for its vote ...
  bool vouched_for_ = false;      // ... but one of these knows its disk
  std::set<NodeId> waits_for_;    // a founder that asks: these were not heard yet
  Mono asks_at_ = Mono::never();  // again; never: this node does not ask (any more)
  Mono until_;                    // waits no longer
};

}  // namespace raftcs::server
