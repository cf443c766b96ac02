// moment.cpp: see moment.hpp.
#include "config/moment.hpp"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <cstdio>

namespace raftcs::config {
namespace {

constexpr int64_t kMsPerMinute = 60'000;

class Cursor {
 public:
  explicit Cursor(std::string_view text) : text_(text) {}

  bool at_end() const { return text_.empty(); }
  bool take(char c) {
    if (text_.empty() || text_.front() != c) return false;
    text_.remove_prefix(1);
    return true;
  }
  bool take(std::string_view word) {
    if (!text_.starts_with(word)) return false;
    text_.remove_prefix(word.size());
    return true;
  }
  // Reads exactly `digits` digits. Returns -1 if they are missing.
  int number(size_t digits) {
    int value = -1;
    if (text_.size() < digits || text_.front() < '0' || text_.front() > '9') return -1;
    const char* end = text_.data() + digits;
    if (std::from_chars(text_.data(), end, value).ptr != end) return -1;
    text_.remove_prefix(digits);
    return value;
  }
  // Reads a fraction of a second, truncated to milliseconds.
  int fraction_ms() {
    int ms = 0, unit = 100;
    while (!text_.empty() && text_.front() >= '0' && text_.front() <= '9') {
      ms += unit * (text_.front() - '0');
      unit /= 10;
      text_.remove_prefix(1);
    }
    return ms;
  }

 private:
  std::string_view text_;
};

bool in(int value, int low, int high) { return value >= low && value <= high; }

bool parse_time(std::string_view text, int64_t* wall_ms) {
  namespace chrono = std::chrono;
  Cursor in_text(text);
  const int year = in_text.number(4);
  if (!in_text.take('-')) return false;
  const int month = in_text.number(2);
  if (!in_text.take('-')) return false;
  const int day = in_text.number(2);
  if (!in_text.take('T') && !in_text.take(' ')) return false;
  const int hour = in_text.number(2);
  if (!in_text.take(':')) return false;
  const int minute = in_text.number(2);
  const int second = in_text.take(':') ? in_text.number(2) : 0;
  const int ms = in_text.take('.') ? in_text.fraction_ms() : 0;
  if (!in(year, 1970, 9999) || !in(month, 1, 12) || !in(day, 1, 31) || !in(hour, 0, 23) ||
      !in(minute, 0, 59) || !in(second, 0, 59))
    return false;
  int ahead_min = 0;  // offset from UTC
  if (!in_text.take('Z') && !in_text.take(" UTC")) {
    const bool east = in_text.take('+');
    if (east || in_text.take('-')) {
      const int hours = in_text.number(2);
      if (!in_text.take(':')) return false;
      const int minutes = in_text.number(2);
      if (!in(hours, 0, 14) || !in(minutes, 0, 59)) return false;
      ahead_min = (east ? 1 : -1) * (hours * 60 + minutes);
    }
  }
  const chrono::year_month_day date{chrono::year(year), chrono::month(static_cast<unsigned>(month)),
                                    chrono::day(static_cast<unsigned>(day))};
  if (!in_text.at_end() || !date.ok()) return false;
  const int64_t days = chrono::sys_days(date).time_since_epoch().count();
  const int64_t minutes = (days * 24 + hour) * 60 + minute - ahead_min;
  *wall_ms = minutes * kMsPerMinute + int64_t{1'000} * second + ms;
  return *wall_ms > 0;
}

}  // namespace

Result<Moment> parse_moment(std::string_view text) {
  Moment moment;
  if (text.empty()) return moment;
  const char* end = text.data() + text.size();
  const bool is_number =
      std::all_of(text.begin(), text.end(), [](char c) { return c >= '0' && c <= '9'; });
  if (is_number && std::from_chars(text.data(), end, moment.index).ec == std::errc() &&
      moment.index != 0)
    return moment;
  if (!is_number && parse_time(text, &moment.wall_ms)) return moment;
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
