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

  void began(Mono now);  // this node has become leader
  void lost(Mono now);   // this node has lost leadership
  void tick(Mono now);   // logs members that became unreachable or returned
  Mono next() const { return look_at_; }

  // Returns how long the member has been unreachable, or 0 if it is reachable.
  DurationNs silent_ns(NodeId id, Mono now) const;
  // Returns how many more voters may fail without losing the quorum; negative if it is lost.
  int voters_to_spare(Mono now) const;

 private:
  std::string spare_text(Mono now) const;

  NodeState& node_;
  const Contacts& contacts_;
  Mono leads_since_ = Mono::never();
  Mono look_at_ = Mono::never();
  std::map<NodeId, Mono> lost_;  // logged as unreachable, with their last contact
};

}  // namespace raftcs::server
