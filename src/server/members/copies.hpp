// copies.hpp: refuses a process that runs on a copy of a running member's data directory (MB-13).
//
//   the newcomer                  any member                   the process at the address in use
//   hello, with its start id ---> asks_running --------------> has it another start id?
//   leaves service <------------- is_copy <------------------- is_running
//
// The question names the newcomer's process. So an answer proves that both processes have run at
// the same time, whatever the delays, and whichever addresses lead to the member. Without an answer
// the member has moved (address_changes.hpp).
//
// Threads: none.
#pragma once

#include <map>

#include "server/members/contacts.hpp"

namespace raftcs::server {

class Copies {
 public:
  Copies(NodeState& node, Contacts& contacts) : node_(node), contacts_(contacts) {}

  void greeted(const wire::PeerEnvelope& e, const wire::PeerContact& hello);
  void asked(const wire::PeerEnvelope& e, const wire::PeerContact& question, Mono now);
  void answered(const wire::PeerEnvelope& e, const wire::PeerContact& answer, Mono now);
  // Returns why this node must leave service, or OK if the refusal does not concern it.
  Status refused(const wire::PeerEnvelope& e, const wire::PeerContact& refusal, Mono now);

 private:
  NodeState& node_;
  Contacts& contacts_;
  std::map<NodeId, Uuid> logged_;  // the start id of each member's last copy
};

}  // namespace raftcs::server
