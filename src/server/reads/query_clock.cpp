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

// Cluster time stands still in an outage, so the lag of the log does not show an old time of day.
std::optional<TimeWait> QueryClock::refresh_time_of_day() {
  if (RCS_MUTANT("TD-03") || !node_.uses_time_of_day || !node_.serving()) return std::nullopt;
  const bool knows_time = proposals_.refresh_time_of_day();
  if (!node_.awaits_time_of_day() || !node_.majority_has_space(node_.now)) return std::nullopt;
  if (!wait_.is_over(node_)) return wait_;
  const Mono known_at = knows_time ? node_.now : node_.majority_clock.awaited_until();
  return wait_ = {std::nullopt, known_at + node_.options.election_timeout_ns};
}

}  // namespace raftcs::server
