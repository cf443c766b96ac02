// time_input.cpp: see time_input.hpp.
#include "tools/common/time_input.hpp"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <cstdio>
#include <ctime>
#include <initializer_list>

namespace tools {

namespace {

constexpr int64_t kSecondNs = 1'000'000'000;
constexpr int64_t kMinuteNs = 60 * kSecondNs;
constexpr int64_t kHourNs = 60 * kMinuteNs;
constexpr int64_t kDayNs = 24 * kHourNs;
constexpr std::string_view kTimeDigits = "0123456789";

// Removes the start of `text` and returns it, if it matches `shape`. There, 9 is any digit.
std::string_view take_shape(std::string_view& text, std::string_view shape) {
  const std::string_view start = text.substr(0, shape.size());
  const auto matches = [](char given, char wanted) {
    return wanted == '9' ? given >= '0' && given <= '9' : given == wanted;
  };
  if (!std::ranges::equal(start, shape, matches)) return {};
  text.remove_prefix(start.size());
  return start;
}

bool skip_shape(std::string_view& text, std::string_view shape) {
  return !take_shape(text, shape).empty();
}

std::string_view take_run(std::string_view& text, std::string_view characters) {
  const std::string_view run = text.substr(0, text.find_first_not_of(characters));
  text.remove_prefix(run.size());
  return run;
}

int64_t take_sign(std::string_view& text) {
  if (skip_shape(text, "-")) return -1;
  skip_shape(text, "+");
  return 1;
}

bool add_duration(int64_t& sum, std::string_view number, int64_t unit_ns) {
  const std::optional<int64_t> part = duration_of_number(number, unit_ns);
  return part && !__builtin_add_overflow(sum, *part, &sum);
}

struct IsoUnit {
  std::string_view letter;
  int64_t ns;
};

// PostgreSQL and Java give each part its own sign.
bool add_iso_parts(int64_t& sum, std::string_view text, std::initializer_list<IsoUnit> units) {
  for (const IsoUnit& unit : units) {
    std::string_view rest = text;
    const std::string_view number = take_run(rest, "+-.0123456789");
    if (!skip_shape(rest, unit.letter)) continue;
    if (!add_duration(sum, number, unit.ns)) return false;
    text = rest;
  }
  return text.empty();
}

std::optional<int64_t> iso_duration(std::string_view text) {
  const int64_t sign = take_sign(text);
  if (!skip_shape(text, "P") || text.empty() || text.ends_with('T')) return std::nullopt;
  skip_shape(text, "0Y");
  skip_shape(text, "0M");
  const std::string_view days = text.substr(0, text.find('T'));
  text.remove_prefix(days.size());
  skip_shape(text, "T");
  int64_t sum = 0;
  const bool is_valid =
      add_iso_parts(sum, days, {{"W", 7 * kDayNs}, {"D", kDayNs}}) &&
      add_iso_parts(sum, text, {{"H", kHourNs}, {"M", kMinuteNs}, {"S", kSecondNs}});
  if (!is_valid || __builtin_mul_overflow(sum, sign, &sum)) return std::nullopt;
  return sum;
}

// The seconds are required, because 06:15 could be hours or minutes.
std::optional<int64_t> clock_duration(std::string_view text) {
  int64_t sum = 0;
  if (text.find(" day") != std::string_view::npos) {
    if (!add_duration(sum, take_run(text, "-0123456789"), kDayNs)) return std::nullopt;
    if (!skip_shape(text, " days") && !skip_shape(text, " day")) return std::nullopt;
    if (text.empty()) return sum;
    take_run(text, ", ");
  }
  const int64_t sign = take_sign(text);
  if (!add_duration(sum, take_run(text, kTimeDigits), sign * kHourNs)) return std::nullopt;
  const std::string_view rest = text;
  if (!skip_shape(text, ":99:99") || rest[1] > '5' || rest[4] > '5') return std::nullopt;
  if (!text.empty() && !text.starts_with('.')) return std::nullopt;
  if (!add_duration(sum, rest.substr(1, 2), sign * kMinuteNs)) return std::nullopt;
  if (!add_duration(sum, rest.substr(4), sign * kSecondNs)) return std::nullopt;
  return sum;
}

}  // namespace

std::optional<std::string> time_of_unix_ms(int64_t ms) {
  const std::time_t seconds =
      std::chrono::floor<std::chrono::seconds>(std::chrono::milliseconds(ms)).count();
  std::tm utc{};
  if (gmtime_r(&seconds, &utc) == nullptr) return std::nullopt;
  char text[96];
  std::snprintf(text, sizeof text, "%04d-%02d-%02dT%02d:%02d:%02d.%03dZ", utc.tm_year + 1900,
                utc.tm_mon + 1, utc.tm_mday, utc.tm_hour, utc.tm_min, utc.tm_sec,
                static_cast<int>((ms % 1000 + 1000) % 1000));
  return text;
}

std::optional<int64_t> duration_of_text(std::string_view text) {
  return text.find('P') == std::string_view::npos ? clock_duration(text) : iso_duration(text);
}

std::optional<int64_t> duration_of_number(std::string_view number, int64_t unit_ns) {
  unit_ns *= take_sign(number);
  const std::string_view whole = take_run(number, kTimeDigits);
  const std::string_view fraction = skip_shape(number, ".") ? take_run(number, kTimeDigits) : "";
  int64_t sum = 0;
  const std::errc error = std::from_chars(whole.data(), whole.data() + whole.size(), sum).ec;
  if (error != std::errc() || !number.empty()) return std::nullopt;
  if (__builtin_mul_overflow(sum, unit_ns, &sum)) return std::nullopt;
  for (const char digit : fraction.substr(0, fraction.find_last_not_of('0') + 1)) {
    if (unit_ns % 10 != 0) return std::nullopt;
    unit_ns /= 10;
    if (__builtin_add_overflow(sum, (digit - '0') * unit_ns, &sum)) return std::nullopt;
  }
  return sum;
}

}  // namespace tools
