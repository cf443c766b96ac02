// origin.cpp: see origin.hpp.
#include "gateway/origin.hpp"

#include <arpa/inet.h>

#include <algorithm>

#include "gateway/outcome.hpp"

namespace gateway {

namespace {

std::string lower(std::string_view text) {
  std::string out(text);
  for (char& c : out)
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  return out;
}

// "[::1]:80" -> "[::1]"
std::string_view host_of(std::string_view authority) {
  const size_t colon = authority.rfind(':');
  const size_t bracket = authority.rfind(']');
  const bool has_port =
      colon != std::string_view::npos && (bracket == std::string_view::npos || colon > bracket);
  return has_port ? authority.substr(0, colon) : authority;
}

bool is_ours(const std::string& host, const std::vector<std::string>& names) {
  return is_address(host) || host == "localhost" || host.ends_with(".localhost") ||
         std::any_of(names.begin(), names.end(),
                     [&host](const std::string& name) { return lower(name) == host; });
}

// Without the port that a scheme has anyway.
std::string authority_of(std::string_view origin) {
  const size_t scheme = origin.find("://");
  if (scheme == std::string_view::npos) return "";  // such as the origin "null"
  std::string authority = lower(origin.substr(scheme + 3));
  const std::string_view usual = origin.starts_with("https") ? ":443" : ":80";
  if (authority.ends_with(usual)) authority.resize(authority.size() - usual.size());
  return authority;
}

bool is_same_origin(const Head& head) {
  if (head.origin.empty()) return true;
  const std::string page = authority_of(head.origin);
  const std::string_view scheme = head.origin.substr(0, head.origin.find("://"));
  return !page.empty() &&
         page == authority_of(std::string(scheme) + "://" + std::string(head.host));
}

}  // namespace

bool is_address(std::string_view host) {
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  const std::string text(host);
  in6_addr ignored{};
  return inet_pton(AF_INET, text.c_str(), &ignored) == 1 ||
         inet_pton(AF_INET6, text.c_str(), &ignored) == 1;
}

std::optional<Answer> refuse_foreign(const Head& head, const std::vector<std::string>& names) {
  const std::string host = lower(host_of(head.host));
  if (host.empty()) return problem(400, "The request has no header Host.");
  if (!is_ours(host, names))
    return problem(421, "The gateway is not known as '" + host.substr(0, 80) +
                            "'. If that is its name, start it with --host " + host.substr(0, 80) +
                            ".");
  const bool is_foreign =
      !head.fetch_site.empty() && head.fetch_site != "same-origin" && head.fetch_site != "none";
  if (is_foreign)
    return problem(403,
                   "Cross-origin requests are not allowed. Call the gateway from your own server.");
  if (!is_same_origin(head))
    return problem(403, "Cross-origin requests are not allowed: the header Origin is '" +
                            std::string(head.origin.substr(0, 80)) + "', but Host is '" +
                            std::string(head.host.substr(0, 80)) +
                            "'. A reverse proxy must forward Host with its port. In nginx, use: "
                            "proxy_set_header Host $http_host;");
  return std::nullopt;
}

}  // namespace gateway
