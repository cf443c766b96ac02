// source_port.cpp: see source_port.hpp.
#include "net/source_port.hpp"

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <system_error>

#include "net/bound_socket.hpp"
#include "net/endpoint.hpp"
#include "sys/descriptors.hpp"

namespace raftcs::net {
namespace {

// Reserves a free port of `host`. No other connection is assigned it while this object exists.
class FreePort {
 public:
  explicit FreePort(const std::string& host) : socket_(bind_tcp({host, "0"}, true)) {}
  int error() const { return std::max(0, -socket_.get()); }
  uint16_t number() const { return local_port(socket_.get()); }

 private:
  const sys::Descriptor socket_;
};

Status no_source_port(const std::string& endpoint, int error) {
  const std::string hint = sys::open_files_hint(error);
  if (hint.empty())
    return {RAFTCS_ERR_RESOURCE_LIMIT, "no port is free for a connection to " + endpoint};
  return {RAFTCS_ERR_RESOURCE_LIMIT,
          "cannot connect to '" + endpoint + "': " + std::generic_category().message(error) + hint};
}

// For a remote destination, and if all ports are taken, the kernel chooses.
Result<std::string> without_source_port(const std::string& endpoint, int error) {
  if (error == EMFILE || error == ENFILE) return no_source_port(endpoint, error);
  return endpoint;
}

// libzmq looks up any other source address (see bound_socket.hpp), and rejects a bare "*".
std::string from_port(const FreePort& port, const std::string& endpoint) {
  return "tcp://[*]:" + std::to_string(port.number()) + ";" +
         endpoint.substr(endpoint.find("//") + 2);
}

}  // namespace

Result<std::string> with_source_port(const std::string& endpoint) {
  const HostPort to = split_endpoint(endpoint);
  if (!is_address(to.host) && !is_wildcard(to.host)) return endpoint;
  if (const int error = FreePort(to.host).error()) return without_source_port(endpoint, error);
  const FreePort first("*");
  if (first.error() != 0) return without_source_port(endpoint, first.error());
  if (first.number() != std::strtol(to.port.c_str(), nullptr, 10))
    return from_port(first, endpoint);
  const FreePort second("*");
  if (second.error() != 0) return no_source_port(endpoint, second.error());
  return from_port(second, endpoint);
}

}  // namespace raftcs::net
