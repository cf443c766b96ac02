// endpoint.hpp: the parts of tcp://HOST:PORT.
//
// A host is either a name that must be resolved, or passed to libzmq unchanged: a numeric address,
// a wildcard, or a libzmq-specific form. Threads: any.
#pragma once

#include <string>
#include <string_view>

namespace raftcs::net {

struct HostPort {
  std::string host;  // without the brackets of IPv6
  std::string port;
};

// Empty when it is no tcp://HOST:PORT.
HostPort split_endpoint(std::string_view endpoint);
std::string endpoint_of(std::string_view host, std::string_view port);

bool is_address(const std::string& host);  // in numbers, of either family
// What is bound to it listens at every address; nobody can be told to connect there.
bool is_wildcard(const std::string& host);
bool is_name(const std::string& host);

}  // namespace raftcs::net
