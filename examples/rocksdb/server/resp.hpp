// resp.hpp: the requests and replies of Redis's protocol, RESP2, without its inline form.
#pragma once

#include <algorithm>
#include <string>
#include <vector>

#include "../number.hpp"

namespace resp {

using Words = std::vector<std::string_view>;
enum class Parsed { kComplete, kIncomplete, kMalformed };

// The replies to the first `request_bytes` of some requests.
struct Replies {
  std::string text;
  size_t request_bytes = 0;
};

// Reads a line such as "$5\r\n".
inline Parsed take_size(std::string_view& input, char mark, size_t& size) {
  if (!input.empty() && input[0] != mark) return Parsed::kMalformed;
  const size_t end = input.substr(0, 16).find("\r\n");
  if (end == input.npos) return input.size() < 16 ? Parsed::kIncomplete : Parsed::kMalformed;
  const auto number = parse_number<uint32_t>(input.substr(1, end - 1));
  size = number.value_or(0);
  input.remove_prefix(end + 2);
  return number ? Parsed::kComplete : Parsed::kMalformed;
}

// Removes the first request from `input` if it is complete. It has 1 to 1,024 words.
inline Parsed take_request(std::string_view& input, Words& words) {
  std::string_view rest = input;
  size_t count = 0, size = 0;
  if (const Parsed line = take_size(rest, '*', count); line != Parsed::kComplete) return line;
  if (count == 0 || count > 1024) return Parsed::kMalformed;
  for (words.clear(); words.size() < count; rest.remove_prefix(size + 2)) {
    if (const Parsed line = take_size(rest, '$', size); line != Parsed::kComplete) return line;
    if (rest.size() < size + 2) return Parsed::kIncomplete;
    if (rest.substr(size, 2) != "\r\n") return Parsed::kMalformed;
    words.push_back(rest.substr(0, size));
  }
  input = rest;
  return Parsed::kComplete;
}

// Ignores case. It avoids the locale, which members might not share.
inline bool is(std::string_view word, std::string_view capitals) {
  return std::ranges::equal(word, capitals, [](char a, char b) { return (a & ~0x20) == b; });
}
inline bool is_get(const Words& words) { return words.size() == 2 && is(words[0], "GET"); }

inline std::string integer(int64_t number) { return ":" + std::to_string(number) + "\r\n"; }
inline std::string bulk(std::string_view value) {
  return ("$" + std::to_string(value.size()) + "\r\n").append(value).append("\r\n");
}
inline std::string error(std::string text) {
  std::ranges::replace_if(text, [](char c) { return c == '\r' || c == '\n'; }, ' ');
  return "-" + text + "\r\n";
}

}  // namespace resp
