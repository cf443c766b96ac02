// checkpoints.cpp: see checkpoints.hpp.
#include "server/upkeep/checkpoints.hpp"

#include <algorithm>

#include "server/core/admin_json.hpp"

namespace raftcs::server {
namespace {

constexpr size_t kCheckpointCallsMax = 256;
constexpr DurationNs kBackupCheckpointNs = 60 * kNsPerSecond;
constexpr DurationNs kStopCheckpointNs = 10 * kNsPerSecond;
constexpr DurationNs kCommandPauseMaxNs = 3 * kNsPerSecond;
constexpr DurationNs kCommandPauseLeaseNs = kNsPerSecond;  // the follower may crash
constexpr DurationNs kCheckpointPollNs = 100 * kNsPerMs;
// Sent as ContactReason::save_lags. Earlier releases ignore these texts.
constexpr char kPauseCommands[] = "pause", kResumeCommands[] = "resume";

}  // namespace

Checkpoints::Checkpoints(NodeState& node, Clients& clients, Replicas& replicas,
                         Snapshots& snapshots)
    : node_(node),
      replicas_(replicas),
      snapshots_(snapshots),
      calls_(clients, AnsweredBy::apply_lane, kCheckpointCallsMax,
             "too many snapshot requests are in progress") {}

bool Checkpoints::is_needed() const {
  return node_.can_take_part() && node_.standstill().is_ok() && replicas_.may_need_replay();
}

void Checkpoints::asked(const AdminOrigin& origin, Mono now) {
  if (!is_needed()) return snapshots_.asked(origin, now);
  if (calls_.add(origin) != 0 && phase_ == Phase::idle) begin(now + kBackupCheckpointNs);
}

void Checkpoints::begin_stop(bool is_last, Mono now) {
  if (std::exchange(stops_, true)) return;
  is_last_ = is_last;
  if (is_needed() || phase_ != Phase::idle) begin(now + kStopCheckpointNs);
}

void Checkpoints::begin(Mono deadline) {
  phase_ = Phase::first;
  deadline_ = deadline;
  target_ = node_.raft.last_index();
  failed_saves_ = replicas_.failed_saves();
}

bool Checkpoints::waits_for(Index index, Mono now) {
  if (now >= deadline_ || replicas_.failed_saves() != failed_saves_) return false;
  return node_.applied < std::min(index, node_.raft.commit_index()) || replicas_.checkpoint(index);
}

void Checkpoints::turn(Mono now) {
  if (phase_ == Phase::idle) return;
  next_ = now + kCheckpointPollNs;
  if (!node_.can_take_part()) return finish(node_.why(Trouble::failed), {}, now);
  if (!node_.standstill().is_ok()) return finish(node_.standstill(), {}, now);
  if (stops_ && now >= deadline_)
    return finish({RAFTCS_ERR_TIMED_OUT, "the checkpoint did not finish in time"}, {}, now);
  if (is_last_) pause(now);
  if (phase_ == Phase::first) {
    if (waits_for(target_, now) || snapshots_.is_running()) return;
    phase_ = Phase::second;
    busy_at_ = now;
    if (!stops_) deadline_ = std::min(deadline_, now + kCommandPauseMaxNs);
  }
  if (phase_ != Phase::second) return;
  // A member that stops does not hold up the others: it has to catch up with them anyway.
  if (!stops_ || is_last_) {
    if (waits_for(node_.applied, now)) {
      busy_at_ = now;
      return pause(now);
    }
    // The snapshot will include the entries that are being applied, and they may be commands.
    if (node_.applied < node_.raft.commit_index() && now - busy_at_ < kCheckpointPollNs)
      return pause(now);
  }
  if (!snapshots_.take_now(now)) return;
  phase_ = Phase::snapshot;
}

void Checkpoints::snapshot_begun(const std::map<ServiceNum, Index>& checkpoints) {
  if (phase_ != Phase::snapshot) return;
  needs_replay_ = replicas_.needs_replay(checkpoints);
  resume(node_.now);
}

void Checkpoints::snapshot_written(const SnapshotWritten& done, Mono now) {
  if (phase_ == Phase::snapshot) finish(done.status, done.meta, now);
}

void Checkpoints::finish(const Status& status, const raft::SnapshotMeta& snapshot, Mono now) {
  phase_ = Phase::idle;
  resume(now);
  if (stops_ && !status.is_ok())
    node_.log_line(RAFTCS_LOG_WARNING,
                   "stopping without a checkpoint, so the next start replays SQL commands and "
                   "needs the same SQLite version: " +
                       status.text());
  calls_.answer_all(status, text_of(nlohmann::json{{"index", snapshot.index.value},
                                                   {"size", snapshot.size},
                                                   {"needs_replay", needs_replay_}}));
}

void Checkpoints::pause(Mono now) {
  if (paused_at_ && now - *paused_at_ < kCheckpointPollNs) return;
  paused_at_ = now;
  tell_leader(kPauseCommands, now);
}

void Checkpoints::resume(Mono now) {
  if (!paused_at_ || is_last_) return;
  paused_at_.reset();
  tell_leader(kResumeCommands, now);
}

void Checkpoints::tell_leader(const char* text, Mono now) {
  const wire::PeerContact contact{node_.own.peer_address, wire::ContactReason::save_lags, Index(),
                                  text};
  if (node_.leads())
    take(contact, now);
  else if (node_.view.leader && node_.can_take_part())
    node_.send_contact(node_.view.leader, node_.view.leader, contact);
}

bool Checkpoints::take(const wire::PeerContact& contact, Mono now) {
  const bool pauses = contact.text == kPauseCommands;
  if (!pauses && contact.text != kResumeCommands) return false;
  replicas_.pause_until(pauses ? now + kCommandPauseLeaseNs : now);
  return true;
}

}  // namespace raftcs::server
