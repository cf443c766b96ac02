// bound_socket.cpp: see bound_socket.hpp.
#include "net/bound_socket.hpp"

#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <charconv>
#include <cstring>

namespace raftcs::net {
namespace {

// A sockaddr_in fits into this too, with its family and port at the same offsets.
using InetAddress = sockaddr_in6;

socklen_t address_size(int family) {
  return family == AF_INET6 ? sizeof(sockaddr_in6) : sizeof(sockaddr_in);
}

// getaddrinfo() accepts a zone's name only after a link-local address, but its number after any.
std::string with_zone_number(const std::string& host) {
  const size_t mark = host.find('%');
  const unsigned zone = mark == std::string::npos ? 0 : ::if_nametoindex(&host[mark + 1]);
  return zone == 0 ? host : host.substr(0, mark + 1) + std::to_string(zone);
}

bool parse_address(const std::string& host, int family, InetAddress* out) {
  addrinfo wanted{};
  wanted.ai_family = family;
  wanted.ai_flags = AI_NUMERICHOST | AI_V4MAPPED;
  wanted.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const char* any = family == AF_INET6 ? "::" : "0.0.0.0";
  const std::string numeric = host == "*" ? any : with_zone_number(host);
  if (::getaddrinfo(numeric.c_str(), nullptr, &wanted, &found) != 0) return false;
  std::memcpy(out, found->ai_addr, address_size(family));
  ::freeaddrinfo(found);
  return true;
}

// Finds the interface's first address of this family. Returns 0 or an errno.
int find_interface(const std::string& name, int family, InetAddress* out) {
  ifaddrs* list = nullptr;
  if (::getifaddrs(&list) != 0) return errno;
  const ifaddrs* each = list;
  while (each != nullptr && (each->ifa_addr == nullptr || each->ifa_addr->sa_family != family ||
                             name != each->ifa_name))
    each = each->ifa_next;
  const bool is_found = each != nullptr;
  if (is_found) std::memcpy(out, each->ifa_addr, address_size(family));
  ::freeifaddrs(list);
  return is_found ? 0 : ENODEV;
}

int bind_in_family(const std::string& host, uint16_t port, int family) {
  InetAddress address{};
  if (!parse_address(host, family, &address))
    if (const int error = find_interface(host, family, &address)) return -error;
  address.sin6_port = htons(port);
  const int fd = ::socket(family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return -errno;
  const int yes = 1, no = 0;
  const bool is_bound =
      (family != AF_INET6 || ::setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &no, sizeof no) == 0) &&
      ::setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes) == 0 &&
      ::bind(fd, reinterpret_cast<sockaddr*>(&address), address_size(family)) == 0;
  if (is_bound) return fd;
  const int error = errno;
  ::close(fd);
  return -error;
}

}  // namespace

int bind_tcp(const HostPort& at, bool is_dual_stack) {
  uint16_t port = 0;
  const char* end = at.port.data() + at.port.size();
  if (at.port != "*" && std::from_chars(at.port.data(), end, port).ec != std::errc())
    return -EINVAL;
  const int fd = is_dual_stack ? bind_in_family(at.host, port, AF_INET6) : -EAFNOSUPPORT;
  return fd == -EAFNOSUPPORT ? bind_in_family(at.host, port, AF_INET) : fd;
}

uint16_t local_port(int fd) {
  InetAddress address{};
  socklen_t size = sizeof address;
  const bool is_tcp = ::getsockname(fd, reinterpret_cast<sockaddr*>(&address), &size) == 0 &&
                      (address.sin6_family == AF_INET || address.sin6_family == AF_INET6);
  return is_tcp ? ntohs(address.sin6_port) : 0;
}

}  // namespace raftcs::net
