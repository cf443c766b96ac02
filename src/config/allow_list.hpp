// allow_list.hpp: who may do what: the public keys that a server accepts, each with a name and
// roles. A file has one line for each:
//
//   # a comment
//   PUBLIC_KEY NAME ROLE[,ROLE...]
//
// `read` and `write` can be limited to one service: write:kv. Two keys with the same name are one
// identity, for key rotation.
//
// Threads: none; a list is a value.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/curve_key.hpp"
#include "base/result.hpp"

namespace raftcs::config {

enum class Role : uint8_t {
  read = 1,    // queries and read-only administration
  write = 2,   // commands
  admin = 4,   // administration
  peer = 8,    // the other members
  vouch = 16,  // name the user of each call, as a gateway does
};
const char* role_name(Role role);

struct Grant {
  std::string name;
  uint8_t roles = 0;  // for all services
  std::map<std::string, uint8_t, std::less<>> services;

  bool has(Role role) const { return (roles & static_cast<uint8_t>(role)) != 0; }
  bool has(Role role, std::string_view service) const;
  std::string text() const;  // the roles in the file's syntax
};

using AllowList = std::map<CurveKey, Grant>;

// Errors begin with the line's number and say what is wrong with it. They quote nothing, because
// any word may be a misplaced secret.
Result<AllowList> parse_allow_list(std::string_view text);
std::set<CurveKey> keys_of(const AllowList& list);
std::set<CurveKey> peers_of(const AllowList& list);
// The permissions that both lists give. A key with different names in them has none.
AllowList common_grants(const AllowList& one, const AllowList& other);

// Splits a user-written file into lines, without surrounding blanks, comments, a byte order mark or
// carriage returns. Empty lines stay, so that line numbers are right.
Result<std::vector<std::string>> lines_of(std::string_view text);

}  // namespace raftcs::config
