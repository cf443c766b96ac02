// lease.cpp: the leader lease, which gives read indexes without a round trip.
//
// Elections are the same with and without a lease. Instead, a new leader commits nothing until the
// leases of earlier leaders have ended. With a duration D (docs/internals/invariants.md):
//  - LS-01: a round that a majority has confirmed lets the leader read for 11/12 D from when the
//    round was first sent. The lease is part of the role, so it ends before a later term is sent.
//  - LS-02: each vote reports how long ago the voter started, or last received from a leader.
//  - LS-03: the winner waits until 1.1 D have passed since the latest of those moments. Its
//    majority shares a member with the one that confirmed any lease.
//  - LS-04: D is part of the configuration. The winner uses its last one. A leader uses the smaller
//    D of the last committed and the last appended one, because its successor may have either.
//  - LS-05: the wait ends early if only one leader can have a lease, and that one has resigned.
//
// This assumes that no member's clock runs more than 1.2 times as fast as another's, which is the
// ratio of the wait to the time for reads. Ages and waits use a clock that stops during system
// suspend, which only makes the wait longer.
#include <algorithm>

#include "base/mutant.hpp"
#include "raft/node_impl.hpp"

namespace raftcs::raft {
namespace {

// A round that is not recorded only renews the lease later.
constexpr size_t kUnconfirmedRoundsMax = 1024;

DurationNs with_drift_ns(DurationNs lease_ns) { return lease_ns + (lease_ns + 9) / 10; }

bool is_pre_vote(const MessageBody& body) {
  if (const auto* request = std::get_if<VoteRequest>(&body)) return request->pre_vote;
  const auto* response = std::get_if<VoteResponse>(&body);
  return response != nullptr && response->pre_vote;
}

}  // namespace

// --- the holder ---------------------------------------------------------------------------------

void Node::Impl::update_lease_duration(Leader& lead) {
  DurationNs& duration_ns = lead.lease.duration_ns;
  if (lead.ready && membership_index() <= commit_)
    duration_ns = membership().lease_ns;
  else if (!RCS_MUTANT("LS-04"))
    duration_ns = std::min(duration_ns, membership().lease_ns);
}

void Node::Impl::next_round(Leader& lead) {
  ++lead.round;
  Lease& lease = lead.lease;
  if (lease.duration_ns == 0 || lease.unconfirmed.size() >= kUnconfirmedRoundsMax) return;
  lease.last_round_at = lease_clock();
  lease.unconfirmed.push_back({lead.round, lease.last_round_at});
}

void Node::Impl::renew_lease(Lease& lease, uint64_t confirmed_round) {
  for (auto& rounds = lease.unconfirmed;
       !rounds.empty() && rounds.front().number <= confirmed_round; rounds.pop_front()) {
    lease.begins_at = RCS_MUTANT("LS-01") ? lease_clock() : rounds.front().sent_at;
    if (rounds.size() > 1 && rounds[1].number <= confirmed_round) continue;
    // A busy processor delays single rounds, so the estimate rises slowly and falls at once.
    const DurationNs trip_ns = lease_clock() - rounds.front().sent_at;
    const DurationNs before_ns = lease.round_trip_ns.value_or(trip_ns);
    lease.round_trip_ns = std::min(trip_ns, before_ns + (trip_ns - before_ns) / 8);
  }
}

LeaseStatus Node::Impl::lease_status() const {
  const Leader* lead = leading();
  if (lead == nullptr) return {};
  const Lease& lease = lead->lease;
  LeaseStatus status{.is_waiting = lead->wait.has_value()};
  if (lease.duration_ns == 0 || !lease.begins_at) return status;
  status.ends_at = *lease.begins_at + readable_ns(lease.duration_ns);
  status.renew_at = std::min(status.ends_at, lease.last_round_at + lease.duration_ns / 2);
  status.is_held = lease_clock() < status.ends_at;
  status.round_trip_ns = lease.round_trip_ns;
  return status;
}

bool Node::Impl::read_by_lease(Leader& lead, uint64_t token, bool may_wait) {
  const LeaseStatus status = lease_status();
  if (!status.is_held) return false;
  // The lease also confirms earlier reads, which must not be overtaken.
  const auto confirm = [this](const PendingRead& read) {
    if (!read.is_timed) out_.reads_ready.push_back({read.token, read.index, true});
    return !read.is_timed;
  };
  std::erase_if(lead.reads_waiting, confirm);
  std::erase_if(lead.reads_new, confirm);
  out_.reads_ready.push_back({token, commit_, true});
  // Reads renew a lease that is too short for heartbeats to do so.
  if (!may_wait && lease_clock() >= status.renew_at) {
    next_round(lead);
    ask_voters(lead);
    confirm_reads(lead);
  }
  return true;
}

// --- the voters ---------------------------------------------------------------------------------

DurationNs Node::Impl::vote_age_ns() const {
  return std::min(now_ - leader_heard_at_, options_.vote_age_max_ns);
}

// Requires: the message is about to be processed.
void Node::Impl::watch_last_leader(const Message& message, const Uuid& incarnation) {
  if (message.term <= last_leader_.term) return;
  if (message.from == last_leader_.id && incarnation == last_leader_.incarnation &&
      !is_pre_vote(message.body))
    last_leader_.has_resigned = true;
  const bool is_from_leader = std::holds_alternative<AppendRequest>(message.body) ||
                              std::holds_alternative<SnapshotChunk>(message.body);
  if (is_from_leader && message.term >= hard_.term)
    last_leader_ = {message.term, message.from, incarnation};
}

// --- the winner ---------------------------------------------------------------------------------

// Requires: the log has no entry of the new term yet.
std::optional<LeaseWait> Node::Impl::lease_wait(Mono voters_heard_at) const {
  const DurationNs lease_ns = membership().lease_ns;
  if (lease_ns == 0 || RCS_MUTANT("LS-03")) return std::nullopt;
  // The leader of the last entry's term has waited for all earlier leases if it has committed an
  // entry. A later leader has committed none, or this log would have it, and so has no lease.
  const Term term = log_.last_term();
  const bool has_waited = log_.term(commit_).is(term) || RCS_MUTANT("LS-05");
  return LeaseWait{voters_heard_at + with_drift_ns(lease_ns),
                   last_leader_.term == term && has_waited};
}

// Requires: lead.wait.
void Node::Impl::end_lease_wait_if_over(Leader& lead) {
  if (now_ < lead.wait->until && !(lead.wait->knows_holder && last_leader_.has_resigned)) return;
  lead.wait.reset();
  leader_commit();
}

}  // namespace raftcs::raft
