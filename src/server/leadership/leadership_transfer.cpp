// leadership_transfer.cpp: see leadership_transfer.hpp.
//
// This file decides when to transfer. Handover chooses the successor and paces the attempts.
//
// A leader transfers leadership to the best voter while it is draining or stopping, its apply
// thread is stalled or restoring a snapshot, or its state has diverged. It retries each voter in
// turn, pausing between attempts to let blocked proposals through. Such a node also refuses
// leadership (eligibility.cpp), so two of them cannot pass it back and forth while a third waits.
// If all are unfit, the leader stays. Clients are served until it steps down and are then
// redirected; they resend commands under the same ids, so none fails. A stopping node waits until
// the new leader is known (to vote if needed, and to redirect clients) or its timeout expires.
//
// A drained node leads all the same if the leader lacks active code that only drained nodes have:
//
//   on --the leader asks--> needed --it begins to serve--> last_resort --it stops leading--> on
//
// The request lapses after kReportLifetimeNs. leadership/code_leadership.hpp makes both transfers.
//
// Each attempt blocks proposals for up to an election timeout (LT-02). A requested transfer has its
// own deadline, and the leader resumes work between attempts so that a lagging target can catch up.
// The request completes when another leader is known or the deadline passes.
#include "server/leadership/leadership_transfer.hpp"

#include <algorithm>
#include <utility>

#include "raft/membership.hpp"
#include "server/core/admin_json.hpp"

namespace raftcs::server {
namespace {

using nlohmann::json;

constexpr uint64_t kTransferTimeoutMsMax = 3'600'000;
constexpr DurationNs kTimeoutNs = 5 * kNsPerSecond;
constexpr DurationNs kStartedNs = kNsPerSecond;  // far longer than a reconnect takes
constexpr DurationNs kPreferNs = 5 * kNsPerSecond;
constexpr DurationNs kHandOverAgainNs = kNsPerSecond;
constexpr DurationNs kDrainWaitNs = 10 * kNsPerSecond;
constexpr size_t kDrainsMax = 256;
constexpr size_t kTransfersWaitingMax = 64;

}  // namespace

LeadershipTransfer::LeadershipTransfer(NodeState& node, Clients& clients, Eligibility& eligibility,
                                       MemberChanges& changes, Handover& handover)
    : node_(node),
      clients_(clients),
      eligibility_(eligibility),
      changes_(changes),
      handover_(handover),
      transfers_(clients, AnsweredBy::node, kTransfersWaitingMax,
                 "too many calls are waiting for this transfer"),
      drains_(clients, AnsweredBy::node, kDrainsMax, "too many drain calls wait already") {}

void LeadershipTransfer::began(Mono now) {
  if (node_.drain == Drain::needed) {
    set_drain(Drain::last_resort);
    node_.log_line(RAFTCS_LOG_WARNING,
                   "this node leads although it is drained, because the other voters lack the "
                   "active code of a service. Install that code on them; see: raftcs status");
  }
  if (node_.drain == Drain::on) hand_over_at_ = now;
  prefer_at_ = now + kPreferNs;
  preferred_ = NodeId();
}

void LeadershipTransfer::lost() {
  prefer_at_ = Mono::never();
  if (node_.drain == Drain::last_resort) set_drain(Drain::on);
  if (!drain_is_open_) answer_drains(Status::ok());
}

void LeadershipTransfer::tick(Mono now) {
  if (now >= prefer_at_) prefer(now);
  if (now >= review_at_) review_last_resort(now);
  if (now >= hand_over_at_) keep_handing_over(now);
  if (drain_is_open_ && now >= drains_until_) decide_drain(now);
}

void LeadershipTransfer::drive(Mono now) {
  if (drain_is_open_) decide_drain(now);
  if (op_) drive_transfer(now);
}

void LeadershipTransfer::keep_handing_over(Mono now) {
  const bool wanted = node_.should_not_lead();
  hand_over_at_ = wanted ? now + kHandOverAgainNs : Mono::never();
  if (!wanted) handover_.forget_tried_voters();
  if (wanted && handover_.is_due(HandoverReason::urgent, now))
    handover_.transfer_to_best(HandoverReason::urgent, now);
  if (now < drains_until_) return;
  answer_drains({RAFTCS_ERR_TIMED_OUT,
                 "no other member has taken over the leadership yet; this node keeps trying and "
                 "serves until then"});
}

// --- draining -----------------------------------------------------------------------------------

void LeadershipTransfer::set_drain(Drain drain) {
  node_.edit(Owner<LeadershipTransfer>()).drain = drain;
  const bool is_temporary = drain == Drain::needed || drain == Drain::last_resort;
  review_at_ = is_temporary ? node_.now + kReportLifetimeNs : Mono::never();
  eligibility_.update();
}

void LeadershipTransfer::leader_cannot_serve(uint64_t services) {
  const bool is_drained_follower = node_.drain == Drain::on || node_.drain == Drain::needed;
  if (is_drained_follower && services > node_.unserved_services()) set_drain(Drain::needed);
}

// Without a table service, no code report would make this leader hand back.
void LeadershipTransfer::review_last_resort(Mono now) {
  const bool has_tables =
      std::ranges::any_of(node_.services, [](const auto& each) { return each.second.tables; });
  set_drain(node_.drain == Drain::last_resort && has_tables ? Drain::last_resort : Drain::on);
  look_again(now);
}

void LeadershipTransfer::drain(const AdminOrigin& origin, bool on, Mono now) {
  if (!on) {
    set_drain(Drain::off);
    answer_drains({RAFTCS_ERR_CANCELLED, "the drain was cancelled"});
    return clients_.answer(origin, Status::ok(), "{\"draining\":false}");
  }
  if (drains_.add(origin) == 0) return;
  drains_until_ = now + kDrainWaitNs;
  decide_drain(now);
}

// The decision depends on which member leads, so a node that has just started waits to learn that.
void LeadershipTransfer::decide_drain(Mono now) {
  const bool leads = node_.can_take_part() && node_.leads();
  drain_is_open_ = node_.can_take_part() && (leads ? !node_.serving() : !node_.view.leader) &&
                   now < drains_until_;
  if (drain_is_open_) return;
  if (leads && !handover_.best_successor())
    return answer_drains(
        {RAFTCS_ERR_BAD_STATE, "no other voting member is available to lead; see: raftcs status"});
  if (leads && node_.drain == Drain::last_resort)
    return answer_drains({RAFTCS_ERR_BAD_STATE,
                          "this node is drained, but must lead: the other voters lack the active "
                          "code of a service. Install that code on them; see: raftcs status"});
  set_drain(Drain::on);
  if (!leads) return answer_drains(Status::ok());
  drains_until_ = now + kDrainWaitNs;
  keep_handing_over(now);
}

void LeadershipTransfer::answer_drains(const Status& status) {
  drains_until_ = Mono::never();
  drain_is_open_ = false;
  drains_.answer_all(status, "{\"draining\":true,\"leads\":false}");
}

// --- stopping -----------------------------------------------------------------------------------

void LeadershipTransfer::begin_stop(Mono now) {
  node_.edit(Owner<LeadershipTransfer>()).stopping = true;
  stop_deadline_ = now + 2 * node_.options.election_timeout_ns;
  handing_over_ = handover_.transfer_to_best(HandoverReason::urgent, now);
  announce_handover();
}

bool LeadershipTransfer::may_stop(Mono now) {
  if (!handing_over_ || !node_.can_take_part() || now >= stop_deadline_) return true;
  if (node_.raft.role() != raft::Role::leader) return static_cast<bool>(node_.raft.leader());
  // A transfer that has failed is tried again, perhaps with another node.
  handover_.transfer_to_best(HandoverReason::urgent, now);
  return false;
}

// --- transfers on request and by priority -------------------------------------------------------

void LeadershipTransfer::asked(const AdminOrigin& origin, const json& args, Mono now) {
  auto refuse = [&](Status status) { clients_.answer(origin, std::move(status), {}); };
  NodeId to(number_arg(args, "to"));
  if (const raft::Member* best = handover_.best_successor(); best && !args.contains("to"))
    to = best->id;
  if (!to && !args.contains("to"))
    return refuse({RAFTCS_ERR_NOT_FOUND, "no other voter is up to take leadership"});
  const raft::Member* m = raft::find_member(node_.view.members, to);
  if (m == nullptr || m->role != raft::MemberRole::voter)
    return refuse({RAFTCS_ERR_NOT_MEMBER,
                   "no voting member has the id " + to_string(to) + "; see: raftcs member list"});
  if (m->witness)
    return refuse({RAFTCS_ERR_BAD_STATE,
                   "member " + to_string(to) + " is a witness: it has no data, and never leads"});
  if (m->id == node_.identity.node)
    return clients_.answer(
        origin, Status::ok(),
        text_of(json{{"leader", to.value}, {"note", "it is already the leader"}}));
  if (op_ && op_->to != to)
    return refuse({RAFTCS_ERR_CONFIG_IN_PROGRESS,
                   "a transfer to " + to_string(op_->to) + " is already in progress"});
  if (transfers_.add(origin) == 0 || op_) return;
  Transfer op;
  op.to = to;
  op.term = node_.view.term;
  op.heard_by = now + std::max(kStartedNs, node_.options.election_timeout_ns);
  const uint64_t timeout_ms = std::min(number_arg(args, "timeout_ms"), kTransferTimeoutMsMax);
  op.deadline = now + (timeout_ms ? static_cast<DurationNs>(timeout_ms) * kNsPerMs
                                  : std::max(kTimeoutNs, 4 * node_.options.election_timeout_ns));
  op_ = op;
  drive(now);
}

void LeadershipTransfer::drive_transfer(Mono now) {
  Transfer& op = *op_;
  const bool leads = node_.leads() && node_.view.term == op.term && node_.can_take_part();
  if (!leads) {
    if (node_.view.leader == op.to) return end_transfer(Status::ok());
    if (node_.view.leader)
      return end_transfer({RAFTCS_ERR_BAD_STATE, "node " + to_string(node_.view.leader) +
                                                     " leads now, "
                                                     "not " +
                                                     to_string(op.to)});
    if (now >= op.deadline)
      end_transfer({RAFTCS_ERR_TIMED_OUT,
                    "this node is no longer the leader, and the new leader is not known yet"});
    return;
  }
  const raft::NodeStatus status = node_.raft.status();
  const bool attempt_runs = static_cast<bool>(status.transfer_target);
  const auto peer = std::find_if(status.peers.begin(), status.peers.end(),
                                 [&](const raft::PeerProgress& p) { return p.id == op.to; });
  if (!attempt_runs && (peer == status.peers.end() || !peer->recently_active)) {
    if (now < std::min(op.heard_by, op.deadline)) return;
    return end_transfer({RAFTCS_ERR_BAD_STATE,
                         "node " + to_string(op.to) + " is unreachable, so node " +
                             to_string(node_.identity.node) +
                             " remains the leader; start it, or name another: raftcs member list"});
  }
  if (now >= op.deadline && !attempt_runs) {
    const std::string why =
        peer->match < status.last
            ? "it is " + std::to_string(status.last - peer->match) + " entries behind"
            : "it declined: it is draining or out of service, see its status";
    return end_transfer({RAFTCS_ERR_BAD_STATE,
                         "node " + to_string(op.to) + " did not take over in time (" + why +
                             "); node " + to_string(node_.identity.node) + " remains the leader"});
  }
  if (!handover_.is_due(HandoverReason::urgent, now) || now >= op.deadline) return;
  // Do not start an attempt that could end after the deadline, when no caller waits any more.
  if (op.tried && now + node_.options.election_timeout_ns > op.deadline) return;
  op.tried = true;
  const raft::Refusal refusal = handover_.transfer_to(op.to, HandoverReason::urgent, now);
  if (refusal == raft::Refusal::invalid)
    return end_transfer(
        {RAFTCS_ERR_NOT_MEMBER, "node " + to_string(op.to) + " does not vote any more"});
  announce_handover();
}

void LeadershipTransfer::end_transfer(const Status& status) {
  if (!op_) return;
  const Transfer op = *std::exchange(op_, std::nullopt);
  transfers_.answer_all(
      status, text_of(json{{"leader", node_.view.leader.value}, {"transferring_to", op.to.value}}));
}

void LeadershipTransfer::announce_handover() {
  if (const NodeId to = node_.raft.status().transfer_target)
    node_.send_contact(to, to, {"", wire::ContactReason::handover, Index(), ""});
}

// Transfers leadership to the best voter, if that is fit and has a higher priority.
//
// The back-off also ends when another voter becomes the best, or when a leader announces that it
// hands over only because it was asked to, or is stopped.
void LeadershipTransfer::prefer(Mono now) {
  prefer_at_ = now + kPreferNs;
  const NodeId seen = std::exchange(preferred_, NodeId());
  const raft::Member* const self = node_.self();
  if (self == nullptr || !node_.serving() || node_.stopping || node_.is_draining() || op_ ||
      changes_.running())
    return;
  const std::vector<raft::Contender> all = handover_.contenders();
  const raft::Contender* best = raft::best_contender(all);
  if (best == nullptr || !best->is_fit() || best->priority <= self->priority) return;
  if (best->id != handover_.last_target(HandoverReason::priority))
    handover_.end_backoff(HandoverReason::priority);
  if (!handover_.is_due(HandoverReason::priority, now)) return;
  // A voter that has just become reachable may have yet to report that it is not ready.
  if (!seen) {
    preferred_ = best->id;
    prefer_at_ = now + node_.options.election_timeout_ns / 2;
  }
  if (seen != best->id) return;
  node_.log_line(RAFTCS_LOG_INFO,
                 "node " + to_string(best->id) + " has a higher priority and is given leadership");
  handover_.transfer_to(best->id, HandoverReason::priority, now);
}

}  // namespace raftcs::server
