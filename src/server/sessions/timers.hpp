// timers.hpp: proposals triggered by time and by client connects and disconnects (timers.cpp).
#pragma once

#include "server/sessions/proposals.hpp"
#include "server/sessions/session_table.hpp"

namespace raftcs::server {

class Timers {
 public:
  Timers(NodeState& node, Clients& clients, SessionTable& sessions, Proposals& proposals)
      : node_(node), clients_(clients), sessions_(sessions), proposals_(proposals) {}

  void began(Mono now);  // this node has become the serving leader
  void lost();
  void ticked() { tick_asked_ = false; }
  void want(const Wishes& wishes, bool has_tables, Mono now);
  void presence_changed(const rsm::PresenceChanged& change);
  void tick(Mono now);
  Mono next() const;

 private:
  void arm(Mono now);
  void propose_tick(Mono now);
  Mono log_time_at() const;
  void log_time(Mono now);
  void presence_begins(Mono now);
  void look_who_is_here(Mono now);

  NodeState& node_;
  Clients& clients_;
  SessionTable& sessions_;
  Proposals& proposals_;
  LogTime next_timer_ = LogTime::never();  // the earliest timer of any state machine
  Mono timer_at_ = Mono::never();          // when to check next_timer_
  Mono tick_proposed_at_;
  Mono time_logged_at_;
  bool has_tables_ = false;
  bool tick_asked_ = false;
  bool wants_presence_ = false;
  Mono presence_at_;
};

}  // namespace raftcs::server
