// source_port.hpp: chooses the source port for connections to this machine.
//
// If nothing listens on the destination port, the kernel may pick it as the ephemeral source port.
// The socket then connects to itself, and the server for that port cannot start. So a local
// connection binds a different source port explicitly. libzmq marks that port as reusable, so it
// never prevents a server from listening there.
//
// Threads: any.
#pragma once

#include <string>

#include "base/result.hpp"

namespace raftcs::net {

// Returns the endpoint for libzmq: `endpoint`, preceded by a source port if one is needed. Fails
// if no file descriptor is free, or if the only free port is that of `endpoint`.
Result<std::string> with_source_port(const std::string& endpoint);

}  // namespace raftcs::net
