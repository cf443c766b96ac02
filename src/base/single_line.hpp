// single_line.hpp: keeps the text of a log line or an error on one line.
//
// Messages quote names and other text of users. The C API applies this to each message that it
// hands out, so that no such text can forge a line, whichever logger a program uses.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace raftcs {

// Replaces control characters and Unicode's line separators with JSON's escapes. A second call
// changes nothing. Text without such characters needs no memory.
inline std::string single_line(std::string text) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string line;
  size_t copied = 0;
  for (size_t at = 0; at < text.size(); ++at) {
    const auto byte = [&](size_t i) -> uint32_t {
      return at + i < text.size() ? static_cast<uint8_t>(text[at + i]) : 0U;
    };
    uint32_t code = byte(0);
    size_t size = 1;
    if (code == 0xc2 && byte(1) >= 0x80 && byte(1) < 0xa0) {
      code = byte(1);
      size = 2;
    } else if (code == 0xe2 && byte(1) == 0x80 && (byte(2) == 0xa8 || byte(2) == 0xa9)) {
      code = 0x2000 | (byte(2) & 0x3f);
      size = 3;
    } else if (code >= 0x20 && code != 0x7f) {
      continue;
    }
    line.append(text, copied, at - copied).append(code == '\n' ? "\\n" : "\\u");
    for (int shift = 12; code != '\n' && shift >= 0; shift -= 4)
      line += kDigits[code >> shift & 15];
    copied = at + size;
    at = copied - 1;
  }
  if (copied == 0) return text;
  line.append(text, copied);
  return line;
}

}  // namespace raftcs
