// command_name.hpp: a command's idempotency key (name), which follows its service in a request.
//
//   service 0x1F same 0x1F name      same: 16 hex digits, or nothing
//
// Servers that predate idempotency keys see an unknown service and reject the request, so it never
// runs without its key.
#pragma once

#include <charconv>
#include <cstdint>
#include <string>
#include <string_view>

namespace raftcs::wire {

constexpr char kNameMark = '\x1f';
constexpr size_t kCommandNameBytesMax = 128;

struct NamedService {
  size_t service_bytes = 0;  // length of the service name within the string
  bool has_name = false;
  std::string_view name;  // empty if the key is malformed
  uint64_t same = 0;  // a hash of what must match when the key is reused; 0: the payload must match
};

inline NamedService split_name(std::string_view text) {
  const size_t first = text.find(kNameMark);
  if (first == std::string_view::npos) return {text.size(), false, {}, 0};
  NamedService found{first, true, {}, 0};
  const size_t second = text.find(kNameMark, first + 1);
  if (second == std::string_view::npos) return found;
  const std::string_view same = text.substr(first + 1, second - first - 1);
  const auto read = std::from_chars(same.data(), same.data() + same.size(), found.same, 16);
  const bool is_hash = same.size() == 16 && read.ptr == same.data() + same.size();
  if (same.empty() || is_hash) found.name = text.substr(second + 1);
  return found;
}

inline std::string join_name(std::string_view service, uint64_t same, std::string_view name) {
  std::string text(service);
  text += kNameMark;
  for (int shift = 60; same != 0 && shift >= 0; shift -= 4)
    text += "0123456789abcdef"[(same >> shift) & 15];
  text += kNameMark;
  return text.append(name);
}

}  // namespace raftcs::wire
