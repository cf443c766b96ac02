// timestamp.hpp: the parser of dates and timestamps that the library and the programs share.
//
// Table services store what it returns, so the results for RFC 3339 must never change.
#ifndef RAFTCS_DETAIL_TIMESTAMP_HPP
#define RAFTCS_DETAIL_TIMESTAMP_HPP

#include <algorithm>
#include <charconv>
#include <chrono>
#include <optional>
#include <string>
#include <string_view>

namespace raftcs::detail {

// Takes tokens from the front of a text. After a mismatch it is empty and has failed.
class TextScanner {
 public:
  explicit TextScanner(std::string_view text) : rest_(text) {}

  bool is_complete() const { return !has_failed_ && rest_.empty(); }
  bool has_failed() const { return has_failed_; }
  std::string_view rest() const { return rest_; }
  void require(bool condition) {
    if (!condition) has_failed_ = true, rest_ = {};
  }
  // Returns the next character if it is one of these, and otherwise 0.
  char take(std::string_view characters) {
    if (rest_.empty() || characters.find(rest_[0]) == std::string_view::npos) return 0;
    return take_count(1)[0];
  }
  void expect(std::string_view characters) { require(take(characters) != 0); }
  std::string_view take_count(size_t count) {
    require(count <= rest_.size());
    const std::string_view span = rest_.substr(0, count);
    rest_.remove_prefix(span.size());
    return span;
  }
  std::string_view take_all(std::string_view characters) {
    return take_count(std::min(rest_.find_first_not_of(characters), rest_.size()));
  }
  std::string_view digits() { return take_all("0123456789"); }
  unsigned number(size_t width, unsigned max, int base = 10) {
    const std::string_view span = take_count(width);
    unsigned value = 0;
    const auto [end, error] = std::from_chars(span.data(), span.data() + span.size(), value, base);
    require(error == std::errc() && end == span.data() + span.size() && value <= max);
    return has_failed_ ? 0 : value;
  }

 private:
  std::string_view rest_;
  bool has_failed_ = false;
};

inline std::chrono::sys_days take_date(TextScanner* in) {
  const std::chrono::year year(static_cast<int>(in->number(4, 9999)));
  in->expect("-");
  const std::chrono::month month(in->number(2, 12));
  in->expect("-");
  const std::chrono::year_month_day date(year, month, std::chrono::day(in->number(2, 31)));
  in->require(date.ok());
  return in->has_failed() ? std::chrono::sys_days() : std::chrono::sys_days(date);
}

struct TimeParts {
  std::string date;              // 2026-01-31
  std::string clock;             // 08:30:00.25
  std::string fraction;          // 25
  std::string offset;            // Z or -07:00. It is empty if the text has none.
  std::chrono::sys_seconds utc;  // A time without an offset counts as UTC.
  bool is_rfc3339 = false;       // A space may replace the T.
};

// Accepts RFC 3339, a time without seconds or offset, and the offsets +00, -0700, UTC and GMT.
inline std::optional<TimeParts> split_time(std::string_view text) {
  TextScanner in(text);
  TimeParts time;
  time.utc = take_date(&in);
  in.expect("Tt ");
  const std::string_view clock = in.rest();
  time.utc += std::chrono::hours(in.number(2, 23));
  in.expect(":");
  time.utc += std::chrono::minutes(in.number(2, 59));
  const bool has_seconds = in.take(":") != 0;
  if (has_seconds) time.utc += std::chrono::seconds(in.number(2, 59));
  if (has_seconds && in.take(".") != 0) {
    time.fraction = in.digits();
    in.require(!time.fraction.empty());
  }
  const std::string_view zone = in.rest();
  in.take(" ");
  if (const char sign = in.take("+-")) {
    const std::string_view digits = in.rest();
    std::chrono::minutes offset = std::chrono::hours(in.number(2, 23));
    if (in.take(":") != 0 || !in.rest().empty()) offset += std::chrono::minutes(in.number(2, 59));
    if (!in.is_complete()) return std::nullopt;
    time.utc -= sign == '-' ? -offset : offset;
    time.offset.append(1, sign).append(digits.substr(0, 2)).append(":");
    time.offset.append(digits.size() == 2 ? "00" : digits.substr(digits.size() - 2));
  } else if (!zone.empty()) {
    const std::string_view name = in.take_count(in.rest().size());
    in.require(name == "Z" || name == "z" || name == "UTC" || name == "GMT");
    time.offset.push_back('Z');
  }
  if (!in.is_complete()) return std::nullopt;
  time.date = text.substr(0, 10);
  time.clock = clock.substr(0, clock.size() - zone.size());
  if (!has_seconds) time.clock += ":00";
  time.is_rfc3339 = has_seconds && !zone.empty() && (zone == time.offset || zone == "z");
  return time;
}

}  // namespace raftcs::detail

#endif
