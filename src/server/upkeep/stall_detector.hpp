// stall_detector.hpp: detects a halted, stalled or slow state machine, and lets other members lead
// meanwhile (stall_detector.cpp).
#pragma once

#include "server/core/repeated_logs.hpp"
#include "server/members/eligibility.hpp"
#include "server/members/leadership_transfer.hpp"

namespace raftcs::server {

class StallDetector {
 public:
  StallDetector(NodeState& node, Eligibility& eligibility, LeadershipTransfer& transfer)
      : node_(node), eligibility_(eligibility), transfer_(transfer) {}

  // Jobs were handed to the lane. Requires: what it is to apply ends at `last`.
  void handed(Index last, Mono now);
  void restoring(const raft::SnapshotMeta& snapshot, Mono now);
  // The lane has told of what it did. True: it stands at an entry now, and did not before.
  bool progressed(const Status& halted, Mono now);
  // True: it has been in one call for too long now.
  bool tick(Mono now);
  Mono next() const { return look_at_; }
  // While nothing is applied no snapshot can be taken, and no log cut. Not OK: too much waits.
  Status check_backlog(uint64_t log_bytes) const;

 private:
  DurationNs bound() const;
  std::string way_past() const;
  Mono name_slow(Mono since, Mono now);
  void not_slow(Mono now);
  void changed(Mono now);

  NodeState& node_;
  Eligibility& eligibility_;
  LeadershipTransfer& transfer_;
  Status cause_of_halt_;  // as the lane tells it
  Index handed_;          // the last entry that the lane was given
  Mono progressed_at_;    // the lane was last heard of, or had nothing to do
  Mono look_at_ = Mono::never();
  std::string slow_;  // the call that others wait for, as it was named; empty: none
  Repeats slow_calls_;
};

}  // namespace raftcs::server
