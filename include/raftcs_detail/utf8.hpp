// utf8.hpp: validates UTF-8 for the headers and the client, which must not need Boost.
#ifndef RAFTCS_DETAIL_UTF8_HPP
#define RAFTCS_DETAIL_UTF8_HPP

#include <cstdint>
#include <cstring>
#include <string_view>

namespace raftcs::detail {

inline bool is_utf8(std::string_view text) {
  size_t at = 0;
  for (uint64_t word = 0; text.size() - at >= sizeof word; at += sizeof word) {  // leading ASCII
    std::memcpy(&word, text.data() + at, sizeof word);
    if ((word & 0x8080808080808080) != 0) break;
  }
  while (at < text.size()) {
    const auto first = static_cast<uint8_t>(text[at++]);
    if (first < 0x80) continue;
    const size_t more = first >= 0xf0 ? 3 : first >= 0xe0 ? 2 : 1;
    if (first < 0xc2 || first > 0xf4 || more > text.size() - at) return false;
    uint32_t code = first & (0x3fu >> more);
    for (const char c : text.substr(at, more)) {
      if ((c & 0xc0) != 0x80) return false;
      code = code << 6 | (c & 0x3f);
    }
    at += more;
    const uint32_t lowest = more == 3 ? 0x10000 : more == 2 ? 0x800 : 0x80;
    if (code < lowest || code > 0x10ffff || (code >= 0xd800 && code < 0xe000)) return false;
  }
  return true;
}

}  // namespace raftcs::detail

#endif
