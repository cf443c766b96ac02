// leader_priority.cpp: see leader_priority.hpp.
#include "server/members/leader_priority.hpp"

#include <algorithm>
#include <utility>

#include "raft/membership.hpp"

namespace raftcs::server {
namespace {

constexpr DurationNs kHandOnAgainNs = 30 * kNsPerSecond;  // after a failed transfer

// Whether the leader could choose this node for its priority, although the node would refuse. Other
// nodes send no report: it outlasts a restart, and would divert the next drain to a lower priority.
bool declines_priority(const NodeState& node) {
  if (!node.refuses_leadership()) return false;
  const raft::Member* self = node.self();
  const raft::Member* leader = raft::find_member(node.raft.membership(), node.view.leader);
  return self != nullptr && leader != nullptr && leader->priority < self->priority;
}

}  // namespace

void LeaderPriority::look(Mono now) {
  const CallWatch* calls = node_.environment.calls;
  const bool on_trial = calls != nullptr && calls->any_on_trial() && !node_.is_alone();
  const bool is = node_.can_take_part() &&
                  (on_trial || node_.unserved_services() > 0 || declines_priority(node_));
  if (std::exchange(faults_, node_.unserved_services()) < node_.unserved_services()) since_ = now;
  if (is == is_) return;
  is_ = is;
  since_ = now;
  tell_at_ = is ? now : Mono::never();
  node_.raft.set_second_choice(is);
}

void LeaderPriority::tick(Mono now) {
  look(now);
  if (!is_) return;
  tell_at_ = node_.can_take_part() ? now + kReportIntervalNs : Mono::never();
  if (node_.serving()) return hand_over_if_better(now);
  if (node_.view.leader && !node_.leads())
    node_.send_contact(node_.view.leader, node_.view.leader,
                       {node_.own.peer_address, wire::ContactReason::second_choice,
                        Index(node_.unserved_services()), ""});
}

// Waits kReportLifetimeNs first, so that other members with the same fault have reported it.
void LeaderPriority::hand_over_if_better(Mono now) {
  const Mono known_at = std::max(since_, node_.serving_since) + kReportLifetimeNs;
  if (!node_.has(Trouble::service) || now < std::max(known_at, again_)) return;
  if (!transfer_.may_try(now) || node_.stopping) return;
  const uint64_t faults_max = node_.unserved_services() - 1;
  const raft::Member* best = transfer_.best_successor(faults_max);
  if (best == nullptr) return;
  again_ = now + kHandOnAgainNs;
  node_.log_line(RAFTCS_LOG_WARNING, "transferring leadership to member " + to_string(best->id) +
                                         ": " + node_.why(Trouble::service).text());
  transfer_.hand_over(now, faults_max);
}

}  // namespace raftcs::server
