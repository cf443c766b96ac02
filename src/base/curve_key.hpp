// curve_key.hpp: a CURVE key, public or secret, as people write it: 40 characters of Z85.
#pragma once

#include <algorithm>
#include <array>
#include <compare>
#include <cstdint>
#include <string>
#include <string_view>

namespace raftcs {

struct CurveKey {
  static constexpr size_t kChars = 40;
  std::array<char, kChars> chars{};

  auto operator<=>(const CurveKey&) const = default;
  bool is_none() const { return chars[0] == '\0'; }
  std::string text() const { return is_none() ? std::string() : std::string(chars.data(), kChars); }

  // Leaves `out` unchanged on failure. Each group of five characters encodes 32 bits.
  static bool parse(std::string_view s, CurveKey* out) {
    static constexpr std::string_view kDigits =
        "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ.-:+=^!/*?&<>()[]{}@%$#";
    if (s.size() != kChars) return false;
    uint64_t number = 0;
    for (size_t i = 0; i < kChars; ++i) {
      const size_t digit = kDigits.find(s[i]);
      if (digit == std::string_view::npos) return false;
      number = (i % 5 == 0 ? 0 : number * kDigits.size()) + digit;
      if (number > UINT32_MAX) return false;
    }
    std::copy(s.begin(), s.end(), out->chars.begin());
    return true;
  }
};

}  // namespace raftcs
