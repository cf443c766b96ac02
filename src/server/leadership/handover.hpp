// handover.hpp: the only part of a node that starts a leadership transfer or steps down.
//
// Other parts decide that another voter should lead, and name their reason. An attempt blocks
// proposals for up to an election timeout (LT-02), so attempts back off, all by one rule:
//
//  - Each attempt doubles the pause before the next one, within the bounds of its reason.
//  - The back-off ends when the target has led for a while, or when a pause is long over.
//
// Each reason has its own pause. With a common one, a slow disk could delay a deployment for
// minutes, and the frequent attempts of a drain would leave no turn for any other reason.
//
// Threads: none.
#pragma once

#include <array>
#include <optional>
#include <set>
#include <vector>

#include "server/core/node_state.hpp"
#include "server/leadership/storage_latency.hpp"

namespace raftcs::server {

enum class HandoverReason : uint8_t {
  urgent,         // a request, a drain, a stop, a full disk, or a node that cannot serve at all
  code,           // another voter has better code for the table services
  service_fault,  // another voter has fewer faulty services
  slow_disk,
  priority,
};
constexpr size_t kHandoverReasons = static_cast<size_t>(HandoverReason::priority) + 1;

class Handover {
 public:
  Handover(NodeState& node, const StorageLatency& latency) : node_(node), latency_(latency) {}

  // Returns the reachable voters with valid data.
  std::vector<raft::Contender> contenders() const;
  // Returns the best target (raft/ranking.hpp) whose handicap is at most `worst`, or null.
  const raft::Member* best_successor(HandoverReason reason = HandoverReason::urgent,
                                     const std::optional<raft::Handicap>& worst = {}) const;
  // Whether a voter is available that does not refuse leadership, as a drained one does.
  bool has_willing_successor() const;

  // Whether the pause is over and no transfer is in progress. Only a stop need not wait for that.
  bool is_due(HandoverReason reason, Mono now) const;
  NodeId last_target(HandoverReason reason) const { return backoff(reason).target; }
  void end_backoff(HandoverReason reason) { backoff(reason) = {}; }

  raft::Refusal transfer_to(NodeId target, HandoverReason reason, Mono now);
  // Repeated calls for one reason try each voter in turn. Returns true during a transfer.
  bool transfer_to_best(HandoverReason reason, Mono now,
                        const std::optional<raft::Handicap>& worst = {});
  void forget_tried_voters() { backoff(HandoverReason::urgent).tried.clear(); }
  // For a leader that cannot wait for a transfer. The others elect its successor.
  void step_down(Mono now) { node_.raft.step_down(now); }

  void membership_changed();
  void leader_changed(Mono now);
  void lost_leadership();

 private:
  struct Backoff {
    NodeId target{};
    DurationNs pause_ns = 0;
    Mono until{};
    Mono settled_at = Mono::never();  // if the target still leads then
    std::set<NodeId> tried{};         // without success, in this leadership
  };

  Backoff& backoff(HandoverReason reason) { return backoffs_.at(static_cast<size_t>(reason)); }
  const Backoff& backoff(HandoverReason reason) const {
    return backoffs_.at(static_cast<size_t>(reason));
  }

  NodeState& node_;
  const StorageLatency& latency_;
  std::array<Backoff, kHandoverReasons> backoffs_;
};

}  // namespace raftcs::server
