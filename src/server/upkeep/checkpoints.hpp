// checkpoints.hpp: snapshots that leave no SQL commands to replay, for backups and shutdowns.
//
// A snapshot holds each decoupled service's last checkpoint and the commands after it, and another
// SQLite version must not replay these. So the services that use SQLite take a checkpoint first.
// If more commands have arrived meanwhile, the leader delays new ones for a second, small
// checkpoint. Every wait is bounded: the recorded version protects the commands that remain.
#pragma once

#include "server/services/replicas.hpp"
#include "server/upkeep/snapshots.hpp"

namespace raftcs::server {

class Checkpoints {
 public:
  Checkpoints(NodeState& node, Clients& clients, Replicas& replicas, Snapshots& snapshots);

  void asked(const AdminOrigin& origin, Mono now);
  // `is_last`: no other member can take over, so new commands are delayed until the node exits.
  void begin_stop(bool is_last, Mono now);
  bool may_stop() const { return stops_ && phase_ == Phase::idle; }

  void turn(Mono now);
  Mono next() const { return phase_ == Phase::idle ? Mono::never() : next_; }
  void snapshot_begun(const std::map<ServiceNum, Index>& checkpoints);
  void snapshot_written(const SnapshotWritten& done, Mono now);
  // Handles a follower's request to delay commands. Returns false for any other contact.
  bool take(const wire::PeerContact& contact, Mono now);

 private:
  enum class Phase : uint8_t { idle, first, second, snapshot };

  bool is_needed() const;
  void begin(Mono deadline);
  bool waits_for(Index index, Mono now);
  void pause(Mono now);
  void resume(Mono now);
  void tell_leader(const char* text, Mono now);
  void finish(const Status& status, const raft::SnapshotMeta& snapshot, Mono now);

  NodeState& node_;
  Replicas& replicas_;
  Snapshots& snapshots_;
  WaitingCalls<> calls_;
  Phase phase_ = Phase::idle;
  Index target_;               // the first checkpoint covers the commands up to here
  uint64_t failed_saves_ = 0;  // before this attempt
  Mono deadline_, next_, busy_at_;
  std::optional<Mono> paused_at_;  // when the leader was last asked
  bool stops_ = false, is_last_ = false, needs_replay_ = false;
};

}  // namespace raftcs::server
