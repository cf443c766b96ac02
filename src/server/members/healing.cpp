// healing.cpp: a node whose data was damaged is taken in again, by itself (damage.hpp).
//
//   the node                                     the leader
//   heal  ------------------------------------>  is it the member with another disk, and is the
//                                                old one silent? then a change of members: the
//                                                same id, a learner, with the new incarnation
//   heal  ------------------------------------>  the configuration names it so:
//         <------------------------------------  admitted
//   follows: gets log or snapshot                gives it its vote back once it is caught up
//
// That it had a vote and is to get it back is in the configuration (raft::Member::returning), so
// each leader knows, whatever restarts meanwhile.
//
// What must hold
//  - Until it is admitted such a node says and takes nothing of consensus. So nothing that its id
//    had promised, votes and entries, is missing from any count: the others find a majority among
//    themselves for the change, or it waits.
//  - It votes, and seeks election, only while the configuration in its log names it with its own
//    incarnation (eligibility.cpp).
//  - It follows from the directory: a node that restarts before it is named asks again.
//  - It asks until a committed configuration names it, whatever it was told: what admitted it may
//    be cut from the log again. The note of a healing stays, so one that was removed asks too.
#include "server/members/healing.hpp"

#include <algorithm>

#include "raft/membership.hpp"

namespace raftcs::server {
namespace {

constexpr DurationNs kHealAskAgainNs = 1 * kNsPerSecond;
constexpr DurationNs kOpPauseNs = 5 * kNsPerSecond;
constexpr DurationNs kOpPatienceNs = 60 * kNsPerSecond;
constexpr DurationNs kReturnLookNs = 1 * kNsPerSecond;

}  // namespace

Healing::Healing(NodeState& node, Standing& standing, Contacts& contacts, MemberChanges& changes,
                 Mono now)
    : node_(node), standing_(standing), contacts_(contacts), changes_(changes) {
  if (node.environment.healing) ask_at_ = now;
}

void Healing::tick(Mono now) {
  if (now >= ask_at_) ask(now);
  if (now >= return_votes_at_) return_votes(now);
}

// --- the node itself ----------------------------------------------------------------------------

void Healing::ask(Mono now) {
  ask_at_ = node_.can_take_part() ? now + kHealAskAgainNs : Mono::never();
  if (!node_.is_healing() && node_.raft.status().membership_settled) return;
  for (const auto& [peer, address] : contacts_.peers()) standing_.ask_to_be_taken_in(peer);
}

// --- the leader ---------------------------------------------------------------------------------

void Healing::asked(const wire::PeerEnvelope& e, const wire::PeerContact& c, Mono now) {
  if (!node_.serving() || node_.stopping) return;
  const auto tell = [&](wire::ContactReason reason, const std::string& text) {
    node_.send_contact(
        e.from, e.from,
        {node_.own.peer_address, reason, node_.raft.status().membership_index, text});
  };
  const raft::Member* member = raft::find_member(node_.raft.membership(), e.from);
  if (member == nullptr)
    return contacts_.refuse(e, c.address, wire::ContactReason::not_member,
                            "node " + to_string(e.from) + " is not a member of the cluster", now);
  if (member->incarnation == e.incarnation) return tell(wire::ContactReason::admitted, "");
  if (member->incarnation.is_zero() && member->role == raft::MemberRole::learner) {
    contacts_.has_known_disk(e, now);  // an operator readmits it already: this binds its disk
    return;
  }
  if (contacts_.is_heard(e.from, now))
    return tell(wire::ContactReason::other_disk,
                "member " + to_string(e.from) +
                    " is running with its registered disk; only one process may run under an id");
  if (changes_.running()) return;  // it asks again
  if (now < op_again_) {
    const auto& op = changes_.last();
    if (op && op->heals == e.from && op->stage == MemberOp::Stage::failed)
      tell(wire::ContactReason::other_disk, "it cannot be readmitted yet: " + op->text);
    return;
  }
  node_.log_line(RAFTCS_LOG_WARNING, "the data of member " + to_string(e.from) +
                                         " was corrupt and was set aside (" + c.text +
                                         "); readmitting the member");
  // As the first step of `raftcs member replace ID ID`, asked for by the member itself.
  MemberChange readmit;
  readmit.verb = MemberVerb::readmit;
  readmit.id = e.from;
  readmit.incarnation = e.incarnation;
  begin_op(readmit, now);
}

// The second step of it. An operation is begun only where it will not take long: meanwhile no
// operator could change members.
void Healing::return_votes(Mono now) {
  // A leader whose apply lane stands looks again: it may apply again, and still lead.
  return_votes_at_ = node_.leads() ? now + kReturnLookNs : Mono::never();
  if (!node_.serving() || node_.stopping) return;
  return_votes_at_ = Mono::never();
  for (const raft::Member& m : node_.raft.membership().members) {
    if (!m.returning) continue;
    return_votes_at_ = now + kReturnLookNs;
    if (changes_.running()) return;
    if (changes_.last() && changes_.last()->stage == MemberOp::Stage::failed && now < op_again_)
      return;
    const raft::NodeStatus status = node_.raft.status();
    const auto p = std::find_if(status.peers.begin(), status.peers.end(),
                                [&](const raft::PeerProgress& each) { return each.id == m.id; });
    if (p == status.peers.end() || !p->recently_active || p->snapshotting ||
        p->match + node_.options.bounds.return_lag_max < status.last)
      continue;
    MemberChange promote;
    promote.verb = MemberVerb::promote;
    promote.id = m.id;
    return begin_op(promote, now);
  }
}

void Healing::begin_op(const MemberChange& change, Mono now) {
  op_again_ = now + kOpPauseNs;
  changes_.heal(change, kOpPatienceNs, now);
}

}  // namespace raftcs::server
