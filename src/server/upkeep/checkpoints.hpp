// checkpoints.hpp: snapshots that leave no commands to replay, for operators, backups and
// shutdowns.
//
// A snapshot holds each decoupled service's last checkpoint and the commands after it. Changed code
// or another engine version would replay these with other results, so the services take a
// checkpoint first. If more commands have arrived meanwhile, the leader delays new ones for a
// second checkpoint. Every wait is bounded, and commands that remain are reported.
#pragma once

#include "server/decoupled/replicas.hpp"
#include "server/upkeep/snapshots.hpp"

namespace raftcs::server {

class Checkpoints {
 public:
  Checkpoints(NodeState& node, Clients& clients, const Proposals& proposals, Replicas& replicas,
              Snapshots& snapshots);

  void asked(const AdminOrigin& origin, bool is_backup, Mono now);  // a backup waits longer
  void level_raised(uint32_t from, const rsm::ApplyOutput& output);
  // `is_last`: no other member can take over, so new commands are delayed until the node exits.
  void begin_stop(bool is_last, Mono now);
  bool may_stop() const { return stops_ && phase_ == Phase::idle; }
  bool is_running() const { return phase_ != Phase::idle; }

  void turn(Mono now);
  Mono next() const { return phase_ == Phase::idle ? Mono::never() : next_; }
  void snapshot_begun(const ApplyDone& done);
  void snapshot_written(const SnapshotWritten& done, Mono now);
  // Handles a follower's request to delay commands. Returns false for any other contact.
  bool take(const wire::PeerContact& contact, Mono now);

 private:
  enum class Phase : uint8_t { idle, first, second, snapshot };

  bool is_possible() const { return node_.can_take_part() && node_.standstill().is_ok(); }
  bool has_inline_plugin() const;
  bool may_replay_inline() const;
  void begin(Mono now, DurationNs timeout_ns);
  bool waits_for(Index index, Replicas::Cover cover, Mono now);
  bool has_unapplied_command() const;
  bool has_commands_in_flight(Mono now) const;
  void warn_of_replay() const;
  void pause(Mono now);
  void resume(Mono now);
  void notify_leader(const char* text, Mono now);
  void finish(const Status& status, const raft::SnapshotMeta& snapshot, Mono now);

  NodeState& node_;
  const Proposals& proposals_;
  Replicas& replicas_;
  Snapshots& snapshots_;
  WaitingCalls<> calls_;
  Phase phase_ = Phase::idle;
  Index target_;                       // the first checkpoint covers the commands up to here
  std::vector<std::string> replayed_;  // the services that have commands left in the snapshot
  Mono begun_at_, deadline_, next_, busy_at_;
  std::optional<Mono> paused_at_;  // when the leader was last asked
  bool stops_ = false, is_last_ = false;
  bool is_due_ = false;  // the node itself needs one, which delays no command
};

}  // namespace raftcs::server
