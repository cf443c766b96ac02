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

// Returns empty parts unless `endpoint` has the form tcp://HOST:PORT.
HostPort split_endpoint(std::string_view endpoint);
std::string endpoint_of(std::string_view host, std::string_view port);

bool is_address(const std::string& host);  // numeric IPv4 or IPv6
// A socket bound to a wildcard listens on all addresses. A wildcard cannot be advertised.
bool is_wildcard(const std::string& host);
bool is_name(const std::string& host);

}  // namespace raftcs::net
