// client_gate.hpp: the entry point for client frames that do not come from a socket (relay/).
#pragma once

#include "server/core/clients.hpp"

namespace raftcs::server {

class ClientGate {
 public:
  virtual ~ClientGate() = default;
  virtual void frame(net::ConnId conn, const CurveKey& key, const Bytes& frame, Mono now) = 0;
  // A large frame is arriving: the client is alive.
  virtual void moves(net::ConnId conn, Mono now) = 0;
  virtual void ended(net::ConnId conn) = 0;
  // Unsolicited: another member served this connection before.
  virtual void greet(Connection& c) = 0;
};

}  // namespace raftcs::server
