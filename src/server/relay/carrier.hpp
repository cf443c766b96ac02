// carrier.hpp: client connections that this member relays to the leader.
//
// A client that cannot reach the leader says so in its hello. Frames are then forwarded unchanged
// both ways (relay_link.hpp), so sessions, ordering and permissions remain end-to-end. If the
// leader changes or is unreachable, this member sends its own greeting, which the client treats as
// a disconnect.
//
// Threads: none.
#pragma once

#include <map>
#include <unordered_map>

#include "server/core/client_gate.hpp"
#include "server/relay/relay_link.hpp"

namespace raftcs::server {

class Carrier {
 public:
  Carrier(NodeState& node, Clients& clients, ClientGate& gate)
      : node_(node), clients_(clients), gate_(gate) {}

  // True: the frame is on its way to the leader.
  bool takes(net::ConnId conn, const CurveKey& key, const Bytes& frame, Mono now);
  void moves(net::ConnId conn);  // a part of a long frame has come
  void gone(net::ConnId conn);   // the client is
  void access_changed();         // connections whose key has gone end
  void take(const wire::PeerEnvelope& envelope, const wire::PeerRelay& frame, Mono now);
  void peer_connection_ended(NodeId peer, Mono now);
  void turn(Mono now);         // before frames for clients are taken
  void take_frames(Mono now);  // at the end of a turn, into the effects
  Mono next() const;
  size_t count() const { return carried_.size(); }

 private:
  struct Up {
    RelayLink line;
    Mono ends_at = Mono::never();  // that member leads no more, and its last words are on their way
  };
  using Ups = std::map<NodeId, Up>;
  struct Carried {
    NodeId leader;
    uint64_t number;  // on the line; never used again
    CurveKey key;
    RelayParts answers;
  };

  bool begin(net::ConnId conn, const CurveKey& key, Mono now);
  RelayLink& line_of(const Carried& carried) { return ups_.at(carried.leader).line; }
  Carried let_go(net::ConnId conn);  // requires: it is carried
  void end(net::ConnId conn, Mono now);
  Ups::iterator end_line(Ups::iterator up, Mono now);
  void greet(net::ConnId conn, const CurveKey& key, Mono now);
  void send(NodeId to, const wire::PeerRelay& frame);

  NodeState& node_;
  Clients& clients_;
  ClientGate& gate_;
  Ups ups_;  // by leader: to the last one, and perhaps to those before
  std::unordered_map<net::ConnId, Carried> carried_;
  std::unordered_map<uint64_t, net::ConnId> conns_;  // by their numbers
  uint64_t last_number_ = 0;
  NodeId silent_;  // this leader did not answer; it is not asked again until then
  Mono silent_until_;
};

}  // namespace raftcs::server
