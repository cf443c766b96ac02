// clocks.hpp: detects members with wall-clock skew, on the leader.
//
// The cluster does not depend on wall clocks, but comparing members' logs and point-in-time restore
// do. Each member periodically reports its time, and the leader compares it with the median.
#pragma once

#include <map>

#include "server/core/node_state.hpp"
#include "wire/codec.hpp"

namespace raftcs::server {

class Clocks {
 public:
  explicit Clocks(NodeState& node) : node_(node) {}

  void leader_changed(Mono now);
  void tick(Mono now);
  Mono next() const { return look_at_; }
  void told(NodeId from, const wire::PeerContact& contact);

  // How far the member's clock is ahead of the others' (below 0: behind); 0: not by much, or this
  // node does not lead.
  int64_t ahead_ms(NodeId id) const;

 private:
  struct Clock {
    int64_t ahead_ms = 0;   // of this node's
    bool is_fresh = false;  // told since the last look
    bool was_far = false;   // from the middle of all, when it was looked at last
    int64_t off_ms = 0;     // and how far
    bool is_told = false;   // in the log
  };
  void compare();

  NodeState& node_;
  Mono look_at_ = Mono::never();
  std::map<NodeId, Clock> clocks_;
};

}  // namespace raftcs::server
