// liveness.hpp: tracks session activity and decides which sessions expire (liveness.cpp).
#pragma once

#include <vector>

#include "server/sessions/proposals.hpp"
#include "server/sessions/session_table.hpp"

namespace raftcs::server {

class Liveness {
 public:
  Liveness(NodeState& node, SessionTable& sessions, Proposals& proposals, Mono now);

  void turn(Mono now);   // at every input: a driver that was away has not heard clients
  void began(Mono now);  // this node serves
  void lost();
  void tick(Mono now);  // Requires: serving.
  Mono next() const { return std::min(expire_at_, touch_at_); }

  void heard(Session& s, Mono now);
  void started(Session& s, Mono now);  // its entry is as young as that
  void forget_all() { heard_.clear(); }
  void found_silent(const std::vector<rsm::SilentSession>& silent, Mono now);

 private:
  DurationNs interval() const;
  void flush_touches(Mono now);
  bool may_expire(const Session& s, DurationNs silent_ns, Mono now) const;

  NodeState& node_;
  SessionTable& sessions_;
  Proposals& proposals_;
  std::vector<SessionNum> heard_;  // since the last touch; by number: they may end meanwhile
  bool finding_silent_ = false;    // the apply lane was asked
  Mono touch_at_;                  // the next touch
  Mono expire_at_;                 // the next look for silent sessions
  Mono last_turn_;                 // when the driver came last
};

}  // namespace raftcs::server
