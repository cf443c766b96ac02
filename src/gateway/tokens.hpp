// tokens.hpp: who may do what: bearer tokens, each with a name and roles. A file has one line for
// each, as the list of keys that a server has (security.allow):
//
//   # a comment
//   TOKEN NAME ROLE[,ROLE...]
//
// Roles are read and write, also for one service: write:kv.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <variant>

namespace gateway {

enum class Role : uint8_t { read = 1, write = 2 };

struct Grant {
  std::string name;
  uint8_t roles = 0;  // for all services
  std::map<std::string, uint8_t, std::less<>> services;
  std::string token_id;  // survives a reload, unless the token gets another name

  bool has(Role role, std::string_view service) const;
};

class Tokens {
 public:
  // Returns an error message with the line number if the file is invalid. It quotes nothing,
  // because any word may be a misplaced token.
  static std::variant<Tokens, std::string> parse(std::string_view text);

  // Looks up an Authorization header. Returns null for a missing or unknown token.
  std::shared_ptr<const Grant> find(std::string_view authorization) const;
  bool empty() const { return grants_.empty(); }
  // Whether the token is listed under the same name, with any role for the service.
  bool may_use(const std::string& token_id, std::string_view service) const;
  // The permissions that both sets give. A token with different names in them has none.
  Tokens common_with(const Tokens& other) const;

 private:
  std::optional<std::string> add(std::string_view line);
  const Grant* find_id(const std::string& token_id) const;

  // Keyed by digest, so that the time of a lookup reveals nothing about a token.
  std::unordered_map<std::string, std::shared_ptr<const Grant>> grants_;
};

}  // namespace gateway
