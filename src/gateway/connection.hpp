// connection.hpp: one connection of HTTP/1.1, plain or with TLS: requests one after the other, or a
// stream of events.
//
// Invariant: whatever a client does or fails to do, it holds only its slot in the
// ConnectionLimiter, and only for a limited time.
//
// Threads: the one that runs the loop.
#pragma once

#include <boost/asio/ssl/context.hpp>

#include "gateway/connection_limiter.hpp"
#include "gateway/gateway.hpp"
#include "gateway/transport.hpp"

namespace gateway {

// The state that all connections share. It outlives them.
struct Surroundings {
  Gateway& gateway;
  ConnectionLimiter& crowd;
  bool is_ending = false;  // each connection closes after its current response
  size_t answering = 0;    // complete requests that have no response yet
};

// `tls`: null: the connection is plain. It is needed only during the call.
void serve(Socket socket, Surroundings& surroundings, boost::asio::ssl::context* tls);

}  // namespace gateway
