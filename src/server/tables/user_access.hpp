// user_access.hpp: authorizes the user that a command or a query names.
#pragma once

#include <string>

#include "base/bytes.hpp"
#include "server/core/access.hpp"
#include "tables/types/description_reader.hpp"
#include "tables/types/user_name.hpp"
#include "wire/call_user.hpp"

namespace raftcs::server {

// Removes the user from a call's `service`. The result is empty if the call names none. Only a
// table service sees the user, so the role vouch is checked when the call reaches one.
inline Result<Bytes> take_vouched_user(std::string* service) {
  const std::optional<std::string> user = wire::take_user(service);
  if (!user) return Bytes();
  RCS_TRY(tables::check_user_name(*user));
  return Bytes::copy(*user);
}

inline bool names_user(const Bytes& user) {
  return !user.empty() && user.view() != wire::kNoTablesUser;
}

// For a call that has reached a table service. Requires: `user` is not empty.
inline Status authorize_user(Access& access, const CurveKey& key, const Bytes& user) {
  if (names_user(user)) return access.to_vouch(key);
  return {RAFTCS_ERR_NOT_FOUND,
          "this route cannot call a table service. Use /v1/services/SERVICE/METHOD"};
}

// Typed clients fetch the description before they know a user. That query runs no method, and its
// reply is the same for all users.
inline Status authorize_query_user(Access& access, const CurveKey& key, const Bytes& user,
                                   const Bytes& payload) {
  if (!user.empty()) return authorize_user(access, key, user);
  return payload.view() == tables::kDescribeQuery ? Status::ok() : access.to_omit_user(key);
}

}  // namespace raftcs::server
