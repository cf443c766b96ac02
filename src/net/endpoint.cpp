// endpoint.cpp: see endpoint.hpp.
#include "net/endpoint.hpp"

#include <arpa/inet.h>
#include <netinet/in.h>

#include <algorithm>

namespace raftcs::net {
namespace {

constexpr std::string_view kScheme = "tcp://";

}  // namespace

HostPort split_endpoint(std::string_view endpoint) {
  const size_t colon = endpoint.rfind(':');
  if (!endpoint.starts_with(kScheme) || colon == std::string_view::npos || colon < kScheme.size())
    return {};
  std::string_view host = endpoint.substr(kScheme.size(), colon - kScheme.size());
  if (host.size() > 2 && host.front() == '[' && host.back() == ']')
    host = host.substr(1, host.size() - 2);
  return {std::string(host), std::string(endpoint.substr(colon + 1))};
}

std::string endpoint_of(std::string_view host, std::string_view port) {
  const bool is_v6 = host.find(':') != std::string_view::npos;
  std::string text(kScheme);
  text += is_v6 ? "[" : "";
  text += host;
  text += is_v6 ? "]:" : ":";
  return text += port;
}

bool is_address(const std::string& host) {
  in_addr v4;
  in6_addr v6;
  return ::inet_pton(AF_INET, host.c_str(), &v4) == 1 ||
         ::inet_pton(AF_INET6, host.substr(0, host.find('%')).c_str(), &v6) == 1;
}

bool is_wildcard(const std::string& host) {
  in_addr v4;
  in6_addr v6;
  if (host == "*" || host == "0") return true;
  if (::inet_pton(AF_INET, host.c_str(), &v4) == 1) return v4.s_addr == INADDR_ANY;
  if (::inet_pton(AF_INET6, host.c_str(), &v6) != 1) return false;
  // ::ffff:0.0.0.0 is the IPv4 wildcard.
  const uint8_t* end = v6.s6_addr + sizeof v6.s6_addr;
  const bool is_mapped = IN6_IS_ADDR_V4MAPPED(&v6);
  return std::all_of(is_mapped ? end - 4 : v6.s6_addr, end, [](uint8_t b) { return b == 0; });
}

// In libzmq's syntax, a semicolon separates an explicit source address from the destination.
bool is_name(const std::string& host) {
  return !host.empty() && !is_address(host) && !is_wildcard(host) &&
         host.find(';') == std::string::npos;
}

}  // namespace raftcs::net
