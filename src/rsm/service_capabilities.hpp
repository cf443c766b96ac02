// service_capabilities.hpp: what a type has declared about how the core must treat its services.
//
// The log records this for each service, because plugin files may differ between members and the
// replicated state must not.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace raftcs::rsm {

constexpr size_t kRetryPrefixBytesMax = 64;

struct ServiceCapabilities {
  enum Flag : uint32_t {  // stored: do not renumber
    kOwnSessions = 1,     // it is notified only of sessions that have sent it a command
    kTimers = 2,          // with kOwnSessions: it still needs every tick
    kPresence = 4,        // with kOwnSessions: it follows the presence of those sessions
    kEngine = 8,          // its results depend on a library's version (plugin/library.hpp)
    kStatusQuery = 16,
    kTimeOfDay = 32,  // requires kLevelTimeOfDay
    kAllFlags = 63
  };
  uint32_t flags = 0;
  int32_t retry_code = 0;  // 0: every reply uses up its idempotency key
  std::string retry_prefix{};

  bool has(Flag flag) const { return (flags & flag) != 0; }
  // Whether the reply says that the command has not run and will be sent again.
  bool asks_for_retry(int32_t app_code, std::string_view reply) const {
    return retry_code != 0 && app_code == retry_code && reply.starts_with(retry_prefix);
  }
  bool is_valid() const {
    return flags <= kAllFlags && retry_code >= 0 && retry_prefix.size() <= kRetryPrefixBytesMax;
  }
  bool operator==(const ServiceCapabilities&) const = default;
};

}  // namespace raftcs::rsm
