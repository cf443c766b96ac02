// moment.cpp: see moment.hpp.
#include "config/moment.hpp"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <cstdio>

#include "raftcs_detail/timestamp.hpp"

namespace raftcs::config {

Result<Moment> parse_moment(std::string_view text) {
  Moment moment;
  if (text.empty()) return moment;
  const char* end = text.data() + text.size();
  const bool is_number =
      std::all_of(text.begin(), text.end(), [](char c) { return c >= '0' && c <= '9'; });
  if (is_number && std::from_chars(text.data(), end, moment.index).ec == std::errc() &&
      moment.index != 0)
    return moment;
  if (auto time = raftcs::detail::split_time(text)) {
    time->fraction.resize(3, '0');
    moment.wall_ms = time->utc.time_since_epoch().count() * 1'000 +
                     raftcs::detail::TextScanner(time->fraction).number(3, 999);
    if (moment.wall_ms > 0) return moment;
  }
  return {RAFTCS_ERR_INVALID_ARGUMENT, "'" + std::string(text.substr(0, 80)) +
                                           "' is neither a log index nor a time such as 2026-12-20 "
                                           "14:03:10 (in UTC) or 2026-12-20T15:03:10+01:00"};
}

std::string time_text(int64_t wall_ms) {
  namespace chrono = std::chrono;
  const chrono::sys_time<chrono::milliseconds> time{chrono::milliseconds(wall_ms)};
  const auto day = chrono::floor<chrono::days>(time);
  const chrono::year_month_day date(day);
  const chrono::hh_mm_ss clock(time - day);
  char text[64];
  std::snprintf(
      text, sizeof text, "%04d-%02u-%02u %02d:%02d:%02d.%03d UTC", static_cast<int>(date.year()),
      static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()),
      static_cast<int>(clock.hours().count()), static_cast<int>(clock.minutes().count()),
      static_cast<int>(clock.seconds().count()), static_cast<int>(clock.subseconds().count()));
  return text;
}

}  // namespace raftcs::config
