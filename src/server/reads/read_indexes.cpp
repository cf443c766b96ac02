// read_indexes.cpp: see read_indexes.hpp.
//
// Queries in one event-loop iteration share a request. The leader treats it like a local query:
// after its first commit, and confirmed by a majority (RD-01, RD-02).
#include "server/reads/read_indexes.hpp"

#include <utility>

#include "base/mutant.hpp"
#include "raft/membership.hpp"

namespace raftcs::server {

void ReadIndexes::send(NodeId to, const wire::PeerRead& read) {
  node_.out.peer_frames.push_back({to, wire::encode_peer_read(node_.envelope(to), read)});
}

void ReadIndexes::take(const wire::PeerEnvelope& e, const wire::PeerRead& read) {
  if (read.answers) {
    Freshness& freshness = reads_.freshness;
    if (const auto asked = reads_.questions.answered(read.number, read.index))
      freshness.confirmed(RCS_MUTANT("RD-07") ? freshness.clock(node_.now) : *asked, read.index);
    return;
  }
  // A removed member receives no more entries, so it would wait in vain for the read index.
  if (raft::find_member(node_.raft.membership(), e.from) == nullptr) return;
  if (RCS_MUTANT("RD-06")) return send(e.from, {true, read.number, node_.raft.commit_index()});
  if (!node_.leads()) return;
  may_wait_ = read.may_wait && (may_wait_ || asked_.empty());
  wants_time_ = wants_time() || !(read.may_wait || read.is_for_watches);
  asked_[e.from] = read.number;
  if (!read.may_wait) node_.raft.hurry(e.from);
}

// --- the leader ---------------------------------------------------------------------------------

void ReadIndexes::round_begins(uint64_t token, const TimeWait& time_wait) {
  if (asked_.empty()) return;
  waiting_[token] = {std::exchange(asked_, {}), wants_time_ ? time_wait : TimeWait(), !may_wait_};
}

// Requires: end_time_wait_if_over() was just called. A member asks for the time as long as any of
// its queries needs it, so the reply to a later request does not release those early.
void ReadIndexes::round_ready(const raft::ReadReady& ready) {
  const auto found = waiting_.extract(ready.token);
  if (!found) return;
  const Round& round = found.mapped();
  if (ready.by_lease && round.has_queries) node_.counters.lease_reads += round.members.size();
  const bool awaits_time = !round.wait.is_over(node_);
  if (awaits_time) held_.wait = round.wait;
  const Index index = round.wait.index_after(ready.index, node_);
  for (const auto& [member, number] : round.members) {
    if (awaits_time)
      held_.members[member] = number;
    else
      send(member, {true, number, index});
    if (index != ready.index) node_.raft.hurry(member);
  }
}

void ReadIndexes::answer_held() {
  for (const auto& [member, number] : std::exchange(held_.members, {})) {
    send(member, {true, number, node_.raft.commit_index()});
    node_.raft.hurry(member);
  }
}

// --- the follower -------------------------------------------------------------------------------

void ReadIndexes::turn(Mono now) {
  ReadRequests& questions = reads_.questions;
  reads_.freshness.applied(node_.applied);
  node_.edit(Owner<ReadIndexes>()).first_read_index = reads_.freshness.first_index();
  reads_.tickets.applied(node_.applied);
  if (questions.empty()) return keep_fresh(now);
  reads_.answer_here(questions.take_applied(node_.applied));
  if (!node_.may_read_as_follower()) return reads_.refuse_here(questions.take_all());
  reads_.refuse_here(questions.take_late(now));
  if (const auto number = questions.ask(now, reads_.freshness.clock(now)))
    send(node_.view.leader, {false, *number, {}, false, questions.needs_no_time()});
}

// Requests a read index periodically, so that a query with `max_age` needs no request of its own
// and can be answered while the leader is down. Heartbeats trigger the iterations that call this.
void ReadIndexes::keep_fresh(Mono now) {
  if (now < refresh_at_ || node_.identity.witness || !node_.may_read_as_follower()) return;
  refresh_at_ = now + kRefreshElectionTimeouts * node_.options.election_timeout_ns;
  reads_.begin_questions();
  const Mono clock = reads_.freshness.clock(now);
  send(node_.view.leader, {false, reads_.questions.ask_anyway(clock), {}, true});
}

}  // namespace raftcs::server
