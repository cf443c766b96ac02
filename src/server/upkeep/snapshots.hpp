// snapshots.hpp: schedules snapshots and handles their completion.
//
// One runs at a time: the apply thread starts it and the snapshot thread writes it. Triggers are
// entry count, log size, replay time, an operator's request, and corrupt data to replace.
#pragma once

#include <vector>

#include "server/core/waiting_calls.hpp"

namespace raftcs::server {

class Snapshots {
 public:
  Snapshots(NodeState& node, Clients& clients, Mono now);

  // `mends`: one is needed whatever was applied since.
  void take_if_due(bool mends, Mono now);
  bool take_now(Mono now);  // returns whether a new snapshot has begun
  bool is_running() const { return running_; }
  void begun(ApplyDone& done, Mono now);  // by the apply lane
  // A snapshot was written, or was not. The status says whether storage has stopped for good.
  void written(const SnapshotWritten& done, Mono now);
  // One came from the leader: it cuts the log.
  void received(const raft::SnapshotMeta& snapshot);
  void restored(Index index);  // by the apply thread
  void asked(const AdminOrigin& origin, Mono now);
  Mono again_at() const { return again_at_; }
  void forget_again() { again_at_ = Mono::never(); }

  void log_begins_anew() { log_bytes_before_ = 0; }
  uint64_t log_bytes_since() const;
  void found_at_start(const raft::SnapshotMeta& snapshot) { bytes_ = snapshot.size; }
  uint64_t bytes() const { return bytes_; }  // of the newest one
  void handed_to_lane(const std::vector<raft::Entry>& entries);
  void handed_to_lane(const raft::SnapshotMeta& snapshot) { membership_ = snapshot.membership; }

 private:
  uint64_t entries_due() const;
  uint64_t log_bytes_due() const;

  NodeState& node_;
  Clients& clients_;
  raft::Membership membership_;  // in force at the last entry handed to the apply lane
  bool running_ = false;
  Mono not_before_;
  Mono again_at_ = Mono::never();  // one failed, or was postponed
  DurationNs pause_ns_ = 0;        // that the last one held up the apply thread
  Mono rested_at_;                 // until then, the entry count does not start another one
  bool is_refused_ = false;        // by a service, so it is retried until it succeeds
  uint64_t bytes_ = 0;
  uint64_t log_bytes_before_ = 0;  // when the last one was taken
  WaitingCalls<> asked_;
};

}  // namespace raftcs::server
