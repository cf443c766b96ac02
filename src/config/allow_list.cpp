// allow_list.cpp: see allow_list.hpp.
#include "config/allow_list.hpp"

#include <algorithm>
#include <vector>

#include "raftcs_detail/byte_order_mark.hpp"

namespace raftcs::config {
namespace {

constexpr Role kRoles[] = {Role::read, Role::write, Role::admin, Role::peer, Role::vouch};
constexpr size_t kNameBytesMax = 255;  // the limit of a capability's value

bool is_blank(char c) { return c == ' ' || c == '\t' || c == '\r'; }

std::string_view trim_line(std::string_view s) {
  while (!s.empty() && is_blank(s.front())) s.remove_prefix(1);
  while (!s.empty() && is_blank(s.back())) s.remove_suffix(1);
  return s;
}

// Removes and returns the prefix up to the first character in `ends`, and skips those separators.
std::string_view take_word(std::string_view* rest, std::string_view ends) {
  const size_t end = std::min(rest->find_first_of(ends), rest->size());
  const std::string_view word = rest->substr(0, end);
  rest->remove_prefix(std::min(rest->find_first_not_of(ends, end), rest->size()));
  return word;
}

std::string lower(std::string_view word) {
  std::string out(word);
  for (char& c : out)
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  return out;
}

Status add_role(std::string_view word, Grant* grant) {
  const size_t colon = word.find(':');
  const std::string wanted = lower(word.substr(0, colon));
  const auto* role = std::find_if(std::begin(kRoles), std::end(kRoles),
                                  [&](Role each) { return wanted == role_name(each); });
  if (role == std::end(kRoles))
    return {RAFTCS_ERR_MALFORMED,
            "it is unknown; the roles are read, write, admin, peer and vouch"};
  const auto bit = static_cast<uint8_t>(*role);
  if (colon == std::string_view::npos) {
    grant->roles |= bit;
    return {};
  }
  const std::string_view service = word.substr(colon + 1);
  if (service.empty() || (*role != Role::read && *role != Role::write))
    return {RAFTCS_ERR_MALFORMED, "only read and write are for one service, as write:kv"};
  grant->services[std::string(service)] |= bit;
  return {};
}

Status add_line(std::string_view line, AllowList* list) {
  static constexpr std::string_view kBlanks = " \t";
  const std::string_view word = take_word(&line, kBlanks);
  CurveKey key;
  if (!CurveKey::parse(word, &key))
    return {RAFTCS_ERR_MALFORMED,
            "it does not begin with a public key of 40 characters (a comment begins with #)"};
  Grant grant;
  grant.name = take_word(&line, kBlanks);
  if (grant.name.empty() || line.empty())
    return {RAFTCS_ERR_MALFORMED, "PUBLIC_KEY NAME ROLE[,ROLE...] is expected"};
  if (grant.name.size() > kNameBytesMax)
    return {RAFTCS_ERR_MALFORMED, "a name has at most 255 bytes"};
  for (int number = 1; !line.empty(); ++number)
    RCS_TRY(
        add_role(take_word(&line, ", \t"), &grant).with_context("role " + std::to_string(number)));
  if (!list->emplace(key, std::move(grant)).second)
    return {RAFTCS_ERR_MALFORMED, "the key is listed twice"};
  return {};
}

Grant common_roles(const Grant& one, const Grant& other) {
  Grant common{one.name, static_cast<uint8_t>(one.roles & other.roles), {}};
  for (const Grant* grant : {&one, &other})
    for (const auto& [service, roles] : grant->services)
      for (const Role role : {Role::read, Role::write})
        if (one.has(role, service) && other.has(role, service))
          common.services[service] |= static_cast<uint8_t>(role);
  return common;
}

void append(std::string* list, const std::string& word) {
  *list += (list->empty() ? "" : ",") + word;
}

}  // namespace

const char* role_name(Role role) {
  switch (role) {
    case Role::read:
      return "read";
    case Role::write:
      return "write";
    case Role::admin:
      return "admin";
    case Role::peer:
      return "peer";
    case Role::vouch:
      return "vouch";
  }
  return "";
}

bool Grant::has(Role role, std::string_view service) const {
  if (has(role)) return true;
  const auto found = services.find(service);
  return found != services.end() && (found->second & static_cast<uint8_t>(role)) != 0;
}

std::string Grant::text() const {
  std::string out;
  for (Role role : kRoles)
    if (has(role)) append(&out, role_name(role));
  for (const auto& [service, its] : services)
    for (Role role : kRoles)
      if ((its & static_cast<uint8_t>(role)) != 0) append(&out, role_name(role) + (":" + service));
  return out;
}

Result<std::vector<std::string>> lines_of(std::string_view text) {
  text = raftcs::detail::without_utf8_mark(text);
  if (text.find('\0') != std::string_view::npos || raftcs::detail::has_utf16_mark(text))
    return {RAFTCS_ERR_MALFORMED, "it is not UTF-8 text; save it as UTF-8"};
  std::vector<std::string> lines;
  while (!text.empty()) {
    const size_t end = std::min(text.find_first_of("\r\n"), text.size());
    const std::string_view line = trim_line(text.substr(0, end));
    lines.emplace_back(line.starts_with('#') ? std::string_view() : line);  // no key starts with #
    text.remove_prefix(end);
    text.remove_prefix(text.starts_with("\r\n") ? 2 : std::min<size_t>(1, text.size()));
  }
  return lines;
}

Result<AllowList> parse_allow_list(std::string_view text) {
  RCS_ASSIGN(lines, lines_of(text));
  AllowList list;
  for (size_t i = 0; i < lines.size(); ++i) {
    if (lines[i].empty()) continue;
    RCS_TRY(add_line(lines[i], &list).with_context("line " + std::to_string(i + 1)));
  }
  return list;
}

std::set<CurveKey> keys_of(const AllowList& list) {
  std::set<CurveKey> keys;
  for (const auto& [key, grant] : list) keys.insert(key);
  return keys;
}

std::set<CurveKey> peers_of(const AllowList& list) {
  std::set<CurveKey> keys;
  for (const auto& [key, grant] : list)
    if (grant.has(Role::peer)) keys.insert(key);
  return keys;
}

AllowList common_grants(const AllowList& one, const AllowList& other) {
  AllowList list;
  for (const auto& [key, grant] : one) {
    const auto found = other.find(key);
    if (found == other.end() || found->second.name != grant.name) continue;
    Grant common = common_roles(grant, found->second);
    if (common.roles != 0 || !common.services.empty()) list.emplace(key, std::move(common));
  }
  return list;
}

}  // namespace raftcs::config
