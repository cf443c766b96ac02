// liveness.hpp: tracks session activity and decides which sessions expire (liveness.cpp).
#pragma once

#include <vector>

#include "server/sessions/proposals.hpp"
#include "server/sessions/session_table.hpp"

namespace raftcs::server {

class Liveness {
 public:
  Liveness(NodeState& node, SessionTable& sessions, Proposals& proposals, Mono now);

  void turn(Mono now);   // call at every input: a suspended event loop has missed keep-alives
  void began(Mono now);  // this node has become the serving leader
  void lost();
  void tick(Mono now);  // Requires: serving.
  Mono next() const { return std::min(expire_at_, touch_at_); }

  void heard(Session& s, Mono now);
  void started(Session& s, Mono now);  // the session's creation was applied at `now`
  void forget_all() { heard_.clear(); }
  void found_silent(const std::vector<rsm::SilentSession>& silent, Mono now);

 private:
  DurationNs interval() const;
  void flush_touches(Mono now);
  bool may_expire(const Session& s, DurationNs silent_ns, Mono now) const;

  NodeState& node_;
  SessionTable& sessions_;
  Proposals& proposals_;
  std::vector<SessionNum> heard_;  // sessions active since the last touch; they may have ended
  bool finding_silent_ = false;    // the apply thread is scanning for inactive sessions
  Mono touch_at_;                  // the next touch
  Mono expire_at_;                 // the next scan for inactive sessions
  Mono last_turn_;                 // the time of the last turn()
};

}  // namespace raftcs::server
