// host.hpp: the leader's side of client connections that other members relay.
//
// Each is numbered and treated like a socket connection, but its outgoing frames pass through the
// relaying member (carrier.hpp).
//
// Threads: none.
#pragma once

#include <map>
#include <unordered_map>

#include "server/core/client_gate.hpp"
#include "server/relay/relay_link.hpp"

namespace raftcs::server {

constexpr net::ConnId kSocketConnMax = UINT32_MAX;  // relayed connections have the next ids

class Host {
 public:
  Host(NodeState& node, Clients& clients, ClientGate& gate)
      : node_(node), clients_(clients), gate_(gate) {}

  void take(const wire::PeerEnvelope& envelope, const wire::PeerRelay& frame, Mono now);
  void peer_connection_ended(NodeId peer);
  void access_changed();       // closes connections whose key was revoked
  void sweep();                // closes connections that the node has forgotten
  void take_frames(Mono now);  // moves relayed clients' frames from the effects to the links
  Mono next() const;

 private:
  struct Member {
    RelayLink line;
    std::unordered_map<uint64_t, net::ConnId> conns;  // by their id on the link
  };
  using Members = std::map<NodeId, Member>;
  struct Carried {
    NodeId by;
    uint64_t number;
    CurveKey key;
    RelayParts asked;
  };

  void take_part(Member& member, NodeId by, const wire::RelayPart& part, Mono now);
  void open(Member& member, NodeId by, const wire::RelayPart& part, Mono now);
  void end(net::ConnId conn);  // also notifies the relaying member
  void forget(net::ConnId conn);
  Members::iterator close_link(Members::iterator member, bool tells);
  void send(NodeId to, const wire::PeerRelay& frame);

  NodeState& node_;
  Clients& clients_;
  ClientGate& gate_;
  Members members_;
  std::unordered_map<net::ConnId, Carried> carried_;
  net::ConnId last_conn_ = kSocketConnMax;
};

}  // namespace raftcs::server
