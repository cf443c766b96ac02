// source_port.cpp: see source_port.hpp.
#include "net/source_port.hpp"

#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <cstring>

#include "net/endpoint.hpp"
#include "sys/descriptors.hpp"

namespace raftcs::net {
namespace {

in_port_t& port_of(sockaddr* address) {
  return address->sa_family == AF_INET6 ? reinterpret_cast<sockaddr_in6*>(address)->sin6_port
                                        : reinterpret_cast<sockaddr_in*>(address)->sin_port;
}

// Reserves a free local port. No other connection is assigned it while this object exists.
class FreePort {
 public:
  explicit FreePort(const addrinfo& at)
      : fd_(::socket(at.ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_storage room{};
    std::memcpy(&room, at.ai_addr, at.ai_addrlen);
    auto* own = reinterpret_cast<sockaddr*>(&room);
    port_of(own) = 0;
    socklen_t size = at.ai_addrlen;
    const int is_shared = 1;  // a server may still listen on the port
    if (::setsockopt(fd_.get(), SOL_SOCKET, SO_REUSEADDR, &is_shared, sizeof is_shared) == 0 &&
        ::bind(fd_.get(), own, size) == 0 && ::getsockname(fd_.get(), own, &size) == 0)
      number_ = port_of(own);
  }
  in_port_t number() const { return number_; }  // in network byte order; 0: none

 private:
  const sys::Descriptor fd_;
  in_port_t number_ = 0;
};

}  // namespace

Result<std::string> with_source_port(const std::string& endpoint) {
  const HostPort to = split_endpoint(endpoint);
  addrinfo wanted{};
  wanted.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
  wanted.ai_socktype = SOCK_STREAM;
  addrinfo* address = nullptr;
  if (to.host.empty() || ::getaddrinfo(to.host.c_str(), to.port.c_str(), &wanted, &address) != 0)
    return endpoint;
  const FreePort first(*address);
  const bool leads_back = first.number() != 0 && first.number() == port_of(address->ai_addr);
  const in_port_t port = leads_back ? FreePort(*address).number() : first.number();
  ::freeaddrinfo(address);
  if (port != 0)
    return endpoint_of(to.host, std::to_string(ntohs(port))) + ";" +
           endpoint.substr(endpoint.find("//") + 2);
  if (!leads_back) return endpoint;  // usually a remote destination
  return Status(RAFTCS_ERR_RESOURCE_LIMIT, "no port is free for a connection to " + endpoint);
}

}  // namespace raftcs::net
