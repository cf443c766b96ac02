// clocks.hpp: detects members with wall-clock skew, and gives them the majority's time.
//
// Consensus does not depend on wall clocks, but timers for a time of day and point-in-time restore
// do. Each member periodically reports its time, and the leader compares it with the median. The
// leader answers every report with the majority's time, so a member has that before it leads, and
// before its clock jumps. A leader that lacks it takes it from a follower, or from the first
// reports that agree.
//
// All messages are `time_of_day` contacts. The majority's time has the index 1.
#pragma once

#include <map>
#include <vector>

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
    int64_t epoch_ms = 0;   // its time less this node's monotonic time, which never jumps
    bool is_fresh = false;  // reported since the last comparison
    bool was_far = false;   // far from the median at the last comparison
    int64_t off_ms = 0;     // offset from the median, once confirmed; else 0
    bool is_told = false;   // a warning has been logged
  };
  void send_time(NodeId to, Index kind, int64_t wall_ms);
  void send_majority_time(NodeId to);
  void record(NodeId id, int64_t wall_ms);
  size_t members() const { return node_.raft.membership().members.size(); }
  bool lacks_majority_time() const;
  int64_t update_majority_clock(size_t clocks_min);
  void compare();

  NodeState& node_;
  Mono look_at_ = Mono::never();
  std::map<NodeId, Clock> clocks_;
};

}  // namespace raftcs::server
