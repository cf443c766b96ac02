// tokens.cpp: see tokens.hpp.
#include "gateway/tokens.hpp"

#include <algorithm>
#include <utility>

#include "gateway/digest.hpp"
#include "gateway/idempotency.hpp"
#include "raftcs_detail/byte_order_mark.hpp"

namespace gateway {

namespace {

constexpr size_t kTokenBytesMin = 16;
constexpr size_t kTokenDigestBytes = 32;  // with which a token's id begins
constexpr std::string_view kBlanks = " \t\r";

std::string_view take_word(std::string_view& rest, std::string_view ends) {
  rest.remove_prefix(std::min(rest.find_first_not_of(ends), rest.size()));
  const std::string_view word = rest.substr(0, rest.find_first_of(ends));
  rest.remove_prefix(word.size());
  return word;
}

bool add_role(std::string_view word, Grant& grant) {
  const size_t colon = word.find(':');
  std::string name(word.substr(0, colon));
  for (char& c : name)
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  if (name != "read" && name != "write") return false;
  const auto bit = static_cast<uint8_t>(name == "read" ? Role::read : Role::write);
  if (colon == std::string_view::npos) {
    grant.roles |= bit;
    return true;
  }
  const std::string_view service = word.substr(colon + 1);
  if (!service.empty()) grant.services[std::string(service)] |= bit;
  return !service.empty();
}

Grant common_roles(const Grant& one, const Grant& other) {
  Grant common{one.name, static_cast<uint8_t>(one.roles & other.roles), {}, one.token_id};
  for (const Grant* grant : {&one, &other})
    for (const auto& [service, roles] : grant->services)
      for (const Role role : {Role::read, Role::write})
        if (one.has(role, service) && other.has(role, service))
          common.services[service] |= static_cast<uint8_t>(role);
  return common;
}

}  // namespace

bool Grant::has(Role role, std::string_view service) const {
  const auto bit = static_cast<uint8_t>(role);
  if ((roles & bit) != 0) return true;
  const auto found = services.find(service);
  return found != services.end() && (found->second & bit) != 0;
}

std::optional<std::string> Tokens::add(std::string_view line) {
  const std::string_view token = take_word(line, kBlanks);
  if (token.empty() || token.starts_with('#')) return std::nullopt;
  if (token.size() < kTokenBytesMin)
    return "a token has at least 16 characters; openssl rand -hex 32 makes one";
  Grant grant;
  grant.name = take_word(line, kBlanks);
  if (grant.name.empty() || grant.name.size() > kOwnerBytesMax)
    return "TOKEN NAME ROLE[,ROLE...] is expected, with a name of at most 60 bytes";
  size_t roles = 0;
  for (std::string_view word; !(word = take_word(line, ", \t\r")).empty(); ++roles)
    if (!add_role(word, grant))
      return "role " + std::to_string(roles + 1) +
             " is unknown; a line is TOKEN NAME ROLE[,ROLE...], and the roles are read and write, "
             "also for one service, as write:kv";
  if (roles == 0) return "TOKEN NAME ROLE[,ROLE...] is expected: it has no role";
  grant.token_id = digest(token) + grant.name;
  if (!grants_.emplace(digest(token), std::make_shared<Grant>(std::move(grant))).second)
    return "the token is listed twice";
  return std::nullopt;
}

std::variant<Tokens, std::string> Tokens::parse(std::string_view text) {
  if (text.find('\0') != std::string_view::npos)
    return "the file is not UTF-8 text; save it as UTF-8";
  Tokens tokens;
  text = raftcs::detail::without_utf8_mark(text);
  for (int number = 1; !text.empty(); ++number) {
    const std::string_view line = text.substr(0, text.find_first_of("\r\n"));
    text.remove_prefix(line.size());
    text.remove_prefix(text.starts_with("\r\n") ? 2 : std::min<size_t>(1, text.size()));
    if (const auto wrong = tokens.add(line))
      return "line " + std::to_string(number) + ": " + *wrong;
  }
  return tokens;
}

std::shared_ptr<const Grant> Tokens::find(std::string_view authorization) const {
  constexpr std::string_view kScheme = "bearer ";
  const bool is_bearer =
      authorization.size() > kScheme.size() &&
      std::equal(kScheme.begin(), kScheme.end(), authorization.begin(),
                 [](char wanted, char c) { return (c >= 'A' && c <= 'Z' ? c + 32 : c) == wanted; });
  if (!is_bearer) return nullptr;
  authorization.remove_prefix(kScheme.size());
  const auto found = grants_.find(digest(take_word(authorization, kBlanks)));
  return found == grants_.end() ? nullptr : found->second;
}

const Grant* Tokens::find_id(const std::string& token_id) const {
  const auto found = grants_.find(token_id.substr(0, kTokenDigestBytes));
  return found != grants_.end() && found->second->token_id == token_id ? found->second.get()
                                                                       : nullptr;
}

bool Tokens::may_use(const std::string& token_id, std::string_view service) const {
  const Grant* grant = find_id(token_id);
  return grant != nullptr && (grant->has(Role::read, service) || grant->has(Role::write, service));
}

Tokens Tokens::common_with(const Tokens& other) const {
  Tokens common;
  for (const auto& [key, grant] : grants_)
    if (const Grant* listed = other.find_id(grant->token_id))
      common.grants_.emplace(key, std::make_shared<Grant>(common_roles(*grant, *listed)));
  return common;
}

}  // namespace gateway
