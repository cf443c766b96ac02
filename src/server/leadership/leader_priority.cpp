// leader_priority.cpp: see leader_priority.hpp.
#include "server/leadership/leader_priority.hpp"

#include <algorithm>
#include <utility>

#include "wire/handicap_codec.hpp"

namespace raftcs::server {

// A node that starts does not know its services until it has replayed its log, so it begins late.
LeaderPriority::LeaderPriority(NodeState& node, Handover& handover)
    : node_(node),
      handover_(handover),
      round_{.goal = node.raft.commit_index(), .due = node.now},
      may_be_listed_(node.raft.last_index() > Index(1)) {}

// After a late round, the node must finish one in time, or have nothing left to apply.
void LeaderPriority::follow_applying(Mono now) {
  const bool is_overdue = now >= round_.due;
  if (node_.applied < round_.goal) {
    round_.is_late = round_.is_late || is_overdue;
    return;
  }
  const Index commit = node_.raft.commit_index();
  round_ = {};
  if (node_.applied < commit)
    round_ = {commit, now + node_.options.election_timeout_ns, is_overdue};
}

// Returns only the most important field, which is all that a report carries.
raft::Handicap LeaderPriority::find_handicap() const {
  if (!node_.can_take_part()) return {};
  if (node_.refuses_leadership()) return {.refuses = true};
  if (round_.is_late || !node_.loading_code.empty() || !node_.catching_up.empty())
    return {.is_loading = true};
  if (faults_ > 0) return {.unserved = faults_};
  const CallWatch* calls = node_.environment.calls;
  return {.is_on_trial = calls != nullptr && calls->any_on_trial() && !node_.is_alone()};
}

void LeaderPriority::look(Mono now) {
  if (node_.identity.witness) return;
  follow_applying(now);
  if (const uint64_t faults = node_.unserved_services(); std::exchange(faults_, faults) < faults)
    since_ = now;
  if (const raft::Handicap handicap = find_handicap(); handicap != handicap_) {
    handicap_ = handicap;
    report_at_ = now;
    node_.raft.set_second_choice(!handicap.is_none());
    node_.raft.set_unready(handicap.is_loading, now);
  }
  next_ = round_.is_late ? report_at_ : std::min(report_at_, round_.due);
}

// The report leaves together with this node's first answer to that leader.
void LeaderPriority::leader_changed(Mono now) {
  look(now);
  report();
}

void LeaderPriority::tick(Mono now) {
  look(now);
  if (now < report_at_) return;
  // The first reports of a node that starts are lost, until its connection to the leader is up.
  const bool is_starting = handicap_.is_loading || node_.is_restoring();
  const DurationNs gap_ns = is_starting ? node_.options.election_timeout_ns / 4 : kReportIntervalNs;
  report_at_ = handicap_.is_none() ? Mono::never() : now + std::min(gap_ns, kReportIntervalNs);
  if (node_.serving()) hand_over_if_better(now);
  report();
  look(now);
}

void LeaderPriority::report() {
  const NodeId leader = node_.view.leader;
  if (!leader || node_.leads() || !node_.can_take_part() || node_.identity.witness) return;
  if (!handicap_.is_none())
    node_.send_contact(leader, leader,
                       {node_.own.peer_address, wire::ContactReason::second_choice,
                        wire::encode_handicap(handicap_), ""});
  else if (may_be_listed_)
    node_.send_contact(leader, leader, {"", wire::ContactReason::ready, Index(), ""});
  may_be_listed_ = !handicap_.is_none();
}

// Waits kReportLifetimeNs first, so that other members with the same fault have reported it.
void LeaderPriority::hand_over_if_better(Mono now) {
  const Mono known_at = std::max(since_, node_.serving_since) + kReportLifetimeNs;
  if (!node_.has(Trouble::service) || now < known_at) return;
  if (!handover_.is_due(HandoverReason::service_fault, now) || node_.stopping) return;
  const raft::Handicap worst{.unserved = node_.unserved_services() - 1};
  const raft::Member* best = handover_.best_successor(HandoverReason::service_fault, worst);
  if (best == nullptr) return;
  node_.log_line(RAFTCS_LOG_WARNING, "transferring leadership to member " + to_string(best->id) +
                                         ": " + node_.why(Trouble::service).text());
  handover_.transfer_to_best(HandoverReason::service_fault, now, worst);
}

}  // namespace raftcs::server
