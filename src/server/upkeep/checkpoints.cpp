// checkpoints.cpp: see checkpoints.hpp.
#include "server/upkeep/checkpoints.hpp"

#include <algorithm>

#include "plugin/builtin_types.hpp"
#include "rsm/ops.hpp"
#include "server/core/admin_json.hpp"

namespace raftcs::server {
namespace {

constexpr size_t kCheckpointCallsMax = 256;
constexpr DurationNs kBackupCheckpointNs = 60 * kNsPerSecond;
constexpr DurationNs kSnapshotCheckpointNs = 8 * kNsPerSecond;  // within the caller's timeout
constexpr DurationNs kStopCheckpointNs = 10 * kNsPerSecond;
constexpr DurationNs kCommandPauseMaxNs = 3 * kNsPerSecond;
constexpr DurationNs kCommandPauseLeaseNs = kNsPerSecond;  // the follower may crash
constexpr DurationNs kLastCommitNs = kNsPerSecond;         // the leader may have lost its quorum
constexpr DurationNs kCheckpointPollNs = 100 * kNsPerMs;
// Sent as ContactReason::save_lags. Earlier releases ignore these texts.
constexpr char kPauseCommands[] = "pause", kResumeCommands[] = "resume";

}  // namespace

Checkpoints::Checkpoints(NodeState& node, Clients& clients, const Proposals& proposals,
                         Replicas& replicas, Snapshots& snapshots)
    : node_(node),
      proposals_(proposals),
      replicas_(replicas),
      snapshots_(snapshots),
      calls_(clients, AnsweredBy::apply_lane, kCheckpointCallsMax,
             "too many snapshot requests are in progress") {}

// The built-in types keep their behaviour, so their replay is harmless. The log has the writes of
// table services, so their code does not run again.
bool Checkpoints::has_inline_plugin() const {
  return std::ranges::any_of(node_.services, [](const auto& each) {
    const rsm::ServiceInfo& service = each.second;
    return !service.apart && !service.tables && !plugin::is_builtin_type(service.type);
  });
}

bool Checkpoints::may_replay_inline() const {
  return (node_.snapshot_index < node_.raft.last_index() || !proposals_.empty()) &&
         has_inline_plugin();
}

void Checkpoints::asked(const AdminOrigin& origin, bool is_backup, Mono now) {
  const bool is_healthy = node_.service_faults.empty() && !node_.has(Trouble::changed_code);
  if (!is_possible() || (is_healthy && !replicas_.may_shorten_replay()))
    return snapshots_.asked(origin, now);
  if (calls_.add(origin) != 0 && phase_ == Phase::idle)
    begin(now, is_backup ? kBackupCheckpointNs : kSnapshotCheckpointNs);
}

// Below that level, a command's result can depend on removed names, which a transfer omits. So a
// member that is sent this node's snapshot must find no such command to replay. The raise may come
// before any replica has started, but it is part of the backlog of each decoupled service.
void Checkpoints::level_raised(uint32_t from, const rsm::ApplyOutput& output) {
  const auto raise = std::ranges::find_if(output.levels_raised, [](const rsm::LevelRaised& each) {
    return each.level >= rsm::kLevelFileCount;
  });
  if (from >= rsm::kLevelFileCount || raise == output.levels_raised.end()) return;
  const auto is_not_later = [&](const rsm::Work& work) { return work.entry.index <= raise->index; };
  if (std::ranges::any_of(output.work, is_not_later)) is_due_ = true;
}

void Checkpoints::begin_stop(bool is_last, Mono now) {
  if (std::exchange(stops_, true)) return;
  is_last_ = is_last;
  // After a replay under changed code, the previous code can restore the state only from the log.
  const bool is_useful =
      !node_.has(Trouble::changed_code) && (replicas_.may_shorten_replay() || may_replay_inline());
  if ((is_possible() && is_useful) || phase_ != Phase::idle) return begin(now, kStopCheckpointNs);
  replayed_ = replicas_.need_replay(replicas_.staying(), node_.applied);
  warn_of_replay();
  if (!node_.standstill().is_ok() && has_inline_plugin())
    node_.log_line(RAFTCS_LOG_WARNING,
                   "stopping without a snapshot, because an inline service is halted or stalled. "
                   "The next start replays the log, so a corrected plugin must keep the effects "
                   "of earlier commands");
}

void Checkpoints::begin(Mono now, DurationNs timeout_ns) {
  phase_ = Phase::first;
  begun_at_ = now;
  deadline_ = now + timeout_ns;
  target_ = node_.raft.last_index();
  replayed_.clear();
}

bool Checkpoints::waits_for(Index index, Replicas::Cover cover, Mono now) {
  if (now >= deadline_) return false;
  // Commands would pause in vain for a copy that outlasts the pause.
  const bool pauses = phase_ == Phase::second && !stops_;
  return node_.applied < std::min(index, node_.raft.commit_index()) ||
         replicas_.checkpoint(index, cover, begun_at_, pauses ? kCommandPauseMaxNs : INT64_MAX);
}

// The snapshot will include these entries, however long they take to apply.
bool Checkpoints::has_unapplied_command() const {
  for (Index at = node_.applied.next(); at <= node_.raft.commit_index(); ++at) {
    const raft::Entry* entry = node_.raft.entry(at);
    if (entry == nullptr) return true;  // it is only on disk, and may have one
    if (entry->type != raft::EntryType::ops) continue;
    rsm::OpsReader reader(entry->payload);
    for (rsm::Op op; reader.next(&op);)
      if (const auto* command = std::get_if<rsm::Command>(&op))
        if (replicas_.find(command->service) != nullptr) return true;
  }
  return false;
}

// The last member also acknowledges the commands that it has accepted.
bool Checkpoints::has_commands_in_flight(Mono now) const {
  if (!is_last_) return now < deadline_ && has_unapplied_command();
  return (node_.applied < node_.raft.last_index() || !proposals_.empty()) &&
         now - busy_at_ < kLastCommitNs;
}

void Checkpoints::turn(Mono now) {
  // A snapshot would keep the operator from undoing a replay under changed code.
  if (is_due_ && phase_ == Phase::idle && !stops_ && is_possible() &&
      !node_.has(Trouble::changed_code)) {
    is_due_ = false;
    begin(now, kBackupCheckpointNs);
  }
  if (phase_ == Phase::idle) return;
  next_ = now + kCheckpointPollNs;
  if (!node_.can_take_part()) return finish(node_.why(Trouble::failed), {}, now);
  if (!node_.standstill().is_ok()) return finish(node_.standstill(), {}, now);
  if (stops_ && now >= deadline_)
    return finish({RAFTCS_ERR_TIMED_OUT, "the checkpoint did not finish in time"}, {}, now);
  if (is_last_) pause(now);
  if (phase_ == Phase::first) {
    if (waits_for(target_, Replicas::Cover::all_entries, now) || snapshots_.is_running()) return;
    phase_ = Phase::second;
    busy_at_ = now;
    if (!stops_) deadline_ = std::min(deadline_, now + kCommandPauseMaxNs);
  }
  if (phase_ != Phase::second) return;
  // A member that stops does not hold up the others: it has to catch up with them anyway.
  if (stops_ ? is_last_ : !calls_.empty()) {
    if (waits_for(node_.applied, Replicas::Cover::commands, now)) {
      busy_at_ = now;
      return pause(now);
    }
    if (has_commands_in_flight(now)) return pause(now);
  }
  if (!snapshots_.take_now(now)) return;
  phase_ = Phase::snapshot;
}

void Checkpoints::snapshot_begun(const ApplyDone& done) {
  if (phase_ != Phase::snapshot) return;
  replayed_ = replicas_.need_replay(done.snapshot_bases, done.snapshot_meta.index);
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
                   "stopping without a checkpoint, so the next start replays commands and needs "
                   "plugins with the same behaviour and the same engine version: " +
                       status.text());
  // Under load, a member that leaves a running cluster always has commands to catch up with.
  if (stops_ ? is_last_ || !node_.service_faults.empty() : !calls_.empty()) warn_of_replay();
  std::vector<std::string> corrupt;
  for (const auto& [name, service] : node_.services)
    if (const ServiceReplica* replica = replicas_.find(service.num))
      if (replica->is_engine_corrupt()) corrupt.push_back(name);
  calls_.answer_all(status, text_of(nlohmann::json{{"index", snapshot.index.value},
                                                   {"size", snapshot.size},
                                                   {"needs_replay", !replayed_.empty()},
                                                   {"replayed", replayed_},
                                                   {"corrupt", corrupt},
                                                   {"unhealthy", node_.service_faults.size()}}));
}

void Checkpoints::warn_of_replay() const {
  for (const std::string& name : replayed_)
    node_.log_line(RAFTCS_LOG_WARNING,
                   "service '" + name +
                       "' keeps commands that are in no checkpoint. The next start replays them, "
                       "so its plugin must keep their effects and replies");
}

void Checkpoints::pause(Mono now) {
  if (paused_at_ && now - *paused_at_ < kCheckpointPollNs) return;
  paused_at_ = now;
  notify_leader(kPauseCommands, now);
}

void Checkpoints::resume(Mono now) {
  if (!paused_at_ || is_last_) return;
  paused_at_.reset();
  notify_leader(kResumeCommands, now);
}

void Checkpoints::notify_leader(const char* text, Mono now) {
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
  node_.edit(Owner<Checkpoints>()).paused_until = pauses ? now + kCommandPauseLeaseNs : now;
  return true;
}

}  // namespace raftcs::server
