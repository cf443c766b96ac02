// unreachable_members.hpp: which members are unreachable, since when, and how many more may fail.
//
// Only the leader knows this, because followers receive messages only from it. Other nodes treat
// every member as reachable.
#pragma once

#include <map>

#include "server/members/contacts.hpp"

namespace raftcs::server {

class UnreachableMembers {
 public:
  UnreachableMembers(NodeState& node, const Contacts& contacts)
      : node_(node), contacts_(contacts) {}

  void began(Mono now);  // this node leads
  void lost(Mono now);   // and leads no more
  void tick(Mono now);   // says in the log who is lost or back
  Mono next() const { return look_at_; }

  // How long the member has not been heard; 0: it is.
  DurationNs silent_ns(NodeId id, Mono now) const;
  // How many more voters may be lost before nothing can be committed; below 0: too many are.
  int voters_to_spare(Mono now) const;

 private:
  std::string spare_text(Mono now) const;

  NodeState& node_;
  const Contacts& contacts_;
  Mono leads_since_ = Mono::never();
  Mono look_at_ = Mono::never();
  std::map<NodeId, Mono> lost_;  // told in the log, with the time they were last heard
};

}  // namespace raftcs::server
