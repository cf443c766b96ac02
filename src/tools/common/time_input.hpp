// time_input.hpp: reads times and durations as databases and data tools write them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "raftcs_detail/timestamp.hpp"

namespace tools {

using raftcs::detail::split_time;
using raftcs::detail::TimeParts;

std::optional<std::string> time_of_unix_ms(int64_t ms);

// These return nanoseconds, or nothing if the result would not be exact.
// Accepts PT6M15S, 00:06:15 and "1 day 02:00:00". Months and years have no fixed length.
std::optional<int64_t> duration_of_text(std::string_view text);
std::optional<int64_t> duration_of_number(std::string_view number, int64_t unit_ns);

}  // namespace tools
