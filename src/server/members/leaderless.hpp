// leaderless.hpp: while there is no leader, contacts unreachable members in case they have moved
// (address_changes.hpp), and logs those that stay unreachable.
//
// Threads: none.
#pragma once

#include "server/members/contacts.hpp"

namespace raftcs::server {

class Leaderless {
 public:
  Leaderless(NodeState& node, const Standing& standing, const Eligibility& eligibility,
             Contacts& contacts, Mono now)
      : node_(node),
        standing_(standing),
        eligibility_(eligibility),
        contacts_(contacts),
        since_(now),
        look_at_(now) {}

  void tick(Mono now);
  Mono next() const { return look_at_; }

 private:
  void tell(Mono now);

  NodeState& node_;
  const Standing& standing_;
  const Eligibility& eligibility_;
  Contacts& contacts_;
  Mono since_;  // when this node last had a leader
  Mono look_at_;
  DurationNs warn_after_ = 0;  // leaderless time at which the next warning is due
};

}  // namespace raftcs::server
