// bound_socket.hpp: binds TCP sockets without libzmq.
//
// libzmq looks up every local address but "*" with getifaddrs(), and aborts the process if that
// finds no free file descriptor. So libzmq never gets such an address.
//
// Threads: any.
#pragma once

#include <cstdint>

#include "net/endpoint.hpp"

namespace raftcs::net {

// Returns a bound socket with SO_REUSEADDR, or a negated errno; -ENODEV means an unknown host. The
// host is a number, an interface or "*", and the port "0" or "*" takes a free one. With
// `is_dual_stack` the socket's family is IPv6 also for an IPv4 address, if the kernel has IPv6.
int bind_tcp(const HostPort& at, bool is_dual_stack);

uint16_t local_port(int fd);  // 0: it is no bound TCP socket

}  // namespace raftcs::net
