// healing.hpp: automatically readmits a node whose data was corrupt (healing.cpp).
#pragma once

#include "server/members/member_changes.hpp"

namespace raftcs::server {

class Healing {
 public:
  Healing(NodeState& node, Standing& standing, Contacts& contacts, MemberChanges& changes,
          Mono now);

  // The leader is asked.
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
  Mono ask_at_ = Mono::never();           // this node, to be taken in
  Mono return_votes_at_ = Mono::never();  // leader: look at members that return
  Mono op_again_;                         // leader: no other attempt to take a node in before
};

}  // namespace raftcs::server
