// number.hpp: reads a decimal number that fills a string.
#pragma once

#include <charconv>
#include <cstdint>
#include <optional>
#include <string_view>

template <class Number = int64_t>
std::optional<Number> parse_number(std::string_view text) {
  Number number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return number;
}
