// stall_detector.cpp: see stall_detector.hpp.
//
// The apply thread has halted at an entry it cannot apply (node_.why(Trouble::halted)), or is
// stalled in a long call (node_.why(Trouble::stalled)) because a plugin blocks or loops. Other
// members may be healthy, so:
//  - the node transfers leadership, refuses transfers, and campaigns last (leadership_transfer.cpp
//    and eligibility.cpp in members/); if all members are affected, the leader stays;
//  - non-client requests waiting for the thread are aborted; clients are redirected;
//  - the log cannot be compacted, so it grows, and committed entries queue in memory. At a limit,
//    the node stops participating.
// The log thread continues: the node stores and acknowledges entries, and votes.
//
// Restoring a snapshot, at startup or from the leader, never counts as a stall. Another member
// should lead meanwhile, and queued entries are counted from the snapshot.
#include "server/upkeep/stall_detector.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include "server/memory/memory_advice.hpp"

namespace raftcs::server {
namespace {

constexpr DurationNs kStallNs = 10 * kNsPerSecond;    // for one entry, query or snapshot start
constexpr DurationNs kSlowCallNs = kNsPerSecond / 2;  // a longer call is reported as slow
constexpr uint64_t kLogsOfBacklog = 4;                // backlog limit, in snapshot intervals

}  // namespace

// Requires: all entries to apply before the snapshot were handed to the apply thread.
void StallDetector::restoring(const raft::SnapshotMeta& snapshot, Mono now) {
  node_.edit(Owner<StallDetector>()).restoring_to = std::max(node_.restoring_to, snapshot.index);
  node_.out.apply.push_back(ApplyRestore{snapshot, node_.options.bounds.backlog_memory_bytes});
  eligibility_.update();
  transfer_.look_again(now);
}

void StallDetector::handed(Index last, Mono now) {
  if (handed_ <= node_.applied) progressed_at_ = now;
  handed_ = std::max(handed_, last);
  look_at_ = std::min(look_at_, now + (node_.environment.calls ? kSlowCallNs : bound()));
}

DurationNs StallDetector::bound() const {
  return std::max(kStallNs, 4 * node_.options.election_timeout_ns);
}

// Returns advice on how to skip the call, in case it fails on all members.
std::string StallDetector::way_past() const {
  const CallWatch* calls = node_.environment.calls;
  const std::string command = calls == nullptr ? std::string() : calls->way_past();
  return command.empty() ? "" : ". If no plugin can run it on any member: " + command;
}

// Reports a slow call, which blocks all inline services. Returns the time of the next check.
Mono StallDetector::report_slow_call(Mono since, Mono now) {
  if (node_.environment.calls == nullptr || !slow_.empty()) return since + bound();
  if (now < since + kSlowCallNs) return since + kSlowCallNs;
  const std::optional<RunningCall> call = node_.environment.calls->running();
  if (!call || call->took < kSlowCallNs) return now + kSlowCallNs;
  slow_ = call->text;
  node_.set(Trouble::slow_service, {RAFTCS_ERR_BUSY, slow_ + " and has not returned for " +
                                                         std::to_string(call->took / kNsPerMs) +
                                                         " ms: all inline services wait for it"});
  node_.update_health();
  return since + bound();
}

void StallDetector::not_slow(Mono now) {
  if (slow_.empty()) return;
  node_.set(Trouble::slow_service);
  node_.update_health();
  const std::string told = slow_calls_.tell("",
                                            std::exchange(slow_, {}) + " for " +
                                                std::to_string((now - progressed_at_) / kNsPerMs) +
                                                " ms: all inline services waited for it",
                                            now);
  if (!told.empty()) node_.log_line(RAFTCS_LOG_WARNING, told);
}

bool StallDetector::progressed(const Status& halted, Mono now) {
  not_slow(now);
  progressed_at_ = now;
  if (node_.has(Trouble::stalled)) {
    node_.log_line(RAFTCS_LOG_INFO, "the state machine is making progress again");
    node_.set(Trouble::stalled);
    changed(now);
  }
  if (halted.code() == cause_of_halt_.code() && halted.text() == cause_of_halt_.text())
    return false;
  cause_of_halt_ = halted;
  node_.set(Trouble::halted, halted);
  if (is_out_of_memory(halted))
    node_.set(Trouble::halted,
              {halted.code(),
               halted.text() + "; give this node more memory and restart it" + way_past()});
  else if (halted.code() == RAFTCS_ERR_PLUGIN_FAILED)
    node_.set(Trouble::halted,
              {halted.code(), halted.text() +
                                  "; replace the plugin and restart this node, or take its state "
                                  "from the others: raftcs member reseed " +
                                  to_string(node_.identity.node) + way_past()});
  if (halted.code() == RAFTCS_ERR_CORRUPT)  // a snapshot was corrupted after it arrived
    node_.set(Trouble::halted,
              {halted.code(),
               halted.text() + "; restart this node: it then takes its state from the others"});
  if (halted.is_ok())
    node_.log_line(RAFTCS_LOG_INFO, "applying again");
  else
    node_.log_line(RAFTCS_LOG_ERROR, "applying has halted: " + node_.why(Trouble::halted).text());
  changed(now);
  return !halted.is_ok();
}

void StallDetector::changed(Mono now) {
  node_.update_health();
  eligibility_.update();
  transfer_.look_again(now);
}

bool StallDetector::tick(Mono now) {
  // Time during which this node itself was paused does not count as a stall.
  const Mono since = std::max(progressed_at_, node_.attentive_since);
  const bool waits = handed_ > node_.applied && !node_.is_restoring();
  look_at_ = handed_ > node_.applied ? std::max(now, since) + bound() : Mono::never();
  if (!waits || node_.has(Trouble::halted) || node_.has(Trouble::stalled)) return false;
  if (now < since + bound()) {
    look_at_ = report_slow_call(since, now);
    return false;
  }
  not_slow(now);
  const CallWatch* calls = node_.environment.calls;
  const std::optional<RunningCall> call = calls == nullptr ? std::nullopt : calls->running();
  node_.set(Trouble::stalled,
            {RAFTCS_ERR_PLUGIN_FAILED,
             "the state machine has not returned for " +
                 std::to_string((now - since) / kNsPerSecond) + " s at entry " +
                 to_string(node_.applied.next()) + (call ? ": " + call->text : std::string()) +
                 ": a plugin call is blocked or slow. Another member leads meanwhile; if the call "
                 "does not return, restart this node" +
                 way_past()});
  node_.log_line(RAFTCS_LOG_ERROR, node_.why(Trouble::stalled).text());
  changed(now);
  return true;
}

Status StallDetector::check_backlog(uint64_t bytes) const {
  if (node_.standstill().is_ok() || !node_.can_take_part()) return Status::ok();
  const Options& o = node_.options;
  const uint64_t bytes_max =
      std::max(o.bounds.backlog_bytes_min, kLogsOfBacklog * o.snapshot_log_bytes);
  const uint64_t entries = handed_ - std::min(handed_, std::max(node_.applied, node_.restoring_to));
  const uint64_t entries_max =
      std::max(o.bounds.backlog_entries_min, kLogsOfBacklog * o.snapshot_entries);
  if (bytes <= bytes_max && entries <= entries_max) return Status::ok();
  return {RAFTCS_ERR_RESOURCE_LIMIT, "nothing is applied, so the log cannot be compacted, and " +
                                         std::to_string(entries) + " entries wait (" +
                                         std::to_string(bytes >> 20) +
                                         " MiB of log): " + node_.standstill().text()};
}

}  // namespace raftcs::server
