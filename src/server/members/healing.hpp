// healing.hpp: automatically readmits a node whose data was corrupt (healing.cpp).
#pragma once

#include "server/members/member_changes.hpp"

namespace raftcs::server {

class Healing {
 public:
  Healing(NodeState& node, Standing& standing, Contacts& contacts, MemberChanges& changes,
          Mono now);

  // Handles a node's request for readmission, on the leader.
  void asked(const wire::PeerEnvelope& envelope, const wire::PeerContact& contact, Mono now);
  void look_for_returning(Mono at) { return_votes_at_ = at; }
  void tick(Mono now);
  void stop() { ask_at_ = return_votes_at_ = Mono::never(); }
  Mono next() const { return std::min(ask_at_, return_votes_at_); }

 private:
  void ask(Mono now);
  void return_votes(Mono now);
  void begin_op(const MemberChange& change, Mono now);

  NodeState& node_;
  Standing& standing_;
  Contacts& contacts_;
  MemberChanges& changes_;
  Mono ask_at_ = Mono::never();           // when this node next requests readmission
  Mono return_votes_at_ = Mono::never();  // leader: when to check returning members
  Mono op_again_;                         // leader: earliest time of the next readmission
};

}  // namespace raftcs::server
