// query_clock.cpp: see query_clock.hpp.
#include "server/reads/query_clock.hpp"

#include "base/mutant.hpp"

namespace raftcs::server {
namespace {

constexpr DurationNs kQueryTimeLagNs = 50 * kNsPerMs;

}  // namespace

// Queries are answered even if the disks are full or stalled. Their time then stands still.
void QueryClock::step(bool is_read) {
  if (RCS_MUTANT("T6")) return;
  const Index committed = node_.raft.commit_index();
  if (holds_round()) {
    if (committed >= awaited_ || node_.now >= held_until_ || !node_.serving())
      held_until_ = Mono::never();
    return;
  }
  if (!is_read || !node_.serving() || !node_.majority_has_space(node_.now)) return;
  const raft::Entry* newest = node_.raft.entry(committed);  // null if a snapshot has replaced it
  const LogTime now = node_.raft.cluster_time(node_.now);
  const DurationNs lag_ns = now - (newest != nullptr ? newest->time : LogTime());
  if (lag_ns < kQueryTimeLagNs / 2 || proposals_.are_held_up()) return;
  const DurationNs patience_ns = node_.options.election_timeout_ns / 2;
  const raft::Entry* pending = node_.raft.entry(committed.next());
  if (pending == nullptr) proposals_.add(rsm::Touch{});
  // If the entry in flight is hardly newer, the log is busy, and only as late as its commits.
  const bool is_idle = pending == nullptr || (now - pending->time < patience_ns &&
                                              lag_ns - (now - pending->time) >= kQueryTimeLagNs);
  if (lag_ns < kQueryTimeLagNs || !is_idle) return;
  awaited_ = committed.next();
  held_until_ = node_.now + patience_ns;
}

}  // namespace raftcs::server
