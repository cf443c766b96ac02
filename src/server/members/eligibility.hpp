// eligibility.hpp: whether this node may vote, campaign and bootstrap a cluster (eligibility.cpp).
#pragma once

#include <algorithm>
#include <functional>
#include <set>
#include <vector>

#include "server/core/node_state.hpp"

namespace raftcs::server {

class Eligibility {
 public:
  Eligibility(NodeState& node, Mono now);

  bool may_vote() const;
  // Passes the current eligibility to Raft. Call this after any change that affects it.
  void update();
  std::function<void()> on_update;  // optional

  // Looks for vote requests in a member's messages. Requires: its frame was admitted.
  void asked(NodeId by, const std::vector<raft::Message>& messages);
  // Removes the messages that only a voter may answer, if this node may not vote.
  void filter(std::vector<raft::Message>* messages) const;
  // A member knows this node's id with another incarnation.
  void other_disk_reported();
  // A member knows this incarnation, so this node has lost no vote or acknowledged entry.
  void vouched_for();

  // The peer has answered a greeting, so it knows no other incarnation of this node.
  void accepted_by(NodeId peer, Mono now);
  void tick(Mono now);
  void stop() { asks_at_ = Mono::never(); }
  Mono next() const { return std::min(asks_at_, campaigns_at_); }

 private:
  void ask_initial_members(Mono now);
  Status wait_for_members() const;

  NodeState& node_;
  bool other_disk_ = false;
  bool came_late_ = false;        // this node was empty when a member with a log asked for its vote
  bool vouched_for_ = false;      // a member has confirmed this node's incarnation
  std::set<NodeId> waits_for_;    // initial members that have not responded yet
  Mono asks_at_ = Mono::never();  // next greeting; never, unless this node waits
  Mono warns_at_;                 // from then on, health names those members
  Mono campaigns_at_ = Mono::never();  // unless never, this node starts no election before
};

}  // namespace raftcs::server
