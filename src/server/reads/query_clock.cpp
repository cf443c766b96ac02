// query_clock.cpp: see query_clock.hpp.
#include "server/reads/query_clock.hpp"

#include "base/mutant.hpp"

namespace raftcs::server {
namespace {

constexpr DurationNs kQueryTimeLagNs = 50 * kNsPerMs;

}  // namespace

TimeWait QueryClock::refresh() {
  if (RCS_MUTANT("T6") || !node_.serving()) return {};
  if (!wait_.is_over(node_)) return wait_;
  if (!node_.majority_has_space(node_.now)) return {};
  const Index committed = node_.raft.commit_index();
  const raft::Entry* newest = node_.raft.entry(committed);  // null if a snapshot has replaced it
  const LogTime now = node_.raft.cluster_time(node_.now);
  const DurationNs lag_ns = now - (newest != nullptr ? newest->time : LogTime());
  if (lag_ns < kQueryTimeLagNs / 2 || proposals_.are_held_up()) return {};
  const DurationNs patience_ns = node_.options.election_timeout_ns / 2;
  const raft::Entry* pending = node_.raft.entry(committed.next());
  if (pending == nullptr) proposals_.add(rsm::Touch{});
  // If the entry in flight is hardly newer, the log is busy, and only as late as its commits.
  const bool is_idle = pending == nullptr || (now - pending->time < patience_ns &&
                                              lag_ns - (now - pending->time) >= kQueryTimeLagNs);
  if (lag_ns < kQueryTimeLagNs || !is_idle) return {};
  return wait_ = {committed.next(), node_.now + patience_ns};
}

}  // namespace raftcs::server
