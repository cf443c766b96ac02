// leadership_transfer.hpp: hands leadership to another voter: on request, by priority, to drain, to
// stop, or because this node leads and should not (leadership_transfer.cpp).
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/core/waiting_calls.hpp"
#include "server/members/eligibility.hpp"
#include "server/members/member_changes.hpp"
#include "server/members/storage_latency.hpp"

namespace raftcs::server {

class LeadershipTransfer {
 public:
  LeadershipTransfer(NodeState& node, Clients& clients, Eligibility& eligibility,
                     MemberChanges& changes, const StorageLatency& pace);

  // The voter to hand over to: one that was not tried in vain, that has disk space and stores
  // no slower than others, that follows, of the highest priority, with the longest log; null:
  // nobody.
  const raft::Member* best_successor() const;
  bool hand_over(Mono now);  // true while a transfer is under way
  // Something changed that says whether this node should lead.
  void look_again(Mono at) { hand_over_at_ = at; }
  bool may_try(Mono now) const { return now >= again_; }

  void began(Mono now);  // this node serves
  void lost();           // and leads no more
  void tick(Mono now);
  void drive(Mono now);  // each turn
  bool running() const { return op_.has_value(); }
  Mono next() const {
    return std::min({hand_over_at_, prefer_at_, drain_is_open_ ? drains_until_ : Mono::never()});
  }

  // Verbs.
  void asked(const AdminOrigin& origin, const nlohmann::json& args, Mono now);
  void drain(const AdminOrigin& origin, bool on, Mono now);

  void begin_stop(Mono now);
  bool may_stop(Mono now);  // another leader is known, or there is nobody to take over in time
  Mono stop_deadline() const { return stop_deadline_; }
  void answer_drains(const Status& status);
  void end_transfer(const Status& status);  // if there is one

 private:
  struct Transfer {
    NodeId to;
    Term term;      // this node led in it when it was asked
    Mono heard_by;  // else it is not up: one that was just started is heard soon
    Mono deadline;
    bool tried = false;
  };

  void keep_handing_over(Mono now);
  void decide_drain(Mono now);
  void drive_transfer(Mono now);
  void prefer(Mono now);

  NodeState& node_;
  Clients& clients_;
  Eligibility& eligibility_;
  MemberChanges& changes_;
  const StorageLatency& pace_;
  Mono hand_over_at_ = Mono::never();  // leads and should not
  std::set<NodeId> handed_to_;         // in vain, in this leadership
  Mono again_;                         // proposals wait for an attempt: no other one before
  std::optional<Transfer> op_;
  WaitingCalls<> transfers_;  // who asked for it
  Mono prefer_at_ = Mono::never();
  Mono preferred_until_;  // no other attempt before
  DurationNs prefer_pause_ns_ = 0;
  WaitingCalls<> drains_;  // answered when somebody else leads
  Mono drains_until_ = Mono::never();
  bool drain_is_open_ = false;  // who leads is not known yet
  bool handing_over_ = false;   // to stop
  Mono stop_deadline_ = Mono::never();
};

}  // namespace raftcs::server
