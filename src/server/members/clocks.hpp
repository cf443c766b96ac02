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

  // Returns how far the member's clock is ahead of the median (negative: behind). Returns 0 if the
  // skew is small or this node is not the leader.
  int64_t ahead_ms(NodeId id) const;

 private:
  struct Clock {
    int64_t ahead_ms = 0;   // relative to this node's clock
    bool is_fresh = false;  // reported since the last comparison
    bool was_far = false;   // far from the median at the last comparison
    int64_t off_ms = 0;     // offset from the median, once confirmed; else 0
    bool is_told = false;   // a warning has been logged
  };
  void compare();

  NodeState& node_;
  Mono look_at_ = Mono::never();
  std::map<NodeId, Clock> clocks_;
};

}  // namespace raftcs::server
