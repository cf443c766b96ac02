// comparison.hpp: detects divergence between replicas (comparison.cpp).
#pragma once

#include <deque>
#include <functional>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <utility>

#include "server/leadership/leadership_transfer.hpp"
#include "server/members/eligibility.hpp"
#include "server/upkeep/replica_check.hpp"

namespace raftcs::server {

class Comparison {
 public:
  Comparison(NodeState& node, Eligibility& eligibility, Handover& handover,
             LeadershipTransfer& transfer)
      : node_(node), eligibility_(eligibility), handover_(handover), transfer_(transfer) {}

  void resume_quarantine();  // at startup, if an earlier process was quarantined
  void marked(const Status& status);
  void began(Mono now);  // this node has started serving as leader
  void lost();
  // Discards the verdicts on this node's state, which came from a leader with another history.
  void forget();
  void stop() { check_at_ = Mono::never(); }
  void tick(Mono now);
  Mono next() const { return check_at_; }

  void take(const wire::PeerEnvelope& envelope, const wire::PeerCheck& check, Mono now);
  // Queues the pending hash request. Call this after handing committed entries to the apply thread,
  // so that the job follows the entry that it asks about.
  void queue_hash_request();
  void hash_found(const HashFound& found, Mono now);
  nlohmann::json to_json() const;
  // Reports that only this decoupled service has diverged on this member. Service 0 clears that.
  std::function<void(ServiceNum service, Index at)> condemn_service;

 private:
  void send(NodeId to, const wire::PeerCheck& check);
  void answered(NodeId from, const wire::ReplicaHash& hash, Mono now);
  void answered_late(NodeId from, const wire::ReplicaHash& hash, Mono now);
  void conclude(CheckVerdict verdict, Mono now);
  bool is_awaited() const;
  void report_equal();
  void are_equal(const wire::ReplicaHash& states);
  std::string in_service(const CheckVerdict& verdict) const;
  void take_verdict(const CheckVerdict& verdict, Mono now);
  void quarantine(Index at);
  void record(const std::optional<storage::Divergence>& divergence);
  void report_undecided_divergence(const CheckVerdict& verdict);

  NodeState& node_;
  Eligibility& eligibility_;
  Handover& handover_;
  LeadershipTransfer& transfer_;
  std::optional<ReplicaCheck> check_;     // leader: the check in progress
  std::deque<ReplicaCheck> late_checks_;  // leader: expired checks with missing replies
  bool complete_ = false;                 // leader: all members have replied for checked_
  Index checked_;                         // leader: the index of the latest check
  Mono check_at_ = Mono::never();
  std::pair<NodeId, Index> asked_;          // a request not yet given to the apply thread
  wire::ReplicaHash answered_;              // this node's latest reply
  std::optional<wire::ReplicaHash> equal_;  // leader: the hash agreed in the last check
  CheckVerdict verdict_;                    // the leader's latest verdict
  // The verdict on this node from before its start, which no comparison clears.
  std::optional<storage::Divergence> inherited_ = node_.environment.divergence;
  std::optional<storage::Divergence> recorded_ = inherited_;  // in the data directory
};

}  // namespace raftcs::server
