// snapshots.hpp: schedules snapshots and handles their completion.
//
// One runs at a time: the apply thread starts it and the snapshot thread writes it. Triggers are
// entry count, log size, replay time, an operator's request, and corrupt data to replace.
#pragma once

#include <vector>

#include "server/core/waiting_calls.hpp"
#include "server/decoupled/snapshot_timing.hpp"

namespace raftcs::server {

class Snapshots {
 public:
  Snapshots(NodeState& node, Clients& clients, Mono now);

  // `mends` forces a snapshot even if nothing was applied since the last one.
  void take_if_due(bool mends, Mono now, const DirectoryBacklogs& directories = {});
  bool take_now(Mono now);  // returns whether a new snapshot has begun
  bool is_running() const { return stage_ != Stage::none; }
  bool is_writing() const { return stage_ == Stage::writing; }  // on the snapshot thread
  void begun(ApplyDone& done, Mono now);  // the apply thread may have started one
  // Handles a finished or failed snapshot. `done.storage` says whether storage has failed for good.
  void written(const SnapshotWritten& done, Mono now);
  // A snapshot from the leader has replaced the log up to its index.
  void received(const raft::SnapshotMeta& snapshot);
  void restored(Index index);  // the apply thread has restored a snapshot
  void asked(const AdminOrigin& origin, Mono now);
  Mono again_at() const { return again_at_; }
  void forget_again() { again_at_ = Mono::never(); }

  void log_restarted() { log_bytes_before_ = 0; }
  uint64_t log_bytes_since() const;
  void found_at_start(const raft::SnapshotMeta& snapshot) { bytes_ = snapshot.size; }
  uint64_t bytes() const { return bytes_; }  // size of the newest snapshot
  void handed_to_apply_thread(const std::vector<raft::Entry>& entries);
  void handed_to_apply_thread(const raft::SnapshotMeta& snapshot) {
    membership_ = snapshot.membership;
  }

 private:
  enum class Stage : uint8_t { none, beginning, writing };

  uint64_t entries_due() const;
  uint64_t log_bytes_due() const;

  NodeState& node_;
  Clients& clients_;
  raft::Membership membership_;  // as of the last entry given to the apply thread
  Stage stage_ = Stage::none;
  Mono not_before_;
  Mono again_at_ = Mono::never();  // retry time of a failed or postponed snapshot
  DurationNs pause_ns_ = 0;        // how long the last snapshot blocked the apply thread
  Mono rested_at_;                 // the entry count triggers no snapshot before this
  bool is_refused_ = false;        // a service failed the snapshot; retry until it succeeds
  uint64_t bytes_ = 0;
  uint64_t log_bytes_before_ = 0;  // log size after the last snapshot
  WaitingCalls<> asked_;
};

}  // namespace raftcs::server
