// client_gate.hpp: the entry point for client frames that do not come from a socket (relay/).
#pragma once

#include "server/core/clients.hpp"

namespace raftcs::server {

class ClientGate {
 public:
  virtual ~ClientGate() = default;
  virtual void frame(net::ConnId conn, const CurveKey& key, const Bytes& frame, Mono now) = 0;
  virtual void moves(net::ConnId conn, Mono now) = 0;  // something long comes: a sign of life
  virtual void ended(net::ConnId conn) = 0;
  virtual void greet(Connection& c) = 0;  // unasked: another member has answered on it until now
};

}  // namespace raftcs::server
