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
// cluster despite the third's data. So an initial member participates only once all the others have
// accepted its incarnation (docs/decisions/0047-bootstrap.md). A member that knows another
// incarnation of its id rejects it (contacts.cpp), preventing bootstrap.
//
// An empty node also suspects a lost disk when a candidate with more than the first configuration
// requests its vote. It abstains from elections until a configuration, local or reported by a
// member, lists its incarnation. The first leader's first entry lists the incarnations that it
// knows (raft/election.cpp), so bootstrap can resume after a crash, without waiting for all.
//
// Invariants:
//  - No vote and no election without may_vote().
//  - Bootstrap ends with the second log entry; a single member does not wait.
//  - A reported mismatch can stop a node only if none of its configurations lists its incarnation.
#include "server/members/eligibility.hpp"

#include <algorithm>

#include "base/mutant.hpp"
#include "raft/membership.hpp"
#include "raft/quorum.hpp"

namespace raftcs::server {
namespace {

constexpr DurationNs kBootstrapGreetingNs = 100 * kNsPerMs;
constexpr DurationNs kBootstrapWarningNs = 2 * kNsPerSecond;
constexpr int kElectionTimeoutsToBeRefused = 3;  // several greetings, and the answers to them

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
  node_.raft.set_passive(!votes || campaigns_at_ != Mono::never());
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
  // The only voter needs no answer to win, so its copy would lead the learners before they could
  // refuse it.
  if (node_.is_at_unrecorded_address() && node_.raft.membership().members.size() > 1 &&
      raft::voter_sets(node_.raft.membership()).is_sole(node_.identity.node))
    campaigns_at_ = now + kElectionTimeoutsToBeRefused * node_.options.election_timeout_ns;
  const raft::Member* self = node_.self();
  if (node_.identity.joined || node_.raft.status().last != Index(1)) return;
  if (self == nullptr || !self->incarnation.is_zero()) return;  // its incarnation is bound
  for (const raft::Member& m : node_.raft.membership().members)
    if (m.id != node_.identity.node) waits_for_.insert(m.id);
  if (waits_for_.empty()) return;
  asks_at_ = now;
  warns_at_ = now + kBootstrapWarningNs;
}

void Eligibility::tick(Mono now) {
  if (now >= campaigns_at_) {
    campaigns_at_ = Mono::never();
    update();
  }
  if (now >= asks_at_) ask_initial_members(now);
}

void Eligibility::ask_initial_members(Mono now) {
  const bool is_overdue = now >= warns_at_;
  const bool is_settled = waits_for_.empty() || other_disk_ || vouched_for_ ||
                          node_.raft.status().last != Index(1) ||
                          (is_overdue && RCS_MUTANT("RC-10"));
  node_.set_warning(Trouble::bootstrap,
                    is_overdue && !is_settled ? wait_for_members() : Status::ok(),
                    "this node no longer waits for the initial members");
  asks_at_ = is_settled ? Mono::never() : now + kBootstrapGreetingNs;
  if (is_settled) {
    waits_for_.clear();
    return update();
  }
  // A greeting that reports some silence is answered.
  for (NodeId peer : waits_for_)
    node_.send_contact(peer, peer,
                       {node_.own.peer_address, wire::ContactReason::hello, Index(1), ""});
}

Status Eligibility::wait_for_members() const {
  std::string ids;
  for (NodeId peer : waits_for_) ids += (ids.empty() ? "" : ", ") + to_string(peer);
  return {RAFTCS_ERR_UNREACHABLE,
          "this node has no data and waits for member " + ids +
              ", which may have the cluster's data: a cluster forms only when all its initial "
              "members run. Start that member with the same server.cluster, or make it reachable"};
}

void Eligibility::accepted_by(NodeId peer, Mono now) {
  if (waits_for_.erase(peer) > 0 && waits_for_.empty()) asks_at_ = now;
}

}  // namespace raftcs::server
