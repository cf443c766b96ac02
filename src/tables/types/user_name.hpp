// user_name.hpp: which names a client may vouch for.
#pragma once

#include <algorithm>
#include <string_view>

#include "base/result.hpp"
#include "tables/types/type.hpp"
#include "wire/call_user.hpp"

namespace raftcs::tables {

// Bindings end a name at a NUL and replace invalid UTF-8, which could make two users equal.
inline Status check_user_name(std::string_view user) {
  constexpr size_t kUserBytesMax = 64;
  if (user == wire::kNoTablesUser) return Status::ok();  // No code gets to see it.
  const auto is_control = [](unsigned char each) { return each < ' ' || each == 0x7f; };
  if (!user.empty() && user.size() <= kUserBytesMax && is_utf8(user) &&
      std::none_of(user.begin(), user.end(), is_control))
    return Status::ok();
  return {RAFTCS_ERR_INVALID_ARGUMENT,
          "the name of a user must have 1 to 64 bytes of UTF-8, without control characters"};
}

}  // namespace raftcs::tables
