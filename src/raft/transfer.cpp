// transfer.cpp: handing leadership to a chosen voter (thesis 3.10).
//
// Proposals pause; when the target holds the whole log durably (match, not next: LT-01) it
// is told to campaign at once. Its request says that it is a transfer: that passes
// stickiness and pre-vote, never the comparison of logs (LT-04). After one election timeout
// the leader goes on as before (LT-02). Both sides look again at every step (LT-03).
//
// A transfer revokes no lease (LT-05). The target commits nothing until the old leader has answered
// in the new term, or its lease has ended (lease.cpp).
#include "base/mutant.hpp"
#include "raft/node_impl.hpp"

namespace raftcs::raft {

Refusal Node::Impl::transfer_leadership(NodeId target) {
  Leader* lead = leading();
  if (!lead || lead->leaving) return Refusal::not_leader;
  if (lead->transfer)
    return lead->transfer->target == target ? Refusal::none : Refusal::transferring;
  if (target == options_.id || !voters_.contains(target)) return Refusal::invalid;
  if (find_member(membership(), target)->witness) return Refusal::invalid;
  lead->transfer = Transfer{target, now_ + options_.election_timeout_ns, false};
  if (Progress* p = lead->find(target)) p->poke = true;
  out_.status_changed = true;
  return Refusal::none;
}

// Under writes, a distant voter never has the last commit. The age of the first entry that it lacks
// shows how long it needs to catch up once proposals pause.
std::vector<Contender> Node::Impl::contenders() const {
  std::vector<Contender> all;
  const Leader* lead = leading();
  if (lead == nullptr) return all;
  const DurationNs t = options_.election_timeout_ns;
  for (const Progress& p : lead->peers) {
    const Member* member = find_member(membership(), p.id);
    if (member == nullptr || member->role != MemberRole::voter || member->witness) continue;
    const Index lacked = p.match.next();
    const bool is_close = log_.holds(lacked) && cluster_time(now_) - log_.at(lacked).time <= t / 2;
    all.push_back({.id = p.id,
                   .is_reachable = p.is_heard(now_, t),
                   .keeps_up = p.match >= commit_ || (is_close && p.match),
                   .priority = member->priority,
                   .match = p.match});
  }
  return all;
}

void Node::Impl::drive_transfer(Leader& lead) {
  if (!lead.transfer || lead.transfer->sent) return;
  const Progress* p = lead.find(lead.transfer->target);
  if (!p || p->match != log_.last()) return;
  send(p->id, TimeoutNow{});
  lead.transfer->sent = true;
}

// Requires: message.term == hard_.term.
void Node::Impl::on_timeout_now(const Message& message) {
  if (message.from != leader_ || leading() || !is_voter() || passive_ || last_choice_) return;
  if (options_.witness) return;
  if (durable_ != log_.last() && !RCS_MUTANT("EL-12")) return;
  if (receiving_ && !RCS_MUTANT("EL-13")) return;
  campaign(true);
}

}  // namespace raftcs::raft
