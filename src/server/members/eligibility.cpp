// eligibility.cpp: when a node may vote, campaign and bootstrap a cluster.
//
// A data directory records whether it was created to bootstrap a cluster or for an existing one (on
// joining or after corruption: Identity::joined). The latter has no history, but its id may, so it
// votes only once a configuration in its log lists its own incarnation. During catch-up, an older
// configuration could mistake it for the former voter. A removal revokes the vote only once it is
// known to be committed.
//
// An initial member has only the first configuration. So does a member restarted with its original
// settings after losing its disk; two of those are a majority of three and would bootstrap an empty
// cluster despite the third's data. So an initial member first contacts the others
// (docs/decisions/0047-bootstrap.md), and participates once all respond or after a timeout, which
// server.bootstrap_needs_all turns off. A member that knows another incarnation of its id rejects
// it (contacts.cpp), preventing bootstrap.
//
// That member may be down. So an empty node also suspects a lost disk when a candidate with more
// than the first configuration requests its vote. It abstains from elections until a configuration,
// local or reported by a member, lists its incarnation. The first leader's first entry lists the
// incarnations of all who voted for it (raft/election.cpp), so bootstrap can resume after a crash.
//
// Invariants:
//  - No vote and no election without may_vote().
//  - Bootstrap ends with the second log entry; a single member does not wait.
//  - A reported mismatch can stop a node only if none of its configurations lists its incarnation.
#include "server/members/eligibility.hpp"

#include <algorithm>

#include "base/mutant.hpp"
#include "raft/membership.hpp"

namespace raftcs::server {
namespace {

constexpr DurationNs kBootstrapGreetingNs = 100 * kNsPerMs;
constexpr DurationNs kBootstrapWaitNs = 2 * kNsPerSecond;  // then silent members count as down

bool asks_with_a_log(const raft::Message& m) {
  const auto* request = std::get_if<raft::VoteRequest>(&m.body);
  return request != nullptr && request->last_index > Index(1);
}

}  // namespace

bool Eligibility::may_vote() const {
  if (node_.identity.joined || other_disk_) return node_.raft.disk_is_named();
  if (asks_at_ != Mono::never()) return false;
  const raft::Member* self = node_.self();
  if (self != nullptr && self->incarnation.is_zero())
    return vouched_for_ || RCS_MUTANT("MB-08-founder") ||
           !(came_late_ || raft::names_disks(node_.raft.membership()));
  return self == nullptr || self->incarnation == node_.identity.incarnation;
}

void Eligibility::update() {
  const bool votes = may_vote();
  node_.raft.set_passive(!votes);
  node_.raft.set_last_choice(node_.refuses_leadership());
  if (on_update) on_update();
  if (votes == !node_.has(Trouble::nameless)) return;
  node_.set(Trouble::nameless);
  if (!votes && came_late_ && !other_disk_)
    node_.set(Trouble::nameless,
              {RAFTCS_ERR_NOT_MEMBER,
               "the cluster exists but this node has no data: it may have lost its disk, so it "
               "votes only after a leader admits it. Start the members that are missing; if they "
               "are permanently lost: raftcs force-new-cluster, on the most up-to-date member"});
  node_.update_health();
}

// Looks for vote requests in a member's messages. Requires: its frame was admitted.
void Eligibility::asked(NodeId by, const std::vector<raft::Message>& messages) {
  if (std::none_of(messages.begin(), messages.end(), asks_with_a_log)) return;
  if (node_.identity.joined || vouched_for_ || node_.raft.disk_is_named() ||
      RCS_MUTANT("MB-08-founder"))
    return;
  if (!came_late_ && node_.raft.last_index() == Index(1)) {
    came_late_ = true;
    update();
  }
  if (may_vote()) return;
  node_.send_contact(by, by,
                     {node_.own.peer_address, wire::ContactReason::asks_disk, Index(), "",
                      node_.identity.node, node_.identity.incarnation});
}

void Eligibility::other_disk_reported() {
  if (std::exchange(other_disk_, true)) return;
  update();
}

void Eligibility::vouched_for() {
  vouched_for_ = true;
  update();
}

void Eligibility::filter(std::vector<raft::Message>* messages) const {
  if (may_vote()) return;
  std::erase_if(*messages, [](const raft::Message& m) {
    return std::holds_alternative<raft::VoteRequest>(m.body) ||
           std::holds_alternative<raft::TimeoutNow>(m.body);
  });
}

// --- initial members ----------------------------------------------------------------------------

Eligibility::Eligibility(NodeState& node, Mono now) : node_(node) {
  const raft::Member* self = node_.self();
  if (node_.identity.joined || node_.raft.status().last != Index(1)) return;
  if (self == nullptr || !self->incarnation.is_zero()) return;  // its incarnation is bound
  for (const raft::Member& m : node_.raft.membership().members)
    if (m.id != node_.identity.node) waits_for_.insert(m.id);
  if (waits_for_.empty()) return;
  asks_at_ = now;
  until_ = now + kBootstrapWaitNs;
}

void Eligibility::tick(Mono now) {
  asks_at_ = now + kBootstrapGreetingNs;
  const bool is_settled = waits_for_.empty() || other_disk_ || node_.raft.status().last != Index(1);
  const bool is_overdue = !is_settled && now >= until_;
  if (node_.options.bootstrap_needs_all)
    node_.set_warning(Trouble::bootstrap, is_overdue ? wait_for_members() : Status::ok(),
                      "this node no longer waits for the initial members");
  else if (is_overdue)
    warn_of_unreached_members();
  if (is_settled || (is_overdue && !node_.options.bootstrap_needs_all)) {
    waits_for_.clear();
    asks_at_ = Mono::never();
    update();
    return;
  }
  // A greeting that reports some silence is answered.
  const Index silent_ms(node_.options.bootstrap_needs_all ? 1 : 0);
  for (NodeId peer : waits_for_)
    node_.send_contact(peer, peer,
                       {node_.own.peer_address, wire::ContactReason::hello, silent_ms, ""});
}

std::string Eligibility::unreached_ids() const {
  std::string ids;
  for (NodeId peer : waits_for_) ids += (ids.empty() ? "" : ", ") + to_string(peer);
  return ids;
}

Status Eligibility::wait_for_members() const {
  return {RAFTCS_ERR_UNREACHABLE, "this node has no data and waits for member " + unreached_ids() +
                                      ", which may have the cluster's data. Start that member, or "
                                      "make it reachable (server.bootstrap_needs_all)"};
}

// Only warns: silent members may have data, but a first start must not wait for a missing machine.
void Eligibility::warn_of_unreached_members() {
  node_.log_line(
      RAFTCS_LOG_WARNING,
      "this node has no data and may bootstrap a cluster without having reached member " +
          unreached_ids() +
          ". If the cluster already exists, stop this node and first start the members that have "
          "its data");
}

// A member with data may greet this node before it refuses its disk.
void Eligibility::heard(NodeId peer, Mono now) {
  if (!node_.options.bootstrap_needs_all) accepted_by(peer, now);
}

void Eligibility::accepted_by(NodeId peer, Mono now) {
  if (waits_for_.erase(peer) > 0 && waits_for_.empty()) asks_at_ = now;
}

}  // namespace raftcs::server
