// formats.cpp: see formats.hpp.
#include "tables/types/formats.hpp"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <cmath>
#include <limits>

#include "raftcs_detail/timestamp.hpp"

namespace raftcs::tables {
namespace {

constexpr int64_t kDecimalDigitsMax = 1000;
constexpr int kJsonDepthMax = 64;
constexpr int kExponentBias = 5000;  // so that every exponent has four digits

using raftcs::detail::TextScanner;

std::string padded(int64_t number, size_t width) {
  const std::string digits = std::to_string(number);
  return std::string(width - std::min(width, digits.size()), '0') + digits;
}

std::optional<std::string> date_text(std::chrono::year_month_day date) {
  const int year = static_cast<int>(date.year());
  if (year < 1 || year > 9999) return std::nullopt;
  return padded(year, 4) + "-" + padded(static_cast<unsigned>(date.month()), 2) + "-" +
         padded(static_cast<unsigned>(date.day()), 2);
}

// The number is `digits` with the decimal point after the first `point` of them.
std::string decimal_text(bool is_negative, std::string digits, int64_t point) {
  const auto size = static_cast<int64_t>(digits.size());
  if (point > size) digits.append(static_cast<size_t>(point - size), '0');
  if (point < 1) digits.insert(0, static_cast<size_t>(1 - point), '0');
  const auto whole = static_cast<size_t>(std::max<int64_t>(point, 1));
  const size_t first = digits.find_first_not_of('0');
  if (whole < digits.size()) digits.insert(whole, ".");
  digits.erase(0, std::min(first, whole - 1));
  return is_negative && first != std::string::npos ? "-" + digits : digits;
}

void invert_digits(std::string* digits) {
  for (char& digit : *digits) digit = static_cast<char>('0' + '9' - digit);
}

class JsonMinifier {
 public:
  explicit JsonMinifier(std::string_view text) : in_(text) {}

  std::optional<std::string> run() {
    value(0);
    return in_.is_complete() ? std::optional(std::move(out_)) : std::nullopt;
  }

 private:
  char copy(std::string_view punctuation) {
    in_.take_all(" \t\r\n");
    const char found = in_.take(punctuation);
    if (found != 0) out_ += found;
    return found;
  }

  void value(int depth) {
    const char first = copy("[{\"");
    if (first == '"')
      string();
    else if (first != 0)
      container(first == '{', depth + 1);
    else
      scalar();
    copy("");
  }

  void container(bool is_object, int depth) {
    const std::string_view end = is_object ? "}" : "]";
    in_.require(depth <= kJsonDepthMax);
    if (in_.has_failed() || copy(end) != 0) return;
    do {
      if (is_object) {
        in_.require(copy("\"") != 0);
        string();
        in_.require(copy(":") != 0);
      }
      value(depth);
    } while (copy(",") != 0);
    in_.require(copy(end) != 0);
  }

  // Half a surrogate pair has no UTF-8 form, so not every language could read it.
  void string() {
    const std::string_view begin = in_.rest();
    for (bool is_in_pair = false, has_ended = false; !has_ended && !in_.has_failed();) {
      const std::string_view next = in_.take_count(1);
      in_.require(next >= " ");
      unsigned code = 0;
      if (next == "\\" && in_.take("\"\\/bfnrt") == 0) {
        in_.expect("u");
        code = in_.number(4, 0xffff, 16);
      }
      in_.require(is_in_pair == (code >= 0xdc00 && code < 0xe000));
      is_in_pair = code >= 0xd800 && code < 0xdc00;
      has_ended = next == "\"";
    }
    out_ += begin.substr(0, begin.size() - in_.rest().size());
  }

  void scalar() {
    const std::string_view token = in_.take_all("+-.0123456789Eaeflnrstu");
    out_ += token;
    if (token == "true" || token == "false" || token == "null") return;
    TextScanner number(token);
    number.take("-");
    if (number.take("0") == 0) number.require(!number.digits().empty());
    if (number.take(".") != 0) number.require(!number.digits().empty());
    if (number.take("eE") != 0) {
      number.take("+-");
      number.require(!number.digits().empty());
    }
    double real = 0;  // beyond its range, a language would read infinity
    in_.require(number.is_complete() &&
                std::from_chars(token.data(), token.data() + token.size(), real).ec == std::errc());
  }

  TextScanner in_;
  std::string out_;
};

}  // namespace

std::optional<std::string> canonical_date(std::string_view text) {
  TextScanner in(text);
  const std::chrono::sys_days day = take_date(&in);
  return in.is_complete() ? date_text(day) : std::nullopt;
}

std::optional<std::string> canonical_timestamp(std::string_view text) {
  auto time = raftcs::detail::split_time(text);
  if (!time || !time->is_rfc3339 || time->fraction.size() > 9) return std::nullopt;
  time->fraction.resize(9, '0');
  const auto day = std::chrono::floor<std::chrono::days>(time->utc);
  const std::optional<std::string> date = date_text(day);
  if (!date) return std::nullopt;
  const int64_t seconds = (time->utc - day).count();
  return *date + "T" + padded(seconds / 3600, 2) + ":" + padded(seconds / 60 % 60, 2) + ":" +
         padded(seconds % 60, 2) + "." + time->fraction + "Z";
}

std::optional<std::string> canonical_uuid(std::string_view text) {
  if (text.size() != 36) return std::nullopt;
  std::string lower(text);
  for (size_t i = 0; i < lower.size(); ++i) {
    char& each = lower[i];
    if (each >= 'A' && each <= 'F') each = static_cast<char>(each - 'A' + 'a');
    const bool is_digit = (each >= '0' && each <= '9') || (each >= 'a' && each <= 'f');
    if (i == 8 || i == 13 || i == 18 || i == 23 ? each != '-' : !is_digit) return std::nullopt;
  }
  return lower;
}

std::optional<std::string> canonical_decimal(std::string_view text) {
  TextScanner in(text);
  const bool is_negative = in.take("+-") == '-';
  std::string digits(in.digits());
  auto point = static_cast<int64_t>(digits.size());
  if (in.take(".") != 0) digits += in.digits();
  if (in.take("eE") != 0) {
    const int64_t sign = in.take("+-") == '-' ? -1 : 1;
    point += sign * in.number(in.rest().size(), kDecimalDigitsMax);
  }
  const int64_t count =
      std::max(static_cast<int64_t>(digits.size()), point) + std::max<int64_t>(1 - point, 0);
  if (!in.is_complete() || digits.empty() || count > kDecimalDigitsMax) return std::nullopt;
  return decimal_text(is_negative, std::move(digits), point);
}

std::optional<std::string> canonical_json(std::string_view text) {
  return JsonMinifier(text).run();
}

// The largest value's shortest decimal is a little above that value, and still rounds to it.
std::optional<double> canonical_float32(double value) {
  if (!(std::fabs(value) <= 3.4028235e38)) return std::nullopt;
  constexpr double kLargest = std::numeric_limits<float>::max();
  const auto narrow = static_cast<float>(std::clamp(value, -kLargest, kLargest));
  char digits[32];
  const char* end =
      std::to_chars(digits, digits + sizeof digits, narrow, std::chars_format::scientific).ptr;
  double shortest = 0;
  std::from_chars(digits, end, shortest);
  if (value != shortest && value != static_cast<double>(narrow)) return std::nullopt;
  // For a few values, rounding the decimal to 64 bits and then to 32 gives a neighbour.
  return static_cast<float>(std::clamp(shortest, -kLargest, kLargest)) == narrow
             ? shortest
             : static_cast<double>(narrow);
}

// A letter for the sign, the place of the point, and the significant digits. Those of a negative
// number are inverted, and end with a byte above all digits.
std::string ordered_decimal(std::string_view text) {
  const bool is_negative = text.starts_with('-');
  std::string digits(text.substr(is_negative ? 1 : 0));
  const size_t point = std::min(digits.find('.'), digits.size());
  digits.erase(point, 1);
  const size_t first = digits.find_first_not_of('0');
  if (first == std::string::npos) return "b";
  std::string bytes =
      padded(kExponentBias + static_cast<int64_t>(point) - static_cast<int64_t>(first), 4) +
      digits.substr(first, digits.find_last_not_of('0') + 1 - first);
  if (!is_negative) return "c" + bytes;
  invert_digits(&bytes);
  return "a" + bytes + "~";
}

std::string decimal_from_ordered(std::string_view bytes) {
  if (bytes == "b") return "0";
  const bool is_negative = bytes.starts_with('a');
  std::string digits(bytes.substr(1, bytes.size() - (is_negative ? 2 : 1)));
  if (is_negative) invert_digits(&digits);
  const int64_t point = static_cast<int64_t>(TextScanner(digits).number(4, 9999)) - kExponentBias;
  return decimal_text(is_negative, digits.substr(4), point);
}

}  // namespace raftcs::tables
