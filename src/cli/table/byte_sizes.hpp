// byte_sizes.hpp: sizes such as 64MiB, as an operator writes and reads them.
#pragma once

#include <array>
#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace tools {

constexpr std::array kSizeUnits{"", "KiB", "MiB", "GiB", "TiB"};
constexpr size_t kSizeUnitBits = 10;

// Nothing unless it is a whole size above 0.
inline std::optional<uint64_t> parse_byte_size(std::string_view text) {
  uint64_t count = 0;
  const char* end = text.data() + text.size();
  const std::string_view unit(std::from_chars(text.data(), end, count).ptr, end);
  for (size_t i = 0; i < kSizeUnits.size(); ++i) {
    const size_t shift = i * kSizeUnitBits;
    if (unit == kSizeUnits[i] && count != 0 && count <= UINT64_MAX >> shift) return count << shift;
  }
  return std::nullopt;
}

inline std::string byte_size_text(uint64_t bytes) {
  for (size_t i = kSizeUnits.size() - 1; i > 0; --i) {
    const uint64_t tenths = ((bytes >> (i - 1) * kSizeUnitBits) * 10) >> kSizeUnitBits;
    if (tenths >= 10)
      return std::to_string(tenths / 10) + "." + std::to_string(tenths % 10) + " " + kSizeUnits[i];
  }
  return std::to_string(bytes) + " bytes";
}

}  // namespace tools
