// leader_priority.hpp: finds this node's handicap as a leader (raft/ranking.hpp), and reports it.
//
// A node with a handicap campaigns later than the others, and the leader ranks it lower. It reports
// each change at once, also to a new leader, and repeats the report while the handicap lasts. A
// voter that reports nothing counts as ready.
//
// A leader with a faulty service transfers leadership if a voter has fewer faulty services.
//
// Threads: none.
#pragma once

#include "server/leadership/handover.hpp"

namespace raftcs::server {

class LeaderPriority {
 public:
  LeaderPriority(NodeState& node, Handover& handover);

  void look(Mono now);  // call after any change that affects the handicap
  void leader_changed(Mono now);
  void tick(Mono now);
  Mono next() const { return next_; }

 private:
  // The time in which the node applies what was committed when the round began.
  struct ApplyRound {
    Index goal{};
    Mono due = Mono::never();  // never: nothing was left to apply
    bool is_late = false;      // this round, or the one before it
  };

  void follow_applying(Mono now);
  raft::Handicap find_handicap() const;
  void report();
  void hand_over_if_better(Mono now);

  NodeState& node_;
  Handover& handover_;
  ApplyRound round_;
  raft::Handicap handicap_;
  bool may_be_listed_;  // the leader may still have a report, perhaps from before a restart
  uint64_t faults_ = 0;
  Mono since_;  // time of the last new fault
  Mono report_at_ = Mono::never();
  Mono next_ = Mono::never();
};

}  // namespace raftcs::server
