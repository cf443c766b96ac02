// base64.hpp: bytes as text, for JSON (RFC 4648, with padding).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/bytes.hpp"

namespace raftcs {

inline std::string to_base64(const uint8_t* data, size_t size) {
  static constexpr char kDigits[] =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
  std::string out((size + 2) / 3 * 4, '=');
  size_t to = 0;
  for (size_t at = 0; at < size; at += 3) {
    const size_t left = size - at;
    const uint32_t bits = static_cast<uint32_t>(data[at]) << 16 |
                          (left > 1 ? static_cast<uint32_t>(data[at + 1]) << 8 : 0) |
                          (left > 2 ? data[at + 2] : 0);
    for (size_t digit = 0; digit < 4; ++digit, ++to)
      if (digit <= left) out[to] = kDigits[bits >> (18 - 6 * digit) & 63];
  }
  return out;
}

inline std::string to_base64(const Bytes& bytes) { return to_base64(bytes.data(), bytes.size()); }

}  // namespace raftcs
