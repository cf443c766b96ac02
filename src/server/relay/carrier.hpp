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

  // Returns true if the relay has consumed the frame.
  bool takes(net::ConnId conn, const CurveKey& key, const Bytes& frame, Mono now);
  void moves(net::ConnId conn);  // part of a long frame has arrived
  void gone(net::ConnId conn);   // the client has disconnected
  void access_changed();         // closes connections whose key was revoked
  void take(const wire::PeerEnvelope& envelope, const wire::PeerRelay& frame, Mono now);
  void peer_connection_ended(NodeId peer, Mono now);
  void turn(Mono now);         // call before client frames are collected
  void take_frames(Mono now);  // emits peer frames at the end of an iteration
  Mono next() const;
  size_t count() const { return carried_.size(); }

 private:
  struct Up {
    RelayLink line;
    Mono ends_at = Mono::never();  // a deposed leader's last frames may arrive until then
  };
  using Ups = std::map<NodeId, Up>;
  struct Carried {
    NodeId leader;
    uint64_t number;  // the connection's id on the link; never reused
    CurveKey key;
    RelayParts answers;
  };

  bool begin(net::ConnId conn, const CurveKey& key, Mono now);
  RelayLink& link_of(const Carried& carried) { return ups_.at(carried.leader).line; }
  Carried let_go(net::ConnId conn);  // requires: the connection is relayed
  void end(net::ConnId conn, Mono now);
  Ups::iterator close_link(Ups::iterator up, Mono now);
  void greet(net::ConnId conn, const CurveKey& key, Mono now);
  void send(NodeId to, const wire::PeerRelay& frame);

  NodeState& node_;
  Clients& clients_;
  ClientGate& gate_;
  Ups ups_;  // links to the current leader, and perhaps to earlier ones
  std::unordered_map<net::ConnId, Carried> carried_;
  std::unordered_map<uint64_t, net::ConnId> conns_;  // by Carried::number
  uint64_t last_number_ = 0;
  NodeId silent_;  // an unresponsive leader, not tried before silent_until_
  Mono silent_until_;
};

}  // namespace raftcs::server
