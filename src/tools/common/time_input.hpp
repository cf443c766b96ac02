// time_input.hpp: reads times and durations as databases and data tools write them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace tools {

// The parts of RFC 3339. Only the service checks that their numbers are in range.
struct TimeParts {
  std::string date;    // 2026-01-31
  std::string clock;   // 08:30:00.25
  std::string offset;  // Z or -07:00. It is empty if the text has none.
};

// Also accepts the offsets +00, -0700 and UTC, and a time without seconds.
std::optional<TimeParts> split_time(std::string_view text);
std::optional<std::string> time_of_unix_ms(int64_t ms);

// These return nanoseconds, or nothing if the result would not be exact.
// Accepts PT6M15S, 00:06:15 and "1 day 02:00:00". Months and years have no fixed length.
std::optional<int64_t> duration_of_text(std::string_view text);
std::optional<int64_t> duration_of_number(std::string_view number, int64_t unit_ns);

}  // namespace tools
