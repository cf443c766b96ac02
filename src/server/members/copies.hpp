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
// The refusal does not reach a copy behind NAT or a firewall, so members also drop its frames.
//
// Threads: none.
#pragma once

#include <string>
#include <vector>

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
  // Returns whether the frame is from a known copy, which is then refused again.
  bool drops(const wire::PeerEnvelope& e, Mono now) { return !known_.empty() && is_known(e, now); }
  void sweep(Mono now);

 private:
  struct Copy {
    NodeId member;
    Uuid start_id;
    std::string address;
    Mono found_at, heard_at;
  };

  bool is_known(const wire::PeerEnvelope& e, Mono now);

  NodeState& node_;
  Contacts& contacts_;
  std::vector<Copy> known_;
};

}  // namespace raftcs::server
