// dates.cpp: Django's date and time functions. Their names, arguments and results are Django's,
// except for time zones: see functions.hpp. An invalid date or time returns NULL.
#include <algorithm>
#include <charconv>
#include <chrono>
#include <optional>

#include "function.hpp"
#include "functions.hpp"

namespace sql {
namespace {

using std::chrono::sys_days;
using std::chrono::year_month_day;

constexpr int64_t kSecond = 1'000'000, kMinute = 60 * kSecond, kHour = 60 * kMinute,
                  kDay = 24 * kHour;

struct Moment {
  int64_t us;  // since 1970, in local time
  bool has_time;

  int64_t day() const { return us >= 0 ? us / kDay : (us + 1) / kDay - 1; }
  int64_t time() const { return us - day() * kDay; }
  year_month_day date() const { return sys_days{std::chrono::days{day()}}; }
};

// Parses numbers and separators by a pattern such as "%-%-%".
bool read(std::string_view text, std::string_view form, int64_t* out) {
  const char *at = text.data(), *end = at + text.size();
  for (const char wanted : form) {
    if (wanted != '%') {
      if (at == end || *at++ != wanted) return false;
      continue;
    }
    if (at == end || *at < '0' || *at > '9') return false;
    const auto read = std::from_chars(at, end - at > 9 ? at + 9 : end, *out++);
    at = read.ptr;
  }
  return at == end;
}

// "12:30:00.5", in microseconds.
std::optional<int64_t> time_of(std::string_view text) {
  const size_t point = text.find('.');
  int64_t parts[3] = {}, fraction = 0;
  if (!read(text.substr(0, point), "%:%:%", parts)) return {};
  if (parts[0] > 23 || parts[1] > 59 || parts[2] > 59) return {};
  if (point != std::string_view::npos) {
    std::string digits(text.substr(point + 1, 6));
    digits.resize(6, '0');
    if (!read(digits, "%", &fraction)) return {};
  }
  return parts[0] * kHour + parts[1] * kMinute + parts[2] * kSecond + fraction;
}

// Parses "2026-12-21" or "2026-12-21 12:30:00.5", and ignores a zone after it.
std::optional<Moment> moment_of(std::string_view text) {
  const size_t space = text.find(' ');
  int64_t parts[3] = {};
  if (!read(text.substr(0, space), "%-%-%", parts) || parts[0] > 9999 || parts[0] < 1) return {};
  const year_month_day date{std::chrono::year{static_cast<int>(parts[0])},
                            std::chrono::month{static_cast<unsigned>(parts[1])},
                            std::chrono::day{static_cast<unsigned>(parts[2])}};
  if (parts[1] > 12 || parts[2] > 31 || !date.ok()) return {};
  Moment found{sys_days{date}.time_since_epoch().count() * kDay, false};
  if (space == std::string_view::npos) return found;
  const std::string_view clock = text.substr(space + 1);
  const auto time = time_of(clock.substr(0, clock.find_first_of("+-")));
  if (!time) return {};
  return Moment{found.us + *time, true};
}

// How far the clocks of a zone are ahead of UTC, in microseconds.
int64_t ahead(std::string_view zone, int64_t utc) {
  if (zone == "UTC") return 0;
  const auto unknown = [&] {
    return std::runtime_error("the service knows no time zone " + std::string(zone) +
                              ": give it as a table");
  };
  if (!zone.starts_with('@')) {
    const size_t sign = zone.find_first_of("+-");
    int64_t parts[2] = {};
    if (sign == std::string_view::npos || !read(zone.substr(sign + 1), "%:%", parts))
      throw unknown();
    const int64_t offset = parts[0] * kHour + parts[1] * kMinute;
    return zone[sign] == '+' ? offset : -offset;
  }
  int64_t found = 0;
  bool is_first = true;
  for (const char *at = zone.data() + 1, *end = zone.data() + zone.size();; ++at) {
    int64_t since = 0, offset = 0;
    const auto begin = std::from_chars(at, end, since);
    if (begin.ptr == end || *begin.ptr != ':') throw unknown();
    const auto rest = std::from_chars(begin.ptr + 1, end, offset);
    if (offset > 86'400 || offset < -86'400) throw unknown();
    if (!is_first && utc / kSecond < since) return found;
    found = offset * kSecond;
    is_first = false;
    at = rest.ptr;
    if (at == end) return found;
    if (*at != ',') throw unknown();
  }
}

// Converts argument `i` from the database's zone to the requested one: the last two arguments.
std::optional<Moment> moment(const Call& call, int i, int zones) {
  auto found = moment_of(call.text(i));
  if (!found || zones == 0 || call.is_null(zones)) return found;
  const std::string_view to = call.text(zones), from = call.text(zones + 1);
  if (to == from) return found;
  if (!call.is_null(zones + 1)) found->us -= ahead(from, found->us - ahead(from, found->us));
  found->us += ahead(to, found->us);
  return found;
}

std::string written(const char* form, int64_t a, int64_t b, int64_t c) {
  char out[80];
  return {out,
          static_cast<size_t>(std::snprintf(out, sizeof out, form, static_cast<long long>(a),
                                            static_cast<long long>(b), static_cast<long long>(c)))};
}

std::string date_text(const year_month_day& date) {
  return written("%04lld-%02lld-%02lld", int{date.year()}, unsigned{date.month()},
                 unsigned{date.day()});
}

// As Python writes it: with a fraction of six digits or none.
std::string time_text(int64_t us, const char* form = "%02lld:%02lld:%02lld") {
  return written(form, us / kHour, us / kMinute % 60, us / kSecond % 60) +
         (us % kSecond == 0 ? "" : written(".%06lld", us % kSecond, 0, 0));
}

std::string text_of(const Moment& moment) {
  return date_text(moment.date()) + (moment.has_time ? " " + time_text(moment.time()) : "");
}

std::string duration_text(int64_t us) {
  const Moment parts{us, true};
  const int64_t days = parts.day();
  const char* form = days == 1 || days == -1 ? "%lld day, " : "%lld days, ";
  return (days == 0 ? "" : written(form, days, 0, 0)) +
         time_text(parts.time(), "%lld:%02lld:%02lld");
}

int64_t weekday(int64_t day) { return ((day + 3) % 7 + 7) % 7; }  // 0 is Monday

std::optional<int64_t> time_part(std::string_view part, int64_t us) {
  if (part == "hour") return us / kHour;
  if (part == "minute") return us / kMinute % 60;
  if (part == "second") return us / kSecond % 60;
  if (part == "microsecond") return us % kSecond;
  return {};
}

std::optional<int64_t> part_of(std::string_view part, const Moment& moment) {
  const year_month_day date = moment.date();
  const int64_t day = moment.day(), month = unsigned{date.month()};
  // A week belongs to the year of its Thursday.
  const year_month_day thursday = sys_days{std::chrono::days{day - weekday(day) + 3}};
  if (part == "year") return int{date.year()};
  if (part == "iso_year") return int{thursday.year()};
  if (part == "quarter") return (month + 2) / 3;
  if (part == "month") return month;
  if (part == "day") return unsigned{date.day()};
  if (part == "week")
    return (sys_days{thursday} - sys_days{thursday.year() / 1 / 1}).count() / 7 + 1;
  if (part == "week_day") return (weekday(day) + 1) % 7 + 1;
  if (part == "iso_week_day") return weekday(day) + 1;
  return time_part(part, moment.time());
}

std::optional<int64_t> time_begin(std::string_view part, int64_t us) {
  const int64_t unit = part == "hour" ? kHour : part == "minute" ? kMinute : kSecond;
  if (unit == kSecond && part != "second") return {};
  return us / unit * unit;
}

// The beginning of the year, month or the like.
std::optional<Moment> begin_of(std::string_view part, const Moment& moment) {
  const year_month_day date = moment.date();
  const auto first = [&](unsigned month) {
    return Moment{
        sys_days{date.year() / std::chrono::month{month} / 1}.time_since_epoch().count() * kDay,
        true};
  };
  const auto month = unsigned{date.month()};
  if (part == "year") return first(1);
  if (part == "quarter") return first(month - (month - 1) % 3);
  if (part == "month") return first(month);
  if (part == "week") return Moment{(moment.day() - weekday(moment.day())) * kDay, true};
  if (part == "day") return Moment{moment.day() * kDay, true};
  const auto time = time_begin(part, moment.time());
  if (!time) return {};
  return Moment{moment.day() * kDay + *time, true};
}

template <int zones>
void extract(const Call& call) {
  const auto found = moment(call, 1, zones);
  const auto part = found ? part_of(call.text(0), *found) : std::nullopt;
  if (part) call.give(*part);
}

template <bool has_time>
void truncate(const Call& call) {
  const auto found = moment(call, 1, 2);
  auto begin = found ? begin_of(call.text(0), *found) : std::nullopt;
  if (!begin) return;
  begin->has_time = has_time;
  call.give(text_of(*begin));
}

void cast_date(const Call& call) {
  if (const auto found = moment(call, 0, 1)) call.give(date_text(found->date()));
}

void cast_time(const Call& call) {
  if (const auto found = moment(call, 0, 1)) call.give(time_text(found->time()));
}

void time_extract(const Call& call) {
  const auto time = time_of(call.text(1));
  const auto part = time ? time_part(call.text(0), *time) : std::nullopt;
  if (part) call.give(*part);
}

void time_truncate(const Call& call) {
  const auto found = moment(call, 1, 2);
  const auto time = found ? found->time() : time_of(call.text(1));
  const auto begin = time ? time_begin(call.text(0), *time) : std::nullopt;
  if (begin) call.give(time_text(*begin));
}

void time_difference(const Call& call) {
  const auto a = time_of(call.text(0)), b = time_of(call.text(1));
  if (a && b) call.give(*a - *b);
}

void difference(const Call& call) {
  const auto a = moment_of(call.text(0)), b = moment_of(call.text(1));
  if (a && b) call.give(a->us - b->us);
}

// As before behaviour version 10, for old logs: any operator but + subtracts, and an invalid
// operand counts as INT64_MAX microseconds.
void sum_before_10(const Call& call) {
  constexpr int64_t kMost = 10'000LL * 366 * kDay;
  const int64_t sign = call.text(0).find('+') != std::string_view::npos ? 1 : -1;
  const auto value = [&](int i) {
    return call.is_integer(i) ? Moment{call.integer(i), false}
                              : moment_of(call.text(i)).value_or(Moment{INT64_MAX, false});
  };
  const Moment a = value(1), b = value(2);
  const auto is_too_far = [](int64_t us) {
    return us != INT64_MAX && (us >= kMost || us < -kMost - 1);
  };
  if (is_too_far(a.us) || is_too_far(b.us)) return;
  const auto plus = [](int64_t x, int64_t y) {
    return static_cast<int64_t>(static_cast<uint64_t>(x) + static_cast<uint64_t>(y));
  };
  const bool is_duration = call.is_integer(1) == call.is_integer(2);
  if (is_duration) {
    if (call.is_integer(1) || sign < 0) call.give(duration_text(plus(a.us, sign * b.us)));
    return;
  }
  if (call.is_integer(1) && sign < 0) return;
  const Moment &from = call.is_integer(1) ? b : a, &by = call.is_integer(1) ? a : b;
  const Moment change{sign * by.us, false};
  const Moment out{plus(from.us, from.has_time ? change.us : change.day() * kDay), from.has_time};
  const int year{out.date().year()};
  if (year >= 1 && year <= 9999) call.give(text_of(out));
}

// A duration in microseconds, times or divided by a number.
void scale(const Call& call, bool multiplies) {
  for (const int i : {1, 2})
    if (!call.is_integer(i) && !call.is_real(i))
      throw std::runtime_error("a duration can be multiplied or divided only by a number");
  if (!multiplies) {
    if (call.real(2) == 0) throw std::runtime_error("a duration cannot be divided by zero");
    return call.give(call.real(1) / call.real(2));
  }
  if (call.is_real(1) || call.is_real(2)) return call.give(call.real(1) * call.real(2));
  int64_t product = 0;
  if (__builtin_mul_overflow(call.integer(1), call.integer(2), &product))
    throw std::runtime_error("the duration does not fit in 64 bits of microseconds");
  call.give(product);
}

// Each operand is a date, a date with a time, or a duration in microseconds.
void add_or_subtract(const Call& call, bool adds) {
  const auto operand = [&](int i) {
    return call.is_integer(i) ? Moment{call.integer(i), false} : moment_of(call.text(i));
  };
  std::optional<Moment> a = operand(1), b = operand(2);
  if (!a || !b) return;
  bool a_is_duration = call.is_integer(1), b_is_duration = call.is_integer(2);
  if (adds && a_is_duration) {
    std::swap(a, b);
    std::swap(a_is_duration, b_is_duration);
  }
  if (!b_is_duration && (adds || a_is_duration || a->has_time != b->has_time))
    throw std::runtime_error(
        "cannot add two dates, subtract a date from a duration, or mix dates and datetimes");
  // A date without a time moves by the whole days of the duration, in either direction.
  const bool moves_date = b_is_duration && !a_is_duration && !a->has_time;
  int64_t by = b->us, us = 0;
  const bool overflows =
      (moves_date && __builtin_mul_overflow(b->day(), kDay, &by)) ||
      (adds ? __builtin_add_overflow(a->us, by, &us) : __builtin_sub_overflow(a->us, by, &us));
  constexpr int64_t kFirstDay = -719'162, kLastDay = 2'932'896;  // of the years 1 to 9999
  const Moment out{us, a->has_time};
  const bool gives_duration = a_is_duration == b_is_duration;
  if (overflows || us < INT64_MIN + kDay ||
      (!gives_duration && (out.day() < kFirstDay || out.day() > kLastDay)))
    throw std::runtime_error("the resulting date or duration is out of range");
  call.give(gives_duration ? duration_text(us) : text_of(out));
}

void combine(const Call& call) {
  if (!*static_cast<const bool*>(sqlite3_user_data(call.context()))) return sum_before_10(call);
  if (call.has_null()) return;
  const auto has = [&](char sign) { return call.text(0).find(sign) != std::string_view::npos; };
  has('+') || has('-') ? add_or_subtract(call, has('+')) : scale(call, has('*'));
}

}  // namespace

void add_date_functions(sqlite3* db, bool* has_corrected_durations) {
  add_function<extract<0>>(db, "django_date_extract", 2);
  add_function<truncate<false>>(db, "django_date_trunc", 4);
  add_function<cast_date>(db, "django_datetime_cast_date", 3);
  add_function<cast_time>(db, "django_datetime_cast_time", 3);
  add_function<extract<2>>(db, "django_datetime_extract", 4);
  add_function<truncate<true>>(db, "django_datetime_trunc", 4);
  add_function<time_extract>(db, "django_time_extract", 2);
  add_function<time_truncate>(db, "django_time_trunc", 4);
  add_function<time_difference>(db, "django_time_diff", 2);
  add_function<difference>(db, "django_timestamp_diff", 2);
  add_function<combine>(db, "django_format_dtdelta", 3, has_corrected_durations);
}

}  // namespace sql
