// value_types.hpp: times, decimals and the other value types of table services.
//
// Used by raftcs_table_service.hpp. Header only, C++20. See docs/extend/value-types.md. Values are
// never rounded: writing one that its format cannot hold throws std::out_of_range, and reading one
// that its C++ type cannot hold fails.
#ifndef RAFTCS_VALUE_TYPES_HPP
#define RAFTCS_VALUE_TYPES_HPP

#include <unistd.h>

#include <charconv>
#include <chrono>
#include <compare>
#include <concepts>
#include <cstddef>
#include <cstdio>
#include <limits>

#include "value_codec.hpp"

// Lists the values of an enumeration, after its definition and in its namespace. Their names are
// stored. Without this, an enumeration is its integer, and is not checked.
#define RAFTCS_ENUM(Type, ...)                                                 \
  [[maybe_unused]] constexpr auto raftcs_enum_values(Type) {                   \
    using enum Type;                                                           \
    return std::pair(std::string_view(#__VA_ARGS__), std::array{__VA_ARGS__}); \
  }

namespace raftcs {
namespace detail::typed {

inline constexpr int64_t kNsPerSecond = 1'000'000'000;

template <class Duration>
constexpr int64_t tick_ns() {
  using Tick = std::ratio_divide<typename Duration::period, std::nano>;
  static_assert(
      std::is_integral_v<typename Duration::rep> && Tick::den == 1 &&
          (Tick::num % kNsPerSecond == 0 || kNsPerSecond % Tick::num == 0),
      "a time or a duration must count whole seconds or their decimal parts in an integer");
  return Tick::num;
}

inline void append_hex(std::string& text, uint8_t byte) {
  const char digits[] = {"0123456789abcdef"[byte >> 4], "0123456789abcdef"[byte & 15]};
  append(text, {digits, sizeof digits});
}

// Reads exactly `width` digits.
inline bool read_digits(std::string_view text, size_t at, size_t width, unsigned& to,
                        int base = 10) {
  if (at + width > text.size()) return false;
  const char* const end = text.data() + at + width;
  return std::from_chars(end - width, end, to, base).ptr == end;
}

}  // namespace detail::typed

// Holds every `timestamp`. A std::chrono time point has either its precision or its range.
struct Timestamp {
  std::chrono::sys_seconds seconds{};
  uint32_t nanoseconds = 0;  // below 1,000,000,000

  Timestamp() = default;
  template <class Duration>
  Timestamp(std::chrono::sys_time<Duration> time) {  // NOLINT(google-explicit-constructor)
    using detail::typed::kNsPerSecond;
    constexpr int64_t kTick = detail::typed::tick_ns<Duration>();
    auto count = static_cast<int64_t>(time.time_since_epoch().count());
    if constexpr (kTick < kNsPerSecond) {
      const int64_t rest = count % (kNsPerSecond / kTick) * kTick;
      nanoseconds = static_cast<uint32_t>(rest < 0 ? rest + kNsPerSecond : rest);
      count = count / (kNsPerSecond / kTick) - (rest < 0 ? 1 : 0);
    } else if (__builtin_mul_overflow(count, kTick / kNsPerSecond, &count)) {
      throw std::out_of_range("a time must be in the years 1 to 9999");
    }
    seconds += std::chrono::seconds(count);
  }
  static Timestamp now() { return std::chrono::system_clock::now(); }

  // Empty if that type cannot hold this time exactly.
  template <class Duration = std::chrono::system_clock::duration>
  std::optional<std::chrono::sys_time<Duration>> to() const {
    constexpr int64_t kTick = detail::typed::tick_ns<Duration>();
    __extension__ using Wide = __int128;
    using Limits = std::numeric_limits<typename Duration::rep>;
    const Wide ns =
        Wide{seconds.time_since_epoch().count()} * detail::typed::kNsPerSecond + nanoseconds;
    if (ns % kTick != 0 || ns / kTick < Limits::min() || ns / kTick > Limits::max())
      return std::nullopt;
    return std::chrono::sys_time<Duration>(
        Duration(static_cast<typename Duration::rep>(ns / kTick)));
  }

  friend auto operator<=>(const Timestamp&, const Timestamp&) = default;
};

struct Uuid {
  std::array<uint8_t, 16> bytes{};

  static Uuid random() {  // of version 4
    Uuid made;
    if (getentropy(made.bytes.data(), made.bytes.size()) != 0)
      throw std::runtime_error("cannot make a UUID: the system gives no random bytes");
    made.bytes[6] = static_cast<uint8_t>((made.bytes[6] & 0x0f) | 0x40);
    made.bytes[8] = static_cast<uint8_t>((made.bytes[8] & 0x3f) | 0x80);
    return made;
  }
  static std::optional<Uuid> parse(std::string_view from) {
    Uuid made;
    size_t at = 0;
    for (uint8_t& byte : made.bytes) {
      unsigned value = 0;
      if (from.size() != 36 || (is_hyphen(at) && from[at++] != '-') ||
          !detail::typed::read_digits(from, at, 2, value, 16))
        return std::nullopt;
      byte = static_cast<uint8_t>(value);
      at += 2;
    }
    return made;
  }
  std::string text() const {
    std::string out;
    for (const uint8_t byte : bytes) {
      if (is_hyphen(out.size())) out += '-';
      detail::typed::append_hex(out, byte);
    }
    return out;
  }

  auto operator<=>(const Uuid&) const = default;

 private:
  static bool is_hyphen(size_t at) { return at == 8 || at == 13 || at == 18 || at == 23; }
};

// A `decimal`, which compares by value. It has no arithmetic: calculate with units(), or give
// text() to a library.
class Decimal {
 public:
  Decimal() = default;
  // Throws std::invalid_argument unless this is like "-12.50".
  explicit Decimal(std::string_view number) {
    const bool has_sign = number.starts_with('-');
    std::string_view digits = number.substr(has_sign ? 1 : 0);
    if (digits.empty() || digits.find_first_not_of("0123456789.") != digits.npos ||
        digits.front() == '.' || digits.back() == '.' || digits.find('.') != digits.rfind('.'))
      throw std::invalid_argument("'" + std::string(number) + "' is not a decimal such as -12.50");
    while (digits.size() > 1 && digits[0] == '0' && digits[1] != '.') digits.remove_prefix(1);
    text_.assign(has_sign && digits.find_first_not_of("0.") != digits.npos ? 1 : 0, '-') += digits;
  }
  // from_units(1250, 2) is 12.50.
  static Decimal from_units(int64_t count, size_t places) {
    std::string digits = std::to_string(count);
    digits.insert(count < 0 ? 1 : 0, places, '0');
    if (places != 0) digits.insert(digits.size() - places, 1, '.');
    return Decimal(digits);
  }

  const std::string& text() const { return text_; }
  // units(2) of 12.5 is 1250. Empty if that would be rounded, or needs more than 64 bits.
  std::optional<int64_t> units(size_t places) const {
    if (fraction().size() > places) return std::nullopt;
    std::string digits = text_.substr(0, text_.find('.'));
    digits.append(fraction()).append(places - fraction().size(), '0');
    int64_t count = 0;
    if (std::from_chars(digits.data(), digits.data() + digits.size(), count).ec != std::errc())
      return std::nullopt;
    return count;
  }
  // Without trailing zeros, as a table's key is.
  Decimal normalized() const {
    const size_t kept = fraction().empty() ? 0 : 1 + fraction().size();
    return Decimal(std::string_view(text_).substr(0, whole().size() + kept));
  }

  bool operator==(const Decimal& other) const { return std::is_eq(*this <=> other); }
  std::weak_ordering operator<=>(const Decimal& other) const {
    if (is_negative() != other.is_negative()) return other.is_negative() <=> is_negative();
    return is_negative() ? compare_magnitudes(other, *this) : compare_magnitudes(*this, other);
  }

 private:
  bool is_negative() const { return text_.starts_with('-'); }
  std::string_view whole() const { return std::string_view(text_).substr(0, text_.find('.')); }
  std::string_view fraction() const {  // without trailing zeros
    const size_t point = text_.find('.');
    if (point == text_.npos) return {};
    return std::string_view(text_).substr(point + 1, text_.find_last_not_of('0') - point);
  }
  static std::weak_ordering compare_magnitudes(const Decimal& a, const Decimal& b) {
    if (a.whole().size() != b.whole().size()) return a.whole().size() <=> b.whole().size();
    const int order = a.whole().compare(b.whole());
    return (order != 0 ? order : a.fraction().compare(b.fraction())) <=> 0;
  }

  std::string text_ = "0";
};

// The text of one JSON value, for any JSON library. The raftcs library checks it.
struct Json {
  std::string text = "null";
  bool operator==(const Json&) const = default;
};

namespace detail::typed {

// Each has declared(), its name in a declaration, and write() and read(), to a basic type and back.
// Partial specializations are compiled only where they are used.

template <std::same_as<std::chrono::year_month_day> Date>
struct Format<Date> {
  static std::string declared() { return "date"; }
  static std::string write(Date date) {
    const int year = static_cast<int>(date.year());
    if (!date.ok() || year < 1 || year > 9999)
      throw std::out_of_range("a date must exist, and be in the years 1 to 9999");
    char text[32];
    std::snprintf(text, sizeof text, "%04d-%02u-%02u", year, static_cast<unsigned>(date.month()),
                  static_cast<unsigned>(date.day()));
    return text;
  }
  static bool read(std::string_view text, Date& to) {
    unsigned year = 0, month = 0, day = 0;
    if (text.size() != 10 || !read_digits(text, 0, 4, year) || !read_digits(text, 5, 2, month) ||
        !read_digits(text, 8, 2, day))
      return false;
    to = {std::chrono::year(static_cast<int>(year)), std::chrono::month(month),
          std::chrono::day(day)};
    return to.ok();
  }
};

template <std::same_as<Timestamp> Time>
struct Format<Time> {
  using Date = Format<Deferred<std::chrono::year_month_day, Time>>;

  static std::string declared() { return "timestamp"; }
  static std::string write(const Time& time) {
    const int64_t unix_time = time.seconds.time_since_epoch().count();
    if (unix_time < -62'135'596'800 || unix_time > 253'402'300'799 ||
        time.nanoseconds >= kNsPerSecond)
      throw std::out_of_range("a time must be in the years 1 to 9999");
    const auto day = std::chrono::floor<std::chrono::days>(time.seconds);
    const auto second = static_cast<unsigned>((time.seconds - day).count());
    char text[48];
    std::snprintf(text, sizeof text, "T%02u:%02u:%02u.%09uZ", second / 3600, second / 60 % 60,
                  second % 60, time.nanoseconds);
    return Date::write(day) + text;
  }
  static bool read(std::string_view text, Time& to) {
    std::chrono::year_month_day date{};
    unsigned hour = 0, minute = 0, second = 0;
    if (text.size() != 30 || !Date::read(text.substr(0, 10), date) ||
        !read_digits(text, 11, 2, hour) || !read_digits(text, 14, 2, minute) ||
        !read_digits(text, 17, 2, second) || !read_digits(text, 20, 9, to.nanoseconds))
      return false;
    to.seconds =
        std::chrono::sys_days(date) + std::chrono::seconds(hour * 3600 + minute * 60 + second);
    return true;
  }
};

template <class Duration>
struct Format<std::chrono::time_point<std::chrono::system_clock, Duration>> {
  static constexpr bool kIsDate = std::is_same_v<Duration, std::chrono::days>;

  static std::string declared() { return kIsDate ? "date" : "timestamp"; }
  static std::string write(std::chrono::sys_time<Duration> time) {
    return Format<Timestamp>::write(time).substr(0, kIsDate ? 10 : 30);
  }
  static bool read(const std::string& text, std::chrono::sys_time<Duration>& to) {
    Timestamp time;
    if (!Format<Timestamp>::read(kIsDate ? text + "T00:00:00.000000000Z" : text, time))
      return false;
    const auto exact = time.to<Duration>();
    if (exact) to = *exact;
    return exact.has_value();
  }
};

template <class Rep, class Period>
struct Format<std::chrono::duration<Rep, Period>> {
  using Duration = std::chrono::duration<Rep, Period>;

  static std::string declared() { return "duration"; }
  static int64_t write(Duration span) {
    int64_t ns = 0;
    if (__builtin_mul_overflow(span.count(), tick_ns<Duration>(), &ns))
      throw std::out_of_range("a duration must be at most 292 years");
    return ns;
  }
  static bool read(int64_t ns, Duration& to) {
    const int64_t count = ns / tick_ns<Duration>();
    to = Duration(static_cast<Rep>(count));
    return ns % tick_ns<Duration>() == 0 && std::in_range<Rep>(count);
  }
};

template <>
struct Format<Uuid> {
  static std::string declared() { return "uuid"; }
  static std::string write(const Uuid& id) { return id.text(); }
  static bool read(std::string_view text, Uuid& to) {
    const std::optional<Uuid> id = Uuid::parse(text);
    if (id) to = *id;
    return id.has_value();
  }
};

template <>
struct Format<Decimal> {
  static std::string declared() { return "decimal"; }
  static std::string write(const Decimal& number) { return number.text(); }
  static bool read(std::string_view text, Decimal& to) {
    try {
      return to = Decimal(text), true;
    } catch (const std::invalid_argument&) {
      return false;
    }
  }
};

template <>
struct Format<Json> {
  static std::string declared() { return "json"; }
  static std::string write(const Json& value) { return value.text; }
  static bool read(const std::string& text, Json& to) { return to.text = text, true; }
};

template <>
struct Format<float> {
  static std::string declared() { return "float32"; }
  static double write(float value) { return static_cast<double>(value); }
  // The shortest decimal of the largest float is a little above it.
  static bool read(double value, float& to) {
    constexpr auto kLargest = static_cast<double>(std::numeric_limits<float>::max());
    to = static_cast<float>(std::clamp(value, -kLargest, kLargest));
    return std::fabs(value) <= 3.4028235e38;
  }
};

template <class T>
concept Byte =
    std::is_same_v<T, uint8_t> || std::is_same_v<T, std::byte> || std::is_same_v<T, char>;

template <Byte T, size_t kSize>
struct Format<std::array<T, kSize>> {
  static std::string declared() { return "bytes[" + std::to_string(kSize) + "]"; }
  static Bytes write(const std::array<T, kSize>& value) {
    return {std::string(reinterpret_cast<const char*>(value.data()), kSize)};
  }
  static bool read(const Bytes& from, std::array<T, kSize>& to) {
    return from.data.size() == kSize &&
           from.data.copy(reinterpret_cast<char*>(to.data()), kSize) == kSize;
  }
};

template <class T>
concept NamedEnum = std::is_enum_v<T> && requires(T value) { raftcs_enum_values(value); };

template <NamedEnum T>
struct Format<T> {
  // Calls visit(name, value) until it returns true.
  template <class Visit>
  static bool find(const Visit& visit) {
    auto [names, values] = raftcs_enum_values(T{});
    for (const T value : values) {
      names.remove_prefix(names.find_first_not_of(", "));
      const std::string_view name = names.substr(0, names.find_first_of(", "));
      if (visit(name, value)) return true;
      names.remove_prefix(name.size());
    }
    return false;
  }

  static std::string declared() {
    std::string text;
    find([&](std::string_view name, T) { return text.append(", \"").append(name) += '"', false; });
    return "enum[" + text.substr(2) + "]";
  }
  static std::string write(T wanted) {
    std::string text;
    if (!find([&](std::string_view name, T value) {
          if (value == wanted) text = name;
          return value == wanted;
        }))
      throw std::out_of_range("RAFTCS_ENUM does not list this value of " + declared());
    return text;
  }
  static bool read(std::string_view text, T& to) {
    return find([&](std::string_view name, T value) {
      if (name == text) to = value;
      return name == text;
    });
  }
};

}  // namespace detail::typed
}  // namespace raftcs

#endif
