// comparison.hpp: detects divergence between replicas (comparison.cpp).
#pragma once

#include <deque>
#include <functional>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <utility>

#include "server/members/eligibility.hpp"
#include "server/members/leadership_transfer.hpp"
#include "server/upkeep/replica_check.hpp"

namespace raftcs::server {

class Comparison {
 public:
  Comparison(NodeState& node, Eligibility& eligibility, LeadershipTransfer& transfer)
      : node_(node), eligibility_(eligibility), transfer_(transfer) {}

  void began(Mono now);  // this node serves
  void lost();
  // What was said of this node's state came from a leader with another history.
  void forget();
  void stop() { check_at_ = Mono::never(); }
  void tick(Mono now);
  Mono next() const { return check_at_; }

  void take(const wire::PeerEnvelope& envelope, const wire::PeerCheck& check, Mono now);
  // After what is committed was handed to the apply lane: the job comes behind the entry it asks
  // for.
  void ask_lane();
  void hash_found(const HashFound& found, Mono now);
  nlohmann::json to_json() const;
  // Only this decoupled service differs on this member; 0: none does.
  std::function<void(ServiceNum service, Index at)> condemn_service;

 private:
  void send(NodeId to, const wire::PeerCheck& check);
  void answered(NodeId from, const wire::ReplicaHash& hash, Mono now);
  void answered_late(NodeId from, const wire::ReplicaHash& hash, Mono now);
  void conclude(CheckVerdict verdict, Mono now);
  bool is_awaited() const;
  void tell_equal();
  void are_equal(const wire::ReplicaHash& states);
  std::string in_service(const CheckVerdict& verdict) const;
  void take_verdict(const CheckVerdict& verdict, Mono now);
  void tell_whole_cluster(const CheckVerdict& verdict);

  NodeState& node_;
  Eligibility& eligibility_;
  LeadershipTransfer& transfer_;
  std::optional<ReplicaCheck> check_;     // leader: under way
  std::deque<ReplicaCheck> late_checks_;  // leader: not all had answered when it was over
  bool complete_ = false;                 // leader: all members answered at checked_ ...
  Index checked_;                         // ... the last index asked for
  Mono check_at_ = Mono::never();
  std::pair<NodeId, Index> asked_;          // not yet handed to the apply lane
  wire::ReplicaHash answered_;              // the last that this node answered
  std::optional<wire::ReplicaHash> equal_;  // leader: what all said in the last check
  CheckVerdict verdict_;                    // the leader's last
};

}  // namespace raftcs::server
