// leadership_transfer.hpp: hands leadership to another voter: on request, by priority, to drain, to
// stop, or because this node leads and should not (leadership_transfer.cpp).
#pragma once

#include <optional>
#include <string>

#include "server/core/waiting_calls.hpp"
#include "server/leadership/handover.hpp"
#include "server/members/eligibility.hpp"
#include "server/members/member_changes.hpp"

namespace raftcs::server {

class LeadershipTransfer {
 public:
  LeadershipTransfer(NodeState& node, Clients& clients, Eligibility& eligibility,
                     MemberChanges& changes, Handover& handover);

  // Call this after a change that affects whether this node should lead.
  void look_again(Mono at) { hand_over_at_ = at; }

  void began(Mono now);  // this node has started serving as leader
  void lost();           // this node has lost leadership
  void tick(Mono now);
  void drive(Mono now);  // called in each event-loop iteration
  bool running() const { return op_.has_value(); }
  Mono next() const {
    return std::min({hand_over_at_, prefer_at_, review_at_, stop_deadline_,
                     drain_is_open_ ? drains_until_ : Mono::never()});
  }

  // Administration verbs.
  void asked(const AdminOrigin& origin, const nlohmann::json& args, Mono now);
  void drain(const AdminOrigin& origin, bool on, Mono now);

  // The leader reports that it cannot serve so many services (leadership/code_leadership.hpp).
  void leader_cannot_serve(uint64_t services);

  void begin_stop(Mono now);
  bool may_stop(Mono now);  // true once a new leader is known or none can be in time
  void answer_drains(const Status& status);
  void end_transfer(const Status& status);  // ends the requested transfer, if any

 private:
  struct Transfer {
    NodeId to;
    Term term;      // this node's term as leader at the request
    Mono heard_by;  // the target counts as down if it is still silent then
    Mono deadline;
    bool tried = false;
  };

  void keep_handing_over(Mono now);
  void set_drain(Drain drain);
  void review_last_resort(Mono now);
  void decide_drain(Mono now);
  void drive_transfer(Mono now);
  void announce_handover();
  void prefer(Mono now);

  NodeState& node_;
  Clients& clients_;
  Eligibility& eligibility_;
  MemberChanges& changes_;
  Handover& handover_;
  Mono hand_over_at_ = Mono::never();  // next attempt, if this node should not lead
  std::optional<Transfer> op_;
  WaitingCalls<> transfers_;  // the callers that wait for op_
  Mono prefer_at_ = Mono::never();
  NodeId preferred_;       // was the best a moment ago, and must be so again at prefer_at_
  WaitingCalls<> drains_;  // answered when another member leads
  Mono drains_until_ = Mono::never();
  Mono review_at_ = Mono::never();  // of Drain::needed and Drain::last_resort
  bool drain_is_open_ = false;      // the drain waits until the leader is known
  bool handing_over_ = false;       // a transfer was started in order to stop
  Mono stop_deadline_ = Mono::never();
};

}  // namespace raftcs::server
