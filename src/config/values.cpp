// values.cpp: from text to checked values.
//
// Every check gives a sentence that names what is expected, because the same texts come
// from command lines and files of people. Numbers are decimal, without blanks or signs other
// than a leading minus; server.id alone uses all 64 bits.
#include <algorithm>
#include <charconv>

#include "base/check.hpp"
#include "config/settings.hpp"
#include "raftcs_detail/byte_order_mark.hpp"

namespace raftcs::config {
namespace {

constexpr size_t kValueBytesMax = 1 << 20;

Status invalid(std::string text) { return {RAFTCS_ERR_INVALID_ARGUMENT, std::move(text)}; }

// Wide enough for every number of the table, the unsigned ones too.
__extension__ typedef __int128 Wide;

bool parse_wide(std::string_view s, Wide* out) {
  bool negative = !s.empty() && s[0] == '-';
  if (negative) s.remove_prefix(1);
  if (s.empty() || s.size() > 20) return false;
  Wide n = 0;
  for (char c : s) {
    if (c < '0' || c > '9') return false;
    n = n * 10 + (c - '0');
  }
  *out = negative ? -n : n;
  return true;
}

std::string to_text(Wide n) {
  return n < 0 ? std::to_string(static_cast<int64_t>(n)) : std::to_string(static_cast<uint64_t>(n));
}

// "64MiB" as bytes; a plain number is a number of bytes.
bool parse_size(std::string_view s, Wide* out) {
  int shift = 0;
  if (s.ends_with("KiB")) shift = 10;
  if (s.ends_with("MiB")) shift = 20;
  if (s.ends_with("GiB")) shift = 30;
  if (shift) {
    s.remove_suffix(3);
    while (s.ends_with(' ')) s.remove_suffix(1);
  }
  Wide n = 0;
  if (s.size() > 15 || !parse_wide(s, &n)) return false;
  *out = n * (Wide{1} << shift);
  return true;
}

Result<std::string> canonical_number(const Setting& setting, std::string_view value) {
  Wide n = 0, low = 0, high = 0;
  bool is_size = setting.type == Type::bytes;
  if (!(is_size ? parse_size(value, &n) : parse_wide(value, &n))) {
    return invalid(is_size ? "a number of bytes is expected, such as 1048576 or 1MiB"
                           : "a whole number is expected");
  }
  std::string_view range = setting.range;
  size_t dots = range.find("..");
  RCS_CHECK(dots != std::string_view::npos);
  parse_wide(range.substr(0, dots), &low);
  parse_wide(range.substr(dots + 2), &high);
  if (n < low || n > high) return invalid("a value of " + std::string(range) + " is expected");
  return to_text(n);
}

Result<std::string> canonical_word(const Setting& setting, std::string_view value) {
  std::string_view range = setting.range;
  while (!range.empty()) {
    size_t bar = std::min(range.find('|'), range.size());
    if (value == range.substr(0, bar)) return std::string(value);
    range.remove_prefix(std::min(bar + 1, range.size()));
  }
  return invalid("one of " + std::string(setting.range) + " is expected");
}

Result<std::string> canonical(const Setting& setting, std::string_view value) {
  if (value.size() > kValueBytesMax || value.find('\0') != std::string_view::npos) {
    return invalid("text without NUL of at most 1 MiB is expected");
  }
  // A file, or a command whose output is the value, may leave the end of its line.
  if (setting.type != Type::text || *setting.range)
    value = value.substr(0, value.find_last_not_of("\r\n") + 1);
  switch (setting.type) {
    case Type::boolean:
      if (value == "true" || value == "1") return std::string("true");
      if (value == "false" || value == "0") return std::string("false");
      if (setting.check == nullptr) return invalid("true or false is expected");
      RCS_TRY(setting.check(value));  // it takes more than the two
      return std::string(value);
    case Type::text:
      if (*setting.range) return canonical_word(setting, value);
      if (setting.check) RCS_TRY(setting.check(value));
      return std::string(value);
    case Type::integer:
    case Type::duration_ms:
    case Type::bytes: return canonical_number(setting, value);
  }
  return invalid("no such type");
}

constexpr std::string_view kBlanks = " \t\r\n\v\f";

std::string_view trim(std::string_view s) {
  s = raftcs::detail::without_utf8_mark(s);
  s.remove_prefix(std::min(s.find_first_not_of(kBlanks), s.size()));
  return s.substr(0, s.find_last_not_of(kBlanks) + 1);
}

// The parts between commas and white space: no entry of the list has white space in it. A list of
// nothing but commas has one empty part, which no check accepts.
std::vector<std::string> split_words(std::string_view value) {
  std::vector<std::string> words;
  const std::string separators = std::string(kBlanks) + ",";
  value = trim(value);
  const bool blank = value.empty();
  while (!value.empty()) {
    const size_t end = std::min(value.find_first_of(separators), value.size());
    if (end > 0) words.emplace_back(value.substr(0, end));
    value.remove_prefix(std::min(end + 1, value.size()));
  }
  if (words.empty() && !blank) words.emplace_back();
  return words;
}

Status unknown(std::string_view name) {
  std::string text = "no setting is named '" + std::string(name) + "'";
  std::string_view near = nearest_name(name);
  if (!near.empty()) text += "; did you mean '" + std::string(near) + "'?";
  return {RAFTCS_ERR_UNKNOWN_OPTION, text};
}

// Beside an odd number it would only be one more that is needed.
Status check_witness(const std::vector<Member>& members) {
  const auto witnesses = static_cast<size_t>(
      std::count_if(members.begin(), members.end(), [](const Member& m) { return m.witness; }));
  if (witnesses == 0) return {};
  if (witnesses > 1) return invalid("a cluster has one witness at most");
  const size_t with_data = members.size() - 1;
  if (with_data > 0 && with_data % 2 == 0) return {};
  return invalid("a witness needs an even number of members with the data, such as 2, not " +
                 std::to_string(with_data));
}

constexpr std::string_view kServicesPrefix = "services.";
constexpr size_t kServiceWordBytesMax = 128;
constexpr size_t kServiceValueBytesMax = 64 << 10;
constexpr size_t kServiceSettingsMax = 128;

// The name of a service may have dots, so a key cannot.
Result<std::pair<std::string, std::string>> service_and_key(std::string_view name) {
  constexpr std::string_view kLower = "abcdefghijklmnopqrstuvwxyz0123456789_-";
  const auto is_word = [&](std::string_view word, const char* more) {
    return !word.empty() && word.size() <= kServiceWordBytesMax &&
           word.find_first_not_of(std::string(kLower) + more) == std::string_view::npos;
  };
  const std::string_view rest = name.substr(kServicesPrefix.size());
  const size_t dot = rest.rfind('.');
  if (dot != std::string_view::npos && is_word(rest.substr(0, dot), ".") &&
      is_word(rest.substr(dot + 1), "ABCDEFGHIJKLMNOPQRSTUVWXYZ"))
    return std::pair(std::string(rest.substr(0, dot)), std::string(rest.substr(dot + 1)));
  return Status(RAFTCS_ERR_UNKNOWN_OPTION,
                "'" + std::string(name.substr(0, 300)) +
                    "' is not services.NAME.KEY, with the name of a service and a key of 1 to 128 "
                    "letters, digits, '_' or '-'");
}

}  // namespace

Status Config::set_for_service(std::string_view name, std::string_view value) {
  RCS_ASSIGN(parts, service_and_key(name));
  if (value.size() > kServiceValueBytesMax || value.find('\0') != std::string_view::npos)
    return invalid(std::string(name) + ": text without NUL of at most 64 KiB is expected");
  ServiceSettings& settings = services_[parts.first];
  if (settings.size() == kServiceSettingsMax && !settings.contains(parts.second))
    return invalid(std::string(name) + ": a service has at most " +
                   std::to_string(kServiceSettingsMax) + " settings");
  settings[parts.second] = value;
  return {};
}

Status Config::set(std::string_view name, std::string_view value) {
  if (name.starts_with(kServicesPrefix)) return set_for_service(name, value);
  const Setting* setting = find(name);
  if (!setting) return unknown(name);
  Result<std::string> text = canonical(*setting, value);
  if (!text) return text.status().with_context(setting->name);
  values_[setting->name] = *text;
  return {};
}

Result<std::string> Config::get(std::string_view name) const {
  if (name.starts_with(kServicesPrefix)) {
    RCS_ASSIGN(parts, service_and_key(name));
    const auto service = services_.find(parts.first);
    const bool has_key = service != services_.end() && service->second.contains(parts.second);
    return has_key ? service->second.at(parts.second) : std::string();
  }
  const Setting* setting = find(name);
  if (!setting) return unknown(name);
  auto it = values_.find(name);
  return it != values_.end() ? it->second : std::string(setting->default_value);
}

int64_t Config::integer(std::string_view name) const {
  std::string s = text(name);
  uint64_t n = 0;
  int64_t negative = 0;
  const char* end = s.data() + s.size();
  if (s.starts_with('-')) {
    std::from_chars(s.data(), end, negative);
    return negative;
  }
  std::from_chars(s.data(), end, n);
  return static_cast<int64_t>(n);
}

bool Config::boolean(std::string_view name) const { return text(name) == "true"; }

std::string Config::text(std::string_view name) const {
  Result<std::string> value = get(name);
  RCS_CHECK(value.is_ok());
  return value ? *value : std::string();
}

std::vector<std::string> split_list(std::string_view value) {
  std::vector<std::string> parts;
  if (trim(value).empty()) return parts;
  while (true) {
    size_t comma = value.find(',');
    parts.emplace_back(trim(value.substr(0, comma)));
    if (comma == std::string_view::npos) return parts;
    value.remove_prefix(comma + 1);
  }
}

std::string full_address(std::string_view value) {
  value = trim(value);
  const size_t scheme = value.find("://");
  if (scheme == std::string_view::npos) return (value.empty() ? "" : "tcp://") + std::string(value);
  std::string address(value);
  for (char& c : address) {
    if (c == ':') break;
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  }
  return address;
}

std::vector<std::string> split_addresses(std::string_view value) {
  std::vector<std::string> addresses = split_words(value);
  for (std::string& address : addresses) address = full_address(address);
  return addresses;
}

Result<std::vector<Member>> parse_cluster(std::string_view value) {
  constexpr std::string_view kWitness = "/witness";
  std::vector<Member> members;
  for (const std::string& item : split_words(value)) {
    std::string_view s = item;
    const size_t equals = std::min(s.find('='), s.size());
    size_t host = equals;  // behind the scheme of the first address
    if (const size_t colon = s.find(':', equals);
        colon != std::string_view::npos && s.substr(colon).starts_with("://"))
      host = colon + 3;
    const size_t slash = s.find('/', host);
    Wide id = 0;
    if (slash == std::string_view::npos) {
      return invalid("'" + item + "' is not ID=PEER_ADDRESS/CLIENT_ADDRESS");
    }
    if (!parse_wide(s.substr(0, equals), &id) || id < 1 || id > Wide{UINT64_MAX}) {
      return invalid("'" + item + "' does not begin with a member's number");
    }
    Member m;
    m.id = static_cast<uint64_t>(id);
    m.peer_address = full_address(s.substr(equals + 1, slash - equals - 1));
    std::string_view client = s.substr(slash + 1);
    m.witness = client.ends_with(kWitness);
    if (m.witness) client.remove_suffix(kWitness.size());
    m.client_address = full_address(client);
    RCS_TRY(check_endpoint(m.peer_address, false));
    RCS_TRY(check_endpoint(m.client_address, false));
    for (const Member& other : members) {
      if (other.id == m.id) return invalid("member " + std::to_string(m.id) + " is named twice");
    }
    members.push_back(std::move(m));
  }
  if (members.size() > kMembersMax)
    return invalid("a cluster has at most " + std::to_string(kMembersMax) + " members");
  RCS_TRY(check_witness(members));
  return members;
}

Result<std::vector<std::pair<std::string, std::string>>> parse_pairs(std::string_view value) {
  std::vector<std::pair<std::string, std::string>> pairs;
  for (const std::string& item : split_list(value)) {
    size_t equals = item.find('=');
    if (equals == std::string::npos || equals == 0) {
      return invalid("'" + item + "' is not name=value");
    }
    pairs.emplace_back(trim(std::string_view(item).substr(0, equals)),
                       trim(std::string_view(item).substr(equals + 1)));
  }
  std::sort(pairs.begin(), pairs.end());
  for (size_t i = 1; i < pairs.size(); ++i) {
    if (pairs[i].first == pairs[i - 1].first) {
      return invalid("'" + pairs[i].first + "' is named twice");
    }
  }
  return pairs;
}

Status check_endpoint(std::string_view value, bool listening) {
  Status bad = invalid("'" + std::string(value.substr(0, 200)) + "' is not tcp://host:port");
  if (value.size() > kEndpointBytesMax)
    return invalid("an address has at most " + std::to_string(kEndpointBytesMax) + " bytes");
  std::string_view s = value;
  if (!s.starts_with("tcp://")) return bad;
  s.remove_prefix(6);
  size_t colon = s.rfind(':');
  if (colon == std::string_view::npos || colon == 0) return bad;
  std::string_view host = s.substr(0, colon), port = s.substr(colon + 1);
  for (char c : host) {
    if (static_cast<unsigned char>(c) <= ' ' || c == '/' || c == ',' || c == '=') return bad;
  }
  bool bracketed = host.front() == '[' && host.back() == ']' && host.size() > 2;
  if (host.find(':') != std::string_view::npos && !bracketed) return bad;
  if (listening && port == "*") return {};
  Wide n = 0;
  if (port.size() > 5 || !parse_wide(port, &n) || n > 65535 || n < (listening ? 0 : 1)) return bad;
  return {};
}

}  // namespace raftcs::config
