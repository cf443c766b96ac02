// handover.cpp: chooses successors, starts transfers, and keeps the pauses between attempts.
#include "server/leadership/handover.hpp"

#include <algorithm>

#include "raft/membership.hpp"

namespace raftcs::server {
namespace {

constexpr DurationNs kHandoverSettledNs = 5 * kNsPerSecond;  // that the target has led
constexpr DurationNs kHandoverForgetNs = 30 * kNsPerSecond;  // after the end of a pause

struct PauseBounds {
  DurationNs min_ns, max_ns;
};

PauseBounds pause_bounds(HandoverReason reason, DurationNs election_timeout_ns) {
  // An attempt takes up to half of this, and the other half lets the blocked proposals through.
  const DurationNs shortest_ns = 2 * election_timeout_ns;
  switch (reason) {
    case HandoverReason::urgent:
      break;
    case HandoverReason::code:
      return {shortest_ns, 30 * kNsPerSecond};
    case HandoverReason::service_fault:
      return {30 * kNsPerSecond, 30 * kNsPerSecond};
    case HandoverReason::slow_disk:
      return {30 * kNsPerSecond, 300 * kNsPerSecond};
    case HandoverReason::priority:
      return {5 * kNsPerSecond, 300 * kNsPerSecond};
  }
  return {shortest_ns, shortest_ns};
}

}  // namespace

std::vector<raft::Contender> Handover::contenders() const {
  std::vector<raft::Contender> all = node_.raft.contenders();
  std::erase_if(all, [this](const raft::Contender& each) {
    return !each.is_reachable || node_.out_of_service.contains(each.id);
  });
  for (raft::Contender& each : all) {
    each.has_space = node_.has_space(each.id, node_.now);
    each.handicap = node_.handicap_of(each.id, node_.now);
    each.is_slow = latency_.is_slow(each.id);
  }
  return all;
}

const raft::Member* Handover::best_successor(HandoverReason reason,
                                             const std::optional<raft::Handicap>& worst) const {
  std::vector<raft::Contender> all = contenders();
  if (worst) std::erase_if(all, [&](const auto& each) { return each.handicap > *worst; });
  if (const Backoff& last = backoff(reason); node_.now < last.until + kHandoverForgetNs)
    for (raft::Contender& each : all) each.was_tried = last.tried.contains(each.id);
  const raft::Contender* best = raft::best_contender(all);
  return best == nullptr ? nullptr : raft::find_member(node_.raft.membership(), best->id);
}

bool Handover::has_willing_successor() const {
  return std::ranges::any_of(contenders(), [](const auto& each) { return !each.handicap.refuses; });
}

bool Handover::is_due(HandoverReason reason, Mono now) const {
  return now >= backoff(reason).until && !node_.raft.status().transfer_target;
}

raft::Refusal Handover::transfer_to(NodeId target, HandoverReason reason, Mono now) {
  Backoff& last = backoff(reason);
  if (now >= last.until + kHandoverForgetNs) last = {};
  const PauseBounds bounds = pause_bounds(reason, node_.options.election_timeout_ns);
  const DurationNs pause_ns = std::max(bounds.min_ns, std::min(2 * last.pause_ns, bounds.max_ns));
  last = {.target = target, .pause_ns = pause_ns, .until = now + pause_ns, .tried = last.tried};
  return node_.raft.transfer_leadership(target, now);
}

bool Handover::transfer_to_best(HandoverReason reason, Mono now,
                                const std::optional<raft::Handicap>& worst) {
  if (!node_.can_take_part() || !node_.leads()) return false;
  if (node_.raft.status().transfer_target) return true;
  const raft::Member* best = best_successor(reason, worst);
  if (best == nullptr) return false;
  const NodeId target = best->id;
  const raft::Refusal refusal = transfer_to(target, reason, now);
  std::set<NodeId>& tried = backoff(reason).tried;
  if (!tried.insert(target).second) tried = {target};  // all were tried, so start another round
  return refusal == raft::Refusal::none;
}

// A leader that loses its vote hands over as soon as that is committed.
void Handover::membership_changed() {
  const raft::Member* self = node_.self();
  if (!node_.leads() || (self != nullptr && self->role == raft::MemberRole::voter)) return;
  const raft::Member* best = best_successor();
  node_.raft.name_successor(best != nullptr ? best->id : NodeId());
}

void Handover::leader_changed(Mono now) {
  for (Backoff& each : backoffs_) {
    if (now >= each.settled_at) each = {};
    const bool target_leads = each.target && node_.view.leader == each.target;
    each.settled_at = target_leads ? now + kHandoverSettledNs : Mono::never();
  }
}

// A node that leads again may have to leave at once, as when it hands back during a deployment.
void Handover::lost_leadership() {
  for (Backoff& each : backoffs_) each.tried.clear();
  end_backoff(HandoverReason::urgent);
  end_backoff(HandoverReason::code);
}

}  // namespace raftcs::server
