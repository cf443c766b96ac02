// relays.hpp: both sides of client relaying: the relaying member and the leader.
#pragma once

#include <algorithm>
#include <optional>

#include "server/relay/carrier.hpp"
#include "server/relay/host.hpp"

namespace raftcs::server {

struct Relays {
  Relays(NodeState& node, Clients& clients, ClientGate& gate)
      : carrier(node, clients, gate), host(node, clients, gate) {}

  void take(const wire::PeerEnvelope& envelope, const wire::PeerRelay& frame, Mono now) {
    frame.answers ? carrier.take(envelope, frame, now) : host.take(envelope, frame, now);
  }
  void peer_connection_ended(NodeId peer, Mono now) {
    carrier.peer_connection_ended(peer, now);
    host.peer_connection_ended(peer);
  }
  void access_changed() {
    carrier.access_changed();
    host.access_changed();
  }
  void take_frames(Mono now) {
    carrier.take_frames(now);
    host.take_frames(now);
  }
  Mono next() const { return std::min(carrier.next(), host.next()); }

  Carrier carrier;
  Host host;
};

}  // namespace raftcs::server
