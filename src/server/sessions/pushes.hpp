// pushes.hpp: delivery of server-started requests, and their acknowledgements (pushes.cpp).
#pragma once

#include <vector>

#include "server/sessions/proposals.hpp"
#include "server/sessions/revocation.hpp"
#include "server/sessions/session_table.hpp"

namespace raftcs::server {

class Pushes {
 public:
  Pushes(NodeState& node, Clients& clients, SessionTable& sessions, Proposals& proposals,
         Revocation& revocation)
      : node_(node),
        clients_(clients),
        sessions_(sessions),
        proposals_(proposals),
        revocation_(revocation) {}

  // Delivery to a new binding starts after the last push that its client has received.
  void begin(Session& s, PushId received);
  void fetch(Session& s);
  void deliver(rsm::Push& push);
  void fetched(PushesFetched& fetched);

  void acked(Session& s, PushId up_to, Mono now);  // the client has sent an acknowledgement
  void flush_acks(Mono now);
  void write_acks(Mono now);
  void drop_acks();
  void forget_acks() { acks_due_.clear(); }  // call when the session table is replaced
  Mono next() const { return acks_due_.empty() ? Mono::never() : ack_at_; }

 private:
  bool has_room(const Session& s) const;
  void withhold(Session& s, PushId id);
  void skip(Session& s, PushId acked);
  void acknowledged(Session& s, PushId up_to);

  NodeState& node_;
  Clients& clients_;
  SessionTable& sessions_;
  Proposals& proposals_;
  Revocation& revocation_;
  std::vector<SessionNum> acks_due_;  // session numbers, because many sessions may end meanwhile
  Mono ack_at_;
};

}  // namespace raftcs::server
