// call_user.hpp: the user for whom a client vouches, which follows the service in a call.
//
//   service 0x00 user      and then the idempotency key, if any (command_name.hpp)
//
// A gateway passes on its users' payloads and service names, so neither may be able to name a user.
// No service name of the C API can contain this mark.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace raftcs::wire {

constexpr char kUserMark = '\0';
// Takes the place of the user in a call that must not reach a table service. It is no valid name.
constexpr std::string_view kNoTablesUser = "\177no tables";

inline std::string join_user(std::string_view service, std::string_view user) {
  return std::string(service).append(1, kUserMark).append(user);
}

inline bool has_user(std::string_view service) {
  return service.find(kUserMark) != std::string_view::npos;
}

// Removes the user from `service`, which must have no idempotency key.
inline std::optional<std::string> take_user(std::string* service) {
  const size_t mark = service->find(kUserMark);
  if (mark == std::string::npos) return std::nullopt;
  std::string user = service->substr(mark + 1);
  service->resize(mark);
  return user;
}

}  // namespace raftcs::wire
