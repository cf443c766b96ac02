// stall_detector.hpp: detects a halted, stalled or slow state machine, and lets other members lead
// meanwhile (stall_detector.cpp).
#pragma once

#include "server/core/repeated_logs.hpp"
#include "server/leadership/leadership_transfer.hpp"
#include "server/members/eligibility.hpp"

namespace raftcs::server {

class StallDetector {
 public:
  StallDetector(NodeState& node, Eligibility& eligibility, LeadershipTransfer& transfer)
      : node_(node), eligibility_(eligibility), transfer_(transfer) {}

  // Jobs were handed to the apply thread. Requires: `last` is the last entry that it is to apply.
  void handed(Index last, Mono now);
  void restoring(const raft::SnapshotMeta& snapshot, Mono now);
  // Handles a progress report of the apply thread. Returns true if it has newly halted at an entry.
  bool progressed(const Status& halted, Mono now);
  void delayed(Mono now) { progressed_at_ = now; }  // entries are withheld, which is no stall
  // Returns true if the apply thread has just been found stalled in a call.
  bool tick(Mono now);
  Mono next() const { return look_at_; }
  // While nothing is applied, the log cannot be compacted. Fails if the backlog exceeds its limit.
  Status check_backlog(uint64_t log_bytes) const;

 private:
  DurationNs bound() const;
  std::string way_past() const;
  Mono report_slow_call(Mono since, Mono now);
  void not_slow(Mono now);
  void changed(Mono now);

  NodeState& node_;
  Eligibility& eligibility_;
  LeadershipTransfer& transfer_;
  Status cause_of_halt_;  // as the apply thread reported it
  Index handed_;          // the last entry given to the apply thread
  Mono progressed_at_;    // when the apply thread last reported or was idle
  Mono look_at_ = Mono::never();
  std::string slow_;  // describes the call that blocks the others; empty: none
  Repeats slow_calls_;
};

}  // namespace raftcs::server
